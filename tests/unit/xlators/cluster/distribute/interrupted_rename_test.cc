// A client dies at each step of a rename. Other clients must find the rename done or not done.
#include <fmt/format.h>
#include <sys/xattr.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "protocol/check/messages.h"
#include "tests/unit/body_ref.h"
#include "tests/unit/xlators/cluster/distribute/gated_volume.h"

namespace ashlar::distribute {
namespace {

using namespace std::chrono_literals;

class InterruptedRename : public GatedVolumeTest {
 public:
  static constexpr const char* record = "trusted.glusterfs.dht.rename";
  static constexpr int no_file = -1;
  /// The bricks of the old name, of its data, of the new name, and of the file that is replaced.
  struct Bricks {
    int old_name, data, new_name, victim;
  };

  static bool is_change(std::string_view fop) {
    constexpr std::array changes = {"setxattr", "removexattr", "mknod", "link", "rename", "unlink"};
    return std::ranges::find(changes, fop) != changes.end();
  }
  /// Renames in a client that dies before the first change for which `dies_at` returns true.
  /// Returns false if the rename has ended before that.
  bool rename_and_die(const std::string& from, const std::string& to,
                      const std::function<bool(std::size_t, std::string_view)>& dies_at) {
    PathClient dying = gated_client();
    bool is_dead = false;
    for (std::size_t brick = 0; brick < bricks.size(); ++brick)
      gate(brick).before = [&, brick](std::string_view fop) {
        is_dead = is_dead || (is_change(fop) && dies_at(brick, fop));
        return is_dead ? Errno::notconn : Errno::ok;
      };
    const bool is_done = dying.rename(from, to).has_value();
    EXPECT_TRUE(is_done || is_dead);
    graphs.back()->stop();
    graphs.pop_back();
    return is_dead;
  }
  bool rename_and_die(const std::string& from, const std::string& to, int changes) {
    return rename_and_die(from, to, [&](std::size_t, std::string_view) { return changes-- == 0; });
  }
  std::string new_name(int brick) { return name_on(brick, "", std::to_string(++names_) + "-"); }
  /// Returns a name that hashes to `brick`, for a file that is on the brick `data`.
  std::string file_on(PathClient& user, int brick, int data, std::string_view content) {
    std::string first = new_name(data), name = new_name(brick);
    EXPECT_TRUE(user.make_file(first, content));
    if (brick == data) return first;
    EXPECT_TRUE(user.rename(first, name));
    return name;
  }
  std::size_t count_on_bricks(const std::function<bool(std::size_t)>& holds) const {
    std::size_t count = 0;
    for (std::size_t brick = 0; brick < bricks.size(); ++brick) count += holds(brick) ? 1 : 0;
    return count;
  }
  std::size_t records_under(const std::string& name) const {
    return count_on_bricks([&](std::size_t one) { return !xattr_on(one, name, record).empty(); });
  }
  /// The bricks have the object `gfid` under the name and nothing else, or nothing if it is empty.
  void expect_only(const std::string& name, const std::string& gfid) const {
    for (std::size_t brick = 0; brick < bricks.size(); ++brick)
      if (is_on(brick, name)) {
        EXPECT_TRUE(xattr_on(brick, name, "trusted.gfid") == gfid) << name << " on " << brick;
      }
    EXPECT_EQ(records_under(name), 0U) << name;
  }
  void swap_ranges(std::size_t one, std::size_t other) {
    constexpr const char* key = "trusted.glusterfs.dht";
    const std::array ranges = {xattr_on(other, "", key), xattr_on(one, "", key)};
    PathClient fixer = gated_client();
    for (const std::size_t brick : {one, other}) {
      Setxattr set{.loc = Loc::of(fixer.root())};
      set.dict.set_bytes(DictKey(key), ranges[brick == one ? 0 : 1]);
      EXPECT_TRUE(send_to_brick(brick, set));
    }
  }
  /// Takes the first steps of an earlier release's rename of a file on brick 0 over one on brick 1,
  /// to a name that hashes to brick 2. Only Ashlar 0.3.0 stores a record.
  void rename_by_link(const std::string& from, const std::string& to, bool commits,
                      bool has_record) {
    PathClient old = gated_client();
    const Iatt file = old.stat(from).value(), victim = old.stat(to).value();
    const Loc old_name = Loc::of(old.root(), from), name = Loc::of(old.root(), to);
    const std::string root = Gfid::root().text();
    Setxattr store{.loc = Loc::of(old.inode(file))}, flag{.loc = Loc::of(old.inode(victim))};
    store.dict.set_bytes(DictKey(record),
                         fmt::format("{}/{}/{}/{}/{}/{}/{}/-/vol-client-2", lane->new_gfid().text(),
                                     file.gfid.text(), victim.gfid.text(), root, from, root, to));
    flag.dict.set_text(DictKey("trusted.glusterfs.dht.linkto"), "vol-client-0");
    flag.dict.set_text(DictKey("trusted.glusterfs.dht.move"), "r " + file.gfid.text());
    Mknod linkto{.loc = old_name, .mode = S_IFREG | S_ISVTX};
    linkto.xdata.set_gfid(keys::gfid_req, file.gfid);
    linkto.xdata.set_text(DictKey("trusted.glusterfs.dht.linkto"), "vol-client-0");
    EXPECT_TRUE(!has_record || send_to_brick(0, store));
    EXPECT_TRUE(send_to_brick(1, flag) && send_to_brick(2, linkto));
    EXPECT_TRUE(send_to_brick(0, Link{.from = store.loc, .to = name}));
    EXPECT_TRUE(!commits || send_to_brick(2, Rename{.from = old_name, .to = name}));
  }
  /// How many requests of `work` follow the reply to another one, plus one.
  int round_trips(BodyRef<> work) {
    const auto answered = std::make_shared<int>(0);
    for (std::size_t brick = 0; brick < bricks.size(); ++brick)
      gate(brick).before = [answered](std::string_view) {
        const int own = *answered + 1;
        this_fiber::sleep_for(100ms);  // so that all requests of one round have begun
        *answered = std::max(*answered, own);
        return Errno::ok;
      };
    work();
    const int count = *answered;
    this_fiber::sleep_for(1s);
    for (std::size_t brick = 0; brick < bricks.size(); ++brick) gate(brick).before = {};
    return count;
  }

