// The ACQUIRE that is attached to a listing or a mkdir.
#include <string>

#include "protocol/keys.h"
#include "tapped_volume.h"

namespace ashlar::delegation_test {
namespace {

class AttachedAcquireTest : public TappedVolumeTest,
                            public testing::WithParamInterface<const char*> {
 public:
  /// The directory d has five files. `holder` has leases, and has not listed d.
  void share(const std::string& layout, const std::function<void(App& holder, App& other)>& body) {
    run(layout, [&] {
      App other = mount("other", "off");
      fill(other, "d", 5);
      set_xattr(other, other.at("d"), "user.a", "one");
      App holder = mount("holder", GetParam());
      holder.list(holder.root());
      body(holder, other);
    });
  }
  bool is_cached(App& holder, const std::string& directory) {
    const Loc absent = holder.name(directory + "/absent");
    return requests_of(holder, [&] {
             EXPECT_FALSE(holder.attempt(Lookup{.loc = absent}));
           }).total() == 0;
  }

  const Names five = {"f0", "f1", "f2", "f3", "f4"};
};
INSTANTIATE_TEST_SUITE_P(Modes, AttachedAcquireTest, testing::Values("read", "write"));

class AttachedLayoutTest : public TappedVolumeTest,
                           public testing::WithParamInterface<const char*> {};
INSTANTIATE_TEST_SUITE_P(Layouts, AttachedLayoutTest,
                         testing::Values("1", "3", "replica3", "arbiter", "4x3", "4+2"));

class NewDirectoriesTest : public TappedVolumeTest {};

TEST_F(NewDirectoriesTest, OnlyAFewGetDelegationsWhileTheyStayEmpty) {
  run("1", [&] {
    App holder = mount("holder");
    holder.list(holder.root());
    // Returns how many of 20 new directories have a delegation.
    const auto make_series = [&](const std::string& prefix) {
      std::vector<InodePtr> made;
      for (int i = 0; i < 20; ++i) {
        const Loc name = Loc::of(holder.root(), prefix + std::to_string(i));
        made.push_back(holder.inode(holder.send(Mkdir{.loc = name, .mode = 0755}).stat));
      }
      return std::ranges::count_if(made, [&](const InodePtr& directory) {
        const auto look = [&] {
          EXPECT_FALSE(holder.attempt(Lookup{.loc = Loc::of(directory, "x")}));
        };
        return requests_of(holder, look).total() == 0;
      });
    };
    EXPECT_EQ(make_series("a"), 8);
    holder.send(Mknod{.loc = holder.name("a19/file"), .mode = S_IFREG | 0644});
    EXPECT_EQ(make_series("b"), 16);
  });
}

TEST_P(AttachedLayoutTest, OneRequestToEachBrickCachesADirectoryAndItsAttributes) {
  const bool has_arbiter = std::string(GetParam()) == "arbiter";
  volume.arbiter = has_arbiter ? 1 : 0;
  run(has_arbiter ? "replica3" : GetParam(), [&] {
    App other = mount("other", "off");
    const InodePtr made = fill(other, "d", 5);
    set_xattr(other, Loc::of(made), "user.a", "one");
    App holder = mount("holder");
    // Nothing tells the client the parent, which it would acquire too.
    const InodePtr directory = holder.inode(other.stat("d"));
    holder.send(Lookup{.loc = Loc::of(directory)});
    const FdPtr fd = holder.send(Opendir{.loc = Loc::of(directory)}).fd;
    const Requests requests = requests_of(holder, [&] {
      const Nanos time = time_of(
          [&] { EXPECT_EQ(holder.send(Readdirp{.fd = fd, .size = 65536}).entries.size(), 7u); });
      EXPECT_LT(time, 2.5 * round_trip);  // one of them gets the leases
      Iatt cached = holder.send(Stat{.loc = Loc::of(directory)}).stat, real = other.stat("d");
      cached.dev = real.dev;
      EXPECT_EQ(cached, real);
      EXPECT_EQ(holder.send(Getxattr{.loc = Loc::of(directory)}).dict.get_bytes("user.a"), "one");
      EXPECT_EQ(holder.send(Lookup{.loc = Loc::of(directory, "f4")}).stat.size, 1u);
    });
    EXPECT_EQ(requests.total(), volume.bricks.size()) << requests.text();
  });
}

TEST_P(AttachedLayoutTest, AClientThatMissesOftenAcquiresASmallDirectoryWithItsFirstMiss) {
  constexpr int directories = 16, files = 4;
  const bool has_arbiter = std::string(GetParam()) == "arbiter";
  volume.arbiter = has_arbiter ? 1 : 0;
  const Nanos trip = 10ms;
  network.faults.delay_min = network.faults.delay_max = trip / 2;
  run(has_arbiter ? "replica3" : GetParam(), [&] {
    App other = mount("other", "off");
    for (int i = 0; i < directories; ++i) fill(other, fmt::format("d{}", i), files);
    App holder = mount("holder");
    std::vector<std::int64_t> waits;
    for (int i = 0; i < directories; ++i) {
      const InodePtr directory = holder.at(fmt::format("d{}", i)).inode;
      const auto look_up_all = [&] {
        for (int file = 0; file < files; ++file)
          holder.send(Lookup{.loc = Loc::of(directory, fmt::format("f{}", file))});
      };
      waits.push_back(time_of(look_up_all) / trip);
    }
    EXPECT_EQ(waits.front(), files);
    EXPECT_EQ(waits[3], 1);
    EXPECT_EQ(waits.back(), 0) << "it was acquired together with an earlier sibling";
    this_fiber::sleep_for(3s);
    fill(other, "late", files);
    this_fiber::sleep_for(3s);
    const std::uint64_t grants = counter(holder, "grants");
    holder.stat("late/f0");
    this_fiber::sleep_for(1s);
    EXPECT_EQ(counter(holder, "grants"), grants);
  });
}

TEST_P(AttachedAcquireTest, AMkdirAcquiresItsDirectoryWithoutAFurtherRequest) {
  share("2x3", [&](App& holder, App& other) {
    const Requests requests = requests_of(holder, [&] {
      for (const char* name : {"a", "b", "c", "e"}) holder.mkdir(holder.name(name));
    });
    EXPECT_EQ(requests.of("mkdir"), 4 * 6u);
    // The client asks for a write delegation of the parent once.
    EXPECT_EQ(requests.of("lease"), std::string(GetParam()) == "write" ? 6u : 0u);
    EXPECT_TRUE(is_cached(holder, "e"));
    other.create(other.name("e/f"), "x");
    EXPECT_EQ(holder.names("e"), Names{"f"});
  });
}

TEST_P(AttachedAcquireTest, ANewDirectoryIsNotCachedUnlessEveryBrickHasGrantedIt) {
  share("2x3", [&](App& holder, App&) {
    for (std::size_t brick = 0; brick < 6; ++brick) {
      tap(holder, brick).on_request = [](std::string_view fop, Dict& xdata) {
        if (fop == "mkdir") xdata.erase(delegation::id_key);
      };
      const std::string name = "new" + std::to_string(brick);
      holder.mkdir(holder.name(name));
      this_fiber::sleep_for(900ms);
      EXPECT_FALSE(is_cached(holder, name));
      tap(holder, brick).on_request = {};
    }
  });
}

TEST_P(AttachedAcquireTest, AListingIsCompleteIfOneBrickRefusesOrFails) {
  share("2x3", [&](App& holder, App& other) {
    for (std::size_t brick = 0; brick < 6; ++brick) {
      tap(holder, brick).on_request = [](std::string_view, Dict& xdata) {
        if (xdata.contains(delegation::id_key)) xdata.set_uint(delegation::limit_key, 0);
      };
      this_fiber::sleep_for(61s);
      EXPECT_EQ(holder.names("d"), five);
      EXPECT_FALSE(is_cached(holder, "d"));
      tap(holder, brick).on_request = {};
    }
    for (std::size_t brick = 0; brick < 3; ++brick) tap(holder, brick).failing_fop = "readdir";
    this_fiber::sleep_for(61s);
    EXPECT_EQ(holder.names("d"), five);
    EXPECT_FALSE(is_cached(holder, "d"));
    stop_brick(4);
    other.send(Unlink{.loc = other.name("d/f4")});
    EXPECT_EQ(holder.names("d"), (Names{"f0", "f1", "f2", "f3"}));
  });
}

TEST_P(AttachedAcquireTest, AStaleReplicaIsNotListed) {
  volume.options["cluster.read-subvolume-index"] = "0";
  share("replica3", [&](App& holder, App& other) {
    holder.stat("d");  // all replicas are good at this time
    tap(other, 0).failing_fop = "unlink";
    other.send(Unlink{.loc = other.name("d/f0")});
    this_fiber::sleep_for(61s);
    EXPECT_EQ(holder.names("d"), (Names{"f1", "f2", "f3", "f4"}));
  });
}

TEST_P(AttachedAcquireTest, TheClientsOwnChangeDuringTheListingIsNotLost) {
  share("2x3", [&](App& holder, App& other) {
    for (int step = 0; step < 8; ++step) {
      const std::string path = "e" + std::to_string(step);
      fill(other, path, 1);
      this_fiber::sleep_for(61s);
      holder.list(holder.root());
      const InodePtr directory = holder.at(path).inode;
      Nursery beside;
      beside.spawn([&] {
        this_fiber::sleep_for(step * round_trip / 2);
        holder.list(directory);
      });
      holder.send(Mknod{.loc = Loc::of(directory, "own"), .mode = S_IFREG | 0644});
      beside.join();
      EXPECT_EQ(holder.names(path), (Names{"f0", "own"}));
      EXPECT_EQ(holder.stat(path).mtime, other.stat(path).mtime);
    }
  });
}

TEST_P(AttachedAcquireTest, AUserGetsNoRightsFromTheDelegation) {
  share("2x3", [&](App& holder, App& other) {
    other.chmod(other.at("d").inode, 0744);
    this_fiber::sleep_for(61s);
    const InodePtr directory = holder.at("d").inode;
    EXPECT_EQ(holder.names("d"), five);
    holder.uid = 1000;
    const auto found = holder.attempt(Lookup{.loc = Loc::of(directory, "f0")});
    EXPECT_TRUE(!found && found.error() == Errno::acces);
    const auto made = holder.attempt(Mkdir{.loc = Loc::of(directory, "sub"), .mode = 0755});
    EXPECT_TRUE(!made && made.error() == Errno::acces);
    holder.uid = 0;
    other.mkdir(other.name("d/sub"));
    EXPECT_TRUE(holder.stat("d/sub").is_dir());
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
