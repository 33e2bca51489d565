// debug/error-gen: injects errors, to test how the layers above handle them.
//
// Place     anywhere in a graph, one child: above the translator that debug.error-gen names.
// Promise   of the fops in `enable`, `failure` percent fail without reaching the child: every n-th,
//           or with random-failure each with that probability. The others pass untouched.
#include "core/fops/fop_set.h"
#include "core/xlator.h"
#include "errors.h"
#include "protocol/local_file.h"

namespace ashlar {

class ErrorGen final : public EveryFopXlator<ErrorGen> {
 public:
  struct Options {
    Percent failure{10};
    std::string error, fops;
    bool is_random = false;
    static constexpr auto keys = std::tuple{
        key("failure", &Options::failure, "Percentage of fops that fail"),
        key("error-no", &Options::error, "Name of the error; none means one that fits the fop"),
        key("random-failure", &Options::is_random, "Draw the fops instead of failing every n-th"),
        key("enable", &Options::fops, "Names of the fops that may fail; none means all"),
    };
  };
  ErrorGen(Setup setup, Options options)
      : EveryFopXlator<ErrorGen>(std::move(setup)), options_(std::move(options)) {}

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if (fops_.contains<Read>() && asks_for_local_file(op)) return raise(Errno::opnotsupp);
    if (!fops_.contains<F>() || !is_due()) return next(call, op);
    ++failed_;
    if constexpr (std::same_as<F, Write>)
      if (error_ && error_->is_short_write) return next_half(call, op);
    const Errno code = error_ ? error_->code : draw(plausible_errors<F>());
    log_.debug("{} fails: {}", F::name, describe(code));
    return raise(code);
  }

  Result<Void> init() override { return apply(options_); }
  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(Options fresh, load_options<Options>(map, name()));
    return apply(std::move(fresh));
  }
  void dump(StateDump& out) const override {
    out.section("xlator.debug.error-gen." + name() + ".priv");
    out.value("op_count", seen_);
    out.value("failed", failed_);
    out.value("failure", options_.failure.value);
    out.value("error_no", options_.error);
    out.value("random_failure", options_.is_random ? 1 : 0);
  }

 private:
  Result<Void> apply(Options fresh) {
    Result<FopSet> fops = FopSet::parse(fresh.fops);
    if (!fops) return detail::bad_option(name(), "enable", fresh.fops, fops.error().detail);
    const std::optional<InjectedError> error = error_named(fresh.error);
    if (!error && !fresh.error.empty())
      return detail::bad_option(name(), "error-no", fresh.error,
                                "the name of an error, as EIO, or GF_ERROR_SHORT_WRITE");
    fops_ = fops->empty() ? FopSet::all() : *fops;
    error_ = error;
    options_ = std::move(fresh);
    return Void{};
  }

  /// Whether it is the turn of this fop to fail.
  bool is_due() {
    ++seen_;
    if (options_.is_random) {
      constexpr std::uint64_t parts = 1 << 20;
      return static_cast<double>(lane().random() % parts) < options_.failure.value * parts / 100;
    }
    percents_ += options_.failure.value;
    if (percents_ < 100) return false;
    percents_ -= 100;
    return true;
  }
  Errno draw(std::span<const Errno> errors) const {
    return errors[lane().random() % errors.size()];
  }

  /// Writes the first half. Suspends.
  Result<Write::Reply> next_half(Call& call, Write& op) {
    if (op.data.size() > 1) op.data = op.data.slice(0, op.data.size() / 2);
    return next(call, op);
  }

  Options options_;
  FopSet fops_;
  std::optional<InjectedError> error_;
  double percents_ = 0;  ///< Accumulates `failure` for each fop; a fop fails when it reaches 100.
  std::uint64_t seen_ = 0, failed_ = 0;
};

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::ErrorGen, "debug/error-gen")
