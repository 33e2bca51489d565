// features/name-records: records changes of names, and keeps clients from seeing or building on a
// change whose outcome is not decided. See README.md.
#include <sys/stat.h>

#include <algorithm>
#include <ranges>

#include "core/runtime/reached.h"
#include "protocol/brick/client_link.h"
#include "protocol/brick/held_files.h"
#include "protocol/compound/atomic_put.h"
#include "protocol/fops/gone.h"
#include "protocol/names/name_votes.h"
#include "protocol/names/record_coverage.h"
#include "protocol/previous_release.h"
#include "xlators/features/name-records/record_table.h"
#include "xlators/features/name-records/snapshot_hold.h"

namespace ashlar::name_votes {
namespace {

/// How long a request waits for a change that is in progress, before its client looks for a
/// deadlock.
constexpr Nanos usual_wait = std::chrono::seconds(5);
/// The same for a change that waits for one with a lower ID. Two changes that reach the bricks in
/// different orders wait for each other, and every such cycle has a wait of this kind.
constexpr Nanos short_wait = std::chrono::milliseconds(50);
/// Both waits double, but stay well below the frame timeout.
constexpr Nanos wait_max = std::chrono::minutes(10);
/// How often a waiting request checks that its own client and the owners are still there.
constexpr Nanos check_interval = std::chrono::milliseconds(250);

/// A request that may have to wait for outcomes.
struct Request {
  Call& call;
  std::uint64_t rejections = 0;  ///< See rejections_key.
  ChangeId change = 0;           ///< Its ID, if it is a recorded change.
  /// Heal moves a directory without the lock of its old name. If it overtook a running change of
  /// that name, the brick would take the move for the effect of that change, and roll it back.
  bool awaits_running = false;
};

/// A listing of a busy directory ends only if it outlasts the changes that it has met, so the wait
/// doubles with each rejection. It also doubles with each repetition of the awaited change, so
/// that a change which has had to give way is disturbed less often.
Nanos timeout_for(const Request& request, const Record& awaited) {
  constexpr std::uint64_t doublings_max = 14;
  const bool may_overtake = awaited.change.id < request.change && !awaited.is_being_decided();
  const std::uint64_t doublings =
      std::min(request.rejections, doublings_max) + (awaited.change.id >> repeats_shift);
  return std::min(
      (may_overtake ? short_wait : usual_wait) * (1 << std::min(doublings, doublings_max)),
      wait_max);
}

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

/// The permissions that a request gives to its object, if it sets any. Those of an ACL count as 0.
template <class F>
std::optional<std::uint32_t> mode_set_by(const F& op) {
  if constexpr (AnyOf<F, Setattr, Fsetattr>)
    if (op.valid & setattr_valid::mode) return op.stbuf.mode;
  if constexpr (AnyOf<F, Setxattr, Fsetxattr>)
    if (op.dict.contains(keys::acl_access)) return 0;
  return std::nullopt;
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
    bool has_trash = false;
    static constexpr auto keys =
        std::tuple{key("directory", &Options::directory, "The directory of the brick"),
                   key("trash", &Options::has_trash, "The brick keeps deleted files in its trash")};
  };
  NameRecords(Setup setup, Options options)
      : EveryFopXlator(std::move(setup)), options_(std::move(options)) {}

