// The requests that keep recovery from a power loss short: those for a brick's index of recent
// changes, and the progress of a comparison. See docs/internals/recovery.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

#include "core/gfid.h"
#include "core/keys.h"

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
/// In that request: the daemon's time in seconds since 1970, against which a brick checks its own.
inline constexpr KeyName daemon_time{"ashlar.daemon-time"};

/// From features/index to storage/posix: `since` has the encoded WriteEpochs, `checkpoint` is
/// present if the recovery record is stored, and `token` if the brick is unverified.
/// `unverified_since` has the time for the marks of this epoch, which no past checkpoint exceeds.
inline constexpr std::uint32_t set_epochs_ipc = 0x41524510;
/// From features/index to storage/posix: syncs each fragment that was written in an unsynced epoch
/// before the current one, or else marks it as failed.
/// errors  nodata: the brick does not know all these fragments · those of the file system
inline constexpr std::uint32_t sync_fragments_ipc = 0x41524511;

/// Beside `checkpoint`, whose value must then be the brick's token: the cursor before which all
/// objects are compared, and the estimated time for the rest. The brick stores both, and returns
/// the first beside `token`.
inline constexpr KeyName compared{"ashlar.compared-up-to"};
inline constexpr KeyName seconds_left{"ashlar.comparison-seconds-left"};

/// Decodes the value of `changed_objects`.
inline std::vector<Gfid> unpack_gfids(std::string_view bytes) {
  std::vector<Gfid> gfids(bytes.size() / sizeof(Gfid));
  for (std::size_t i = 0; i < gfids.size(); ++i)
    std::ranges::copy(bytes.substr(i * sizeof(Gfid), sizeof(Gfid)), gfids[i].bytes.begin());
  return gfids;
}

}  // namespace ashlar::recovery_keys
