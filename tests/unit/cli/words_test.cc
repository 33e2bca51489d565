#include "cli/shell/words.h"

#include "tests/unit/cli/sample_kit.h"

namespace ashlar::cli::test {
namespace {

TEST(Words, AbbreviatesToAnUnambiguousPrefix) {
  const Ran ran = expect_sample("word-abbrev.txt", {success({{"volumes", Json::array()}})});
  ASSERT_EQ(ran.requests.size(), 1U);
  EXPECT_EQ(ran.requests[0].op, "volume-list");
  EXPECT_EQ(ran.requests[0].command, "vol li");
}

TEST(Words, RefusesAmbiguousUnknownAndUnfinishedOnes) {
  for (const char* sample : {"word-ambiguous.txt", "word-ambiguous-2.txt", "word-unknown.txt",
                             "word-unknown-2.txt", "word-incomplete.txt"})
    EXPECT_TRUE(expect_sample(sample).requests.empty());
}

TEST(Words, PreferTheWholeWordToItsLongerSiblings) {
  const Words words = {"volume", "reset", "v"};
  const auto found = WordTree::grammar().find(words);
  ASSERT_TRUE(found);
  EXPECT_EQ(found->command->words, "volume reset");
  EXPECT_EQ(found->args.size(), 1U);
}

TEST(Words, TakeAVolumeCalledLikeTheBeginningOfHelpForAVolume) {
  const Words words = {"volume", "bitrot", "he", "enable"};
  const auto found = WordTree::grammar().find(words);
  ASSERT_TRUE(found);
  EXPECT_EQ(found->command->words, "volume bitrot");
}

TEST(Words, CompleteTheNextWord) {
  const Words before = {"volume"};
  EXPECT_EQ(WordTree::grammar().completions(before, "st"),
            (std::vector<std::string>{"start", "statedump", "status", "stop"}));
  EXPECT_TRUE(WordTree::grammar().completions(before, "zz").empty());
}

TEST(Words, AreUniqueInTheGrammar) {
  std::set<std::string_view> seen;
  for (const Command* command : WordTree::grammar().commands()) {
    EXPECT_TRUE(seen.insert(command->words).second) << command->words;
    EXPECT_EQ(command->local == nullptr, command->parse != nullptr) << command->words;
    EXPECT_EQ(command->parse == nullptr, command->show == nullptr) << command->words;
  }
}

TEST(Words, GiveUsageForWrongArguments) {
  for (const char* sample : {"usage-get-state.txt",           "usage-nfs-ganesha.txt",
                             "usage-peer-detach.txt",         "usage-peer-probe.txt",
                             "usage-peer-status.txt",         "usage-pool-list.txt",
                             "usage-snapshot-activate.txt",   "usage-snapshot-clone.txt",
                             "usage-snapshot-config.txt",     "usage-snapshot-create.txt",
                             "usage-snapshot-deactivate.txt", "usage-snapshot-delete.txt",
                             "usage-snapshot-info.txt",       "usage-snapshot-list.txt",
                             "usage-snapshot-restore.txt",    "usage-snapshot-status.txt",
                             "usage-system-copy.txt",         "usage-system-execute.txt",
                             "usage-system-fsm.txt",          "usage-system-getspec.txt",
                             "usage-system-getwd.txt",        "usage-system-mount.txt",
                             "usage-system-portmap.txt",      "usage-system-umount.txt",
                             "usage-system-uuid.txt",         "usage-volume-add-brick.txt",
                             "usage-volume-barrier.txt",      "usage-volume-bitrot.txt",
                             "usage-volume-clear-locks.txt",  "usage-volume-create.txt",
                             "usage-volume-delete.txt",       "usage-volume-geo-replication.txt",
                             "usage-volume-get.txt",          "usage-volume-heal.txt",
                             "usage-volume-info.txt",         "usage-volume-inode-quota.txt",
                             "usage-volume-log.txt",          "usage-volume-profile.txt",
                             "usage-volume-quota.txt",        "usage-volume-rebalance.txt",
                             "usage-volume-remove-brick.txt", "usage-volume-replace-brick.txt",
                             "usage-volume-reset-brick.txt",  "usage-volume-reset.txt",
                             "usage-volume-set.txt",          "usage-volume-start.txt",
                             "usage-volume-statedump.txt",    "usage-volume-status.txt",
                             "usage-volume-stop.txt",         "usage-volume-sync.txt",
                             "usage-volume-top.txt"})
    EXPECT_TRUE(expect_sample(sample).requests.empty());
}

TEST(Words, IgnoreWhatFollowsVolumeList) {
  expect_sample("usage-volume-list.txt", {success({{"volumes", Json::array()}})});
}

}  // namespace
}  // namespace ashlar::cli::test
