// The one template that decodes, checks, runs and answers every fop.
#include <array>

#include "protocol/all_groups.h"
#include "protocol/brick/ipc_requests.h"
#include "protocol/cluster/clones.h"
#include "protocol/cluster/generation.h"
#include "protocol/cluster/migration.h"
#include "protocol/cluster/thin_arbiter_link.h"
#include "protocol/compound/atomic_put.h"
#include "protocol/disperse/write_ranges.h"
#include "protocol/fops/blocking.h"
#include "protocol/fops/server_clock.h"
#include "protocol/local_file.h"
#include "protocol/monitoring/trace.h"
#include "protocol/previous_release.h"
#include "xlators/protocol/server/compound_steps.h"
#include "xlators/protocol/server/glusterfs_clients.h"
#include "xlators/protocol/server/library_requests.h"
#include "xlators/protocol/server/locked_objects.h"
#include "xlators/protocol/server/read_only_grant.h"
#include "xlators/protocol/server/rmdir_steps.h"
#include "xlators/protocol/server/server.h"
#include "xlators/protocol/server/subdirectory.h"

namespace ashlar::server {
namespace {

constexpr std::uint32_t proc_release = 41, proc_releasedir = 42, proc_compound = 49;
constexpr std::uint32_t procedures_max = 57;
/// So many delayed calls of a session leave room for others on their connection.
constexpr std::size_t uncounted_max = 512;
constexpr std::string_view clear_locks_prefix = "glusterfs.clrlk";
/// From this version on, clients always name the owner of a lock.
constexpr std::int64_t op_version_with_owners = 70000;

template <class F>
constexpr bool is_lock_fop = AnyOf<F, Lk, Inodelk, Finodelk, Entrylk, Fentrylk>;
/// Fops for which a request for the root means the client's sub-directory.
template <class F>
constexpr bool maps_root = !AnyOf<F, Open, Readlink, Read, Write, Fsync, Flush, Truncate, Ftruncate,
                                  Fallocate, Discard, Zerofill, Seek, CopyFileRange>;
template <class F>
constexpr bool acts_on_name = AnyOf<F, Mknod, Mkdir, Unlink, Rmdir, Symlink, Create, Put, Namelink>;

Errno check_named(const Loc& loc) {
  if (!loc.parent) return Errno::inval;
  if (loc.name.empty()) return Errno::noent;
  return loc.name.find('/') == std::string::npos ? Errno::ok : Errno::perm;
}

/// Checks that a decoded request names the inodes and names that its fop needs.
template <class F>
Errno check(const F& op) {
  if constexpr (std::same_as<F, Lookup>) {
    if (!op.loc.name.empty()) return check_named(op.loc);
    return op.loc.inode ? Errno::ok : Errno::inval;
  } else if constexpr (acts_on_name<F>) {
    return check_named(op.loc);
  } else if constexpr (std::same_as<F, Rename>) {
    const Errno from = check_named(op.from);
    return from == Errno::ok ? check_named(op.to) : from;
  } else if constexpr (std::same_as<F, Link>) {
    return op.from.inode ? check_named(op.to) : Errno::inval;
  } else if constexpr (LocFop<F>) {
    return op.loc.inode ? Errno::ok : Errno::inval;
  } else {
    return Errno::ok;
  }
}

void hide_subdir(Iatt& iatt, const Gfid& subdir) {
  if (iatt.gfid != subdir) return;
  iatt.gfid = Gfid::root();
  iatt.ino = 1;
}

/// Makes a mounted subdirectory appear as the root in the reply.
template <class R>
void hide_subdir(R& reply, const Gfid& subdir) {
  if constexpr (requires { reply.stat; }) hide_subdir(reply.stat, subdir);
  if constexpr (requires { reply.preparent; }) hide_subdir(reply.preparent, subdir);
  if constexpr (requires { reply.postparent; }) hide_subdir(reply.postparent, subdir);
  if constexpr (requires { reply.prestat; }) hide_subdir(reply.prestat, subdir);
  if constexpr (requires { reply.poststat; }) hide_subdir(reply.poststat, subdir);
  if constexpr (requires { reply.preoldparent; }) {
    for (Iatt* iatt :
         {&reply.preoldparent, &reply.postoldparent, &reply.prenewparent, &reply.postnewparent})
      hide_subdir(*iatt, subdir);
  }
  if constexpr (requires { reply.entries; })
    for (DirEntry& entry : reply.entries) hide_subdir(entry.stat, subdir);
}

/// An unknown gfid is reported as ESTALE; ENOENT is for names only.
template <class F>
void translate_error(const F& op, Error& error) {
  if constexpr (LocFop<F> && !AnyOf<F, Lookup, Getxattr>)
    if (!op.loc.is_named() && error.code == Errno::noent) error.code = Errno::stale;
}

/// Sets the inode of the directory that an RMDIR or RENAME is meant to remove.
template <class F>
void add_victim(Server& server, F& op) {
  if constexpr (AnyOf<F, Rmdir, Rename>) {
    const std::optional<Gfid> gfid = op.xdata.get_gfid(victim_keys::directory);
    if (!gfid || gfid->is_null()) return;
    op.xdata.erase(victim_keys::directory);
    const InodePtr victim = server.inodes().intern(*gfid, S_IFDIR);
    if constexpr (std::same_as<F, Rmdir>)
      op.loc.inode = victim;
    else
      op.to.inode = victim;
  }
}

/// The root of a client that has mounted a subdirectory is that directory.
void map_old_parent(const Session& session, Link& op) {
  if (session.subdir && op.xdata.get_gfid(rename_keys::old_parent) == Gfid::root())
    op.xdata.set_gfid(rename_keys::old_parent, session.subdir->gfid());
}

template <class F>
Result<typename F::Reply> run_in_session(Server& server, Session& session, Call& call, F& op) {
  if constexpr (std::same_as<F, Lookup>) {
    if (is_dot(op.loc.name)) return lookup_dot_name(session, call, op);
    if (session.subdir && names_shard_directory(session, op.loc))
      return lookup_shard_directory(session, server.inodes().root(), call, op);
  }
  if (session.subdir) map_to_volume_root(session, server.inodes().root(), op);
  if constexpr (AnyOf<F, Entrylk, Fentrylk>)
    if (op.cmd == EntrylkCmd::unlock && (session.was_read_only || names_marked_object(op)))
      return unlock_either_type(*session.brick, call, op);
  if constexpr (std::same_as<F, Open>) return open_file_or_directory(session, call, op);
  if constexpr (AnyOf<F, Lookup, Rmdir>) return run_with_rmdir_step(*session.brick, call, op);
  return run_with_steps(*session.brick, call, op);
}

/// Whether the names already are as the request would leave them, so that it must fail. After a
/// crash, the client could otherwise take another client's change for its own. Suspends.
template <AnyOf<Unlink, Rmdir, Rename, Link> F>
bool is_preempted(Xlator& brick, const F& op) {
  Loc name;
  if constexpr (LocFop<F>)
    name = op.loc;
  else
    name = std::same_as<F, Link> ? op.to : op.from;
  const Result<Lookup::Reply> found = look_up_in_storage(brick, name);
  if (std::same_as<F, Link>) return found.has_value();
  return !found && (found.error() == Errno::noent || found.error() == Errno::stale);
}

/// As run_in_session(), and records the outcome of an append or a change of names.
template <class F>
Result<typename F::Reply> run_logged(Server& server, Session& session, Call& call, F& op) {
  std::optional<RequestLog::Request> request;
  if constexpr (EntryWriteOrPut<F> || std::same_as<F, Write>) {
    const std::optional<std::int64_t> number = op.xdata.get_int(request_log::number);
    if (number) op.xdata.erase(request_log::number);
    if (number || EntryWriteOrPut<F>)
      request.emplace(server.request_log(), session.log_row, number, RequestLog::names_of(op));
    bool must_fail = false;
    if constexpr (AnyOf<F, Unlink, Rmdir, Rename, Link>)
      must_fail = number && is_preempted(*session.brick, op);
    if (request && !must_fail) request->proceed();
  }
  Result<typename F::Reply> outcome = run_in_session(server, session, call, op);
  if (!request) return outcome;
  if (!outcome)
    request->finish(outcome.error().code);
  else if constexpr (std::same_as<F, Write>)
    request->finish(Errno::ok, outcome->prestat.size, outcome->written);
  else
    request->finish(Errno::ok);
  return outcome;
}

Result<Getxattr::Reply> report_outcome(Server& server, const Session& session, const Getxattr& op) {
  const std::optional<std::int64_t> number = op.xdata.get_int(request_log::number);
  if (!number || !session.log_row) return fail(Errno::nodata, "server");
  const RequestLog::Entry entry = server.request_log().find(*session.log_row, *number);
  Getxattr::Reply reply;
  reply.dict.set_int(request_log::outcome, static_cast<std::int64_t>(entry.outcome));
  reply.dict.set_int(request_log::offset, static_cast<std::int64_t>(entry.offset));
  reply.dict.set_int(request_log::written, entry.written);
  return reply;
}

bool may_send(const Session& session, const Call& call, ipc_requests::Sender sender) {
  using enum ipc_requests::Sender;
  if (sender == heal_daemon && !session.can_be_trusted)
    return call.uid == 0 && call.pid == pids::self_heal;
  return sender == any_client || sender == writing_client ||
         (sender != own_process && session.is_trusted);
}

/// Returns nothing if the request is permitted and is meant for the brick's translators.
std::optional<Result<Ipc::Reply>> answer_ipc(Server& server, Session& session,
                                             IncomingCall& incoming, Ipc& op) {
  Call& call = incoming.caller();
  const ipc_requests::Row* request = ipc_requests::find(op.op);
  if (request && !may_send(session, call, request->sender))
    return fail(Errno::perm, "server", "this client may not send " + std::string(request->name));
  if (op.op == thin_arbiter_report::ipc) {
    session.lacks_thin_arbiter = op.xdata.get_int(thin_arbiter_report::is_reached) == 0;
    return Ipc::Reply{};
  }
  if (lead::is_request(op.op)) return server.serve_lead(&incoming.connection(), op);
  if (op.op == seal::set_ipc) return server.seal().set(server.lane());
  if (op.op == late_clients::query_ipc) return server.find_late_client(op);
  if (op.op == lag::check_ipc) return server.serve_check(call, op);
  if (op.op == checkpoints::time_ipc || op.op == checkpoints::take_ipc)
    return server.checkpoints().answer(session, op);
  return std::nullopt;
}

/// Records a change for the replicas that the client's graph lacks. It is called before the change,
/// without a reply, in case the change is interrupted. It is called again afterwards, because heal
/// may have withdrawn the first blame.
template <class F>
void blame_added_replicas(Server& server, Session& session, const Call& call, const F& op,
                          const typename F::Reply* reply) {
  if (!server.added_replicas().is_late(session)) return;
  const auto is_changelog = [](const auto& xattr) {
    return xattr.first.text().starts_with("trusted.afr.");
  };
  if constexpr (AnyOf<F, Xattrop, Fxattrop>)
    if (std::ranges::all_of(op.dict, is_changelog)) return;
  Effects effects = effects_of(op);
  InodePtr file;
  if constexpr (AnyOf<F, Create, Put>) {  // these can truncate or fill a file that heal has copied
    if (reply != nullptr) file = server.inodes().intern(reply->stat);
    effects.object = file.get();
    effects.data = Effects::Range::of(0);
  }
  server.added_replicas().blame(session, call, effects);
}

/// May suspend.
template <class F>
Result<Lead::Restraint> before_blame(Server& server, const Session& session, const F& op) {
  if constexpr (AnyOf<F, Xattrop, Fxattrop>)
    if (const Inode* object = target_inode(op); object != nullptr && server.lead() != nullptr)
      return server.lead()->before_xattrop(object->gfid(), op.dict, is_ashlar(session.kind));
  return Lead::Restraint();
}

template <class F>
CallInProgress::Kind kind_of(const F& op) {
  using enum CallInProgress::Kind;
  if (may_wait_for_others(op)) return blocking_lock;
  return AnyOf<F, Write, Put> ? with_data : other;
}

void add_time(const Lane& lane, Dict& reply) {
  reply.set_int(handshake_keys::server_time, ServerClock::since_epoch(lane.wall_time()).count());
}

template <class F>
Result<typename F::Reply> run(Server& server, Session& session, IncomingCall& incoming, F& op) {
  Call& call = incoming.caller();
  if (const Errno wrong = check(op); wrong != Errno::ok) return fail(wrong, "server");
  if (comes_too_early(server.lane(), op.xdata))
    return fail(Errno::perm, "server", "by the brick's clock, the time has not come yet");
  if constexpr (is_lock_fop<F>) {
    if (session.op_version >= op_version_with_owners && call.lk_owner.is_null())
      return fail(Errno::inval, "server");
  }
  if constexpr (AnyOf<F, Getxattr, Fgetxattr>) {
    // Any client can claim to be root, but only root on a node has the volume's credentials.
    if (!session.is_trusted && op.name_.starts_with(clear_locks_prefix))
      return fail(Errno::perm, "server", "only root on a node of the pool may clear locks");
  }
  if constexpr (std::same_as<F, Getxattr>)
    if (op.name_ == request_log::outcome.text) return report_outcome(server, session, op);
  if constexpr (std::same_as<F, Ipc>)
    if (auto answer = answer_ipc(server, session, incoming, op)) return *std::move(answer);
  if constexpr (std::same_as<F, Fgetxattr>)
    if (op.name_ == LocalFile::key.text && op.fd &&
        (session.has_grant || server.throttle().is_limited(*op.fd->inode())))
      return fail(Errno::opnotsupp, "server");
  if constexpr (AnyOf<F, Lookup, Fstat>) server.added_replicas().learn_from(session, op.xdata);
  if constexpr (AnyOf<F, Xattrop, Fxattrop>) server.added_replicas().learn_from(session, op.dict);
  add_victim(server, op);
  if constexpr (std::same_as<F, Link>) map_old_parent(session, op);
  if constexpr (std::same_as<F, Lk>) {
    const std::string& token = session.mount_epoch.first;
    op.xdata.set_text(lock_keys::claimant, token.empty() ? session.identity : token);
  }
  all_groups::take_from(op.xdata, call);
  translate_pid(session, call, op);
  std::optional<Seal::Creation> creation;
  if (creates_file(call, op)) {
    if (server.seal().is_set())
      return fail(Errno::rofs, "server", "the brick is being removed; mount the volume again");
    creation.emplace(server.seal());
  }
  server.map_identity(session, call);
  call.client = session.client;
  call.id = trace::take_from(op.xdata, server.new_call_id());
  const CallInProgress in_progress(session, incoming, F::name, kind_of(op));
  std::optional<NewFileLock> lock;
  if constexpr (std::same_as<F, Create>) lock = NewFileLock::take_from(op);
  bool asks_for_steps = false;
  if constexpr (AnyOf<F, Inodelk, Finodelk, Entrylk, Setattr, Fsetattr>)
    asks_for_steps = op.xdata.erase(compound_keys::has_steps);
  const bool asks_for_time = AnyOf<F, Lookup, Write> && op.xdata.erase(handshake_keys::server_time);
  if constexpr (ChangesObject<F> || ChangesNames<F>)
    blame_added_replicas(server, session, call, op, nullptr);
  TRY(const Lead::Restraint restraint, before_blame(server, session, op));
  Result<typename F::Reply> outcome = run_logged(server, session, call, op);
  if (!outcome) {
    translate_error(op, outcome.error());
    return outcome;
  }
  if (asks_for_time) add_time(server.lane(), outcome->xdata);
  if (asks_for_steps) outcome->xdata.set_int(compound_keys::has_steps, 1);
  TRY_VOID(run_compound_step(*session.brick, call, op, *outcome));
  if constexpr (ChangesObject<F> || ChangesNames<F>)
    blame_added_replicas(server, session, call, op, &*outcome);
  if constexpr (std::same_as<F, Fxattrop>) end_new_file(*session.brick, call, op, outcome->xdata);
  if constexpr (std::same_as<F, Create>)
    if (lock) lock->apply(*session.brick, call, op, *outcome);
  if constexpr (requires { outcome->stat; } && (NewEntry<F> || AnyOf<F, Put, Lookup>))
    if (outcome->stat.is_valid()) server.inodes().intern(outcome->stat);
  if (session.subdir) hide_subdir(*outcome, session.subdir->gfid());
  return outcome;
}

/// As run(), but the read or write first waits until its limits allow it.
template <class F>
Result<typename F::Reply> run_limited(Server& server, Session& session, IncomingCall& call, F& op) {
  constexpr bool is_write = AnyOf<F, Write, Put, CopyFileRange>;
  Inode* file = target_inode(op);
  if constexpr (std::same_as<F, CopyFileRange>) file = op.to ? op.to->inode().get() : file;
  Throttle::Request request{session, call.caller(), *file, 0, is_write};
  if constexpr (std::same_as<F, CopyFileRange>)
    request.bytes = clones::expects_sharing(op) ? 0 : op.size;
  else if constexpr (is_write)
    request.bytes = op.data.size();
  else
    request.bytes = op.size;
  if constexpr (std::same_as<F, Write>) request.operations = write_ranges::count(op);
  const std::optional<Nanos> due = server.throttle().charge(request);
  const bool is_delayed = due && *due > server.lane().now();
  if (is_delayed && ++session.throttled <= uncounted_max) call.do_not_count(CallState::delayed);
  const Result<Void> waited = is_delayed ? server.throttle().wait(request, *due) : Void{};
  Result<typename F::Reply> outcome =
      waited ? run(server, session, call, op) : std::unexpected(waited.error());
  if (is_delayed) --session.throttled;
  if (due && outcome && !is_write) outcome->xdata.set_int(qos::limited, 1);
  return outcome;
}

template <class F>
Result<typename F::Reply> admit(Server& server, Session& session, IncomingCall& call, F& op) {
  if constexpr (AnyOf<F, Read, Write, Put, CopyFileRange>)
    if (server.throttle().has_rules() && target_inode(op))
      return run_limited(server, session, call, op);
  if constexpr (AnyOf<F, Lease, Mkdir, Readdir, Readdirp>)
    if (op.xdata.contains(delegation::write_key))
      server.throttle().peer_of(*session.client).logs_changes = true;
  return run(server, session, call, op);
}

/// As admit(), but the write first waits for the earlier writes of its stream, before any limit or
/// gate could change their order.
Result<Write::Reply> admit_after(WriteOrder::Place& place, Server& server, Session& session,
                                 IncomingCall& call, Write& op) {
  if (++session.throttled <= uncounted_max) call.do_not_count(CallState::delayed);
  const bool may_run = place.wait_until_first() == Wake::signaled && !session.is_lost;
  Result<Write::Reply> outcome =
      may_run ? admit(server, session, call, op) : fail(Errno::notconn, "server");
  --session.throttled;
  return outcome;
}

/// As admit(), with the steps for relayed writes and stream writes.
Result<Write::Reply> admit_write(Server& server, Session& session, IncomingCall& call, Write& op) {
  if (!op.fd) return fail(Errno::badf, "server");
  WriteOrder::Place place(session.writes, op);
  const bool asks_for_offer = op.xdata.erase(relay::offer);
  if (op.xdata.contains(relay::token)) {
    TRY_VOID(server.relay().complete(op));
    call.set_held_bytes(op.data.size());
    if (session.is_lost) return fail(Errno::notconn, "server");
  }
  const bool must_wait = op.xdata.contains(stream_keys::follows) && !place.is_first();
  Result<Write::Reply> outcome =
      must_wait ? admit_after(place, server, session, call, op) : admit(server, session, call, op);
  if (outcome && asks_for_offer && server.relay().is_offered_to(call.connection()))
    outcome->xdata.set_int(relay::offer, 1);
  if (outcome && session.write_count)
    outcome->xdata.set_int(sync_keys::write_count, ++*session.write_count);
  return outcome;
}

/// As admit(), and reports which writes the sync covers.
Result<Fsync::Reply> admit_sync(Server& server, Session& session, IncomingCall& call, Fsync& op) {
  if (!op.fd) return fail(Errno::badf, "server");
  if (op.xdata.erase(sync_keys::early)) {
    const Wake wake = session.writes.wait_for_writes_to(*op.fd->inode());
    if (wake != Wake::signaled || session.is_lost) return fail(Errno::notconn, "server");
  }
  const std::optional<std::int64_t> covered = session.write_count;
  TRY(Fsync::Reply reply, admit(server, session, call, op));
  if (covered) reply.xdata.set_int(sync_keys::write_count, *covered);
  return reply;
}

/// Closes `fd`, whose gfid and number begin the arguments, unless a RELEASE has done so meanwhile.
void release_fd_of(Session& session, std::span<const std::byte> arguments, const FdPtr& fd) {
  XdrReader in(arguments);
  in.gfid();
  if (const std::int64_t number = in.i64(); session.fds.find(number) == fd)
    session.fds.remove(number);
}

/// Most files are open only in their migrator, and need no report.
template <class F>
void report_if_retired(Server& server, const F& op, const PrePostReply& changed) {
  if (!retired_source::is_retired(changed.prestat, changed.poststat)) return;
  ++server.retired_sources();
  std::uint32_t own_fds = 0;
  if constexpr (FdFop<F>) own_fds = op.fd && !op.fd->is_anonymous() ? 1 : 0;
  if (const Inode* file = target_inode(op); file && file->open_fds() > own_fds)
    server.report_retired_source(*file);
}

/// Repeats the report for a descriptor that came too late for it. A file that was retired during
/// the open may be this one. The migrator and heal open linkto files on purpose.
void report_if_opened_late(Server& server, const Session& session, const Call& caller,
                           Open::Reply& opened, std::uint64_t retired_before) {
  const bool may_be_retired =
      opened.xdata.erase(retired_source::key) || server.retired_sources() != retired_before;
  if (!may_be_retired || !is_ashlar(session.kind) || caller.pid == pids::rebalance ||
      caller.pid == pids::self_heal)
    return;
  // The reply can overtake the report in the client, but a set passes on only one brick's reply.
  opened.xdata.set_int(retired_source::key, 1);
  server.report_retired_source(*opened.fd->inode());
}

/// Counters do not make the brick busy, because a client lowers them a while after its last change.
/// Heal syncs what it has changed.
template <class F>
void record_change(Server& server, Session& session, const Call& call, const F& op, Dict& reply) {
  if constexpr (std::same_as<F, Open>)
    if ((op.flags & O_TRUNC) == 0) return;
  server.checkpoints().add_time(session, reply);
  if (!AnyOf<F, Xattrop, Fxattrop> && call.pid != pids::self_heal)
    server.checkpoints().record_change();
}

/// Turns a lock request into its form that does not wait, so that a free lock is still granted.
template <class F>
void forbid_waiting(F& op) {
  if constexpr (AnyOf<F, Lk, Inodelk, Finodelk>)
    op.cmd = op.cmd == LockCmd::setlkw ? LockCmd::setlk : LockCmd::reslk_lck;
  else if constexpr (AnyOf<F, Entrylk, Fentrylk>)
    op.cmd = EntrylkCmd::lock_nb;
}

template <class F>
void serve_fop(Server& server, Session& session, IncomingCall& call) {
  XdrReader in(call.arguments());
  SessionResolver resolver(session, server.inodes(), maps_root<F>);
  Error refusal(Errno::ok);
  Result<F> op = glfs4::decode_request<F>(in, resolver, std::move(call.payload()), refusal);
  if (!op) return call.refuse(onc::AcceptStatus::garbage_arguments);
  if (session.kind != PeerKind::current && previous_release::reveals_earlier_client(*op))
    refusal = server.expel_earlier_release(call.connection(), session);
  session.was_read_only |= session.link->is_read_only;
  if (session.link->is_read_only && refusal == Errno::ok)
    refusal =
        Error(confine_to_reading(session.link->may_own_changes, call.caller(), *op), "server");
  // The other bricks may not be read-only yet, and the client cannot repair the difference.
  if (AnyOf<F, Xattrop, Fxattrop> && refusal == Errno::rofs && session.link->may_own_changes)
    server.stall_watch().wake_heal_daemons();
  std::optional<StallWatch::Request> watched;
  const bool lacks_room = may_wait_for_others(*op) && !call.do_not_count(CallState::blocked_lock);
  if (lacks_room) forbid_waiting(*op);
  if (!may_wait_for_others(*op)) watched.emplace(server.stall_watch());
  if (refusal == Errno::ok)
    refusal = Error(protect_locked_objects(session, call.caller(), *op), "server");
  if constexpr (AnyOf<F, Xattrop, Fxattrop, Inodelk, Finodelk>)
    if (op->xdata.contains(compound_keys::deferrable)) call.defer_reply();
  [[maybe_unused]] const std::uint64_t retired_before = server.retired_sources();
  Result<typename F::Reply> outcome = std::unexpected(refusal);
  if constexpr (std::same_as<F, Write>) {
    if (refusal == Errno::ok) outcome = admit_write(server, session, call, *op);
  } else if constexpr (std::same_as<F, Fsync>) {
    if (refusal == Errno::ok) outcome = admit_sync(server, session, call, *op);
  } else if (refusal == Errno::ok) {
    outcome = admit(server, session, call, *op);
  }
  if (is_lock_fop<F> && lacks_room && !outcome && outcome.error() == Errno::again)
    outcome = server.refuse_blocked_lock(session);
  std::int64_t number = glfs4::no_fd;
  if constexpr (AnyOf<F, Open, Opendir, Create>) {
    // A disconnected client has no fd table. Its file is closed when the reply is destroyed.
    if (outcome && !session.is_lost) {
      Result<std::int64_t> added = session.fds.add(outcome->fd);
      if (added)
        number = *added;
      else
        outcome = std::unexpected(added.error());
    }
  }
  if constexpr (std::same_as<F, Fxattrop>)
    if (outcome && outcome->xdata.contains(compound_keys::then_release))
      release_fd_of(session, call.arguments(), op->fd);
  if constexpr (AnyOf<F, Setattr, Fsetattr>)
    if (outcome) report_if_retired(server, *op, *outcome);
  if constexpr (std::same_as<F, Open>)
    if (outcome) report_if_opened_late(server, session, call.caller(), *outcome, retired_before);
  if constexpr (ChangesObject<F> || ChangesNames<F> || AnyOf<F, Xattrop, Fxattrop>)
    if (outcome) record_change(server, session, call.caller(), *op, outcome->xdata);
  // Return shared buffers before the reply, so that they are free for the client's next request.
  if constexpr (requires { op->data; }) op->data = Payload();
  Payload bulk;
  XdrWriter out = call.begin_reply();
  glfs4::encode_reply<F>(out, outcome, number);
  if constexpr (std::same_as<F, Read>)
    if (outcome) bulk = std::move(outcome->data);
  call.reply(std::move(out), std::move(bulk));
}

void serve_release(Session& session, IncomingCall& call) {
  XdrReader in(call.arguments());
  in.gfid();
  const std::int64_t number = in.i64();
  if (!in.ok()) return call.refuse(onc::AcceptStatus::garbage_arguments);
  Result<XdataReply> outcome = XdataReply{};
  call.defer_reply();
  if (!session.fds.remove(number)) outcome = fail(Errno::badf, "server");
  XdrWriter out = call.begin_reply();
  glfs4::encode_reply<Flush>(out, outcome,
                             glfs4::no_fd);  // all status-only replies have one layout
  call.reply(std::move(out));
}

using Handler = void (*)(Server&, Session&, IncomingCall&);

template <class... F>
constexpr std::array<Handler, procedures_max> handlers_of(FopList<F...>) {
  std::array<Handler, procedures_max> handlers{};
  ((handlers[F::procedure] = &serve_fop<F>), ...);
  return handlers;
}

constexpr std::array<Handler, procedures_max> handlers = handlers_of(AllFops{});

/// The encoded size, with padding, of the dict at the start of `from`.
std::size_t dict_bytes(std::span<const std::byte> from) {
  constexpr std::size_t header = 12;
  const std::size_t pairs = XdrReader(from).u32();
  return header + (pairs + 3) / 4 * 4;
}

/// Finds the end of the dict that begins at `at`.
Split after_dict(std::span<const std::byte> arguments, std::size_t at) {
  if (arguments.size() < at + 4) return Split::after_seeing(at + 4);
  return Split::at(at + dict_bytes(arguments.subspan(at)));
}

Split split_put(std::span<const std::byte> arguments) {
  constexpr std::size_t gfid = 16, fixed_after_name = 4 + 4 + 4 + 8 + 4;
  if (arguments.size() < gfid + 4) return Split::after_seeing(gfid + 4);
  const std::size_t name = XdrReader(arguments.subspan(gfid)).u32();
  const std::size_t xattr_at = gfid + 4 + (name + 3) / 4 * 4 + fixed_after_name;
  const Split xattr = after_dict(arguments, xattr_at);
  return xattr.is_final ? after_dict(arguments, xattr.bytes) : xattr;
}

}  // namespace

Split FopProgram::split(std::uint32_t procedure, std::span<const std::byte> arguments) const {
  constexpr std::size_t write_xdata_at = 16 + 8 + 8 + 4 + 4;
  if (procedure == Write::procedure) return after_dict(arguments, write_xdata_at);
  if (procedure == Put::procedure) return split_put(arguments);
  return Split::no_payload();
}

std::size_t FopProgram::reply_bytes(std::uint32_t procedure,
                                    std::span<const std::byte> arguments) const {
  constexpr std::size_t size_at = 16 + 8 + 8;  // after the gfid, the fd and the offset
  const bool has_size = procedure == Read::procedure || procedure == Readdir::procedure ||
                        procedure == Readdirp::procedure;
  return has_size && arguments.size() > size_at ? XdrReader(arguments.subspan(size_at)).u32() : 0;
}

void FopProgram::serve(IncomingCall& call) {
  const std::uint32_t procedure = call.procedure();
  const bool is_release = procedure == proc_release || procedure == proc_releasedir;
  auto* session = call.connection().state<Session>();
  if (!session || session->is_lost)
    return call.refuse(is_release ? onc::AcceptStatus::system_error
                                  : onc::AcceptStatus::garbage_arguments);
  ++session->requests;
  server_.watch_client(call.connection(), *session);
  if (is_release) return serve_release(*session, call);
  if (procedure == 0 || procedure == proc_compound)
    return procedure == 0 ? call.reply_message(msg::Empty{})
                          : call.refuse(onc::AcceptStatus::garbage_arguments);
  const Handler handler = procedure < handlers.size() ? handlers[procedure] : nullptr;
  if (!handler) return call.refuse(onc::AcceptStatus::procedure_unavailable);
  handler(server_, *session, call);
}

void FopProgram::connection_lost(Connection& connection) { server_.lost(connection); }
void FopProgram::connection_ended(Connection& connection) { server_.ended(connection); }

}  // namespace ashlar::server
