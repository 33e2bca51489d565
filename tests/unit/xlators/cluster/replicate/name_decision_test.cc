// The decision of a name as a table, from the blame of its directory to the outcome.
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "xlators/cluster/replicate/heal/name/decision.h"

namespace ashlar::replicate {
namespace {

/// Each character stands for one child. `a` and `b` are files with data, of which `b` is larger,
/// `e` and `f` are empty files, `d` is a directory, and `0` is a file without a gfid. The child
/// lacks the name for `-`, and is down for `?`.
ReplicaStates objects_of(std::string_view text) {
  ReplicaStates objects(text.size());
  for (std::size_t child = 0; child < text.size(); ++child) {
    const char kind = text[child];
    if (kind == '-' || kind == '?') continue;
    Iatt& stat = objects[child].emplace().stat;
    stat.mode = kind == 'd' ? S_IFDIR : S_IFREG;
    stat.size = kind == 'a' ? 1 : kind == 'b' ? 2 : 0;
    if (kind != '0')
      stat.gfid = *Gfid::parse(std::string("00000000-0000-4000-8000-0000000000a") + kind);
  }
  return objects;
}

struct Row {
  std::string_view objects;
  std::string_view blame;  ///< As in "0>2 1>2": children 0 and 1 blame child 2 for entries.
  std::string_view outcome;
  ChildSet unique = {};
  ChildSet arbiters = {};
  bool keeps_anonymous_inodes = true;
  std::string_view policy = "none";
  HealRequest request = {};
  std::optional<ChildSet> overruling = {};
};

std::string decide(const Row& row) {
  const std::size_t size = row.objects.size();
  Witnesses witnesses(size);
  for (std::size_t child = 0; child < size; ++child)
    if (row.objects[child] != '?') witnesses[child].emplace();
  for (std::size_t at = 0; at < row.blame.size(); at += 4)
    witnesses[row.blame[at] - '0']->pending[row.blame[at + 2] - '0'][ChangeType::entry] = 1;
  const ChildSet present = present_in(witnesses);
  const auto direction =
      present.size() == size
          ? find_direction(witnesses, ChangeType::entry, present, *Quorum::make("", 0, size))
          : find_direction_among(present, witnesses, ChangeType::entry);
  const ReplicaStates objects = objects_of(row.objects);
  const NameDecision decision = decide_name({.objects = objects,
                                             .present = present,
                                             .arbiters = row.arbiters,
                                             .sources = direction.value().sources,
                                             .with_unique_object = row.unique,
                                             .keeps_anonymous_inodes = row.keeps_anonymous_inodes,
                                             .policy = row.policy,
                                             .request = row.request},
                                            row.overruling);
  switch (decision.action) {
    case NameDecision::Action::wait:
      return "wait";
    case NameDecision::Action::recover:
      return "recover";
    case NameDecision::Action::remove:
      return "remove";
    case NameDecision::Action::identify:
      return "identify";
    case NameDecision::Action::split_brain:
      return "split brain";
    case NameDecision::Action::keep:
      break;
  }
  return "keep " + std::to_string(decision.source);
}

void expect(const std::vector<Row>& rows) {
  for (const Row& row : rows)
    EXPECT_EQ(decide(row), row.outcome) << row.objects << " with the blame " << row.blame;
}

const ChildSet first = ChildSet::of(0), second = ChildSet::of(1), third = ChildSet::of(2);

TEST(NameDecision, FollowsTheSources) {
  expect({{"aaa", "", "keep 0"},
          {"---", "", "remove"},
          {"aa-", "0>2 1>2", "keep 0"},
          {"--a", "0>2 1>2", "remove"},
          {"--d", "0>2 1>2", "remove"},
          {"baa", "1>0 2>0", "keep 1"},
          {"daa", "1>0 2>0", "keep 1"},
          {"aab", "2>0 2>1", "keep 2"},
          {"aa-", "2>0 2>1", "remove"}});
}

TEST(NameDecision, KeepsANameThatOnlySomeSourcesHave) {
  expect({{"--a", "", "keep 2"}, {"-d-", "0>2 1>2", "keep 1"}});
}

TEST(NameDecision, KeepsTheNamesOfReplicasThatBlameEachOther) {
  expect(
      {{"a-", "0>1 1>0", "keep 0"}, {"-a", "0>1 1>0", "keep 1"}, {"ab", "0>1 1>0", "split brain"}});
}

TEST(NameDecision, KeepsAStaleChildsObjectThatNoSourceAccountsFor) {
  expect({{.objects = "-a", .blame = "0>1", .outcome = "keep 1", .unique = second},
          {.objects = "ba", .blame = "0>1", .outcome = "split brain", .unique = second}});
}

TEST(NameDecision, WaitsIfAnAbsentChildCouldContradictIt) {
  expect(
      {{"a-?", "0>1", "keep 0"},
       {"-a?", "0>1", "remove"},
       {"ab?", "0>1", "keep 0"},
       {"ab?", "", "wait"},
       {"a0?", "", "wait"},
       {.objects = "-a?", .blame = "0>1", .outcome = "wait", .keeps_anonymous_inodes = false},
       {.objects = "ab?", .blame = "0>1", .outcome = "wait", .keeps_anonymous_inodes = false},
       {.objects = "a-?", .blame = "0>1", .outcome = "keep 0", .keeps_anonymous_inodes = false}});
}

TEST(NameDecision, PrefersAnObjectWithAGfid) {
  expect({{"0a-", "", "keep 1"}, {"00-", "", "identify"}, {"00a", "0>2 1>2", "identify"}});
}

TEST(NameDecision, DoesNotCopyFromTheArbiterIfAnotherChildHasTheObject) {
  expect({{.objects = "aa-", .outcome = "keep 1", .arbiters = first},
          {.objects = "--a", .outcome = "keep 2", .arbiters = third},
          {.objects = "aab", .outcome = "keep 0", .arbiters = third}});
}

TEST(NameDecision, ChoosesBetweenDifferentObjectsOnlyByRequestOrWithoutLoss) {
  const HealRequest from_first{.op = HealOp::source_brick, .child = 0};
  expect({{"aab", "", "split brain"},
          {"eea", "", "keep 2"},
          {"ef-", "", "keep 0"},
          {"ed-", "", "split brain"},
          {.objects = "aab", .outcome = "keep 2", .policy = "size"},
          {.objects = "baa", .outcome = "keep 1", .policy = "majority"},
          {.objects = "aab", .outcome = "keep 0", .policy = "size", .request = from_first},
          {.objects = "aad", .outcome = "split brain", .policy = "majority"}});
}

TEST(NameDecision, TrustsTheChildrenThatOverruleTheSources) {
  expect({{.objects = "-aa", .blame = "0>1 0>2", .outcome = "keep 1", .overruling = second | third},
          {.objects = "a--", .outcome = "remove", .overruling = second | third},
          {.objects = "aab", .outcome = "remove", .overruling = ChildSet()}});
}

}  // namespace
}  // namespace ashlar::replicate