 private:
  int names_ = 0;
};

TEST_F(InterruptedRename, AFileHasOneOfItsNames) {
  constexpr std::array<Bricks, 7> cases = {{{0, 0, 1, no_file},
                                            {1, 0, 1, no_file},
                                            {2, 0, 1, no_file},
                                            {0, 0, 1, 1},
                                            {0, 0, 1, 2},
                                            {0, 0, 1, 0},
                                            {0, 0, 0, 1}}};
  with(3, [&] {
    PathClient user = client();
    std::size_t recorded = 0;
    for (const Bricks& on : cases)
      for (const bool lists_first : {false, true})
        for (int changes = 0;; ++changes) {
          SCOPED_TRACE(testing::Message() << "case " << &on - cases.data() << ", after " << changes
                                          << " changes, listing " << lists_first);
          const bool replaces = on.victim != no_file;
          const std::string from = file_on(user, on.old_name, on.data, "new");
          const std::string to =
              replaces ? file_on(user, on.new_name, on.victim, "old") : new_name(on.new_name);
          const std::string file = xattr_on(on.data, from, "trusted.gfid");
          const std::string victim = replaces ? xattr_on(on.victim, to, "trusted.gfid") : "";
          const bool has_died = rename_and_die(from, to, changes);
          recorded += records_under(from) + records_under(to);
          const std::vector<std::string> listed =
              lists_first ? user.list("").value() : std::vector<std::string>();
          const std::string content = user.content(to).value_or("nothing");
          const bool is_done = content == "new";
          EXPECT_EQ(content, is_done ? "new" : replaces ? "old" : "nothing");
          EXPECT_EQ(user.content(from).value_or("nothing"), is_done ? "nothing" : "new");
          if (lists_first) {
            EXPECT_EQ(std::ranges::count(listed, from), is_done ? 0 : 1);
            EXPECT_EQ(std::ranges::count(listed, to), is_done || replaces ? 1 : 0);
          }
          expect_only(from, is_done ? "" : file);
          expect_only(to, is_done ? file : victim);
          EXPECT_TRUE(user.unlink(is_done ? to : from));
          EXPECT_TRUE(is_done || !replaces || user.unlink(to));
          if (!has_died) break;
        }
    EXPECT_GT(recorded, 0U);
  });
}

TEST_F(InterruptedRename, ADirectoryHasOneOfItsNamesAndTheReplacedOneIsWholeOrGone) {
  with(3, [&] {
    PathClient user = client();
    std::size_t recorded = 0;
    for (const int home : {0, 1})
      for (const bool replaces : {false, true})
        for (int changes = 0;; ++changes) {
          SCOPED_TRACE(testing::Message() << "to brick " << home << ", after " << changes
                                          << " changes, replacing " << replaces);
          const std::string from = new_name(0), to = new_name(home);
          ASSERT_TRUE(user.mkdir(from) && user.make_file(from + "/f", "x"));
          ASSERT_TRUE(!replaces || user.mkdir(to, 0710));
          const std::string directory = xattr_on(0, from, "trusted.gfid");
          const std::string victim = xattr_on(0, to, "trusted.gfid");
          const bool has_died = rename_and_die(from, to, changes);
          recorded += records_under(from) + records_under(to);
          const std::vector<std::string> listed =
              changes % 2 == home ? user.list("").value() : std::vector<std::string>();
          const bool is_done = user.content(to + "/f").has_value();
          EXPECT_EQ(user.content(from + "/f").has_value(), !is_done);
          if (!listed.empty()) {
            EXPECT_EQ(std::ranges::count(listed, from), is_done ? 0 : 1);
            EXPECT_EQ(std::ranges::count(listed, to), is_done || replaces ? 1 : 0);
          }
          expect_only(from, is_done ? "" : directory);
          expect_only(to, is_done ? directory : victim);
          if (replaces && !is_done) {
            EXPECT_EQ(user.stat(to).value_or(Iatt{}).mode & 0777, 0710U);
            EXPECT_EQ(count_on_bricks([&](std::size_t brick) { return is_on(brick, to); }), 3U);
            EXPECT_TRUE(user.make_file(to + "/g", "y"));
          }
          if (!has_died) break;
        }
    EXPECT_GT(recorded, 0U);
  });
}

/// The rename has replaced the copy on the hashed subvolume of the new name, where a miss is final.
TEST_F(InterruptedRename, TheNameOfAReplacedDirectorySurvivesAnInterruptedResolution) {
  with(2, [&] {
    PathClient user = client();
    for (int changes = 0;; ++changes) {
      SCOPED_TRACE(testing::Message() << "after " << changes << " changes");
      const std::string from = new_name(0), to = new_name(1);
      ASSERT_TRUE(user.mkdir(from) && user.make_file(from + "/f", "x") && user.mkdir(to));
      ASSERT_TRUE(rename_and_die(from, to, [](std::size_t brick, std::string_view fop) {
        return brick == 0 && fop == "rename";
      }));
      PathClient resolver = gated_client();
      int left = changes;
      gate(0).before = gate(1).before = [&](std::string_view fop) {
        if (is_change(fop) || fop == "mkdir") --left;
        return left < 0 ? Errno::notconn : Errno::ok;
      };
      std::ignore = resolver.stat(to);
      graphs.back()->stop();
      graphs.pop_back();
      EXPECT_TRUE(is_on(1, to));
      EXPECT_TRUE(user.stat(to));
      EXPECT_NE(user.content(from + "/f").has_value(), user.content(to + "/f").has_value());
      if (left >= 0) break;
    }
  });
}

TEST_F(InterruptedRename, ADirectoryThatHasGainedAnEntryIsNotReplacedByTheResolution) {
  with(2, [&] {
    PathClient user = client();
    const std::string from = new_name(0), to = new_name(1);
    ASSERT_TRUE(user.mkdir(from) && user.make_file(from + "/f", "x") && user.mkdir(to));
    const std::string entry = name_on(0, to, "e");
    Mknod make{.loc = Loc::of(user.inode(user.stat(to).value()), entry), .mode = S_IFREG | 0644};
    make.xdata.set_gfid(keys::gfid_req, Gfid::reserved(99));
    ASSERT_TRUE(rename_and_die(from, to, [](std::size_t brick, std::string_view fop) {
      return brick == 0 && fop == "rename";
    }));
    ASSERT_TRUE(user.send(make));
    EXPECT_TRUE(user.stat(to + "/" + entry));
    EXPECT_EQ(user.content(from + "/f"), "x");
    EXPECT_EQ(records_under(from) + records_under(to), 0U);
  });
}

TEST_F(InterruptedRename, TheOldNameOfADirectoryThatMayYetReplaceAnotherCannotBeLookedUp) {
  with(2, [&] {
    PathClient user = client();
    const std::string from = new_name(0), to = new_name(1);
    ASSERT_TRUE(user.mkdir(from) && user.mkdir(to));
    ASSERT_TRUE(rename_and_die(from, to, [](std::size_t brick, std::string_view fop) {
      return brick == 0 && fop == "rename";
    }));
    bricks[1]->stop();
    this_fiber::sleep_for(1s);
    const Result<Iatt> found = user.stat(from);
    EXPECT_EQ(found ? Errno::ok : found.error().code, Errno::notconn);
    bricks[1]->start();
    this_fiber::sleep_for(20s);
    EXPECT_FALSE(user.stat(from));
  });
}

/// With two subvolumes, the one that is up may have only the replaced directory under the name.
TEST_F(InterruptedRename, AReplacedDirectoryIsNotShownWhileTheRenameMayYetBeCompleted) {
  with(2, [&] {
    std::size_t shown = 0, refused = 0;
    for (const std::size_t down : {0, 1})
      for (int changes = 0;; ++changes) {
        SCOPED_TRACE(testing::Message() << "brick " << down << ", after " << changes << " changes");
        PathClient user = client();
        const std::string from = new_name(0), to = new_name(1);
        ASSERT_TRUE(user.mkdir(from) && user.mkdir(to));
        if (!rename_and_die(from, to, changes)) break;
        bricks[down]->stop();
        this_fiber::sleep_for(1s);
        const Result<Iatt> during = user.stat(to);
        bricks[down]->start();
        this_fiber::sleep_for(20s);
        const Result<Iatt> after = user.stat(to);
        ASSERT_TRUE(after);
        EXPECT_TRUE(during ? during->gfid == after->gfid : during.error() == Errno::notconn);
        EXPECT_EQ(records_under(to), 0U);
        ++(during ? shown : refused);
      }
    EXPECT_GT(shown, 0U);
    EXPECT_GT(refused, 0U);
  });
}

TEST_F(InterruptedRename, AMkdirOfTheNewNameTakesNothingFromTheRenamedObject) {
  with(3, [&] {
    PathClient user = client();
    for (const bool is_directory : {false, true}) {
      const std::string from = new_name(0), to = new_name(1);
      ASSERT_TRUE(is_directory ? user.mkdir(from).has_value()
                               : user.make_file(from, "x").has_value());
      const std::string object = xattr_on(0, from, "trusted.gfid");
      ASSERT_TRUE(rename_and_die(from, to, [&](std::size_t brick, std::string_view fop) {
        return brick == (is_directory ? 1 : 0) && fop == "rename";
      }));
      ASSERT_TRUE(user.mkdir(to));
      expect_only(to, xattr_on(1, to, "trusted.gfid"));
      expect_only(from, object);
      EXPECT_EQ(count_on_bricks([&](std::size_t brick) { return is_on(brick, from); }),
                is_directory ? 3U : 1U);
    }
  });
}

TEST_F(InterruptedRename, TheOldNameCannotBeUsedAgainAfterTheCommitPoint) {
  with(2, [&] {
    PathClient user = client();
    for (const bool unlinks : {false, true}) {
      const std::string from = file_on(user, 0, 0, "x"), to = new_name(1);
      ASSERT_TRUE(rename_and_die(
          from, to, [](std::size_t, std::string_view fop) { return fop == "removexattr"; }));
      EXPECT_FALSE(unlinks ? user.unlink(from).has_value()
                           : user.rename(from, new_name(0)).has_value());
      EXPECT_EQ(user.stat(to).value_or(Iatt{}).nlink, 1U);
    }
  });
}

TEST_F(InterruptedRename, ItDoesNotSucceedBecauseAnotherClientHasMadeTheSameRename) {
  for (const std::string_view step : {"mknod", "rename"})
    with(2, [&] {
      PathClient other = client(), user = gated_client();
      const std::string from = file_on(other, 0, 0, "x"), to = new_name(1);
      bool has_raced = false;
      gate(step == "mknod" ? 1 : 0).before = [&](std::string_view fop) {
        if (fop != step || std::exchange(has_raced, true)) return Errno::ok;
        for (const char* link : {"host0@gated", "host1@gated"}) network->cut(link);
        EXPECT_TRUE(other.rename(from, to));
        this_fiber::sleep_for(10s);
        return Errno::ok;
      };
      EXPECT_FALSE(user.rename(from, to)) << step;
      EXPECT_TRUE(has_raced);
      EXPECT_EQ(other.content(to), "x");
    });
}

TEST_F(InterruptedRename, TheVolumeCheckResolvesItUnlessItOnlyReports) {
  with(2, [&] {
    PathClient user = client();
    Xlator& top = *graph_of_last_client().find(dht);
    const std::string from = file_on(user, 0, 0, "new"), to = file_on(user, 1, 1, "old");
    ASSERT_TRUE(rename_and_die(
        from, to, [](std::size_t brick, auto fop) { return brick == 1 && fop == "rename"; }));
    for (const fsck::Mode mode : {fsck::Mode::report, fsck::Mode::repair}) {
      const fsck::Examination request{{.parent = Gfid::root(), .name = to, .path = "/" + to}, mode};
      const auto verdict = fsck::ask<fsck::Verdict>(top, {}, fsck::examine_name_ipc, request);
      EXPECT_TRUE(verdict && verdict->has_value());
      EXPECT_EQ(is_data_on(1, to), mode == fsck::Mode::report);
    }
    expect_only(from, "");
    EXPECT_FALSE(is_on_any_brick("lost+found"));
    EXPECT_EQ(user.content(to), "new");
  });
}

TEST_F(InterruptedRename, TheVolumeCheckResolvesItThroughTheReservedName) {
  with(2, [&] {
    PathClient user = client();
    Xlator& top = *graph_of_last_client().find(dht);
    const std::string from = file_on(user, 0, 0, "new"), to = new_name(1);
    ASSERT_TRUE(rename_and_die(from, to, [](std::size_t, auto fop) { return fop == "rename"; }));
    ASSERT_TRUE(is_linkto_on(1, to));
    const fsck::Examination request{{.parent = Gfid::root(), .name = to, .path = "/" + to},
                                    fsck::Mode::repair};
    const auto verdict = fsck::ask<fsck::Verdict>(top, {}, fsck::examine_name_ipc, request);
    EXPECT_TRUE(verdict && verdict->has_value());
    EXPECT_FALSE(is_on_any_brick(to));
    EXPECT_EQ(records_under(from), 0U);
    EXPECT_EQ(user.content(from), "new");
  });
}

/// Heal would complete a step that one brick has taken, after the record is gone.
TEST_F(InterruptedRename, NoBrickOfADispersedSubvolumeKeepsAStepOfAnUndoneRename) {
  with(6, [&] {
    replicas = 3;
    group_type = "cluster/disperse";
    group_options = {{"redundancy", "1"}};
    PathClient user = client();
    for (const int step : {1, 2}) {
      const std::string from = file_on(user, 0, 0, "x"), to = new_name(3);
      this_fiber::sleep_for(3s);
      int sent = 0;
      ASSERT_TRUE(rename_and_die(from, to, [&](std::size_t, std::string_view fop) {
        return fop == "rename" && ++sent > step;
      }));
      ASSERT_TRUE(is_on_any_brick(to));
      const bool is_done = !user.stat(from);
      EXPECT_EQ(user.content(is_done ? to : from), "x") << step;
      EXPECT_FALSE(is_on_any_brick(is_done ? from : to)) << step;
    }
  });
}

TEST_F(InterruptedRename, HealDoesNotCompleteAStepThatOnlyAnAbsentBrickHasTaken) {
  struct Case {
    Bricks on;
    std::string_view step;
    bool is_directory = false;
  };
  constexpr std::array<Case, 6> cases = {{{{3, 0, 3, 3}, "rename"},
                                          {{3, 0, 3, no_file}, "rename"},
                                          {{0, 0, 3, 0}, "rename"},
                                          {{0, 0, 0, 3}, "rename"},
                                          {{0, 0, 3, no_file}, "rename"},
                                          {{0, 0, 3, no_file}, "rename", true}}};
  replicas = 3;
  for (const bool is_dispersed : {false, true})
    for (const Case& one : cases)
      with(6, [&] {
        SCOPED_TRACE(testing::Message()
                     << "case " << &one - cases.data() << ", dispersed " << is_dispersed);
        group_type = is_dispersed ? "cluster/disperse" : "cluster/replicate";
        group_options = {
            {is_dispersed ? "redundancy" : "quorum-type", is_dispersed ? "1" : "auto"}};
        PathClient user = client();
        const Bricks& on = one.on;
        const bool replaces = on.victim != no_file;
        const std::string from =
            one.is_directory ? new_name(on.old_name) : file_on(user, on.old_name, on.data, "new");
        const std::string to =
            replaces ? file_on(user, on.new_name, on.victim, "old") : new_name(on.new_name);
        ASSERT_TRUE(!one.is_directory || user.mkdir(from));
        const std::string object = xattr_on(on.data, from, "trusted.gfid");
        const Gfid renamed = user.stat(from).value_or(Iatt{}).gfid;
        this_fiber::sleep_for(3s);
        std::optional<std::size_t> ahead;
        ASSERT_TRUE(rename_and_die(from, to, [&](std::size_t brick, std::string_view fop) {
          if (fop == one.step && !ahead) ahead = brick;
          return fop == one.step && brick != ahead;
        }));
        this_fiber::sleep_for(1s);
        ASSERT_TRUE(xattr_on(*ahead, to, "trusted.gfid") == object);
        bricks[*ahead]->stop();
        this_fiber::sleep_for(1s);
        EXPECT_TRUE(user.stat(from));
        EXPECT_EQ(user.content(to).value_or("nothing"), replaces ? "old" : "nothing");
        bricks[*ahead]->start();
        this_fiber::sleep_for(20s);
        // These bricks have no heal daemon, so the client heals the names on every subvolume.
        for (const char* group : {"vol-replicate-0", "vol-replicate-1"})
          for (const std::string& name : {to, from}) {
            Call call;
            Lookup look{.loc = Loc::of(user.root(), name)};
            look.xdata.set_int(lookup_keys::for_certain, 1);
            const auto found = graph_of_last_client().find(group)->fop(call, look);
            EXPECT_TRUE(found || found.error() == Errno::noent) << name;
            EXPECT_FALSE(name == to && found && found->stat.gfid == renamed);
          }
        this_fiber::sleep_for(5s);
        EXPECT_EQ(user.content(to).value_or("nothing"), replaces ? "old" : "nothing");
        EXPECT_TRUE(one.is_directory ? user.list(from).has_value() : user.content(from) == "new");
      });
}

TEST_F(InterruptedRename, ALookupFailsWhileTheBrickOfTheCommitPointIsDown) {
  with(2, [&] {
    PathClient user = client();
    for (const bool is_directory : {false, true}) {
      const std::string from = new_name(0), to = new_name(1);
      constexpr std::size_t decider = 0;
      ASSERT_TRUE(is_directory ? user.mkdir(from).has_value()
                               : user.make_file(from, "x").has_value());
      ASSERT_TRUE(rename_and_die(from, to, [&](std::size_t brick, std::string_view fop) {
        return brick == decider && fop == "rename";
      }));
      bricks[decider]->stop();
      this_fiber::sleep_for(1s);
      for (const std::string& name : {from, to}) {
        const Result<Iatt> found = user.stat(name);
        EXPECT_EQ(found ? Errno::ok : found.error().code, Errno::notconn) << name;
      }
      bricks[decider]->start();
      this_fiber::sleep_for(20s);
      EXPECT_FALSE(user.stat(to));
      EXPECT_TRUE(user.stat(from));
    }
  });
}

TEST_F(InterruptedRename, ALookupShowsWhatAFailedResolutionHasChanged) {
  with(2, [&] {
    PathClient other = client();
    const std::string from = file_on(other, 1, 0, "x"), to = new_name(1);
    ASSERT_TRUE(rename_and_die(from, to,
                               [](std::size_t, std::string_view fop) { return fop == "unlink"; }));
    PathClient user = gated_client();
    gate(0).before = [](std::string_view fop) {
      return fop == "removexattr" ? Errno::notconn : Errno::ok;
    };
    EXPECT_EQ(user.stat(to).value_or(Iatt{}).nlink, 1U);
    EXPECT_FALSE(is_on_any_brick(from));
    EXPECT_EQ(records_under(to), 1U);
  });
}

TEST_F(InterruptedRename, ARenameGoesOnWithoutItsRecordIfTheBrickHasNoRoomForIt) {
  with(2, [&] {
    PathClient user = gated_client();
    const std::string file = file_on(user, 0, 0, "x"), directory = new_name(0);
    ASSERT_TRUE(user.mkdir(directory));
    gate(0).before = [](std::string_view fop) {
      return fop == "setxattr" ? Errno::nospc : Errno::ok;
    };
    for (const std::string& from : {file, directory}) {
      const std::string to = new_name(1), object = xattr_on(0, from, "trusted.gfid");
      EXPECT_TRUE(user.rename(from, to));
      expect_only(from, "");
      expect_only(to, object);
    }
  });
}

TEST_F(InterruptedRename, ARenameTakesThreeRoundTripsOnOneSubvolumeAndNineAcross) {
  constexpr std::array<Bricks, 6> cases = {{{0, 0, 0, no_file},
                                            {0, 0, 0, 0},
                                            {0, 0, 1, no_file},
                                            {0, 0, 1, 0},
                                            {0, 0, 1, 1},
                                            {2, 0, 1, 2}}};
  with(3, [&] {
    PathClient user = gated_client();
    for (const Bricks& on : cases) {
      const std::string from = file_on(user, on.old_name, on.data, "new");
      const std::string to = on.victim == no_file ? new_name(on.new_name)
                                                  : file_on(user, on.new_name, on.victim, "old");
      this_fiber::sleep_for(1s);
      const Loc old_name = Loc::of(user.root(), from), name = Loc::of(user.root(), to);
      const int count =
          round_trips([&] { EXPECT_TRUE(user.send(Rename{.from = old_name, .to = name})); });
      EXPECT_LE(count, on.new_name == on.data ? 3 : 9) << "case " << &on - cases.data();
      EXPECT_EQ(user.content(to), "new");
    }
  });
}

TEST_F(InterruptedRename, ARenameDoesNotRelyOnWhatItsClientSawEarlier) {
  with(2, [&] {
    PathClient user = client(), other = client();
    const std::string from = file_on(user, 0, 0, "first"), to = new_name(0);
    ASSERT_TRUE(other.rename(file_on(other, 1, 1, "second"), from));
    ASSERT_TRUE(other.rename(file_on(other, 1, 1, "replaced"), to));
    ASSERT_TRUE(user.rename(from, to));
    EXPECT_EQ(other.content(to), "second");
    expect_only(from, "");
    expect_only(to, xattr_on(1, to, "trusted.gfid"));
  });
}

/// The heal of a replica set can give the file both names.
TEST_F(InterruptedRename, ARenameThatHasReplacedAFileIsNotUndone) {
  with(2, [&] {
    PathClient user = client();
    const std::string from = file_on(user, 0, 0, "new"), to = file_on(user, 1, 0, "old");
    const Iatt file = user.stat(from).value();
    bool is_renamed = false;
    EXPECT_TRUE(rename_and_die(from, to, [&](std::size_t, std::string_view fop) {
      return std::exchange(is_renamed, fop == "rename");
    }));
    PathClient healer = gated_client();
    EXPECT_TRUE(send_to_brick(
        0, Link{.from = Loc::of(healer.inode(file)), .to = Loc::of(healer.root(), from)}));
    EXPECT_EQ(records_under(to), 1U);
    EXPECT_EQ(user.content(to).value_or("nothing"), "new");
    EXPECT_EQ(user.content(from).value_or("nothing"), "nothing");
  });
}

TEST_F(InterruptedRename, AChangeOfTheLayoutDoesNotChangeItsOutcome) {
  with(3, [&] {
    PathClient user = client();
    // The hashed brick of the new name during the rename, and afterwards.
    for (const auto& [hashed, next] : {std::pair{0, 1}, {0, 2}, {1, 0}, {1, 2}, {2, 0}, {2, 1}})
      for (int changes = 0; changes < 8; ++changes) {
        SCOPED_TRACE(testing::Message() << hashed << " to " << next << ", changes " << changes);
        const std::string from = file_on(user, 0, 0, "new"), to = file_on(user, hashed, 1, "old");
        rename_and_die(from, to, changes);
        swap_ranges(hashed, next);
        PathClient later = client();
        const std::string content = later.content(to).value_or("nothing");
        EXPECT_NE(content, "nothing");
        EXPECT_EQ(later.content(from).value_or("nothing"), content == "new" ? "nothing" : "new");
        EXPECT_NE(is_data_on(0, to), is_data_on(1, to));
        swap_ranges(hashed, next);
      }
  });
}

/// A repair can remove that linkto file while the subvolume of the renamed file is down.
TEST_F(InterruptedRename, AFileDoesNotCountAsReplacedBecauseItHasLostItsLinktoFile) {
  with(3, [&] {
    PathClient user = client();
    const std::string from = file_on(user, 0, 0, "new"), to = file_on(user, 2, 1, "old");
    rename_by_link(from, to, false, false);
    swap_ranges(2, 1);
    ASSERT_TRUE(std::filesystem::remove(on_brick(2, to)));
    EXPECT_EQ(client().content(to).value_or("nothing"), "old");
    EXPECT_EQ(client().content(from).value_or("nothing"), "new");
  });
}

TEST_F(InterruptedRename, ARenameOfThePreviousReleaseKeepsItsOutcome) {
  with(3, [&] {
    PathClient user = client();
    for (const bool commits : {false, true}) {
      const std::string from = file_on(user, 0, 0, "new"), to = file_on(user, 2, 1, "old");
      rename_by_link(from, to, commits, true);
      EXPECT_EQ(user.content(from).value_or("nothing"), commits ? "nothing" : "new");
      EXPECT_EQ(user.content(to).value_or("nothing"), commits ? "new" : "old");
      expect_only(to, xattr_on(2, to, "trusted.gfid"));
    }
  });
}

/// A client that does not know the record still finds the replaced file.
TEST_F(InterruptedRename, AReplacedFileThatWasWrittenSinceGoesToLostAndFound) {
  with(3, [&] {
    PathClient user = client();
    for (const int hashed : {1, 2})
      for (const bool is_written : {false, true}) {
        const std::string from = file_on(user, 0, 0, "new"), to = file_on(user, hashed, 1, "old");
        const Iatt victim = user.stat(to).value();
        bool is_renamed = false;
        ASSERT_TRUE(rename_and_die(from, to, [&](std::size_t, std::string_view fop) {
          return std::exchange(is_renamed, fop == "rename");
        }));
        PathClient old = gated_client();
        EXPECT_TRUE(!is_written ||
                    send_to_brick(1, Truncate{.loc = Loc::of(old.inode(victim)), .offset = 2}));
        EXPECT_EQ(user.content(to).value_or("nothing"), "new");
        expect_only(to, xattr_on(0, to, "trusted.gfid"));
        EXPECT_EQ(user.content("lost+found/" + victim.gfid.text()).value_or("nothing"),
                  is_written ? "ol" : "nothing");
      }
  });
}

TEST_F(InterruptedRename, BothFilesAreKeptIfNothingShowsItsOutcome) {
  with(2, [&] {
    PathClient user = client();
    const std::string from = file_on(user, 0, 0, "new"), to = file_on(user, 0, 1, "old");
    const Gfid renamed = user.stat(from).value().gfid;
    ASSERT_TRUE(rename_and_die(from, to, [](std::size_t, auto fop) { return fop == "unlink"; }));
    for (const std::size_t brick : {0, 1})
      ASSERT_EQ(::lremovexattr(on_brick(brick, to).c_str(), record), 0);
    swap_ranges(0, 1);
    PathClient later = client();
    EXPECT_EQ(later.content(to).value_or("nothing"), "old");
    EXPECT_EQ(later.content("lost+found/" + renamed.text()).value_or("nothing"), "new");
  });
}

TEST_F(InterruptedRename, AFileOnAnotherSubvolumeIsNotReplacedWithoutTheRecord) {
  with(2, [&] {
    PathClient user = gated_client();
    for (const std::size_t full : {0, 1}) {
      const std::string from = file_on(user, 0, 0, "new"), to = file_on(user, 1, 1, "old");
      gate(full).before = [](std::string_view fop) {
        return fop == "setxattr" ? Errno::nospc : Errno::ok;
      };
      const auto renamed = user.rename(from, to);
      gate(full).before = {};
      EXPECT_TRUE(!renamed && renamed.error() == Errno::nospc);
      EXPECT_EQ(records_under(from) + records_under(to), 0U);
      EXPECT_EQ(user.content(from), "new");
      EXPECT_EQ(user.content(to), "old");
    }
  });
}

TEST_F(InterruptedRename, WithoutARecordALookupFailsWhileABrickThatMayShowTheOutcomeIsDown) {
  with(3, [&] {
    PathClient other = client();
    const std::string from = file_on(other, 0, 0, "new"), to = file_on(other, 2, 1, "old");
    rename_by_link(from, to, true, false);
    swap_ranges(2, 1);
    PathClient user = client();
    bricks[2]->stop();
    this_fiber::sleep_for(1s);
    const Result<Iatt> found = user.stat(to);
    EXPECT_EQ(found ? Errno::ok : found.error().code, Errno::notconn);
    bricks[2]->start();
    this_fiber::sleep_for(20s);
    EXPECT_EQ(user.content(to).value_or("nothing"), "new");
  });
}

TEST_F(InterruptedRename, TheLinktoFileStaysWhileTheReplacedFileCannotBeRemoved) {
  with(3, [&] {
    PathClient other = client();
    const std::string from = file_on(other, 0, 0, "new"), to = file_on(other, 2, 1, "old");
    ASSERT_TRUE(rename_and_die(from, to, [](std::size_t, auto fop) { return fop == "unlink"; }));
    swap_ranges(2, 1);
    PathClient user = gated_client();
    gate(1).before = [](std::string_view fop) {
      return fop == "unlink" || fop == "rename" ? Errno::io : Errno::ok;
    };
    EXPECT_NE(user.content(to).value_or("nothing"), "old");
    EXPECT_TRUE(is_on(2, to));
    gate(1).before = {};
    EXPECT_EQ(user.content(to), "new");
  });
}

/// If a power loss undid these steps, nothing would show which of two files has replaced the other.
TEST_F(InterruptedRename, TheFlagAndTheRemovalOfAFileOnAnotherSubvolumeAreSynced) {
  with(3, [&] {
    PathClient other = client();
    for (const int hashed : {0, 2})
      for (const std::string_view dies_at : {"", "unlink", "removexattr"}) {
        const bool is_interrupted = !dies_at.empty();
        SCOPED_TRACE(testing::Message() << "hashed " << hashed << ", dies at " << dies_at);
        const std::string from = file_on(other, 0, 0, "new"), to = file_on(other, hashed, 1, "old");
        ASSERT_TRUE(!is_interrupted || rename_and_die(from, to, [&](std::size_t, auto fop) {
          return fop == dies_at;
        }));
        PathClient user = gated_client();
        bool is_synced = !is_interrupted;
        gate(1).before = [&](std::string_view fop) {
          if (fop == "setxattr" || fop == "unlink") is_synced = false;
          if (fop == "fsyncdir") is_synced = true;
          return Errno::ok;
        };
        gate(0).before = [&](std::string_view fop) {
          EXPECT_TRUE(is_synced || (fop != "rename" && fop != "removexattr")) << fop;
          return Errno::ok;
        };
        EXPECT_TRUE(is_interrupted || user.rename(from, to));
        EXPECT_EQ(user.content(to), "new");
        EXPECT_FALSE(is_on(1, to));
        EXPECT_TRUE(is_synced);
        gate(1).before = gate(0).before = {};
      }
  });
}

/// The renaming client has lost the locks of both names while its commit is on the way.
TEST_F(InterruptedRename, AResolverWaitsForALateCommit) {
  for (const bool replaces : {false, true})
    with(2, [&] {
      PathClient other = client(), user = gated_client();
      const std::string from = file_on(other, 1, 0, "new");
      const std::string to = replaces ? file_on(other, 1, 1, "old") : new_name(1);
      std::string seen;
      Nursery reading;
      gate(0).before = [&](std::string_view fop) {
        if (fop != "rename") return Errno::ok;
        network->cut("host1@gated");
        reading.spawn([&] { seen = other.content(to).value_or("nothing"); });
        this_fiber::sleep_for(10s);
        return Errno::ok;
      };
      EXPECT_TRUE(user.rename(from, to));
      reading.join();
      EXPECT_EQ(seen, "new");
      expect_only(from, "");
      expect_only(to, xattr_on(0, to, "trusted.gfid"));
    });
}

}  // namespace
}  // namespace ashlar::distribute
