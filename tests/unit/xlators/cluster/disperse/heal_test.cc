// How small files are healed: what it costs, and that a brick has the old state or the new one.
#include "protocol/heal.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

/// One brick was away, and heal begins by command only.
const SimGroup::Plan healed_by_command{
    .bricks = 6, .redundancy = 2, .options = {{"background-heals", "0"}}};
constexpr std::size_t away = 2;

/// Null when there is no such file.
Loc find(GroupClient& client, const InodePtr& parent, const std::string& name) {
  const auto found = client.lookup(parent, name);
  return found ? Loc::of(client.inode(found->stat)) : Loc();
}

/// Which bricks have every change now, the first one rightmost.
std::string heal(GroupClient& client, const Loc& loc) {
  const auto healed = client.send(Getxattr{.loc = loc, .name_ = "trusted.ec.heal"});
  return healed ? std::string(healed->dict.get_text("trusted.ec.heal").value_or("?"))
                : describe(healed.error());
}

/// The fops of one heal that a brick saw, in their order. The last lookup is that of the heal's answer.
std::string seen_by(GroupClient& client, std::size_t brick) {
  std::string text;
  for (const std::string& name : SimGroup::gate(client.graph(), brick).seen)
    text += (text.empty() ? "" : " ") + name;
  return text;
}
void forget_seen(GroupClient& client) {
  for (std::size_t brick = 0; brick < 6; ++brick) SimGroup::gate(client.graph(), brick).seen = {};
}

/// What becomes of a file while the brick is away.
struct Change {
  const char* name;
  std::string before, after;
  std::int64_t length = -1;  ///< It is made this long at last.
};
std::vector<Change> changes() {
  const std::string text(20000, 'x'), other(9000, 'y');
  return {{"new", "", "text"},
          {"new and empty", "", ""},
          {"new, a hole", "", "", 50000},
          {"written", text, other},
          {"shorter", text, "", 5000},
          {"emptied", text, "", 0},
          {"longer", "text", text},
          {"longer, with a hole", "text", "", 50000}};
}

void make_before(GroupClient& client) {
  for (const Change& change : changes())
    if (!change.before.empty()) make_file(client, change.name, change.before);
}

void make_after(GroupClient& client) {
  for (const Change& change : changes()) {
    if (change.before.empty()) make_file(client, change.name, "");
    const FdPtr fd = open_file(client, change.name);
    ASSERT_TRUE(fd) << change.name;
    if (!change.after.empty()) {
      ASSERT_TRUE(client.write(fd, 0, change.after));
    }
    if (change.length >= 0) {
      ASSERT_TRUE(
          client.send(Ftruncate{.fd = fd, .offset = static_cast<std::uint64_t>(change.length)}));
    }
  }
}

std::string content_after(const Change& change) {
  std::string content = change.before;
  content.resize(std::max(content.size(), change.after.size()));
  content.replace(0, change.after.size(), change.after);
  if (change.length >= 0) content.resize(static_cast<std::size_t>(change.length));
  return content;
}

/// Through the brick that was away, as two others are.
void check_all(SimGroup& group, GroupClient& client) {
  for (const std::size_t brick : {0, 5}) group.stop(brick);
  for (const Change& change : changes()) {
    const Result<std::string> content = client.content(change.name);
    EXPECT_TRUE(content) << change.name << ": " << describe(content.error());
    EXPECT_TRUE(content == content_after(change)) << change.name;
  }
}

class HealTest : public GroupTest {
 public:
  /// The brick has the names, and nothing of what the files became.
  static void leave_behind(SimGroup& group, GroupClient& client) {
    make_before(client);
    this_fiber::sleep_for(3s);
    group.stop(away);
    make_after(client);
    this_fiber::sleep_for(3s);
    group.start(away);
    settle();
    heal(client, Loc::of(client.root()));
  }
};

TEST_F(HealTest, ASmallFileTakesFewMessages) {
  REQUIRE_BRICKS(simulate(1, healed_by_command, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "old", std::string(4096, 'x'));
    this_fiber::sleep_for(3s);
    group.stop(away);
    make_file(client, "new", std::string(4096, 'x'));
    ASSERT_TRUE(client.write(open_file(client, "old"), 0, std::string(4000, 'y')));
    this_fiber::sleep_for(1min);  // heal syncs writes that no checkpoint has covered
    group.start(away);
    settle();

    const Loc made = find(client, client.root(), "new");
    forget_seen(client);
    EXPECT_EQ(heal(client, made), "Good: 111011, Bad: 000100");
    EXPECT_EQ(seen_by(client, 0), "lookup lookup") << "it gets its name first";
    heal(client, Loc::of(client.root()));
    this_fiber::sleep_for(3s);
    for (const Loc& file : {made, find(client, client.root(), "old")}) {
      forget_seen(client);
      EXPECT_EQ(heal(client, file), "Good: 111111, Bad: 000000");
      EXPECT_EQ(seen_by(client, 0), "lookup inodelk lookup xattrop lookup");
      EXPECT_EQ(seen_by(client, away),
                "lookup inodelk lookup write setattr xattrop xattrop lookup");
    }
    for (std::size_t brick = 0; brick < 6; ++brick) {
      EXPECT_EQ(index_of(group.path(brick)), std::vector<std::string>()) << brick;
      EXPECT_EQ(group.locks(brick), 0u);
    }
    graph->stop();
  }));
}

