// The translator protocol/client, which sends fops to one brick.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/graph.h"
#include "core/leaf_offset.h"
#include "core/xlator.h"
#include "protocol/cluster/generation.h"
#include "rpc/client.h"
#include "rpc/codec/glfs4.h"
#include "rpc/tls/options.h"
#include "xlators/protocol/client/options.h"
#include "xlators/protocol/client/remote_fd.h"
#include "xlators/protocol/client/request_slots.h"

namespace ashlar::client {

class ProtocolClient;

/// Receives the callbacks that a brick sends to its clients (docs/internals/wire-protocol.md).
class CallbackProgram final : public Program {
 public:
  explicit CallbackProgram(ProtocolClient& client)
      : Program(msg::programs::callback, "GlusterFS Callback"), client_(client) {}
  void serve(IncomingCall& call) override;
  bool is_ordered() const override { return true; }

 private:
  ProtocolClient& client_;
};

/// protocol/client: represents a remote brick in the graph.
///
/// Place    leaf of a client graph.
/// Promise  every request is answered or fails with ENOTCONN. After a lost connection a request is
///          resent only if that is safe (docs/internals/reconnect.md).
class ProtocolClient final : public EveryFopXlator<ProtocolClient>, private glfs4::FdNumbers {
 public:
  using Options = client::Options;
  ProtocolClient(Setup setup, Options options);
  ~ProtocolClient() override;

  Result<Void> init() override;
  /// Returns all lock delegations.
  void catch_up() override;
  void fini() override;
  Result<Void> reconfigure(const OptionMap& options) override;
  void dump(StateDump& out) const override;

  /// cost  1 round trip
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op);

  using EveryFopXlator<ProtocolClient>::fop;
  /// Refuses a remote client's request for a LocalFile, and sends any other.
  Result<Fgetxattr::Reply> fop(Call& call, Fgetxattr& op) override;

  /// Decodes a callback and notifies the parents.
  void handle_callback(std::uint32_t procedure, XdrReader& body);

 private:
  static constexpr int attempts_max = 16;

  // fops.cc
  template <class F>
  Result<Void> prepare(F& op) const;
  /// Sends the request until the brick answers it or a resend is not safe.
  /// is_in_doubt  is left set if a request that has failed may have taken effect
  template <class F>
  Result<typename F::Reply> deliver(Call& call, F& op, bool& is_in_doubt);
  template <class F>
  Result<typename F::Reply> lock_until_deadline(const Call& call, const F& op);
  template <class F>
  Result<typename F::Reply> exchange(const ConnectionPtr& connection, Call& call, F& op);
  /// As exchange(), and keeps the file's LastSync up to date.
  template <class F>
  Result<typename F::Reply> exchange_tracked(const ConnectionPtr& connection, Call& call, F& op);
  /// As exchange(), unless the file's LastSync has the answer.
  Result<Fsync::Reply> exchange_tracked(const ConnectionPtr& connection, Call& call, Fsync& op);
  template <class F>
  Result<Void> finish(const ConnectionPtr& connection, Call& call, F& op, typename F::Reply& reply,
                      std::int64_t number);
  template <class F>
  Result<Void> open_fds(const F& op);
  Result<DictReply> name_holder(const Call& call);
  template <class F>
  bool may_replay(const F& op) const;
  template <class F>
  void count_unsynced_change(const F& op);
  /// Returns the brick's cache epoch, or an empty string if it has none. Suspends.
  /// errors  notconn, timedout: the brick did not answer
  Result<std::string> ask_cache_epoch(const ConnectionPtr& connection, Nanos deadline);
  std::int64_t number(Fd& fd) override;

