// The requests that keep recovery from a power loss short: those for a brick's index of recent
// changes, and the progress of a comparison. See docs/internals/recovery.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "core/dict.h"
#include "core/gfid.h"
#include "protocol/keys.h"

namespace ashlar::recovery_keys {

/// From features/index to storage/posix: a checkpoint is about to begin.
inline constexpr std::uint32_t begin_period_ipc = 0x41524501;
/// From features/index to storage/posix: one page of `changed_objects` for `since` and `cursor`,
/// taken from the index of recent changes.
/// errors  nodata: the index does not reach back that far
inline constexpr std::uint32_t list_recent_ipc = 0x41524502;
/// From the self-heal daemon: all bricks of the set are up and verified. The brick drops the old
/// part of its index of recent changes, or begins an index if it has none.
inline constexpr std::uint32_t trim_recent_ipc = 0x41524503;

/// From features/index to storage/posix: the request has `epochs` and `is_stored`.
inline constexpr std::uint32_t set_epochs_ipc = 0x41524510;
/// From features/index to storage/posix: syncs each fragment that was written in an unsynced epoch
/// before the current one, or else marks it as failed.
/// errors  nodata: the brick does not know all these fragments · those of the file system
inline constexpr std::uint32_t sync_fragments_ipc = 0x41524511;

/// Decodes the value of `changed_objects`.
inline std::vector<Gfid> unpack_gfids(std::string_view bytes) {
  std::vector<Gfid> gfids(bytes.size() / sizeof(Gfid));
  for (std::size_t i = 0; i < gfids.size(); ++i)
    std::ranges::copy(bytes.substr(i * sizeof(Gfid), sizeof(Gfid)), gfids[i].bytes.begin());
  return gfids;
}

// How a brick reports that it may have lost changes that were not synced, and how the self-heal
// daemon clears that state. docs/reference/durability.md describes the procedure.

/// Asks for `unverified_since`.
inline void request(Dict& xdata) { xdata.set_int(unverified_since, 1); }
/// Reads `unverified_since` from the xdata of a reply. Empty: the brick is verified.
inline std::optional<std::int64_t> unverified_in(const Dict& xdata) {
  return xdata.get_int(unverified_since);
}

}  // namespace ashlar::recovery_keys

// The counts with which the bricks of a set notice that one of them has gone back in time. Clients
// carry them from brick to brick. See docs/internals/recovery.md.
namespace ashlar::peer_counts {

/// Returns the brick's counts for `pair`. It does not wait for the disk.
inline constexpr std::uint32_t query_ipc = 0x41524520;
/// Gives the brick the `own` and `seen` of its peer, and then answers like `query_ipc`. The brick
/// becomes unverified if the peer has seen a higher count than it has.
inline constexpr std::uint32_t update_ipc = 0x41524521;

/// The checkpoint that a reverted brick reports as recovery_keys::unverified_since. It precedes
/// every change, and tells that the brick may also lack changes that were synced.
inline constexpr std::int64_t reverted_checkpoint_s = 1;

}  // namespace ashlar::peer_counts

// Identifies a dirty mark that follows its change. Unlike a pre-op, it cannot prevent the change by
// failing, so features/index repeats it until the brick has stored it.
namespace ashlar::late_mark {

/// The xdata for such an XATTROP.
inline Dict request() {
  Dict xdata;
  xdata.set_int(key, 1);
  return xdata;
}

}  // namespace ashlar::late_mark

// One FSYNCDIR that stands for the syncs of many directories.
namespace ashlar::whole_commit {

/// Whether each of the children's answers has the key.
template <class Answers>
bool is_confirmed_by_all(const Answers& answers) {
  for (const auto& answer : answers)
    if (!answer || !*answer || !(*answer)->xdata.contains(key)) return false;
  return true;
}

}  // namespace ashlar::whole_commit
