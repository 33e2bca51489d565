// Drives the Raft core: proposes commands with retries, and applies committed entries.
#include "glusterd/pool/consensus.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>
#include <utility>

#include "glusterd/raft/codec.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// An election takes two or three seconds. A longer time without a leader means that no majority is
// reachable.
constexpr Nanos leader_wait = seconds(6);
constexpr Nanos commit_wait = seconds(40);
constexpr Nanos proposal_repeat = seconds(3);
constexpr Nanos proposal_retry = milliseconds(100);
constexpr Nanos journal_retry = seconds(5);
constexpr std::size_t entries_max = 500;
// Further messages are dropped; Raft retransmits them.
constexpr std::size_t inbox_max = 1000;

std::unexpected<CommandError> no_majority(const raft::Members& members) {
  return refuse(fmt::format(
      "Cluster quorum is not met. This node does not reach a majority of the {} voting nodes, so "
      "the configuration cannot be changed; volumes remain available. See 'gluster peer status'. "
      "If nodes are permanently lost, remove them with 'gluster peer recover'",
      members.count(raft::Role::voter)));
}

}  // namespace

// --- The core's environment ----------------------------------------------------------------------

Result<raft::PersistentState> Consensus::Environment::load() {
  return offload([this] { return journal.load(); });
}

Result<Void> Consensus::Environment::append(const raft::Record& record) {
  journal.append(record);
  return Void{};
}

Result<Void> Consensus::Environment::write() {
  return offload_brief([this] { return journal.write(); });
}

Result<Void> Consensus::Environment::sync() {
  return offload([this] { return journal.sync(); });
}

Result<Void> Consensus::Environment::replace(const raft::PersistentState& saved) {
  return offload([&] { return journal.replace(saved); });
}

// --- In and out of a pool ------------------------------------------------------------------------

Consensus::Consensus(Lane& lane, Cluster& cluster, FileOps& ops, const std::string& path,
                     Hooks hooks)
    : lane_(lane),
      cluster_(cluster),
      hooks_(std::move(hooks)),
      environment_(lane, ops, path, hooks_) {}

Result<Void> Consensus::open() {
  auto raft = std::make_unique<raft::Raft>(environment_, raft::Timing{});
  TRY_VOID(raft->start());
  raft_ = std::move(raft);
  self_ = raft_->self();
  members_ = raft_->members();
  leader_seen_ = lane_.now();
  reopen_at_ = never;
  is_stuck_ = false;
  cluster_.set_committer([this](const Command& command) { return commit(command); });
  woken_.notify_all();
  return Void{};
}

Result<Void> Consensus::load() {
  Result<Void> opened = open();
  if (!opened && opened.error() == Errno::noent) return Void{};
  if (!opened) return opened;
  apply_committed();
  hooks_.changed();
  return Void{};
}

Result<Void> Consensus::begin(const raft::PersistentState& saved) {
  {
    const std::lock_guard applying(applying_);
    const std::lock_guard lock(busy_);
    Result<Void> begun = environment_.replace(saved);
    if (begun) begun = open();
    if (!begun) {
      // At the next start, a journal would undo what this node changes while it is standalone.
      if (const auto removed = offload([this] { return environment_.journal.remove(); }); !removed)
        log_.error("cannot remove the unused journal: {}", describe(removed.error()));
      return begun;
    }
    has_configuration_ = !saved.snapshot.state.empty();
  }
  hooks_.changed();
  return Void{};
}

Result<Void> Consensus::bootstrap(const std::string& about) {
  raft::PersistentState saved{.self = lane_.new_gfid(), .ballot = {.term = 1}, .committed = 1};
  saved.snapshot = {
      .index = 1, .term = 1, .state = StateMachine{.state = cluster_.state()}.snapshot()};
  saved.snapshot.members.list = {{.id = saved.self, .role = raft::Role::voter, .about = about}};
  peers_before_bootstrap_ = cluster_.state().peers;
  state_before_join_.reset();
  return begin(saved);
}

Result<Void> Consensus::join(const Gfid& self, raft::Members members) {
  state_before_join_ = cluster_.state();
  peers_before_bootstrap_.reset();
  raft::PersistentState saved{.self = self};
  saved.snapshot.members = std::move(members);
  return begin(saved);
}

Result<Void> Consensus::leave(ClusterState rest) {
  const std::lock_guard applying(applying_);
  {
    const std::lock_guard lock(busy_);
    TRY_VOID(cluster_.sync_files());
    TRY_VOID(offload([this] { return environment_.journal.remove(); }));
    raft_.reset();
    inbox_.clear();
    members_ = {};
    self_ = leader_ = Gfid::null();
    done_.clear();
    forgotten_ = last_applied_ = 0;
    has_configuration_ = false;
    reopen_at_ = never;
    cluster_.set_committer({});
  }
  state_before_join_.reset();
  peers_before_bootstrap_.reset();
  Result<Void> set_aside = cluster_.set_aside_all_but(rest);
  if (!set_aside) {
    rest = cluster_.state();
    rest.peers.clear();
  }
  cluster_.adopt(std::move(rest));
  progressed_.notify_all();
  hooks_.changed();
  return set_aside;
}