  // lost_reply.h
  template <class F>
  std::optional<Result<typename F::Reply>> resolve_lost_reply(const ConnectionPtr& connection,
                                                              Call& call, F& op,
                                                              const RequestSlots::Claim& claim);
  Result<Dict> ask_request_log(const ConnectionPtr& connection, const Call& call,
                               std::int64_t number);
  Result<Write::Reply> rebuild_append_reply(const ConnectionPtr& connection, Call& call,
                                            const Write& op, const Dict& entry);
  template <class F>
  std::optional<Result<typename F::Reply>> find_lost_outcome(const ConnectionPtr& connection,
                                                             Call& call, F& op);
  Result<Lookup::Reply> lookup_name(const ConnectionPtr& connection, Call& call, const Loc& loc);

  // remote files, files.cc
  RemoteFd* remote(Fd& fd) const;
  RemoteFdPtr remote_shared(Fd& fd) const;
  FdPtr make_fd(const ConnectionPtr& connection, InodePtr inode, std::int32_t flags, bool is_dir,
                std::int32_t pid, std::int64_t number);
  void release(RemoteFd& fd);
  Result<Void> ensure_open(const FdPtr& fd);
  Result<Void> reopen(const ConnectionPtr& connection, const RemoteFdPtr& fd);
  Result<Void> reclaim_locks(const ConnectionPtr& connection, RemoteFd& fd);
  void reopen_all(const ConnectionPtr& connection);
  void forget_numbers();
  void await_missing_files(const ConnectionPtr& connection, std::vector<RemoteFdPtr> files,
                           Nanos pause_max);
  /// The open fds of the file. cost  a pass over all fds
  std::vector<RemoteFdPtr> fds_of(const Gfid& gfid) const;
  /// Sends a lock that a program holds already, or an unlock, with the key `reason`. Suspends.
  Result<Lk::Reply> resend_lock(Connection& connection, const RemoteFd& fd,
                                const HeldLocks::Held& lock, KeyName reason);
  void record_lock(const Call& call, const Lk& op, std::optional<std::int64_t> receipt);
  void drop_locks(const Gfid& gfid, const LkOwner& owner, const Flock& range);
  RemoteInode& remote(Inode& inode) { return inode.slots().get_or_make<RemoteInode>(index()); }
  void record_lock_request(const Fd& fd) { remote(*fd.inode()).was_locked = true; }
  bool may_have_locks(const Fd& fd) const {
    const auto* known = fd.inode()->slots().get<RemoteInode>(index());
    return known && known->was_locked;
  }

  // lock_delegations.cc
  struct LockDelegation;
  using LockDelegationPtr = std::shared_ptr<LockDelegation>;
  /// As exchange_tracked(), but a delegation of the file's locks may answer the request.
  Result<Lk::Reply> exchange_or_answer(const ConnectionPtr& connection, Call& call, Lk& op);
  Result<Flush::Reply> exchange_or_answer(const ConnectionPtr& connection, Call& call, Flush& op);
  template <class F>
  Result<typename F::Reply> exchange_or_answer(const ConnectionPtr& connection, Call& call, F& op) {
    return exchange_tracked(connection, call, op);
  }
  template <class F>
  Result<typename F::Reply> exchange_counted(const ConnectionPtr& connection, Call& call, F& op);
  template <class F>
  std::optional<Result<typename F::Reply>> answer_or_return(const Call& call, const F& op);
  std::optional<Result<Lk::Reply>> answer(const LockDelegation& held, const Call& call,
                                          const Lk& op);
  std::optional<Result<Flush::Reply>> answer(const LockDelegation& held, const Call& call,
                                             const Flush& op);
  std::optional<std::int64_t> digest_for_delegation(const Call& call, const Lk& op);
  Result<Lk::Reply> lock_and_delegate(const ConnectionPtr& connection, Call& call, Lk op);
  void hold_until_due(const LockDelegationPtr& held);
  void await_mapped_writes(LockDelegation& held);
  Ipc::Reply hold_for_mapped_writes(const Ipc& op);
  Result<Void> hand_back(const LockDelegation& held);
  void end_delegation(LockDelegation& held);
  /// Ends a delegation that was requested through `fd`, which is being closed. Returns false if the
  /// fd must stay open on the brick until then; release() is called again.
  bool end_delegation_of(RemoteFd& fd);
  void recall_delegation(const Gfid& file);
  void recall_all_delegations();
  /// After the locks have been reclaimed on a new connection. Suspends.
  void return_lost_delegations(Connection& connection);

