// Supervision of self-heal daemons, with a script in the place of glusterfs.
#include "glusterd/services/self_heal.h"

#include <signal.h>

#include "core/runtime/real_lane.h"
#include "fixtures.h"

namespace ashlar::glusterd {
namespace {

namespace fs = std::filesystem;
using std::chrono::milliseconds;
using std::chrono::seconds;

// Does what glusterd asks of a daemon: notes its pid, goes to the background once it listens, ends
// when it is spoken to (only "terminate" is said here). A file `fails` beside it makes it fail.
constexpr const char* stand_in = R"(#!/usr/bin/env python3
import os, socket, sys
args = sys.argv
with open(os.path.dirname(args[0]) + "/starts", "a") as starts:
    starts.write(" ".join(args[1:]) + "\n")
if os.path.exists(os.path.dirname(args[0]) + "/fails"):
    sys.exit(3)
path = args[args.index("-S") + 1]
if os.path.exists(path):
    os.unlink(path)
server = socket.socket(socket.AF_UNIX)
server.bind(path)
server.listen()
child = os.fork()
if child:
    with open(args[args.index("-p") + 1], "w") as pid:
        pid.write(f"{child}\n")
    os._exit(0)
while not server.accept()[0].recv(1):
    pass
)";

class SelfHealTest : public testing::Test {
 protected:
  SelfHealTest() {
    settings_.working_directory = directory_.path() + "/lib";
    settings_.run_directory = directory_.path() + "/run";
    settings_.log_directory = directory_.path() + "/log";
    settings_.client_program = directory_.path() + "/glusterfs";
    std::ofstream(settings_.client_program) << stand_in;
    fs::permissions(settings_.client_program, fs::perms::owner_all);
  }

  /// Runs the body on a fiber, with volumes dist and rep3 in the store and a supervisor at work.
  void with_daemons(const std::function<void()>& body) {
    RealLane lane;
    lane.spawn([&] {
      DiskOps disk;
      Store store(disk, settings_.working_directory);
      Cluster cluster(store);
      ASSERT_TRUE(cluster.load());
      cluster_ = &cluster;
      SelfHeal self_heal(lane, settings_, cluster);
      self_heal_ = &self_heal;
      cluster.on_change([&](const Change&) { self_heal.wake(); });
      Nursery nursery;
      nursery.spawn([&] { self_heal.supervise(); });
      body();
      self_heal.close();
      nursery.close();
      lane.stop();
    });
    lane.run();
  }
  void make_volume(const std::string& name, bool is_replicated) {
    CreateVolume command = create(name, {brick("/b/" + name + "1"), brick("/b/" + name + "2")});
    for (Brick& one : command.volume.bricks) one.node = cluster_->state().node;
    if (is_replicated) command.volume.type = VolumeType::replicate;
    if (is_replicated) command.volume.replica = 2;
    command.force = true;
    must(command);
  }
  void must(const Command& command) {
    const Outcome<Change> done = cluster_->commit(command);
    ASSERT_TRUE(done) << done.error().text;
  }
  static bool soon(const std::function<bool()>& holds) {
    for (int i = 0; i < 1000; ++i) {
      if (holds()) return true;
      this_fiber::sleep_for(milliseconds(20));
    }
    return false;
  }
  bool is_up(const std::string& volume) { return self_heal_->facts_of(volume).is_online; }
  std::size_t starts() const {
    std::ifstream file(directory_.path() + "/starts");
    return static_cast<std::size_t>(std::count(std::istreambuf_iterator<char>(file), {}, '\n'));
  }