// The pool of a founder had no other member, so its configuration is still the founder's own.
Result<Void> Consensus::roll_back() {
  ClusterState rest = state_before_join_.value_or(cluster_.state());
  if (peers_before_bootstrap_) rest.peers = *peers_before_bootstrap_;
  return leave(std::move(rest));
}

Gfid Consensus::leader() const {
  return raft_ == nullptr || raft_->failure() ? Gfid::null() : raft_->leader();
}

std::pair<std::uint64_t, std::uint64_t> Consensus::last_entry() const {
  if (raft_ == nullptr) return {0, 0};
  return {raft_->last_term(), raft_->last_index()};
}

// --- Proposing -----------------------------------------------------------------------------------

Outcome<Change> Consensus::commit(const Command& command) {
  const Gfid id = lane_.new_gfid();
  std::optional<Outcome<Change>>& outcome = awaited_[id];
  const Outcome<Void> done =
      submit(proposal_of(id, command, last_applied_), [&] { return outcome.has_value(); });
  const auto answer = awaited_.extract(id);
  TRY_VOID(done);
  return *std::move(answer.mapped());
}

Outcome<Void> Consensus::change(const raft::Member& member) {
  const std::string proposal = cli_protocol::to_text({{"member", raft::encode(member)}});
  return submit(proposal, [&] {
    const raft::Member* now = members_.find(member.id);
    if (now == nullptr || now->about != member.about || !are_members_committed()) return false;
    // A learner may already have been promoted to voter.
    return (now->role == raft::Role::removed) == (member.role == raft::Role::removed);
  });
}

// Resends the proposal until this node sees it applied. The state machine discards duplicates by
// id.
Outcome<Void> Consensus::submit(const std::string& proposal, const std::function<bool()>& is_done) {
  const Nanos deadline = lane_.now() + commit_wait;
  Nanos next_try{};
  bool may_be_accepted = false;
  while (!is_done()) {
    const Nanos now = lane_.now();
    const Gfid leader = this->leader();
    if (raft_ != nullptr && raft_->failure())
      return may_be_accepted ? uncertain()
                             : refuse(fmt::format("this node cannot write the pool's journal: {}. "
                                                  "Free space on its disk, or use another node",
                                                  describe(*raft_->failure())));
    const bool is_lost = leader.is_null() && now > leader_seen_ + leader_wait;
    if (is_lost || now > deadline || is_closing_ || !is_member())
      return may_be_accepted ? uncertain() : no_majority(members_);
    if (!leader.is_null() && now >= next_try) {
      const Result<Void> taken =
          leader == self_ ? accept_proposal(proposal) : hooks_.forward(leader, proposal);
      if (!taken && taken.error() == Errno::busy) {
        return refuse(
            "Cluster quorum is not met. Changing peers is not allowed in this state: without that "
            "node, no majority of the voting nodes would be online. Start the offline nodes first, "
            "or detach them");
      }
      const bool was_refused =
          !taken && (taken.error() == Errno::again || taken.error() == Errno::notconn);
      may_be_accepted = may_be_accepted || !was_refused;
      next_try = lane_.now() + (taken ? proposal_repeat : proposal_retry);
      continue;
    }
    progressed_.wait(std::min(now + proposal_retry, deadline));
  }
  return Void{};
}

Result<Void> Consensus::accept_proposal(const std::string& proposal) {
  const std::lock_guard lock(busy_);
  if (raft_ == nullptr) return fail(Errno::notconn, "pool");
  const auto json = cli_protocol::parse_json(proposal);
  if (!json.is_object()) return fail(Errno::inval, "pool", "not a proposal");
  Result<Void> taken;
  if (const std::string text = text_in(json, "member"); !text.empty()) {
    TRY(const raft::Member member, raft::decode_member(text));
    taken = raft_->change(member);
  } else {
    taken = raft_->propose(proposal);
  }
  refresh_from_core();
  return taken;
}

Result<Void> Consensus::force_reconfigure(const std::set<Gfid>& lost) {
  const std::lock_guard lock(busy_);
  if (raft_ == nullptr) return fail(Errno::notconn, "pool");
  const Result<Void> done = raft_->force_reconfigure(lost);
  refresh_from_core();
  return done;
}

// --- Working -------------------------------------------------------------------------------------

void Consensus::receive(raft::Message message) {
  if (inbox_.size() < inbox_max) inbox_.push_back(std::move(message));
  woken_.notify_all();
}

