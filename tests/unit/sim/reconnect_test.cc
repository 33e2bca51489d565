// Clients that lose their brick again and again, at every point of a request's way: what was
// acknowledged stays, nothing happens twice, files stay open, and a lost client leaves nothing on
// the brick.
#include <fcntl.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <functional>
#include <iostream>
#include <map>
#include <set>

#include "tests/unit/sim/sim_brick.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

// --- What applications do, and what they must find ----------------------------------------------

/// Fails the test for every error but those that a loss explains. False: it was lost; a request
/// that fails at once must not be made again at once, so time passes then.
template <class R>
bool succeeded(const R& outcome, const std::string& what,
               std::initializer_list<Errno> explained = {Errno::notconn}) {
  if (outcome) return true;
  EXPECT_TRUE(std::ranges::count(explained, outcome.error().code))
      << what << ": " << describe(outcome.error());
  this_fiber::sleep_for(100ms);
  return false;
}

/// The only writer of a file of blocks. Each block is filled with one number; after a write whose
/// reply is lost, it may be that number or any that was possible before.
class BlockWriter {
 public:
  static constexpr std::size_t blocks = 16, block_bytes = 512;

  BlockWriter(SimClient client, std::string name)
      : client_(client), name_(std::move(name)), possible_(blocks, {0}) {}

  void run(int steps) {
    while (!fd_) open();
    for (int step = 0; step < steps; ++step) {
      const std::size_t block = client_.draw(blocks);
      switch (client_.draw(8)) {
        case 0:
        case 1:
          check(block);
          break;
        case 2:
          sync();
          break;
        case 3:
          fd_ = {};
          while (!fd_) open();
          break;
        default:
          write(block);
      }
    }
  }
  void close() { fd_ = {}; }
  /// Through another client: all of it is as it must be.
  void check_from(SimClient other) {
    const auto found = other.lookup(name_);
    ASSERT_TRUE(found) << name_ << ": " << describe(found.error());
    const FdPtr fd = Fd::anonymous(other.inode(found->stat), O_RDONLY);
    for (std::size_t block = 0; block < blocks; ++block) {
      const auto bytes = other.read(fd, block * block_bytes, block_bytes);
      ASSERT_TRUE(bytes) << describe(bytes.error());
      expect_possible(block, *bytes);
    }
  }

 private:
  void open() {
    if (gfid_.is_null()) gfid_ = client_.lane().new_gfid();
    if (!is_made_) {
      auto created = client_.create(name_, O_RDWR | O_CREAT, gfid_);
      if (!succeeded(created, "create " + name_)) return;
      is_made_ = true;
      fd_ = created->fd;
      return;
    }
    auto found = client_.lookup(name_);
    if (!succeeded(found, "lookup " + name_)) return;
    EXPECT_EQ(found->stat.gfid, gfid_);
    auto opened = client_.send(Open{.loc = Loc::of(client_.inode(found->stat)), .flags = O_RDWR});
    if (succeeded(opened, "open " + name_)) fd_ = opened->fd;
  }
  void write(std::size_t block) {
    const std::uint64_t number = ++last_number_;
    const auto written = client_.write(fd_, block * block_bytes, filled(number));
    if (succeeded(written, "write " + name_)) {
      EXPECT_EQ(written->written, block_bytes);
      possible_[block] = {number};
    } else {
      possible_[block].insert(number);
    }
  }
  void check(std::size_t block) {
    const auto bytes = client_.read(fd_, block * block_bytes, block_bytes);
    if (succeeded(bytes, "read " + name_)) expect_possible(block, *bytes);
  }
  void sync() { succeeded(client_.send(Fsync{.fd = fd_}), "fsync " + name_); }

  void expect_possible(std::size_t block, std::string bytes) {
    bytes.resize(block_bytes);  // what lies behind the end is zero
    std::uint64_t number = 0;
    std::memcpy(&number, bytes.data(), sizeof number);
    EXPECT_EQ(bytes, filled(number)) << name_ << " has a torn block " << block;
    EXPECT_TRUE(possible_[block].contains(number))
        << name_ << " block " << block << " has write " << number << ", not "
        << *possible_[block].rbegin();
    // Once seen, no lost write may still come.
    possible_[block] = {number};
  }
  static std::string filled(std::uint64_t number) {
    std::string bytes(block_bytes, '\0');
    for (std::size_t at = 0; at < block_bytes; at += sizeof number)
      std::memcpy(bytes.data() + at, &number, sizeof number);
    return bytes;
  }

