// debug/span: times the sampled fops of its child, and reports each as a span.
//
// Place     above every translator, while diagnostics.trace-sample is set. No volfile names it.
// Promise   it takes its child's name, type and index, because parents store those names on disk
//           and read their children's options. It changes only Call::id, in a copy of the call.
#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "core/reports/report.h"
#include "core/xlator.h"
#include "protocol/monitoring/trace.h"

namespace ashlar {
namespace {

Setup named_like_child(Setup setup) {
  if (setup.children.empty()) return setup;
  setup.name = setup.children.front()->name();
  setup.type = setup.children.front()->type();
  setup.index = setup.children.front()->index();
  return setup;
}

/// All spans of a process share the counter, so those of one trace differ.
std::uint64_t next_span_number() {
  static constinit std::atomic<std::uint64_t> count = 0;
  return count.fetch_add(1, std::memory_order_relaxed) & trace::span_mask;
}

}  // namespace

class SpanXlator final : public EveryFopXlator<SpanXlator> {
 public:
  struct Options {
    std::int64_t sample = 0;
    std::int64_t scope = trace::client_scope;
    std::int64_t parent_scope = trace::client_scope;
    static constexpr auto keys = std::tuple{
        key("sample", &Options::sample, "Begin a trace for one fop in this many; 0: never")
            .range(0, 1e9),
        key("scope", &Options::scope, "The upper bits of the ids of its spans"),
        key("parent-scope", &Options::parent_scope, "The same for the spans above"),
    };
  };
  SpanXlator(Setup setup, Options options)
      : EveryFopXlator<SpanXlator>(named_like_child(std::move(setup))), options_(options) {}

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if (!trace::is_sampled(call.id) && !is_drawn()) return next(call, op);
    // Parallel fibers share the caller's Call.
    Call own = call;
    const Started started = begin(own, target_inode(op));
    Result<typename F::Reply> reply = next(own, op);
    finish(started, F::name, reply ? Errno::ok : reply.error().code);
    return reply;
  }

  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(options_, load_options<Options>(map, name()));
    return Void{};
  }

 private:
  struct Started {
    std::uint64_t parent, id;  ///< As in Call::id.
    Gfid gfid;
    FileTime wall_time;
    Nanos lane_time;
  };

  bool is_drawn() const {
    return options_.sample > 0 &&
           lane().random() % static_cast<std::uint64_t>(options_.sample) == 0;
  }

  Started begin(Call& call, const Inode* inode) const {
    const std::uint64_t parent = call.id;
    const std::uint64_t trace_bits =
        trace::is_sampled(parent) ? parent : lane().random() | trace::sampled_bit;
    call.id = (trace_bits & ~trace::span_mask) | next_span_number();
    return {.parent = parent,
            .id = call.id,
            .gfid = inode == nullptr ? Gfid::null() : inode->gfid(),
            .wall_time = lane().wall_time(),
            .lane_time = lane().now()};
  }

  void finish(const Started& started, std::string_view fop_name, Errno outcome) const {
    const auto span_id = [](std::int64_t scope, std::uint64_t call_id) {
      return std::to_string(scope << trace::span_bits |
                            static_cast<std::int64_t>(call_id & trace::span_mask));
    };
    std::map<std::string, std::string> fields = {
        {"trace", std::to_string(started.id >> trace::span_bits)},
        {"id", span_id(options_.scope, started.id)},
        {"start_ns",
         std::to_string(started.wall_time.sec * 1'000'000'000 + started.wall_time.nsec)},
        {"duration_ns", std::to_string((lane().now() - started.lane_time).count())},
        {"fop", std::string(fop_name)},
        {"xlator", name()},
        {"type", type()},
        {"errno", std::to_string(static_cast<int>(outcome))}};
    if (trace::is_sampled(started.parent))
      fields["parent"] = span_id(options_.parent_scope, started.parent);
    if (!started.gfid.is_null()) fields["gfid"] = started.gfid.text();
    post_event(lane(), trace::span_report, std::move(fields));
  }

  Options options_;
};

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::SpanXlator, "debug/span")
