// The names and numbers of self-heal that glusterd, the self-heal daemon, replicate, disperse and
// the bricks share. Ashlar's own are listed in docs/internals/protocol-extensions.md.
#pragma once

#include <array>
#include <cstdint>
#include <list>
#include <string>
#include <string_view>

#include "protocol/keys.h"

namespace ashlar {

enum class HealOp : int {
  none = 0,
  index = 1,
  full = 2,
  info = 3,
  statistics = 7,
  count = 8,
  bigger_file = 10,
  source_brick = 11,
  latest_mtime = 14,
};

/// The pending counters (data, metadata, entry) with which the other replicas blame an empty one.
/// With granular entry heal, the data counter of a directory requests a comparison of all names.
constexpr std::array<std::uint32_t, 3> all_changes(bool is_granular) { return {is_granular, 1, 1}; }

/// The virtual xattrs that a replica set answers, and the keys of those requests and replies.
namespace heal_names {
inline constexpr std::string_view info = "glusterfs.heal-info", state = "heal-info";
inline constexpr std::string_view split_brain = "glusterfs.heal-sbrain", op = "heal-op",
                                  child = "child-name", failure = "sh-fail-msg",
                                  gfid_message = "gfid-heal-msg";
}  // namespace heal_names

/// One crawl of a self-heal daemon through the heal index of one brick, or through its whole tree.
struct HealCrawl {
  bool is_full = false;
  bool is_running = true;
  std::int64_t start_s = 0, end_s = 0;  ///< Since 1970.
  std::uint64_t healed = 0, split_brain = 0, failed = 0;
  friend bool operator==(const HealCrawl&, const HealCrawl&) = default;
};

/// As text, one crawl a line.
std::string encode(const std::list<HealCrawl>& crawls);
/// Stops at the first malformed line.
std::list<HealCrawl> decode_crawls(std::string_view text);

// The request behind `gluster volume heal VOLNAME split-brain accept-fragments FILE`.

/// Takes the same path as the operations that resolve a split brain, but goes to disperse sets. The
/// number lies outside the range that GlusterFS uses.
inline constexpr HealOp accept_fragments_op{100};

}  // namespace ashlar

namespace ashlar::checksum_keys {

inline constexpr std::uint32_t piece_bytes = 4096;
inline constexpr std::size_t key_bytes = 32, sum_bytes = 16;

}  // namespace ashlar::checksum_keys

namespace ashlar::index_keys {

/// The indices, in the order in which heal looks at them.
inline constexpr std::array lists = {pending_list, dirty_list, changes_list};

}  // namespace ashlar::index_keys
