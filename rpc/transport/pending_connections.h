// Limits the number and the age of connections that have not completed a handshake.
#pragma once

#include <list>
#include <memory>

#include "core/log.h"
#include "core/sync.h"
#include "rpc/transport/transport.h"

namespace ashlar {

/// The connections whose peers have not yet sent a request or authenticated. The limits ensure that
/// a peer that only holds connections open, or sends very slowly, cannot lock others out.
class PendingConnections {
 public:
  /// count_max  one more connection closes the oldest
  /// timeout    for each connection
  struct Limits {
    std::size_t count_max = 512;
    Nanos timeout = std::chrono::seconds(20);
  };

  /// A connection is pending until its ticket is destroyed.
  class Ticket {
   public:
    ~Ticket();
    Ticket(const Ticket&) = delete;
    Ticket& operator=(const Ticket&) = delete;

   private:
    friend class PendingConnections;
    Ticket(PendingConnections& all, Transport& transport);

    PendingConnections& all_;
    Transport& transport_;
    const Nanos since_;
    std::list<Ticket*>::iterator place_;  // the end of the list once it was ended
  };
  using TicketPtr = std::unique_ptr<Ticket>;

  /// `lane` must outlive this object, and this object all tickets. `name` is for the log.
  PendingConnections(Lane& lane, const std::string& name, Limits limits)
      : lane_(lane), log_(name), limits_(limits) {}

  /// `transport` must outlive the ticket, or nothing may suspend between the destruction of the
  /// two. Does not suspend.
  TicketPtr admit(Transport& transport);
  /// Closes connections that time out. Suspends until the fiber is canceled.
  void watch();
  std::size_t count() const { return tickets_.size(); }

 private:
  void end_first(std::string_view why);

  Lane& lane_;
  const Log log_;
  const Limits limits_;
  std::list<Ticket*> tickets_;  // in the order of their arrival
  Condition arrived_;
};

}  // namespace ashlar