  Result<Void> init() override {
    TRY_VOID(table_.load(options_.directory));
    if (options_.has_trash) table_.coverage().interrupt();
    return names_.control_held(held_files::purge_ipc);
  }
  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(const Options fresh, load_options<Options>(map, name()));
    if (options_.has_trash || fresh.has_trash) table_.coverage().interrupt();
    options_.has_trash = fresh.has_trash;
    return Void{};
  }
  void client_gone(Client& client) override {
    table_.end_session(client);
    glusterfs_clients_.erase(&client);
  }
  void dump(StateDump& out) const override {
    out.section("xlator.features.name-records." + name());
    out.value("records", table_.size());
    out.value("pending", table_.pending().size());
    out.value("rollbacks", table_.rollbacks());
    out.value("coverage_is_complete", table_.coverage().is_complete() ? 1 : 0);
  }

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if constexpr (std::same_as<F, Ipc>) {
      if (op.op == older_clients_ipc) return list_glusterfs_clients();
      if (op.op == open_records_ipc) return list_open_records();
      if (op.op == capture::control_ipc) return Ipc::Reply{.xdata = snapshot_.answer(op.xdata)};
    }
    if (!call.client) return next(call, op);
    take_decisions(call, op.xdata);
    const auto rejections =
        static_cast<std::uint64_t>(op.xdata.get_int(rejections_key).value_or(0));
    op.xdata.erase(rejections_key);
    const Request request{call, rejections};
    // The trash mirrors the path of a file. It could otherwise take the name to which a rollback
    // must return one of its directories, or mirror a path that the other bricks never have.
    if (AnyOf<F, Unlink, Truncate, Ftruncate> && options_.has_trash)
      TRY_VOID(await(request, Access::to_object, [](const Undo& undo, bool has_owner) {
        return !has_owner && undo.moves_directory;
      }));
    if constexpr (EntryWriteOrPut<F>)
      return change(request, op);
    else if constexpr (AnyOf<F, Readdir, Readdirp>)
      return list(request, op);
    else if constexpr (AnyOf<F, Setattr, Fsetattr, Setxattr, Fsetxattr, Removexattr, Fremovexattr,
                             Xattrop, Fxattrop>)
      return change_attributes(request, op);
    else
      return serve(request, op);
  }

 private:
  /// Selects pending records. `has_owner` says that the owner is expected to decide soon.
  using Selector = std::function<bool(const Undo&, bool has_owner)>;
  /// Whether a client that knows nothing of records could repair or change the names.
  enum class Access : std::uint8_t { to_object, to_names };

  Ipc::Reply list_glusterfs_clients() const;
  Ipc::Reply list_open_records();
  void review_coverage();
  void take_decisions(const Call& call, Dict& xdata);
  Result<std::vector<RecordPtr>> select(const Request& request, const Selector& selects);
  Result<Void> wait_for(const Request& request, const std::vector<RecordPtr>& records);
  Result<Void> await(const Request& request, Access access, const Selector& selects);
  Result<Void> confirm(const Request& request, Access access, std::uint64_t rollbacks_before,
                       const Selector& selects);
  std::unexpected<Error> reject(const Request& request, const std::vector<RecordPtr>& records);
  void request_decision();
  std::unexpected<Error> undecided(const std::vector<Change>& changes) const;
  std::unexpected<Error> in_progress(const Request& request,
                                     const std::vector<Change>& changes) const;
  std::unexpected<Error> too_late() const;
  Result<RecordPtr> admit(Request request, Dict& xdata, const Effect& effect);

  template <class F>
  Result<typename F::Reply> change(const Request& request, F& op);
  template <class F>
  Result<typename F::Reply> change_attributes(const Request& request, F& op);
  template <class F>
  Result<Readdir::Reply> list(const Request& request, F& op);
  template <class F>
  Result<typename F::Reply> serve(const Request& request, F& op);
  Result<Lookup::Reply> serve(const Request& request, Lookup& op);
  Result<Ipc::Reply> serve(const Request& request, Ipc& op);

  Options options_;
  /// The clients that have looked something up without a session.
  std::map<Client*, ClientPtr> glusterfs_clients_;
  std::uint64_t attribute_changes_ = 0;
  const LocalNames names_{*this};
  RecordTable table_{*this, names_, log_};
  SnapshotHold snapshot_{table_, [this] { request_decision(); }};
};

Ipc::Reply NameRecords::list_glusterfs_clients() const {
  constexpr std::size_t clients_max = 10;
  std::vector<std::string> ids;
  for (const ClientPtr& client : glusterfs_clients_ | std::views::values)
    if (ids.size() < clients_max && !table_.has_session(client)) ids.emplace_back(client->uid());
  Ipc::Reply reply;
  reply.xdata.set_bytes(message_key, encode(ids));
  return reply;
}

Ipc::Reply NameRecords::list_open_records() {
  OpenRecords open{.has_promise = table_.has_promise(), .pending = {}};
  std::ranges::copy(table_.pending() | std::views::keys, std::back_inserter(open.pending));
  if (!table_.without_owner().empty()) request_decision();
  Ipc::Reply reply;
  reply.xdata.set_bytes(message_key, encode(open));
  return reply;
}

/// The trash and the clients of GlusterFS can make a change without a record at any time. Suspends.
void NameRecords::review_coverage() {
  const auto has_session = [&](const auto& one) { return table_.has_session(one.second); };
  if (options_.has_trash || !std::ranges::all_of(glusterfs_clients_, has_session)) return;
  table_.coverage().resume_if_healed();
  (void)table_.flush();  // without the entry, a restart only ends the coverage again
}

void NameRecords::take_decisions(const Call& call, Dict& xdata) {
  const auto decisions = find<std::vector<Decision>>(xdata, decided_key);
  if (!xdata.erase(decided_key) || !decisions) return;
  table_.session_of(call.client);
  table_.learn_from(call.client, *decisions);
}

