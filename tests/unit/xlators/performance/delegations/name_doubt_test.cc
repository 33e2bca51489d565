// Which procedure decides a name, and how the bricks know that all their changes had records.
#include <sys/xattr.h>

#include <filesystem>
#include <set>

#include "core/runtime/reached.h"
#include "protocol/names/name_votes.h"
#include "protocol/names/record_coverage.h"
#include "tests/unit/body_ref.h"
#include "tests/unit/xlators/performance/delegations/tapped_volume.h"
#include "xlators/cluster/common/names/doubt.h"

namespace ashlar::delegation_test {
namespace {

TEST(NameDoubt, TheGravestReasonSelectsTheProcedure) {
  using cluster::find_doubt;
  using enum cluster::NameDoubt;
  EXPECT_EQ(find_doubt({}), none);
  EXPECT_EQ(find_doubt({.is_alike_everywhere = true, .has_unverified = true}), none);
  EXPECT_EQ(find_doubt({.awaits_recovery = true, .has_unverified = true}), power_loss);
  EXPECT_EQ(find_doubt({.has_unverified = true}), unrecorded_change);
  EXPECT_EQ(find_doubt({.may_lack_records = true}), unrecorded_change);
  EXPECT_EQ(find_doubt({.do_current_differ = true}), unrecorded_change);
  EXPECT_EQ(find_doubt({.have_worked_apart = true, .do_current_differ = true}), worked_apart);
  EXPECT_EQ(find_doubt({.may_lack_records = true, .have_worked_apart = true}), unrecorded_change);
}

class NameDoubtTest : public TappedVolumeTest {
 public:
  using Procedures = std::set<std::string>;

  /// Runs `body` with a client that records its changes, and the directory "d".
  void run_with_directory(BodyRef<App&> body) {
    volume.options["cluster.entry-self-heal"] = "on";
    run("replica3", [&] {
      App app = mount("app", "off");
      app.mkdir(app.name("d"));
      body(app);
    });
  }
  App mount_without_records() {
    volume.options["debug.name-records"] = "off";
    const App older = mount("older", "off");
    volume.options.erase("debug.name-records");
    return older;
  }

