// debug/delay-gen: delays fops, to test how the layers above handle a slow child.
//
// Place     anywhere in a graph, one child: above the translator that debug.delay-gen names.
// Promise   a random percentage of the fops sleeps before it is passed on; no fop is changed.
#include "core/fops/fop_set.h"
#include "core/xlator.h"
#include "protocol/local_file.h"

namespace ashlar {

class DelayGen final : public EveryFopXlator<DelayGen> {
 public:
  struct Options {
    Percent percentage{10};
    std::int64_t duration_us = 100000;
    std::string fops;
    static constexpr auto keys = std::tuple{
        key("delay-percentage", &Options::percentage, "Percentage of fops that are delayed"),
        key("delay-duration", &Options::duration_us, "Microseconds of delay").range(0, 1e12),
        key("enable", &Options::fops, "Names of the fops that may be delayed; none means all"),
    };
  };
  DelayGen(Setup setup, Options options)
      : EveryFopXlator<DelayGen>(std::move(setup)), options_(std::move(options)) {}

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if (fops_.contains<Read>() && asks_for_local_file(op)) return raise(Errno::opnotsupp);
    if (fops_.contains<F>() && is_drawn()) {
      ++delayed_;
      // When the graph stops, the sleep ends early.
      this_fiber::sleep_for(std::chrono::microseconds(options_.duration_us));
    }
    return next(call, op);
  }

  Result<Void> init() override { return apply(options_); }
  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(Options fresh, load_options<Options>(map, name()));
    return apply(std::move(fresh));
  }
  void dump(StateDump& out) const override {
    out.section("xlator.debug.delay-gen." + name() + ".priv");
    out.value("delay-percentage", options_.percentage.value);
    out.value("delay-duration", options_.duration_us);
    out.value("delayed", delayed_);
  }

 private:
  Result<Void> apply(Options fresh) {
    Result<FopSet> fops = FopSet::parse(fresh.fops);
    if (!fops) return detail::bad_option(name(), "enable", fresh.fops, fops.error().detail);
    fops_ = fops->empty() ? FopSet::all() : *fops;
    options_ = std::move(fresh);
    return Void{};
  }
  bool is_drawn() const {
    constexpr std::uint64_t parts = 1 << 20;
    return static_cast<double>(lane().random() % parts) < options_.percentage.value * parts / 100;
  }

  Options options_;
  FopSet fops_;
  std::uint64_t delayed_ = 0;
};

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::DelayGen, "debug/delay-gen")