  SimClient client_;
  const std::string name_;
  Gfid gfid_;
  bool is_made_ = false;
  FdPtr fd_;
  std::vector<std::set<std::uint64_t>> possible_;
  std::uint64_t last_number_ = 0;
};

/// Appends records to a file: each that was acknowledged is there once, in order.
class Appender {
 public:
  Appender(SimClient client, std::string name) : client_(client), name_(std::move(name)) {}

  void run(int steps) {
    const Gfid gfid = client_.lane().new_gfid();
    while (!fd_) {
      auto created = client_.create(name_, O_WRONLY | O_CREAT | O_APPEND, gfid);
      if (succeeded(created, "create " + name_)) fd_ = created->fd;
    }
    for (int step = 0; step < steps; ++step) {
      const std::uint64_t number = ++last_number_;
      const std::string_view bytes(reinterpret_cast<const char*>(&number), sizeof number);
      if (succeeded(client_.write(fd_, 0, bytes), "append to " + name_))
        acknowledged_.insert(number);
    }
    fd_ = {};
  }
  void check_from(SimClient other) {
    const auto found = other.lookup(name_);
    ASSERT_TRUE(found) << name_ << ": " << describe(found.error());
    const auto bytes = other.read(Fd::anonymous(other.inode(found->stat), O_RDONLY), 0, 1 << 20);
    ASSERT_TRUE(bytes) << describe(bytes.error());
    std::vector<std::uint64_t> numbers(bytes->size() / sizeof(std::uint64_t));
    std::ranges::copy_n(bytes->data(),
                        static_cast<std::ptrdiff_t>(numbers.size() * sizeof(std::uint64_t)),
                        reinterpret_cast<char*>(numbers.data()));
    EXPECT_EQ(bytes->size() % sizeof(std::uint64_t), 0u);
    EXPECT_TRUE(std::ranges::is_sorted(numbers, std::ranges::less_equal{})) << name_;
    for (const std::uint64_t number : acknowledged_)
      EXPECT_TRUE(std::ranges::count(numbers, number)) << name_ << " lacks append " << number;
  }

 private:
  SimClient client_;
  const std::string name_;
  FdPtr fd_;
  std::uint64_t last_number_ = 0;
  std::set<std::uint64_t> acknowledged_;
};

/// Makes, renames and removes a file that nobody else touches.
class Renamer {
 public:
  Renamer(SimClient client, std::string name) : client_(client), name_(std::move(name)) {}

  void run(int steps) {
    for (int step = 0; step < steps; ++step) {
      if (!is_known_ && !find_out()) continue;
      if (gfid_.is_null())
        make();
      else if (client_.draw(3) == 0)
        remove();
      else
        rename();
    }
  }
  void check_from(SimClient other) {
    if (!is_known_) return;
    for (const int side : {0, 1}) {
      const auto found = other.lookup(side_name(side));
      const bool is_due = !gfid_.is_null() && side == side_;
      ASSERT_EQ(found.has_value(), is_due) << side_name(side);
      if (is_due) {
        EXPECT_EQ(found->stat.gfid, gfid_);
      } else {
        EXPECT_EQ(found.error().code, Errno::noent);
      }
    }
  }

 private:
  std::string side_name(int side) const { return name_ + (side ? ".b" : ".a"); }
  Loc here() { return Loc::of(client_.root(), side_name(side_)); }
  Loc here_with_inode() {
    Loc loc = here();
    loc.inode = client_.root()->table().intern(gfid_);
    return loc;
  }

  void make() {
    const Gfid gfid = client_.lane().new_gfid();
    Mknod op{.loc = here(), .mode = S_IFREG | 0644};
    op.xdata.set_gfid(keys::gfid_req, gfid);
    candidate_ = gfid;
    if (note(client_.send(op), "mknod")) gfid_ = gfid;
  }
  void rename() {
    Rename op{.from = here_with_inode(), .to = Loc::of(client_.root(), side_name(1 - side_))};
    candidate_ = gfid_;
    if (note(client_.send(op), "rename")) side_ = 1 - side_;
  }
  void remove() {
    candidate_ = gfid_;
    if (note(client_.send(Unlink{.loc = here_with_inode()}), "unlink")) gfid_ = Gfid::null();
  }
  template <class R>
  bool note(const R& outcome, const char* what) {
    is_known_ = succeeded(outcome, what + (" of " + name_));
    return is_known_;
  }
  /// After a lost reply: it was done, or it was not.
  bool find_out() {
    std::array<Gfid, 2> found;
    for (const int side : {0, 1}) {
      const auto seen = client_.lookup(side_name(side));
      if (!seen && seen.error().code == Errno::noent) continue;
      if (!succeeded(seen, "lookup " + side_name(side))) return false;
      found[static_cast<std::size_t>(side)] = seen->stat.gfid;
      EXPECT_EQ(seen->stat.gfid, candidate_) << side_name(side);
    }
    EXPECT_TRUE(found[0].is_null() || found[1].is_null()) << name_ << " is there twice";
    if (!found[0].is_null() || !found[1].is_null()) side_ = found[0].is_null() ? 1 : 0;
    gfid_ = found[0].is_null() ? found[1] : found[0];
    is_known_ = true;
    return true;
  }