  static Ipc::Reply ask(App& app, std::size_t brick, std::uint32_t request) {
    Call call;
    Ipc op{.op = request};
    return static_cast<Xlator&>(tap(app, brick)).fop(call, op).value();
  }
  static bool is_covered(App& app) {
    return name_votes::find<bool>(ask(app, 0, name_votes::coverage_ipc).xdata).value();
  }
  /// The bricks get the self-heal daemon's regular request after `pause`.
  static bool is_covered_after(App& app, Nanos pause) {
    this_fiber::sleep_for(pause);
    for (std::size_t brick = 0; brick < 3; ++brick) ask(app, brick, name_votes::list_ipc);
    return is_covered(app);
  }
  void restart(std::size_t brick) {
    stop_brick(brick);
    start_brick(brick);
    this_fiber::sleep_for(15s);
  }
  /// The last brick misses the creation of d/f, and is up again afterwards.
  void create_without_last_brick(App& app) {
    stop_brick(2);
    this_fiber::sleep_for(15s);
    app.create(app.name("d/f"), "content");
    this_fiber::sleep_for(5s);
    start_brick(2);
    this_fiber::sleep_for(15s);
  }
  /// Has a new client heal d/f, and returns the procedures that have decided a name.
  Procedures heal_file() {
    static Procedures used;
    used.clear();
    set_mark_observer([](std::string_view mark) {
      if (mark.ends_with("blame alone decides a name")) used.insert("blame");
      if (mark.ends_with("have worked apart")) used.insert("both sides");
      if (mark.ends_with("interrupted changes decide a name")) used.insert("rules");
    });
    EXPECT_EQ(mount("healer", "off").read("d/f"), "content");
    this_fiber::sleep_for(15s);
    set_mark_observer(nullptr);
    EXPECT_TRUE(std::filesystem::exists(volume.bricks[2].path + "/d/f"));
    return used;
  }
};

TEST_F(NameDoubtTest, BlameAloneDecidesARecordedChangeAlsoAfterARestart) {
  run_with_directory([&](App& app) {
    create_without_last_brick(app);
    restart(0);
    EXPECT_EQ(heal_file(), Procedures{"blame"});
    EXPECT_TRUE(is_covered(app)) << "the changes of heal need no record";
  });
}

TEST_F(NameDoubtTest, TheNamesThatAreHealedTogetherShareTheQuestionAboutCoverage) {
  run_with_directory([&](App& app) {
    constexpr int names = 32;
    stop_brick(2);
    this_fiber::sleep_for(15s);
    for (int i = 0; i < names; ++i) app.create(app.name("d/" + std::to_string(i)), "");
    this_fiber::sleep_for(5s);
    start_brick(2);
    this_fiber::sleep_for(15s);
    App healer = mount("healer", "off");
    int questions = 0;
    tap(healer, 0).on_request = [&](std::string_view fop, Dict&) { questions += fop == Ipc::name; };
    healer.at("d");
    this_fiber::sleep_for(15s);
    tap(healer, 0).on_request = {};
    EXPECT_TRUE(std::filesystem::exists(volume.bricks[2].path + "/d/31"));
    EXPECT_GT(questions, 0);
    EXPECT_LT(questions, names / 2);
  });
}

TEST_F(NameDoubtTest, AChangeWithoutARecordIsInDoubtForAsLongAsItsDirectoryIsNotHealed) {
  run_with_directory([&](App& app) {
    App older = mount_without_records();
    create_without_last_brick(older);
    unmount(older);
    restart(0);
    EXPECT_FALSE(is_covered_after(app, 1h));
    EXPECT_EQ(heal_file(), Procedures{"rules"});
  });
}

TEST_F(NameDoubtTest, SourcesThatDifferAreInDoubtAlthoughNoBrickKnowsWhy) {
  run_with_directory([&](App& app) {
    app.create(app.name("d/f"), "content");
    this_fiber::sleep_for(5s);
    std::filesystem::remove(volume.bricks[2].path + "/d/f");
    EXPECT_TRUE(is_covered(app));
    EXPECT_EQ(heal_file(), Procedures{"rules"});
  });
}

TEST_F(NameDoubtTest, ReplicasThatBlameEachOtherKeepTheNamesOfBothSides) {
  run_with_directory([&](App& app) {
    create_without_last_brick(app);
    const std::string one_entry = std::string(11, '\0') + '\1';
    for (std::size_t brick = 0; brick < 3; ++brick)
      for (const std::size_t other : {(brick + 1) % 3, (brick + 2) % 3})
        ASSERT_EQ(::setxattr((volume.bricks[brick].path + "/d").c_str(),
                             fmt::format("trusted.afr.v-client-{}", other).c_str(),
                             one_entry.data(), one_entry.size(), 0),
                  0);
    EXPECT_EQ(heal_file(), Procedures{"both sides"});
  });
}

TEST_F(NameDoubtTest, TheCoverageResumesSomeMinutesAfterTheLastClientWithoutRecords) {
  run_with_directory([&](App& app) {
    App older = mount_without_records();
    older.mkdir(older.name("d/first"));
    EXPECT_FALSE(is_covered_after(app, 1h));
    older.mkdir(older.name("d/second"));
    unmount(older);
    EXPECT_FALSE(is_covered_after(app, 1min));
    EXPECT_TRUE(is_covered_after(app, 5min));
    restart(0);
    EXPECT_TRUE(is_covered(app));
  });
}

TEST_F(NameDoubtTest, TheTrashRulesTheCoverageOut) {
  run_with_directory([&](App& app) {
    set_brick_option("features.trash", "on");
    EXPECT_FALSE(is_covered_after(app, 1h));
    set_brick_option("features.trash", "off");
    EXPECT_FALSE(is_covered_after(app, 1min));
    EXPECT_TRUE(is_covered_after(app, 5min));
  });
}

TEST_F(NameDoubtTest, ABrickWithoutItsLogDoesNotVouchForWhatItHasYetToHeal) {
  run_with_directory([&](App& app) {
    create_without_last_brick(app);
    stop_brick(0);
    for (const char* number : {"0", "1"})
      std::filesystem::remove(volume.bricks[0].path + "/.glusterfs/unlink/name-records." + number);
    restart(0);
    EXPECT_FALSE(is_covered_after(app, 1h));
    EXPECT_EQ(heal_file(), Procedures{"rules"});
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
