// The sequential round trips of the changes that tar, chmod and rm make, in virtual time.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/unit/xlators/cluster/common/archiver.h"

namespace ashlar {
namespace {

/// Longer than the sum of the simulated delays of the disks and the network in any one step.
constexpr Nanos round_trip = std::chrono::milliseconds(8);

/// What a directory with ten files may cost.
struct Costs {
  std::int64_t mkdir, extract_files, chmod_files, unlink_files, rmdir, fsync;
};

std::int64_t trips_of(Graph& graph, const std::function<void()>& work) {
  const Nanos began = graph.lane().now();
  work();
  return (graph.lane().now() - began) / round_trip;
}

void expect_costs(SimGroup& group, const Costs& most) {
  constexpr int files = 10;
  group.network.faults.delay_max = group.network.faults.delay_min;
  auto graph = group.start_client();
  Archiver tar(*graph, 1);
  tar.warm_up();
  const InodePtr top = make_directory(tar, tar.root(), "top");
  for (std::size_t brick = 0; brick < group.size(); ++brick)
    SimGroup::gate(*graph, brick).before = [](std::string_view fop) {
      // protocol/client sends a flush only for a file with POSIX locks.
      if (fop != "flush") this_fiber::sleep_for(round_trip);
      return Errno::ok;
    };
  InodePtr directory;
  const auto make = [&] { directory = tar.inode(tar.mkdir(top, "d").value().stat); };
  EXPECT_LE(trips_of(*graph, make), most.mkdir);
  std::vector<InodePtr> made;
  const auto extract = [&] {
    for (int i = 0; i < files; ++i) made.push_back(tar.extract(directory, std::to_string(i)));
  };
  EXPECT_LE(trips_of(*graph, extract), most.extract_files);
  tar.expect_extracted(directory, "0");
  GroupTest::settle();  // no lock is left
  const auto chmod = [&] {
    for (const InodePtr& file : made) EXPECT_TRUE(tar.chmod(file, 0600));
  };
  EXPECT_LE(trips_of(*graph, chmod), most.chmod_files);

  // After one rmdir, opening a directory locks it.
  ASSERT_TRUE(tar.mkdir(top, "e") && tar.send(Rmdir{.loc = Loc::of(top, "e")}));
  ASSERT_TRUE(tar.send(Opendir{.loc = Loc::of(directory)}));
  const auto unlink = [&] {
    for (int i = 0; i < files; ++i)
      EXPECT_TRUE(tar.send(Unlink{.loc = Loc::of(directory, std::to_string(i))}));
  };
  EXPECT_LE(trips_of(*graph, unlink), most.unlink_files);
  Rmdir remove{.loc = Loc::of(top, "d")};
  remove.loc.inode = directory;
  EXPECT_LE(trips_of(*graph, [&] { EXPECT_TRUE(tar.send(remove)); }), most.rmdir);
  EXPECT_EQ(tar.list(top).value(), std::vector<std::string>());

  const FdPtr fd = open_file(tar, "w1");
  ASSERT_TRUE(tar.write(fd, 7, "more") && tar.send(Fstat{.fd = fd}));
  EXPECT_LE(trips_of(*graph, [&] { EXPECT_TRUE(tar.send(Fsync{.fd = fd})); }), most.fsync);
  graph->stop();
}

class RoundTripsTest : public GroupTest {};

TEST_F(RoundTripsTest, OnReplica3) {
  REQUIRE_BRICKS(simulate(1, with_new_files({}), [](SimGroup& group) {
    expect_costs(group, {.mkdir = 1,
                         .extract_files = 21,
                         .chmod_files = 10,
                         .unlink_files = 10,
                         .rmdir = 1,
                         .fsync = 1});
  }));
}

TEST_F(RoundTripsTest, OnTwoReplicaSets) {
  REQUIRE_BRICKS(simulate(4, with_new_files({.bricks = 6, .subvolumes = 2}), [](SimGroup& group) {
    expect_costs(group, {.mkdir = 4,
                         .extract_files = 31,
                         .chmod_files = 10,
                         .unlink_files = 10,
                         .rmdir = 5,
                         .fsync = 1});
  }));
}

TEST_F(RoundTripsTest, OnFourPlusTwo) {
  REQUIRE_BRICKS(simulate(3, with_new_files({.bricks = 6, .redundancy = 2}), [](SimGroup& group) {
    expect_costs(group, {.mkdir = 1,
                         .extract_files = 21,
                         .chmod_files = 10,
                         .unlink_files = 12,
                         .rmdir = 1,
                         .fsync = 1});
  }));
}

}  // namespace
}  // namespace ashlar
