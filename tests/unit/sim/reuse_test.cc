// The backend gives the inode number of a removed object to the next one at once. Whatever a brick
// knows by number must not stick to the number's next owner.
#include <fcntl.h>
#include <sys/stat.h>

#include <cstdlib>
#include <map>
#include <set>

#include "tests/unit/sim/sim_brick.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

/// A file system that gives numbers again; memory file systems do not.
bool gives_numbers_again(const std::string& directory) {
  std::set<ino_t> seen;
  for (int i = 0; i < 8; ++i) {
    const std::string path = directory + "/number";
    const int fd = ::open(path.c_str(), O_CREAT | O_EXCL | O_WRONLY, 0600);
    struct stat st{};
    const bool is_known = fd >= 0 && ::fstat(fd, &st) == 0 && !seen.insert(st.st_ino).second;
    ::close(fd);
    ::unlink(path.c_str());
    if (is_known) return true;
  }
  return false;
}

/// What several applications give a few names, and find there.
class Names {
 public:
  /// Makes, removes, replaces and looks at names.
  void work(SimClient client, int steps) {
    for (int step = 0; step < steps; ++step) {
      const std::string name = "n" + std::to_string(client.draw(4));
      switch (client.draw(8)) {
        case 0:
        case 1:
          create(client, name, name);
          break;
        case 2:
        case 3:
          // The name may not exist.
          std::ignore = client.send(Unlink{.loc = Loc::of(client.root(), name)});
          break;
        case 4:
          replace(client, name);
          break;
        case 5:
          list(client);
          break;
        default:
          if (const auto found = client.lookup(name)) check(name, found->stat.gfid);
      }
    }
  }

 private:
  void create(SimClient& client, const std::string& at, const std::string& name) {
    const Gfid gfid = client.lane().new_gfid();
    given_[name].insert(gfid);
    std::ignore = client.create(at, O_CREAT | O_EXCL | O_RDWR, gfid);  // the name may exist
  }
  void replace(SimClient& client, const std::string& name) {
    const std::string draft = "draft" + std::to_string(++drafts_);
    create(client, draft, name);
    // The rename races with the other clients. Only what lookups and listings show is checked.
    std::ignore = client.send(
        Rename{.from = Loc::of(client.root(), draft), .to = Loc::of(client.root(), name)});
  }
  void list(SimClient& client) {
    const auto opened = client.send(Opendir{.loc = Loc::of(client.root())});
    ASSERT_TRUE(opened) << describe(opened.error());
    const auto listed = client.send(Readdirp{.fd = opened->fd, .size = 65536});
    ASSERT_TRUE(listed) << describe(listed.error());
    for (const DirEntry& entry : listed->entries)
      if (given_.contains(entry.name) && entry.stat.is_valid()) check(entry.name, entry.stat.gfid);
  }
  void check(const std::string& name, const Gfid& gfid) {
    EXPECT_TRUE(given_[name].contains(gfid)) << name << " never had gfid " << gfid.text();
  }

  std::map<std::string, std::set<Gfid>> given_;
  int drafts_ = 0;
};

/// Its brick does not lie in memory, where those of other tests do.
class ReuseTest : public testing::TestWithParam<int> {
 protected:
  ReuseTest() {
    if (is_moved_) ::setenv("TMPDIR", "/var/tmp", 0);
  }
  ~ReuseTest() override {
    if (is_moved_) ::unsetenv("TMPDIR");
  }

 private:
  const bool is_moved_ = std::getenv("TMPDIR") == nullptr;
};

INSTANTIATE_TEST_SUITE_P(Seeds, ReuseTest, testing::Range(1, 101),
                         [](const auto& seed) { return "seed_" + std::to_string(seed.param); });

TEST_P(ReuseTest, ANumberTellsNothingOnceItsOwnerHasGone) {
  SimLane lane(static_cast<std::uint64_t>(GetParam()));
  SimNetwork network(lane);
  SimBrick brick(lane);
  if (!brick.can_run() || !gives_numbers_again(brick.path()))
    GTEST_SKIP() << "needs root and a file system with xattrs that uses inode numbers again";
  log_sink::set_level(LogLevel::none);
  bool is_done = false;
  lane.spawn([&] {
    brick.start();
    {
      std::unique_ptr<Graph> graph = brick.start_client();
      this_fiber::sleep_for(1s);
      Names names;
      Nursery workers;
      for (std::uint64_t owner = 1; owner <= 6; ++owner)
        workers.spawn([&, owner] { names.work(SimClient(*graph, owner), 60); });
      workers.join();
      graph->stop();
    }
    brick.stop();
    is_done = true;
  });
  lane.run();
  log_sink::set_level(LogLevel::info);
  EXPECT_TRUE(is_done) << "some fiber waits for ever";
}

}  // namespace
}  // namespace ashlar
