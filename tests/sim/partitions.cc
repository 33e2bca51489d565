// Draws the faults of Partitions.
#include "tests/sim/partitions.h"

#include <fmt/ranges.h>

#include <chrono>

#include "core/runtime/reached.h"

namespace ashlar::sim {

/// The client with the brick's number runs on its server, and keeps reaching it.
std::vector<std::string> Partitions::links_of_server(std::size_t brick) const {
  std::vector<std::string> links = Witnesses::links_of(brick);
  links.append_range(std::array{Cluster::link_to_partner(brick),
                                Cluster::link_to_partner(1 - brick),
                                Cluster::link(*cluster_.client(1 - brick), brick),
                                Cluster::link(*cluster_.client(brick), 1 - brick)});
  return links;
}

/// The links refuse connections as a firewall does, lose all messages, or deliver them late.
void Partitions::disturb(const std::vector<std::string>& links) {
  constexpr std::array kinds = {"are refused", "fall silent", "are paused"};
  const std::uint64_t kind = draw(kinds.size());
  const bool is_pause = kind == 2;
  cluster_.trace().add(Trace::fault, "* the links {} {}", fmt::join(links, ", "), kinds.at(kind));
  cluster_.had_silent_cut |= is_pause;
  for (const std::string& link : links)
    is_pause ? cluster_.network.limit_rate(link, 0) : cluster_.part(link, kind == 1);
  remedies_.emplace_back([this, links, is_pause] {
    cluster_.trace().add(Trace::fault, "* the links {} work again", fmt::join(links, ", "));
    for (const std::string& link : links)
      is_pause ? cluster_.network.limit_rate(link, {}) : cluster_.reunite(link);
  });
}

void Partitions::begin_fault() {
  const std::size_t brick = draw(2), witness = draw(4) == 0 ? 1 : 0;
  Witnesses& witnesses = *cluster_.witnesses();
  std::vector<std::string> links = links_of_server(brick);
  switch (draw(8)) {
    case 0:
      return disturb(links);
    case 1:  // The witnesses run on this server, or only the cable between the servers fails.
      links.erase(links.begin(), links.begin() + Witnesses::count);
      if (draw(2) == 0) links.append_range(Witnesses::links_of(1 - brick));
      reached("each server reaches only its own client");
      return disturb(links);
    case 2:  // The server is paused or switched off.
      links.erase(links.begin() + Witnesses::count + 1, links.end());
      links.push_back(Cluster::host(brick));
      return disturb(links);
    case 3:
      std::erase_if(links, [&](const auto&) { return draw(2) == 0; });
      return disturb(links);
    case 4:
    case 5: {
      const bool is_clean = draw(2) == 0;
      cluster_.trace().add(Trace::fault, "* brick {} {}", brick, is_clean ? "stops" : "is killed");
      is_clean ? cluster_.stop_brick(brick) : cluster_.kill_brick(brick);
      remedies_.emplace_back([this, brick] {
        cluster_.trace().add(Trace::fault, "* brick {} starts", brick);
        cluster_.start_brick(brick);
      });
      return;
    }
    case 6:
      cluster_.trace().add(Trace::fault, "* witness {} stops", witness);
      witnesses.stop(witness);
      remedies_.emplace_back([&witnesses, witness] { witnesses.start(witness); });
      return;
    default:
      cluster_.trace().add(Trace::fault, "* witness {} is reinstalled", witness);
      return witnesses.reinstall(witness);
  }
}

void Partitions::end_fault() {
  const auto remedy = remedies_.begin() + static_cast<std::ptrdiff_t>(draw(remedies_.size()));
  (*remedy)();
  remedies_.erase(remedy);
}

void Partitions::run(const std::function<void()>& work) {
  using std::chrono::milliseconds;
  ++cluster_.fault_phases;
  cluster_.may_be_behind = true;
  cluster_.lock_model.expect_losses();
  for (std::uint64_t steps = 3 + draw(6); steps > 0; --steps) {
    Nursery faults;
    faults.spawn([&, delay = Nanos(draw(1ULL << (20 + draw(8))))] {
      this_fiber::sleep_for(delay);
      !remedies_.empty() && draw(5) < remedies_.size() + 1 ? end_fault() : begin_fault();
    });
    work();
    faults.join();
    this_fiber::sleep_for(milliseconds(draw(1ULL << (8 + draw(9)))));
    cluster_.witnesses()->check_single_leader();
  }
  while (!remedies_.empty()) end_fault();
  cluster_.trace().add(Trace::fault, "* all partitions are over");
  // A witness that was reinstalled gets its records again.
  this_fiber::sleep_for(std::chrono::seconds(45));
}

}  // namespace ashlar::sim
