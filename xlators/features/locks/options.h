// The options of features/locks.
#pragma once

#include "core/options.h"

namespace ashlar::locks {

/// Selects the POSIX locks that block I/O. `file` selects none, as in GlusterFS 10.
enum class Mandatory : std::uint8_t { off, file, forced, optimal };

/// docs/internals/locks.md explains their effects.
struct Options {
  std::string mandatory = "off";
  bool enforces = false;
  bool is_traced = false;
  bool notifies = true;
  Seconds notice_delay{5};
  Seconds revocation_age{0};
  bool revokes_waiting = false;
  std::uint32_t waiting_max = 0;
  bool is_monkey = false;

  Mandatory mode() const {
    if (mandatory == "forced") return Mandatory::forced;
    if (mandatory == "optimal") return Mandatory::optimal;
    return mandatory == "file" ? Mandatory::file : Mandatory::off;
  }

  static constexpr auto keys = std::tuple{
      key("mandatory-locking", &Options::mandatory, "Which POSIX locks block reads and writes")
          .one_of("off|file|forced|optimal"),
      key("enforce-mandatory-lock", &Options::enforces,
          "Require a lock for I/O on files with the enforcement xattr"),
      key("trace", &Options::is_traced, "Log every lock request"),
      key("notify-contention", &Options::notifies,
          "Notify the holder of a lock that others wait for"),
      key("notify-contention-delay", &Options::notice_delay,
          "Seconds between two notices about one lock")
          .range(0, 60),
      key("revocation-secs", &Options::revocation_age,
          "Revoke locks of this age when others wait; 0: never")
          .range(0, 2147483647),
      key("revocation-clear-all", &Options::revokes_waiting,
          "A revocation also fails the waiting requests"),
      key("revocation-max-blocked", &Options::waiting_max,
          "Revoke locks when this many requests wait; 0: no limit")
          .range(0, 2147483647),
      key("monkey-unlocking", &Options::is_monkey, "Ignore one unlock in a hundred; for tests"),
  };
};

}  // namespace ashlar::locks
