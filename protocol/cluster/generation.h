// The generation of a volume's set of bricks, by which a client finds out that its volfile is
// outdated. See docs/internals/generations.md.
#pragma once

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/fiber.h"
#include "protocol/keys.h"

namespace ashlar::generation {

/// The callback that carries a notice. Its argument is a dictionary, like that of SETVOLUME.
inline constexpr std::uint32_t notice_procedure = 100;
/// The time that a client has to fetch its new volfile.
inline constexpr Nanos grace = std::chrono::seconds(10);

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

// Tells a graph that the volume's bricks have changed. See docs/internals/generations.md.

/// The option of performance/write-behind that the owner of a graph sets before it replaces it.
inline constexpr std::string_view is_superseded_option = "ashlar.is-superseded";
/// The option of protocol/client that it sets after a failed switch, for each brick that has left.
inline constexpr std::string_view has_left_option = "ashlar.has-left";

}  // namespace ashlar::generation

// How bricks find the clients whose graph lacks a new brick (docs/internals/generations.md).
namespace ashlar::late_clients {

/// Asks a brick for a client with an earlier generation that lacks one of the request's
/// `graph_bricks`. If there is one, the reply has its address under `address`.
inline constexpr std::uint32_t query_ipc = 0x414c4301;

}  // namespace ashlar::late_clients

// Closes a brick that is being removed to new files (docs/internals/generations.md).
namespace ashlar::seal {

/// An IPC for trusted clients. When it has succeeded, no creation of a file is in progress on the
/// brick, and new ones fail with EROFS until the volume's bricks change or the brick restarts. A
/// brick of GlusterFS fails it with another error than ENOTCONN or EAGAIN.
inline constexpr std::uint32_t set_ipc = 0x41534c01;

}  // namespace ashlar::seal
