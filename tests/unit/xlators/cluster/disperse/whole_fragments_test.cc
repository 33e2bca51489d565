// Unsynced writes that have reached the disks survive a power loss of all bricks.
#include <functional>
#include <string>
#include <vector>

#include "tests/unit/xlators/cluster/disperse/durability_scene.h"

namespace ashlar::durability {
namespace {

using WholeFragmentsTest = GroupTest;

/// Changes the new file "new" without a sync, and returns its content.
using NewFileWriter = std::function<std::string(GroupClient&, const FdPtr&)>;

std::string append_in_pieces(GroupClient& client, const FdPtr& fd) {
  std::string content;
  for (const std::size_t size : {700U, 100U, 5000U, 1U}) {
    const std::string piece = noise(size);
    EXPECT_TRUE(client.write(fd, content.size(), piece));
    content += piece;
  }
  return content;
}

std::string rewrite_the_header(GroupClient& client, const FdPtr& fd) {
  const std::string header = noise(1500);
  std::string content = append_in_pieces(client, fd);
  EXPECT_TRUE(client.write(fd, 10, header));
  return content.replace(10, header.size(), header);
}

std::string leave_holes(GroupClient& client, const FdPtr& fd) {
  const std::string piece = noise(3000);
  EXPECT_TRUE(client.write(fd, 3 << 20, piece));
  EXPECT_TRUE(client.send(Ftruncate{.fd = fd, .offset = (3 << 20) + 9000}));
  return std::string(3 << 20, '\0') + piece + std::string(6000, '\0');
}

std::string cut_the_end_off(GroupClient& client, const FdPtr& fd) {
  const std::string content = append_in_pieces(client, fd);
  EXPECT_TRUE(client.send(Ftruncate{.fd = fd, .offset = 2500}));
  return content.substr(0, 2500);
}

std::string write_and_cut_power(Scene& scene, const NewFileWriter& write) {
  make_file(scene.client, "new", "");
  const std::string content = write(scene.client, open_file(scene.client, "new"));
  scene.cut_power_of_all();
  scene.stop_client();
  return content;
}

TEST_F(WholeFragmentsTest, ANewFileIsNotRolledBack) {
  for (const NewFileWriter& write : std::vector<NewFileWriter>{append_in_pieces, rewrite_the_header,
                                                               leave_holes, cut_the_end_off})
    REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
      Scene scene(group);
      const std::string content = write_and_cut_power(scene, write);
      group.start_all();
      auto graph = group.start_client({{"background-heals", "0"}});
      GroupClient reader(*graph, 2);
      this_fiber::sleep_for(1s);
      const Result<Read::Reply> read =
          reader.send(Read{.fd = open_file(reader, "new"), .size = 4 << 20});
      EXPECT_TRUE(read && read->data.to_string() == content) << content.size();
      graph->stop();
    }));
}

/// With a brick down, the data version also rises without a write.
TEST_F(WholeFragmentsTest, AFileThatWasTruncatedWithoutABrickIsNotRolledBack) {
  for (const std::size_t size : {2500U, 2048U, 9000U})
    REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
      Scene scene(group);
      group.stop(2);
      this_fiber::sleep_for(1s);
      make_file(scene.client, "new", "");
      FdPtr fd = open_file(scene.client, "new");
      std::string content = append_in_pieces(scene.client, fd);
      this_fiber::sleep_for(3s);  // the client releases its lock
      ASSERT_TRUE(scene.client.send(Ftruncate{.fd = fd, .offset = size}));
      ASSERT_TRUE(scene.client.send(Flush{.fd = std::move(fd)}));
      for (const std::size_t brick : {0U, 1U}) group.network.cut(SimGroup::host(brick));
      for (const std::size_t brick : {0U, 1U}) group.cut_power(brick);
      scene.stop_client();
      group.start_all();
      content.resize(size);
      EXPECT_TRUE(read_anew(group, "new") == content) << size;
    }));
}

TEST_F(WholeFragmentsTest, ACopyWithinTheVolumeIsNotRolledBack) {
  for (const std::uint32_t size : {300'001U, 3U << 20})
    REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
      Scene scene(group);
      const std::string content = scene.write(0, size);
      ASSERT_TRUE(scene.sync());
      write_and_cut_power(scene, [&](GroupClient& client, const FdPtr& fd) {
        const auto copied = client.send(CopyFileRange{.from = scene.fd, .to = fd, .size = size});
        EXPECT_TRUE(copied && copied->copied == size) << (copied ? "" : describe(copied.error()));
        return std::string();
      });
      group.start_all();
      EXPECT_TRUE(read_anew(group, "new") == content.substr(0, 1 << 20)) << size;
    }));
}

TEST_F(WholeFragmentsTest, HealRebuildsAFragmentThatIsNotWhole) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group);
    const std::string content = write_and_cut_power(scene, append_in_pieces);
    const std::string right = Image::of(scene.path(0, "new")).data;
    scene.tear_append({0}, "new");
    group.start_all();
    EXPECT_TRUE(read_anew(group, "new") == content);
    verify_and_heal(group);
    EXPECT_TRUE(Image::of(scene.path(0, "new")).data == right);
  }));
}

TEST_F(WholeFragmentsTest, TooFewWholeFragmentsAreRolledBack) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group);
    write_and_cut_power(scene, append_in_pieces);
    scene.tear_append({0, 2}, "new");
    group.start_all();
    EXPECT_EQ(read_anew(group, "new"), "");
  }));
}

/// The mark precedes a write in the journal, and the version follows it.
TEST_F(WholeFragmentsTest, BytesDoNotPassForThoseOfAnEarlierVersion) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group);
    std::vector<Image> earlier;
    write_and_cut_power(scene, [&](GroupClient& client, const FdPtr& fd) {
      append_in_pieces(client, fd);
      for (std::size_t brick = 0; brick < group.size(); ++brick)
        earlier.push_back(Image::of(scene.path(brick, "new")));
      EXPECT_TRUE(client.write(fd, 0, noise(1024)));
      return std::string();
    });
    earlier[0].restore_xattrs(scene.path(0, "new"));
    put_data(scene.path(0, "new"), earlier[0].data);
    earlier[1].xattrs.erase("trusted.ec.synced");
    earlier[1].restore_xattrs(scene.path(1, "new"));
    scene.tear_append({2}, "new");
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      std::filesystem::remove_all(scene.path(brick, ".glusterfs/last-changes"));
    group.start_all();
    EXPECT_EQ(read_anew(group, "new"), "");
  }));
}

}  // namespace
}  // namespace ashlar::durability
