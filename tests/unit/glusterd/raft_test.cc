// The rules of glusterd/raft/raft.h, one by one: random histories do not find all of them broken.
#include "glusterd/raft/raft.h"

#include <gtest/gtest.h>

#include "fixtures.h"
#include "glusterd/raft/journal.h"
#include "raft_pool.h"

namespace ashlar::raft {
namespace {

using Kind = Message::Kind;
using std::chrono::seconds;

const Gfid a = Gfid::reserved(1), b = Gfid::reserved(2), c = Gfid::reserved(3);

/// Notes what the core does to it, in order.
class Notes final : public Environment {
 public:
  explicit Notes(PersistentState saved) : saved_(std::move(saved)) {}
  Nanos now() override { return time; }
  std::uint64_t random() override { return 0; }
  void send(Message message) override {
    order += 's';
    sent.push_back(std::move(message));
  }
  Result<PersistentState> load() override { return saved_; }
  Result<Void> append(const Record&) override { return note('a'); }
  Result<Void> write() override { return note('w'); }
  Result<Void> sync() override { return note('f'); }
  Result<Void> replace(const PersistentState&) override { return note('r'); }

  std::vector<Message> take_sent() { return std::exchange(sent, {}); }

  Nanos time = seconds(100);
  std::string order;
  std::vector<Message> sent;
  char broken = 0;

 private:
  Result<Void> note(char what) {
    order += what;
    if (what == broken) return fail(Errno::nospc);
    return Void{};
  }
  const PersistentState saved_;
};

Members voters(std::vector<Gfid> ids) {
  Members members;
  for (const Gfid& id : ids) members.list.push_back({.id = id, .role = Role::voter, .about = {}});
  return members;
}

/// Node a of three, whose journal has entries of the given terms after its first index.
PersistentState journal_of(std::vector<std::uint64_t> terms, std::uint64_t term) {
  PersistentState saved{.self = a,
                        .ballot = {.term = term},
                        .snapshot = {.index = 1, .term = 1, .members = voters({a, b, c})},
                        .committed = 1};
  for (const std::uint64_t one : terms) {
    saved.entries.push_back({.index = 2 + saved.entries.size(),
                             .term = one,
                             .kind = Entry::Kind::command,
                             .command = "x"});
  }
  return saved;
}

class RaftRules : public testing::Test {
 protected:
  void begin(PersistentState saved) {
    notes_ = std::make_unique<Notes>(std::move(saved));
    raft_ = std::make_unique<Raft>(*notes_, Timing{});
    ASSERT_TRUE(raft_->start());
  }
  void pass(Nanos duration) {
    notes_->time += duration;
    raft_->tick();
  }
  Message hear(Message message) {
    message.to = a;
    raft_->receive(message);
    const std::vector<Message> sent = notes_->take_sent();
    return sent.empty() ? Message{} : sent.back();
  }
  void become_leader() {
    pass(seconds(10));
    const std::uint64_t next = raft_->term() + 1;
    hear({.kind = Kind::pre_vote_reply, .from = b, .term = next, .is_ok = true});
    hear({.kind = Kind::vote_reply, .from = b, .term = next, .is_ok = true});
    ASSERT_TRUE(raft_->is_leader());
  }
  void acknowledge(const Gfid& from, std::uint64_t index) {
    hear({.kind = Kind::appended,
          .from = from,
          .term = raft_->term(),
          .index = index,
          .is_ok = true});
  }

