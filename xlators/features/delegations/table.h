// The delegations that a brick has granted, and the requests that conflict with them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "core/statedump.h"
#include "core/sync.h"
#include "protocol/delegation.h"

namespace ashlar::delegation {

/// Identifies a client across reconnects. 0 is the brick itself.
using HolderId = std::uint64_t;

struct Delegation;
struct Holder;

/// A set of keys, and the delegations that cover exactly these. The readers of an unchanged
/// directory share one, so the table has each of its entries once.
struct Coverage : std::enable_shared_from_this<Coverage> {
  using Member = std::pair<HolderId, Id>;

  std::vector<Key> keys;
  std::uint64_t digest = 0;  ///< Of the keys, in any order.
  std::map<Member, Delegation*> members;
  std::set<Member> unrecalled;
  std::size_t write_count = 0;
};

struct Delegation {
  Holder* holder = nullptr;
  Id id = 0;
  bool is_write = false;
  bool is_claim = false;  ///< See claim_key.
  Key directory = 0;
  Key parent_listing = 0;  ///< Covered by write delegations only.
  /// Null while it covers nothing.
  std::shared_ptr<Coverage> coverage = nullptr;
  /// After a recall: the time at which the brick stops waiting for the holder.
  Nanos revoke_at = never;
};

struct Holder {
  HolderId id = 0;
  ClientPtr client;                   ///< Null while it is not connected.
  std::optional<HolderId> successor;  ///< The next graph of the client, which sends its log.
  Nanos lease_end{0};
  Nanos changed_at{0};  ///< When the brick last completed a change for it.
  std::map<Id, Delegation> delegations;
  /// Every RENEW reports these until the client returns them. Revoked ones are only here.
  std::set<Id> recalled;
  std::set<Id> revoked_writes;  ///< The write delegations among these that have ended.
};

/// Does not suspend, except in wait_for_others().
class Table {
 public:
  /// A change or a lock request, from its arrival until its reply. No other client gets a
  /// delegation that covers what it touches.
  class Request {
   public:
    Request(Table& table, HolderId sender, const Touched& touched);
    ~Request();
    Request(const Request&) = delete;
    Request& operator=(const Request&) = delete;

    /// It no longer waits for delegations.
    void set_admitted() { is_admitted_ = true; }

   private:
    friend class Table;
    Table& table_;
    const HolderId sender_;
    const Touched& touched_;
    bool is_admitted_ = false;
    Request* previous_ = nullptr;
    Request* next_;
  };

  /// ask_to_renew  sends the callback that tells a client of a recall
  Table(Lane& lane, std::function<void(const ClientPtr&)> ask_to_renew)
      : lane_(lane), ask_to_renew_(std::move(ask_to_renew)) {}

  bool has_write_delegations() const { return write_count_ > 0; }
  Holder* find(HolderId holder);
  Delegation* find(HolderId holder, Id id);
  Holder& add_holder(HolderId holder);
  void remove_holder(HolderId holder);
  /// From now on the holder's write delegations end with its lease.
  void disconnect(Holder& holder);
  /// From now on the fops of `successor` do not conflict with the holder's delegations.
  void set_successor(HolderId holder, HolderId successor);
  /// Records that the holder has made a change, and so may still be sending its log.
  void record_progress(HolderId holder);

  /// Returns the delegation with this id, which covers nothing yet if it is new. Returns null if it
  /// is recalled, or if the table is full.
  Delegation* add(Holder& holder, Id id);
  /// Extends a delegation, unless another client's request or delegation conflicts with that.
  /// as_write  also makes it a write delegation
  bool cover(Delegation& delegation, std::vector<Key> keys, bool as_write);
  /// The holder gives the object a name in the directory, so its delegations of that directory
  /// must cover the object.
  void cover_entry(HolderId holder, const Gfid& directory, const Gfid& object);
  /// Grants a claim, unless another client has an admitted request or a delegation that concerns
  /// the object. Such delegations are recalled.
  bool claim(Holder& holder, Id id, Key object);
  bool has_claim(HolderId holder, Key object) const;
  /// The holder has returned the delegation, or was refused it.
  void remove(Holder& holder, Id id);

  /// Recalls the holder's delegations that cover the key and that `wanted` accepts.
  void recall_own(HolderId holder, Key key, const std::function<bool(const Delegation&)>& wanted);
  void recall_all(bool only_write);
  /// Recalls all delegations that cover an object which the brick itself has changed.
  void recall_outdated(Key key);
  /// The time until which another client may still use such a read delegation. Write delegations
  /// do not count: two holders could wait for each other's logs.
  Nanos outdated_until(HolderId sender);
  bool holds_for_writing(HolderId holder, Key key) const;
  /// Recalls the delegations of other clients that conflict with a fop, and returns the time at
  /// which it must ask again at the latest. A time in the past means that the fop can proceed.
  Nanos recall_others(HolderId sender, const Touched& touched, bool is_change);
  /// Waits until a delegation has ended, or until the deadline. Suspends.
  Wake wait_for_others(Nanos deadline) { return ended_.wait(deadline); }

  void dump(StateDump& out) const;

 private:
  using CoveragePtr = std::shared_ptr<Coverage>;

  std::vector<CoveragePtr> covering(Key key) const;
  bool has_key(const Coverage& coverage, Key key) const;
  /// Revokes the conflicting delegations of idle holders. Returns false if another one conflicts.
  bool clear_conflicts(const Delegation& delegation, Key key, bool as_write);
  /// Returns the coverage that has the keys of `base`, which may be null, and the `added` ones.
  CoveragePtr find_extended(const Coverage* base, const std::vector<Key>& added) const;
  void extend(Delegation& delegation, const std::vector<Key>& added);
  void add_keys(Coverage& coverage, const std::vector<Key>& keys);
  void forget_digest(const Coverage& coverage);
  void leave_coverage(Delegation& delegation);
  Nanos recall_members(Coverage& coverage, HolderId sender, bool is_change);
  void recall(Delegation& delegation);
  /// Ends a delegation without the holder, which learns of it with its next RENEW.
  void revoke(Delegation& delegation);
  void erase(Delegation& delegation);
  bool has_foreign_request(HolderId holder, const std::vector<Key>& sorted_keys) const;
  bool is_full() const;
  void revoke_idle();

  Lane& lane_;
  const std::function<void(const ClientPtr&)> ask_to_renew_;
  std::map<HolderId, Holder> holders_;
  std::unordered_multimap<Key, Coverage*> covered_;
  /// After a collision of digests, a coverage is missing here and is not shared.
  std::unordered_map<std::uint64_t, Coverage*> by_digest_;
  std::vector<Delegation*> outdated_;
  Request* requests_ = nullptr;
  std::size_t count_ = 0, write_count_ = 0;
  std::uint64_t recall_count_ = 0, timeout_count_ = 0;
  Condition ended_;
};

}  // namespace ashlar::delegation
