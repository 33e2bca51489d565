// Forms groups of queued writes, sends them, and gives each write its reply.
#include "xlators/cluster/disperse/group_commit.h"

#include <algorithm>
#include <mutex>

#include "protocol/disperse/write_ranges.h"
#include "xlators/cluster/common/shared_request.h"

namespace ashlar::disperse {
namespace {

/// The most that a group writes to each fragment. A brick keeps as much in its change record.
constexpr std::uint64_t group_fragment_bytes_max = 1 << 20;

bool may_share_request(const QueuedWrite& a, const QueuedWrite& b) {
  return cluster::is_same_descriptor(*a.fd, *b.fd) && cluster::is_same_caller(a.call, b.call) &&
         a.extras.flags == b.extras.flags && a.extras.caller_keys == b.extras.caller_keys &&
         a.is_synchronous == b.is_synchronous;
}

/// Gives each write the outcome of its group. The first reply shows the whole change of the
/// attributes and the others show none, because features/shard adds up the changes in block count.
void complete_writes(const std::vector<QueuedWrite*>& writes, Result<PrePostReply> outcome) {
  for (QueuedWrite* write : writes) {
    write->outcome = outcome;
    write->changed.notify_one();
    if (outcome) outcome->prestat = outcome->poststat;
  }
}

}  // namespace

Result<PrePostReply> GroupCommit::write(HeldLock& held, QueuedWrite& write) {
  std::vector<QueuedWrite*>& queue = held.queued_writes;
  queue.push_back(&write);
  // write-behind starts several writes at once. This lets them join the first.
  if (queue.size() == 1 && may_be_grouped(held, write)) this_fiber::yield();
  write.changed.wait_until([&] { return write.outcome || queue.front() == &write; });
  while (!write.outcome) commit_next_group(held);
  return *std::move(write.outcome);
}

bool GroupCommit::may_be_grouped(const HeldLock& held, const QueuedWrite& write) const {
  return group_.options().parallel_writes && held.has_atomic_writes() &&
         group_.range_writers().contains(held.members() | held.healing()) &&
         write.extras.setattr.empty() && !write.has_failed_in_group;
}

/// The first write in the queue and those that can go with it, in the order of the queue.
GroupCommit::Writes GroupCommit::next_group(const HeldLock& held) const {
  QueuedWrite* const first = held.queued_writes.front();
  Writes writes = {first};
  if (!may_be_grouped(held, *first)) return writes;
  std::uint64_t bytes = first->stripes.in_fragment.size;
  for (QueuedWrite* other : held.queued_writes) {
    if (other == first || !may_share_request(*first, *other)) continue;
    bytes += other->stripes.in_fragment.size;
    if (bytes > group_fragment_bytes_max || writes.size() == write_ranges::count_max ||
        !other->extras.setattr.empty() || other->has_failed_in_group)
      break;
    writes.push_back(other);
  }
  return writes;
}

/// The caller holds `held.writing`. Suspends.
Result<PrePostReply> GroupCommit::send(HeldLock& held, const Writes& writes) {
  const QueuedWrite& first = *writes.front();
  const std::uint64_t size_before = held.size();
  std::uint64_t size = size_before;
  Call call = first.call;
  StripeIo::Extras extras = first.extras;
  std::vector<const StripeIo::Encoded*> parts;
  for (QueuedWrite* write : writes) {
    if (write->stripes.is_outdated(held)) {
      TRY(write->stripes, io_.encode(call, held, write->fd, write->offset, write->data));
    }
    parts.push_back(&write->stripes);
    size = std::max<std::uint64_t>(size, write->offset + write->data.size());
    extras.asks_for_room |= write->extras.asks_for_room;
    cluster::include_call(call, write->call);
  }
  std::ranges::sort(parts, {}, [](const auto* part) { return part->in_fragment.offset; });
  TRY(PrePostReply reply, io_.send(call, held, first.fd, parts, size, extras));
  group_.show_size(reply.prestat, size_before);
  group_.show_size(reply.poststat, size);
  return reply;
}

/// Runs on the fiber of the first write in the queue. Suspends.
void GroupCommit::commit_next_group(HeldLock& held) {
  const std::lock_guard one_at_a_time(held.writing);
  const Writes writes = next_group(held);
  Result<PrePostReply> outcome = send(held, writes);
  if (!outcome && writes.size() > 1 && group_.is_quorum(held.members())) {
    // The cause may concern only some of the writes: a quota, a full disk or a mandatory lock.
    for (QueuedWrite* write : writes) write->has_failed_in_group = true;
    return;
  }
  if (const QueuedWrite& first = *writes.front(); outcome && first.is_synchronous) {
    Call call = first.call;
    if (Result<Fsync::Reply> synced = held.sync_on_quorum(call, first.fd); !synced)
      outcome = std::unexpected(std::move(synced.error()));
  }
  complete_writes(writes, std::move(outcome));
  std::erase_if(held.queued_writes,
                [](const QueuedWrite* write) { return write->outcome.has_value(); });
  if (!held.queued_writes.empty()) held.queued_writes.front()->changed.notify_one();
}

}  // namespace ashlar::disperse
