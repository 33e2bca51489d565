// The queues and the weighted admission of FairGate.
#include "fair_gate.h"

#include <algorithm>

namespace ashlar {
namespace {

/// The virtual time that a cost of 1 takes at a weight of 1.
constexpr std::uint64_t virtual_unit = 1 << 16;

}  // namespace

std::uint64_t FairGate::User::finish() const {
  return start + next().cost * virtual_unit / next().user_weight;
}

const FairGate::Claim& FairGate::Host::next() const {
  return std::ranges::min_element(users, {}, &User::finish)->next();
}

std::uint64_t FairGate::Host::finish() const {
  const Claim& claim = next();
  return start + claim.cost * virtual_unit / claim.host_weight;
}

void FairGate::queue(Ticket& ticket) {
  const Claim& claim = ticket.claim;
  if (hosts_.empty()) clock_ = 0;
  auto host = std::ranges::find_if(hosts_, [&](const Host& one) { return one.name == claim.host; });
  if (host == hosts_.end())
    host = hosts_.insert(host, {.name = std::string(claim.host), .start = clock_});
  auto user = std::ranges::find_if(host->users, [&](const User& one) {
    return one.next().client == claim.client && one.next().uid == claim.uid;
  });
  if (user == host->users.end()) user = host->users.insert(user, User{.start = host->clock});
  user->tickets.push_back(&ticket);
}

void FairGate::drop_canceled_tickets() {
  for (Host& host : hosts_) {
    for (User& user : host.users)
      std::erase_if(user.tickets, [](const Ticket* ticket) { return ticket->is_canceled; });
    host.users.remove_if([](const User& user) { return user.tickets.empty(); });
  }
  hosts_.remove_if([](const Host& host) { return host.users.empty(); });
}

bool FairGate::try_enter() {
  if (permits_ <= 0) return false;
  --permits_;
  return true;
}

Wake FairGate::enter(const Claim& claim, Nanos deadline) {
  if (try_enter()) return Wake::signaled;
  Ticket ticket{.claim = claim};
  queue(ticket);
  const Wake wake = ticket.turn.wait(deadline);
  if (ticket.admitted) return Wake::signaled;
  if (ticket.is_canceled) return Wake::canceled;
  ticket.is_canceled = true;
  drop_canceled_tickets();
  return wake;
}

bool FairGate::admit_next() {
  if (hosts_.empty()) return false;
  const auto host = std::ranges::min_element(hosts_, {}, &Host::finish);
  const auto user = std::ranges::min_element(host->users, {}, &User::finish);
  host->start = host->finish();
  user->start = user->finish();
  clock_ = std::max(clock_, host->start);
  host->clock = std::max(host->clock, user->start);
  Ticket& ticket = *user->tickets.front();
  user->tickets.pop_front();
  if (user->tickets.empty()) host->users.erase(user);
  if (host->users.empty()) hosts_.erase(host);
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
  for (const Host& host : hosts_)
    for (const User& user : host.users) {
      if (user.next().client != client) continue;
      for (Ticket* ticket : user.tickets) {
        ticket->is_canceled = true;
        ticket->turn.wake_one();
      }
    }
  drop_canceled_tickets();
}

std::size_t FairGate::waiting() const {
  std::size_t count = 0;
  for (const Host& host : hosts_)
    for (const User& user : host.users) count += user.tickets.size();
  return count;
}

}  // namespace ashlar
