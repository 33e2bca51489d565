// The Raft log, message dispatch and the follower's side of replication.
#include "glusterd/raft/raft.h"

#include <algorithm>
#include <utility>

#include "core/runtime/invariant.h"

namespace ashlar::raft {

const Member* Members::find(const Gfid& id) const {
  const auto found = std::ranges::find(list, id, &Member::id);
  return found == list.end() ? nullptr : &*found;
}

std::size_t Members::count(Role role) const {
  return static_cast<std::size_t>(std::ranges::count(list, role, &Member::role));
}

// --- The journal as it is in memory --------------------------------------------------------------

Result<Void> Raft::start() {
  TRY(saved_, environment_.load());
  refresh_members();
  applicable_ = saved_.committed;
  leader_heard_ = environment_.now();
  set_election_timer();
  // The only voter need not wait for an election timeout.
  const Member* me = members_.find(self());
  if (me != nullptr && me->role == Role::voter && members_.count(Role::voter) == 1)
    due_ = environment_.now();
  return Void{};
}

std::uint64_t Raft::last_index() const { return saved_.snapshot.index + saved_.entries.size(); }

std::uint64_t Raft::term_at(std::uint64_t index) const {
  const Snapshot& snapshot = saved_.snapshot;
  if (index == snapshot.index) return snapshot.term;
  if (index < snapshot.index || index > last_index()) return 0;
  return saved_.entries[index - snapshot.index - 1].term;
}

Members Raft::members_at(std::uint64_t index) const {
  const Members* found = &saved_.snapshot.members;
  for (const Entry& entry : saved_.entries)
    if (entry.index <= index && entry.kind == Entry::Kind::members) found = &entry.members;
  return *found;
}

void Raft::refresh_members() {
  members_ = saved_.snapshot.members;
  members_index_ = saved_.snapshot.index;
  for (const Entry& entry : saved_.entries) {
    if (entry.kind != Entry::Kind::members) continue;
    members_ = entry.members;
    members_index_ = entry.index;
  }
}

void Raft::write(const Result<Void>& written) {
  if (!written && !failure_) failure_ = written.error();
}

void Raft::add(Entry entry) {
  invariant(state_ != State::leader || entry.term == term(),
            "a leader appends only entries of its own term");
  entry.index = last_index() + 1;
  write(environment_.append(entry));
  is_dirty_ = true;
  if (entry.kind == Entry::Kind::members) {
    members_ = entry.members;
    members_index_ = entry.index;
  }
  saved_.entries.push_back(std::move(entry));
}

// Writes no record: the entry that is appended right after it supersedes the dropped ones on disk.
void Raft::truncate(std::uint64_t index) {
  invariant(index > saved_.committed, "a committed entry is never dropped");
  invariant(state_ == State::follower, "only a follower drops entries");
  saved_.entries.resize(index - saved_.snapshot.index - 1);
  if (members_index_ >= index) refresh_members();
}

void Raft::vote(std::uint64_t term, const Gfid& node) {
  invariant(term != this->term() || saved_.ballot.vote.is_null(), "a node votes once in a term");
  saved_.ballot = {.term = term, .vote = node};
  write(environment_.append(saved_.ballot));
  is_dirty_ = true;
}

void Raft::commit(std::uint64_t index) {
  if (index <= saved_.committed) return;
  invariant(index <= last_index(), "a committed entry is in the log");
  invariant(state_ != State::leader || (!is_dirty_ && term_at(index) == term()),
            "a leader commits only through a synced entry of its own term");
  saved_.committed = index;
  write(environment_.append(Committed{index}));
  has_unwritten_ = true;
}

std::optional<Raft::Step> Raft::next_committed() {
  const Snapshot& snapshot = saved_.snapshot;
  if (delivered_ < snapshot.index) {
    delivered_ = snapshot.index;
    return snapshot;
  }
  if (delivered_ >= applicable_) return std::nullopt;
  ++delivered_;
  return saved_.entries[delivered_ - snapshot.index - 1];
}

void Raft::compact(std::string state) {
  if (failure_ || delivered_ <= saved_.snapshot.index) return;
  PersistentState next = saved_;
  next.snapshot = {.index = delivered_,
                   .term = term_at(delivered_),
                   .members = members_at(delivered_),
                   .state = std::move(state)};
  std::erase_if(next.entries, [&](const Entry& entry) { return entry.index <= delivered_; });
  // A failed compaction is harmless, because the old journal remains.
  if (environment_.replace(next)) saved_ = std::move(next);
}

// A voter whose removal is not yet committed may campaign too: it may be the only node that has
// that entry.
bool Raft::may_campaign() const {
  const auto is_voter = [this](const Members& members) {
    const Member* me = members.find(self());
    return me != nullptr && me->role == Role::voter;
  };
  return is_voter(members_) || is_voter(members_at(saved_.committed));
}

// --- Time and messages ---------------------------------------------------------------------------

void Raft::tick() {
  if (failure_ || environment_.now() < due_) return;
  if (state_ == State::leader) {
    leader_tick();
  } else if (may_campaign()) {
    campaign(true);
  } else {
    set_election_timer();
  }
  flush();
}

void Raft::receive(const Message& message) {
  if (failure_ || message.to != self()) return;
  const Member* sender = members_.find(message.from);
  const bool is_removed = sender != nullptr && sender->role == Role::removed;
  if (is_removed && members_index_ <= saved_.committed) return;
  using Kind = Message::Kind;
  const bool is_pre_vote = message.kind == Kind::pre_vote_request ||
                           (message.kind == Kind::pre_vote_reply && message.is_ok);
  if (message.term > term() && !is_pre_vote) become_follower(message.term, Gfid::null());
  switch (message.kind) {
    case Kind::pre_vote_request:
    case Kind::vote_request:
      on_vote_request(message);
      break;
    case Kind::pre_vote_reply:
    case Kind::vote_reply:
      on_vote_reply(message);
      break;
    case Kind::append:
      on_append(message);
      break;
    case Kind::appended:
      on_appended(message);
      break;
    case Kind::piece:
      on_snapshot(message);
      break;
    case Kind::piece_reply:
      on_piece_reply(message);
      break;
  }
  flush();
}

void Raft::queue(Message message, const Gfid& to) {
  message.from = self();
  message.to = to;
  outbox_.push_back(std::move(message));
}

void Raft::flush() {
  do {
    if (is_dirty_ && !failure_) write(environment_.sync());
    is_dirty_ = false;
    if (failure_) return outbox_.clear();
  } while (advance_commit_index());
  if (std::exchange(has_unwritten_, false)) write(environment_.write());
  if (failure_) return outbox_.clear();
  invariant(!is_dirty_, "state is on disk before a message that depends on it is sent");
  applicable_ = saved_.committed;
  for (Message& message : std::exchange(outbox_, {})) environment_.send(std::move(message));
}

// --- Following -----------------------------------------------------------------------------------

void Raft::set_election_timer() {
  const auto jitter = static_cast<std::uint64_t>(timing_.election_timeout.count());
  due_ = environment_.now() + timing_.election_timeout + Nanos(environment_.random() % jitter);
}

void Raft::become_follower(std::uint64_t term, const Gfid& leader) {
  invariant(term >= this->term(), "a node never follows an earlier term");
  if (term > this->term()) vote(term, Gfid::null());
  if (state_ == State::leader) set_election_timer();
  state_ = State::follower;
  leader_ = leader;
}

void Raft::on_append(const Message& message) {
  Message reply{.kind = Message::Kind::appended, .term = term()};
  if (message.term < term()) return queue(std::move(reply), message.from);
  if (state_ == State::leader) return;  // a term has only one leader
  become_follower(message.term, message.from);
  leader_heard_ = environment_.now();
  set_election_timer();
  const std::uint64_t before = message.index;
  for (std::size_t i = 0; i < message.entries.size(); ++i)
    if (message.entries[i].index != before + 1 + i) return;  // malformed request
  const bool is_matching = before <= saved_.snapshot.index ||
                           (before <= last_index() && term_at(before) == message.index_term);
  if (!is_matching) {
    reply.index = std::min(last_index(), before - 1);
    return queue(std::move(reply), message.from);
  }
  for (const Entry& entry : message.entries) {
    if (entry.index <= saved_.committed) continue;
    if (entry.index <= last_index()) {
      if (term_at(entry.index) == entry.term) continue;
      truncate(entry.index);
    }
    add(entry);
  }
  reply.is_ok = true;
  reply.index = before + message.entries.size();
  commit(std::min(message.committed, reply.index));
  queue(std::move(reply), message.from);
}

void Raft::on_snapshot(const Message& message) {
  Message reply{.kind = Message::Kind::appended, .term = term()};
  if (message.term < term()) return queue(std::move(reply), message.from);
  if (state_ == State::leader) return;
  become_follower(message.term, message.from);
  leader_heard_ = environment_.now();
  set_election_timer();
  reply.index = message.snapshot.index;
  if (reply.index > saved_.committed) {
    Snapshot snapshot = message.snapshot;
    if (pieces_.term != message.term || pieces_.index != snapshot.index)
      pieces_ = {.term = message.term, .index = snapshot.index};
    const bool is_next = message.offset == pieces_.state.size();
    if (is_next) pieces_.state += snapshot.state;
    if (!is_next || !message.is_ok) {
      reply.kind = Message::Kind::piece_reply;
      reply.offset = pieces_.state.size();
      return queue(std::move(reply), message.from);
    }
    snapshot.state = std::exchange(pieces_, {}).state;
    install(std::move(snapshot));
  }
  reply.is_ok = true;
  queue(std::move(reply), message.from);
}

void Raft::install(Snapshot snapshot) {
  invariant(snapshot.index > saved_.committed, "a snapshot never lowers the commit index");
  PersistentState next = saved_;
  // Keep the entries after a matching one, because this node may have acknowledged them.
  const bool keeps_suffix = term_at(snapshot.index) == snapshot.term;
  std::erase_if(next.entries,
                [&](const Entry& entry) { return !keeps_suffix || entry.index <= snapshot.index; });
  next.committed = snapshot.index;
  next.snapshot = std::move(snapshot);
  write(environment_.replace(next));
  if (failure_) return;
  saved_ = std::move(next);
  refresh_members();
}

}  // namespace ashlar::raft
