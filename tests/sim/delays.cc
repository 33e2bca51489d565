// Draws the kind, the target and the length of each delay.
#include "tests/sim/delays.h"

#include <fmt/ranges.h>

#include <chrono>
#include <optional>

#include "core/runtime/reached.h"

namespace ashlar::sim {

void Delays::run(const std::function<void()>& work) {
  using std::chrono::milliseconds;
  const std::size_t members = cluster_.shape().replica;
  std::size_t member = random_.below(members);
  for (std::uint64_t turn = 3 + random_.below(3); turn > 0; --turn) {
    RandomStream random = random_.fork();
    if (!cluster_.selection().admits(fmt::format("delay{}", turn))) continue;
    Nursery delay;
    delay.spawn([&] {
      this_fiber::sleep_for(Nanos(random.below(1ULL << (20 + random.below(8)))));
      const Nanos length = milliseconds(3000 + random.below(random.one_in(3) ? 36'000 : 9000));
      if (random.one_in(3))
        delay_process(random, length);
      else
        delay_server(random, member++ % members, length);
      cluster_.trace().add(Trace::fault, "* the delay is over");
    });
    work();
    delay.join();
    // Otherwise the next delay begins before the clients have returned and heal has run.
    if (random.one_in(2)) this_fiber::sleep_for(milliseconds(random.below(8000)));
  }
}

void Delays::delay_process(RandomStream& random, Nanos length) {
  const bool is_daemon = random.one_in(5) && cluster_.daemon();
  const auto process =
      is_daemon ? cluster_.daemon() : cluster_.client(random.below(Cluster::clients));
  std::vector<std::string> links = {Cluster::link_to_thin_arbiter(*process)};
  for (const std::size_t brick : cluster_.volume().bricks())
    links.push_back(Cluster::link(*process, brick));
  limit_links(random, links, length);
}

/// A server has the same member of each set.
void Delays::delay_server(RandomStream& random, std::size_t member, Nanos length) {
  std::vector<std::size_t> bricks;
  std::vector<std::string> hosts;
  for (const std::size_t group : cluster_.volume().groups()) {
    bricks.push_back((group * cluster_.shape().replica) + member);
    hosts.push_back(Cluster::host(bricks.back()));
  }
  if (random.one_in(2)) return limit_links(random, hosts, length);
  const auto set_disks = [&](bool is_frozen, Nanos delay) {
    for (const std::size_t brick : bricks) {
      cluster_.disk(brick).is_frozen = is_frozen;
      cluster_.disk(brick).delay = delay;
    }
  };
  const bool is_slow = random.one_in(3);
  cluster_.trace().add(Trace::fault, "* the disks of bricks {} are {}", fmt::join(bricks, ", "),
                       is_slow ? "slow" : "frozen");
  reached("a disk is slow or frozen, and no call may fail");
  set_disks(!is_slow, std::chrono::milliseconds(is_slow ? 10 << random.below(9) : 0));
  this_fiber::sleep_for(length);
  set_disks(false, Nanos(0));
}

/// The files are tiny, so the rates are too: a large message takes several seconds.
void Delays::limit_links(RandomStream& random, const std::vector<std::string>& links,
                         Nanos length) {
  const std::size_t rate = random.one_in(2) ? 0 : 400U << random.below(6);
  if (rate == 0)
    reached("a process pauses, and no call may fail");
  else
    reached("a link is slow, and no call may fail");
  cluster_.trace().add(Trace::fault, "* the links {} carry {} bytes a second",
                       fmt::join(links, ", "), rate);
  for (const std::string& link : links) cluster_.network.limit_rate(link, rate);
  this_fiber::sleep_for(length);
  for (const std::string& link : links) cluster_.network.limit_rate(link, std::nullopt);
}

}  // namespace ashlar::sim
