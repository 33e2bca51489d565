// The one template that sends every fop, awaits its reply, and resends it if that is safe.
#include <fcntl.h>

#include "core/runtime/reached.h"
#include "protocol/all_groups.h"
#include "protocol/cluster/attached_acquire.h"
#include "protocol/cluster/clones.h"
#include "protocol/cluster/locations.h"
#include "protocol/cluster/lock_delegation.h"
#include "protocol/cluster/lost_writes.h"
#include "protocol/fops/blocking.h"
#include "protocol/fops/effects.h"
#include "protocol/lock_keys.h"
#include "protocol/monitoring/trace.h"
#include "protocol/recovery/requests.h"
#include "protocol/s3/locked_objects.h"
#include "protocol/streams/relay.h"
#include "xlators/protocol/client/client.h"
#include "xlators/protocol/client/lost_reply.h"
#include "xlators/protocol/client/replay.h"

namespace ashlar::client {
namespace {

/// Finds the payload of a READ reply, which follows the fixed fields and the xdata.
Split split_read(std::span<const std::byte> results) {
  constexpr std::size_t dict_at = 4 + 4 + 148 + 4, dict_header = 12;
  if (results.size() < dict_at + 4) return Split::after_seeing(dict_at + 4);
  const std::size_t pairs = XdrReader(results.subspan(dict_at)).u32();
  return Split::at(dict_at + dict_header + (pairs + 3) / 4 * 4);
}

template <class F>
Payload payload_of(const F& op) {
  if constexpr (AnyOf<F, Write, Put>)
    return op.data;
  else
    return {};
}

/// Whether the request is part of a change that is wrong if it leaves out a subvolume.
template <class F>
bool needs_all_subvolumes(const F& op) {
  if constexpr (AnyOf<F, Setxattr, Fsetxattr>) return op.dict.contains(keys::dht_layout);
  if constexpr (std::same_as<F, Rename>) return op.to.inode && op.to.inode->is_dir();
  return std::same_as<F, Rmdir>;
}

template <class F>
concept InternalLock = AnyOf<F, Inodelk, Finodelk, Entrylk, Fentrylk>;

/// The request that undoes `op`. Empty if `op` acquires no lock.
template <InternalLock F>
std::optional<F> unlock_of(F op) {
  if constexpr (AnyOf<F, Inodelk, Finodelk>) {
    if (op.cmd == LockCmd::getlk || op.flock.type == Flock::unlock) return std::nullopt;
    op.cmd = LockCmd::setlk;
    op.flock.type = Flock::unlock;
  } else {
    if (op.cmd == EntrylkCmd::unlock) return std::nullopt;
    op.cmd = EntrylkCmd::unlock;
  }
  op.xdata = {};
  return op;
}

/// The object whose data, attributes or link count the request may change; null if there is none.
template <class F>
Inode* changed_file(const F& op) {
  if constexpr (std::same_as<F, CopyFileRange>) return op.to->inode().get();
  if constexpr (AnyOf<F, Rename, Link>) return op.from.inode.get();
  if constexpr (std::same_as<F, Unlink>) return op.loc.inode.get();
  if constexpr (std::same_as<F, Open>) return op.flags & O_TRUNC ? op.loc.inode.get() : nullptr;
  return InodeWrite<F> ? target_inode(op) : nullptr;
}

/// Whether an xattrop adds to the size of a sharded file, whose new data may be on other bricks.
bool changes_sharded_size(const Dict& operands) {
  const std::string_view sizes = operands.get_bytes(shard::sizes_key).value_or("");
  return sizes.substr(0, sizeof(std::uint64_t)).find_first_not_of('\0') != std::string_view::npos;
}

/// Answers a request with a key that a brick of GlusterFS would ignore, to the caller's harm.
template <class F>
std::optional<Result<typename F::Reply>> answer_for_glusterfs(const F& op) {
  const auto lacks = [](const char* feature) {
    return fail(Errno::opnotsupp, "client",
                fmt::format("the brick runs GlusterFS, which has no {}; upgrade it", feature));
  };
  if constexpr (std::same_as<F, Write>) {
    if (op.xdata.contains(relay::token)) return fail(relay::failed, "client");
    if (op.xdata.contains(stream_keys::follows)) return fail(stream_keys::refused, "client");
  }
  if constexpr (std::same_as<F, Ipc>)
    if (clones::is_query(op)) return clones::answer(clones::Support::none);
  if constexpr (std::same_as<F, Put>)
    if (atomic_put::is_requested(op)) return lacks("atomic put");
  if constexpr (AnyOf<F, Rename, Lookup>)
    if (op.xdata.contains(replace_condition::key)) return lacks("conditional rename");
  if constexpr (NewEntry<F> || std::same_as<F, Put>)
    if (locked_objects::asks_for_mark(op.xdata)) return lacks("object lock");
  return std::nullopt;
}

constexpr Flock whole_file_unlock{.type = Flock::unlock};

/// The range in which the request releases its owner's POSIX locks, if it does.
template <class F>
std::optional<Flock> range_released_by(const F& op) {
  if constexpr (std::same_as<F, Flush>) return whole_file_unlock;
  if constexpr (std::same_as<F, Lk>) {
    const bool sets = op.cmd == LockCmd::setlk || op.cmd == LockCmd::setlkw;
    if (sets && op.flock.type == Flock::unlock) return op.flock;
  }
  return std::nullopt;
}

/// Holds a program's change of data back while one of the client's locks is in doubt. May suspend.
template <class F>
Result<Void> await_lock_guard(Xlator& client, const Call& call) {
  if constexpr (AnyOf<F, Write, Ftruncate, Fallocate, Discard, Zerofill, CopyFileRange>)
    if (LockGuard* guard = LockGuard::find(client.inodes()); guard && !call.is_internal())
      return guard->admit(client.lane());
  return Void{};
}

}  // namespace

ProtocolClient::ProtocolClient(Setup setup, Options options)
    : EveryFopXlator<ProtocolClient>(std::move(setup)), options_(std::move(options)) {}

ProtocolClient::~ProtocolClient() = default;

/// Rejects requests that are invalid without asking the brick, and adapts the others for it.
template <class F>
Result<Void> ProtocolClient::prepare(F& op) const {
  if constexpr (AnyOf<F, Open, Create>) {
    if (options_.filter_o_direct) op.flags &= ~O_DIRECT;
  }
  if constexpr (std::same_as<F, Mkdir>) {
    if (!op.xdata.contains(keys::gfid_req)) return raise(Errno::perm, "mkdir without gfid-req");
  }
  if constexpr (std::same_as<F, Rmdir>)
    if (op.loc.inode) op.xdata.set_gfid(victim_keys::directory, op.loc.gfid());
  if constexpr (std::same_as<F, Rename>)
    if (op.to.inode && op.to.inode->is_dir())
      op.xdata.set_gfid(victim_keys::directory, op.to.gfid());
  if constexpr (AnyOf<F, Readdir, Readdirp>) op.offset = offsets_.unpack(op.offset);
  if constexpr (FdFop<F>) {
    if (!op.fd) return raise(Errno::badf);
  } else if constexpr (std::same_as<F, CopyFileRange>) {
    if (!op.from || !op.to) return raise(Errno::badf);
  } else if constexpr (std::same_as<F, Link>) {
    if (!op.from.inode || !op.to.parent) return raise(Errno::inval);
  } else if constexpr (std::same_as<F, Rename>) {
    if (!op.from.parent || !op.to.parent) return raise(Errno::inval);
  } else if constexpr (EntryWrite<F> || AnyOf<F, Put, Namelink>) {
    if (!op.loc.parent) return raise(Errno::inval);
  } else if constexpr (std::same_as<F, Lookup>) {
    if (op.loc.is_named() ? !op.loc.parent : !op.loc.inode) return raise(Errno::inval);
  } else if constexpr (LocFop<F>) {
    if (!op.loc.inode) return raise(Errno::inval);
  }
  return Void{};
}

template <class F>
Result<Void> ProtocolClient::open_fds(const F& op) {
  if constexpr (FdFop<F>) return ensure_open(op.fd);
  if constexpr (std::same_as<F, CopyFileRange>) {
    TRY_VOID(ensure_open(op.from));
    return ensure_open(op.to);
  }
  return Void{};
}

template <class F>
bool ProtocolClient::may_replay(const F& op) const {
  if constexpr (HarmlessToRepeat<F>) return true;
  if constexpr (SameWhenRepeated<F> || VerifiedBeforeResend<F>)
    return is_fenced_ && is_repeatable(op);
  return false;
}

template <class F>
Result<typename F::Reply> ProtocolClient::every(Call& call, F& op) {
  TRY_VOID(prepare(op));
  return dispatch(call, op);
}

template <class F>
Result<typename F::Reply> ProtocolClient::dispatch(Call& call, F& op) {
  if constexpr (InternalLock<F>)
    if (call.deadline != never && unlock_of(op)) return lock_until_deadline(call, op);
  return deliver(call, op);
}

Result<Ipc::Reply> ProtocolClient::dispatch(Call& call, Ipc& op) {
  if (op.op == mapped_writes::hold_ipc || op.op == mapped_writes::release_ipc)
    return lock_delegations_.hold_for_mapped_writes(op);
  if (op.op == lag::leave_ipc) return lag_.leave_brick();
  if (op.op == lag::return_ipc) return lag_.return_to_brick();
  if (op.op == recovery_keys::trim_recent_ipc) counts_.renew();
  return deliver(call, op);
}

Result<Getxattr::Reply> ProtocolClient::dispatch(Call& call, Getxattr& op) {
  if (op.name_ != locations::holders.text) return deliver(call, op);
  TRY_VOID(usable(call));
  const std::string host = options_.remote_host.empty() ? "localhost" : options_.remote_host;
  Getxattr::Reply reply;
  reply.dict.set_text(locations::holders, fmt::format("{} {}", locations::copies, host));
  return reply;
}

Result<Fsync::Reply> ProtocolClient::dispatch(Call& call, Fsync& op) {
  unsynced_.add_sync_receipt(call, op);
  return deliver(call, op);
}

Result<Lk::Reply> ProtocolClient::dispatch(Call& call, Lk& op) {
  const bool is_query = op.cmd == LockCmd::getlk && probe_kind(op) == LockProbe::none;
  if (op.flock.type != Flock::unlock && !is_query) record_lock_request(*op.fd);
  if (probe_kind(op) != LockProbe::keep_open) return deliver(call, op);
  if (RemoteFd* known = remote(*op.fd)) known->stays_open = true;
  return Lk::Reply{.flock = whole_file_unlock};
}

Result<Flush::Reply> ProtocolClient::dispatch(Call& call, Flush& op) {
  if (!may_have_locks(*op.fd)) return Flush::Reply{};  // a flush only drops locks
  return deliver(call, op);
}

Result<Fsetxattr::Reply> ProtocolClient::dispatch(Call& call, Fsetxattr& op) {
  if (op.dict.contains(lock_keys::lockinfo)) record_lock_request(*op.fd);
  return deliver(call, op);
}

Result<Fxattrop::Reply> ProtocolClient::dispatch(Call& call, Fxattrop& op) {
  // Closing the file on the brick may end a delegation, which only close() prepares for.
  if (lock_delegations_.contains(op.fd->gfid())) op.xdata.erase(compound_keys::then_release);
  return deliver(call, op);
}

Result<Write::Reply> ProtocolClient::dispatch(Call& call, Write& op) {
  bool is_in_doubt = false;
  Result<Write::Reply> reply = deliver(call, op, is_in_doubt);
  return append_keys::with_verdict(op, std::move(reply), is_in_doubt);
}

/// The brick does not know the caller's deadline, and may grant the lock after it. A fiber of its
/// own therefore awaits the reply, and releases the lock if the caller has given up.
template <class F>
Result<typename F::Reply> ProtocolClient::lock_until_deadline(const Call& call, const F& op) {
  struct Attempt {
    std::optional<Result<typename F::Reply>> outcome;
    bool is_abandoned = false;
    WaitQueue answered;
  };
  TRY_VOID(usable(call));
  const auto attempt = std::make_shared<Attempt>();
  nursery_.spawn([this, attempt, own = Call(call), request = F(op)]() mutable {
    own.deadline = never;
    std::optional<F> unlock = unlock_of(request);
    bool is_in_doubt = false;
    attempt->outcome.emplace(deliver(own, request, is_in_doubt));
    attempt->answered.wake_all();
    if (!attempt->is_abandoned || !*attempt->outcome || !unlock) return;
    if (const auto released = deliver(own, *unlock, is_in_doubt); !released)
      log_.info("cannot release a lock in {} that was granted too late: {}", request.volume,
                describe(released.error()));
  });
  const Wake wake = attempt->answered.wait(call.deadline);
  if (attempt->outcome) return *std::move(attempt->outcome);
  attempt->is_abandoned = true;
  return raise(wake == Wake::canceled ? Errno::canceled : Errno::timedout);
}

/// A request can wait in this client until its connection has been replaced. Replicate and disperse
/// have lost their locks by then, and would record no blame for it.
Result<Void> ProtocolClient::check_locks_are_kept(const Call& call, bool is_repeated) const {
  if (is_repeated && reconnect_wait() == Nanos(0)) {
    reached("client: a request that has outlasted its connection is not sent again");
    return raise(Errno::notconn, "the connection was lost while the request was waiting");
  }
  if (connected_at_ <= call.locks_since) return Void{};
  return raise(Errno::notconn, "the caller's locks were lost with an earlier connection");
}

template <class F>
Result<typename F::Reply> ProtocolClient::deliver(Call& call, F& op, bool& is_in_doubt) {
  // A released lock must not be reclaimed, even if the brick never receives this request.
  const std::optional<Flock> released = range_released_by(op);
  if constexpr (AnyOf<F, Lk, Flush>)
    if (released) drop_locks(op.fd->gfid(), call.lk_owner, *released);
  RequestSlots::Claim claim(request_slots_);
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    // While a new connection is still reopening files, it may have reclaimed the lock already.
    const bool follows_reclaim = released && session_ && session_->is_open();
    TRY(const ConnectionPtr connection, follows_reclaim ? session_ : usable(call));
    TRY_VOID(check_locks_are_kept(call, attempt > 0 && !released));
    if constexpr (VerifiedBeforeResend<F> || std::same_as<F, Write>) {
      if (is_in_doubt && is_logged(op)) {
        auto resolved = resolve_lost_reply(connection, call, op, claim);
        if (resolved && *resolved) count_unsynced_change(call, op, nullptr);
        if (resolved && (*resolved || connection->is_open())) return *std::move(resolved);
        if (!connection->is_open()) continue;
        is_in_doubt = false;
      }
    }
    TRY_VOID(await_lock_guard<F>(*this, call));
    TRY_VOID(open_fds(op));
    if constexpr (std::same_as<F, Fsync>) unsynced_.add_age(call, op.fd->gfid(), op.xdata);
    if constexpr (std::same_as<F, Ipc>)
      if (lost_writes::is_query(op)) unsynced_.add_age(call, lost_writes::file_in(op), op.xdata);
    if constexpr (std::same_as<F, Lk>)
      if (probe_kind(op) == LockProbe::check_locks) return Lk::Reply{.flock = whole_file_unlock};
    if constexpr (std::same_as<F, Read>)
      if (auto reply = read_locally(call, op)) return *std::move(reply);
    [[maybe_unused]] std::uint64_t changes = 0;
    if constexpr (AnyOf<F, Fsync, Fsyncdir>) changes = account(*op.fd->inode()).changes();
    const std::optional<std::int64_t> number = is_logged(op) ? claim.begin_attempt() : std::nullopt;
    if (number) op.xdata.set_int(request_log::number, *number);
    Result<typename F::Reply> outcome = exchange_tracked(connection, call, op);
    if (number) op.xdata.erase(request_log::number);
    is_in_doubt =
        !outcome && !(connection->is_open() && request_log::is_certain(outcome.error().code));
    // The file may have migrated to a brick that this graph does not have.
    if constexpr (AnyOf<F, Lookup, Readdir, Readdirp>)
      if (is_outdated_) return outdated();
    // Other clients no longer change the names on a brick that has left the volume.
    if constexpr (std::same_as<F, Lookup>)
      if (options_.has_left && op.loc.is_named()) return outdated();
    if constexpr (AnyOf<F, Readdir, Readdirp>)
      if (options_.has_left) return outdated();
    if constexpr (AnyOf<F, Fsync, Fsyncdir>)
      if (outcome)
        TRY_VOID(unsynced_.record_sync(call, *op.fd, changes, op.datasync, outcome->xdata));
    if constexpr (std::same_as<F, Fsync>)
      if (!outcome) unsynced_.record_sync_error(op, outcome.error());
    if constexpr (std::same_as<F, Ipc>) unsynced_.record_query(op, outcome);
    if (outcome || connection->is_open()) {
      if constexpr (AnyOf<F, Removexattr, Fremovexattr>) {
        // The first attempt has removed the xattr.
        if (attempt > 0 && !outcome && outcome.error() == Errno::nodata) return typename F::Reply{};
      }
      if constexpr (NewEntryOrPut<F> || std::same_as<F, Link>) {
        // Without a log, the lookup may have failed to show the first attempt: check again.
        if (attempt > 0 && !number && !outcome && outcome.error() == Errno::exist) {
          if (auto outcome_found = find_lost_outcome(connection, call, op))
            return *std::move(outcome_found);
        }
      }
      return outcome;
    }
    if (outcome.error() != Errno::notconn || !(number || may_replay(op))) return outcome;
  }
  return too_many_attempts(F::name, target_inode(op));
}

