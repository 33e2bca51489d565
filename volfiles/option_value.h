// Readers of option values as they are stored. Each reads the whole text or returns nullopt.
//
// core/text/units.h parses sizes, percentages and times. The functions here accept only those
// notations that GlusterFS and every earlier release read too, because all nodes of a pool must
// agree on whether a committed value is valid. option_input.h converts other notations before the
// commit.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace ashlar {

/// on/off, yes/no, true/false, enable/disable, 1/0, in any case.
std::optional<bool> parse_boolean(std::string_view text);

/// Decimal, 0x… or 0… (octal), with an optional sign.
std::optional<std::int64_t> parse_integer(std::string_view text);

/// Bytes: a number, which may have a fraction, with B, KB, MB, GB, TB or PB, in any case.
std::optional<std::uint64_t> parse_size(std::string_view text);

/// A number, which may have a fraction, with an optional "%". Not checked for 0..100.
std::optional<double> parse_percent(std::string_view text);

/// Seconds: a whole number with an optional s, m, h, d or w.
std::optional<std::uint64_t> parse_time_s(std::string_view text);

}  // namespace ashlar
