// Power loss, failed syncs and damaged fragments: what was synced reads back, and no read is wrong.
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <filesystem>
#include <fstream>
#include <map>

#include "protocol/cluster/directory_sync.h"
#include "protocol/cluster/lost_writes.h"
#include "protocol/cluster/sync_at_close.h"
#include "protocol/compound_keys.h"
#include "protocol/heal.h"
#include "protocol/sync_mark.h"
#include "tests/unit/xlators/cluster/disperse/durability_scene.h"

namespace ashlar::durability {
namespace {

struct Unsynced {
  const char* name;
  std::size_t offset, size;
};
constexpr std::array<Unsynced, 3> unsynced_writes = {
    {{"an append", 9000, 5000}, {"a small overwrite", 100, 300}, {"a large overwrite", 0, 12288}}};

class DurabilityTest : public GroupTest {};

TEST(SyncMark, SurvivesEncodingAndIsShortForANewFile) {
  const SyncMark mark{.base = SyncPoint{.version = 1},
                      .synced = {},
                      .first_write_s = 1'800'000'000,
                      .last_write_s = 1'800'000'005};
  EXPECT_LE(mark.encode().size(), 12u);
  const SyncMark again = SyncMark::decode(mark.encode());
  EXPECT_EQ(again.base, mark.base);
  EXPECT_EQ(again.last_write_s, mark.last_write_s);
  EXPECT_FALSE(again.synced || again.has_failed);
  EXPECT_TRUE(SyncMark::decode(mark.encode().substr(0, 9)).has_failed);
}

TEST_F(DurabilityTest, OneBrickLosesPowerAndNoWriteIsLost) {
  for (const SimGroup::Plan& plan : {small_group, large_group})
    for (const Unsynced& write : unsynced_writes)
      for (const Loss loss : {Loss::data, Loss::data_as_zeros, Loss::xattrs})
        REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
          SCOPED_TRACE(write.name);
          Scene scene(group);
          const std::string after = scene.write(write.offset, write.size);
          group.cut_power(1);
          scene.stop_client();
          lose(scene.path(1), scene.synced[1], loss);
          group.start(1);
          EXPECT_TRUE(read_anew(group) == after);
          verify_and_heal(group);
          expect_on_all_bricks(group, after);
        }));
}

/// Each brick loses something else. With `away`, that brick returns only after the first read.
void lose_power_everywhere(SimGroup& group, const Unsynced& write,
                           std::optional<std::size_t> away) {
  Scene scene(group);
  const std::string after = scene.write(write.offset, write.size);
  scene.cut_power_of_all();
  scene.stop_client();
  std::string losses;
  for (std::size_t brick = 0; brick < group.size(); ++brick) {
    const std::uint64_t loss = Lane::current().random() % static_cast<std::uint64_t>(Loss::count);
    lose(scene.path(brick), scene.synced[brick], static_cast<Loss>(loss));
    losses += std::to_string(loss);
    if (brick != away) group.start(brick);
  }
  SCOPED_TRACE(fmt::format("{}, losses {}", write.name, losses));
  if (away) this_fiber::sleep_for(1s);
  const Result<std::string> read = read_anew(group);
  ASSERT_TRUE(read) << describe(read.error());
  EXPECT_TRUE(*read == scene.content || *read == after) << read->size();
  group.start_all();
  verify_and_heal(group);
  expect_on_all_bricks(group, *read);
}

TEST_F(DurabilityTest, AllBricksLosePowerAndSyncedDataStays) {
  for (std::uint64_t seed = 1; seed <= 24; ++seed)
    REQUIRE_BRICKS(simulate(seed, seed % 4 == 0 ? large_group : small_group, [&](SimGroup& group) {
      lose_power_everywhere(group, unsynced_writes[seed % 3], std::nullopt);
    }));
}

TEST_F(DurabilityTest, SyncedDataIsReadAlthoughABrickDoesNotReturn) {
  for (std::uint64_t seed = 31; seed <= 54; ++seed)
    REQUIRE_BRICKS(simulate(seed, seed % 4 == 0 ? large_group : small_group, [&](SimGroup& group) {
      lose_power_everywhere(group, unsynced_writes[seed % 3], seed / 3 % 3);
    }));
}

/// After any write to only the second chunk of a stripe, the old fragments of these pairs of bricks
/// fit the code together with three new ones. That mixture decodes to garbage in all four chunks.
TEST_F(DurabilityTest, OldAndNewFragmentsThatFitByChanceAreNotKept) {
  for (const std::size_t stripe : {0U, 6U})  // an overwrite, and a write behind the synced end
    for (const auto& losers : {std::array{1U, 2U}, {1U, 5U}, {2U, 5U}})
      REQUIRE_BRICKS(simulate(1, large_group, [&](SimGroup& group) {
        Scene scene(group);
        scene.write(stripe * 2048, 512);
        std::map<std::size_t, Image> written_back;
        for (const std::size_t brick : losers) written_back[brick] = Image::of(scene.path(brick));
        scene.write(stripe * 2048 + 512, 512);
        const std::string after = scene.client.content("f").value_or("");
        scene.cut_power_of_all();
        scene.stop_client();
        for (const auto& [brick, image] : written_back) lose(scene.path(brick), image, Loss::data);
        group.start_all();
        // The checksums show which four fragments have all of an append.
        const std::string& expected = stripe == 0 ? scene.content : after;
        ASSERT_TRUE(read_anew(group) == expected) << "stripe " << stripe;
        verify_and_heal(group);
        expect_on_all_bricks(group, expected);
      }));
}

Errno accept_fragments(SimGroup& group) {
  auto graph = group.start_client({{"background-heals", "0"}});
  GroupClient client(*graph, 2);
  this_fiber::sleep_for(1s);
  const Result<Void> accepted = [&]() -> Result<Void> {
    TRY(const Lookup::Reply found, client.lookup("f"));
    Getxattr op{.loc = Loc::of(client.inode(found.stat)),
                .name_ = std::string(heal_names::split_brain)};
    op.xdata.set_int(DictKey(heal_names::op), static_cast<int>(accept_fragments_op));
    TRY_VOID(client.send(op));
    return Void{};
  }();
  graph->stop();
  return accepted ? Errno::ok : accepted.error().code;
}

TEST_F(DurabilityTest, AFileThatCannotBeRolledBackFailsUntilItsFragmentsAreAccepted) {
  REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
    Scene scene(group);
    const std::string after = scene.write(100, 300);
    scene.cut_power_of_all();
    scene.stop_client();
    lose(scene.path(0), scene.synced[0], Loss::data);
    for (std::size_t brick = 0; brick < group.size(); ++brick) {
      Image image = Image::of(scene.path(brick));
      SyncMark mark = SyncMark::decode(image.xattrs["trusted.ec.synced"]);
      mark.base.reset();
      image.xattrs["trusted.ec.synced"] = mark.encode();
      if (brick == 0)
        image.xattrs["trusted.ec.version"] = scene.synced[0].xattrs["trusted.ec.version"];
      image.restore_xattrs(scene.path(brick));
    }
    group.start(1);
    group.start(2);
    EXPECT_EQ(accept_fragments(group), Errno::notconn);
    group.start(0);
    const Result<std::string> read = read_anew(group);
    EXPECT_TRUE(!read && read.error() == Errno::io);
    EXPECT_EQ(accept_fragments(group), Errno::ok);
    EXPECT_EQ(accept_fragments(group), Errno::inval);
    verify_and_heal(group);
    expect_on_all_bricks(group, after);
  }));
}

TEST_F(DurabilityTest, FragmentsAreNotAcceptedIfTheFileCanBeRolledBack) {
  REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
    Scene scene(group);
    scene.write(100, 300);
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      scene.fail("fsync", brick, Errno::nospc);
    EXPECT_FALSE(scene.sync());
    scene.stop_client();
    EXPECT_EQ(accept_fragments(group), Errno::inval);
    EXPECT_TRUE(read_anew(group) == scene.content);
  }));
}

