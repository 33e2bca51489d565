// A client may take a miss on the hashed subvolume as final only if the name does not exist.
#include "protocol/classes/policy.h"
#include "tests/unit/xlators/cluster/distribute/move_test.h"
#include "xlators/cluster/distribute/rebalance/rebalance.h"

namespace ashlar::distribute {
namespace {

class FinalMiss : public MoveTest {
 public:
  Distribute& new_process() {
    client();
    return static_cast<Distribute&>(*graph_of_last_client().find(dht));
  }
  void run_task(Rebalance::Command command, OptionMap options) {
    Distribute& process = new_process();
    options.insert({"rebalance-cmd", std::to_string(static_cast<int>(command))});
    options.insert(dht_options.begin(), dht_options.end());
    ASSERT_TRUE(process.reconfigure(options));
    Rebalance task(process.rebalance_parts(), command);
    task.run();
    ASSERT_EQ(task.status(), Rebalance::Status::completed) << task.failure();
  }
  void move_to(std::size_t brick, const Iatt& directory, const std::string& name) {
    Distribute& process = new_process();
    Migrator mover(process.migrator_parts(), Call{.pid = pids::rebalance},
                   {.even_to_fuller = true, .target = brick});
    const auto outcome =
        mover.migrate(Loc::of(graph_of_last_client().inodes().intern(directory), name));
    ASSERT_TRUE(outcome) << describe(outcome.error());
    EXPECT_EQ(outcome->verdict, Verdict::moved);
  }
  /// Whether a client would have missed "d/NAME" if `act` had been killed at some instant.
  bool hides(const std::string& name, const std::function<void()>& act) {
    const std::size_t brick = hashed("d", name);
    bool is_done = false, was_hidden = false;
    Nursery nursery;
    nursery.spawn([&] {
      while (!is_done) {
        was_hidden |= !is_on(brick, "d/" + name) && range_on(brick, "d")->commit != Range::changed;
        this_fiber::sleep_for(std::chrono::microseconds(10));
      }
    });
    act();
    is_done = true;
    nursery.join();
    return was_hidden;
  }
  /// Makes an object on brick 0 in "d", and gives it a name that hashes to brick 1.
  std::string make_linked(PathClient& user, bool is_symlink) {
    const std::string first = "d/" + name_on(0, "d", "old");
    std::string name = name_on(1, "d", "new");
    EXPECT_TRUE(is_symlink ? user.symlink(first, "x").has_value()
                           : user.make_file(first, "x").has_value());
    EXPECT_TRUE(user.rename(first, "d/" + name));
    return name;
  }
};

TEST_F(FinalMiss, NotWhileTheFormerClassOfTheDirectoryIsDown) {
  dht_options = {{"ashlar.classes", "default,cold"}};
  with(2, [&] {
    PathClient user = client();
    const Gfid gfid = user.mkdir("d")->stat.gfid;
    ASSERT_TRUE(user.make_file("d/f", "x"));
    const classes::Policy policy{
        .directories = {{.gfid = gfid, .path = "/d", .class_name = "cold"}}};
    run_task(Rebalance::Command::class_directory,
             {{"ashlar.class-policy", policy.encode()}, {"class-directory", gfid.text()}});
    ASSERT_EQ(hashed("d", "f"), 1u);
    PathClient reader = client();
    bricks[0]->stop();
    const auto found = reader.stat("d/f");
    ASSERT_FALSE(found);
    EXPECT_EQ(found.error().code, Errno::notconn);
  });
}

TEST_F(FinalMiss, NotForAClientThatMountedBeforeTheFirstRebalance) {
  with(3, [&] {
    PathClient user = client();
    ASSERT_TRUE(user.mkdir("d"));
    const std::string name = name_on(2, "d", "f");
    ASSERT_TRUE(user.make_file("d/" + name, "x"));
    PathClient reader = client();
    const Loc loc = *reader.loc_of("d/" + name);
    ASSERT_FALSE(reader.stat("d/missing"));
    run_task(Rebalance::Command::fix_layout,
             {{"commit-hash", "4242"}, {"decommissioned-bricks", "vol-client-2"}});
    ASSERT_TRUE(reader.stat("d"));
    bricks[2]->stop();
    const auto found = reader.send(Lookup{.loc = loc});
    ASSERT_FALSE(found);
    EXPECT_EQ(found.error().code, Errno::notconn);
  });
}

TEST_F(FinalMiss, ALinktoFileStaysWhileItsFileMigratesBetweenOtherSubvolumes) {
  for (const bool is_symlink : {false, true})
    with(3, [&] {
      PathClient user = client();
      const Iatt directory = user.mkdir("d")->stat;
      const std::string name = make_linked(user, is_symlink);
      const auto range = range_on(1, "d");
      EXPECT_FALSE(hides(name, [&] { move_to(2, directory, name); })) << is_symlink;
      EXPECT_EQ(range_on(1, "d"), range);
      EXPECT_EQ(xattr_on(1, "d/" + name, "trusted.glusterfs.dht.linkto").c_str(),
                std::string("vol-client-2"));
      EXPECT_TRUE(client().stat("d/" + name));
    });
}

TEST_F(FinalMiss, NotWhileASymlinkLeavesItsHashedSubvolume) {
  with(2, [&] {
    PathClient user = client();
    const Iatt directory = user.mkdir("d")->stat;
    const std::string name = name_on(0, "d", "l");
    ASSERT_TRUE(user.symlink("d/" + name, "x"));
    EXPECT_FALSE(hides(name, [&] { move_to(1, directory, name); }));
    EXPECT_TRUE(is_linkto_on(0, "d/" + name));
  });
}

TEST_F(FinalMiss, NotWhileTheLinktoFileOfAReplacedFileIsReplaced) {
  with(2, [&] {
    PathClient user = client();
    ASSERT_TRUE(user.mkdir("d"));
    const std::string name = make_linked(user, false), other = "d/" + name_on(0, "d", "other");
    ASSERT_TRUE(user.make_file(other, "y"));
    // The first step of a rename whose client then dies.
    std::filesystem::rename(on_brick(0, other), on_brick(0, "d/" + name));
    PathClient reader = client();
    EXPECT_FALSE(hides(name, [&] { EXPECT_EQ(reader.content("d/" + name).value_or(""), "y"); }));
    EXPECT_EQ(xattr_on(1, "d/" + name, "trusted.gfid"), xattr_on(0, "d/" + name, "trusted.gfid"));
  });
}

}  // namespace
}  // namespace ashlar::distribute