TEST_F(HealTest, ASmallFileIsHealedWhateverBecameOfIt) {
  REQUIRE_BRICKS(simulate(2, healed_by_command, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    leave_behind(group, client);
    for (const Change& change : changes())
      EXPECT_EQ(heal(client, find(client, client.root(), change.name)), "Good: 111111, Bad: 000000")
          << change.name;
    struct stat hole{};
    EXPECT_EQ(::stat((group.path(away) + "/new, a hole").c_str(), &hole), 0);
    EXPECT_EQ(hole.st_blocks, 0);
    check_all(group, client);
    graph->stop();
  }));
}

/// It is looked up once, and the file noted for what it still needs.
TEST_F(HealTest, ANameTakesFewMessages) {
  REQUIRE_BRICKS(simulate(5, healed_by_command, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    group.stop(away);
    make_file(client, "f", "text");
    this_fiber::sleep_for(3s);
    group.start(away);
    settle();
    forget_seen(client);
    EXPECT_EQ(heal(client, Loc::of(client.root())), "Good: 111111, Bad: 000000");
    EXPECT_EQ(seen_by(client, 0),
              "lookup inodelk opendir readdirp lookup xattrop lookup xattrop lookup");
    EXPECT_EQ(seen_by(client, away),
              "ipc lookup inodelk opendir readdirp lookup lookup mknod fsyncdir lookup setattr "
              "xattrop xattrop lookup");
    graph->stop();
  }));
}

/// More names than are settled under one lock, in pairs of one file each.
TEST_F(HealTest, ManyNamesAreHealedSeveralAtATime) {
  REQUIRE_BRICKS(simulate(6, healed_by_command, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    group.stop(away);
    for (int i = 0; i < 30; ++i) {
      const std::string name = std::to_string(i);
      make_file(client, name, "text");
      ASSERT_TRUE(client.send(Link{.from = find(client, client.root(), name),
                                   .to = Loc::of(client.root(), name + " again")}));
    }
    this_fiber::sleep_for(3s);
    group.start(away);
    settle();
    EXPECT_EQ(heal(client, Loc::of(client.root())), "Good: 111111, Bad: 000000");
    for (int i = 0; i < 30; ++i) {
      struct stat one{}, other{};
      const std::string path = group.path(away) + "/" + std::to_string(i);
      EXPECT_EQ(::stat(path.c_str(), &one), 0);
      EXPECT_EQ(::stat((path + " again").c_str(), &other), 0);
      EXPECT_EQ(one.st_ino, other.st_ino) << i;
    }
    graph->stop();
  }));
}

/// The first brick's fragment of this is all zeros. A hole there would be one of the file, for who looks for holes.
TEST_F(HealTest, AFragmentOfZerosIsNoHole) {
  REQUIRE_BRICKS(simulate(3, healed_by_command, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    group.stop(0);
    make_file(client, "f", std::string(4096, 'x'));
    this_fiber::sleep_for(3s);
    group.start(0);
    settle();
    heal(client, Loc::of(client.root()));
    EXPECT_EQ(heal(client, find(client, client.root(), "f")), "Good: 111111, Bad: 000000");
    const auto data =
        client.send(Seek{.fd = open_file(client, "f"), .offset = 0, .what = SeekWhat::data});
    EXPECT_TRUE(data && data->offset == 0) << describe(data.error());
    graph->stop();
  }));
}

/// A file system that compresses stores the first brick's fragment of this file as a hole.
TEST_F(HealTest, AHoleInOneFragmentIsNoHoleInTheFile) {
  REQUIRE_BRICKS(simulate(3, healed_by_command, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", std::string(32768, 'x'));
    const std::string fragment = group.path(0) + "/f";
    EXPECT_EQ(::truncate(fragment.c_str(), 0), 0);
    EXPECT_EQ(::truncate(fragment.c_str(), 8192), 0);
    const FdPtr fd = open_file(client, "f");
    const auto data = client.send(Seek{.fd = fd, .offset = 0, .what = SeekWhat::data});
    EXPECT_TRUE(data && data->offset == 0);
    const auto hole = client.send(Seek{.fd = fd, .offset = 0, .what = SeekWhat::hole});
    EXPECT_TRUE(hole && hole->offset == 32768);
    graph->stop();
  }));
}