  std::unique_ptr<Notes> notes_;
  std::unique_ptr<Raft> raft_;
};

TEST_F(RaftRules, AFollowerAcknowledgesWhatItWasShown) {
  begin(journal_of({1, 1, 1}, 1));
  const Message reply =
      hear({.kind = Kind::append, .from = b, .term = 2, .index = 2, .index_term = 1});
  EXPECT_TRUE(reply.is_ok);
  EXPECT_EQ(reply.index, 2u) << "entries 3 and 4 may not be the leader's";
}

TEST_F(RaftRules, NothingIsSaidBeforeItIsOnTheDisk) {
  begin(journal_of({}, 1));
  hear({.kind = Kind::vote_request, .from = b, .term = 2, .index = 1, .index_term = 1});
  EXPECT_EQ(notes_->order.back(), 's');
  EXPECT_EQ(notes_->order.find('s'), notes_->order.rfind('f') + 1) << notes_->order;
  notes_->order.clear();
  hear({.kind = Kind::append,
        .from = b,
        .term = 2,
        .index = 1,
        .index_term = 1,
        .entries = {{.index = 2, .term = 2}}});
  EXPECT_EQ(notes_->order, "afs");
}

TEST_F(RaftRules, HowFarTheOrderIsFinalWaitsForNoDisk) {
  begin(journal_of({1}, 1));
  hear({.kind = Kind::append, .from = b, .term = 1, .index = 2, .index_term = 1, .committed = 2});
  EXPECT_EQ(notes_->order, "aws");
  EXPECT_TRUE(raft_->has_next());
}

TEST_F(RaftRules, OneVoteATerm) {
  begin(journal_of({}, 1));
  Message request{.kind = Kind::vote_request, .from = b, .term = 2, .index = 1, .index_term = 1};
  EXPECT_TRUE(hear(request).is_ok);
  EXPECT_TRUE(hear(request).is_ok) << "the first answer may be lost";
  request.from = c;
  EXPECT_FALSE(hear(request).is_ok);
}

TEST_F(RaftRules, OldTermsCountOnlyThroughAnEntryOfTheLeadersOwn) {
  begin(journal_of({2}, 4));
  become_leader();
  acknowledge(b, 2);
  EXPECT_EQ(raft_->committed(), 1u) << "another leader may still overwrite entry 2";
  acknowledge(b, 3);
  EXPECT_EQ(raft_->committed(), 3u);
}

TEST_F(RaftRules, OneChangeOfMembersAtATime) {
  begin(journal_of({}, 1));
  become_leader();
  const Member fourth{.id = Gfid::reserved(4)}, fifth{.id = Gfid::reserved(5)};
  EXPECT_EQ(raft_->change(fourth).error().code, Errno::again) << "its own first entry is not final";
  acknowledge(b, 2);
  ASSERT_TRUE(raft_->change(fourth));
  EXPECT_EQ(raft_->change(fifth).error().code, Errno::again);
  acknowledge(fourth.id, 3);
  EXPECT_EQ(raft_->committed(), 2u) << "who learns has no vote";
  acknowledge(b, 3);
  EXPECT_EQ(raft_->members().find(fourth.id)->role, Role::learner);
  pass(seconds(1));
  EXPECT_EQ(raft_->members().find(fourth.id)->role, Role::voter) << "it has all that is final";
  EXPECT_EQ(raft_->change(fifth).error().code, Errno::again);
}

TEST_F(RaftRules, AChangeThatWouldWaitForAbsentNodesIsRefused) {
  begin(journal_of({}, 1));
  become_leader();
  acknowledge(b, 2);
  notes_->time += seconds(10);  // c is silent
  acknowledge(b, 2);
  EXPECT_EQ(raft_->change({.id = b, .role = Role::removed, .about = {}}).error().code, Errno::busy);
  EXPECT_TRUE(raft_->change({.id = c, .role = Role::removed, .about = {}}));
}

TEST_F(RaftRules, RefusalsCarryTheRealTerm) {
  begin(journal_of({}, 7));
  EXPECT_EQ(hear({.kind = Kind::append, .from = b, .term = 3}).term, 7u);
  EXPECT_EQ(hear({.kind = Kind::vote_request, .from = b, .term = 3}).term, 7u);
  EXPECT_EQ(hear({.kind = Kind::pre_vote_request, .from = b, .term = 3}).term, 7u);
}

TEST_F(RaftRules, MessagesToAnIdentityThatIsGoneAreNotAnswered) {
  begin(journal_of({}, 1));
  raft_->receive({.kind = Kind::vote_request, .from = b, .to = Gfid::reserved(9), .term = 5});
  EXPECT_TRUE(notes_->sent.empty());
  EXPECT_EQ(raft_->term(), 1u);
}

TEST_F(RaftRules, NothingIsDoneAfterAFailedWrite) {
  for (const char broken : {'a', 'f'}) {
    begin(journal_of({}, 1));
    notes_->broken = broken;
    hear({.kind = Kind::vote_request, .from = b, .term = 2, .index = 1, .index_term = 1});
    EXPECT_FALSE(notes_->order.contains('s'));
    ASSERT_TRUE(raft_->failure());
    const std::string before = notes_->order;
    pass(seconds(100));
    hear({.kind = Kind::append, .from = b, .term = 3, .index = 1, .index_term = 1});
    EXPECT_FALSE(raft_->propose("x"));
    EXPECT_EQ(notes_->order, before);
  }
}

TEST_F(RaftRules, WhoLearnsVotesForOthers) {
  PersistentState saved = journal_of({}, 1);
  saved.snapshot.members = voters({b, c});
  saved.snapshot.members.list.push_back({.id = a});
  begin(saved);
  pass(seconds(100));
  EXPECT_TRUE(notes_->sent.empty()) << "it does not stand for election";
  EXPECT_TRUE(
      hear({.kind = Kind::vote_request, .from = b, .term = 2, .index = 1, .index_term = 1}).is_ok);
}

TEST_F(RaftRules, WhoIsToGoStandsForElectionUntilThatIsFinal) {
  PersistentState saved = journal_of({1}, 1);
  saved.entries[0].kind = Entry::Kind::members;
  saved.entries[0].members = voters({b, c});
  begin(saved);
  pass(seconds(10));
  EXPECT_EQ(notes_->sent.size(), 2u) << "b and c may lack entry 2, and get no vote without it";
}

TEST_F(RaftRules, ANodeThatWasAwayDisturbsNobody) {
  begin(journal_of({}, 1));
  hear({.kind = Kind::append, .from = b, .term = 2, .index = 1, .index_term = 1});
  const Message reply =
      hear({.kind = Kind::pre_vote_request, .from = c, .term = 50, .index = 1, .index_term = 1});
  EXPECT_FALSE(reply.is_ok) << "there is a leader";
  EXPECT_EQ(raft_->term(), 2u);
}

TEST_F(RaftRules, ASoleVoterLeadsAtOnceAndInANewTerm) {
  PersistentState saved = journal_of({1}, 1);
  saved.snapshot.members = voters({a});
  begin(saved);
  raft_->tick();
  EXPECT_TRUE(raft_->is_leader());
  EXPECT_EQ(raft_->term(), 2u);
  EXPECT_EQ(raft_->committed(), 3u);
}

TEST_F(RaftRules, ALeaderWithoutMajorityStepsDown) {
  begin(journal_of({}, 1));
  become_leader();
  for (int i = 0; i < 20; ++i) pass(seconds(1));
  EXPECT_FALSE(raft_->is_leader());
  EXPECT_EQ(raft_->propose("x").error().code, Errno::notconn);
}

TEST_F(RaftRules, AnOperatorCanGoOnWithoutTheOthers) {
  begin(journal_of({1}, 1));
  ASSERT_TRUE(raft_->force_reconfigure({b, c}));
  EXPECT_TRUE(raft_->is_leader());
  EXPECT_EQ(raft_->committed(), raft_->last_index());
  EXPECT_EQ(raft_->members().generation, 1u);
  notes_->take_sent();
  hear({.kind = Kind::append, .from = b, .term = 50, .index = 1, .index_term = 1});
  EXPECT_TRUE(raft_->is_leader()) << "who was left behind has no say";
}

TEST_F(RaftRules, ANodeThatNeverHadTheConfigurationCannotGoOnAlone) {
  PersistentState saved = journal_of({}, 0);
  saved.snapshot.index = saved.snapshot.term = saved.committed = 0;
  begin(saved);
  EXPECT_EQ(raft_->force_reconfigure({b, c}).error().code, Errno::nodata);
}

TEST(RaftPool, ANewLeaderTakesOverWithinSeconds) {
  SimPool pool(1, 3);
  ASSERT_TRUE(pool.run_until([&] { return pool.leader() != nullptr; }, seconds(5)));
  SimNode* const first = pool.leader();
  ASSERT_TRUE(pool.propose("before"));
  pool.run_for(seconds(1));
  first->crash();
  ASSERT_TRUE(pool.run_until([&] { return pool.leader() != nullptr; }, seconds(5)));
  EXPECT_TRUE(pool.leader()->has_applied("before"));
  ASSERT_TRUE(pool.propose("after"));
  SimNode* const second = pool.leader();
  EXPECT_TRUE(pool.run_until([&] { return second->has_applied("after"); }, seconds(1)));
}

TEST(RaftPool, SendsASnapshotInPieces) {
  SimPool pool(3, 3);
  pool.run_for(seconds(5));
  SimNode& away = pool.nodes[0]->raft().is_leader() ? *pool.nodes[1] : *pool.nodes[0];
  away.crash();
  const std::string padding(SimNode::piece_bytes, 'x');
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(pool.propose(padding + std::to_string(i)));
    pool.run_for(std::chrono::milliseconds(20));
  }
  pool.faults = {.loss = 0.02, .twice = 0.3};
  pool.sent.clear();
  away.start();
  ASSERT_TRUE(pool.run_until([&] { return away.has_applied(padding + "99"); }, seconds(120)));
  for (int i = 0; i < 100; ++i) EXPECT_TRUE(away.has_applied(padding + std::to_string(i)));
  EXPECT_GT(pool.sent[Kind::piece], 50);
  EXPECT_LT(pool.sent[Kind::piece], 200);
  EXPECT_TRUE(pool.complaints.empty());
}

TEST(RaftPool, ANodeThatWasAwayCatchesUp) {
  SimPool pool(2, 3);
  pool.run_for(seconds(5));
  SimNode& away = pool.nodes[0]->raft().is_leader() ? *pool.nodes[1] : *pool.nodes[0];
  away.crash();
  for (int i = 0; i < 300; ++i) {
    ASSERT_TRUE(pool.propose("c" + std::to_string(i)));
    pool.run_for(std::chrono::milliseconds(20));
  }
  away.start();
  EXPECT_TRUE(pool.run_until([&] { return away.has_applied("c299"); }, seconds(5)));
  EXPECT_TRUE(pool.complaints.empty());
}

TEST(RaftJournal, KeepsWhatWasSyncedAndDropsHalfALine) {
  const glusterd::TempDir directory;
  const std::string path = directory.path() + "/journal";
  glusterd::DiskOps disk;
  Journal journal(disk, path);
  EXPECT_EQ(journal.load().error().code, Errno::noent);
  ASSERT_TRUE(journal.replace(journal_of({}, 3)));
  journal.append(Entry{.index = 2, .term = 3, .kind = Entry::Kind::command, .command = "one\n"});
  journal.append(Committed{2});
  ASSERT_TRUE(journal.sync());
  const std::string whole = glusterd::text_of(path);
  std::ofstream(path, std::ios::app) << "0123456789abcdef {\"entr";
  const Result<PersistentState> saved = journal.load();
  ASSERT_TRUE(saved) << saved.error().detail;
  EXPECT_EQ(saved->ballot.term, 3u);
  EXPECT_EQ(saved->committed, 2u);
  EXPECT_EQ(saved->entries.at(0).command, "one\n");
  EXPECT_EQ(saved->snapshot.members, voters({a, b, c}));
  EXPECT_EQ(journal.load()->entries.size(), 1u);

  std::string damaged = whole;
  damaged[damaged.find("\"ballot\"") + 2] = 'x';
  std::ofstream(path, std::ios::trunc) << damaged;
  const std::string reason = journal.load().error().detail;
  EXPECT_TRUE(reason.contains(path) && reason.contains("line 1 is damaged")) << reason;
}

}  // namespace
}  // namespace ashlar::raft
