// A file is open and unused while heal creates it on a brick, and is deleted afterwards.
#include <chrono>
#include <filesystem>
#include <string_view>

#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

class HealedOpenFiles : public GroupTest {};

/// Makes brick 0 lose the file, which the client then cannot open again after the reconnect.
void lose_on_first_brick(SimGroup& group, const Gfid& file) {
  const std::string gfid = file.text();
  EXPECT_TRUE(std::filesystem::remove(group.path(0) + "/f"));
  EXPECT_TRUE(std::filesystem::remove(fmt::format("{}/.glusterfs/{}/{}/{}", group.path(0),
                                                  gfid.substr(0, 2), gfid.substr(2, 2), gfid)));
}

TEST_F(HealedOpenFiles, SurviveTheirDeletionAndTheFailureOfAnotherBrick) {
  const SimGroup::Plan replicated{
      .options = {{"quorum-type", "auto"}, {"granular-entry-heal", "off"}}};
  for (const SimGroup::Plan& plan : {replicated, SimGroup::Plan{.redundancy = 1}})
    for (const std::string_view missed : {"create", "open", "nothing, but loses the file"})
      REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
        SCOPED_TRACE(fmt::format("dispersed {}, misses {}", group.is_dispersed(), missed));
        const auto graph = group.start_client();
        GroupClient client(*graph, 1);
        settle();
        if (missed == "create") group.stop(0);
        FdPtr fd = client.create("f").value().fd;
        EXPECT_TRUE(client.write(fd, 0, "data") && client.send(Fsync{.fd = fd}));
        settle();
        if (missed != "create") group.stop(0);
        settle();
        if (missed == "open") fd = open_file(client, "f");
        if (missed.contains("loses")) lose_on_first_brick(group, fd->gfid());
        make_file(client, "other", "");
        group.start(0);
        this_fiber::sleep_for(2min);
        heal_all(group);
        this_fiber::sleep_for(40s);
        EXPECT_TRUE(client.send(Unlink{.loc = Loc::of(client.root(), "f")}));
        settle();
        group.stop(1);
        settle();
        EXPECT_TRUE(client.write(fd, 4, "!"));
        EXPECT_EQ(client.read(fd).value_or("error"), "data!");
        fd = {};
        graph->stop();
      }));
}

}  // namespace
}  // namespace ashlar