  SimClient client_;
  const std::string name_;
  int side_ = 0;
  Gfid gfid_;       ///< Null while there is no such file.
  Gfid candidate_;  ///< The file that the last change was about.
  bool is_known_ = true;
};

/// A number in a file that several clients raise under a lock: nobody raises it from a value that
/// another one has raised already.
class Counter {
 public:
  explicit Counter(std::string name) : name_(std::move(name)) {}

  void run(SimClient client, int steps) {
    FdPtr fd;
    for (int step = 0; step < steps; ++step) {
      if (!fd) fd = open(client);
      if (fd && !raise_by_one(client, fd)) fd = {};
    }
  }
  void check_from(SimClient other) {
    const auto found = other.lookup(name_);
    if (!found && acknowledged_.empty()) return;
    ASSERT_TRUE(found) << describe(found.error());
    const auto value = read(other, Fd::anonymous(other.inode(found->stat), O_RDONLY));
    ASSERT_TRUE(value) << describe(value.error());
    if (!acknowledged_.empty()) {
      EXPECT_GE(*value, *acknowledged_.rbegin());
    }
  }

 private:
  /// A lock is lost with its connection, and its fd with it (strict-locks).
  static constexpr std::initializer_list<Errno> explained = {Errno::notconn, Errno::badfd};

  FdPtr open(SimClient& client) {
    auto created = client.create(name_, O_RDWR | O_CREAT, client.lane().new_gfid());
    return succeeded(created, "create " + name_) ? created->fd : FdPtr();
  }
  static Result<std::uint64_t> read(SimClient& client, const FdPtr& fd) {
    std::uint64_t value = 0;
    TRY(const std::string bytes, client.read(fd, 0, sizeof value));
    std::memcpy(&value, bytes.data(), bytes.size());
    return value;
  }
  /// False when the fd is of no use any more.
  bool raise_by_one(SimClient& client, const FdPtr& fd) {
    if (!succeeded(client.lock(fd, Flock::write), "lock", explained)) return false;
    const auto value = read(client, fd);
    if (!succeeded(value, "read " + name_, explained)) return false;
    const std::uint64_t raised = *value + 1;
    const std::string_view bytes(reinterpret_cast<const char*>(&raised), sizeof raised);
    if (!succeeded(client.write(fd, 0, bytes), "write " + name_, explained)) return false;
    EXPECT_TRUE(acknowledged_.insert(raised).second)
        << name_ << " was raised to " << raised << " twice";
    return succeeded(client.lock(fd, Flock::unlock, LockCmd::setlk), "unlock", explained);
  }

  const std::string name_;
  std::set<std::uint64_t> acknowledged_;
};

// --- The simulation -----------------------------------------------------------------------------

class ReconnectTest : public testing::TestWithParam<int> {
 public:
  static constexpr int steps = 60;

  /// Runs `body` on a fiber of a lane of its own, under a watchdog; gives the lane's trace.
  static std::uint64_t simulate(std::uint64_t seed,
                                const std::function<void(SimBrick&, SimNetwork&)>& body) {
    SCOPED_TRACE("seed " + std::to_string(seed) +
                 "; replay: --gtest_filter='Seeds/ReconnectTest.*/seed_" + std::to_string(seed) +
                 "'");
    log_sink::set_level(LogLevel::none);
    SimLane lane(seed);
    SimNetwork network(lane);
    SimBrick brick(lane);
    if (!brick.can_run()) return 0;
    bool is_done = false;
    lane.spawn([&] {
      Nursery watch;
      watch.spawn([&] {
        if (this_fiber::sleep_for(24h) == Wake::canceled || is_done) return;
        std::cerr << "seed " << seed << " hangs\n";
        std::abort();  // nothing else ends a simulation that waits for itself
      });
      brick.start();
      body(brick, network);
      brick.stop();
      is_done = true;
      watch.close();
    });
    lane.run();
    log_sink::set_level(LogLevel::info);
    return lane.trace_hash();
  }

