// The translator protocol/client, which sends fops to one brick.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "core/graph.h"
#include "core/leaf_offset.h"
#include "core/xlator.h"
#include "protocol/cluster/generation.h"
#include "protocol/peer_kind.h"
#include "rpc/client.h"
#include "rpc/codec/glfs4.h"
#include "rpc/tls/options.h"
#include "xlators/protocol/client/checkpoint_watch.h"
#include "xlators/protocol/client/count_exchange.h"
#include "xlators/protocol/client/fd_registry.h"
#include "xlators/protocol/client/lag.h"
#include "xlators/protocol/client/lock_delegations.h"
#include "xlators/protocol/client/options.h"
#include "xlators/protocol/client/remote_fd.h"
#include "xlators/protocol/client/request_slots.h"
#include "xlators/protocol/client/unsynced.h"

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
class ProtocolClient final : public EveryFopXlator<ProtocolClient>,
                             public ledger::Brick,
                             private glfs4::FdNumbers {
 public:
  using Options = client::Options;
  ProtocolClient(Setup setup, Options options);
  ~ProtocolClient() override;

  Result<Void> init() override;
  /// Returns all lock delegations.
  void catch_up() override { lock_delegations_.return_all(); }
  void fini() override;
  Result<Void> reconfigure(const OptionMap& options) override;
  void dump(StateDump& out) const override;
  void take_over(Xlator& old) override {
    unsynced_.take_over(static_cast<ProtocolClient&>(old).unsynced_);
    checkpoints_.take_over(static_cast<ProtocolClient&>(old).checkpoints_);
  }
  bool reveals_crashes() const override { return !boot_id_.empty(); }
  Nanos lost_at() const override { return session_ && session_->is_open() ? never : lost_at_; }
  Result<Void> take_checkpoint(Nanos deadline) override { return checkpoints_.take(deadline); }

  /// cost  1 round trip
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op);

  using EveryFopXlator<ProtocolClient>::fop;
  /// Refuses a remote client's request for a LocalFile, and sends any other.
  Result<Fgetxattr::Reply> fop(Call& call, Fgetxattr& op) override;

  /// Decodes a callback and notifies the parents.
  void handle_callback(std::uint32_t procedure, XdrReader& body);

 private:
  friend class CheckpointWatch;
  friend class CountExchange;
  friend class LagWatch;
  friend class LockDelegations;
  friend class UnsyncedChanges;

  static constexpr int attempts_max = 16;

  // fops.cc
  template <class F>
  Result<Void> prepare(F& op) const;
  /// Answers a valid request here if it can, and otherwise delivers it.
  template <class F>
  Result<typename F::Reply> dispatch(Call& call, F& op);
  Result<Ipc::Reply> dispatch(Call& call, Ipc& op);
  Result<Getxattr::Reply> dispatch(Call& call, Getxattr& op);
  Result<Fsync::Reply> dispatch(Call& call, Fsync& op);
  Result<Lk::Reply> dispatch(Call& call, Lk& op);
  Result<Flush::Reply> dispatch(Call& call, Flush& op);
  Result<Fsetxattr::Reply> dispatch(Call& call, Fsetxattr& op);
  Result<Fxattrop::Reply> dispatch(Call& call, Fxattrop& op);
  Result<Write::Reply> dispatch(Call& call, Write& op);
  /// Sends the request until the brick answers it or a resend is not safe.
  /// is_in_doubt  is left set if a request that has failed may have taken effect
  template <class F>
  Result<typename F::Reply> deliver(Call& call, F& op, bool& is_in_doubt);
  template <class F>
  Result<typename F::Reply> deliver(Call& call, F& op) {
    bool is_in_doubt = false;
    return deliver(call, op, is_in_doubt);
  }
  template <class F>
  Result<typename F::Reply> lock_until_deadline(const Call& call, const F& op);
  template <class F>
  Result<typename F::Reply> exchange(const ConnectionPtr& connection, Call& call, F& op);
  /// As exchange(), and keeps the file's LastSync up to date.
  template <class F>
  Result<typename F::Reply> exchange_tracked(const ConnectionPtr& connection, Call& call, F& op);
  /// As exchange(), unless the file's LastSync has the answer.
  Result<Fsync::Reply> exchange_tracked(const ConnectionPtr& connection, Call& call, Fsync& op);
  /// As exchange(), unless the file's lock delegation has the answer.
  Result<Lk::Reply> exchange_tracked(const ConnectionPtr& connection, Call& call, Lk& op) {
    return lock_delegations_.exchange_or_answer(connection, call, op);
  }
  Result<Flush::Reply> exchange_tracked(const ConnectionPtr& connection, Call& call, Flush& op) {
    return lock_delegations_.exchange_or_answer(connection, call, op);
  }
  template <class F>
  Result<Void> finish(const ConnectionPtr& connection, Call& call, F& op, typename F::Reply& reply,
                      std::int64_t number);
  FdPtr make_fd(const ConnectionPtr& connection, InodePtr inode, std::int32_t flags, bool is_dir,
                std::int32_t pid, std::int64_t number);
  template <class F>
  Result<Void> open_fds(const F& op);
  template <class F>
  bool may_replay(const F& op) const;
  template <class F>
  void count_unsynced_change(const Call& call, const F& op, Dict* reply);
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

  // files.cc, on which the lock delegations build
  RemoteFd* remote(Fd& fd) const;
  RemoteFdPtr remote_shared(Fd& fd) const;
  void release(RemoteFd& fd, bool ends_delegation);
  Result<Void> ensure_open(const FdPtr& fd);
  Result<Void> reopen(const ConnectionPtr& connection, const RemoteFdPtr& fd);
  Result<Void> reclaim_locks(const ConnectionPtr& connection, RemoteFd& fd);
  void reopen_all(const ConnectionPtr& connection);
  void forget_numbers();
  void await_missing_files(const ConnectionPtr& connection, std::vector<RemoteFdPtr> files,
                           Nanos pause_max);
  /// The open fds of the file that may have locks.
  std::vector<RemoteFdPtr> lockers_of(const Gfid& gfid) const;
  /// Sends a lock that a program holds already, or an unlock, with the key `reason`. Suspends.
  Result<Lk::Reply> resend_lock(Connection& connection, const RemoteFd& fd,
                                const HeldLocks::Held& lock, KeyName reason);
  void record_lock(const Call& call, const Lk& op, std::optional<std::int64_t> receipt);
  void drop_locks(const Gfid& gfid, const LkOwner& owner, const Flock& range);
  RemoteInode& remote(Inode& inode) { return inode.slots().get_or_make<RemoteInode>(index()); }
  ledger::Account& account(Inode& inode) const { return ledger::account_of(inode, *this); }
  void record_lock_request(const Fd& fd);
  void lose_locks(RemoteFd& fd);
  void hold_writes_for_locks();
  bool may_have_locks(const Fd& fd) const {
    const auto* known = fd.inode()->slots().get<RemoteInode>(index());
    return known && known->was_locked;
  }

  // local_reads.cc
  std::optional<Read::Reply> read_locally(const Call& call, const Read& op);
  std::optional<Read::Reply> read_local_disk(const std::shared_ptr<LocalReader>& reader,
                                             const Call& call, const Read& op);
  void open_local_reader(const FdPtr& fd, RemoteFd& remote);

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
  std::vector<ProtocolClient*> all_bricks() const;
  Result<ConnectionPtr> usable(const Call& call);
  std::unexpected<Error> not_connected() const;
  std::unexpected<Error> too_many_attempts(std::string_view fop, const Inode* inode) const;
  TransportOptions transport_options() const;
  ConnectionOptions connection_options() const;
  std::shared_ptr<TlsCredentials> choose_certificates();
  Error refused(Errno refusal);
  Result<Endpoint> find_brick();
  Result<Endpoint> ask_any_glusterd();
  Result<Endpoint> ask_glusterd(const Endpoint& glusterd);
  Result<Void> greet(Connection& connection);
  Result<Void> set_volume(Connection& connection, bool reopens);
  Dict handshake_dict();
  Result<Void> accept_answer(const msg::SetvolumeReply& reply);
  bool needs_time() const;
  void record_time(const Dict& reply, Nanos asked_at);
  void went_up(Connection& connection);
  void went_down(const Error& reason);
  void end_session();
  bool attempt_failed(const Error& error);
  void set_child_up(bool is_up);
  Nanos reconnect_wait() const;
  Result<Void> check_locks_are_kept(const Call& call, bool is_repeated) const;
  Nanos wait_after(Nanos silence) const;

  Options options_;
  OptionMap raw_options_;
  TlsOptions tls_;
  std::shared_ptr<TlsCredentials> credential_;  ///< For glusterd; null without a credential.
  CallbackProgram callbacks_{*this};
  std::unique_ptr<RpcClient> rpc_;
  /// The connection on which fd numbers are valid: set from SETVOLUME until the connection is lost.
  ConnectionPtr session_;
  FdRegistry remote_fds_;
  LockDelegations lock_delegations_{*this};
  LagWatch lag_{*this};
  UnsyncedChanges unsynced_{*this};
  CheckpointWatch checkpoints_{*this};
  CountExchange counts_{*this};
  const Xlator* set_ = nullptr;  ///< The nearest ancestor that is replicate or disperse.
  RequestSlots request_slots_;
  LeafOffsets offsets_;
  Gfid context_id_;
  PeerKind peer_ = PeerKind::glusterfs;  ///< Of the brick, by the latest handshake.
  std::string volume_id_;
  std::string boot_id_;  ///< Of the brick's host; empty if the brick sends none.
  bool is_fenced_ = false;
  bool is_same_host_ = false;        ///< The brick is on this host.
  bool has_local_link_ = false;      ///< See rpc/shm/link.h.
  std::uint64_t request_count_ = 0;  ///< Of fops and releases.
  Pace local_pace_;
  std::uint64_t local_read_count_ = 0;
  std::uint64_t setvolume_count_ = 0;
  std::size_t searches_ = 0;  ///< For the brick's host, since the last connection.
  std::uint64_t connection_count_ = 0;
  /// By the client's wall clock. Empty if the brick does not report its time.
  std::optional<Nanos> time_reported_at_;
  std::size_t lock_probes_ = 0;  ///< See hold_writes_for_locks().
  Nanos connected_at_{0}, lost_at_{0};
  std::string why_lost_ = "no answer yet";
  std::string dialed_;        ///< HOST:PORT of the brick or of its glusterd, in the latest attempt.
  Nanos silence_at_loss_{0};  ///< How long the brick had been silent at `lost_at_`.
  /// The latest ones that any brick has reported.
  generation::Generation newest_generation_, overdue_generation_;
  /// The latest one that a handshake has reported. Other clients have not waited for this one.
  generation::Generation missed_generation_;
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