Result<Dict> ProtocolClient::ask_request_log(const ConnectionPtr& connection, const Call& call,
                                             std::int64_t number) {
  Call own{.deadline = call.deadline};
  Getxattr ask{.loc = Loc::of(inodes().root()), .name_ = std::string(request_log::outcome.text)};
  ask.xdata.set_int(request_log::number, number);
  TRY(Getxattr::Reply reply, exchange(connection, own, ask));
  return std::move(reply.dict);
}

/// The sizes are those around the append, because distribute derives its offset from them.
Result<Write::Reply> ProtocolClient::rebuild_append_reply(const ConnectionPtr& connection,
                                                          Call& call, const Write& op,
                                                          const Dict& entry) {
  Fstat ask{.fd = op.fd};
  TRY_VOID(open_fds(ask));
  TRY(const Fstat::Reply now, exchange(connection, call, ask));
  Write::Reply reply{
      .written = static_cast<std::uint32_t>(entry.get_int(request_log::written).value_or(0)),
      .prestat = now.stat,
      .poststat = now.stat};
  reply.prestat.size = static_cast<std::uint64_t>(entry.get_int(request_log::offset).value_or(0));
  reply.poststat.size = reply.prestat.size + reply.written;
  return reply;
}

/// Looks up the name, regardless of the inode that this client expects there.
Result<Lookup::Reply> ProtocolClient::lookup_name(const ConnectionPtr& connection, Call& call,
                                                  const Loc& loc) {
  Lookup lookup{.loc = Loc::of(loc.parent, loc.name)};
  return exchange(connection, call, lookup);
}

