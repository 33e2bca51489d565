// The simulated network: in-memory streams with random delays and faults.
#include "rpc/transport/sim.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <deque>
#include <utility>

#include "core/check.h"
#include "core/sync.h"
#include "rpc/transport/transfer_io.h"

namespace ashlar {
namespace {

std::vector<std::pair<Lane*, SimNetwork*>>& networks() {
  static thread_local std::vector<std::pair<Lane*, SimNetwork*>> all;
  return all;
}

/// A server notices a closed connection in a black hole after this time, as TCP's timeout would.
constexpr Nanos black_hole_timeout = std::chrono::seconds(40);

/// Bytes under way in one direction.
struct Pipe {
  struct Piece {
    Nanos arrives;
    std::string bytes;
  };
  std::deque<Piece> pieces;
  std::size_t size = 0;
  Nanos busy_until{0};  ///< A limited rate delays the next bytes until then.
  Condition readable;
  Condition writable;
};

}  // namespace

struct SimLink {
  std::string name;
  Pipe to_server;
  Pipe to_client;
  bool broken = false;
  bool swallows = false;
  bool is_close_swallowed = false;  ///< The client has closed it, and the server does not know.
  Nanos times_out{0};               ///< Valid while `swallows`.
  std::optional<std::size_t> rate;  ///< In bytes a second.

  bool goes_to(std::string_view host) const {
    return std::string_view(name).starts_with(host) &&
           (name.size() == host.size() || name[host.size()] == '@');
  }
  void shut() {
    broken = true;
    wake();
  }
  void wake() {
    for (Pipe* pipe : {&to_server, &to_client}) {
      pipe->readable.notify_all();
      pipe->writable.notify_all();
    }
  }
};

/// Its transfers are safe only because a SimLane runs offloaded work on the calling fiber.
class SimTransport final : public Transport, private TransferIo {
 public:
  SimTransport(SimNetwork& network, std::shared_ptr<SimLink> link, bool is_server,
               std::uint16_t port)
      : network_(network),
        link_(std::move(link)),
        is_server_(is_server),
        in_(is_server ? link_->to_server : link_->to_client),
        out_(is_server ? link_->to_client : link_->to_server) {
    peer_ = {.host = "127.0.0.1", .port = port, .text = fmt::format("sim:{}", link_->name)};
  }
  ~SimTransport() override { shut_down(); }

  Result<std::size_t> receive(std::span<const iovec> into) override {
    for (;;) {
      if (this_fiber::stopping()) return fail(Errno::canceled, "sim");
      if (link_->is_close_swallowed && network_.lane_.now() >= link_->times_out) link_->shut();
      if (is_closed()) return 0;
      if (in_.pieces.empty() || link_->rate == 0U) {
        in_.readable.wait(link_->is_close_swallowed ? link_->times_out : never);
      } else if (const Nanos arrives = std::max(in_.pieces.front().arrives, in_.busy_until);
                 arrives > network_.lane_.now()) {
        in_.readable.wait(arrives);
      } else {
        return take(into);
      }
    }
  }

  Result<std::size_t> try_send(std::span<const iovec> pieces) override {
    Lane& lane = network_.lane_;
    const SimNetwork::Faults& faults = network_.faults;
    if (faults.cut_one_in && network_.draw(faults.cut_one_in) == 0) link_->shut();
    if (is_closed()) return fail(Errno::connreset, "sim");
    const std::size_t room = faults.window_bytes - std::min(faults.window_bytes, out_.size);
    std::string bytes;
    for (const iovec& piece : pieces) {
      const std::size_t count = std::min(piece.iov_len, room - bytes.size());
      bytes.append(static_cast<const char*>(piece.iov_base), count);
    }
    const std::size_t sent = bytes.size();
    if (sent == 0 || link_->swallows) return sent;
    const auto delay_range =
        static_cast<std::uint64_t>((faults.delay_max - faults.delay_min).count());
    Nanos arrives = lane.now() + faults.delay_min + Nanos(network_.draw(delay_range + 1));
    if (!out_.pieces.empty()) arrives = std::max(arrives, out_.pieces.back().arrives);
    out_.size += sent;
    out_.pieces.push_back({arrives, std::move(bytes)});
    out_.readable.notify_all();
    return sent;
  }

  Wake wait_sendable() override {
    return out_.writable.wait_until(
        [&] { return is_closed() || out_.size < network_.faults.window_bytes; });
  }

  void shut_down() override {
    if (is_server_ || !link_->swallows) return link_->shut();
    link_->is_close_swallowed = true;
    link_->wake();
  }
  TransferIo* transfer_io() override { return this; }

 private:
  bool is_closed() const { return link_->broken || (!is_server_ && link_->is_close_swallowed); }
  std::size_t receivable_bytes() const override {
    std::size_t bytes = 0;
    for (const Pipe::Piece& piece : in_.pieces) {
      if (is_closed() || link_->rate || piece.arrives > network_.lane_.now()) break;
      bytes += piece.bytes.size();
    }
    return bytes;
  }
  Result<std::size_t> send_now(std::span<const iovec> pieces) override { return try_send(pieces); }
  Result<std::size_t> receive_now(std::span<const iovec> into) override {
    return receivable_bytes() > 0 ? take(into) : 0;
  }

