#pragma once

#include <list>
#include <memory>

#include "core/log.h"
#include "core/sync.h"
#include "rpc/transport/transport.h"

namespace ashlar {

/// Connections whose peers have not said yet what they want, or who they are. There is room for a number of them, for some
/// time: whoever only holds connections open, or sends a byte a minute, keeps nobody else out.
class PendingConnections {
 public:
  /// count_max  one more ends the one that has been here longest
  /// patience   for each
  struct Limits {
    std::size_t count_max = 512;
    Nanos timeout = std::chrono::seconds(20);
  };

  /// One of them, until this is destroyed.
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

  /// `lane` outlives it, and it all stays. `name`: for the log.
  PendingConnections(Lane& lane, const std::string& name, Limits limits)
      : lane_(lane), log_(name), limits_(limits) {}

  /// `transport` outlives the stay, or nothing suspends between their ends. Does not suspend.
  TicketPtr admit(Transport& transport);
  /// Ends those whose time is up. Suspends until the fiber is asked to end.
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