void Consensus::run() {
  if (is_closing_) return;
  nursery_.spawn([this] { apply_loop(); });
  while (!is_closing_) {
    // The timer of a core that has failed stays in the past.
    const Nanos due = raft_ == nullptr || reopen_at_ != never ? reopen_at_ : raft_->due();
    if (inbox_.empty()) woken_.wait(due);  // a wake-up may also mean that the due time has changed
    if (is_closing_) break;
    if (lane_.now() >= reopen_at_) {
      reopen();
    } else {
      step();
    }
  }
}

void Consensus::step() {
  const std::lock_guard lock(busy_);
  if (raft_ == nullptr) return inbox_.clear();
  while (!inbox_.empty()) {
    const raft::Message message = std::move(inbox_.front());
    inbox_.pop_front();
    raft_->receive(message);
  }
  raft_->tick();
  refresh_from_core();
}

// Must follow each use of the core, which has no callbacks for its state changes.
void Consensus::refresh_from_core() {
  if (raft_->failure() && reopen_at_ == never) {
    log_.error(
        "cannot write the pool's journal: {}; this node does not vote until the journal is "
        "reopened, which is tried every 5 s",
        describe(*raft_->failure()));
    reopen_at_ = lane_.now() + journal_retry;
  }
  if (!leader().is_null()) leader_seen_ = lane_.now();
  const bool is_changed = leader() != leader_ || members_ != raft_->members();
  leader_ = leader();
  members_ = raft_->members();
  if (is_changed) hooks_.changed();
  progressed_.notify_all();
  woken_.notify_all();  // run() may have to wake earlier
}

void Consensus::reopen() {
  const std::lock_guard applying(applying_);
  const std::lock_guard lock(busy_);
  if (raft_ == nullptr) return;
  if (const Result<Void> opened = open(); !opened) {
    log_.error("{}", describe(opened.error()));
    reopen_at_ = lane_.now() + journal_retry;
  }
}

void Consensus::apply_loop() {
  while (!is_closing_) {
    const auto has_work = [this] { return raft_ != nullptr && raft_->has_next() && !is_stuck_; };
    progressed_.wait_until([&] { return is_closing_ || has_work(); });
    if (!is_closing_) apply_committed();
  }
}

void Consensus::apply_committed() {
  const std::lock_guard applying(applying_);
  std::vector<raft::Raft::Step> steps;
  {
    const std::lock_guard lock(busy_);
    if (raft_ == nullptr || is_stuck_) return;
    while (auto next = raft_->next_committed()) steps.push_back(*std::move(next));
  }
  if (steps.empty()) return;
  StateMachine machine{
      .state = cluster_.state(), .done = std::move(done_), .forgotten = forgotten_};
  std::map<Gfid, Outcome<Change>> answers;
  for (const auto& one : steps) {
    // Decoding a large snapshot takes longer than the lane may stall.
    const auto* snapshot = std::get_if<raft::Snapshot>(&one);
    const Result<Void> taken = snapshot != nullptr
                                   ? offload([&] { return machine.apply(*snapshot, self_); })
                                   : machine.apply(std::get<raft::Entry>(one), self_);
    if (taken) {
      last_applied_ = std::visit([](const auto& what) { return what.index; }, one);
      collect_answers(machine, snapshot != nullptr, answers);
      continue;
    }
    log_.error(
        "cannot apply a committed change of the pool, so this node's configuration is frozen: {}",
        describe(taken.error()));
    is_stuck_ = true;
    break;
  }
  cluster_.adopt(machine.state);
  for (auto& [id, outcome] : answers)
    if (const auto waiting = awaited_.find(id); waiting != awaited_.end())
      waiting->second = std::move(outcome);
  has_configuration_ = true;
  progressed_.notify_all();
  if (!is_stuck_) compact_if_long(machine);
  done_ = std::move(machine.done);
  forgotten_ = machine.forgotten;
}

// Collects outcomes after each step, before the state machine can evict them. The waiters receive
// them only after the new state is installed.
void Consensus::collect_answers(const StateMachine& machine, bool is_snapshot,
                                std::map<Gfid, Outcome<Change>>& answers) const {
  if (machine.done.empty()) return;
  const auto collect = [&](const StateMachine::Done& done) {
    if (awaited_.contains(done.id)) answers.insert_or_assign(done.id, done.outcome);
  };
  if (is_snapshot) {
    std::ranges::for_each(machine.done, collect);
  } else {
    collect(machine.done.back());
  }
}

void Consensus::compact_if_long(const StateMachine& machine) {
  if (raft_->length() <= entries_max) return;
  // The caller holds applying_, so the core delivers no further entry meanwhile.
  std::string state = offload([&] { return machine.snapshot(); });
  const std::lock_guard lock(busy_);
  raft_->compact(std::move(state));
}

void Consensus::close() {
  is_closing_ = true;
  woken_.notify_all();
  progressed_.notify_all();
  nursery_.close();
}

}  // namespace ashlar::glusterd
