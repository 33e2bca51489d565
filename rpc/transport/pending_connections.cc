#include "rpc/transport/pending_connections.h"

namespace ashlar {

PendingConnections::Ticket::Ticket(PendingConnections& all, Transport& transport)
    : all_(all),
      transport_(transport),
      since_(all.lane_.now()),
      place_(all.tickets_.insert(all.tickets_.end(), this)) {}

PendingConnections::Ticket::~Ticket() {
  if (place_ != all_.tickets_.end()) all_.tickets_.erase(place_);
}

PendingConnections::TicketPtr PendingConnections::admit(Transport& transport) {
  while (tickets_.size() >= limits_.count_max) end_first("others wait at the door");
  TicketPtr ticket(new Ticket(*this, transport));
  arrived_.notify_all();
  return ticket;
}

void PendingConnections::end_first(std::string_view why) {
  Ticket& first = *tickets_.front();
  tickets_.pop_front();
  first.place_ = tickets_.end();
  log_.warning("disconnecting {}, which has not said what it wants: {}",
               first.transport_.peer().text, why);
  first.transport_.shut_down();
}

void PendingConnections::watch() {
  for (;;) {
    if (tickets_.empty()) {
      if (arrived_.wait() == Wake::canceled) return;
      continue;
    }
    const Nanos due = tickets_.front()->since_ + limits_.timeout;
    if (lane_.now() >= due) {
      end_first("its time is up");
    } else if (this_fiber::sleep_until(due) == Wake::canceled) {
      return;
    }
  }
}

}  // namespace ashlar