TEST_F(DurabilityTest, FragmentsThatHaveLostAnAppendDoNotOutvoteOneThatHasIt) {
  REQUIRE_BRICKS(simulate(1, large_group, [&](SimGroup& group) {
    Scene scene(group);
    scene.write(10240, 2048);
    for (std::size_t brick = 0; brick < 6; ++brick) group.network.cut(SimGroup::host(brick));
    for (std::size_t brick = 0; brick < 5; ++brick) group.cut_power(brick);
    scene.stop_client();
    for (std::size_t brick = 0; brick < 5; ++brick)
      lose(scene.path(brick), scene.synced[brick], Loss::data_as_zeros);
    group.start_all();
    EXPECT_TRUE(read_anew(group) == scene.content);
  }));
}

TEST_F(DurabilityTest, AFileThatWasNeverSyncedIsEmptyAfterAllBricksLoseItsEnd) {
  REQUIRE_BRICKS(simulate(2, small_group, [](SimGroup& group) {
    Scene scene(group);
    const std::string content = noise(5000);
    make_file(scene.client, "new", content);
    this_fiber::sleep_for(2s);
    scene.cut_power_of_all();
    scene.stop_client();
    scene.tear_append({0, 1, 2}, "new");
    group.start(0);
    group.start(1);
    EXPECT_EQ(read_anew(group, "new").value_or("?"), "");
    EXPECT_TRUE(read_anew(group) == scene.content);
    group.start(2);
    EXPECT_EQ(read_anew(group, "new").value_or("?"), "");
  }));
}

TEST_F(DurabilityTest, FilesFromBeforeTheCheckpointAndAfterTheRestartNeedNoCheck) {
  REQUIRE_BRICKS(simulate(3, small_group, [](SimGroup& group) {
    Scene scene(group);
    make_file(scene.client, "old", "old content");
    this_fiber::sleep_for(5min);
    scene.cut_power_of_all();
    group.start(0);
    group.start(1);
    settle();
    make_file(scene.client, "new", "new content");
    this_fiber::sleep_for(2s);
    EXPECT_EQ(read_anew(group, "old").value_or("?"), "old content");
    EXPECT_EQ(read_anew(group, "new").value_or("?"), "new content");
  }));
}

TEST_F(DurabilityTest, ASuspectFragmentIsNeitherReadNorMadeCurrentByASync) {
  REQUIRE_BRICKS(simulate(4, small_group, [](SimGroup& group) {
    Scene scene(group, {{"background-heals", "0"}});
    scene.content = scene.write(9000, 5000);
    group.cut_power(1);
    lose(scene.path(1), scene.synced[1], Loss::data_as_zeros);
    group.start(1);
    settle();
    scene.fd = open_file(scene.client, "f");
    scene.content = scene.write(14000, 100);
    EXPECT_TRUE(scene.sync());
    scene.stop_client();
    group.stop(0);
    EXPECT_FALSE(read_anew(group));
    group.start(0);
    EXPECT_TRUE(read_anew(group) == scene.content);
  }));
}

TEST_F(DurabilityTest, ATruncationSurvivesOrIsUndoneAsAWhole) {
  for (const std::uint64_t size : {0u, 3000u, 4096u, 30000u})
    REQUIRE_BRICKS(simulate(size, small_group, [&](SimGroup& group) {
      Scene scene(group);
      ASSERT_TRUE(scene.client.send(Ftruncate{.fd = scene.fd, .offset = size}));
      scene.cut_power_of_all();
      scene.stop_client();
      if (size == 0 || size > scene.content.size())
        lose(scene.path(0), scene.synced[0], Loss::everything);
      group.start(0);
      group.start(1);
      std::string after = scene.content;
      after.resize(size);
      const Result<std::string> read = read_anew(group);
      EXPECT_TRUE(read == after || read == scene.content) << size;
    }));
}

/// Distribute repeats an unlink under its locks after EBUSY, so the application sees no error.
TEST_F(DurabilityTest, AnUnlinkThatAQuorumRefusesAsBusyIsUndoneOnALostBrick) {
  REQUIRE_BRICKS(simulate(5, small_group, [](SimGroup& group) {
    Scene scene(group);
    scene.fd = {};
    this_fiber::sleep_for(3s);
    SimGroup::gate(*scene.graph, 0).after = [](std::string_view fop) {
      return fop == Unlink::name ? Errno::notconn : Errno::ok;
    };
    for (const std::size_t brick : {1U, 2U}) scene.fail(Unlink::name, brick, Errno::busy);
    const auto reply = scene.client.send(Unlink{.loc = Loc::of(scene.client.root(), "f")});
    EXPECT_TRUE(!reply && reply.error() == Errno::busy);
    scene.stop_client();
    verify_and_heal(group);
    expect_on_all_bricks(group, scene.content);
  }));
}

/// EBADFD would tell the application that the descriptor is lost for good.
TEST_F(DurabilityTest, OneBrickWithoutTheFileDoesNotMakeAnOutageLookLikeABadDescriptor) {
  REQUIRE_BRICKS(simulate(5, small_group, [](SimGroup& group) {
    Scene scene(group);
    scene.fail(Flush::name, 0, Errno::badfd);
    group.stop(1);
    settle();
    const auto flushed = scene.client.send(Flush{.fd = scene.fd});
    ASSERT_FALSE(flushed);
    EXPECT_EQ(flushed.error().code, Errno::notconn);
  }));
}

TEST_F(DurabilityTest, UndoLogsGoWhenTheFileIsUnlocked) {
  REQUIRE_BRICKS(simulate(5, small_group, [](SimGroup& group) {
    Scene scene(group);
    const std::string logs = group.path(0) + "/.glusterfs/undo";
    EXPECT_FALSE(std::filesystem::exists(logs)) << "a new file needs none";
    scene.write(9000, 10);
    EXPECT_FALSE(std::filesystem::is_empty(logs));
    this_fiber::sleep_for(3s);
    EXPECT_TRUE(std::filesystem::is_empty(logs));
  }));
}

/// Writes into the file "old", and returns how often the client has synced it before that write.
std::ptrdiff_t syncs_before_overwrite(Scene& scene) {
  Gate& gate = SimGroup::gate(*scene.graph, 0);
  scene.fd = open_file(scene.client, "old");
  gate.seen.clear();
  scene.write(100, 10);
  return std::ranges::count(gate.seen, "fsync");
}

TEST_F(DurabilityTest, AnOldFileReturnsToItsCheckpointWhateverIsLeftOfItsUndoLog) {
  REQUIRE_BRICKS(simulate(5, large_group, [](SimGroup& group) {
    Scene scene(group);
    make_file(scene.client, "old", scene.content);
    this_fiber::sleep_for(3min);
    std::vector<Image> before(group.size());
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      before[brick] = Image::of(scene.path(brick, "old"));
    EXPECT_EQ(syncs_before_overwrite(scene), 0);
    const std::string log = ".glusterfs/undo/" + scene.fd->gfid().text();
    scene.cut_power_of_all();
    scene.stop_client();
    // Three bricks lose the content of the log, and three all changes in their journals.
    for (const std::size_t brick : {0U, 1U, 2U}) put_data(scene.path(brick, log), "");
    for (const std::size_t brick : {3U, 4U, 5U}) {
      lose(scene.path(brick, "old"), before[brick], Loss::xattrs);
      ASSERT_TRUE(std::filesystem::remove(scene.path(brick, log)));
      std::filesystem::remove_all(scene.path(brick, ".glusterfs/last-changes"));
      const std::uint64_t none = 0;
      ASSERT_EQ(::setxattr(scene.path(brick, ".glusterfs/unlink").c_str(), "trusted.undo-serial",
                           &none, sizeof none, XATTR_REPLACE),
                0);
    }
    group.start_all();
    EXPECT_TRUE(read_anew(group, "old") == scene.content);
    for (std::size_t brick = 0; brick < group.size(); ++brick) {
      EXPECT_TRUE(Image::of(scene.path(brick, "old")).data == before[brick].data) << brick;
      group.stop(brick);
      group.start(brick);
      EXPECT_FALSE(std::filesystem::exists(scene.path(brick, log))) << "the copy is obsolete";
    }
  }));
}

