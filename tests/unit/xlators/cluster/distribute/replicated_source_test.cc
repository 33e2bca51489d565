// A file migrates from a replica set while a write has reached only some of its replicas.
#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "tests/unit/xlators/cluster/distribute/gated_volume.h"
#include "tests/unit/xlators/cluster/distribute/move_test.h"

namespace ashlar::distribute {
namespace {

class ReplicatedSource : public GatedVolumeTest {
 public:
  /// The migrator reads from the first brick, where the write is late and then ends with `outcome`.
  /// The writer takes its reply from the second brick, which does not show the migration yet.
  void migrate_during_write(std::size_t size, Errno outcome) {
    using namespace std::chrono_literals;
    group_options = {{"read-subvolume-index", "1"}};
    PathClient writer = gated_client();
    group_options = {{"read-subvolume-index", "0"}};
    PathClient mover = client();
    const std::string first = name_on(0, "", "old"), name = name_on(3, "", "new");
    ASSERT_TRUE(writer.make_file(first, "old"));
    ASSERT_TRUE(writer.rename(first, name));
    const FdPtr fd = MoveTest::open(writer, name);
    ASSERT_TRUE(writer.send(Ftruncate{.fd = fd, .offset = size}));

    Nursery migration;
    bool is_late = true;
    gate(0).before = [&](std::string_view fop) {
      if (fop != "write" || !std::exchange(is_late, false)) return Errno::ok;
      migration.spawn([&] { EXPECT_TRUE(MoveTest::move(mover, graph_of_last_client(), name)); });
      this_fiber::sleep_for(2s);
      return outcome;
    };
    EXPECT_TRUE(writer.write(fd, 0, "new"));
    migration.join();
    gate(0).before = {};
    EXPECT_TRUE(is_data_on(3, name));
    EXPECT_EQ(client().content(name).value_or("").substr(0, 3), "new");
  }
};

TEST_F(ReplicatedSource, TheTargetGetsAWriteThatWasInProgressWhenTheMigrationBegan) {
  replicas = 3;
  for (const char* syncs : {"on", "off"})
    for (const std::size_t size : {3U, 5U << 20U})
      for (const Errno outcome : {Errno::ok, Errno::io}) {
        SCOPED_TRACE(fmt::format("syncs {}, {} bytes, errno {}", syncs, size, int(outcome)));
        dht_options = {{"ensure-durability", syncs}};
        with(6, [&] { migrate_during_write(size, outcome); });
      }
}

}  // namespace
}  // namespace ashlar::distribute
