// performance/io-threads: assigns each fop a priority, and limits how many fops run at once.
//
// Place     brick graph and client graph, one child.
// Promise   Call::priority is set from the class of the fop, for the storage layer's thread pool.
//           On a brick, at most thread-count fops run at once, and each priority has its own limit.
//           Other fops wait, and clients share by weight. A running fop may be waiting for a queued
//           one, for example over a mandatory lock, so a queued fop is admitted anyway after
//           stall_max, or watchdog-secs if set. On a client nothing is limited.
#include <array>
#include <optional>
#include <vector>

#include "client_activity.h"
#include "core/xlator.h"
#include "fair_gate.h"
#include "priorities.h"
#include "protocol/check/messages.h"
#include "protocol/cluster/lag.h"
#include "protocol/disperse/write_ranges.h"
#include "protocol/local_file.h"
#include "protocol/qos/pacer.h"
#include "protocol/qos/peer.h"
#include "protocol/qos/rules.h"

namespace ashlar {
namespace {

constexpr Nanos stall_max = std::chrono::seconds(1);
/// Concurrent syncs share a commit of the journal, so background work may have more of them under
/// way than of its other requests.
constexpr std::size_t syncs_per_background_fop = 8;
constexpr KeyName queue_size_name{"io-thread-queue-size"};

bool has_storage_below(const Xlator& xlator) {
  for (const Xlator* child : xlator.children())
    if (child->type().starts_with("storage/") || has_storage_below(*child)) return true;
  return false;
}

}  // namespace

/// Marks the connection of a volume check. Its requests have the pid of a translator, but the check
/// must not yield to them.
struct CheckingClient final : Slot {};

class IoThreads final : public EveryFopXlator<IoThreads> {
 public:
  struct Options {
    std::size_t thread_count = 16, high = 16, normal = 16, low = 16, least = 1;
    bool enable_least_priority = true;
    std::int64_t watchdog_s = 0;
    bool cleanup_disconnected = false;
    bool pass_through = false;
    std::uint32_t background_share = 25;
    std::string qos_rules;
    static constexpr auto keys = std::tuple{
        key("thread-count", &Options::thread_count, "Fops that run at once").range(1, 64),
        key("high-prio-threads", &Options::high, "Fops of high priority at once").range(1, 64),
        key("normal-prio-threads", &Options::normal, "Fops of normal priority at once")
            .range(1, 64),
        key("low-prio-threads", &Options::low, "Fops of low priority at once").range(1, 64),
        key("least-prio-threads", &Options::least, "Fops of internal clients at once").range(1, 64),
        key("enable-least-priority", &Options::enable_least_priority,
            "Internal clients get the least priority"),
        key("watchdog-secs", &Options::watchdog_s,
            "Longest wait of a fop for its turn; 0 is the built-in limit")
            .range(0, 1e9),
        key("cleanup-disconnected-reqs", &Options::cleanup_disconnected,
            "Fail what waits for a client that is gone"),
        key("pass-through", &Options::pass_through, "Do nothing"),
        key("ashlar.background-share", &Options::background_share,
            "Percentage of the time for heal, rebalance and scrub while clients are active")
            .range(5, 100),
        key("ashlar.qos-rules", &Options::qos_rules, "Weights of clients and users"),
    };
  };

  IoThreads(Setup setup, const Options& options)
      : EveryFopXlator<IoThreads>(std::move(setup)),
        options_(options),
        all_(options.thread_count),
        gates_{FairGate(options.high), FairGate(options.normal), FairGate(options.low),
               FairGate(options.least)},
        background_syncs_(options.least * syncs_per_background_fop) {}

  using EveryFopXlator<IoThreads>::fop;
  Result<Getxattr::Reply> fop(Call& call, Getxattr& op) override {
    if (op.name_ == queue_size_name.text) return queue_sizes();
    if (is_bounded_ && op.name_ == qos::background_share.text) return background_share();
    return every(call, op);
  }
  Result<Fgetxattr::Reply> fop(Call& call, Fgetxattr& op) override {
    if (op.name_ == LocalFile::key.text) activity_.count_local_reader(lane().now());
    return every(call, op);
  }

  /// A busy brick must not look like one whose disk is stalled.
  Result<Ipc::Reply> fop(Call& call, Ipc& op) override {
    if (call.client && fsck::is_for_brick(op.op))
      call.client->slots().get_or_make<CheckingClient>(index());
    return op.op == lag::probe_disk_ipc || op.op == lag::check_ipc ? next(call, op)
                                                                   : every(call, op);
  }

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if (options_.pass_through) return next(call, op);
    call.priority = priority_of<F>(call);
    if (call.client && !qos::is_background(call) &&
        !call.client->slots().get<CheckingClient>(index())) {
      activity_.count();
      if constexpr (std::same_as<F, Read>) activity_.count_read();
    }
    if constexpr (WaitsForOthers<F>) {
      return next(call, op);
    } else {
      if (!is_bounded_) return next(call, op);
      return next_in_turn(call, op);
    }
  }

