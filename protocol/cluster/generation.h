// The generation of a volume's set of bricks, by which a client finds out that its volfile is
// outdated. See docs/internals/generations.md.
#pragma once

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/fiber.h"
#include "core/keys.h"

namespace ashlar::generation {

/// An option of protocol/client and of protocol/server, with Generation::text() as its value. A
/// brick also sends its own in the reply to SETVOLUME and in a notice.
inline constexpr KeyName key{"ashlar.generation"};
/// Accompanies a brick's generation: the latest one that the brick has had for longer than `grace`.
inline constexpr KeyName overdue{"ashlar.generation-overdue"};
/// In a SETVOLUME request, with the value 1: the client accepts notices.
inline constexpr KeyName accepts_notices{"ashlar.accepts-generation"};
/// The callback that carries a notice. Its argument is a dictionary, like that of SETVOLUME.
inline constexpr std::uint32_t notice_procedure = 100;
/// The time that a client has to fetch its new volfile.
inline constexpr Nanos grace = std::chrono::seconds(10);

/// protocol/client reports a newer generation to the owner of its graph as a CacheInvalidation that
/// has `key`, and the brick's host under this key.
inline constexpr KeyName host{"ashlar.generation-host"};
/// The graph's owner tells protocol/client: a switch has begun; it adds no brick to existing sets.
inline constexpr std::string_view is_switching_option = "ashlar.is-switching";
inline constexpr std::string_view keeps_sets_option = "ashlar.keeps-sets";

struct Generation {
  std::uint64_t version = 0;  ///< Of the volume. Changes of options raise it too.
  std::string digest;         ///< Of the bricks. It is empty if the generation is unknown.

  /// Parses "VERSION-DIGEST". Any other text gives an unknown generation.
  static Generation parse(std::string_view text) {
    Generation parsed;
    const auto [end, error] = std::from_chars(text.begin(), text.end(), parsed.version);
    if (error != std::errc() || end == text.end() || *end != '-') return {};
    parsed.digest.assign(end + 1, text.end());
    return parsed;
  }
  std::string text() const { return std::to_string(version) + '-' + digest; }
  bool is_known() const { return !digest.empty(); }
  /// Whether `other` is a later state of the volume, with other bricks.
  bool is_superseded_by(const Generation& other) const {
    return is_known() && other.is_known() && version < other.version && digest != other.digest;
  }
  /// Becomes `other` if that is later. Returns whether it has.
  bool advance_to(const Generation& other) {
    if (!other.is_known() || (is_known() && other.version <= version)) return false;
    *this = other;
    return true;
  }
};

}  // namespace ashlar::generation