/// The brick that is healed, or one of those that have the data, goes at every point of the way, and comes back.
TEST_F(HealTest, ASmallFileIsHealedAlthoughABrickIsLostMeanwhile) {
  for (const std::size_t lost : {std::size_t{0}, away})
    for (const bool is_heard : {false, true}) {
      bool is_lost = true;
      for (std::size_t nth = 1; is_lost; ++nth)
        REQUIRE_BRICKS(simulate(nth, healed_by_command, [&](SimGroup& group) {
          SCOPED_TRACE(fmt::format("brick {} is lost at fop {}", lost, nth));
          auto graph = group.start_client();
          GroupClient client(*graph, 1);
          this_fiber::sleep_for(1s);
          leave_behind(group, client);
          this_fiber::sleep_for(3s);
          Gate& gate = SimGroup::gate(*graph, lost);
          is_lost = false;
          for (const Change& change : changes()) {
            const Loc file = find(client, client.root(), change.name);
            const std::size_t start = gate.count;
            const auto lose = [&](std::string_view) {
              if (gate.count - start != nth) return Errno::ok;
              is_lost = true;
              group.network.cut(SimGroup::host(lost));
              return Errno::notconn;
            };
            (is_heard ? gate.after : gate.before) = lose;
            heal(client, file);
            gate.before = gate.after = {};
            settle();
          }
          heal_all(group);
          check_all(group, client);
          graph->stop();
        }));
    }
}

/// While a file is healed in pieces, another client overwrites what the brick has again, and the brick does not get it.
TEST_F(HealTest, ABrickThatMissesAWriteWhileItIsHealedStaysBehind) {
  REQUIRE_BRICKS(simulate(5, healed_by_command, [](SimGroup& group) {
    auto graph = group.start_client(), other = group.start_client();
    GroupClient healer(*graph, 1), writer(*other, 2);
    this_fiber::sleep_for(1s);
    std::string content(8 << 20, 'x');
    make_file(healer, "f", "old");
    this_fiber::sleep_for(3s);
    group.stop(away);
    ASSERT_TRUE(healer.write(open_file(healer, "f"), 0, content));
    this_fiber::sleep_for(3s);
    group.start(away);
    settle();
    const FdPtr fd = open_file(writer, "f");
    ASSERT_TRUE(fd);
    bool has_begun = false, has_missed = false;
    SimGroup::gate(*graph, away).after = [&](std::string_view fop) {
      has_begun |= fop == "write";
      return Errno::ok;
    };
    SimGroup::gate(*other, away).before = [&](std::string_view fop) {
      if (fop != "write" || has_missed) return Errno::ok;
      has_missed = true;
      return Errno::io;
    };
    Nursery writes;
    writes.spawn([&] {
      while (!has_begun) this_fiber::sleep_for(100us);
      for (int i = 0; i < 2; ++i) EXPECT_TRUE(writer.write(fd, 0, std::string(4096, 'y')));
    });
    const Loc file = find(healer, healer.root(), "f");
    EXPECT_EQ(heal(healer, file), "Good: 111011, Bad: 000100");
    writes.join();
    EXPECT_TRUE(has_missed);
    content.replace(0, 4096, 4096, 'y');
    this_fiber::sleep_for(3s);
    EXPECT_EQ(heal(healer, file), "Good: 111111, Bad: 000000");
    for (const std::size_t brick : {0, 5}) group.stop(brick);
    EXPECT_TRUE(writer.content("f") == content.substr(0, 1 << 20));
    graph->stop();
    other->stop();
  }));
}

/// The bricks tell versions of different moments then.
TEST_F(HealTest, AFileThatIsWrittenWithoutAPauseNeedsHealOnlyWhereABrickIsBehind) {
  REQUIRE_BRICKS(simulate(6, healed_by_command, [](SimGroup& group) {
    auto graph = group.start_client(), other = group.start_client();
    GroupClient writer(*graph, 1), asker(*other, 2);
    this_fiber::sleep_for(1s);
    make_file(writer, "f", "x");
    const Loc file = find(asker, asker.root(), "f");
    bool is_over = false;
    Nursery writes;
    writes.spawn([&] {
      const FdPtr fd = open_file(writer, "f");
      while (!is_over) EXPECT_TRUE(writer.write(fd, 0, "y"));
    });
    const auto count_heals = [&] {
      int heals = 0;
      for (int i = 0; i < 50; ++i) {
        const auto told = asker.send(Getxattr{.loc = file, .name_ = std::string(heal_names::info)});
        EXPECT_TRUE(told) << describe(told.error());
        heals += told && told->dict.get_text(heal_names::state) == "heal";
        this_fiber::sleep_for(10ms);
      }
      return heals;
    };
    EXPECT_EQ(count_heals(), 0);
    group.stop(away);
    this_fiber::sleep_for(1s);
    group.start(away);
    settle();
    EXPECT_EQ(count_heals(), 50);
    is_over = true;
    writes.join();
    graph->stop();
    other->stop();
  }));
}

