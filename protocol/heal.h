// What self-heal is asked: numbers and names that glusterd, the daemon's process, the heal tool and
// cluster/replicate share. source  `spec/cluster.md` §3.11 and §3.13; "ashlar." is our own
#pragma once

#include <array>
#include <cstdint>
#include <list>
#include <string>
#include <string_view>

#include "core/keys.h"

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

/// What the other copies count against an empty one: changes of data, metadata and entries. Where heal goes by noted names, a
/// change of "data" asks for all names to be compared.
constexpr std::array<std::uint32_t, 3> all_changes(bool is_granular) { return {is_granular, 1, 1}; }

/// Names of xattrs that ask a replica group, and of keys in questions and answers.
namespace heal_names {
inline constexpr std::string_view info = "glusterfs.heal-info", state = "heal-info";
inline constexpr std::string_view split_brain = "glusterfs.heal-sbrain", op = "heal-op",
                                  child = "child-name", failure = "sh-fail-msg",
                                  gfid_message = "gfid-heal-msg";
/// Of a heal daemon's group: look at the indices now, walk the whole tree, tell of crawls.
inline constexpr std::string_view of_daemon = "ashlar.heal.",
                                  launch_index = "ashlar.heal.launch-index",
                                  launch_full = "ashlar.heal.launch-full",
                                  crawls = "ashlar.heal.crawls";
}  // namespace heal_names

/// One walk of a heal daemon through what one brick names, or has.
struct HealCrawl {
  bool is_full = false;
  bool is_running = true;
  std::int64_t start_s = 0, end_s = 0;  ///< Since 1970.
  std::uint64_t healed = 0, split_brain = 0, failed = 0;
  friend bool operator==(const HealCrawl&, const HealCrawl&) = default;
};

/// As text, one crawl a line.
std::string encode(const std::list<HealCrawl>& crawls);
/// Ends at the first line that is none.
std::list<HealCrawl> decode_crawls(std::string_view text);

}  // namespace ashlar

namespace ashlar::checksum_keys {

/// In the xdata of an RCHECKSUM: a key of `key_bytes` that nobody else knows, so that nobody can make two pieces with the same
/// checksum. In the reply: `sum_bytes` for each piece, POLY1305 of what is in it; all zeros for one that holds zeros only. The
/// other checksums are left out then.
inline constexpr KeyName pieces{"ashlar.checksums"};
inline constexpr std::uint32_t piece_bytes = 4096;
inline constexpr std::size_t key_bytes = 32, sum_bytes = 16;

}  // namespace ashlar::checksum_keys
