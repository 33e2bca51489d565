// What counters on the bricks mean: tables after docs/internals/self-heal.md, and who makes a quorum.
#include "xlators/cluster/replicate/changelog.h"

#include <gtest/gtest.h>

#include <string>

#include "xlators/cluster/replicate/good_replicas.h"
#include "xlators/cluster/replicate/heal/split_brain.h"
#include "xlators/cluster/replicate/quorum.h"
#include "xlators/cluster/replicate/unverified.h"

namespace ashlar::replicate {
namespace {

ChildSet set_of(std::initializer_list<std::size_t> children) {
  ChildSet set;
  for (const std::size_t child : children) set.add(child);
  return set;
}

std::string text(ChildSet set) {
  std::string text;
  for (const std::size_t child : set) text += std::to_string(child);
  return text;
}

// --- Sets and counters --------------------------------------------------------------------------

TEST(ChildSet, IsWalkedInOrder) {
  EXPECT_EQ(text(set_of({5, 0, 15})), "0515");
  EXPECT_EQ(ChildSet::first_of(3), set_of({0, 1, 2}));
  EXPECT_EQ(text(ChildSet::first_of(3) - set_of({1})), "02");
  EXPECT_TRUE(set_of({0, 2}).contains(set_of({2})));
  EXPECT_FALSE(set_of({0, 2}).contains(set_of({1, 2})));
}

TEST(Counter, IsBigEndianOnDisk) {
  const std::string bytes("\0\0\0\1\0\0\2\0\0\3\0\0", 12);
  const Counter counter = Counter::decode(bytes);
  EXPECT_EQ(counter[ChangeType::data], 1u);
  EXPECT_EQ(counter[ChangeType::metadata], 0x200u);
  EXPECT_EQ(counter[ChangeType::entry], 0x30000u);
  EXPECT_EQ(counter.encode(), bytes);
}

TEST(Counter, TakesWhatIsShortForZero) {
  EXPECT_TRUE(Counter::decode("").is_zero());
  EXPECT_TRUE(Counter::decode(std::string(11, '\1')).is_zero());
}

TEST(Counter, NegatesWithWrapping) {
  EXPECT_EQ(Counter::of(ChangeType::data, 1).negated().encode(),
            std::string("\xff\xff\xff\xff\0\0\0\0\0\0\0\0", 12));
}

TEST(Witness, SeparatesFaultMarksFromTheDirtyCountUnlessThatIsNegative) {
  const CounterNames names{.pending = {}, .dirty = "dirty"};
  Dict xattrs;
  names.set_dirty(xattrs, {{Witness::fault_unit + 2, Witness::fault_unit, 0u - 1}});
  const Witness witness = Witness::read(names, xattrs);
  EXPECT_EQ(witness.faults, Counter::of(ChangeType::data, Witness::fault_unit));
  EXPECT_EQ(witness.dirty, (Counter{{2, Witness::fault_unit, 0u - 1}}));
}

// --- Quorum -------------------------------------------------------------------------------------

TEST(Quorum, AutomaticNeedsMoreThanHalfOrHalfWithTheFirst) {
  for (std::size_t children = 2; children <= 5; ++children) {
    const Quorum quorum = *Quorum::make("auto", 0, children);
    for (std::uint32_t bits = 0; bits < 1u << children; ++bits) {
      ChildSet up;
      for (std::size_t child = 0; child < children; ++child)
        if (bits >> child & 1) up.add(child);
      const bool expected =
          up.size() * 2 > children || (up.size() * 2 == children && up.contains(std::size_t{0}));
      EXPECT_EQ(quorum.is_met(up), expected) << children << " children, up " << text(up);
    }
  }
}

TEST(Quorum, KnowsItsCases) {
  struct Case {
    const char* type;
    std::size_t count, children;
    ChildSet up;
    bool is_met;
  };
  const Case cases[] = {
      {"auto", 0, 2, set_of({0}), true},       {"auto", 0, 2, set_of({1}), false},
      {"auto", 0, 3, set_of({1, 2}), true},    {"auto", 0, 3, set_of({0}), false},
      {"auto", 0, 4, set_of({0, 3}), true},    {"auto", 0, 4, set_of({1, 2}), false},
      {"auto", 0, 5, set_of({2, 3, 4}), true}, {"auto", 0, 5, set_of({0, 1}), false},
      {"fixed", 1, 3, set_of({2}), true},      {"fixed", 3, 3, set_of({0, 1}), false},
      {"none", 0, 3, set_of({}), true},
  };
  for (const Case& one : cases)
    EXPECT_EQ(Quorum::make(one.type, one.count, one.children)->is_met(one.up), one.is_met)
        << one.type << ' ' << one.children << ": " << text(one.up);
}

TEST(Quorum, IsNoneForTwoAndAutomaticForMoreUnlessTold) {
  EXPECT_TRUE(Quorum::make("", 0, 2)->is_met(set_of({1})));
  EXPECT_FALSE(Quorum::make("", 0, 3)->is_met(set_of({1})));
}

TEST(Quorum, RefusesACountThatCannotBe) {
  EXPECT_FALSE(Quorum::make("fixed", 0, 3));
  EXPECT_FALSE(Quorum::make("fixed", 4, 3));
  EXPECT_EQ(Quorum::make("fixed", 4, 3).error().code, Errno::inval);
}

TEST(Quorum, TellsTheMajorityThatBlameIsComparedWith) {
  EXPECT_EQ(Quorum::make("auto", 0, 3)->majority(), 2u);
  EXPECT_EQ(Quorum::make("fixed", 2, 3)->majority(), 2u);
  EXPECT_EQ(Quorum::make("none", 0, 3)->majority(), 0u);
}

TEST(Quorum, LetsHealWorkWhereEveryAnsweredChangeIsKnown) {
  struct Case {
    const char* type;
    std::size_t count, children;
    ChildSet present;
    bool may_heal;
  };
  const Case cases[] = {
      {"auto", 0, 3, set_of({0, 1}), true},   {"auto", 0, 3, set_of({1, 2}), true},
      {"auto", 0, 3, set_of({1}), false},     {"auto", 0, 2, set_of({0}), false},
      {"auto", 0, 2, set_of({0, 1}), true},   {"auto", 0, 4, set_of({0, 1}), true},
      {"auto", 0, 4, set_of({2, 3}), false},  {"auto", 0, 5, set_of({2, 3, 4}), true},
      {"none", 0, 3, set_of({0, 1}), false},  {"none", 0, 3, set_of({0, 1, 2}), true},
      {"fixed", 2, 3, set_of({0, 1}), true},  {"fixed", 1, 3, set_of({0, 1}), false},
      {"fixed", 2, 4, set_of({0, 1}), false},
  };
  for (const Case& one : cases)
    EXPECT_EQ(Quorum::make(one.type, one.count, one.children)->may_heal(one.present), one.may_heal)
        << one.type << ' ' << one.count << " of " << one.children << ": " << text(one.present);
}

// --- Direction ----------------------------------------------------------------------------------

/// Rows are children; each blames the columns. The last number is dirty.
using Rows = std::vector<std::vector<std::uint32_t>>;

Witnesses witnesses_of(const Rows& rows, ChangeType type) {
  Witnesses witnesses;
  for (const auto& row : rows) {
    Witness witness;
    for (std::size_t child = 0; child + 1 < row.size(); ++child)
      witness.pending[child][type] = row[child];
    witness.dirty[type] = row.back();
    witnesses.emplace_back(witness);
  }
  return witnesses;
}

struct DirectionCase {
  const char* what;
  ChangeType type;
  Rows rows;
  std::string sources, sinks;
  std::vector<std::uint64_t> witness = {};
  ChildSet locked = ChildSet::first_of(16);
};

TEST(Direction, FollowsTheMatrix) {
  const auto data = ChangeType::data, entry = ChangeType::entry;
  const DirectionCase cases[] = {
      {"nobody blames", data, {{0, 0, 0, 0}, {0, 0, 0, 0}, {0, 0, 0, 0}}, "012", ""},
      {"two blame the third", data, {{0, 0, 3, 0}, {0, 0, 3, 0}, {0, 0, 0, 0}}, "01", "2"},
      {"one blames two", data, {{0, 1, 1, 0}, {0, 0, 0, 0}, {0, 0, 0, 0}}, "0", "12"},
      {"a pair blame each other: by a minority for data",
       data,
       {{0, 1, 0, 0}, {1, 0, 0, 0}, {0, 0, 0, 0}},
       "2",
       ""},
      {"replica 2 blames mutually: split brain", data, {{0, 1, 0}, {1, 0, 0}}, "", "01"},
      {"all blame all", entry, {{0, 1, 1, 0}, {1, 0, 1, 0}, {1, 1, 0, 0}}, "", "012"},
      {"self-accusing words do not count", data, {{2, 5, 0}, {0, 0, 0}}, "01", "", {7, 0}},
      {"an accusation of oneself alone is a witness",
       data,
       {{4, 0, 0}, {0, 0, 0}},
       "01",
       "",
       {4, 0}},
      {"dirty is a witness", data, {{0, 0, 2}, {0, 0, 1}}, "01", "", {2, 1}},
      {"who is not locked is no source", data, {{0, 0, 0}, {0, 0, 0}}, "1", "", {}, set_of({1})},
      {"arbiter and data brick", data, {{0, 1, 0, 0}, {0, 0, 0, 0}, {0, 1, 0, 0}}, "02", "1"},
  };
  for (const DirectionCase& one : cases) {
    const auto witnesses = witnesses_of(one.rows, one.type);
    const ChildSet locked = one.locked & ChildSet::first_of(one.rows.size());
    const auto direction =
        find_direction(witnesses, one.type, locked, *Quorum::make("", 0, one.rows.size()));
    ASSERT_TRUE(direction) << one.what;
    EXPECT_EQ(text(direction->sources), one.sources) << one.what;
    EXPECT_EQ(text(direction->sinks), one.sinks) << one.what;
    for (std::size_t child = 0; child < one.witness.size(); ++child)
      EXPECT_EQ(direction->witness[child], one.witness[child]) << one.what << ' ' << child;
  }
}

TEST(Direction, WhoIsBlamedByTheMinorityHasAllThatWasAnswered) {
  const ChildSet all = ChildSet::first_of(3);
  const Quorum most = *Quorum::make("auto", 0, 3), none = *Quorum::make("none", 0, 3);
  for (const ChangeType type : {ChangeType::data, ChangeType::metadata, ChangeType::entry}) {
    const auto in_a_circle = witnesses_of({{0, 1, 0, 0}, {0, 0, 1, 0}, {1, 0, 0, 0}}, type);
    EXPECT_EQ(text(find_direction(in_a_circle, type, all, most)->sources), "012");
    const auto one_by_two = witnesses_of({{0, 0, 1, 0}, {0, 0, 1, 0}, {1, 1, 0, 0}}, type);
    EXPECT_EQ(text(find_direction(one_by_two, type, all, most)->sources), "01");
    EXPECT_EQ(text(find_direction(one_by_two, type, all, most)->sinks), "2");
    EXPECT_TRUE(find_direction(one_by_two, type, all, none)->is_split_brain());
  }
}

/// Nothing is answered without the first brick.
TEST(Direction, OfTwoThatBlameEachOtherTheFirstHasAllThatWasAnswered) {
  const Quorum quorum = *Quorum::make("auto", 0, 2);
  const ChildSet all = ChildSet::first_of(2);
  for (const ChangeType type : {ChangeType::data, ChangeType::metadata, ChangeType::entry}) {
    const auto direction =
        find_direction(witnesses_of({{0, 1, 0}, {1, 0, 1}}, type), type, all, quorum);
    EXPECT_EQ(text(direction->sources), type == ChangeType::entry ? "01" : "0");
  }
}

TEST(Direction, AnArbiterIsNoSourceOfDataWhereABrickIsBlamedByTheMinority) {
  // Heal of the first was cut short when it told the second, which missed a write since.
  const Rows rows = {{0, 1, 0, 0}, {2, 0, 0, 0}, {0, 1, 0, 0}};
  const ChildSet all = ChildSet::first_of(3), arbiter = ChildSet::of(2);
  for (const ChangeType type : {ChangeType::data, ChangeType::metadata}) {
    const auto direction =
        find_direction(witnesses_of(rows, type), type, all, *Quorum::make("auto", 0, 3), arbiter);
    EXPECT_EQ(text(direction->sources), type == ChangeType::data ? "02" : "2");
    EXPECT_EQ(text(direction->sinks), "1");
  }
}

/// Heal has just made the second, and the first and the arbiter have changed without each other.
TEST(Direction, WhatHealHasJustMadeIsNoSourceWhereAnotherOneIs) {
  const ChildSet all = ChildSet::first_of(3), arbiter = ChildSet::of(2);
  const Quorum most = *Quorum::make("auto", 0, 3);
  const auto one_knows =
      witnesses_of({{0, 0, 1, 0}, {1, 1, 0, 0}, {1, 1, 0, 0}}, ChangeType::metadata);
  EXPECT_EQ(text(find_direction(one_knows, ChangeType::metadata, all, most)->sources), "2");
  const auto only_arbiter =
      witnesses_of({{0, 1, 0, 0}, {1, 1, 0, 0}, {1, 0, 0, 0}}, ChangeType::data);
  EXPECT_EQ(text(find_direction(only_arbiter, ChangeType::data, all, most, arbiter)->sources),
            "012");
}

/// The third copy is new, and the one that it stands for may have blamed either.
TEST(Direction, TwoThatBlameEachOtherBesideANewCopyAreASplitBrain) {
  const ChildSet all = ChildSet::first_of(3);
  const Quorum most = *Quorum::make("auto", 0, 3);
  for (const ChangeType type : {ChangeType::data, ChangeType::metadata, ChangeType::entry}) {
    const auto nobody_knows = witnesses_of({{0, 1, 1, 0}, {1, 0, 1, 0}, {0, 0, 1, 0}}, type);
    EXPECT_EQ(text(find_direction(nobody_knows, type, all, most)->sources),
              type == ChangeType::entry ? "01" : "");
    const auto it_was_told = witnesses_of({{0, 1, 1, 0}, {1, 0, 1, 0}, {1, 0, 1, 0}}, type);
    EXPECT_EQ(text(find_direction(it_was_told, type, all, most)->sources), "1");
  }
}

/// The first replica had the only good data, and heal has recreated it on a new disk.
TEST(Direction, DataThatNoReplicaHasIsASplitBrain) {
  const auto sources = [](const Rows& rows, ChildSet arbiter) {
    return text(find_direction(witnesses_of(rows, ChangeType::data), ChangeType::data,
                               ChildSet::first_of(rows.size()), *Quorum::make("", 0, rows.size()),
                               arbiter)
                    ->sources);
  };
  EXPECT_EQ(sources({{1, 1, 0, 0}, {1, 0, 0, 0}, {1, 1, 0, 0}}, ChildSet::of(2)), "");
  EXPECT_EQ(sources({{1, 0, 0}, {1, 1, 0}}, {}), "") << "the second was half healed";
  EXPECT_EQ(sources({{1, 1, 0}, {1, 1, 0}}, {}), "01") << "a write of an early GlusterFS";
}

TEST(Direction, IsUnknownWhileSomebodyIsSilent) {
  Witnesses witnesses = witnesses_of({{0, 0, 0}, {0, 0, 0}}, ChangeType::data);
  witnesses[1].reset();
  EXPECT_FALSE(
      find_direction(witnesses, ChangeType::data, ChildSet::first_of(2), *Quorum::make("", 0, 2)));
}

/// The third child is away.
TEST(Direction, AmongThoseThatAreThereEachBlameCounts) {
  struct Case {
    const char* what;
    Rows rows;
    std::string sources, sinks;  ///< No sources: heal waits.
  };
  const Case cases[] = {
      {"one lacks something", {{0, 1, 0, 0}, {0, 0, 0, 0}, {}}, "0", "1"},
      {"only the one that is away does", {{0, 0, 2, 0}, {0, 0, 1, 0}, {}}, "01", ""},
      {"something was under way", {{0, 0, 0, 1}, {0, 0, 0, 0}, {}}, "01", ""},
      {"the one that is away has both changes", {{0, 1, 0, 0}, {1, 0, 0, 0}, {}}, "", ""},
      {"who is not whole knows of a change", {{0, 1, 0, 0}, {1, 1, 0, 0}, {}}, "", ""},
      {"who is not whole is no source", {{0, 0, 0, 0}, {0, 1, 1, 0}, {}}, "0", "1"},
  };
  for (const Case& one : cases) {
    Witnesses witnesses = witnesses_of({one.rows[0], one.rows[1], {0}}, ChangeType::data);
    witnesses[2].reset();
    const auto direction = find_direction_among(set_of({0, 1}), witnesses, ChangeType::data);
    ASSERT_EQ(direction.has_value(), !one.sources.empty()) << one.what;
    if (!direction) continue;
    EXPECT_EQ(text(direction->sources), one.sources) << one.what;
    EXPECT_EQ(text(direction->sinks), one.sinks) << one.what;
  }
}

TEST(Direction, AnArbiterThatIsRightHasNoDataToGive) {
  Witnesses witnesses = witnesses_of({{0, 0, 0, 0}, {0}, {1, 1, 0, 0}}, ChangeType::data);
  witnesses[1].reset();
  const ChildSet present = set_of({0, 2}), arbiter = ChildSet::of(2);
  EXPECT_FALSE(find_direction_among(present, witnesses, ChangeType::data, arbiter));
  EXPECT_EQ(text(find_direction_among(present, witnesses, ChangeType::data)->sources), "2");
}

TEST(Direction, IsUnknownWhileOneThatIsThereIsSilent) {
  Witnesses witnesses = witnesses_of({{0, 0, 0, 0}, {0}, {0}}, ChangeType::data);
  witnesses[1].reset();
  witnesses[2].reset();
  EXPECT_FALSE(find_direction_among(set_of({0, 1}), witnesses, ChangeType::data));
}

TEST(Direction, OnlyLooksAtItsOwnWord) {
  const auto witnesses = witnesses_of({{0, 1, 0}, {1, 0, 0}}, ChangeType::metadata);
  EXPECT_EQ(text(find_direction(witnesses, ChangeType::data, ChildSet::first_of(2),
                                *Quorum::make("", 0, 2))
                     ->sources),
            "01");
}

// --- Who is good to read from -------------------------------------------------------------------

ReplicaState file_of(std::uint64_t size) {
  ReplicaState seen;
  seen.stat.mode = S_IFREG;
  seen.stat.size = size;
  return seen;
}

TEST(Readable, LeavesOutWhoIsBlamed) {
  ReplicaStates seen = {file_of(1), file_of(1), file_of(9)};
  seen[0]->witness.pending[2] = Counter::of(ChangeType::data, 1);
  seen[1]->witness.pending[0] = Counter::of(ChangeType::metadata, 1);
  const Readable readable = assess(seen, {});
  EXPECT_EQ(text(readable.data), "01") << "a blamed copy's size does not matter";
  EXPECT_EQ(text(readable.metadata), "12");
}

TEST(Readable, TakesTheLargest) {
  const ReplicaStates seen = {file_of(5), file_of(7), {}};
  EXPECT_EQ(text(assess(seen, {}).data), "1");
}

TEST(Readable, IsNeverTheArbiterNorABadCopy) {
  ReplicaStates seen = {file_of(5), file_of(5), file_of(0)};
  EXPECT_EQ(text(assess(seen, ChildSet::of(2)).data), "01");
  seen[1]->is_bad = true;
  EXPECT_EQ(text(assess(seen, ChildSet::of(2)).data), "0");
}

TEST(Readable, IsNobodyInSplitBrain) {
  ReplicaStates seen = {file_of(5), file_of(5)};
  seen[0]->witness.pending[1] = Counter::of(ChangeType::data, 1);
  seen[1]->witness.pending[0] = Counter::of(ChangeType::data, 1);
  EXPECT_TRUE(assess(seen, {}).data.empty());
  EXPECT_EQ(text(assess(seen, {}).metadata), "01");
}

TEST(Winner, IsNoCopyThatHealHasJustMadeUnlessItIsNamed) {
  ReplicaStates seen = {file_of(5), file_of(5), file_of(0)};
  for (std::size_t child = 0; child < seen.size(); ++child)
    seen[child]->stat.mtime.sec = static_cast<std::int64_t>(child);
  const ChildSet all = ChildSet::first_of(3), made = ChildSet::of(2);
  EXPECT_EQ(pick_winner("mtime", {}, seen, all, made), 1u);
  EXPECT_EQ(pick_winner("none", {.op = HealOp::latest_mtime}, seen, all, made), 1u);
  EXPECT_EQ(pick_winner("none", {.op = HealOp::source_brick, .child = 2}, seen, all, made), 2u);
}

TEST(Readable, IgnoresDirty) {
  ReplicaStates seen = {file_of(5), file_of(5)};
  seen[0]->witness.dirty = Counter::of(ChangeType::data, 1);
  EXPECT_EQ(text(assess(seen, {}).data), "01");
}

/// The unlink of the file was not synced, and one disk has lost it.
TEST(Unverified, AReplicaWithANameIsBetterThanADeletedOne) {
  ReplicaStates seen(3);
  for (auto& replica : seen)
    replica = {.stat = {.size = 2, .ctime = {.sec = 2}},
               .brick = {.kind = BrickState::Kind::lost_power, .checkpoint_s = 100}};
  seen[1]->stat = {.size = 1, .ctime = {.sec = 1}, .nlink = 1};
  const ChildSet all = ChildSet::first_of(3);
  for (const ChangeType type : {ChangeType::data, ChangeType::metadata})
    EXPECT_EQ(judge_unverified(seen, all, {}, type).distrusted, all - ChildSet::of(1));
}

TEST(Unverified, AReplicaWithoutBadBlocksIsBetterThanALongerOne) {
  ReplicaStates seen(2);
  for (auto& replica : seen)
    replica = {.stat = {.size = 2},
               .brick = {.kind = BrickState::Kind::lost_power, .checkpoint_s = 100}};
  seen[0]->has_bad_blocks = true;
  seen[1]->stat.size = 1;
  EXPECT_EQ(judge_unverified(seen, ChildSet::first_of(2), {}, ChangeType::data).distrusted,
            ChildSet::of(0));
}

}  // namespace
}  // namespace ashlar::replicate