/// Heal and GlusterFS's clients also change a fragment without touching its mark.
TEST_F(DurabilityTest, ACheckpointDoesNotCoverALaterWriteThatTheMarkOmits) {
  REQUIRE_BRICKS(simulate(5, small_group, [](SimGroup& group) {
    Scene scene(group);
    make_file(scene.client, "old", noise(8192));
    this_fiber::sleep_for(3min + 10s);
    const std::string mark = Image::of(scene.path(0, "old")).xattrs["trusted.ec.synced"];
    ASSERT_TRUE(scene.client.write(open_file(scene.client, "old"), 8192, "appended"));
    this_fiber::sleep_for(3s);
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      Image{.xattrs = {{"trusted.ec.synced", mark}}}.restore_xattrs(scene.path(brick, "old"));
    EXPECT_EQ(syncs_before_overwrite(scene), 1);
  }));
}

TEST_F(DurabilityTest, NewFilesAndSequentialWritesAreNotSynced) {
  REQUIRE_BRICKS(simulate(6, small_group, [](SimGroup& group) {
    Scene scene(group);
    Gate& gate = SimGroup::gate(*scene.graph, 0);
    gate.seen.clear();
    make_file(scene.client, "new", "");
    const FdPtr fd = open_file(scene.client, "new");
    for (std::size_t i = 0; i < 10; ++i) {
      ASSERT_TRUE(scene.client.write(fd, i * 700, noise(700)));
      ASSERT_TRUE(scene.client.send(Flush{.fd = fd}));
    }
    this_fiber::sleep_for(3s);
    EXPECT_EQ(std::ranges::count(gate.seen, "fsync"), 0);
  }));
}

TEST_F(DurabilityTest, AVerifiedBrickDecidesAboutNamesAndAttributes) {
  REQUIRE_BRICKS(simulate(7, small_group, [](SimGroup& group) {
    Scene scene(group);
    const Loc file = Loc::of(scene.fd->inode());
    const InodePtr root = scene.client.root();
    ASSERT_TRUE(scene.client.send(Rename{.from = Loc::of(root, "f"), .to = Loc::of(root, "g")}));
    Setattr change{.loc = file, .valid = setattr_valid::mode};
    change.stbuf.mode = 0600;
    ASSERT_TRUE(scene.client.send(change));
    this_fiber::sleep_for(3s);
    scene.stop_client();
    group.cut_power(0);
    std::filesystem::rename(scene.path(0, "g"), scene.path(0));
    ASSERT_EQ(::chmod(scene.path(0).c_str(), 0644), 0);
    group.start(0);
    EXPECT_EQ(read_anew(group).error(), Errno::noent);
    verify_and_heal(group);
    for (std::size_t brick = 0; brick < group.size(); ++brick) {
      struct stat st{};
      EXPECT_FALSE(std::filesystem::exists(scene.path(brick))) << brick;
      EXPECT_EQ(::stat(scene.path(brick, "g").c_str(), &st), 0) << brick;
      EXPECT_EQ(st.st_mode & 0777, 0600u) << brick;
    }
  }));
}

/// Writes by GlusterFS's clients leave no mark.
TEST_F(DurabilityTest, VerificationFindsAWrongFragmentByTheCode) {
  for (const bool are_all_unverified : {false, true})
    REQUIRE_BRICKS(simulate(8, large_group, [&](SimGroup& group) {
      Scene scene(group);
      scene.stop_client();
      if (are_all_unverified) scene.cut_power_of_all();
      group.cut_power(1);
      put_data(scene.path(1), noise(scene.synced[1].data.size()));
      group.start_all();
      verify_and_heal(group);
      EXPECT_TRUE(Image::of(scene.path(1)).data == scene.synced[1].data);
    }));
}

// Each holder of the lock syncs the undo logs that a writer has left, and ignores the outcome.
TEST_F(DurabilityTest, VerificationSurvivesTheLossOfAllBricksAtEachSync) {
  constexpr int syncs = 7;
  int cuts = 0;
  for (int failing_syncs = 0; failing_syncs < syncs; ++failing_syncs)
    REQUIRE_BRICKS(simulate(3, small_group, [&](SimGroup& group) {
      Scene scene(group);
      const std::string content = scene.write(100, 10);
      for (std::size_t brick = 0; brick < group.size(); ++brick)
        SimGroup::gate(*scene.graph, brick).before = [](std::string_view) {
          return Errno::notconn;
        };
      scene.stop_client();
      group.cut_power(2);
      group.start(2);
      auto daemon = start_daemon(group);
      SimGroup::gate(*daemon, 0).on_xdata = [](Dict& xdata) {
        EXPECT_FALSE(xdata.contains(disperse_keys::mark_unreadable)) << "no read has failed";
      };
      int left = failing_syncs;
      for (std::size_t brick = 0; brick < group.size(); ++brick)
        SimGroup::gate(*daemon, brick).before = [&, brick](std::string_view fop) {
          if (fop != Fsync::name || left < 0) return Errno::ok;
          if (brick == 0 && left-- == 0) {
            ++cuts;
            for (std::size_t one = 0; one < group.size(); ++one)
              group.network.cut(SimGroup::host(one));
            settle();
          }
          return Errno::notconn;
        };
      this_fiber::sleep_for(60s);
      daemon->stop();
      verify_and_heal(group);
      expect_on_all_bricks(group, content);
    }));
  EXPECT_EQ(cuts, syncs);
}

TEST_F(DurabilityTest, ADirectoryWhoseVersionHalfOfTheBricksLostStaysUsable) {
  REQUIRE_BRICKS(simulate(9, large_group, [](SimGroup& group) {
    Scene scene(group);
    this_fiber::sleep_for(3s);
    const Image before = Image::of(group.path(0));
    group.stop(5);
    make_file(scene.client, "g", "");
    this_fiber::sleep_for(3s);
    scene.cut_power_of_all();
    scene.stop_client();
    for (const std::size_t brick : {3u, 4u}) before.restore_xattrs(group.path(brick));
    group.start_all();
    verify_and_heal(group);
    EXPECT_EQ(read_anew(group, "g").value_or("?"), "");
    for (std::size_t brick = 1; brick < group.size(); ++brick)
      EXPECT_EQ(Image::of(group.path(brick)).xattrs, Image::of(group.path(0)).xattrs) << brick;
  }));
}

/// Heal has begun on brick 0 when brick 1 loses power, and with it the last change of the version.
TEST_F(DurabilityTest, ABrickThatAwaitsHealDoesNotKeepTheOthersFromAgreeingAgain) {
  for (const auto& [object, is_healing] : {std::pair{"d", false}, {"f", false}, {"f", true}})
    REQUIRE_BRICKS(simulate(9, small_group, [&](SimGroup& group) {
      SCOPED_TRACE(fmt::format("{}, marked as healing: {}", object, is_healing));
      Scene scene(group, {{"background-heals", "0"}});
      const InodePtr directory = make_directory(scene.client, scene.client.root(), "d");
      make_file(scene.client, directory, "entry", "");
      this_fiber::sleep_for(3s);
      Image before = Image::of(scene.path(1, object));
      group.stop(0);
      Setattr change{.loc = Loc::of(scene.client.inode(scene.client.lookup(object).value().stat)),
                     .valid = setattr_valid::mode};
      change.stbuf.mode = 0700;
      ASSERT_TRUE(scene.client.send(change));
      this_fiber::sleep_for(3s);
      group.cut_power(1);
      scene.stop_client();
      before.restore_xattrs(scene.path(1, object));
      std::string& version = before.xattrs["trusted.ec.version"];
      if (is_healing)
        version[0] = '\x40';
      else
        version.assign(version.size(), '\0');
      before.restore_xattrs(scene.path(0, object));
      group.start_all();
      verify_and_heal(group);
      EXPECT_TRUE(read_anew(group) == scene.content);
      for (std::size_t brick = 0; brick < group.size(); ++brick)
        EXPECT_EQ(std::filesystem::status(scene.path(brick, object)).permissions(),
                  std::filesystem::perms(0700))
            << brick;
    }));
}

