// What a client does differently while the bricks report that lookups wait for their disks.
#include <string>
#include <string_view>

#include "protocol/brick/disk_waits.h"
#include "tapped_volume.h"

namespace ashlar::delegation_test {
namespace {

class ColdDisksTest : public TappedVolumeTest {
 public:
  static constexpr std::size_t directories = 16;

  /// A new client looks up one file in each directory, as a mount does.
  Requests requests_of_scattered_lookups(const std::string& client, bool are_disks_cold) {
    App app = mount(client);
    for (std::size_t brick = 0; brick < volume.bricks.size(); ++brick)
      tap(app, brick).on_reply = [are_disks_cold](std::string_view fop, Dict& xdata) {
        if (fop != Lookup::name) return;
        xdata.erase(lookup_keys::disk_wait);
        if (are_disks_cold) xdata.set_int(lookup_keys::disk_wait, 1);
      };
    const auto look_up = [&](const InodePtr& parent, const std::string& name) {
      Lookup op{.loc = Loc::of(parent, name)};
      op.xdata.set_int(lookup_keys::may_be_old, 1);
      return app.inode(app.send(op).stat);
    };
    std::vector<InodePtr> found;
    found.reserve(directories);
    for (std::size_t i = 0; i < directories; ++i)
      found.push_back(app.at(fmt::format("d{}", i)).inode);
    return requests_of(app, [&] {
      for (const InodePtr& directory : found) look_up(directory, "f0");
    });
  }
};

TEST_F(ColdDisksTest, AllReplicasSeekTogetherAndNoDirectoryIsListed) {
  use_fast_network();
  run("replica3", [&] {
    App other = mount("other", "off");
    for (std::size_t i = 0; i < directories; ++i) fill(other, fmt::format("d{}", i), 4);
    const Requests cold = requests_of_scattered_lookups("cold", true);
    EXPECT_EQ(cold.total(), cold.of(Lookup::name)) << cold.text();
    EXPECT_EQ(cold.of(Lookup::name), 3 * directories) << cold.text();
    const Requests warm = requests_of_scattered_lookups("warm", false);
    EXPECT_GT(warm.total(), warm.of(Lookup::name)) << warm.text();
  });
}

TEST(DiskWaitGaugeTest, ASingleSlowLookupIsNotReported) {
  disk_waits::Gauge gauge;
  EXPECT_FALSE(gauge.record(8ms));
  EXPECT_FALSE(gauge.record(20us));
  EXPECT_TRUE(gauge.record(8ms));
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(gauge.record(20us));
  EXPECT_FALSE(gauge.record(8ms));
}

}  // namespace
}  // namespace ashlar::delegation_test