  Result<Void> init() override {
    is_bounded_ = has_storage_below(*this);
    TRY(rules_, qos::decode_rules(options_.qos_rules));
    for (const Xlator* above = this; !above->parents().empty();) {
      above = above->parents().front();
      if (above->type() == "protocol/server") server_index_ = above->index();
    }
    return Void{};
  }

  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(const Options fresh, load_options<Options>(map, name()));
    TRY(rules_, qos::decode_rules(fresh.qos_rules));
    all_.resize(difference(options_.thread_count, fresh.thread_count));
    gates_[0].resize(difference(options_.high, fresh.high));
    gates_[1].resize(difference(options_.normal, fresh.normal));
    gates_[2].resize(difference(options_.low, fresh.low));
    gates_[3].resize(difference(options_.least, fresh.least));
    background_syncs_.resize(difference(options_.least * syncs_per_background_fop,
                                        fresh.least * syncs_per_background_fop));
    options_ = fresh;
    return Void{};
  }

  void client_gone(Client& client) override {
    if (!options_.cleanup_disconnected) return;
    all_.cancel_client(&client);
    background_syncs_.cancel_client(&client);
    for (FairGate& gate : gates_) gate.cancel_client(&client);
  }

  void dump(StateDump& out) const override {
    out.section("xlator.performance.io-threads." + name());
    out.value("maximum_threads_count", options_.thread_count);
    out.value("max_high_priority_threads", options_.high);
    out.value("max_normal_priority_threads", options_.normal);
    out.value("max_low_priority_threads", options_.low);
    out.value("max_least_priority_threads", options_.least);
    out.value("is_bounded", is_bounded_ ? 1 : 0);
    for (std::size_t i = 0; i < priority_count; ++i)
      out.value(fmt::format("queue_size[{}]", priority_names[i]), gates_[i].waiting());
  }

 private:
  static constexpr std::array<std::string_view, priority_count> priority_names = {"high", "normal",
                                                                                  "low", "least"};

  static std::ptrdiff_t difference(std::size_t before, std::size_t after) {
    return static_cast<std::ptrdiff_t>(after) - static_cast<std::ptrdiff_t>(before);
  }

  template <class F>
  Priority priority_of(const Call& call) const {
    if (options_.enable_least_priority && qos::is_background(call)) return Priority::least;
    return fop_priority<F>();
  }

  template <class F>
  static std::uint64_t cost_of(const F& op) {
    constexpr std::uint64_t bytes_per_unit = 64 << 10;
    if constexpr (std::same_as<F, Read>) return 1 + op.size / bytes_per_unit;
    if constexpr (std::same_as<F, Write>)
      return write_ranges::count(op) + op.data.size() / bytes_per_unit;
    if constexpr (std::same_as<F, Put>) return 1 + op.data.size() / bytes_per_unit;
    return 1;
  }

  /// Suspends.
  Wake enter(FairGate& gate, const Call& call, std::uint64_t cost, Nanos deadline) const {
    if (gate.try_enter()) return Wake::signaled;
    FairGate::Claim claim{.client = call.client.get(), .uid = call.uid, .cost = cost};
    if (call.client && server_index_)
      if (const auto* peer = call.client->slots().get<qos::Peer>(*server_index_))
        claim.host = peer->host;
    for (const qos::Rule& rule : rules_)
      if (rule.applies_to(claim.host, call.uid))
        (rule.client.empty() ? claim.user_weight : claim.host_weight) = rule.weight;
    return gate.enter(claim, deadline);
  }

  /// Runs the fop once both gates admit it. Suspends.
  template <class F>
  Result<typename F::Reply> next_in_turn(Call& call, F& op) {
    const Nanos timeout =
        options_.watchdog_s > 0 ? std::chrono::seconds(options_.watchdog_s) : stall_max;
    const Nanos deadline = lane().now() + timeout;
    const bool is_background_sync = AnyOf<F, Fsync, Fsyncdir> && call.priority == Priority::least;
    FairGate& gate =
        is_background_sync ? background_syncs_ : gates_[static_cast<std::size_t>(call.priority)];
    const Wake first = enter(gate, call, cost_of(op), deadline);
    if (first == Wake::canceled) return gone(call);
    const Wake second = enter(all_, call, cost_of(op), deadline);
    if (second == Wake::canceled) {
      if (first == Wake::signaled) gate.leave();
      return gone(call);
    }
    Result<typename F::Reply> reply = next(call, op);
    if (second == Wake::signaled) all_.leave();
    if (first == Wake::signaled) gate.leave();
    return reply;
  }

  std::unexpected<Error> gone(const Call& call) const {
    return this_fiber::stopping()
               ? raise(Errno::canceled)
               : raise(Errno::notconn,
                       "the client " + uid_of(call) + " disconnected while its request was queued");
  }
  static std::string uid_of(const Call& call) {
    return call.client ? call.client->uid() : std::string("-");
  }

  Result<DictReply> queue_sizes() const {
    DictReply reply;
    for (std::size_t i = 0; i < priority_count; ++i)
      reply.dict.set_int(DictKey(priority_names[i]),
                         static_cast<std::int64_t>(gates_[i].waiting()));
    return reply;
  }

  DictReply background_share() {
    DictReply reply;
    reply.dict.set_uint(qos::background_share, activity_.is_busy(lane().now())
                                                   ? options_.background_share
                                                   : qos::full_share);
    return reply;
  }

  Options options_;
  ClientActivity activity_;
  std::vector<qos::Rule> rules_;
  std::optional<std::size_t> server_index_;
  bool is_bounded_ = false;
  FairGate all_;
  std::array<FairGate, priority_count> gates_;  ///< By Priority.
  FairGate background_syncs_;
};

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::IoThreads, "performance/io-threads")