/// Brick 2 has an earlier object with the same gfid, as after a migration away and back.
TEST_F(DurabilityTest, AStaleBrickWithAHigherVersionDoesNotPreventTheRollbackOfAChange) {
  REQUIRE_BRICKS(simulate(9, small_group, [](SimGroup& group) {
    Scene scene(group, {{"background-heals", "0"}});
    this_fiber::sleep_for(3s);
    group.stop(2);
    Image earlier = scene.synced[2];
    earlier.xattrs["trusted.ec.version"][1] = '\1';
    earlier.xattrs["trusted.ec.synced"].clear();
    earlier.restore_xattrs(scene.path(2));
    SimGroup::gate(*scene.graph, 0).after = [](std::string_view name) {
      return name == "write" ? Errno::notconn : Errno::ok;
    };
    scene.fail("write", 1, Errno::notconn);
    EXPECT_FALSE(scene.client.write(scene.fd, 100, "lost"));
    scene.stop_client();
    group.start_all();
    ASSERT_TRUE(read_anew(group) == scene.content);
    verify_and_heal(group);
    expect_on_all_bricks(group, scene.content);
  }));
}

// --- Failed syncs -------------------------------------------------------------------------------

TEST_F(DurabilityTest, ABrickThatFailsASyncIsBehind) {
  REQUIRE_BRICKS(simulate(10, small_group, [](SimGroup& group) {
    Scene scene(group);
    const std::string after = scene.write(9000, 5000);
    scene.fail("fsync", 2, Errno::io);
    EXPECT_TRUE(scene.sync());
    lose(scene.path(2), scene.synced[2], Loss::data_as_zeros);
    scene.stop_client();
    EXPECT_FALSE(index_of(group.path(0)).empty());
    verify_and_heal(group);
    expect_on_all_bricks(group, after);
  }));
}

TEST_F(DurabilityTest, ASyncThatFailsEverywhereReportsTheCauseAndRollsBack) {
  REQUIRE_BRICKS(simulate(11, small_group, [](SimGroup& group) {
    Scene scene(group);
    scene.write(9000, 5000);
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      scene.fail("fsync", brick, Errno::nospc);
    EXPECT_EQ(scene.sync().error(), Errno::nospc);
    lose(scene.path(0), scene.synced[0], Loss::data_as_zeros);
    scene.stop_client();
    EXPECT_TRUE(read_anew(group) == scene.content);
    expect_on_all_bricks(group, scene.content);
  }));
}

/// The brick that is being healed might have had the version that the first rollback has left.
TEST_F(DurabilityTest, ARollbackThatTooFewBricksCompletedIsRepeated) {
  REQUIRE_BRICKS(simulate(11, small_group, [](SimGroup& group) {
    Scene scene(group);
    scene.write(100, 5000);
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      scene.fail("fsync", brick, Errno::nospc);
    EXPECT_FALSE(scene.sync());
    scene.stop_client();
    Image rebuilding = Image::of(scene.path(2));
    rebuilding.xattrs["trusted.ec.version"][0] = 0x40;
    rebuilding.restore_xattrs(scene.path(2));

    auto graph = group.start_client({{"background-heals", "0"}});
    this_fiber::sleep_for(1s);
    SimGroup::gate(*graph, 0).before = [](std::string_view name) {
      return name == "fxattrop" ? Errno::nospc : Errno::ok;
    };
    EXPECT_FALSE(GroupClient(*graph, 2).content("f"));
    graph->stop();
    EXPECT_TRUE(Image::of(scene.path(1)).data == scene.synced[1].data);
    EXPECT_TRUE(read_anew(group) == scene.content);
  }));
}

TEST_F(DurabilityTest, ARollbackIsRepeatedAfterItHasReachedOnlyTheFailedFragment) {
  REQUIRE_BRICKS(simulate(11, small_group, [](SimGroup& group) {
    Scene scene(group, {{"background-heals", "0"}});
    group.stop(2);
    scene.content = scene.write(0, 1024);
    ASSERT_TRUE(scene.sync());
    scene.write(100, 5000);
    scene.fail("fsync", 1, Errno::nospc);
    EXPECT_FALSE(scene.sync());
    scene.stop_client();
    group.start(2);

    auto graph = group.start_client({{"background-heals", "0"}});
    this_fiber::sleep_for(1s);
    bool is_lost = false;
    Gate& gate = SimGroup::gate(*graph, 0);
    gate.on_xdata = [&](Dict& xdata) { is_lost |= xdata.contains(disperse_keys::roll_back); };
    gate.before = [&](std::string_view) { return is_lost ? Errno::notconn : Errno::ok; };
    EXPECT_FALSE(GroupClient(*graph, 2).content("f"));
    graph->stop();
    const auto mark_on = [&](std::size_t brick) {
      return SyncMark::decode(Image::of(scene.path(brick)).xattrs["trusted.ec.synced"]);
    };
    ASSERT_TRUE(mark_on(1).is_rolled_back && !mark_on(0).is_rolled_back);
    ASSERT_FALSE(mark_on(0).has_failed || mark_on(1).has_failed);
    ASSERT_TRUE(read_anew(group) == scene.content);
    verify_and_heal(group);
    expect_on_all_bricks(group, scene.content);
  }));
}

/// Only brick 0 completes the sync before the power fails. Brick 2 lacks the file, and took no part
/// in that sync, so it does not matter whether its disk is new.
TEST_F(DurabilityTest, ABrickThatNeverHadTheFileDoesNotPreventTheRollback) {
  for (const bool has_new_disk : {false, true})
    REQUIRE_BRICKS(simulate(11, small_group, [&](SimGroup& group) {
      SCOPED_TRACE(has_new_disk ? "new disk" : "same disk");
      auto graph = group.start_client();
      GroupClient first(*graph, 3);
      this_fiber::sleep_for(1s);
      make_file(first, "older", "");
      settle();
      graph->stop();
      group.stop(2);
      Scene scene(group, {{"background-heals", "0"}});
      scene.write(100, 5000);
      scene.fail("fsync", 1, Errno::notconn);
      SimGroup::gate(*scene.graph, 0).after = [](std::string_view) { return Errno::notconn; };
      EXPECT_FALSE(scene.sync());
      scene.cut_power_of_all();
      scene.stop_client();
      ASSERT_TRUE(SyncMark::decode(Image::of(scene.path(0)).xattrs["trusted.ec.synced"]).synced);
      lose(scene.path(1), scene.synced[1], Loss::data);
      if (has_new_disk) ::lremovexattr(group.path(2).c_str(), "trusted.ec.version");
      group.start_all();
      heal_all(group);
      expect_on_all_bricks(group, scene.content);
    }));
}

/// One brick misses a chmod. Another one loses power during a write, which the third rolls back.
TEST_F(DurabilityTest, AFragmentThatLacksOnlyAttributesReplacesADamagedOne) {
  for (const std::size_t away : {0u, 2u})
    for (const bool loses_version : {false, true})
      REQUIRE_BRICKS(simulate(11, small_group, [&](SimGroup& group) {
        SCOPED_TRACE(fmt::format("brick {} away, loses version: {}", away, loses_version));
        Scene scene(group, {{"background-heals", "0"}});
        this_fiber::sleep_for(3s);
        group.stop(away);
        Fsetattr change{.fd = scene.fd, .valid = setattr_valid::mode};
        change.stbuf.mode = S_IFREG | 0600;
        ASSERT_TRUE(scene.client.send(change));
        SimGroup::gate(*scene.graph, 1).after = [](std::string_view name) {
          return name == "write" ? Errno::notconn : Errno::ok;
        };
        EXPECT_FALSE(scene.client.write(scene.fd, 100, "lost"));
        group.cut_power(1);
        scene.stop_client();
        if (loses_version) {
          Image image = Image::of(scene.path(1));
          image.xattrs["trusted.ec.version"].replace(
              8, 8, scene.synced[1].xattrs["trusted.ec.version"], 8, 8);
          image.restore_xattrs(scene.path(1));
        }
        group.start_all();
        ASSERT_TRUE(read_anew(group) == scene.content);
        verify_and_heal(group);
        expect_on_all_bricks(group, scene.content);
        // The mode of the majority prevails.
        for (std::size_t brick = 0; brick < group.size(); ++brick)
          EXPECT_EQ(std::filesystem::status(scene.path(brick)).permissions(),
                    std::filesystem::perms(loses_version ? 0644 : 0600))
              << brick;
      }));
}

