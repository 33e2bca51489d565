// Rewrites a graph specification for tracing.
#include "client/span_xlators.h"

#include <string>
#include <utility>

#include "client/implicit_xlators.h"

namespace ashlar {

std::int64_t trace_sample(const GraphSpec& spec) {
  const XlatorSpec* stats = find_type(spec, "debug/io-stats");
  if (stats == nullptr) return 0;
  const auto option = stats->options.find("ashlar.trace-sample");
  return option == stats->options.end() ? 0 : option_text::parse_int(option->second).value_or(0);
}

void add_span_xlators(GraphSpec& spec) {
  const std::int64_t sample = trace_sample(spec);
  if (sample <= 0) return;
  const std::string suffix = " span";  // no name in a volfile has a blank
  GraphSpec traced;
  for (XlatorSpec& one : spec) {
    for (std::string& child : one.children) child += suffix;
    XlatorSpec span{.name = one.name + suffix, .type = "debug/span", .children = {one.name}};
    traced.push_back(std::move(one));
    traced.push_back(std::move(span));
  }
  traced.back().options["sample"] = std::to_string(sample);
  spec = std::move(traced);
}

}  // namespace ashlar