  // unsynced.cc
  void record_unsynced(const InodePtr& inode);
  /// Records a successful sync that covers the first `changes` changes of the inode.
  /// Sets recovery_keys::earlier_loss in `reply_xdata` if a later sync has to report a loss.
  /// errors  io: the brick had lost earlier changes in a crash
  Result<Void> record_sync(const Call& call, Fd& fd, std::uint64_t changes, Dict& reply_xdata);
  /// These bracket an FSYNC, so that a write-back error is not lost with its reply.
  void add_sync_receipt(const Call& call, Fsync& op);
  void record_sync_error(const Fsync& op, Error& error);
  /// Sets lost_writes::unsynced_age_key, for a request on the current connection.
  void add_unsynced_age(const Call& call, const Gfid& file, Dict& xdata);
  /// Like an FSYNC, the answer to lost_writes::query_ipc reports on the earlier changes.
  void record_query(const Ipc& op, const Result<Ipc::Reply>& outcome);
  /// Answers lost_writes::known_crash_ipc.
  Result<Ipc::Reply> report_known_crash(const Ipc& op);
  std::unexpected<Error> crash_error() const;
  /// After a handshake: finds out whether the brick still has all acknowledged changes. Suspends.
  Result<Void> check_cache_epoch(const ConnectionPtr& connection, Nanos deadline);
  void record_lost_cache();
  /// Answers unsynced::query_ipc.
  Ipc::Reply report_unsynced(const Ipc& op);

  // local_reads.cc
  std::optional<Read::Reply> read_locally(const Call& call, const Read& op);
  std::optional<Read::Reply> read_local_disk(const std::shared_ptr<LocalReader>& reader,
                                             const Call& call, const Read& op);
  void open_local_reader(const FdPtr& fd, RemoteFd& remote);

  // lag.cc
  Nanos lag_timeout() const;
  bool watches_silence() const;
  void offer_lag_keys(Dict& request);
  void watch_for_lag(Connection& connection);
  void handle_lag_notice(const Dict& notice);
  void report_lag(lag::State state);
  void check_all_bricks(bool alerts_others);
  void check_brick(bool alerts_others);
  std::vector<ProtocolClient*> all_bricks() const;
  void send_check(Dict xdata);
  void announce_departure();
  /// These answer lag::leave_ipc and lag::return_ipc.
  Result<Ipc::Reply> leave_brick();
  Result<Ipc::Reply> return_to_brick();
  void record_return();

  // generation.cc
  bool awaits_volfile() const;
  /// Waits until it is known whether an outdated graph may use its connection, and closes the
  /// connection if not. Suspends. errors  as check_may_connect()
  Result<Void> await_volfile();
  generation::Generation own_generation() const {
    return generation::Generation::parse(options_.generation);
  }
  void learn_generation(const Dict& notice, bool is_handshake);
  /// Disconnects an outdated graph. With `allows_switch`, a graph switch in progress may finish.
  void enforce_generation(bool allows_switch);
  Result<Void> check_may_connect() const;
  std::unexpected<Error> outdated() const;

