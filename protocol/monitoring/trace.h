// The context of a sampled request, which Call::id carries through translators and to bricks. See
// docs/internals/tracing.md.
#pragma once

#include <cstdint>

#include "core/dict.h"
#include "protocol/keys.h"

namespace ashlar::trace {

/// The name of the report of a finished span (core/reports/report.h).
inline constexpr char span_report[] = "span";

/// The id of a sampled call has this bit, 47 bits for the trace, and 16 for the current span.
inline constexpr std::uint64_t sampled_bit = std::uint64_t{1} << 63;
inline constexpr int span_bits = 16;
inline constexpr std::uint64_t span_mask = (std::uint64_t{1} << span_bits) - 1;

/// A span's id consists of the scope of its process and its 16 bits. A trace has only one client,
/// so all clients have this scope. Each brick draws its own.
inline constexpr std::int64_t client_scope = 1;

constexpr bool is_sampled(std::uint64_t call_id) { return (call_id & sampled_bit) != 0; }

/// Removes the context from a request. Returns it, or `otherwise` if there is none.
inline std::uint64_t take_from(Dict& xdata, std::uint64_t otherwise) {
  if (xdata.empty()) return otherwise;
  const auto id = static_cast<std::uint64_t>(xdata.get_int(context).value_or(0));
  if (!is_sampled(id)) return otherwise;
  xdata.erase(context);
  return id;
}

}  // namespace ashlar::trace