Result<std::string> ProtocolClient::ask_cache_epoch(const ConnectionPtr& connection,
                                                    Nanos deadline) {
  Call call{.deadline = deadline};
  Getxattr ask{.loc = Loc::of(inodes().root()), .name_ = std::string(cache_epoch_keys::epoch.text)};
  const Result<Getxattr::Reply> answer = exchange(connection, call, ask);
  if (answer) return std::string(answer->dict.get_text(cache_epoch_keys::epoch).value_or(""));
  const Errno code = answer.error().code;
  if (!connection->is_open() || code == Errno::timedout || code == Errno::notconn)
    return raise(code);
  return std::string();
}

template <class F>
Result<typename F::Reply> ProtocolClient::exchange_tracked(const ConnectionPtr& connection,
                                                           Call& call, F& op) {
  Result<typename F::Reply> outcome = exchange(connection, call, op);
  Inode* const file = changed_file(op);
  auto* const known = file ? file->slots().get<RemoteInode>(index()) : nullptr;
  if (!known || !known->last_sync) return outcome;
  if constexpr (std::same_as<F, Write>) {
    if (outcome) {
      known->last_sync->record_write(op, *outcome);
      return outcome;
    }
  }
  known->last_sync.reset();
  return outcome;
}

Result<Fsync::Reply> ProtocolClient::exchange_tracked(const ConnectionPtr& connection, Call& call,
                                                      Fsync& op) {
  LastSync::Request request{.scope = SyncScope::take_from(op.xdata),
                            .is_data_only = op.datasync,
                            .connected_at = connected_at_,
                            .fd = number(*op.fd)};
  std::shared_ptr<LastSync>& last = remote(*op.fd->inode()).last_sync;
  // Any other key gives the brick more to do than the sync.
  const bool is_plain = std::ranges::all_of(
      op.xdata, [](const Dict::Entry& entry) { return entry.first == lost_writes::receipt_key; });
  if (auto reply = last && is_plain ? last->answer(request, lane().now()) : std::nullopt) {
    reached("client: a sync is answered without a request");
    return *std::move(reply);
  }
  last = request.scope.empty() ? nullptr : std::make_shared<LastSync>(std::move(request));
  const std::shared_ptr<LastSync> own = last;
  Result<Fsync::Reply> reply = exchange(connection, call, op);
  if (!reply) remote(*op.fd->inode()).last_sync.reset();
  if (reply && own) own->record_reply(*reply, lane().now());
  return reply;
}

