// Renames and links on several replica sets, which request all their locks at once.
#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <string>

#include "saved_files.h"
#include "tapped_volume.h"

namespace ashlar::delegation_test {
namespace {

class NameLocksTest : public TappedVolumeTest {
 public:
  static constexpr Nanos trip = 10ms;

  /// The directory d exists, and `app` has just changed it on both subvolumes.
  void with_directory(const std::function<void(App&, App&)>& body) {
    network.faults.delay_min = network.faults.delay_max = trip / 2;
    run("2x3", [&] {
      App other = mount("other", "off"), app = mount("app");
      fill(app, "d", 8);
      body(app, other);
    });
  }
  /// Creates a file whose name hashes to the subvolume, and returns its path.
  std::string file_on(App& app, std::size_t subvolume) {
    for (;;) {
      std::string path = fmt::format("d/n{}", ++names_);
      app.create(app.name(path), path);
      struct stat stored{};
      if (::stat((volume.bricks[3 * subvolume].path + "/" + path).c_str(), &stored) == 0)
        return path;
    }
  }
  std::string free_name_on(App& app, std::size_t subvolume) {
    std::string path = file_on(app, subvolume);
    app.send(Unlink{.loc = app.name(path)});
    return path;
  }
  template <class F>
  std::int64_t trips_of(App& app, F op) {
    return time_of([&] { app.send(op); }) / trip;
  }
  std::int64_t trips_of_rename(App& app, const std::string& from, const std::string& to) {
    return trips_of(app, Rename{.from = app.name(from), .to = app.name(to)});
  }
  /// Sends a lock request from `holder` to the second subvolume.
  template <class F>
  static void send_lock(App& holder, F op) {
    Call call{.pid = 1, .lk_owner = LkOwner::from_number(7)};
    EXPECT_TRUE(holder.graph().find("v-replicate-1")->fop(call, op));
  }
  /// Expects `op` to succeed, but only after the second for which `set_lock` holds a lock.
  template <class F>
  void expect_to_wait(App& app, F op, const std::function<void(bool is_held)>& set_lock) {
    set_lock(true);
    Nursery nursery;
    nursery.spawn([&] {
      this_fiber::sleep_for(1s);
      set_lock(false);
    });
    EXPECT_GE(time_of([&] { app.send(op); }), 1s) << F::name;
    nursery.join();
  }