TEST_F(DurabilityTest, ARollbackSucceedsOnBricksThatDifferInTheirAttributes) {
  REQUIRE_BRICKS(simulate(11, small_group, [](SimGroup& group) {
    Scene scene(group);
    scene.write(100, 5000);
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      scene.fail("fsync", brick, Errno::nospc);
    EXPECT_FALSE(scene.sync());
    scene.stop_client();
    Image changed = Image::of(scene.path(1));
    ++changed.xattrs["trusted.ec.version"][10];  // the metadata version
    changed.restore_xattrs(scene.path(1));
    ASSERT_EQ(::chmod(scene.path(1).c_str(), 0600), 0);

    auto graph = group.start_client({{"background-heals", "0"}});
    this_fiber::sleep_for(1s);
    SimGroup::gate(*graph, 0).before = [](std::string_view name) {
      return name == "fxattrop" ? Errno::io : Errno::ok;
    };
    EXPECT_TRUE(GroupClient(*graph, 2).content("f") == scene.content);
    graph->stop();
    EXPECT_FALSE(Image::of(scene.path(0)).data == scene.synced[0].data) << "it was rolled back";
    ASSERT_TRUE(read_anew(group) == scene.content);
    verify_and_heal(group);
    expect_on_all_bricks(group, scene.content);
  }));
}

/// If brick 0 kept its mark, it and the brick that is being healed might have acknowledged the sync.
TEST_F(DurabilityTest, ASyncThatTooFewBricksCompletedDoesNotPreventTheRollback) {
  REQUIRE_BRICKS(simulate(11, small_group, [](SimGroup& group) {
    Scene scene(group, {{"background-heals", "0"}});
    scene.write(100, 5000);
    scene.fail("fsync", 1, Errno::io);
    scene.fail("fsync", 2, Errno::io);
    EXPECT_EQ(scene.sync().error(), Errno::io);
    scene.stop_client();
    Image rebuilding = Image::of(scene.path(2));
    rebuilding.xattrs["trusted.ec.version"][0] = 0x40;
    rebuilding.restore_xattrs(scene.path(2));
    EXPECT_TRUE(read_anew(group) == scene.content);
  }));
}

/// The writer never reaches the brick that lost power again, so that brick cannot report the loss.
TEST_F(DurabilityTest, ARollbackOfAcknowledgedWritesFailsTheNextFsync) {
  REQUIRE_BRICKS(simulate(11, small_group, [](SimGroup& group) {
    Scene scene(group, {{"background-heals", "0"}});
    settle();
    // A rollback would wait for the third brick if one of the others were verified, or if the
    // checkpoint that follows its absence had covered the write.
    for (const std::size_t brick : {0U, 1U}) group.cut_power(brick);
    group.start_all();
    settle();
    Gate& stale = SimGroup::gate(*scene.graph, 1);
    stale.before = [](std::string_view) { return Errno::notconn; };
    scene.write(100, 5000);
    this_fiber::sleep_for(500ms);
    group.cut_power(2);
    this_fiber::sleep_for(700ms);
    stale.before = {};
    const Result<Fsync::Reply> synced = scene.sync();
    ASSERT_TRUE(scene.client.content("f") == scene.content) << "the write is rolled back";
    EXPECT_FALSE(synced);
    EXPECT_TRUE(scene.sync()) << "the loss is reported once";
  }));
}

/// Brick 0 removes an unsynced file, and brick 1 then loses its fragment. Returns the file's gfid.
Gfid interrupt_unlink_and_lose_data(SimGroup& group) {
  auto graph = group.start_client({{"background-heals", "0"}});
  GroupClient client(*graph, 1);
  GroupTest::settle();
  make_file(client, "f", noise(9000));
  GroupTest::settle();
  for (const std::size_t brick : {1, 2})
    SimGroup::gate(*graph, brick).before = [](std::string_view name) {
      return name == "unlink" ? Errno::notconn : Errno::ok;
    };
  Loc name = Loc::of(client.root(), "f");
  name.inode = client.inode(client.lookup("f").value().stat);
  const Gfid gfid = name.inode->gfid();
  EXPECT_FALSE(client.send(Unlink{.loc = name}));
  name = {};
  graph->stop();
  EXPECT_FALSE(std::filesystem::exists(group.path(0) + "/f"));
  group.cut_power(1);
  put_data(group.path(1) + "/f", "");
  group.start(1);
  return gfid;
}

TEST_F(DurabilityTest, AnInterruptedUnlinkIsCompletedIfTheOtherFragmentsHaveLostTheData) {
  REQUIRE_BRICKS(simulate(11, small_group, [](SimGroup& group) {
    interrupt_unlink_and_lose_data(group);
    verify_and_heal(group);
    const Result<std::string> content = read_anew(group);
    EXPECT_TRUE(!content && content.error() == Errno::noent) << content.value_or("").size();
  }));
}

TEST_F(DurabilityTest, NeitherAReaderNorVerificationEmptiesAFileWhoseUnlinkWasInterrupted) {
  for (const bool is_read : {true, false})
    REQUIRE_BRICKS(simulate(11, small_group, [&](SimGroup& group) {
      const Gfid gfid = interrupt_unlink_and_lose_data(group);
      auto graph = is_read ? group.start_client({{"background-heals", "0"}}) : start_daemon(group);
      // No name is healed meanwhile.
      for (std::size_t brick = 0; brick < group.size(); ++brick)
        SimGroup::gate(*graph, brick).before = [](std::string_view name) {
          return name == "readdirp" ? Errno::notconn : Errno::ok;
        };
      this_fiber::sleep_for(12s);
      if (is_read) {
        const FdPtr fd = Fd::anonymous(graph->inodes().intern(gfid, S_IFREG), O_RDONLY);
        EXPECT_FALSE(GroupClient(*graph, 2).send(Read{.fd = fd, .size = 100}));
      }
      graph->stop();
      verify_and_heal(group);
      const Result<std::string> content = read_anew(group);
      EXPECT_TRUE(!content && content.error() == Errno::noent) << is_read;
    }));
}

TEST_F(DurabilityTest, TheErrorOfAnInternalSyncReachesTheNextFsync) {
  for (const Errno error : {Errno::io, Errno::badmsg, static_cast<Errno>(EUCLEAN)})
    REQUIRE_BRICKS(simulate(12, small_group, [&](SimGroup& group) {
      Scene scene(group);
      scene.write(100, 10);
      for (std::size_t brick = 0; brick < group.size(); ++brick) scene.fail("fsync", brick, error);
      this_fiber::sleep_for(3s);
      for (std::size_t brick = 0; brick < group.size(); ++brick)
        scene.fail("fsync", brick, Errno::ok);
      const auto synced = scene.sync();
      EXPECT_TRUE(!synced && synced.error() == error) << static_cast<int>(error);
      EXPECT_TRUE(scene.sync());
    }));
}

