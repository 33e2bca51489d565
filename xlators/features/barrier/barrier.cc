// features/barrier: delays the replies to changes, so that a snapshot of a brick's disk contains no
// such change that was acknowledged after the barrier went up.
//
// Place     brick graph, above marker. One child.
// Promise   while option barrier is on, changes are executed but not acknowledged. All replies
//           are sent when it is switched off, or barrier-timeout after it was switched on.
#include <fcntl.h>

#include "core/xlator.h"
#include "protocol/fops/effects.h"

namespace ashlar {
namespace {

/// True if the barrier delays the reply to this fop.
template <class F>
bool is_delayed(const F& op) {
  if constexpr (AnyOf<F, Write>)
    return op.fd &&
           ((op.fd->flags() | static_cast<std::int32_t>(op.flag)) & (O_SYNC | O_DSYNC)) != 0;
  else
    return effects_of(op).removed ||
           AnyOf<F, Truncate, Ftruncate, Removexattr, Fremovexattr, Fsync>;
}

}  // namespace

class Barrier final : public EveryFopXlator<Barrier> {
 public:
  struct Options {
    bool barrier = false;
    Seconds timeout{120};
    static constexpr auto keys =
        std::tuple{key("barrier", &Options::barrier, "Delay the replies to changes"),
                   key("barrier-timeout", &Options::timeout, "Lift the barrier after this time")
                       .range(0, 360)};
  };
  Barrier(Setup setup, Options options)
      : EveryFopXlator<Barrier>(std::move(setup)), options_(options) {}

  Result<Void> init() override {
    if (options_.barrier) raise_barrier();
    return Void{};
  }
  void fini() override { lift(); }

  Result<Void> reconfigure(const OptionMap& map) override {
    const bool was_on = options_.barrier;
    TRY(options_, load_options<Options>(map, name()));
    // A barrier that has timed out is not raised again by a change of another option.
    if (options_.barrier && !was_on) raise_barrier();
    if (!options_.barrier) lift();
    return Void{};
  }

  /// Suspends while the barrier is up, with the change already made.
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    Result<typename F::Reply> reply = next(call, op);
    if (reply && until_ != Nanos::zero() && is_delayed(op)) await_lift();
    return reply;
  }

  void dump(StateDump& out) const override {
    out.section("xlator.features.barrier." + name());
    out.value("is_up", until_ != Nanos::zero() ? 1 : 0);
    out.value("held", held_);
  }

 private:
  void raise_barrier() {
    until_ = lane().now() + std::chrono::seconds(options_.timeout.count);
    log_.info("the barrier is up: replies to changes are delayed for at most {} s",
              options_.timeout.count);
  }
  void lift() {
    until_ = Nanos::zero();
    lifted_.notify_all();
  }
  void await_lift() {
    ++held_;
    const Wake wake = lifted_.wait_until([this] { return until_ == Nanos::zero(); }, until_);
    --held_;
    if (wake == Wake::timed_out && until_ != Nanos::zero()) {
      log_.warning(
          "barrier-timeout has expired: replies resume although the barrier was not disabled");
      lift();
    }
  }

  Options options_;
  Nanos until_ = Nanos::zero();  ///< When the barrier lifts by itself; zero: it is not up.
  Condition lifted_;
  std::uint64_t held_ = 0;
};

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::Barrier, "features/barrier")