  // connection.cc
  Result<ConnectionPtr> usable(const Call& call);
  std::unexpected<Error> not_connected() const;
  std::unexpected<Error> too_many_attempts(std::string_view fop, const Inode* inode) const;
  TransportOptions transport_options() const;
  ConnectionOptions connection_options() const;
  Result<Endpoint> find_brick();
  Result<Endpoint> ask_any_glusterd();
  Result<Endpoint> ask_glusterd(const Endpoint& glusterd);
  Result<Void> greet(Connection& connection);
  Result<Void> set_volume(Connection& connection);
  Dict handshake_dict();
  Result<Void> accept_answer(const msg::SetvolumeReply& reply);
  void went_up(Connection& connection);
  void went_down(const Error& reason);
  bool attempt_failed(const Error& error);
  void set_child_up(bool is_up);
  Nanos reconnect_wait() const;

  Options options_;
  OptionMap raw_options_;
  TlsOptions tls_;
  CallbackProgram callbacks_{*this};
  std::unique_ptr<RpcClient> rpc_;
  /// The connection on which fd numbers are valid: set from SETVOLUME until the connection is lost.
  ConnectionPtr session_;
  std::vector<std::weak_ptr<RemoteFd>> remote_fds_;
  std::map<Gfid, LockDelegationPtr> lock_delegations_;
  std::set<Gfid> lost_delegations_;  ///< The brick may have kept them from an earlier connection.
  std::uint64_t delegated_lock_count_ = 0;  ///< Of the locks that this client has granted itself.

  struct Lag {
    bool has_notices = false;  ///< The brick has confirmed lag::notices.
    bool is_stalled = false;   ///< According to its last notice on this connection.
    bool is_left = false;      ///< It was left behind, and the client has not connected since.
    bool is_needed = false;    ///< See lag::return_ipc.
    bool reports_stall = false, is_checking = false;  ///< A fiber does so.
    Nanos check_after{0};
    std::int64_t session = 0;  ///< See lag::session.
  };
  Lag lag_;
  RequestSlots request_slots_;
  LeafOffsets offsets_;
  Gfid context_id_;
  bool reports_reopening_ = false;  ///< See handshake_keys::reopens.
  std::string volume_id_;
  std::string boot_id_;  ///< Of the brick's host; empty if the brick sends none.
  bool is_fenced_ = false;
  bool accepts_groups_ = false;   ///< The brick reads groups from xdata, see protocol/all_groups.h.
  bool accepts_traces_ = false;   ///< See protocol/monitoring/trace.h.
  bool accepts_follows_ = false;  ///< See protocol/streams/keys.h.
  bool knows_clones_ = false;     ///< See protocol/cluster/clones.h.
  bool checks_replace_ = false;   ///< See protocol/names/replace_condition.h.
  bool accepts_relay_ = false;    ///< See protocol/streams/relay.h.
  bool has_atomic_put_ = false;   ///< See protocol/compound/atomic_put.h.
  bool knows_translator_pid_ = false;  ///< See handshake_keys::translator_pid.
  bool is_same_host_ = false;          ///< The brick is on this host.
  bool has_local_link_ = false;        ///< See rpc/shm/link.h.
  std::uint64_t request_count_ = 0;    ///< Of fops and releases.
  Pace local_pace_;
  std::uint64_t local_read_count_ = 0;
  /// The brick's boot id and cache epoch at the last complete handshake; empty where unknown.
  std::string checked_boot_id_, cache_epoch_;
  std::uint64_t setvolume_count_ = 0;
  std::size_t searches_ = 0;  ///< For the brick's host, since the last connection.
  std::uint64_t connection_count_ = 0;
  Nanos connected_at_{0}, lost_at_{0};
  std::string why_lost_ = "the first attempt is under way";
  /// The latest ones that any brick has reported.
  generation::Generation newest_generation_, overdue_generation_;
  Nanos volfile_due_{0};
  Condition generation_changed_;
  bool is_outdated_ = false;   ///< The graph has not followed `overdue_generation_` in time.
  bool is_redundant_ = false;  ///< An ancestor is replicate or disperse.
  bool was_ever_up_ = false;
  bool child_is_up_ = false;
  bool reported_down_ = false;
  bool is_stopping_ = false;
};

}  // namespace ashlar::client
