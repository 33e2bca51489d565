// Checks of numbers, volume names, bricks and hosts that the CLI makes before it asks glusterd.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/commands/command.h"

namespace ashlar::cli {

/// Parses a decimal number from 0 to `max`. Returns nullopt for any other text.
std::optional<std::int64_t> parse_count(std::string_view word, std::int64_t max = INT32_MAX);

/// Whether a new volume may have this name; the refusal says why not.
std::expected<void, Refusal> check_new_volume_name(std::string_view name);

/// Parses HOST:/path and removes repeated and trailing slashes. Returns nullopt for another form.
/// The last ":/" separates host and path, so that the host may be an IPv6 address.
std::optional<std::string> parse_brick(std::string_view word);

enum class BrickUse {
  create,  ///< hosts are checked too: the brick becomes part of a volume
  refer,   ///< names a brick that exists
};
/// As parse_brick, with the refusal GlusterFS gives.
std::expected<std::string, Refusal> require_brick(std::string_view word, BrickUse use);
/// Parses `words` as distinct bricks. A malformed host name causes a warning but is still sent
/// to glusterd, as in GlusterFS 10.3.
std::expected<std::vector<std::string>, Refusal> parse_new_bricks(Session& session, Args words);

/// Whether `host` is an IPv4 or IPv6 address, or a host name: dot-separated labels of letters,
/// digits and inner '-'.
bool is_internet_address(std::string_view host);

inline bool has_last_word(Args args, std::string_view word) {
  return !args.empty() && args.back() == word;
}

}  // namespace ashlar::cli
