// Durable renames, and listings of plain names (protocol/keys/services.inc).
#include <dirent.h>

#include "protocol/keys.h"
#include "tests/unit/xlators/cluster/distribute/volume_test.h"
#include "tests/unit/xlators/disk_faults.h"

namespace ashlar::distribute {
namespace {

class S3Keys : public VolumeTest {
 public:
  S3Keys() { above_leaves = &DiskFaults::module(); }

  static Result<Rename::Reply> name_durably(PathClient& user, const std::string& from,
                                            const std::string& to) {
    Rename op{.from = user.loc_of(from).value(), .to = user.loc_of(to).value()};
    op.from.inode = user.inode(user.stat(from).value());
    op.xdata.set_int(s3_keys::durable_name, 1);
    return user.send(op);
  }
  /// Whether the brick has received `fop`, and a sync of a directory after it.
  bool is_synced_after(std::size_t brick, std::string_view fop) const {
    return script.find(brick, "fsyncdir", script.find(brick, fop)) < script.log.size();
  }
  void take_down(std::size_t brick) {
    bricks[brick]->stop();
    this_fiber::sleep_for(std::chrono::seconds(1));
  }
  static Result<std::multiset<std::string>> plain_names(PathClient& user) {
    TRY(const Opendir::Reply opened, user.send(Opendir{.loc = Loc::of(user.root())}));
    std::multiset<std::string> names;
    Readdir read{.fd = opened.fd, .size = 512};
    read.xdata.set_int(s3_keys::plain_names, 1);
    for (;;) {
      TRY(const Readdir::Reply batch, user.send(read));
      for (const DirEntry& entry : batch.entries) {
        if (entry.name != "." && entry.name != "..")
          names.insert(entry.name + (entry.d_type == DT_DIR ? "/" : ""));
        read.offset = entry.d_off;
      }
      if (batch.at_end || batch.entries.empty()) return names;
    }
  }

  DiskFaults::Script script;
};

TEST_F(S3Keys, ADurableNameIsSyncedOnItsSubvolumeAndOnNoOther) {
  for (const std::size_t count : {1, 2})
    with(count, [&] {
      PathClient user = client();
      const auto name = [&](const char* stem) { return count == 1 ? stem : name_on(0, "", stem); };
      ASSERT_TRUE(user.make_file(name("a"), "data"));
      script.log.clear();
      ASSERT_TRUE(user.rename(name("a"), name("b")));
      EXPECT_FALSE(script.has(0, "fsyncdir"));
      ASSERT_TRUE(name_durably(user, name("b"), name("c")));
      EXPECT_TRUE(is_synced_after(0, "rename"));
      EXPECT_FALSE(script.has(1, "fsyncdir"));
      EXPECT_EQ(user.content(name("c")).value(), "data");
    });
}

TEST_F(S3Keys, AFailedSyncFailsTheRename) {
  for (const std::size_t count : {1, 2})
    with(count, [&] {
      PathClient user = client();
      const auto name = [&](const char* stem) { return count == 1 ? stem : name_on(0, "", stem); };
      ASSERT_TRUE(user.make_file(name("a"), "data"));
      script.fails = [](const DiskFaults::Request& request) { return request.fop == "fsyncdir"; };
      EXPECT_EQ(name_durably(user, name("a"), name("c")).error().code, Errno::io);
      script.fails = {};
    });
}

TEST_F(S3Keys, PlainNamesAreCompleteAndNeedNoAttributes) {
  with(3, [&] {
    PathClient user = client();
    std::multiset<std::string> expected;
    for (int i = 0; i < 60; ++i) {
      const std::string name = "name" + std::to_string(i);
      ASSERT_TRUE(i % 6 == 0 ? user.mkdir(name).has_value() : user.create(name).has_value());
      expected.insert(i % 6 == 0 ? name + "/" : name);
    }
    const std::string moved = name_on(1, "", "new");
    ASSERT_TRUE(user.create(name_on(0, "", "old")));
    ASSERT_TRUE(user.rename(name_on(0, "", "old"), moved));
    expected.insert(moved);  // once, although it has a linkto file too
    script.log.clear();
    EXPECT_EQ(plain_names(user).value(), expected);
    for (std::size_t brick = 0; brick < 3; ++brick) EXPECT_FALSE(script.has(brick, "readdirp"));
  });
}

TEST_F(S3Keys, AListingOfPlainNamesFailsWhileASubvolumeIsDown) {
  with(3, [&] {
    PathClient user = client();
    ASSERT_TRUE(user.create(name_on(0, "", "a")));
    take_down(1);
    EXPECT_EQ(plain_names(user).error().code, Errno::notconn);
  });
}

}  // namespace
}  // namespace ashlar::distribute
