// debug/trace: logs every fop that passes, and its result.
//
// Place     anywhere in a graph, one child: above the translator that debug.trace names.
// Promise   changes no fop. With log-file on, lines go to the log without rate limiting. With
//           log-history on, the last history-size lines are kept for statedumps.
// Cost      one branch per fop while both are off or the fop is not traced.
#include <deque>

#include "core/fops/fop_set.h"
#include "core/log/log_unmuted.h"
#include "core/xlator.h"
#include "describe_fop.h"
#include "protocol/local_file.h"

namespace ashlar {

class Trace final : public EveryFopXlator<Trace> {
 public:
  struct Options {
    bool keeps_history = false, logs = false;
    std::size_t history_lines_max = 1024;
    std::string included, excluded;
    static constexpr auto keys = std::tuple{
        key("log-history", &Options::keeps_history, "Keep the last lines for state dumps"),
        key("log-file", &Options::logs, "Write the lines to the log"),
        key("history-size", &Options::history_lines_max, "Lines that are kept").range(1, 65536),
        key("include-ops", &Options::included, "Names of the fops to trace; none means all"),
        key("exclude-ops", &Options::excluded, "Names of fops not to trace"),
    };
  };
  Trace(Setup setup, Options options)
      : EveryFopXlator<Trace>(std::move(setup)), options_(std::move(options)) {}

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    const bool is_traced = (options_.logs || options_.keeps_history) && fops_.contains<F>();
    if (!is_traced) return next(call, op);
    if (fops_.contains<Read>() && asks_for_local_file(op)) return raise(Errno::opnotsupp);
    const std::uint64_t number = ++last_number_;
    write(fmt::format("{}: {} uid={} gid={} pid={} lk_owner={}", number, describe_request(op),
                      call.uid, call.gid, call.pid, call.lk_owner.hex()));
    const Nanos began = lane().now();
    Result<typename F::Reply> reply = next(call, op);
    const auto took = std::chrono::duration_cast<std::chrono::microseconds>(lane().now() - began);
    write(fmt::format("{}: {} in {} us", number, describe_outcome<F>(reply), took.count()));
    return reply;
  }

  Result<Void> init() override { return apply(options_); }
  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(Options fresh, load_options<Options>(map, name()));
    return apply(std::move(fresh));
  }
  void dump(StateDump& out) const override {
    out.section("xlator.debug.trace.history");
    for (const Line& line : history_)
      out.line(fmt::format("TIME={}.{:06}", line.time.sec, line.time.nsec / 1000) +
               "\nmessage=" + line.text);
  }

 private:
  struct Line {
    FileTime time;
    std::string text;
  };

  Result<Void> apply(Options fresh) {
    Result<FopSet> included = FopSet::parse(fresh.included);
    if (!included)
      return detail::bad_option(name(), "include-ops", fresh.included, included.error().detail);
    Result<FopSet> excluded = FopSet::parse(fresh.excluded);
    if (!excluded)
      return detail::bad_option(name(), "exclude-ops", fresh.excluded, excluded.error().detail);
    fops_ = included->empty() ? FopSet::all() : *included;
    fops_.remove(*excluded);
    options_ = std::move(fresh);
    trim();
    return Void{};
  }
  void write(std::string text) {
    if (options_.logs) log_sink::write_unmuted(LogLevel::info, name(), text);
    if (options_.keeps_history) history_.push_back({lane().wall_time(), std::move(text)});
    trim();
  }
  void trim() {
    const std::size_t kept = options_.keeps_history ? options_.history_lines_max : 0;
    while (history_.size() > kept) history_.pop_front();
  }

  Options options_;
  FopSet fops_;
  std::deque<Line> history_;
  std::uint64_t last_number_ = 0;  ///< Pairs the request line of a fop with its result line.
};

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::Trace, "debug/trace")