// --- Waiting for outcomes -----------------------------------------------------------------------

/// A running change counts only once it has taken effect. Until then it may be waiting for a lock
/// or a delegation of the very client that asks. May suspend.
Result<std::vector<RecordPtr>> NameRecords::select(const Request& request,
                                                   const Selector& selects) {
  std::vector<RecordPtr> matching, effective;
  for (const RecordPtr& record : table_.pending() | std::views::values)
    if (selects(*record->undo, static_cast<bool>(table_.owner_of(record->change))))
      matching.push_back(record);
  for (const RecordPtr& record : matching) {
    const bool may_pass = record->is_running() && !request.awaits_running;
    TRY(const bool counts,
        may_pass ? names_.shows(Effect(record->undo->effect)) : Result<bool>(true));
    if (counts) effective.push_back(record);
  }
  return effective;
}

/// Waits while any of the records is in progress, but no longer than timeout_for() allows.
/// errors  busy: too many requests of the client are waiting · notconn
Result<Void> NameRecords::wait_for(const Request& request, const std::vector<RecordPtr>& records) {
  const Nanos began = lane().now();
  if (request.change != 0)
    for (const RecordPtr& record : records)
      if (record->undo) record->waiters.insert(request.change);
  for (MessageWait waiting(request.call.client);;) {
    Nanos end = never;
    for (const RecordPtr& record : records)
      if (table_.is_in_progress(*record))
        end = std::min(end, began + timeout_for(request, *record));
    if (end == never || end <= lane().now()) return Void{};
    if (!waiting.begin() && table_.has_session(request.call.client))
      return in_progress(request, {});
    // The server ends the deadlines of a lost client's requests, and then waits for them.
    if (request.call.deadline <= lane().now() ||
        table_.changed.wait(std::min(end, lane().now() + check_interval)) == Wake::canceled)
      return raise(Errno::notconn, "the client no longer waits for the request");
  }
}

/// Waits until the records that are selected now are no longer pending.
/// errors  busy: see undecided_key
Result<Void> NameRecords::await(const Request& request, Access access, const Selector& selects) {
  if (table_.pending().empty()) return Void{};
  TRY(std::vector<RecordPtr> left, select(request, selects));
  TRY_VOID(wait_for(request, left));
  std::erase_if(left, [](const RecordPtr& record) { return !record->undo; });
  if (left.empty()) return Void{};
  if (table_.has_session(request.call.client)) return reject(request, left);
  if (access == Access::to_object) return Void{};
  reached("name records: a client of GlusterFS ends the record of a change");
  for (const RecordPtr& record : left) table_.learn({record->change.id, Outcome::abandoned});
  return table_.flush();
}

/// As await(), for a reply that is complete. It may show a change that has been rolled back since.
Result<Void> NameRecords::confirm(const Request& request, Access access,
                                  std::uint64_t rollbacks_before, const Selector& selects) {
  TRY_VOID(await(request, access, selects));
  if (table_.rollbacks() != rollbacks_before && table_.has_session(request.call.client))
    return undecided({});
  return Void{};
}

/// Asks the client to decide those of the pending records that are stranded. If there are none, it
/// is to look for a deadlock.
std::unexpected<Error> NameRecords::reject(const Request& request,
                                           const std::vector<RecordPtr>& records) {
  std::vector<Change> stranded, others;
  for (const RecordPtr& record : records) {
    const bool is_stranded = table_.is_stranded(*record);
    (is_stranded ? stranded : others).push_back(record->change);
    if (!is_stranded || record->outcome != Outcome::undecided || !table_.owner_of(record->change))
      continue;
    reached("name records: a request stops waiting for a silent owner");
    const Name& name = record->undo->effect.name;
    log_.info("a request stops waiting for the silent client that is changing <gfid:{}>/{}",
              name.directory.text(), name.name);
  }
  if (stranded.empty()) return in_progress(request, others);
  if (const ClientLink* link = ClientLink::of(request.call.client); link && link->is_read_only)
    request_decision();
  return undecided(stranded);
}

void NameRecords::request_decision() {
  reached("name records: a brick asks the daemon to decide a change");
  CacheInvalidation event;
  event.xdata.set_int(decision_due_key, 1);
  notify_parents(event);
}

std::unexpected<Error> NameRecords::undecided(const std::vector<Change>& changes) const {
  auto refusal = raise(Errno::busy, "the outcome of a change of names is not decided yet");
  refusal.error().xdata.set_bytes(undecided_key, encode(changes));
  return refusal;
}

