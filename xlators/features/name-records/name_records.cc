// features/name-records: records changes of names, and keeps clients from seeing or building on a
// change whose outcome is not decided. See README.md.
#include <sys/stat.h>

#include <algorithm>
#include <ranges>

#include "core/reached.h"
#include "protocol/brick/held_files.h"
#include "protocol/cluster/lag.h"
#include "protocol/compound/atomic_put.h"
#include "protocol/fops/gone.h"
#include "xlators/features/name-records/record_table.h"
#include "xlators/features/name-records/snapshot_hold.h"

namespace ashlar::name_votes {
namespace {

/// How long a request waits for the owner of a change, before its own client decides that change.
constexpr Nanos owner_timeout = std::chrono::seconds(5);
/// The same for a change that waits for one with a lower ID. Two changes that reach the bricks in
/// different orders wait for each other, and every such cycle has a wait of this kind.
constexpr Nanos deadlock_timeout = std::chrono::milliseconds(50);

Name name_of(const Loc& loc) { return {loc.pargfid(), loc.name}; }

/// The part of the effect that the request states.
template <EntryWriteOrPut F>
Effect requested_effect(const F& op) {
  if constexpr (std::same_as<F, Rename>) {
    return {.name = name_of(op.to), .source = name_of(op.from)};
  } else if constexpr (std::same_as<F, Link>) {
    return {.name = name_of(op.to), .after = op.from.gfid()};
  } else if constexpr (AnyOf<F, Unlink, Rmdir>) {
    return {.name = name_of(op.loc)};
  } else {
    std::uint32_t type = std::same_as<F, Mkdir> ? S_IFDIR : S_IFREG;
    if constexpr (std::same_as<F, Symlink>) type = S_IFLNK;
    if constexpr (std::same_as<F, Mknod>)
      if ((op.mode & S_IFMT) != 0) type = op.mode & S_IFMT;
    return {.name = name_of(op.loc),
            .after = op.xdata.get_gfid(keys::gfid_req).value_or(Gfid::null()),
            .created_type = type};
  }
}

/// Whether `next` could succeed or fail because of `earlier`, or keep it from being rolled back.
bool depends_on(const Undo& next, const Undo& earlier) {
  const Effect& effect = next.effect;
  const auto uses = [&](const Name& name) {
    return earlier.has_name(name) || earlier.has_object(name.directory);
  };
  return uses(effect.name) || (effect.source && uses(*effect.source)) ||
         earlier.has_object(effect.before) || earlier.has_object(effect.after) ||
         earlier.is_within(effect.before) || (next.moves_directory && earlier.moves_directory);
}

}  // namespace

/// Place    brick graph, above every translator that waits for other clients.
/// Promise  no reply shows a change that is rolled back later, except to the owner of that change.
/// Cost     for a change, one lookup for each name and one write to the log.
class NameRecords final : public EveryFopXlator<NameRecords> {
 public:
  struct Options {
    std::string directory;
    static constexpr auto keys =
        std::tuple{key("directory", &Options::directory, "The directory of the brick")};
  };
  NameRecords(Setup setup, Options options)
      : EveryFopXlator(std::move(setup)), options_(std::move(options)) {}

  Result<Void> init() override {
    TRY_VOID(table_.load(options_.directory));
    return names_.control_held(held_files::purge_ipc);
  }
  void client_gone(Client& client) override {
    table_.end_session(client);
    older_clients_.erase(&client);
  }
  void dump(StateDump& out) const override {
    out.section("xlator.features.name-records." + name());
    out.value("records", table_.size());
    out.value("pending", table_.pending().size());
    out.value("rollbacks", table_.rollbacks());
  }

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if constexpr (std::same_as<F, Ipc>) {
      if (op.op == older_clients_ipc) return list_older_clients();
      if (op.op == capture::control_ipc) return Ipc::Reply{.xdata = snapshot_.answer(op.xdata)};
    }
    if (!call.client) return next(call, op);
    take_decisions(call, op.xdata);
    if constexpr (EntryWriteOrPut<F>)
      return change(call, op);
    else if constexpr (AnyOf<F, Readdir, Readdirp>)
      return list(call, op);
    else if constexpr (AnyOf<F, Setattr, Fsetattr, Setxattr, Fsetxattr, Removexattr, Fremovexattr,
                             Xattrop, Fxattrop>)
      return change_attributes(call, op);
    else
      return serve(call, op);
  }

 private:
  /// Selects pending records. `has_owner` says that the owner is expected to decide soon.
  using Selector = std::function<bool(const Undo&, bool has_owner)>;
  /// Whether a client that knows nothing of records could repair or change the names.
  enum class Access : std::uint8_t { to_object, to_names };