 private:
  int names_ = 0;
};

TEST_F(NameLocksTest, ARenameWithinASubvolumeTakesThreeRoundTrips) {
  with_directory([&](App& app, App& other) {
    const std::string first = file_on(app, 0), second = free_name_on(app, 0);
    const std::string third = file_on(app, 0);
    EXPECT_EQ(trips_of_rename(app, first, second), 3);
    EXPECT_EQ(trips_of_rename(app, second, third), 3);
    EXPECT_EQ(other.read(third), first);
  });
}

TEST_F(NameLocksTest, ARenameAcrossSubvolumesTakesNineRoundTrips) {
  with_directory([&](App& app, App& other) {
    const std::string first = file_on(app, 0), second = free_name_on(app, 1);
    const std::string third = file_on(app, 0), fourth = file_on(app, 1);
    EXPECT_LE(trips_of_rename(app, first, second), 9);
    EXPECT_LE(trips_of_rename(app, third, fourth), 9);
    EXPECT_EQ(other.read(second), first);
    EXPECT_EQ(other.read(fourth), third);
  });
}

TEST_F(NameLocksTest, AFileIsSavedInElevenRoundTrips) {
  with_directory([&](App& app, App& other) {
    constexpr std::int64_t files = 20;
    const InodePtr directory = app.at("d").inode;
    const auto save_all = [&] {
      for (int i = 0; i < files; ++i) save(app, Loc::of(directory, fmt::format("s{}", i)), "new");
    };
    EXPECT_LE(time_of(save_all) / trip, 11 * files);
    EXPECT_EQ(other.read("d/s19"), "new");
  });
}

TEST_F(NameLocksTest, ALinkAcrossSubvolumesTakesFiveRoundTrips) {
  with_directory([&](App& app, App& other) {
    for (const int trips : {6, 5}) {  // the first link also syncs the directory
      const std::string file = file_on(app, 0), name = free_name_on(app, 1);
      EXPECT_EQ(trips_of(app, Link{.from = app.at(file), .to = app.name(name)}), trips);
      EXPECT_EQ(other.read(name), file);
    }
  });
}

TEST_F(NameLocksTest, ARenameAndALinkWaitForTheHolderOfTheNewName) {
  with_directory([&](App& app, App& other) {
    const std::string file = file_on(app, 0), moved = file_on(app, 0);
    const Loc linked = app.name(free_name_on(app, 1)), renamed = app.name(free_name_on(app, 1));
    const auto lock_of = [&](const Loc& name) {
      return [&other, directory = other.at("d"), entry = name.name](bool is_held) {
        send_lock(other, Entrylk{.loc = directory,
                                 .volume = "dht.entry.sync",
                                 .basename = entry,
                                 .cmd = is_held ? EntrylkCmd::lock : EntrylkCmd::unlock,
                                 .type = EntrylkType::write});
      };
    };
    expect_to_wait(app, Link{.from = app.at(file), .to = linked}, lock_of(linked));
    expect_to_wait(app, Rename{.from = app.name(moved), .to = renamed}, lock_of(renamed));
  });
}

TEST_F(NameLocksTest, AFarClientReplacesAndRemovesANameThatANearOneKeepsReplacing) {
  with_directory([&](App& far, App& near) {
    use_fast_network();
    const std::string status = file_on(far, 0);
    const std::vector<std::string> files = {file_on(far, 0), file_on(far, 1)};
    const Loc far_name = far.name(status), near_name = near.name(status);
    for (std::size_t brick = 0; brick < volume.bricks.size(); ++brick)
      tap(far, brick).on_request = [](std::string_view, Dict&) { this_fiber::sleep_for(trip); };
    constexpr int saves_max = 150;
    int saves = 0;
    bool is_over = false;
    Nursery saving;
    saving.spawn([&] {
      for (; !is_over && saves < saves_max; ++saves) {
        const Loc temporary = near.name(file_on(near, 1));
        near.send(Rename{.from = temporary, .to = near_name});
      }
    });
    for (const std::string& file : files) far.send(Rename{.from = far.name(file), .to = far_name});
    const int saves_before = saves;
    while (saves == saves_before && saves < saves_max) this_fiber::sleep_for(1ms);
    far.send(Unlink{.loc = far_name});
    is_over = true;
    saving.join();
    EXPECT_LT(saves, saves_max) << "the far client got its turn only when the near one had ended";
  });
}

TEST_F(NameLocksTest, ARenameDoesNotKeepItsNamesWhileItWaitsForAFileLock) {
  with_directory([&](App& app, App& other) {
    const std::string from = file_on(app, 0), to = file_on(app, 1);
    const Loc file = other.at(to), directory = other.at("d");
    const Rename rename{.from = app.name(from), .to = app.name(to)};
    expect_to_wait(app, rename, [&](bool is_held) {
      if (!is_held)  // a migrator locks the name before it releases the file
        for (const EntrylkCmd cmd : {EntrylkCmd::lock_nb, EntrylkCmd::unlock})
          send_lock(other, Entrylk{.loc = directory,
                                   .volume = "dht.entry.sync",
                                   .basename = rename.to.name,
                                   .cmd = cmd,
                                   .type = EntrylkType::write});
      Inodelk lock{.loc = file, .volume = "dht.file.migrate", .cmd = LockCmd::setlkw};
      lock.flock.type = is_held ? Flock::write : Flock::unlock;
      send_lock(other, lock);
    });
    EXPECT_EQ(other.read(to), from);
  });
}

TEST_F(NameLocksTest, ARenameAcrossSubvolumesWaitsForTheHolderOfTheAttributes) {
  with_directory([&](App& app, App& other) {
    const std::string from = file_on(app, 1), to = free_name_on(app, 0);
    this_fiber::sleep_for(2s);  // until the locks of the new file are released
    const Loc file = other.at(from);
    expect_to_wait(app, Rename{.from = app.name(from), .to = app.name(to)}, [&](bool is_held) {
      struct stat stored{};
      EXPECT_NE(::stat((volume.bricks[3].path + "/" + to).c_str(), &stored), 0)
          << "the new link follows the record, which needs the lock";
      Inodelk lock{.loc = file, .volume = "v-replicate-1", .cmd = LockCmd::setlkw};
      lock.flock.start = std::numeric_limits<std::int64_t>::max() - 1;
      lock.flock.type = is_held ? Flock::write : Flock::unlock;
      send_lock(other, lock);
    });
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
