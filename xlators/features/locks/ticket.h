// The identity of a lock's holder, and the ticket on which a blocked request waits.
#pragma once

#include <optional>

#include "core/call.h"
#include "core/fiber.h"
#include "core/runtime/invariant.h"
#include "core/wire_errno.h"

namespace ashlar::locks {

/// The party that holds or wants a lock: a client and an lk-owner.
struct Holder {
  ClientPtr client;  ///< Null: the brick itself.
  LkOwner owner;
  std::int32_t pid = 0;  ///< Reported to other clients, but not compared.

  static Holder of(const Call& call) { return {call.client, call.lk_owner, call.pid}; }
  bool is_internal() const { return Call{.pid = pid}.is_internal(); }
};

/// Compares uids too, because a migrated lock has a stand-in Client with the uid of its client.
inline bool is_same_client(const ClientPtr& a, const ClientPtr& b) {
  return a == b || (a && b && a->uid() == b->uid());
}
inline bool is_same_holder(const Holder& a, const Holder& b) {
  return a.owner == b.owner && is_same_client(a.client, b.client);
}

/// Represents one waiting fiber in a queue, and lives on that fiber's stack. The code that
/// completes a ticket also removes it from the queue. The fiber touches nothing but the ticket
/// until it has read the outcome.
class Ticket {
 public:
  void complete(Errno outcome) {
    invariant(!outcome_, "a waiting request is answered once");
    outcome_ = outcome;
    sleeper_.wake_all();
  }
  /// Returns `signaled` once the ticket is completed. After a timeout or a cancellation the ticket
  /// is still in its queue, and the caller removes it or waits again. Suspends.
  Wake wait(Nanos deadline = never) {
    while (!outcome_)
      if (const Wake wake = sleeper_.wait(deadline); wake != Wake::signaled && !outcome_)
        return wake;
    return Wake::signaled;
  }
  /// Valid once the ticket is completed.
  Errno outcome() const { return *outcome_; }

 private:
  std::optional<Errno> outcome_;
  WaitQueue sleeper_;
};

}  // namespace ashlar::locks