  Ipc::Reply list_older_clients() const;
  void take_decisions(const Call& call, Dict& xdata);
  Result<std::vector<RecordPtr>> select(const Selector& selects);
  Result<Void> await(const Call& call, Access access, const Selector& selects, ChangeId waiter = 0);
  Result<Void> confirm(const Call& call, Access access, std::uint64_t rollbacks_before,
                       const Selector& selects, ChangeId waiter = 0);
  std::unexpected<Error> undecided(const std::vector<Change>& changes) const;
  std::unexpected<Error> too_late() const;
  Result<RecordPtr> admit(const Call& call, Dict& xdata, const Effect& effect);

  template <class F>
  Result<typename F::Reply> change(Call& call, F& op);
  template <class F>
  Result<typename F::Reply> change_attributes(Call& call, F& op);
  template <class F>
  Result<Readdir::Reply> list(Call& call, F& op);
  template <class F>
  Result<typename F::Reply> serve(Call& call, F& op);
  Result<Lookup::Reply> serve(Call& call, Lookup& op);
  Result<Ipc::Reply> serve(Call& call, Ipc& op);

  const Options options_;
  /// The clients that have looked something up without a session.
  std::map<Client*, ClientPtr> older_clients_;
  std::uint64_t attribute_changes_ = 0;
  const LocalNames names_{*this};
  RecordTable table_{*this, names_, log_};
  SnapshotHold snapshot_{table_};
};

Ipc::Reply NameRecords::list_older_clients() const {
  constexpr std::size_t clients_max = 10;
  std::vector<std::string> ids;
  for (const ClientPtr& client : older_clients_ | std::views::values)
    if (ids.size() < clients_max && !table_.has_session(client)) ids.emplace_back(client->uid());
  Ipc::Reply reply;
  reply.xdata.set_bytes(message_key, encode(ids));
  return reply;
}

void NameRecords::take_decisions(const Call& call, Dict& xdata) {
  const auto decisions = find<std::vector<Decision>>(xdata, decided_key);
  if (!xdata.erase(decided_key) || !decisions) return;
  table_.session_of(call.client);
  for (const Decision& decision : *decisions) table_.learn(decision);
}

// --- Waiting for outcomes -----------------------------------------------------------------------

/// A running change counts only once it has taken effect. Until then it may be waiting for a lock
/// or a delegation of the very client that asks. May suspend.
Result<std::vector<RecordPtr>> NameRecords::select(const Selector& selects) {
  std::vector<RecordPtr> matching, effective;
  for (const RecordPtr& record : table_.pending() | std::views::values)
    if (selects(*record->undo, static_cast<bool>(table_.owner_of(record->change))))
      matching.push_back(record);
  for (const RecordPtr& record : matching) {
    TRY(const bool counts,
        record->is_running ? names_.shows(Effect(record->undo->effect)) : Result<bool>(true));
    if (counts) effective.push_back(record);
  }
  return effective;
}

/// Waits until the records that are selected now are no longer pending. `waiter` is the ID of
/// the request, if that is a recorded change.
/// errors  busy: see undecided_key
Result<Void> NameRecords::await(const Call& call, Access access, const Selector& selects,
                                ChangeId waiter) {
  if (table_.pending().empty()) return Void{};
  TRY(const std::vector<RecordPtr> records, select(selects));
  const auto is_worth_waiting = [this](const RecordPtr& record) {
    return record->undo && (record->is_rolling_back || table_.owner_of(record->change));
  };
  const auto is_over = [&] { return std::ranges::none_of(records, is_worth_waiting); };
  table_.changed.wait_until(is_over, lane().now() + deadlock_timeout);
  for (const RecordPtr& record : records)
    if (is_worth_waiting(record) && record->change.id < waiter && !record->is_being_decided()) {
      reached("name records: a change overtakes one with a lower ID");
      return undecided({record->change});
    }
  // The server ends the deadlines of a lost client's requests, and its session once they are over.
  for (const Nanos end = lane().now() + owner_timeout; !is_over() && lane().now() < end;)
    if (call.deadline <= lane().now() ||
        table_.changed.wait(lane().now() + deadlock_timeout) == Wake::canceled)
      return raise(Errno::notconn, "the client no longer waits for the request");
  std::vector<Change> left;
  for (const RecordPtr& record : records)
    if (record->undo) left.push_back(record->change);
  if (left.empty()) return Void{};
  if (const auto slow = std::ranges::find_if(records, is_worth_waiting); slow != records.end()) {
    reached("name records: a request stops waiting for a connected owner");
    const Name& name = (*slow)->undo->effect.name;
    log_.info("a request stops waiting for the client that is changing <gfid:{}>/{}",
              name.directory.text(), name.name);
  }
  if (table_.has_session(call.client)) return undecided(left);
  if (access == Access::to_object) return Void{};
  reached("name records: an older client ends the record of a change");
  for (const Change& one : left) table_.learn({one.id, Outcome::abandoned});
  return table_.flush();
}

