// Checks of single arguments that the command line makes itself (`spec/cli.md` §7).
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/commands/command.h"

namespace ashlar::cli {

/// A decimal number from 0 to `max`; nothing for any other text.
std::optional<std::int64_t> parse_count(std::string_view word, std::int64_t max = INT32_MAX);

/// Whether a new volume may have this name; the refusal says why not.
std::expected<void, Refusal> check_new_volume_name(std::string_view name);

/// HOST:/path with slashes squeezed and none at the end; nothing unless it has that form.
/// The last ":/" divides, so that IPv6 addresses may be hosts.
std::optional<std::string> parse_brick(std::string_view word);

enum class BrickUse {
  create,  ///< hosts are checked too: the brick becomes part of a volume
  refer,   ///< names a brick that exists
};
/// As parse_brick, with the refusal GlusterFS gives.
std::expected<std::string, Refusal> require_brick(std::string_view word, BrickUse use);
/// `words` as bricks, no two the same. A host name that no host can have is told on `warnings`,
/// but goes to glusterd all the same, as GlusterFS 10.3 does.
std::expected<std::vector<std::string>, Refusal> parse_new_bricks(Args words,
                                                                  std::string& warnings);

/// IPv4 or IPv6 address or host name: labels of letters, digits and inner '-', joined by dots.
bool is_internet_address(std::string_view host);

inline bool has_last_word(Args args, std::string_view word) {
  return !args.empty() && args.back() == word;
}

}  // namespace ashlar::cli