  std::size_t take(std::span<const iovec> into) {
    std::string& bytes = in_.pieces.front().bytes;
    std::size_t limit = bytes.size();
    if (network_.faults.splits && limit > 1) limit = 1 + network_.draw(limit);
    if (link_->rate) limit = std::min(limit, 1 + *link_->rate / 10);
    std::size_t taken = 0;
    for (const iovec& piece : into) {
      const std::size_t count = std::min(piece.iov_len, limit - taken);
      if (count > 0) std::memcpy(piece.iov_base, bytes.data() + taken, count);
      taken += count;
    }
    if (link_->rate)
      in_.busy_until = network_.lane_.now() + Nanos(taken * std::nano::den / *link_->rate);
    bytes.erase(0, taken);
    in_.size -= taken;
    if (bytes.empty()) in_.pieces.pop_front();
    in_.writable.notify_all();
    return taken;
  }

  SimNetwork& network_;
  std::shared_ptr<SimLink> link_;
  const bool is_server_;
  Pipe& in_;
  Pipe& out_;
};

class SimListener final : public Listener {
 public:
  SimListener(SimNetwork& network, std::string name)
      : Listener(Endpoint::sim(std::move(name))), network_(network) {
    network_.listeners_[endpoint_.host] = this;
  }
  ~SimListener() override { network_.listeners_.erase(endpoint_.host); }

  Result<std::unique_ptr<Transport>> accept() override {
    while (waiting_.empty())
      if (arrived_.wait() == Wake::canceled) return fail(Errno::canceled, "sim");
    std::unique_ptr<Transport> first = std::move(waiting_.front());
    waiting_.pop_front();
    return first;
  }
  void offer(std::unique_ptr<Transport> transport) {
    waiting_.push_back(std::move(transport));
    arrived_.notify_all();
  }

 private:
  SimNetwork& network_;
  std::deque<std::unique_ptr<Transport>> waiting_;
  Condition arrived_;
};

SimNetwork::SimNetwork(Lane& lane, std::optional<RandomStream> random)
    : lane_(lane), random_(random) {
  check(of(lane) == nullptr, "a lane has one SimNetwork");
  networks().emplace_back(&lane, this);
}

SimNetwork::~SimNetwork() {
  std::erase_if(networks(), [&](const auto& entry) { return entry.second == this; });
}

SimNetwork* SimNetwork::of(Lane& lane) {
  for (auto& [known, network] : networks())
    if (known == &lane) return network;
  return nullptr;
}

Result<std::unique_ptr<Listener>> SimNetwork::listen(std::string name) {
  if (listeners_.contains(name)) return fail(Errno::addrinuse, "sim", name + " is taken");
  return std::make_unique<SimListener>(*this, std::move(name));
}

Result<std::unique_ptr<Transport>> SimNetwork::connect(const std::string& wanted) {
  std::string host = wanted.substr(0, wanted.find('@')), name = wanted;
  if (const auto wrong = wrong_hosts_.find(wrong_hosts_.contains(wanted) ? wanted : host);
      wrong != wrong_hosts_.end()) {
    name.replace(0, host.size(), wrong->second);
    host = wrong->second;
  }
  const auto found = listeners_.find(host);
  if (found == listeners_.end() || refused_.contains(name) || refused_.contains(host))
    return fail(Errno::connrefused, "sim", "nobody listens at sim:" + name);
  auto link = std::make_shared<SimLink>();
  link->name = name;
  apply_rates(*link);
  std::erase_if(links_, [](const auto& old) { return old.expired(); });
  links_.push_back(link);
  found->second->offer(std::make_unique<SimTransport>(*this, link, true, next_port_));
  return std::make_unique<SimTransport>(*this, link, false, next_port_--);
}

void SimNetwork::cut(std::string_view name) {
  for (const auto& weak : links_)
    if (const auto link = weak.lock(); link && link->goes_to(name)) link->shut();
}

void SimNetwork::refuse(const std::string& name, bool refuses) {
  if (refuses)
    refused_.insert(name);
  else
    refused_.erase(name);
}

void SimNetwork::misdirect(const std::string& name, const std::string& host) {
  if (host.empty())
    wrong_hosts_.erase(name);
  else
    wrong_hosts_[name] = host;
}

void SimNetwork::black_hole(std::string_view name, bool swallows) {
  for (const auto& weak : links_) {
    const auto link = weak.lock();
    if (!link || !link->goes_to(name)) continue;
    if (!std::exchange(link->swallows, swallows))
      link->times_out = lane_.now() + black_hole_timeout;
    if (!swallows && link->is_close_swallowed) link->shut();
  }
}

void SimNetwork::limit_rate(const std::string& name, std::optional<std::size_t> rate) {
  if (rate)
    rates_[name] = *rate;
  else
    rates_.erase(name);
  for (const auto& weak : links_)
    if (const auto link = weak.lock(); link && link->goes_to(name)) apply_rates(*link);
}

void SimNetwork::apply_rates(SimLink& link) const {
  link.rate.reset();
  for (const auto& [name, rate] : rates_)
    if (link.goes_to(name)) link.rate = std::min(rate, link.rate.value_or(rate));
  link.wake();
}

std::size_t SimNetwork::connections(std::string_view name) const {
  return static_cast<std::size_t>(std::ranges::count_if(links_, [&](const auto& weak) {
    const auto link = weak.lock();
    return link && link->goes_to(name) && !link->broken;
  }));
}

}  // namespace ashlar
