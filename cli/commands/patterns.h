// The syntax lines that commands print after "Usage:". Scripts compare them with GlusterFS's.
#pragma once

namespace ashlar::cli::pattern {

// One constant for each `id` in cli/commands.toml.
#include "cli/command_patterns.inc"

// These two commands print all their forms at once, in another order and spelling than help does.
inline constexpr char bitrot_usage[] =
    "volume bitrot <VOLNAME> {enable|disable}\n"
    "volume bitrot <VOLNAME> signing-time <time-in-secs>\n"
    "volume bitrot <VOLNAME> signer-threads <count>\n"
    "volume bitrot <volname> scrub-throttle {lazy|normal|aggressive}\n"
    "volume bitrot <volname> scrub-frequency {hourly|daily|weekly|biweekly|monthly}\n"
    "volume bitrot <volname> scrub {pause|resume|status|ondemand}";
inline constexpr char quota_usage[] =
    "volume quota <VOLNAME> {enable|disable|list [<path> ...]| list-objects [<path> ...] | "
    "remove <path>| remove-objects <path> | default-soft-limit <percent>}\n"
    "volume quota <VOLNAME> {limit-usage <path> <size> [<percent>]}\n"
    "volume quota <VOLNAME> {limit-objects <path> <number> [<percent>]}\n"
    "volume quota <VOLNAME> {alert-time|soft-timeout|hard-timeout} {<time>}";

}  // namespace ashlar::cli::pattern
