#include "protocol/fops/file_client.h"

#include <fcntl.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/unit/xlators/xlator_test.h"

namespace ashlar {
namespace {

class FileClientTest : public XlatorTest {
 public:
  /// The child lists two entries in each batch, and changes every Call that it receives.
  void with_client(const std::function<void(const FileClient&)>& body) {
    static const XlatorModule top = {xlator_abi_hash(), "test/top", &XlatorFactory<Xlator>::make,
                                     &XlatorFactory<Xlator>::options};
    with(top, {}, [&] {
      child->on<Opendir>([](Call& call, Opendir& op) {
        call.pid = 0;
        return Opendir::Reply{.fd = Fd::anonymous(op.loc.inode, O_RDONLY)};
      });
      child->on<Readdir>([&](Call& call, Readdir& op) {
        EXPECT_EQ(std::exchange(call.pid, 0), 7);
        EXPECT_EQ(op.size, 512U);
        Readdir::Reply reply;
        for (std::size_t at = op.offset; at < names.size() && at < op.offset + 2; ++at)
          reply.entries.push_back({.d_off = at + 1, .name = names[at]});
        reply.at_end = marks_end && op.offset + 2 >= names.size();
        return reply;
      });
      body(FileClient::below(graph->top(), {.pid = 7}));
    });
  }
  template <class Visit>
  Result<Void> list(const FileClient& files, const Visit& visit) {
    child->seen.clear();
    return files.read_directory(inode(20, S_IFDIR), Readdir{.size = 512}, visit);
  }

  const std::vector<std::string> names = {".", "..", "a", "b", "c"};
  bool marks_end = true;
};

TEST_F(FileClientTest, ReadsADirectoryUntilItsEndOrAnEmptyBatch) {
  with_client([&](const FileClient& files) {
    for (const bool marks : {true, false}) {
      marks_end = marks;
      std::string found;
      ASSERT_TRUE(list(files, [&](const DirEntry& entry) { found += entry.name; }));
      EXPECT_EQ(found, "abc");
      EXPECT_EQ(child->seen.size(), marks ? 4U : 5U);
    }
  });
}

TEST_F(FileClientTest, EndsAListingWhenTheVisitorSaysSo) {
  with_client([&](const FileClient& files) {
    EXPECT_TRUE(list(files, [](const DirEntry&) { return false; }));
    EXPECT_EQ(child->seen.size(), 3U);
    const auto failed =
        list(files, [](const DirEntry&) -> Result<bool> { return fail(Errno::busy); });
    EXPECT_EQ(failed.error().code, Errno::busy);
  });
}

TEST_F(FileClientTest, FindsNothingOnlyIfTheObjectIsGone) {
  with_client([&](const FileClient& files) {
    const auto find_with = [&](Errno code) {
      child->on<Lookup>([=](Call&, Lookup&) -> Result<Lookup::Reply> { return fail(code); });
      return files.find({.loc = Loc::of(inode(20))});
    };
    EXPECT_FALSE(find_with(Errno::noent).value());
    EXPECT_FALSE(find_with(Errno::stale).value());
    EXPECT_EQ(find_with(Errno::notconn).error().code, Errno::notconn);
  });
}

TEST_F(FileClientTest, CompletesShortWritesAndFailsWithoutProgress) {
  with_client([&](const FileClient& files) {
    std::string file = "..";
    child->on<Write>([&](Call&, Write& op) {
      EXPECT_EQ(op.offset, file.size());
      const std::string taken = op.data.to_string().substr(0, file.size() < 7 ? 2 : 0);
      file += taken;
      return Write::Reply{.written = static_cast<std::uint32_t>(taken.size())};
    });
    const FdPtr fd = Fd::anonymous(inode(20), O_RDWR);
    EXPECT_TRUE(files.write(fd, 2, Payload(IoBuf::copy_of("bytes"))));
    EXPECT_EQ(file, "..bytes");
    EXPECT_EQ(files.write(fd, 7, Payload(IoBuf::copy_of("more"))).error().code, Errno::io);
  });
}

}  // namespace
}  // namespace ashlar