  /// Breaks connections, lets them fall silent, and restarts the brick until it is stopped.
  static void disturb(SimBrick& brick, SimNetwork& network, Lane& lane) {
    constexpr std::array<std::uint64_t, 4> rates = {0, 15, 60, 200};
    // Pauses of every order of magnitude, from the time of a syscall to that of a reconnect.
    auto pause = [&] {
      const std::uint64_t longest_ns = 1ull << (14 + lane.random() % 16);
      return Nanos(lane.random() % longest_ns);
    };
    while (this_fiber::sleep_for(pause()) != Wake::canceled) {
      network.faults.cut_one_in = rates[lane.random() % rates.size()];
      const std::uint64_t dice = lane.random() % 40;
      if (dice == 0) {
        Shield shield;  // it must be up again at the end
        brick.stop();
        // At times longer than requests wait.
        this_fiber::sleep_for(Nanos(lane.random() % 5'000'000'000));
        brick.start();
      } else if (dice == 1) {
        network.black_hole(SimBrick::host, true);
      } else if (dice < 25) {
        network.cut(SimBrick::host);
      }
    }
    network.faults.cut_one_in = 0;
    // A connection that is still silent would last until the ping timeout, and fail the checks.
    network.cut(SimBrick::host);
  }

  /// Clients at work while their connections break; then all is looked at in peace.
  static void work(SimBrick& brick, SimNetwork& network) {
    Lane& lane = Lane::current();
    const OptionMap impatient = {{"ashlar.reconnect-wait", "2"}, {"ping-timeout", "3"}};
    OptionMap strict = impatient;
    strict["strict-locks"] = "on";
    std::vector<std::unique_ptr<Graph>> graphs;
    for (const OptionMap& options : {impatient, strict, strict, OptionMap{}})
      graphs.push_back(brick.start_client(options));
    const SimClient plain(*graphs[0], 1), first(*graphs[1], 2), second(*graphs[2], 3),
        witness(*graphs[3], 4);
    this_fiber::sleep_for(1s);
    BlockWriter writer(plain, "blocks"), other_writer(first, "others");
    Appender appender(plain, "appended");
    Renamer renamer(plain, "named");
    Counter counter("counter");
    {
      Nursery chaos, workers;
      chaos.spawn([&] { disturb(brick, network, lane); });
      workers.spawn([&] { writer.run(steps); });
      workers.spawn([&] { other_writer.run(steps); });
      workers.spawn([&] { appender.run(steps); });
      workers.spawn([&] { renamer.run(steps); });
      for (const SimClient& client : {first, second})
        workers.spawn([&counter, client] { counter.run(client, steps); });
      workers.join();
      chaos.close();
    }
    this_fiber::sleep_for(10s);
    writer.check_from(witness);
    other_writer.check_from(witness);
    appender.check_from(witness);
    renamer.check_from(witness);
    counter.check_from(witness);
    writer.close();
    other_writer.close();
    for (auto& graph : graphs) graph->stop();
    this_fiber::sleep_for(10s);
    EXPECT_EQ(brick.open_fds(), 0u);
    EXPECT_EQ(brick.locks(), 0u);
  }
};

INSTANTIATE_TEST_SUITE_P(Seeds, ReconnectTest, testing::Range(1, 201),
                         [](const auto& seed) { return "seed_" + std::to_string(seed.param); });

TEST_P(ReconnectTest, KeepsWhatWasAcknowledged) {
  if (simulate(static_cast<std::uint64_t>(GetParam()), work) == 0)
    GTEST_SKIP() << "needs root and a file system with trusted.* and user.* xattrs";
}

/// A client that is cut off and cannot come back has nothing on the brick; when it can, it has its
/// files and locks again.
TEST_P(ReconnectTest, LeavesNothingOnTheBrickWhileItIsAway) {
  simulate(static_cast<std::uint64_t>(GetParam()), [](SimBrick& brick, SimNetwork& network) {
    std::unique_ptr<Graph> graph = brick.start_client();
    SimClient client(*graph, 1);
    std::vector<FdPtr> fds;
    const std::uint64_t files = 1 + client.draw(20);
    for (std::uint64_t i = 0; i < files; ++i) {
      auto created =
          client.create("f" + std::to_string(i), O_RDWR | O_CREAT, client.lane().new_gfid());
      ASSERT_TRUE(created) << describe(created.error());
      fds.push_back(created->fd);
      ASSERT_TRUE(client.lock(fds.back(), Flock::write));
    }
    EXPECT_EQ(brick.open_fds(), files);
    // Translators of the client hold such locks, and take them again by themselves if they need them.
    ASSERT_TRUE(client.send(Inodelk{.loc = Loc::of(client.root()),
                                    .volume = "test",
                                    .cmd = LockCmd::setlk,
                                    .flock = {.type = Flock::write}}));
    EXPECT_EQ(brick.locks(), files + 1);
    network.faults.cut_one_in = 1;
    if (client.draw(2) == 0) network.cut(SimBrick::host);
    // Cut off while a request is under way, or by it.
    Nursery nursery;
    nursery.spawn([&] { EXPECT_TRUE(client.write(fds[0], 0, "while away")); });
    this_fiber::sleep_for(5s);
    EXPECT_EQ(brick.open_fds(), 0u);
    EXPECT_EQ(brick.locks(), 0u);
    network.faults.cut_one_in = 0;
    nursery.join();
    EXPECT_EQ(brick.open_fds(), files);
    EXPECT_EQ(brick.locks(), files);
    for (const FdPtr& fd : fds) {
      EXPECT_TRUE(client.write(fd, 0, "back again"));
      EXPECT_EQ(client.read(fd, 0, 100).value_or("nothing"), "back again");
    }
    fds.clear();
    graph->stop();
    this_fiber::sleep_for(1s);
    EXPECT_EQ(brick.open_fds(), 0u);
    EXPECT_EQ(brick.locks(), 0u);
  });
}

/// The brick grants the lock later, when no caller is left to release it.
template <class F>
void give_up_on_a_lock(SimBrick& brick, const std::function<F(InodePtr, bool)>& request) {
  auto graph = brick.start_client();
  this_fiber::sleep_for(1s);
  const auto send = [&](std::uint64_t owner, bool is_unlock) {
    Call call{.lk_owner = LkOwner::from_number(owner)};
    call.deadline = graph->lane().now() + 2s;
    F op = request(graph->inodes().root(), is_unlock);
    const auto reply = graph->top().fop(call, op);
    return reply ? Errno::ok : reply.error().code;
  };
  EXPECT_EQ(send(1, false), Errno::ok);
  EXPECT_EQ(send(2, false), Errno::timedout);
  EXPECT_EQ(send(1, true), Errno::ok);
  this_fiber::sleep_for(1s);
  EXPECT_EQ(brick.locks(), 0U);
  EXPECT_EQ(send(3, false), Errno::ok);
  EXPECT_EQ(send(4, false), Errno::timedout) << "the graph stops while this request waits";
  graph->stop();
}

TEST(LockDeadline, ALockThatIsGrantedTooLateIsReleased) {
  const std::uint64_t story = ReconnectTest::simulate(1, [](SimBrick& brick, SimNetwork&) {
    give_up_on_a_lock<Inodelk>(brick, [](const InodePtr& root, bool is_unlock) {
      return Inodelk{.loc = Loc::of(root),
                     .volume = "test",
                     .cmd = is_unlock ? LockCmd::setlk : LockCmd::setlkw,
                     .flock = {.type = is_unlock ? Flock::unlock : Flock::write}};
    });
    give_up_on_a_lock<Entrylk>(brick, [](const InodePtr& root, bool is_unlock) {
      return Entrylk{.loc = Loc::of(root),
                     .volume = "test",
                     .basename = "name",
                     .cmd = is_unlock ? EntrylkCmd::unlock : EntrylkCmd::lock};
    });
  });
  if (story == 0) GTEST_SKIP() << "needs root and a file system with xattrs";
}

TEST(ReconnectReplay, TellsTheSameStoryTwice) {
  std::set<std::uint64_t> stories;
  for (const std::uint64_t seed : {1, 2, 3, 4, 5}) {
    const std::uint64_t story = ReconnectTest::simulate(seed, ReconnectTest::work);
    if (story == 0) GTEST_SKIP() << "needs root and a file system with xattrs";
    EXPECT_EQ(ReconnectTest::simulate(seed, ReconnectTest::work), story) << "seed " << seed;
    stories.insert(story);
  }
  EXPECT_EQ(stories.size(), 5u);
}

}  // namespace
}  // namespace ashlar
