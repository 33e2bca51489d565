// The name records that keep one of two replicas from serving alone. See
// docs/internals/two-replicas.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/xlator.h"
#include "protocol/names/name_votes.h"

namespace ashlar::name_votes {

/// Returns OpenRecords. The brick also asks the self-heal daemon to end the records that their
/// owners have left.
inline constexpr std::uint32_t open_records_ipc = 0x414e5610;

struct OpenRecords {
  /// The brick has taken part in a ballot, whose outcome the other brick may not know.
  bool has_promise = false;
  std::vector<ChangeId> pending;
};

void fields(auto& io, Is<OpenRecords> auto& it) { io(it.has_promise, it.pending); }

/// A brick of an earlier release counts as having no records. cost  1 request. Suspends.
inline Result<OpenRecords> ask_for_open_records(Xlator& brick) {
  Call call;
  Ipc op{.op = open_records_ipc};
  const Result<Ipc::Reply> reply = brick.fop(call, op);
  if (reply) return find<OpenRecords>(reply->xdata).value_or(OpenRecords{});
  if (reply.error() == Errno::nosys || reply.error() == Errno::opnotsupp) return OpenRecords{};
  return std::unexpected(reply.error());
}

/// Removes the changes from `awaited` that are no longer pending.
inline void keep_pending(std::vector<ChangeId>& awaited, const OpenRecords& now) {
  std::erase_if(awaited, [&](ChangeId id) { return std::ranges::count(now.pending, id) == 0; });
}

}  // namespace ashlar::name_votes
