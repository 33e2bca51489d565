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
      key("mandatory-locking", &Options::mandatory, "Which POSIX locks bind reads and writes")
          .one_of("off|file|forced|optimal"),
      key("enforce-mandatory-lock", &Options::enforces,
          "Fail reads and writes without a lock on files that are marked so"),
      key("trace", &Options::is_traced, "Log every lock request"),
      key("notify-contention", &Options::notifies, "Tell holders of locks that others wait"),
      key("notify-contention-delay", &Options::notice_delay,
          "Seconds between two notices about one lock")
          .range(0, 60),
      key("revocation-secs", &Options::revocation_age,
          "Take locks away after this time when others wait; 0: never")
          .range(0, 2147483647),
      key("revocation-clear-all", &Options::revokes_waiting,
          "When locks are taken away, send those away too that wait"),
      key("revocation-max-blocked", &Options::waiting_max,
          "Take locks away when more than this many wait; 0: any number may")
          .range(0, 2147483647),
      key("monkey-unlocking", &Options::is_monkey, "Ignore one unlock in a hundred; for tests"),
  };
};

}  // namespace ashlar::locks