/// Sends one request and decodes its reply.
/// cost  1 round trip
template <class F>
Result<typename F::Reply> ProtocolClient::exchange(const ConnectionPtr& connection, Call& call,
                                                   F& op) {
  TRY_VOID(await_volfile());
  // Such a graph cannot see the names on a new brick, and takes that brick's range for a hole.
  if (EntryWriteOrPut<F> && is_outdated_) return outdated();
  if (needs_all_subvolumes(op) &&
      (is_outdated_ || own_generation().is_superseded_by(missed_generation_)))
    return outdated();
  // The caller may have learned about the brick on an earlier connection, or from another brick.
  if (!is_ashlar(peer_))
    if (auto answer = answer_for_glusterfs(op)) return *std::move(answer);
  XdrWriter out;
  // GlusterFS does not know the translator pid, and would squash the request.
  const bool needs_old_pid = call.pid == pids::translator && !is_ashlar(peer_);
  if (options_.send_gids && !needs_old_pid) {
    out = connection->begin_call(msg::programs::glfs4, F::procedure, call);
  } else {
    Call adapted = call;
    if (!options_.send_gids) adapted.groups = {call.gid};
    if (needs_old_pid) adapted.pid = pids::no_root_squash;
    out = connection->begin_call(msg::programs::glfs4, F::procedure, adapted);
  }
  // Bricks do not check reads and writes, so the groups in the credential are enough for them.
  const bool sends_all_groups = !AnyOf<F, Read, Write> && options_.send_gids && is_ashlar(peer_) &&
                                !all_groups::fit_into_credential(call);
  if (sends_all_groups) all_groups::add_to(op.xdata, call);
  const bool sends_trace = trace::is_sampled(call.id) && is_ashlar(peer_);
  if (sends_trace) op.xdata.set_int(trace::context, static_cast<std::int64_t>(call.id));
  const bool asks_for_time = AnyOf<F, Lookup, Write> && needs_time();
  const Nanos asked_at = asks_for_time ? lane().now() : Nanos(0);
  if (asks_for_time) op.xdata.set_int(handshake_keys::server_time, 1);
  glfs4::encode_request(out, op, static_cast<glfs4::FdNumbers&>(*this));
  if (asks_for_time) op.xdata.erase(handshake_keys::server_time);
  if (sends_all_groups) op.xdata.erase(caller_keys::groups);
  if (sends_trace) op.xdata.erase(trace::context);
  Connection::CallOptions options{.deadline = call.deadline, .may_block = may_wait_for_others(op)};
  if constexpr (std::same_as<F, Read>) options.split = split_read;
  if constexpr (AnyOf<F, Xattrop, Fxattrop, Inodelk, Finodelk>)
    options.is_deferrable = op.xdata.contains(compound_keys::deferrable);
  ++request_count_;
  Result<Connection::Reply> raw = connection->call(std::move(out), payload_of(op), options);
  if (!raw) {
    if (!raw.error().detail.empty()) log_.debug("{}: {}", F::name, describe(raw.error()));
    return raise(raw.error().code);
  }
  TRY_VOID(await_volfile());
  XdrReader in(raw->results);
  std::int64_t number = glfs4::no_fd;
  auto outcome = glfs4::decode_reply<F>(in, std::move(raw->payload), number);
  if (!outcome) {
    if (outcome.error() == Errno::badmsg)
      log_.warning("{}: {}", connection->name(), describe(outcome.error()));
    outcome.error().origin = name();
    return outcome;
  }
  if (asks_for_time) {
    record_time(outcome->xdata, asked_at);
    outcome->xdata.erase(handshake_keys::server_time);
  }
  TRY_VOID(finish(connection, call, op, *outcome, number));
  return outcome;
}

