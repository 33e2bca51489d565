// The per-client queues and the round-robin admission of FairGate.
#include "fair_gate.h"

#include <algorithm>

namespace ashlar {

FairGate::Line& FairGate::line_of(const Client* client) {
  auto found = std::ranges::find(lines_, client, &Line::client);
  if (found != lines_.end()) return *found;
  return lines_.emplace_back(client);
}

void FairGate::leave_line(const Client* client, const Ticket& ticket) {
  auto line = std::ranges::find(lines_, client, &Line::client);
  if (line == lines_.end()) return;
  std::erase(line->tickets, &ticket);
  if (line->tickets.empty()) lines_.erase(line);
}

Wake FairGate::enter(const Client* client, Nanos deadline) {
  if (permits_ > 0) {
    --permits_;
    return Wake::signaled;
  }
  Ticket ticket;
  line_of(client).tickets.push_back(&ticket);
  const Wake wake = ticket.turn.wait(deadline);
  if (ticket.admitted) return Wake::signaled;
  if (ticket.is_canceled) return Wake::canceled;
  leave_line(client, ticket);
  return wake;
}

bool FairGate::admit_next() {
  if (lines_.empty()) return false;
  lines_.splice(lines_.end(), lines_, lines_.begin());
  Line& line = lines_.back();
  Ticket& ticket = *line.tickets.front();
  line.tickets.pop_front();
  if (line.tickets.empty()) lines_.pop_back();
  ticket.admitted = true;
  ticket.turn.wake_one();
  return true;
}

void FairGate::leave() {
  ++permits_;
  if (permits_ > 0 && admit_next()) --permits_;
}

void FairGate::resize(std::ptrdiff_t difference) {
  permits_ += difference;
  while (permits_ > 0 && admit_next()) --permits_;
}

void FairGate::cancel_client(const Client* client) {
  auto line = std::ranges::find(lines_, client, &Line::client);
  if (line == lines_.end()) return;
  for (Ticket* ticket : line->tickets) {
    ticket->is_canceled = true;
    ticket->turn.wake_one();
  }
  lines_.erase(line);
}

std::size_t FairGate::waiting() const {
  std::size_t count = 0;
  for (const Line& line : lines_) count += line.tickets.size();
  return count;
}

}  // namespace ashlar