/// As await(), for a reply that is complete. It may show a change that has been rolled back since.
Result<Void> NameRecords::confirm(const Call& call, Access access, std::uint64_t rollbacks_before,
                                  const Selector& selects, ChangeId waiter) {
  TRY_VOID(await(call, access, selects, waiter));
  if (table_.rollbacks() != rollbacks_before && table_.has_session(call.client))
    return undecided({});
  return Void{};
}

std::unexpected<Error> NameRecords::undecided(const std::vector<Change>& changes) const {
  auto refusal = raise(Errno::busy, "the outcome of a change of names is not decided yet");
  refusal.error().xdata.set_bytes(undecided_key, encode(changes));
  return refusal;
}

std::unexpected<Error> NameRecords::too_late() const {
  auto refusal = raise(Errno::again, "another client has begun to decide this change of names");
  refusal.error().xdata.set_int(change_key, 0);
  return refusal;
}

// --- Changes ------------------------------------------------------------------------------------

/// Waits for the changes on which this one depends, and records it. Returns null if the request
/// asks for no record, or cannot change a name.
Result<RecordPtr> NameRecords::admit(const Call& call, Dict& xdata, const Effect& effect) {
  std::optional<Change> wanted = find<Change>(xdata, change_key);
  if (xdata.erase(change_key) && !wanted) return raise(Errno::inval, "the change is malformed");
  Result<Undo> undo = Undo{.effect = effect};
  do {
    const std::uint64_t rollbacks = table_.rollbacks();
    if (wanted || !table_.pending().empty()) undo = names_.prepare_undo(effect);
    // Heal removes objects without a gfid, which a lookup rejects.
    if (!undo && !wanted) undo = Undo{.effect = effect};
    if (!undo) return std::unexpected(undo.error());
    TRY_VOID(confirm(
        call, Access::to_names, rollbacks,
        [&](const Undo& earlier, bool) { return depends_on(*undo, earlier); },
        wanted ? wanted->id : 0));
  } while (wanted && snapshot_.delays(wanted->id));
  if (!wanted || undo->effect.before == undo->effect.after) {
    TRY_VOID(table_.flush());  // a start must not take an earlier record for pending
    return RecordPtr();
  }
  TRY(RecordPtr record, table_.begin(call.client, *std::move(wanted), *std::move(undo)));
  if (!record) return too_late();
  return record;
}

template <class F>
Result<typename F::Reply> NameRecords::change(Call& call, F& op) {
  const std::uint64_t changes_before = attribute_changes_;
  TRY(const RecordPtr record, admit(call, op.xdata, requested_effect(op)));
  if (!record) return next(call, op);
  const Effect& effect = record->undo->effect;
  const Result<Void> saved =
      attribute_changes_ == changes_before ? Void{} : table_.save_attributes(effect.before);
  Result<typename F::Reply> reply = saved ? next(call, op) : std::unexpected(saved.error());
  // A fop can fail after its change, and a CREATE can succeed by opening the existing file.
  const bool is_certain = reply && (effect.created_type == 0 || effect.before.is_null());
  const bool has_changed = is_certain || names_.shows(effect).value_or(true);
  const bool is_done = table_.end(record, has_changed);
  if (has_changed && !is_done) return too_late();
  if (is_done) (reply ? reply->xdata : reply.error().xdata).set_int(change_key, 1);
  return reply;
}

template <class F>
Result<typename F::Reply> NameRecords::change_attributes(Call& call, F& op) {
  const Inode* inode = target_inode(op);
  const Gfid object = inode != nullptr ? inode->gfid() : Gfid::null();
  const bool may_be_directory = inode != nullptr && inode->type() != S_IFREG;
  Result<typename F::Reply> reply = serve(call, op);
  ++attribute_changes_;
  if (reply) TRY_VOID(table_.save_attributes(object));
  // A start would take a removal that has ended for pending, and restore the old attributes.
  if (reply && may_be_directory) TRY_VOID(table_.flush());
  return reply;
}

