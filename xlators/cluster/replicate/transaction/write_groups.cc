// Forms groups of overwrites, and divides each child's answer among the writes.
#include "xlators/cluster/replicate/transaction/write_groups.h"

#include <fcntl.h>

#include <algorithm>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/disperse/write_ranges.h"
#include "xlators/cluster/common/failed_change.h"
#include "xlators/cluster/common/shared_request.h"

namespace ashlar::replicate {
namespace {

/// A brick serves a group of this size on its lane, and larger writes gain little.
constexpr std::size_t group_bytes_max = 256 << 10, write_bytes_max = 64 << 10;
constexpr std::size_t group_writes_max = 32;
/// So many requests keep the bricks busy, and a write waits for about half of a round trip.
constexpr std::ptrdiff_t requests_max = 2;

Overwrites& overwrites_of(const Group& group, Inode& file) {
  return file.slots()
      .get_or_make<InodeState>(group.index())
      .lock_state(ChangeType::data)
      .overwrites;
}

/// Whether the key means the same for a group as for each of its writes.
bool holds_for_group(const Dict::Entry& entry) {
  const DictKey& key = entry.first;
  return key == keys::open_active_fd_count || key == keys::inodelk_dom_count ||
         key == keys::write_is_append || key == keys::write_update_atomic ||
         key == quota_keys::room || key == linkto_writes::not_if_disposable;
}

/// One child's answer to the write whose `size` bytes begin at `position` of the group's payload.
/// A brick writes the ranges in order, and reports its progress as a short count.
std::optional<Result<Write::Reply>> share_of(const Result<Write::Reply>& answer,
                                             std::size_t position, std::size_t size) {
  if (!answer && cluster::is_unanswered(answer.error().code)) return answer;
  // The cause may concern only some of the writes: a quota, a full disk or a mandatory lock.
  if (!answer || answer->written <= position) return std::nullopt;
  Write::Reply reply = *answer;
  reply.written = static_cast<std::uint32_t>(std::min(size, answer->written - position));
  return reply;
}

}  // namespace

Answers<Write> WriteGroups::send(Call& call, const Write& op, ChildSet targets,
                                 const HeldLock& held) {
  if (!may_be_grouped(call, op, targets, held)) return group_.wind_all(targets, call, op);
  const Shield shield;
  Member own{.call = call, .op = op};
  if (Batch* const batch = find_batch(own, targets, held)) {
    batch->members.push_back(&own);
    batch->bytes += op.data.size();
    own.answered.wait_until([&] { return own.answers.has_value(); });
    return *std::move(own.answers);
  }
  Batch batch{.held = held, .targets = targets, .members = {&own}, .bytes = op.data.size()};
  gather(batch);
  under_way_.push_back(&held);
  if (batch.members.size() == 1)
    own.answers = group_.wind_all(targets & held.members(), call, op);
  else
    send_batch(batch);
  under_way_.erase(std::ranges::find(under_way_, &held));
  may_send_.notify_all();
  return *std::move(own.answers);
}

/// Lets other writes join the batch. A program that shares its processor with the client submits
/// one write each time it runs, so that no two writes would ever be ready together. Suspends.
void WriteGroups::gather(Batch& batch) {
  open_.push_back(&batch);
  this_fiber::yield();
  const auto may_send = [&] {
    return syncs_waiting_ > 0 || std::ranges::count(under_way_, &batch.held) < requests_max;
  };
  if (!may_send() && group_.lane().is_short_of_processors()) {
    reached("replicate: writes gather until an earlier one is answered");
    may_send_.wait_until(may_send);
  }
  std::erase(open_, &batch);
  closed_.notify_all();
}

void WriteGroups::await_sent(const HeldLock& held) {
  const Shield shield;
  ++syncs_waiting_;
  may_send_.notify_all();
  closed_.wait_until([&] {
    return std::ranges::none_of(open_, [&](const Batch* batch) { return &batch->held == &held; });
  });
  --syncs_waiting_;
}

bool WriteGroups::may_be_grouped(const Call& call, const Write& op, ChildSet targets,
                                 const HeldLock& held) const {
  const Overwrites& known = overwrites_of(group_, *held.inode());
  if (known.generation != group_.generation() || !known.inviting.contains(targets)) return false;
  const std::int32_t flags = static_cast<std::int32_t>(op.flag) | op.fd->flags();
  return held.is_eager() && !call.is_internal() && (flags & (O_APPEND | O_DSYNC)) == 0 &&
         !op.data.empty() && op.data.size() <= write_bytes_max && op.offset < known.file_bytes &&
         op.data.size() <= known.file_bytes - op.offset &&
         std::ranges::all_of(op.xdata, holds_for_group);
}

WriteGroups::Batch* WriteGroups::find_batch(const Member& write, ChildSet targets,
                                            const HeldLock& held) const {
  const auto found = std::ranges::find_if(open_, [&](const Batch* batch) {
    const Member& first = *batch->members.front();
    return &batch->held == &held && batch->targets == targets &&
           batch->members.size() < group_writes_max &&
           batch->bytes + write.op.data.size() <= group_bytes_max &&
           cluster::is_same_descriptor(*first.op.fd, *write.op.fd) &&
           cluster::is_same_caller(first.call, write.call) && first.op.flag == write.op.flag &&
           first.op.xdata == write.op.xdata;
  });
  return found == open_.end() ? nullptr : *found;
}

/// Gives each member its answers. Suspends.
void WriteGroups::send_batch(const Batch& batch) {
  reached("replicate: several writes share a request");
  std::vector<Member*> by_offset = batch.members;
  std::ranges::sort(by_offset, {}, [](const Member* member) { return member->op.offset; });
  Call call = batch.members.front()->call;
  Write request = by_offset.front()->op;
  request.data = {};
  std::vector<write_ranges::Range> ranges;
  for (const Member* member : by_offset) {
    invariant(ranges.empty() || ranges.back().end() <= member->op.offset,
              "writes that overlap are not sent at the same time");
    ranges.push_back({.offset = member->op.offset, .size = member->op.data.size()});
    for (const IoBuf& buffer : member->op.data.buffers()) request.data.append(buffer);
    cluster::include_call(call, member->call);
  }
  request.xdata.set_bytes(write_ranges::list, write_ranges::encode(ranges));
  const ChildSet targets = batch.targets & batch.held.members();
  Answers<Write> answers = group_.wind_all(targets, call, request);

  std::size_t position = 0;
  for (Member* member : by_offset) {
    member->answers.emplace(group_.size());
    for (const std::size_t child : targets) {
      (*member->answers)[child] = share_of(*answers[child], position, member->op.data.size());
      // Only one reply shows the change of the attributes, because features/shard adds those up.
      if (*answers[child]) (*answers[child])->prestat = (*answers[child])->poststat;
    }
    position += member->op.data.size();
    member->answered.notify_one();
  }
}

void WriteGroups::learn(Inode& file, std::uint32_t generation, Answers<Write>& answers) const {
  Overwrites known{.generation = generation, .inviting = {}, .file_bytes = UINT64_MAX};
  for (const std::size_t child : succeeded(answers)) {
    Write::Reply& reply = **answers[child];
    if (reply.xdata.erase(write_ranges::invited)) known.inviting.add(child);
    if (!group_.arbiters().contains(child))
      known.file_bytes = std::min(known.file_bytes, reply.poststat.size);
  }
  overwrites_of(group_, file) = known;
}

}  // namespace ashlar::replicate
