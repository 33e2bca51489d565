// Raft elections, the leader's side of replication, and membership changes.
#include <algorithm>
#include <utility>

#include "core/runtime/invariant.h"
#include "glusterd/raft/raft.h"

namespace ashlar::raft {
namespace {

// Limits of one append message. The reply to it triggers the next one.
constexpr std::size_t batch_entries_max = 64;
constexpr std::size_t batch_bytes_max = std::size_t{1} << 20;

// The member list keeps at most this many removed members.
constexpr std::size_t removed_max = 64;

}  // namespace

// --- Elections -----------------------------------------------------------------------------------

bool Raft::is_majority(const std::set<Gfid>& nodes) const {
  std::size_t count = 0;
  for (const Member& member : members_.list)
    if (member.role == Role::voter && nodes.contains(member.id)) ++count;
  return 2 * count > members_.count(Role::voter);
}

bool Raft::has_live_leader() {
  if (state_ == State::leader) return true;
  return !leader_.is_null() && environment_.now() < leader_heard_ + timing_.election_timeout;
}

void Raft::campaign(bool is_pre_vote) {
  state_ = is_pre_vote ? State::pre_vote : State::candidate;
  leader_ = Gfid::null();
  if (!is_pre_vote) vote(term() + 1, self());
  votes_ = {self()};
  set_election_timer();
  for (const Member& member : members_.list) {
    if (member.role != Role::voter || member.id == self()) continue;
    queue({.kind = is_pre_vote ? Message::Kind::pre_vote_request : Message::Kind::vote_request,
           .term = term() + (is_pre_vote ? 1 : 0),
           .index = last_index(),
           .index_term = last_term()},
          member.id);
  }
  count_votes();
}

void Raft::count_votes() {
  if (!is_majority(votes_)) return;
  if (state_ == State::pre_vote) {
    campaign(false);
  } else {
    become_leader();
  }
}

// The candidate decides whose votes count, because this node's member list may be stale.
void Raft::on_vote_request(const Message& message) {
  const bool is_pre_vote = message.kind == Message::Kind::pre_vote_request;
  bool is_granted =
      std::pair(message.index_term, message.index) >= std::pair(last_term(), last_index());
  if (is_pre_vote) {
    is_granted = is_granted && message.term > term() && !has_live_leader();
  } else {
    const Gfid& voted = saved_.ballot.vote;
    is_granted = is_granted && message.term == term() && (voted.is_null() || voted == message.from);
    if (is_granted) {
      if (voted.is_null()) vote(term(), message.from);
      set_election_timer();
    }
  }
  queue({.kind = is_pre_vote ? Message::Kind::pre_vote_reply : Message::Kind::vote_reply,
         .term = is_pre_vote && is_granted ? message.term : term(),
         .is_ok = is_granted},
        message.from);
}

void Raft::on_vote_reply(const Message& message) {
  if (!message.is_ok) return;
  const bool is_pre_vote = message.kind == Message::Kind::pre_vote_reply;
  if (state_ != (is_pre_vote ? State::pre_vote : State::candidate)) return;
  if (message.term != term() + (is_pre_vote ? 1 : 0)) return;
  votes_.insert(message.from);
  count_votes();
}

// --- Leading -------------------------------------------------------------------------------------

void Raft::become_leader() {
  invariant(saved_.ballot.vote == self(), "a leader has voted for itself in its term");
  state_ = State::leader;
  leader_ = self();
  progress_.clear();
  const Progress fresh{.next = last_index() + 1, .heard = environment_.now()};
  for (const Member& member : members_.list) progress_[member.id] = fresh;
  add({.term = term()});
  broadcast();
  due_ = environment_.now() + timing_.heartbeat;
}

bool Raft::is_alive(const Gfid& node) const {
  if (node == self()) return true;
  const auto found = progress_.find(node);
  return found != progress_.end() &&
         environment_.now() < found->second.heard + 2 * timing_.election_timeout;
}

// A leader without a reachable majority steps down, instead of accepting commands that it cannot
// commit.
void Raft::leader_tick() {
  std::set<Gfid> alive;
  for (const Member& member : members_.list)
    if (is_alive(member.id)) alive.insert(member.id);
  if (!is_majority(alive)) return become_follower(term(), Gfid::null());
  promote();
  broadcast();
  due_ = environment_.now() + timing_.heartbeat;
}

void Raft::broadcast() {
  for (const Member& member : members_.list)
    if (member.role != Role::removed && member.id != self()) replicate_to(member.id);
}

void Raft::replicate_to(const Gfid& node) {
  invariant(state_ == State::leader, "only a leader sends entries");
  Progress& progress = progress_[node];
  const Snapshot& snapshot = saved_.snapshot;
  Message message{.term = term(), .committed = saved_.committed};
  if (progress.next <= snapshot.index) {
    const bool is_due = progress.snapshot_sent == Nanos{} ||
                        environment_.now() >= progress.snapshot_sent + timing_.snapshot_retry;
    if (is_due && progress.has_replied) return send_snapshot(node);
    // The follower has not replied yet or is busy with the snapshot, so send only a heartbeat.
    message.index = 0;
    return queue(std::move(message), node);
  }
  message.index = progress.next - 1;
  message.index_term = term_at(message.index);
  std::size_t bytes = 0;
  for (std::uint64_t at = progress.next; at <= last_index(); ++at) {
    const Entry& entry = saved_.entries[at - snapshot.index - 1];
    bytes += entry.command.size();
    if (message.entries.size() == batch_entries_max) break;
    if (bytes > batch_bytes_max && !message.entries.empty()) break;
    message.entries.push_back(entry);
  }
  queue(std::move(message), node);
}

// Sends the next piece.
void Raft::send_snapshot(const Gfid& node) {
  Progress& progress = progress_[node];
  const Snapshot& whole = saved_.snapshot;
  progress.snapshot_sent = environment_.now();
  Message message{.kind = Message::Kind::piece, .term = term(), .committed = saved_.committed};
  message.offset = std::min<std::uint64_t>(progress.snapshot_offset, whole.state.size());
  message.is_ok = whole.state.size() - message.offset <= piece_bytes_;
  message.snapshot = {.index = whole.index,
                      .term = whole.term,
                      .members = whole.members,
                      .state = whole.state.substr(message.offset, piece_bytes_)};
  queue(std::move(message), node);
}

void Raft::on_piece_reply(const Message& message) {
  if (state_ != State::leader || message.term != term()) return;
  Progress& progress = progress_[message.from];
  progress.heard = environment_.now();
  if (progress.next > saved_.snapshot.index) return;
  // After a compaction, the follower starts over with the new snapshot.
  const std::uint64_t offset = message.index == saved_.snapshot.index ? message.offset : 0;
  // A duplicate must not start a second sequence of pieces.
  if (std::exchange(progress.snapshot_offset, offset) != offset) send_snapshot(message.from);
}

void Raft::on_appended(const Message& message) {
  if (state_ != State::leader || message.term != term()) return;
  Progress& progress = progress_[message.from];
  progress.heard = environment_.now();
  progress.has_replied = true;
  if (message.index > last_index()) return;  // malformed reply
  if (message.is_ok) {
    progress.matched = std::max(progress.matched, message.index);
    progress.next = std::max(progress.next, progress.matched + 1);
    if (message.index > 0) {
      progress.snapshot_sent = Nanos{};
      progress.snapshot_offset = 0;
    }
    if (message.index > 0 && progress.next <= last_index()) replicate_to(message.from);
    return;
  }
  if (message.index + 1 >= progress.next) return;  // a stale rejection
  // A node that was restored from a snapshot or a backup has lost entries that it had confirmed.
  progress.matched = std::min(progress.matched, message.index);
  progress.next = message.index + 1;
  replicate_to(message.from);
}

bool Raft::advance_commit_index() {
  if (state_ != State::leader) return false;
  std::vector<std::uint64_t> matched;
  for (const Member& member : members_.list)
    if (member.role == Role::voter)
      matched.push_back(member.id == self() ? last_index() : progress_[member.id].matched);
  if (matched.empty()) return false;
  std::ranges::sort(matched, std::greater());
  const std::uint64_t index = matched[matched.size() / 2];
  if (index <= saved_.committed || term_at(index) != term()) return false;
  commit(index);
  broadcast();
  const Member* me = members_.find(self());
  const bool is_voter = me != nullptr && me->role == Role::voter;
  if (!is_voter && members_index_ <= index) become_follower(term(), Gfid::null());
  return true;
}

// --- Commands and members ------------------------------------------------------------------------

Result<Void> Raft::propose(std::string command) {
  if (failure_) return std::unexpected(*failure_);
  if (state_ != State::leader) return fail(Errno::notconn, "pool");
  add({.term = term(), .kind = Entry::Kind::command, .command = std::move(command)});
  broadcast();
  flush();
  return Void{};
}

// The previous change and an entry of this term must both be committed. Otherwise two leaders could
// each find a majority for a different change.
bool Raft::may_change() const {
  return members_index_ <= saved_.committed && term_at(saved_.committed) == term();
}

Result<Void> Raft::change(const Member& member) {
  if (failure_) return std::unexpected(*failure_);
  if (state_ != State::leader) return fail(Errno::notconn, "pool");
  if (!may_change()) return fail(Errno::again, "pool");
  Members next = members_;
  const auto place = std::ranges::find(next.list, member.id, &Member::id);
  if (place == next.list.end()) {
    next.list.push_back(member);
    progress_[member.id] = {.next = last_index() + 1, .heard = environment_.now()};
  } else {
    *place = member;
  }
  const auto is_voter = [](const Member& one) { return one.role == Role::voter; };
  const auto alive = std::ranges::count_if(
      next.list, [&](const Member& one) { return is_voter(one) && is_alive(one.id); });
  // Without a live majority of the new voters, this change and all later ones could not commit.
  if (2 * alive <= std::ranges::count_if(next.list, is_voter)) return fail(Errno::busy, "pool");
  if (next.count(Role::removed) > removed_max)
    next.list.erase(std::ranges::find(next.list, Role::removed, &Member::role));
  add({.term = term(), .kind = Entry::Kind::members, .members = std::move(next)});
  broadcast();
  flush();
  return Void{};
}

void Raft::promote() {
  if (!may_change() || members_.count(Role::voter) >= voters_max) return;
  for (const Member& member : members_.list) {
    if (member.role != Role::learner || !is_alive(member.id)) continue;
    if (progress_[member.id].matched < saved_.committed) continue;
    Members next = members_;
    std::ranges::find(next.list, member.id, &Member::id)->role = Role::voter;
    return add({.term = term(), .kind = Entry::Kind::members, .members = std::move(next)});
  }
}

Result<Void> Raft::force_reconfigure(const std::set<Gfid>& lost) {
  if (failure_) return std::unexpected(*failure_);
  if (saved_.snapshot.index == 0 || lost.contains(self())) return fail(Errno::nodata, "pool");
  Members next = members_;
  ++next.generation;
  for (Member& member : next.list) {
    if (member.id == self()) {
      member.role = Role::voter;
    } else if (member.role != Role::removed) {
      member.role = lost.contains(member.id) ? Role::removed : Role::learner;
    }
  }
  vote(term() + 1, self());
  add({.term = term(), .kind = Entry::Kind::members, .members = std::move(next)});
  become_leader();
  flush();
  if (failure_) return std::unexpected(*failure_);
  return Void{};
}

}  // namespace ashlar::raft
