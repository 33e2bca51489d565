// The delegations that a brick has granted, and the requests that conflict with them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <unordered_map>
#include <vector>

#include "core/statedump.h"
#include "core/sync.h"
#include "protocol/delegation.h"

namespace ashlar::delegation {

/// Identifies a client across reconnects. 0 is the brick itself.
using HolderId = std::uint64_t;

struct Holder;

struct Delegation {
  Holder* holder = nullptr;
  Id id = 0;
  bool is_write = false;
  Key directory = 0;
  Key parent_listing = 0;  ///< Covered by write delegations only.
  std::vector<Key> keys;   ///< All that it covers.
  /// After a recall: the time at which the brick stops waiting for the holder.
  Nanos revoke_at = never;
};

struct Holder {
  HolderId id = 0;
  ClientPtr client;  ///< Null while it is not connected.
  Nanos lease_end{0};
  std::map<Id, Delegation> delegations;
  /// Every RENEW reports these until the client returns them. Revoked ones are only here.
  std::set<Id> recalled;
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

   private:
    friend class Table;
    Table& table_;
    const HolderId sender_;
    const Touched& touched_;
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

  /// Returns the delegation with this id, which covers nothing yet if it is new. Returns null if it
  /// is recalled, or if the table is full.
  Delegation* add(Holder& holder, Id id);
  /// Extends a delegation, unless another client's request or delegation conflicts with that.
  /// as_write  also makes it a write delegation
  bool cover(Delegation& delegation, std::vector<Key> keys, bool as_write);
  /// The holder gives the object a name in the directory, so its delegations of that directory
  /// must cover the object.
  void cover_entry(HolderId holder, const Gfid& directory, const Gfid& object);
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
  /// Recalls the delegations of other clients that conflict with a fop, and returns the time until
  /// which it may have to wait for them. A time in the past means that the fop can proceed.
  Nanos recall_others(HolderId sender, const Touched& touched, bool is_change);
  /// Waits until a delegation has ended, or until the deadline. Suspends.
  Wake wait_for_others(Nanos deadline) { return ended_.wait(deadline); }

  void dump(StateDump& out) const;

 private:
  std::vector<Delegation*> covering(Key key) const;
  void recall(Delegation& delegation);
  /// Ends a delegation without the holder, which learns of it with its next RENEW.
  void revoke(Delegation& delegation);
  void erase(Delegation& delegation);
  bool has_foreign_request(HolderId holder, const std::vector<Key>& sorted_keys) const;
  void revoke_idle();

  Lane& lane_;
  const std::function<void(const ClientPtr&)> ask_to_renew_;
  std::map<HolderId, Holder> holders_;
  std::unordered_multimap<Key, Delegation*> covered_;
  std::vector<Delegation*> outdated_;
  Request* requests_ = nullptr;
  std::size_t write_count_ = 0;
  std::uint64_t recall_count_ = 0, timeout_count_ = 0;
  Condition ended_;
};

}  // namespace ashlar::delegation
