// Grants the POSIX locks of a file without a request while the brick has delegated them
// (docs/internals/locks.md).
//
// Such a lock is recorded in RemoteFd::locks like any other. It is therefore reclaimed after a lost
// connection, or makes its fd fail, and the translators above need not know who has granted it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include "core/fops.h"
#include "rpc/client.h"
#include "xlators/protocol/client/remote_fd.h"

namespace ashlar::client {

class ProtocolClient;

/// The lock delegations that one protocol/client has requested or holds, at most one for each file.
class LockDelegations {
 public:
  explicit LockDelegations(ProtocolClient& client) : client_(client) {}

  bool contains(const Gfid& file) const { return by_file_.contains(file); }
  std::size_t size() const { return by_file_.size(); }
  /// The number of locks that this client has granted itself.
  std::uint64_t granted_count() const { return granted_count_; }

  /// Sends the request, unless the file's delegation can answer it. May suspend.
  Result<Lk::Reply> exchange_or_answer(const ConnectionPtr& connection, Call& call, Lk& op);
  Result<Flush::Reply> exchange_or_answer(const ConnectionPtr& connection, Call& call, Flush& op);
  /// Answers mapped_writes::hold_ipc and mapped_writes::release_ipc.
  Ipc::Reply hold_for_mapped_writes(const Ipc& op);

  /// Closes `fd`. If a delegation was requested through it, it stays open on the brick until that
  /// has ended.
  void close(RemoteFd& fd);
  /// These start the return, and do not wait for it.
  void recall(const Gfid& file);
  void recall_all();
  /// Suspends until all current delegations have ended.
  void return_all();
  /// Returns the delegations of earlier connections, once their locks are reclaimed. Suspends.
  void return_lost(Connection& connection);

 private:
  struct LockDelegation;
  using LockDelegationPtr = std::shared_ptr<LockDelegation>;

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
  Result<Void> hand_back(const LockDelegation& held);
  void end_delegation(LockDelegation& held);

  ProtocolClient& client_;
  std::map<Gfid, LockDelegationPtr> by_file_;
  std::set<Gfid> lost_;            ///< The brick may have kept them from an earlier connection.
  std::multiset<Gfid> under_way_;  ///< The file of each LK and FLUSH that awaits its reply.
  std::uint64_t granted_count_ = 0;
};

}  // namespace ashlar::client