  const TempDir directory_;
  Settings settings_;
  Cluster* cluster_ = nullptr;
  SelfHeal* self_heal_ = nullptr;
};

TEST_F(SelfHealTest, FollowsTheLifeOfAVolumeWithCopies) {
  with_daemons([&] {
    make_volume("rep", true);
    make_volume("dist", false);
    must(StartVolume{.volume = "dist"});
    self_heal_->reconcile();
    EXPECT_EQ(starts(), 0u) << "nothing to heal is started";
    must(StartVolume{.volume = "rep"});
    EXPECT_TRUE(soon([&] { return is_up("rep"); }));
    const pid_t pid = self_heal_->facts_of("rep").pid;
    EXPECT_EQ(text_of(settings_.run_directory + "/shd/rep/rep-shd.pid"),
              std::to_string(pid) + "\n");
    must(StopVolume{.volume = "rep"});
    EXPECT_TRUE(soon([&] { return ::kill(pid, 0) != 0; }));
    EXPECT_TRUE(
        soon([&] { return !fs::exists(settings_.run_directory + "/shd/rep/rep-shd.pid"); }));
    EXPECT_EQ(starts(), 1u);
  });
}

TEST_F(SelfHealTest, BringsBackADaemonThatWasKilled) {
  with_daemons([&] {
    make_volume("rep", true);
    must(StartVolume{.volume = "rep"});
    ASSERT_TRUE(soon([&] { return is_up("rep"); }));
    const pid_t pid = self_heal_->facts_of("rep").pid;
    ::kill(pid, SIGKILL);
    EXPECT_TRUE(soon([&] {
      const SelfHeal::Facts facts = self_heal_->facts_of("rep");
      return facts.is_online && facts.pid != pid;
    }));
    EXPECT_EQ(starts(), 2u);
    must(StopVolume{.volume = "rep"});
    EXPECT_TRUE(soon([&] { return !is_up("rep"); }));
  });
}

TEST_F(SelfHealTest, TakesUpADaemonThatOutlivedGlusterd) {
  pid_t pid = -1;
  with_daemons([&] {
    make_volume("rep", true);
    must(StartVolume{.volume = "rep"});
    ASSERT_TRUE(soon([&] { return is_up("rep"); }));
    pid = self_heal_->facts_of("rep").pid;
  });
  with_daemons([&] {
    ASSERT_TRUE(soon([&] { return is_up("rep"); }));
    EXPECT_EQ(self_heal_->facts_of("rep").pid, pid);
    EXPECT_EQ(starts(), 1u);
    must(StopVolume{.volume = "rep"});
    EXPECT_TRUE(soon([&] { return ::kill(pid, 0) != 0; }));
  });
}

TEST_F(SelfHealTest, TriesAtGrowingIntervalsWhenItDoesNotComeUp) {
  std::ofstream(directory_.path() + "/fails") << "";
  with_daemons([&] {
    make_volume("rep", true);
    must(StartVolume{.volume = "rep"});
    ASSERT_TRUE(soon([&] { return starts() >= 2; }));
    EXPECT_FALSE(is_up("rep"));
    this_fiber::sleep_for(milliseconds(1000));
    EXPECT_LE(starts(), 3u) << "after a second, then after two";
    fs::remove(directory_.path() + "/fails");
    self_heal_->start_now("rep");  // as volume start force does
    EXPECT_TRUE(soon([&] { return is_up("rep"); }));
    must(StopVolume{.volume = "rep"});
    EXPECT_TRUE(soon([&] { return !is_up("rep"); }));
  });
}

TEST_F(SelfHealTest, CommandLineIsWhatScriptsLookFor) {
  settings_.client_program = "/usr/sbin/glusterfs";
  const ServiceNames service{.pid_file = "/run/gluster/shd/rep3/rep3-shd.pid",
                             .socket = "/run/gluster/85f7025fc61992cc.socket",
                             .log_file = "/var/log/glusterfs/glustershd.log"};
  std::string line;
  for (const std::string& word : self_heal_command_line(settings_, service, "rep3", this_node))
    line += line.empty() ? word : " " + word;
  EXPECT_EQ(line,
            "/usr/sbin/glusterfs -s localhost --volfile-id shd/rep3 -p "
            "/run/gluster/shd/rep3/rep3-shd.pid -l /var/log/glusterfs/glustershd.log -S "
            "/run/gluster/85f7025fc61992cc.socket --xlator-option *replicate*.node-uuid=" +
                this_node.text() + " --process-name glustershd --client-pid=-6");
}

}  // namespace
}  // namespace ashlar::glusterd