// --- Other requests -----------------------------------------------------------------------------

/// The lookup of a directory precedes its listing, which one brick serves, and its heal, which goes
/// by the blame that an outcome can still change. It therefore awaits the changes within it too.
Result<Lookup::Reply> NameRecords::serve(Call& call, Lookup& op) {
  // The outcome may be waiting for the lagging brick that this lookup lets its client leave.
  if (op.xdata.contains(lag::pending) || op.xdata.erase(undecided_key)) return next(call, op);
  const std::optional<Name> wanted =
      op.loc.is_named() ? std::optional(name_of(op.loc)) : std::nullopt;
  const Access access = wanted ? Access::to_names : Access::to_object;
  Gfid object = wanted ? Gfid::null() : op.loc.gfid();
  const bool knows_records = table_.has_session(call.client);
  if (!knows_records) older_clients_.try_emplace(call.client.get(), call.client);
  const Selector is_shown = [&](const Undo& undo, bool has_owner) {
    return undo.has_object(object) ||
           (wanted && (undo.has_name(*wanted) || undo.effect.before == wanted->directory)) ||
           (knows_records && undo.is_within(object) && (!has_owner || call.pid == pids::self_heal));
  };
  TRY_VOID(await(call, access, is_shown));
  const std::uint64_t rollbacks = table_.rollbacks();
  Result<Lookup::Reply> reply = next(call, op);
  if (reply) object = reply->stat.gfid;
  TRY_VOID(confirm(call, access, rollbacks, is_shown));
  return reply;
}

/// A busy directory always has pending changes, so the brick lists it first and waits afterwards.
template <class F>
Result<Readdir::Reply> NameRecords::list(Call& call, F& op) {
  if (!op.fd) return next(call, op);
  const Gfid directory = op.fd->gfid();
  TRY_VOID(await(call, Access::to_names, [&](const Undo& undo, bool has_owner) {
    return !has_owner && undo.is_within(directory);
  }));
  const std::uint64_t rollbacks = table_.rollbacks();
  Result<Readdir::Reply> reply = next(call, op);
  TRY_VOID(confirm(call, Access::to_names, rollbacks, [&](const Undo& undo, bool) {
    const auto is_changed = [&](const DirEntry& entry) { return undo.has_object(entry.stat.gfid); };
    return undo.is_within(directory) || undo.effect.before == directory ||
           (reply && std::ranges::any_of(reply->entries, is_changed));
  }));
  return reply;
}

template <class F>
Result<typename F::Reply> NameRecords::serve(Call& call, F& op) {
  const Inode* inode = target_inode(op);
  if (inode == nullptr || table_.pending().empty()) return next(call, op);
  const Gfid object = inode->gfid();
  // An anonymous descriptor reaches a held file, whose removal may have been acknowledged.
  if constexpr (AnyOf<F, Read, Write, Ftruncate, Fallocate, Discard, Zerofill, Seek, Fstat>)
    if (op.fd->is_anonymous())
      TRY_VOID(await(call, Access::to_object,
                     [&](const Undo& undo, bool) { return undo.effect.before == object; }));
  const std::uint64_t rollbacks = table_.rollbacks();
  Result<typename F::Reply> reply = next(call, op);
  if (is_gone(reply))
    TRY_VOID(confirm(call, Access::to_object, rollbacks, [&](const Undo& undo, bool has_owner) {
      return !has_owner && undo.effect.before == object;
    }));
  return reply;
}

Result<Ipc::Reply> NameRecords::serve(Call& call, Ipc& op) {
  Ipc::Reply reply;
  if (op.op == hello_ipc) {
    reply.xdata.set_bytes(message_key, encode(table_.session_of(call.client)));
  } else if (op.op == list_ipc) {
    reply.xdata.set_bytes(message_key, encode(table_.without_owner()));
  } else if (op.op == propose_ipc) {
    const std::optional<Proposal> proposal = find<Proposal>(op.xdata);
    if (!proposal) return raise(Errno::inval, "the proposal is malformed");
    TRY(const Answer answer, table_.answer(call.client, *proposal));
    reply.xdata.set_bytes(message_key, encode(answer));
  } else if (op.op == notify_ipc) {
    const std::optional<Notice> notice = find<Notice>(op.xdata);
    if (!notice) return raise(Errno::inval, "the notice is malformed");
    TRY_VOID(table_.receive(call.client, *notice));
  } else {
    return next(call, op);
  }
  return reply;
}

}  // namespace ashlar::name_votes

ASHLAR_XLATOR(ashlar::name_votes::NameRecords, "features/name-records")
