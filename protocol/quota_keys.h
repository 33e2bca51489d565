// The keys that concern quota in requests to a brick (docs/internals/quota.md).
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "core/dict.h"
#include "protocol/keys.h"

namespace ashlar::quota_keys {

/// The smaller of `least` and the `disk_room` of a reply. Either can be absent.
inline std::optional<std::int64_t> least_disk_room(std::optional<std::int64_t> least,
                                                   const Dict& reply) {
  const std::optional<std::int64_t> own = reply.get_int(disk_room);
  return own ? std::min(*own, least.value_or(*own)) : least;
}
/// The bytes that both the quotas and the disks leave for a file, if the reply tells.
inline std::optional<std::int64_t> room_in(const Dict& reply) {
  return least_disk_room(reply.get_int(room), reply);
}

/// An IPC within a brick. storage/posix replies with `repairs`, the number of gfid handles that it
/// has added or removed without a request to do so.
inline constexpr std::uint32_t repairs_ipc = 0x41510001;
inline constexpr KeyName repairs{"repairs"};

/// An IPC within a brick, with which its control socket passes glusterd's request to
/// features/accounting. All values are text.
///
/// | request | fields                    | reply                                            |
/// |---------|---------------------------|--------------------------------------------------|
/// | report  | accounts, wait, since     | usage, state, unreadable, refusals, digest, id   |
/// | update  | revision, digest, limits, | -                                                |
/// |         | elsewhere, missing        |                                                  |
/// | amend   | revision, limits,         | -                                                |
/// |         | elsewhere                 |                                                  |
/// | recount | -                         | -                                                |
///
/// `amend` changes only the accounts in `limits`, where a row of zeros removes an account. It fails
/// with ESTALE if the brick lacks the previous revision. Bricks of earlier releases do not know it.
inline constexpr std::uint32_t control_ipc = 0x41510002;
inline constexpr KeyName request{"request"};
/// In every request: the volume's quota-version, which the brick must have.
inline constexpr KeyName version{"version"};
/// A UsageTable whose accounts are wanted.
inline constexpr KeyName accounts{"accounts"};
/// If present, the brick gives a count in progress a moment to finish.
inline constexpr KeyName wait{"wait"};
/// Asks the brick to remember its report, and to return an `id` for it. If `since` is the id of the
/// remembered report and `accounts` is absent, `usage` has those of its accounts that have changed.
/// A reply without an `id` to a request without `accounts` says nothing about the usage.
inline constexpr KeyName since{"since"};
inline constexpr KeyName report_id{"id"};
inline constexpr KeyName usage{"usage"};
/// "exact"; "recounting" while exact figures are verified; "counting" while they are estimates.
inline constexpr KeyName state{"state"};
inline constexpr KeyName unreadable{"unreadable"};
inline constexpr KeyName refusals{"refusals"};
/// Identifies the content of an update, so that glusterd need not send it twice.
inline constexpr KeyName digest{"digest"};
/// The volume's version. A brick ignores an update that is older than the one it has.
inline constexpr KeyName revision{"revision"};
inline constexpr KeyName limits{"limits"};
/// A UsageTable with what the volume holds in addition to this brick's own usage.
inline constexpr KeyName elsewhere{"elsewhere"};
/// Names the sets of bricks that did not report, and that `elsewhere` therefore leaves out.
inline constexpr KeyName missing{"missing"};

}  // namespace ashlar::quota_keys

// What features/accounting shares about an unfinished count.
namespace ashlar::quota {

/// In the reply to the request `report` while a count runs: its progress, as text.
inline constexpr KeyName count_permille{"permille"}, count_seconds_left{"seconds_left"};

/// The file that holds the count, in .glusterfs/unlink. storage/posix spares it when it starts.
inline constexpr const char* saved_count_name = "quota-count";

}  // namespace ashlar::quota