TEST_F(DurabilityTest, TheErrorOfAnInternalSyncIsReportedAfterAMigration) {
  REQUIRE_BRICKS(simulate(12, small_group, [](SimGroup& group) {
    Scene scene(group);
    const Ipc query = lost_writes::query(scene.fd->gfid());
    scene.write(100, 10);
    EXPECT_TRUE(scene.client.send(query));
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      scene.fail("fsync", brick, Errno::nospc);
    this_fiber::sleep_for(3s);
    EXPECT_TRUE(lost_writes::is_loss(scene.client.send(query)));
    EXPECT_TRUE(scene.client.send(query));
    scene.fail("ipc", 2, Errno::io);
    EXPECT_TRUE(lost_writes::is_loss(scene.client.send(query))) << "one brick's loss counts";
  }));
}

TEST_F(DurabilityTest, TheRollbackOfAnAppendFailsTheNextFsync) {
  REQUIRE_BRICKS(simulate(19, small_group, [](SimGroup& group) {
    Scene scene(group);
    scene.write(9216, 5000);
    scene.cut_power_of_all();
    scene.tear_append({0, 1, 2});
    group.start_all();
    settle();
    EXPECT_TRUE(scene.client.content("f") == scene.content);
    EXPECT_EQ(scene.sync().error(), Errno::io);
  }));
}

TEST_F(DurabilityTest, ASynchronousWriteIsSyncedWithItsVersion) {
  for (const std::int32_t flag : {O_SYNC, O_DSYNC})
    REQUIRE_BRICKS(simulate(13, small_group, [&](SimGroup& group) {
      Scene scene(group);
      const auto made = scene.client.create(scene.client.root(), "log", O_RDWR | flag);
      ASSERT_TRUE(made && scene.client.write(made->fd, 0, "record"));
      scene.cut_power_of_all();
      group.start(0);
      group.start(1);
      EXPECT_EQ(read_anew(group, "log").value_or("?"), "record");
    }));
}

TEST_F(DurabilityTest, ABrickThatFailsToSyncADirectoryIsBehind) {
  REQUIRE_BRICKS(simulate(14, small_group, [](SimGroup& group) {
    Scene scene(group);
    const auto opened = scene.client.send(Opendir{.loc = Loc::of(scene.client.root())});
    ASSERT_TRUE(opened);
    scene.fail("fsyncdir", 2, Errno::io);
    EXPECT_TRUE(scene.client.send(Fsyncdir{.fd = opened->fd}));
    EXPECT_NE(Image::of(group.path(2)).xattrs, Image::of(group.path(0)).xattrs);
    scene.fail("fsyncdir", 1, Errno::io);
    EXPECT_EQ(scene.client.send(Fsyncdir{.fd = opened->fd}).error(), Errno::io);
  }));
}

// --- Damage -------------------------------------------------------------------------------------

TEST_F(DurabilityTest, AReadErrorIsServedByOthersAndRepairedInPlace) {
  REQUIRE_BRICKS(simulate(15, small_group, [](SimGroup& group) {
    Scene scene(group, {{"background-heals", "0"}});
    std::size_t bad = 0;
    for (; bad < group.size(); ++bad) {
      scene.fail("read", bad, Errno::io);
      EXPECT_TRUE(scene.client.content("f") == scene.content);
      this_fiber::sleep_for(3s);
      scene.fail("read", bad, Errno::ok);
      if (SyncMark::decode(Image::of(scene.path(bad)).xattrs["trusted.ec.synced"]).is_unreadable)
        break;
    }
    ASSERT_LT(bad, group.size());
    EXPECT_FALSE(index_of(group.path(bad)).empty());
    const auto heal = [&] {
      return scene.client.send(
          Getxattr{.loc = Loc::of(scene.fd->inode()), .name_ = "trusted.ec.heal"});
    };
    // With a second fragment unreadable, heal must neither succeed nor give the first one up.
    scene.fail("read", bad, Errno::io);
    scene.fail("read", (bad + 1) % 3, Errno::io);
    EXPECT_EQ(heal().error(), Errno::io);
    EXPECT_FALSE(index_of(group.path(bad)).empty());
    scene.fail("read", (bad + 1) % 3, Errno::ok);
    put_data(scene.path(bad), noise(scene.synced[bad].data.size()));
    EXPECT_TRUE(heal());
    EXPECT_TRUE(Image::of(scene.path(bad)).data == scene.synced[bad].data);
    EXPECT_TRUE(index_of(group.path(bad)).empty());
  }));
}

TEST_F(DurabilityTest, ALookupRepairsWhatABrickHasLost) {
  const std::map<std::string, void (*)(const std::string&)> accidents = {
      {"short", [](const std::string& path) { std::filesystem::resize_file(path, 0); }},
      {"missing", [](const std::string& path) { std::filesystem::remove(path); }},
      {"stray mode", [](const std::string& path) { ::chmod(path.c_str(), 0777); }}};
  for (const auto& accident : accidents)
    for (std::size_t brick = 0; brick < 3; ++brick)
      REQUIRE_BRICKS(simulate(16, small_group, [&](SimGroup& group) {
        SCOPED_TRACE(accident.first);
        Scene scene(group);
        scene.fd = {};
        this_fiber::sleep_for(3s);
        accident.second(scene.path(brick));
        // As a mount does it: after the first lookup, one brick answers for all.
        ASSERT_TRUE(scene.client.send(Lookup{.loc = Loc::of(scene.client.root())}));
        Lookup look{.loc = Loc::of(scene.client.root(), "f")};
        look.xdata.set_int(lookup_keys::may_be_old, 1);
        ASSERT_TRUE(scene.client.send(look));
        this_fiber::sleep_for(5s);
        struct stat st{};
        EXPECT_EQ(::stat(scene.path(brick).c_str(), &st), 0);
        EXPECT_EQ(st.st_mode & 0777, 0644u);
        EXPECT_TRUE(Image::of(scene.path(brick)).data == scene.synced[brick].data);
      }));
}

/// Only brick 1 has replaced "g". Heal loses brick 0 when it links the new file there.
TEST_F(DurabilityTest, AnInterruptedHealDoesNotMakeAReplacedNameAbsent) {
  REQUIRE_BRICKS(simulate(20, small_group, [](SimGroup& group) {
    group.stop(2);
    auto graph = group.start_client({{"background-heals", "0"}});
    GroupClient client(*graph, 1);
    settle();
    make_file(client, "f", "new");
    make_file(client, "g", "old");
    const auto named = [&](const std::string& name) {
      Loc loc = Loc::of(client.root(), name);
      loc.inode = client.inode(client.lookup(name).value().stat);
      return loc;
    };
    SimGroup::gate(*graph, 0).before = [](std::string_view name) {
      return name == "rename" ? Errno::notconn : Errno::ok;
    };
    EXPECT_FALSE(client.send(Rename{.from = named("f"), .to = named("g")}));
    SimGroup::gate(*graph, 0).before = [](std::string_view name) {
      return name == "link" ? Errno::notconn : Errno::ok;
    };
    group.start(2);
    settle();
    EXPECT_FALSE(client.send(Getxattr{.loc = Loc::of(client.root()), .name_ = "trusted.ec.heal"}));
    graph->stop();
    EXPECT_TRUE(std::filesystem::exists(group.path(0) + "/g"));
    group.stop(1);
    const Result<std::string> meanwhile = read_anew(group, "g");
    EXPECT_TRUE(meanwhile || meanwhile.error() != Errno::noent);
    group.start(1);
    heal_all(group);
    EXPECT_EQ(read_anew(group, "g").value_or("?"), "new");
  }));
}

