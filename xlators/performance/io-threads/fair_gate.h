// A semaphore that is fair between hosts, and between the users of a host.
#pragma once

#include <cstdint>
#include <deque>
#include <list>
#include <string>
#include <string_view>

#include "core/call.h"
#include "core/sync.h"

namespace ashlar {

/// Limits the number of concurrent callers. Waiting callers are admitted by self-clocked fair
/// queueing on two levels: the hosts share the cost that passes by their weights, and so do the
/// users of a host's connections. One user's callers are admitted in arrival order.
class FairGate {
 public:
  struct Claim {
    const Client* client = nullptr;  ///< Null for the brick's own calls.
    std::string_view host = {};
    std::uint32_t uid = 0;
    std::uint64_t host_weight = 1, user_weight = 1;
    std::uint64_t cost = 1;
  };

  explicit FairGate(std::size_t permits) : permits_(static_cast<std::ptrdiff_t>(permits)) {}

  /// Takes a permit if one is free.
  bool try_enter();
  /// Takes a permit, and suspends until `deadline` (lane time) if none is free. The caller has a
  /// permit only if the result is Wake::signaled.
  Wake enter(const Claim& claim, Nanos deadline);
  /// Returns a permit.
  void leave();
  /// Changes the number of permits. Callers that have one keep it.
  void resize(std::ptrdiff_t difference);
  /// Makes enter() return Wake::canceled for all waiting callers of this client.
  void cancel_client(const Client* client);
  std::size_t waiting() const;

 private:
  /// A waiting caller. It lives on that caller's stack.
  struct Ticket {
    const Claim& claim;
    WaitQueue turn = {};
    bool admitted = false;
    bool is_canceled = false;
  };
  /// `start` is the virtual time, on the level above, up to which a user or host has been served.
  struct User {
    std::uint64_t start = 0;
    std::deque<Ticket*> tickets = {};
    const Claim& next() const { return tickets.front()->claim; }
    std::uint64_t finish() const;
  };
  struct Host {
    std::string name;
    std::uint64_t start = 0, clock = 0;
    std::list<User> users = {};
    const Claim& next() const;
    std::uint64_t finish() const;
  };

  void queue(Ticket& ticket);
  void drop_canceled_tickets();
  bool admit_next();

  std::ptrdiff_t permits_;
  std::uint64_t clock_ = 0;
  std::list<Host> hosts_;  ///< Only hosts and users that have tickets.
};

}  // namespace ashlar