template Result<Ipc::Reply> ProtocolClient::exchange(const ConnectionPtr&, Call&, Ipc&);
template Result<Lk::Reply> ProtocolClient::exchange(const ConnectionPtr&, Call&, Lk&);
template Result<Flush::Reply> ProtocolClient::exchange(const ConnectionPtr&, Call&, Flush&);

/// Validates a successful reply and updates the client's state from it.
template <class F>
Result<Void> ProtocolClient::finish(const ConnectionPtr& connection, Call& call, F& op,
                                    typename F::Reply& reply, std::int64_t number) {
  if constexpr (NewEntryOrPut<F> || std::same_as<F, Lookup>) {
    const bool may_lack_gfid = op.xdata.get_int(keys::gfidless_lookup).value_or(0) != 0;
    if (!reply.stat.is_valid() && !(may_lack_gfid && reply.stat.type() != 0))
      return raise(Errno::inval, "the brick's reply has no valid attributes");
  }
  if constexpr (std::same_as<F, Lookup>) {
    if (op.loc.inode && op.loc.gfid() != reply.stat.gfid) {
      Error changed(Errno::stale, name());
      changed.xdata.set_int(DictKey("gfid-changed"), 1);
      return std::unexpected(std::move(changed));
    }
  } else if constexpr (std::same_as<F, Create>) {
    reply.fd = make_fd(connection, inodes().intern(reply.stat), op.flags, false, call.pid, number);
  } else if constexpr (AnyOf<F, Open, Opendir>) {
    constexpr bool is_dir = std::same_as<F, Opendir>;
    std::int32_t flags = O_DIRECTORY;
    if constexpr (!is_dir) flags = op.flags;
    reply.fd = make_fd(connection, op.loc.inode, flags, is_dir, call.pid, number);
  } else if constexpr (std::same_as<F, Read>) {
    if (reply.data.size() > op.size)
      return raise(Errno::io, "the brick returned more data than was requested");
  } else if constexpr (AnyOf<F, Readdir, Readdirp>) {
    for (DirEntry& entry : reply.entries) entry.d_off = offsets_.pack(entry.d_off);
  } else if constexpr (std::same_as<F, Lk>) {
    if (op.cmd == LockCmd::setlk || op.cmd == LockCmd::setlkw)
      record_lock(call, op, reply.xdata.get_int(lock_keys::receipt));
    if (RemoteFd* known = remote(*op.fd); known && op.xdata.contains(lock_keys::shortcuts))
      known->has_offer = reply.xdata.erase(lock_delegation::offer);
  } else if constexpr (std::same_as<F, Put>) {
    if (!op.data.empty()) unsynced_.record_change(inodes().intern(reply.stat));
  } else if constexpr (std::same_as<F, Fxattrop>) {
    RemoteFd* known = remote(*op.fd);
    if (known && connection == session_ && reply.xdata.contains(compound_keys::then_release))
      known->number = glfs4::no_fd;
  } else if constexpr (std::same_as<F, Flush>) {
    drop_locks(op.fd->gfid(), call.lk_owner, whole_file_unlock);  // also those granted meanwhile
  }
  if constexpr (AnyOf<F, Mkdir, Readdir, Readdirp>)
    if (Dict decision = delegation::attached::decision_in(reply.xdata); !decision.empty())
      notify_parents(CacheInvalidation{.xdata = std::move(decision)});
  count_unsynced_change(call, op, &reply.xdata);
  return Void{};
}