std::unexpected<Error> NameRecords::in_progress(const Request& request,
                                                const std::vector<Change>& changes) const {
  auto refusal = undecided(changes);
  refusal.error().xdata.set_bytes(in_progress_key, encode(request.change));
  return refusal;
}

std::unexpected<Error> NameRecords::too_late() const {
  auto refusal = raise(Errno::again, "another client has begun to decide this change of names");
  refusal.error().xdata.set_int(verdict_key, 0);
  return refusal;
}

// --- Changes ------------------------------------------------------------------------------------

/// Waits for the changes on which this one depends, and records it. Returns null if the request
/// asks for no record, or cannot change a name.
Result<RecordPtr> NameRecords::admit(Request request, Dict& xdata, const Effect& effect) {
  std::optional<Change> wanted = find<Change>(xdata, change_key);
  if (xdata.erase(change_key) && !wanted) return raise(Errno::inval, "the change is malformed");
  if (wanted) request.change = wanted->id;
  request.awaits_running = !wanted && effect.source && request.call.pid == pids::self_heal;
  Result<Undo> undo = Undo{.effect = effect};
  for (;;) {
    const std::uint64_t rollbacks = table_.rollbacks();
    if (wanted || !table_.pending().empty()) undo = names_.prepare_undo(effect);
    // Heal removes objects without a gfid, which a lookup rejects.
    if (!undo && !wanted) undo = Undo{.effect = effect};
    if (!undo) return std::unexpected(undo.error());
    TRY_VOID(confirm(request, Access::to_names, rollbacks,
                     [&](const Undo& earlier, bool) { return depends_on(*undo, earlier); }));
    if (!wanted || !snapshot_.holds(wanted->id)) break;
    // The snapshot waits for the outcomes of earlier changes, which may follow on this connection.
    MessageWait waiting(request.call.client);
    if (!waiting.begin()) return in_progress(request, {});
    snapshot_.await_release(wanted->id);
  }
  // Ashlar's heal only gives a brick what the others have, and leaves the blame until it is done.
  if (!wanted &&
      (request.call.pid != pids::self_heal || !table_.has_session(request.call.client))) {
    reached("name records: a client changes names without a record");
    table_.coverage().interrupt();
  }
  if (!wanted || undo->effect.before == undo->effect.after) {
    TRY_VOID(table_.flush());  // a start must not take an earlier record for pending
    return RecordPtr();
  }
  TRY(RecordPtr record, table_.begin(request.call.client, *std::move(wanted), *std::move(undo)));
  if (!record) return too_late();
  return record;
}

template <class F>
Result<typename F::Reply> NameRecords::change(const Request& request, F& op) {
  Call& call = request.call;
  const std::uint64_t changes_before = attribute_changes_;
  TRY(const RecordPtr record, admit(request, op.xdata, requested_effect(op)));
  if (!record) return next(call, op);
  const Effect& effect = record->undo->effect;
  if (AnyOf<F, Create, Mknod, Mkdir, Symlink> && effect.before.is_null())
    op.xdata.set_gfid(replace_condition::key, Gfid::null());
  const auto save_again = [&]() -> Result<Void> {
    if (!record->undo->deleted_mode) return table_.save_attributes(effect.before);
    TRY(const Iatt file, names_.look_up(effect.name));
    return table_.save_mode(file.gfid, file.mode);
  };
  const Result<Void> saved = attribute_changes_ == changes_before ? Void{} : save_again();
  Result<typename F::Reply> reply = saved ? next(call, op) : std::unexpected(saved.error());
  // A fop can fail after its change, and a CREATE can succeed by opening the existing file.
  const bool is_certain = reply && (effect.created_type == 0 || effect.before.is_null());
  const bool has_changed = is_certain || names_.shows(effect).value_or(true);
  const bool is_done = table_.end(record, has_changed);
  if (has_changed && !is_done) return too_late();
  if (is_done) (reply ? reply->xdata : reply.error().xdata).set_int(verdict_key, 1);
  return reply;
}

template <class F>
Result<typename F::Reply> NameRecords::change_attributes(const Request& request, F& op) {
  const Inode* inode = target_inode(op);
  const Gfid object = inode != nullptr ? inode->gfid() : Gfid::null();
  const bool may_be_directory = inode != nullptr && inode->type() != S_IFREG;
  const std::optional<std::uint32_t> mode = mode_set_by(op);
  Result<typename F::Reply> reply = serve(request, op);
  ++attribute_changes_;
  if (reply && mode) TRY_VOID(table_.save_mode(object, *mode));
  if (reply) TRY_VOID(table_.save_attributes(object));
  // A start would take a removal that has ended for pending, and restore the old attributes.
  if (reply && may_be_directory) TRY_VOID(table_.flush());
  return reply;
}