/// Another healer fills it in pieces: this one waits for its turn, and leaves it alone when that does not come.
TEST_F(HealTest, ASmallFileIsLeftToWhoHealsItAlready) {
  REQUIRE_BRICKS(simulate(4, healed_by_command, [](SimGroup& group) {
    auto graph = group.start_client();
    GroupClient client(*graph, 1);
    this_fiber::sleep_for(1s);
    make_file(client, "f", "old.");
    this_fiber::sleep_for(3s);
    group.stop(away);
    ASSERT_TRUE(client.write(open_file(client, "f"), 0, "new."));
    this_fiber::sleep_for(3s);
    group.start(away);
    settle();
    const Loc file = find(client, client.root(), "f");
    Call other{.pid = pids::self_heal, .lk_owner = LkOwner::from_number(7)};
    Inodelk lock{
        .loc = file, .volume = "vol-disperse-0:self-heal", .flock = {.type = Flock::write}};
    for (std::size_t brick = 0; brick < 6; ++brick)
      ASSERT_TRUE(SimGroup::gate(*graph, brick).fop(other, lock));
    EXPECT_EQ(heal(client, file), "Good: 111011, Bad: 000100");
    lock.flock.type = Flock::unlock;
    for (std::size_t brick = 0; brick < 6; ++brick)
      ASSERT_TRUE(SimGroup::gate(*graph, brick).fop(other, lock));
    EXPECT_EQ(heal(client, file), "Good: 111111, Bad: 000000");
    graph->stop();
  }));
}

/// Brick 1 misses the file's second name, brick 0 its last write; then the first name goes from bricks 1 and 2.
void take_the_only_name_that_a_brick_has(SimGroup& group, bool by_rename) {
  auto graph = group.start_client();
  GroupClient client(*graph, 1);
  this_fiber::sleep_for(1s);
  const InodePtr directory = client.inode(client.mkdir(client.root(), "d").value().stat);
  make_file(client, "first", "old");
  make_file(client, "other", "other");
  const Loc file = find(client, client.root(), "first"),
            other = find(client, client.root(), "other");
  this_fiber::sleep_for(5s);
  group.stop(1);
  this_fiber::sleep_for(1s);
  EXPECT_TRUE(client.send(Link{.from = file, .to = Loc::of(directory, "second")}));
  this_fiber::sleep_for(5s);
  group.stop(0);
  group.start(1);
  this_fiber::sleep_for(5s);
  EXPECT_TRUE(client.write(Fd::anonymous(file.inode, O_RDWR), 0, "acknowledged"));
  const Loc first = Loc::of(client.root(), "first", file.inode);
  EXPECT_TRUE(
      by_rename
          ? client.send(Rename{.from = Loc::of(client.root(), "other", other.inode), .to = first})
                .has_value()
          : client.send(Unlink{.loc = first}).has_value());
  this_fiber::sleep_for(5s);
  group.start(0);
  this_fiber::sleep_for(5s);
  if (group.is_dispersed())
    heal(client, Loc::of(directory));
  else
    heal_all(group);
  EXPECT_EQ(client.content(directory, "second").value_or("lost"), "acknowledged") << by_rename;
  graph->stop();
}

TEST_F(HealTest, AFragmentThatIsNeededOutlivesItsLastName) {
  for (const bool by_rename : {false, true})
    REQUIRE_BRICKS(
        simulate(1, {.redundancy = 1, .options = {{"background-heals", "0"}}},
                 [&](SimGroup& group) { take_the_only_name_that_a_brick_has(group, by_rename); }));
}

TEST_F(HealTest, TheOnlyGoodCopyBesideAnArbiterOutlivesItsLastName) {
  for (const bool by_rename : {false, true})
    REQUIRE_BRICKS(simulate(1, {.has_arbiter = true}, [&](SimGroup& group) {
      take_the_only_name_that_a_brick_has(group, by_rename);
    }));
}

}  // namespace
}  // namespace ashlar
