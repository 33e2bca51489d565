// The simulated network that tests and the simulator use instead of sockets.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/runtime/random_stream.h"
#include "rpc/transport/transport.h"

namespace ashlar {

struct SimLink;
class SimListener;

/// A network inside one process: streams between fibers of one lane, with random delays.
/// One for each lane at a time; connect_transport and listen_transport find it through the lane.
/// For unit tests of client and brick in one process, and for the simulator.
class SimNetwork {
 public:
  struct Faults {
    Nanos delay_min = std::chrono::microseconds(20);  ///< Of each piece that is sent.
    Nanos delay_max = std::chrono::microseconds(200);
    std::size_t window_bytes = 256 * 1024;  ///< What a direction holds before the sender waits.
    /// One of so many sends breaks its connection; 0: none does.
    std::uint64_t cut_one_in = 0;
    /// Receive gives any number of the bytes that are there instead of all.
    bool splits = true;
  };

  /// Without a stream of its own, the network draws from the lane's random numbers.
  explicit SimNetwork(Lane& lane, std::optional<RandomStream> random = {});
  ~SimNetwork();
  SimNetwork(const SimNetwork&) = delete;
  SimNetwork& operator=(const SimNetwork&) = delete;

  /// Null when the lane has none.
  static SimNetwork* of(Lane& lane);

  /// errors  addrinuse
  Result<std::unique_ptr<Listener>> listen(std::string name);
  /// Connects to the listener `wanted`. The form "name@who" labels the connection for the functions
  /// below.
  /// errors  connrefused: there is no such listener, or refuse() is in effect
  Result<std::unique_ptr<Transport>> connect(const std::string& wanted);
  /// Breaks every connection that was made to `name`, "name@who" included.
  void cut(std::string_view name);
  /// While `refuses`, no connection can be made to `name`; with "name@who" only those of `who`.
  void refuse(const std::string& name, bool refuses);
  /// New connections to `name` reach the listener `host` instead, and count as connections to that.
  /// With "name@who" only those of `who` do. An empty `host` ends this.
  void misdirect(const std::string& name, const std::string& host);
  /// While `swallows`, what is sent on connections to `name`, either way, never arrives.
  void black_hole(std::string_view name, bool swallows);
  /// Each connection to `name`, including later ones, delivers this many bytes a second in each
  /// direction. At 0 it delivers nothing, but loses nothing. An empty rate removes the limit.
  void limit_rate(const std::string& name, std::optional<std::size_t> rate);
  /// Connections to `name` that are not broken.
  std::size_t connections(std::string_view name) const;

  Faults faults;

 private:
  friend class SimListener;
  friend class SimTransport;
  std::uint64_t draw(std::uint64_t bound) {
    return (random_ ? random_->next() : lane_.random()) % bound;
  }
  void apply_rates(SimLink& link) const;

  Lane& lane_;
  std::optional<RandomStream> random_;
  std::map<std::string, SimListener*, std::less<>> listeners_;
  std::vector<std::weak_ptr<SimLink>> links_;
  std::set<std::string> refused_;
  std::map<std::string, std::string> wrong_hosts_;
  std::map<std::string, std::size_t> rates_;
  std::uint16_t next_port_ = 49151;
};

}  // namespace ashlar