// --- Other requests -----------------------------------------------------------------------------

/// The lookup of a directory precedes its listing, which one brick serves, and its heal, which goes
/// by the blame that an outcome can still change. It therefore awaits the changes within it too.
Result<Lookup::Reply> NameRecords::serve(const Request& request, Lookup& op) {
  Call& call = request.call;
  // The outcome may be waiting for the lagging brick that this lookup lets its client leave.
  if (op.xdata.contains(lag::reads_counters) || op.xdata.erase(undecided_key))
    return next(call, op);
  const std::optional<Name> wanted =
      op.loc.is_named() ? std::optional(name_of(op.loc)) : std::nullopt;
  const Access access = wanted ? Access::to_names : Access::to_object;
  Gfid object = wanted ? Gfid::null() : op.loc.gfid();
  const bool knows_records = table_.has_session(call.client);
  if (!knows_records) glusterfs_clients_.try_emplace(call.client.get(), call.client);
  const Selector is_shown = [&](const Undo& undo, bool has_owner) {
    return undo.has_object(object) ||
           (wanted && (undo.has_name(*wanted) || undo.effect.before == wanted->directory)) ||
           (knows_records && undo.is_within(object) && (!has_owner || call.pid == pids::self_heal));
  };
  TRY_VOID(await(request, access, is_shown));
  const std::uint64_t rollbacks = table_.rollbacks();
  Result<Lookup::Reply> reply = next(call, op);
  if (reply) object = reply->stat.gfid;
  TRY_VOID(confirm(request, access, rollbacks, is_shown));
  return reply;
}

/// A busy directory always has pending changes, so the brick lists it first and waits afterwards.
template <class F>
Result<Readdir::Reply> NameRecords::list(const Request& request, F& op) {
  Call& call = request.call;
  if (!op.fd) return next(call, op);
  const Gfid directory = op.fd->gfid();
  TRY_VOID(await(request, Access::to_names, [&](const Undo& undo, bool has_owner) {
    return !has_owner && undo.is_within(directory);
  }));
  const std::uint64_t rollbacks = table_.rollbacks();
  Result<Readdir::Reply> reply = next(call, op);
  TRY_VOID(confirm(request, Access::to_names, rollbacks, [&](const Undo& undo, bool) {
    const auto is_changed = [&](const DirEntry& entry) { return undo.has_object(entry.stat.gfid); };
    return undo.is_within(directory) || undo.effect.before == directory ||
           (reply && std::ranges::any_of(reply->entries, is_changed));
  }));
  return reply;
}

template <class F>
Result<typename F::Reply> NameRecords::serve(const Request& request, F& op) {
  Call& call = request.call;
  const Inode* inode = target_inode(op);
  if (inode == nullptr || table_.pending().empty()) return next(call, op);
  const Gfid object = inode->gfid();
  // An anonymous descriptor reaches a held file, whose removal may have been acknowledged.
  if constexpr (AnyOf<F, Read, Write, Ftruncate, Fallocate, Discard, Zerofill, Seek, Fstat>)
    if (op.fd->is_anonymous())
      TRY_VOID(await(request, Access::to_object,
                     [&](const Undo& undo, bool) { return undo.effect.before == object; }));
  const std::uint64_t rollbacks = table_.rollbacks();
  Result<typename F::Reply> reply = next(call, op);
  if (is_gone(reply))
    TRY_VOID(confirm(request, Access::to_object, rollbacks, [&](const Undo& undo, bool has_owner) {
      return !has_owner && undo.effect.before == object;
    }));
  return reply;
}

Result<Ipc::Reply> NameRecords::serve(const Request& request, Ipc& op) {
  Call& call = request.call;
  Ipc::Reply reply;
  if (op.op == hello_ipc) {
    reply.xdata.set_bytes(message_key, encode(table_.session_of(call.client)));
    reply.xdata.set_int(previous_release::names_with_trash, 1);
  } else if (op.op == list_ipc) {
    review_coverage();  // the self-heal daemon sends this request once a minute
    reply.xdata.set_bytes(message_key, encode(table_.without_owner()));
  } else if (op.op == coverage_ipc) {
    reply.xdata.set_bytes(message_key, encode(table_.coverage().is_complete()));
  } else if (op.op == progress_ipc) {
    reply.xdata.set_bytes(message_key, encode(table_.progress()));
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
