// The decision of a name as a table, for a set of 4+2 bricks.
#include "xlators/cluster/disperse/heal/name_decision.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include <string>
#include <string_view>
#include <vector>

namespace ashlar::disperse {
namespace {

struct Row {
  /// The object that each brick has under the name: the file `a` or `b`, the directory `d`, or `-`.
  std::string_view objects;
  /// `m` is a member, `u` an unfilled member, and `s` a stale member. `o` has an older version,
  /// and `?` is down.
  std::string_view bricks;
  std::string_view outcome;
  /// The bricks that have a file under another name, written as in `objects`.
  std::string_view elsewhere = "------";
  char lost = 0;  ///< The file that too few consistent fragments are left of.
  bool is_new_in_trash = false;
  bool awaits_recovery = false;
  bool differs_by_damage = false;
};

ChildSet marked(std::string_view text, std::string_view marks) {
  ChildSet found;
  for (std::size_t child = 0; child < text.size(); ++child)
    if (marks.contains(text[child])) found.add(child);
  return found;
}

/// The outcome begins with the objects that the decision has asked about, as in "a? keep a".
std::string decide(const Row& row) {
  NameState name{.needed = 4,
                 .members = marked(row.bricks, "mus"),
                 .down = marked(row.bricks, "?"),
                 .unfilled = marked(row.bricks, "u"),
                 .stale = marked(row.bricks, "s"),
                 .awaits_recovery = row.awaits_recovery,
                 .differs_by_damage = row.differs_by_damage};
  for (const char kind : row.objects) {
    Identity& object = name.objects.emplace_back();
    if (kind == '-') continue;
    object.gfid = *Gfid::parse(std::string("00000000-0000-4000-8000-0000000000a") + kind);
    object.type = kind == 'd' ? S_IFDIR : S_IFREG;
  }
  for (std::string asked;;) {
    const NameDecision decision = decide_name(name);
    if (decision.action == NameDecision::Action::wait) return asked + "wait";
    if (decision.action == NameDecision::Action::remove) return asked + "remove";
    const std::string kind(1, row.objects[decision.named.front()]);
    if (decision.action == NameDecision::Action::keep) {
      asked += "keep " + kind;
      for (const std::size_t child : decision.removers) asked += " -" + std::to_string(child);
      return decision.has_rival ? asked + " rival" : asked;
    }
    asked += kind + "? ";
    name.examined[name.objects[decision.named.front()]] = {
        .holders = marked(row.objects, kind) | marked(row.elsewhere, kind),
        .is_new_in_trash = row.is_new_in_trash,
        .is_lost = row.lost == kind.front()};
  }
}

void expect(const std::vector<Row>& rows) {
  for (const Row& row : rows)
    EXPECT_EQ(decide(row), row.outcome) << row.objects << " on the bricks " << row.bricks;
}

TEST(NameDecision, FollowsMembersThatAgreeWithoutAskingMore) {
  expect({{"aaaaaa", "mmmmmm", "keep a"},
          {"aaaa--", "mmmmoo", "keep a"},
          {"aaaabb", "mmmmoo", "keep a"},
          {"aaaa--", "mmmm??", "keep a"},
          {"----aa", "mmmmoo", "remove"},
          {"----d-", "mmmmo?", "remove"},
          {"aaa---", "mmmuuu", "keep a"}});
}

TEST(NameDecision, IgnoresANameThatOnlyStaleMembersHave) {
  expect({{"--aaaa", "mmssss", "remove"}, {"--aaaa", "ssssss", "a? keep a"}});
}

TEST(NameDecision, KeepsAFileThatEnoughBricksHaveUnderAnyName) {
  expect({{"aaaa--", "mmmmmm", "a? keep a -4 -5"},
          {"aaaa--", "mmmmmu", "a? keep a -4"},
          {"aaa---", "mmmmmm", "a? remove"},
          {"a-----", "mmmmmm", "a? keep a", "-aaaaa"}});
}

TEST(NameDecision, KeepsAFileThatReplacedDisksMayComplete) {
  expect(
      {{"aa----", "mmssuu", "a? keep a"},
       {"aaa---", "mmmssu", "a? keep a"},
       {"aaa---", "mmmsss", "a? remove"},
       {"aa----", "mmsssu", "a? remove"},
       {"aa----", "mmmsuu", "a? remove"},
       {"aaa---", "mmmmuu", "a? remove"},
       {.objects = "aaa---", .bricks = "mmmmuu", .outcome = "a? keep a", .differs_by_damage = true},
       {.objects = "a-----",
        .bricks = "mmmmuu",
        .outcome = "a? remove",
        .differs_by_damage = true}});
}

TEST(NameDecision, KeepsADirectoryUnlessItsRemovalMayHaveBeenAcknowledged) {
  expect({{"ddd---", "mmmmmm", "d? keep d -3 -4 -5"},
          {"dd----", "mmmmmm", "d? remove"},
          {.objects = "d-----",
           .bricks = "muuuum",
           .outcome = "d? keep d -5",
           .is_new_in_trash = true}});
}

TEST(NameDecision, GivesTheNameToTheOtherFileIfTheCommonerOneIsLost) {
  expect({{"aaaabb", "mmmmmm", "a? keep a -4 -5 rival", "bbbb--"},
          {"aaabbb", "mmmmmm", "a? b? keep b", "bbb---"},
          {"aaaabb", "mmmmmm", "a? b? keep b", "bbbb--", 'a'},
          {"aaabbb", "mmmmmm", "a? b? remove"}});
}

TEST(NameDecision, WaitsIfTheAbsentBricksCouldDecide) {
  expect(
      {{"aa----", "mmmm??", "a? wait"},
       {"a-----", "mmmm??", "a? remove"},
       {"aaa---", "mmmmm?", "a? keep a -3 -4"},
       {.objects = "aaa---", .bricks = "mmmmm?", .outcome = "a? wait", .awaits_recovery = true}});
}

}  // namespace
}  // namespace ashlar::disperse
