// The life of a record: the change, promises and votes, the outcome, and the record's removal.
#include "xlators/features/name-records/record_table.h"

#include <algorithm>
#include <mutex>
#include <ranges>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/brick/client_link.h"
#include "protocol/brick/held_files.h"

namespace ashlar::name_votes {
namespace {

/// An owner that has not answered a ping for this long counts as gone.
constexpr Nanos silence_max = std::chrono::seconds(5);
/// A change that has waited this long for another client may be waiting in a cycle.
constexpr Nanos blocked_after = std::chrono::seconds(5);

struct SessionSlot final : Slot {
  std::uint64_t number = 0;
};

std::string log_entry(const Record& record) {
  constexpr std::size_t usual_bytes = 320;
  std::string bytes;
  bytes.reserve(usual_bytes);
  encoding::Encoder{bytes}(record);
  return bytes;
}

}  // namespace

RecordTable::RecordTable(Xlator& owner, const LocalNames& names, const Log& log)
    : owner_(owner),
      names_(names),
      log_(log),
      coverage_(owner, [this](const Record& entry) { file_.add(log_entry(entry)); }) {}

// --- The log ------------------------------------------------------------------------------------

Result<Void> RecordTable::load(const std::string& brick_directory) {
  TRY(const std::string epoch, names_.cache_epoch());
  const std::string path =
      fmt::format("{}/.glusterfs/unlink/{}", brick_directory, held_files::log_prefix);
  const Result<Void> loaded = read_log(path, epoch);
  if (loaded) return Void{};
  log_.warning("cannot use {}*: {}; the other bricks decide the changes that were under way", path,
               describe(loaded.error()));
  while (!pending_.empty()) finish(RecordPtr(pending_.begin()->second));
  records_.clear();
  coverage_.interrupt();
  file_.start_anew(owner_.lane().random() | 1);
  // A brick on a read-only file system still serves reads. Each change repeats the attempt.
  if (const Result<Void> removed = file_.flush(); !removed)
    log_.error("the brick rejects changes of names: {}", describe(removed.error()));
  return Void{};
}

Result<Void> RecordTable::read_log(const std::string& path, const std::string& cache_epoch) {
  TRY(const RecordLog::Entries entries, file_.open(path, cache_epoch, owner_.lane().random() | 1));
  for (const std::string& entry : entries) {
    std::optional<Record> record = decode<Record>(entry);
    if (!record) return fail(Errno::inval, owner_.name(), "a record has an unknown format");
    if (!coverage_.load(*record)) store(std::make_shared<Record>(*std::move(record)));
  }
  // A brick that has served before may have been in the middle of a change without a record.
  if (file_.is_first())
    coverage_.resume_if_healed();
  else if (!coverage_.is_complete())
    coverage_.interrupt();
  for (const RecordPtr& record : pending_ | std::views::values) {
    reached("name records: a brick starts with a pending record");
    TRY(record->is_done, names_.shows(record->undo->effect));
    TRY_VOID(hold_file(*record));
  }
  return file_.flush();
}

RecordLog::Entries RecordTable::snapshot() const {
  RecordLog::Entries entries = {log_entry(coverage_.entry())};
  for (const RecordPtr& record : records_ | std::views::values)
    entries.push_back(log_entry(*record));
  return entries;
}

/// Call this after each change of a record.
void RecordTable::store(const RecordPtr& record) {
  const ChangeId id = record->change.id;
  file_.add(log_entry(*record));
  if (record->undo)
    pending_[id] = record;
  else
    pending_.erase(id);
  if (record->is_obsolete())
    records_.erase(id);
  else
    records_[id] = record;
}

// --- Sessions -----------------------------------------------------------------------------------

std::uint64_t RecordTable::number_of(Client* client) const {
  const auto* slot = client != nullptr ? client->slots().get<SessionSlot>(owner_.index()) : nullptr;
  return slot != nullptr ? slot->number : 0;
}

Session RecordTable::session_of(const ClientPtr& client) {
  std::uint64_t& number = client->slots().get_or_make<SessionSlot>(owner_.index()).number;
  if (number == 0) {
    number = owner_.lane().random() | 1;
    peers_[number].client = client;
  }
  if (ClientLink* link = ClientLink::of(client)) link->may_own_changes |= !link->is_read_only;
  return {.log = file_.id(), .number = number};
}

void RecordTable::end_session(Client& client) {
  peers_.erase(number_of(&client));
  changed.notify_all();
}

/// The log's ID alone does not identify the session, because a brick can be a copy of another one.
ClientPtr RecordTable::owner_of(const Change& change) const {
  const auto session = std::ranges::find_if(change.sessions, [&](const Session& one) {
    return one.log == file_.id() && peers_.contains(one.number);
  });
  const auto peer = session == change.sessions.end() ? peers_.end() : peers_.find(session->number);
  const bool is_at_work = peer != peers_.end() && change.sequence >= peer->second.ended_below;
  return is_at_work ? peer->second.client : ClientPtr();
}

bool RecordTable::is_in_progress(const Record& record) const {
  if (!record.undo) return false;
  if (record.outcome != Outcome::undecided || record.is_rolling_back)
    return record.is_running() || record.is_rolling_back;
  const ClientPtr owner = owner_of(record.change);
  ClientLink* link = ClientLink::of(owner);
  if (link == nullptr) return static_cast<bool>(owner);
  // A ping can also be late because it is queued behind replies, so a repeated change gets longer.
  const std::uint64_t doublings = std::min<std::uint64_t>(record.change.id >> repeats_shift, 3);
  return link->probe() < silence_max * (1 << doublings);
}

bool RecordTable::may_decide(const ClientPtr& client, const Change& change) const {
  const ClientLink* link = ClientLink::of(client);
  if (link == nullptr || !link->is_read_only) return true;
  return std::ranges::any_of(change.sessions, [&](const Session& one) {
    return one.log == file_.id() && one.number == number_of(client.get());
  });
}

std::vector<Change> RecordTable::without_owner() const {
  constexpr std::size_t changes_max = 1024;
  std::vector<Change> changes;
  for (const RecordPtr& record : pending_ | std::views::values)
    if (changes.size() < changes_max && is_stranded(*record)) changes.push_back(record->change);
  for (const RecordPtr& record : records_ | std::views::values)
    if (changes.size() < changes_max && !record->undo && !owner_of(record->change))
      changes.push_back(record->change);
  return changes;
}

std::vector<Progress> RecordTable::progress() const {
  std::vector<Progress> all;
  for (const auto& [id, record] : pending_) {
    const ClientLink* link = ClientLink::of(owner_of(record->change));
    all.push_back({.id = id,
                   .is_done = record->is_done,
                   .is_blocked = link != nullptr && record->is_running() &&
                                 link->time_waited(*record->runner) > blocked_after,
                   .waiters = {record->waiters.begin(), record->waiters.end()}});
  }
  return all;
}

bool RecordTable::has_promise() const {
  return std::ranges::any_of(records_, [](const auto& one) { return one.second->promised != 0; });
}

// --- The change ---------------------------------------------------------------------------------

Result<Void> RecordTable::hold_file(Record& record) {
  if (!record.undo->removes_file()) return Void{};
  record.held = owner_.inodes().intern(record.undo->effect.before);
  return names_.control_held(held_files::hold_ipc, record.held->gfid());
}

Result<RecordPtr> RecordTable::begin(const ClientPtr& client, Change change, Undo undo) {
  if (records_.contains(change.id) || !client || owner_of(change) != client) return RecordPtr();
  auto record = std::make_shared<Record>(
      Record{.change = std::move(change), .undo = std::move(undo), .runner = &this_fiber::get()});
  store(record);
  Result<Void> ready = hold_file(*record);
  if (ready) ready = file_.flush();
  if (ready) return record;
  end(record, false);
  return std::unexpected(ready.error());
}

bool RecordTable::end(const RecordPtr& record, bool has_changed) {
  record->runner = nullptr;
  // With a promise, this brick has answered that it has not carried out the change.
  record->is_done = has_changed && record->promised == 0;
  if (!has_changed)
    finish(record);
  else if (!record->is_done)
    roll_back(record);
  else if (record->outcome != Outcome::undecided)
    learn({record->change.id, record->outcome});
  return record->is_done;
}

Result<Void> RecordTable::save_attributes(const Gfid& object) {
  const auto found = std::ranges::find_if(pending_, [&](const auto& one) {
    return one.second->undo->directory && one.second->undo->effect.before == object;
  });
  if (found == pending_.end()) return Void{};
  const RecordPtr record = found->second;
  const Effect removal{.name = record->undo->effect.name};
  const std::lock_guard lock(saving_);
  TRY(Undo now, names_.prepare_undo(removal));
  if (now.effect.before != object || record->is_rolling_back)
    return fail(Errno::stale, owner_.name(), "the directory has been removed meanwhile");
  if (!record->undo) return Void{};
  record->undo->directory = std::move(now.directory);
  store(record);
  return file_.flush();
}

Result<Void> RecordTable::save_mode(const Gfid& file, std::uint32_t mode) {
  const auto found = std::ranges::find_if(pending_, [&](const auto& one) {
    return one.second->undo->deleted_mode && one.second->undo->effect.before == file;
  });
  if (found == pending_.end()) return Void{};
  const RecordPtr record = found->second;
  record->undo->deleted_mode = mode;
  store(record);
  return file_.flush();
}

// --- The outcome --------------------------------------------------------------------------------

Result<Answer> RecordTable::answer(const ClientPtr& client, const Proposal& proposal) {
  const auto& [change, vote] = proposal;
  const auto known = records_.find(change.id);
  const RecordPtr record =
      known != records_.end() ? known->second : std::make_shared<Record>(Record{.change = change});
  if (!may_decide(client, record->change))
    return fail(Errno::perm, owner_.name(), "a read-only client may decide only its own changes");
  const bool is_vote = vote.outcome != Outcome::undecided;
  // A vote needs its own promise, or an owner at work. Its record may have been removed otherwise.
  const bool is_valid = vote.ballot == owner_ballot
                            ? owner_of(change) == client && record->promised <= owner_ballot
                        : is_vote ? vote.ballot == record->promised
                                  : vote.ballot > record->promised;
  if (is_valid && vote.ballot != 0 && record->outcome == Outcome::undecided) {
    record->promised = vote.ballot;
    if (is_vote) record->vote = vote;
    store(record);
  }
  Answer reply{.log = file_.id(),
               .promised = record->promised,
               .vote = record->vote,
               .outcome = record->outcome,
               .is_needed = record->undo || owner_of(change)};
  if (record->is_done && record->undo) reply.done = record->undo->effect;
  TRY_VOID(file_.flush());
  return reply;
}

void RecordTable::learn(const Decision& decision) {
  const auto known = records_.find(decision.id);
  if (known == records_.end() || decision.outcome == Outcome::undecided) return;
  const RecordPtr record = known->second;
  const bool is_new = record->outcome == Outcome::undecided;
  if (is_new) record->outcome = decision.outcome;
  if (is_new && decision.outcome == Outcome::abandoned) coverage_.interrupt();
  const bool is_due = record->undo && !record->is_running() && !record->is_rolling_back;
  if (is_due && record->is_done && record->outcome != Outcome::aborted) return finish(record);
  if (is_new) store(record);
  if (is_due) roll_back(record);
}

void RecordTable::learn_from(const ClientPtr& client, const std::vector<Decision>& decisions) {
  for (const Decision& decision : decisions)
    if (const auto known = records_.find(decision.id);
        known != records_.end() && may_decide(client, known->second->change))
      learn(decision);
}

/// After a failure the record stays pending, and the next client that meets it causes a retry.
void RecordTable::roll_back(const RecordPtr& record) {
  invariant(!record->is_done || record->outcome == Outcome::aborted,
            "a change that a brick has confirmed is rolled back only after an abort");
  const Shield shield;
  record->is_rolling_back = true;
  Result<Void> undone = file_.flush();
  if (undone) undone = names_.roll_back(*record->undo, owner_of(record->change));
  record->is_rolling_back = record->is_done = false;
  ++rollbacks_;
  if (undone) return finish(record);
  const Name& name = record->undo->effect.name;
  log_.warning("cannot roll back a change of <gfid:{}>/{}: {}; the other bricks serve that name",
               name.directory.text(), name.name, describe(undone.error()));
}

void RecordTable::finish(const RecordPtr& record) {
  record->undo.reset();
  record->waiters.clear();
  store(record);
  changed.notify_all();
  const InodePtr file = std::exchange(record->held, {});
  // The rollback of another change may still give the file a name.
  if (!file ||
      std::ranges::any_of(pending_, [&](const auto& other) { return other.second->held == file; }))
    return;
  if (const auto released = names_.control_held(held_files::release_ipc, file->gfid()); !released)
    log_.warning("cannot free <gfid:{}>: {}; the next start of the brick does that",
                 file->gfid().text(), describe(released.error()));
}

Result<Void> RecordTable::receive(const ClientPtr& client, const Notice& notice) {
  learn_from(client, notice.decided);
  for (const ChangeId id : notice.obsolete)
    if (records_.contains(id) && !pending_.contains(id) &&
        may_decide(client, records_.at(id)->change))
      store(std::make_shared<Record>(Record{.change = {.id = id}}));
  if (const auto peer = peers_.find(number_of(client.get())); peer != peers_.end())
    peer->second.ended_below = std::max(peer->second.ended_below, notice.ended_below);
  changed.notify_all();
  return file_.flush();
}

}  // namespace ashlar::name_votes