TEST_F(DurabilityTest, AFileAwaitsNoHealAfterItsRenameWasHealed) {
  REQUIRE_BRICKS(simulate(21, small_group, [](SimGroup& group) {
    Scene scene(group, {{"background-heals", "0"}});
    const InodePtr file = scene.fd->inode();
    this_fiber::sleep_for(3s);
    group.stop(1);
    Rename rename{.from = Loc::of(scene.client.root(), "f"),
                  .to = Loc::of(scene.client.root(), "g")};
    rename.from.inode = file;
    ASSERT_TRUE(scene.client.send(rename));
    group.start(1);
    settle();
    heal_all(group);
    const auto state = [&] {
      Call call{.pid = pids::heal_info};
      Getxattr question{.loc = Loc::of(file), .name_ = std::string(heal_names::info)};
      const Dict reply = scene.graph->top().fop(call, question).value().dict;
      return std::string(reply.get_text(heal_names::state).value_or("?"));
    };
    EXPECT_EQ(state(), "no-heal");
    ::chmod(scene.path(1, "g").c_str(), 0777);
    EXPECT_EQ(state(), "heal");
  }));
}

TEST_F(DurabilityTest, AWriteDoesNotFillAShortFragmentWithZeros) {
  REQUIRE_BRICKS(simulate(17, small_group, [](SimGroup& group) {
    Scene scene(group, {{"background-heals", "0"}});
    this_fiber::sleep_for(3s);
    std::filesystem::resize_file(scene.path(1), 512);
    const std::string after = scene.write(20480, 1024);
    scene.stop_client();
    verify_and_heal(group);
    expect_on_all_bricks(group, after);
  }));
}

TEST_F(DurabilityTest, QuorumCountStopsChangesButNotReads) {
  REQUIRE_BRICKS(simulate(18, large_group, [](SimGroup& group) {
    Scene scene(group, {{"quorum-count", "6"}});
    group.stop(0);
    settle();
    EXPECT_TRUE(scene.client.read(scene.fd, 0, 1 << 20) == scene.content);
    EXPECT_EQ(scene.client.write(scene.fd, 0, "x").error(), Errno::notconn);
    EXPECT_EQ(scene.client.create("g").error(), Errno::notconn);
  }));
}

/// The last brick is up but stale, as after a write whose client has died.
TEST_F(DurabilityTest, CloseSyncsWritesThatHaveNoSpareFragmentAlthoughAllBricksAreUp) {
  for (const Errno sync_outcome : {Errno::ok, Errno::io})
    REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
      Scene scene(group, {{"background-heals", "0"}});
      const FdPtr idle = open_file(scene.client, "f");
      scene.fail("write", 2, Errno::notconn);
      scene.write(9000, 100);
      EXPECT_TRUE(scene.sync());
      scene.write(9100, 100);
      scene.fail("fsync", 0, sync_outcome);
      std::vector<std::string>& seen = SimGroup::gate(*scene.graph, 1).seen;
      seen.clear();
      EXPECT_EQ(scene.client.send(Flush{.fd = scene.fd}).has_value(), sync_outcome == Errno::ok);
      EXPECT_LT(std::ranges::find(seen, "fsync"), std::ranges::find(seen, "flush"));
      EXPECT_TRUE(scene.client.send(Flush{.fd = idle}));
      scene.fail("fsync", 0, Errno::ok);
      EXPECT_EQ(scene.sync().has_value(), sync_outcome == Errno::ok);
    }));
}

TEST_F(DurabilityTest, ATruncationWithoutASpareFragmentSurvivesAPowerLoss) {
  for (const std::uint64_t size : {8500U, 20'000U})
    REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
      Scene scene(group, {{"background-heals", "0"}});
      scene.fail("write", 2, Errno::notconn);
      std::string content = scene.write(0, 100);
      ASSERT_TRUE(scene.sync());
      ASSERT_TRUE(scene.client.send(Truncate{.loc = Loc::of(scene.fd->inode()), .offset = size}));
      content.resize(size);
      scene.cut_power_of_all();
      scene.stop_client();
      group.start_all();
      EXPECT_TRUE(read_anew(group) == content) << size;
    }));
}

TEST_F(DurabilityTest, ACloseThatCannotLockTheFileLeavesNoErrorForTheNextFsync) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group, {{"background-heals", "0"}});
    scene.fail("write", 2, Errno::notconn);
    scene.write(9000, 100);
    scene.write(9100, 100);
    settle();
    group.stop(0);
    settle();
    EXPECT_EQ(scene.client.send(Flush{.fd = scene.fd}).error(), Errno::io);
    group.start(0);
    settle();
    EXPECT_TRUE(scene.sync());
  }));
}

TEST_F(DurabilityTest, ABrickSaysThatOnlyTheMarkOfASyncHasFailed) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group);
    scene.write(9000, 100);
    Dict invalid;
    invalid.set_bytes(disperse_keys::mark_synced, "?");
    Gate& gate = SimGroup::gate(*scene.graph, 0);
    bool is_said = false;
    gate.on_xdata = [&](Dict& xdata) { compound_keys::add(xdata, compound_keys::along, invalid); };
    gate.on_reply = [&](Dict& xdata) { is_said |= xdata.contains(sync_keys::only_step_failed); };
    EXPECT_TRUE(scene.sync());
    EXPECT_TRUE(is_said);
    scene.stop_client();
  }));
}

TEST_F(DurabilityTest, ABrickWithoutRoomForTheMarkOfASyncCausesNoRollback) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group);
    group.stop(2);
    settle();
    const std::string written = scene.write(9000, 100);
    scene.fail("fsync", 0, Errno::nospc);
    SimGroup::gate(*scene.graph, 0).on_reply = [](Dict& xdata) {
      xdata.set_int(sync_keys::only_step_failed, 1);
    };
    EXPECT_FALSE(scene.sync());
    scene.stop_client();
    group.start(2);
    EXPECT_TRUE(read_anew(group) == written);
  }));
}

TEST_F(DurabilityTest, AnAnonymousWriteWithoutASpareFragmentAsksForASyncAtClose) {
  REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
    Scene scene(group, {{"background-heals", "0"}});
    const auto asks_for_sync = [&] {
      const Write op{.fd = Fd::anonymous(scene.fd->inode(), O_RDWR),
                     .data = Payload(IoBuf::copy_of(noise(100)))};
      return cluster::needs_sync_at_close(scene.client.send(op).value().xdata);
    };
    EXPECT_FALSE(asks_for_sync());
    scene.fail("write", 2, Errno::notconn);
    EXPECT_TRUE(asks_for_sync());
  }));
}

/// A brick whose sync fails lists the file with the metadata counter only.
TEST_F(DurabilityTest, AFileStaysListedUntilItsFragmentIsRebuilt) {
  REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
    Scene scene(group, {{"background-heals", "0"}});
    settle();
    put_data(scene.path(1), "");
    Xattrop list{.loc = Loc::of(scene.fd->inode()), .flags = XattropFlags::add64};
    list.dict.set_bytes(disperse_keys::dirty, std::string(15, '\0') + '\1');
    Call call;
    ASSERT_TRUE(SimGroup::gate(*scene.graph, 1).every(call, list));
    list = {};
    scene.stop_client();
    auto daemon = start_daemon(group);
    Gate& sink = SimGroup::gate(*daemon, 1);
    sink.before = [&](std::string_view name) {
      const bool is_written = std::ranges::count(sink.seen, "write") > 0;
      return name == "fsync" && is_written ? Errno::nospc : Errno::ok;
    };
    this_fiber::sleep_for(12s);
    EXPECT_GT(std::ranges::count(sink.seen, "write"), 0);
    daemon->stop();
    verify_and_heal(group);
    expect_on_all_bricks(group, scene.content);
  }));
}

/// The client has died when the bricks had the new size, and had not yet synced it.
TEST_F(DurabilityTest, HealSyncsAnInterruptedTruncationBeforeItCutsTheFragments) {
  REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
    Scene scene(group, {{"background-heals", "0"}});
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      scene.fail("fsync", brick, Errno::notconn);
    EXPECT_FALSE(scene.client.send(Ftruncate{.fd = scene.fd, .offset = 2048}));
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      SimGroup::gate(*scene.graph, brick).before = [](std::string_view) { return Errno::notconn; };
    scene.stop_client();
    auto daemon = start_daemon(group);
    this_fiber::sleep_for(12s);
    const std::vector<std::string>& seen = SimGroup::gate(*daemon, 0).seen;
    EXPECT_EQ(std::filesystem::file_size(scene.path(0)), 1024U);
    EXPECT_TRUE(std::ranges::find(seen, "fsync") < std::ranges::find(seen, "ftruncate"));
    daemon->stop();
    expect_on_all_bricks(group, scene.content.substr(0, 2048));
  }));
}

