// A truncation that stops at any of its requests takes effect completely or not at all.
#include "tests/unit/xlators/features/shard/sharded_volume.h"

namespace ashlar::shard {
namespace {

class InterruptedTruncation : public ShardTest {
 public:
  /// The file has `content` now. `other` has had it open since before the truncation.
  using Check = std::function<void(SimClient& other, const FdPtr& fd, const std::string& content)>;
  using Cut = std::function<bool(SimClient& user, const FdPtr& fd, const std::string& name)>;

  /// Fails each request of `cut` in turn. It truncates a file of `size` bytes to `goal`.
  void at_each_request(std::uint64_t size, std::uint64_t goal, const Cut& cut, const Check& check) {
    with_volume([&] {
      SimClient user = client(), other = client();
      int& countdown = static_cast<Faults&>(*graphs[0]->find("faults")).countdown;
      int committed = 0;
      for (int request = 1, left = 0; left == 0 && !HasFailure(); ++request) {
        SCOPED_TRACE(fmt::format("{} to {} bytes, request {}", size, goal, request));
        const std::string name = "f" + std::to_string(request), old = pattern(size);
        const FdPtr fd = create(other, name);
        write(other, fd, 0, old);
        const FdPtr own = open(user, name);
        this_fiber::sleep_for(std::chrono::seconds(3));
        countdown = request;
        const bool is_done = cut(user, own, name);
        left = std::exchange(countdown, 0);
        const bool is_cut = size_of(user, name) == goal;
        EXPECT_TRUE(is_cut || !is_done);
        committed += is_cut && !is_done;
        check(other, fd, is_cut ? old.substr(0, goal) : old);
      }
      EXPECT_GT(committed, 0);
    });
  }
  void for_all_sizes(const Check& check) {
    for (const auto& [size, goal] : {std::pair<std::uint64_t, std::uint64_t>(1000, 10),
                                     {3 * block, 0},
                                     {3 * block, block + 10}})
      at_each_request(
          size, goal,
          [offset = goal](SimClient& user, const FdPtr& fd, const std::string&) {
            return user.send(Ftruncate{.fd = fd, .offset = offset}).has_value();
          },
          check);
  }
  static void expect_content(SimClient& reader, const FdPtr& fd, const std::string& content) {
    // A short read within the old size meets no hole that would reveal the truncation.
    EXPECT_TRUE(read(reader, fd, 0, 500) == content.substr(0, 500));
    EXPECT_TRUE(read(reader, fd) == content);
  }
};

TEST_F(InterruptedTruncation, LeavesTheOldOrTheNewFileThroughEachEntryPoint) {
  for_all_sizes(expect_content);
  const std::vector<Cut> cuts = {
      [](SimClient& user, const FdPtr& fd, const std::string&) {
        return user.send(Truncate{.loc = Loc::of(fd->inode())}).has_value();
      },
      [](SimClient& user, const FdPtr& fd, const std::string&) {
        return user.send(Open{.loc = Loc::of(fd->inode()), .flags = O_RDWR | O_TRUNC}).has_value();
      },
      [](SimClient& user, const FdPtr&, const std::string& name) {
        return user.create(name, O_CREAT | O_RDWR | O_TRUNC, user.lane().new_gfid()).has_value();
      }};
  for (const Cut& cut : cuts) at_each_request(3 * block, 0, cut, expect_content);
}

TEST_F(InterruptedTruncation, LosesNoLaterWriteOfAClientThatKnewTheOldSize) {
  for (const std::size_t offset : {std::size_t{500}, std::size_t{2 * block + 500}})
    for_all_sizes([&](SimClient& other, const FdPtr& fd, std::string content) {
      write(other, fd, offset, "later");
      content.resize(std::max(content.size(), offset + 5));
      expect_content(other, fd, content.replace(offset, 5, "later"));
    });
}

TEST_F(InterruptedTruncation, LeavesNoDataThatGrowthExposes) {
  for (const bool allocates : {false, true})
    for_all_sizes([&](SimClient& other, const FdPtr& fd, std::string content) {
      EXPECT_TRUE(allocates ? other.send(Fallocate{.fd = fd, .size = 3 * block})
                            : other.send(Ftruncate{.fd = fd, .offset = 3 * block}));
      content.resize(3 * block);
      expect_content(other, fd, content);
    });
}

}  // namespace
}  // namespace ashlar::shard
