// Progress: what a worker stores on the secondary, so that any later worker can continue.
#pragma once

#include <cstdint>
#include <optional>
#include <sstream>
#include <string>

#include "protocol/journal/reader.h"

namespace ashlar::georep {

/// Times are seconds since 1970; 0 means none.
struct Progress {
  std::string generation;  ///< The worker's option of this name. Another value voids the progress.
  std::int64_t synced_s = 0;            ///< All changes before this time are on the secondary.
  std::int64_t unchanged_before_s = 0;  ///< See Backlog::work.
  std::int64_t checkpoint_s = 0, checkpoint_reached_s = 0;
  // Earlier releases omit the next two.
  bool is_first_copy = false;       ///< No scan has ended since the secondary accepted the primary.
  std::string last_loss = {};       ///< The worker's option of this name.
  journal::Position position = {};  ///< Nothing before it is unfinished.

  std::string encode() const {
    std::ostringstream out;
    out << generation << ' ' << synced_s << ' ' << unchanged_before_s << ' ' << checkpoint_s << ' '
        << checkpoint_reached_s << ' ' << is_first_copy << ' ' << last_loss << '\n'
        << position.encode();
    return out.str();
  }
  static std::optional<Progress> decode(const std::string& text) {
    Progress progress;
    std::istringstream in(text.substr(0, text.find('\n')));
    in >> progress.generation >> progress.synced_s >> progress.unchanged_before_s >>
        progress.checkpoint_s >> progress.checkpoint_reached_s;
    const auto position = journal::Position::decode(text.substr(text.find('\n') + 1));
    if (!in || !position) return std::nullopt;
    in >> progress.is_first_copy >> progress.last_loss;
    progress.position = *position;
    return progress;
  }
};

}  // namespace ashlar::georep