TEST_F(DurabilityTest, HealCutsNoFragmentAfterItHasLostItsLocks) {
  REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
    Scene scene(group, {{"background-heals", "0"}});
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      scene.fail("fsync", brick, Errno::notconn);
    EXPECT_FALSE(scene.client.send(Ftruncate{.fd = scene.fd, .offset = 2048}));
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      SimGroup::gate(*scene.graph, brick).before = [](std::string_view) { return Errno::notconn; };
    scene.stop_client();
    auto daemon = start_daemon(group);
    std::size_t delayed = 0;
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      SimGroup::gate(*daemon, brick).before = [&, brick](std::string_view fop) {
        if (fop != "ftruncate" || ++delayed > group.size()) return Errno::ok;
        group.network.cut(SimGroup::host(brick));
        this_fiber::sleep_for(30s);
        return Errno::ok;
      };
    this_fiber::sleep_for(12s);
    EXPECT_EQ(delayed, group.size());
    auto graph = group.start_client({{"background-heals", "0"}});
    GroupClient writer(*graph, 2);
    this_fiber::sleep_for(1s);
    FdPtr fd = open_file(writer, "f");
    EXPECT_TRUE(writer.write(fd, 0, scene.content) && writer.send(Fsync{.fd = fd}));
    fd = {};
    this_fiber::sleep_for(40s);
    graph->stop();
    daemon->stop();
    expect_on_all_bricks(group, scene.content);
  }));
}

TEST_F(DurabilityTest, AFailedWriteToADeletedOpenFileIsRolledBack) {
  REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
    Scene scene(group);
    ASSERT_TRUE(scene.client.send(Unlink{.loc = Loc::of(scene.client.root(), "f")}));
    this_fiber::sleep_for(5s);
    scene.fail("write", 0, Errno::nospc);
    scene.content = scene.write(9000, 100);
    scene.fail("write", 1, Errno::nospc);
    EXPECT_EQ(scene.client.write(scene.fd, 9100, "x").error(), Errno::nospc);
    EXPECT_TRUE(scene.client.read(scene.fd, 0, 1 << 20) == scene.content);
  }));
}

TEST_F(DurabilityTest, AnAppendIsInDoubtIfOneBrickRefusesItAndTheOtherRepliesAreLost) {
  REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
    Scene scene(group);
    scene.fail("write", 0, Errno::nospc);
    SimGroup::gate(*scene.graph, 0).on_reply = [](Dict& xdata) {
      xdata.set_int(append_keys::not_applied, 1);
    };
    for (const std::size_t brick : {1U, 2U})
      SimGroup::gate(*scene.graph, brick).after = [](std::string_view fop) {
        return fop == "write" ? Errno::notconn : Errno::ok;
      };
    const Result<Write::Reply> reply = scene.client.send(
        Write{.fd = scene.fd, .flag = O_APPEND, .data = Payload(IoBuf::copy_of("x"))});
    ASSERT_FALSE(reply);
    EXPECT_FALSE(reply.error().xdata.contains(append_keys::not_applied));
  }));
}

TEST_F(DurabilityTest, TheTailOfAFailedTruncationDoesNotReturnWhenTheFileGrows) {
  REQUIRE_BRICKS(simulate(1, small_group, [&](SimGroup& group) {
    Scene scene(group);
    for (const std::size_t brick : {0U, 1U, 2U}) scene.fail("ftruncate", brick, Errno::nospc);
    EXPECT_FALSE(scene.client.send(Ftruncate{.fd = scene.fd, .offset = 1024}));
    for (const std::size_t brick : {0U, 1U, 2U}) scene.fail("ftruncate", brick, Errno::ok);
    scene.content.resize(1024);
    scene.content = scene.write(8999, 1);
    EXPECT_TRUE(scene.client.read(scene.fd, 0, 1 << 20) == scene.content);
  }));
}

TEST_F(DurabilityTest, AWriteToADeletedFileCanJoinALockThatBeganWithoutAnFd) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group);
    this_fiber::sleep_for(5s);
    SimGroup::gate(*scene.graph, 1).before = [](std::string_view fop) {
      if (fop == Inodelk::name) this_fiber::sleep_for(1s);
      return Errno::ok;
    };
    Nursery first;
    first.spawn([&] {
      Fxattrop count{.fd = Fd::anonymous(scene.fd->inode(), O_RDWR)};
      count.dict.set_bytes(DictKey("trusted.count"), std::string(4, '\1'));
      (void)scene.client.send(count);  // an anonymous fd need not reach a deleted file
    });
    this_fiber::sleep_for(100ms);
    first.spawn([&] { EXPECT_TRUE(scene.client.write(scene.fd, 0, "new")); });
    for (const std::size_t brick : {0U, 1U, 2U}) {
      Call call;
      Unlink removal{.loc = Loc::of(scene.client.root(), "f")};
      Xlator& child = SimGroup::gate(*scene.graph, brick);
      EXPECT_TRUE(child.fop(call, removal));
    }
    first.join();
    EXPECT_EQ(scene.client.read(scene.fd, 0, 3).value_or("error"), "new");
  }));
}

void lose_power_around_sync_of_xattr(SimGroup& group, const std::string& name) {
  Scene scene(group);
  const InodePtr directory = make_directory(scene.client, scene.client.root(), "d");
  const FdPtr fd = name == "d" ? directory_sync::fd_for_application(directory) : scene.fd;
  const auto set = [&](const char* key) {
    Setxattr op{.loc = Loc::of(fd->inode())};
    op.dict.set_bytes(DictKey(key), "value");
    return scene.client.send(op).has_value();
  };
  ASSERT_TRUE(set("user.synced"));
  GroupTest::settle();
  group.cut_power(0);
  ASSERT_EQ(::removexattr(scene.path(0, name).c_str(), "user.synced"), 0);
  GroupTest::settle();
  ASSERT_TRUE(name == "d" ? scene.client.send(Fsyncdir{.fd = fd}).has_value()
                          : scene.client.send(Fsync{.fd = fd}).has_value());
  GroupTest::settle();
  for (const std::size_t brick : {1U, 2U}) group.cut_power(brick);
  for (const std::size_t brick : {0U, 1U}) group.start(brick);
  GroupTest::settle();
  EXPECT_TRUE(set("user.later"));
  group.start(2);
  verify_and_heal(group);
  for (const std::size_t brick : {0U, 1U, 2U})
    EXPECT_EQ(::getxattr(scene.path(brick, name).c_str(), "user.synced", nullptr, 0), 5) << name;
}

TEST_F(DurabilityTest, ABrickThatHasMissedASyncIsNoSourceOfAttributes) {
  for (const char* name : {"f", "d"})
    REQUIRE_BRICKS(simulate(
        1, small_group, [&](SimGroup& group) { lose_power_around_sync_of_xattr(group, name); }));
}

TEST_F(DurabilityTest, ABrickThatHasMissedNothingButASyncStillCounts) {
  REQUIRE_BRICKS(simulate(1, small_group, [](SimGroup& group) {
    Scene scene(group, {{"background-heals", "0"}});
    settle();
    group.stop(0);
    settle();
    ASSERT_TRUE(scene.client.send(Fsync{.fd = scene.fd}));
    ASSERT_TRUE(
        scene.client.send(Fsyncdir{.fd = directory_sync::fd_for_application(scene.client.root())}));
    settle();
    scene.stop_client();
    group.stop(1);
    group.start(0);
    EXPECT_TRUE(read_anew(group) == scene.content);
    group.start(1);
    verify_and_heal(group);
    expect_on_all_bricks(group, scene.content);
  }));
}

}  // namespace
}  // namespace ashlar::durability