FdPtr ProtocolClient::make_fd(const ConnectionPtr& connection, InodePtr inode, std::int32_t flags,
                              bool is_dir, std::int32_t pid, std::int64_t number) {
  auto remote = remote_fds_.make(inode->gfid());
  remote->is_dir = is_dir;
  remote->pid = pid;
  if (const auto* known = ledger::find_account(*inode, *this))
    remote->losses_seen = known->losses();
  remote->flags = flags & ~(O_CREAT | O_EXCL | O_TRUNC);
  // The connection may have been lost between the reply and now.
  if (connection == session_ && connection->is_open()) remote->number = number;
  FdPtr fd(new Fd(std::move(inode), flags, pid));
  const auto close = [this](RemoteFd& gone) { lock_delegations_.close(gone); };
  fd->slots().put(index(), std::make_unique<RemoteFdSlot>(std::move(remote), close));
  return fd;
}

/// Counts an acknowledged change that an fsync promises to make durable. The counters and xattrs of
/// the translators are not among these, except for the size of a sharded file. `reply` is null
/// if the reply to the change was lost.
template <class F>
void ProtocolClient::count_unsynced_change(const Call& call, const F& op, Dict* reply) {
  const Effects effects = effects_of(op);
  for (const Loc* name : {effects.added, effects.removed})
    if (name != nullptr) unsynced_.record_change(name->parent);
  bool changes_data = effects.data.has_value();
  bool changes_attributes = ChangesAttributes<F> && !call.is_internal();
  if constexpr (std::same_as<F, Write>) {
    changes_data = !is_synchronous(op);
    changes_attributes = op.xdata.contains(compound_keys::then_setattr);
  } else if constexpr (AnyOf<F, Ftruncate, Fallocate, Discard, Zerofill>) {
    changes_data = (op.fd->flags() & O_DSYNC) == 0;
  } else if constexpr (AnyOf<F, Xattrop, Fxattrop>) {
    changes_data = changes_sharded_size(op.dict);
  }
  if (effects.object != nullptr && (changes_data || changes_attributes))
    unsynced_.record_change(InodePtr(effects.object), changes_attributes);
  if constexpr (ChangesObject<F> || ChangesNames<F> || AnyOf<F, Xattrop, Fxattrop, Ipc>)
    reply != nullptr ? checkpoints_.record_time(*reply) : checkpoints_.ask_for_time();
}

}  // namespace ashlar::client
