// The requests for the removal of files that a new client has only listed.
#include "tapped_volume.h"

namespace ashlar::delegation_test {
namespace {

class RemovalRequestsTest : public TappedVolumeTest, public testing::WithParamInterface<bool> {};
INSTANTIATE_TEST_SUITE_P(WithLinks, RemovalRequestsTest, testing::Bool());

TEST_P(RemovalRequestsTest, AnUnlinkOnSeveralSetsIsOneRequestToEachReplica) {
  constexpr std::size_t file_count = 40;
  run("2x3", [&] {
    App writer = mount("writer", "off");
    const InodePtr made = fill(writer, "d", file_count), links = fill(writer, "links", 0);
    if (GetParam())
      writer.walk(made, [&](const Loc& loc, const Iatt&) {
        writer.send(Link{.from = loc, .to = Loc::of(links, loc.name)});
      });
    this_fiber::sleep_for(5s);
    App remover = mount("remover");
    const InodePtr directory = remover.at("d").inode;
    const std::vector<DirEntry> entries = remover.list(directory);
    const Requests sent = requests_of(remover, [&] {
      for (const DirEntry& entry : entries)
        remover.send(Unlink{.loc = Loc::of(directory, entry.name, remover.inode(entry.stat))});
    });
    EXPECT_EQ(sent.of("unlink"), 3 * file_count);
    EXPECT_EQ(sent.of("lookup"), 0U) << sent.text();
    EXPECT_LE(sent.total(), 4 * file_count) << sent.text();
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
