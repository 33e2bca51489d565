// Splits reads and writes into stripes, and exchanges their fragments with the bricks.
#include "xlators/cluster/disperse/stripe_io.h"

#include <algorithm>
#include <cstring>

#include "protocol/quota/client_keys.h"

namespace ashlar::disperse {
namespace {

/// Returns the payload as one buffer, without copying if possible.
IoBuf flatten(const Payload& data) {
  if (data.empty()) return {};
  if (data.buffers().size() == 1) return data.buffers().front();
  const IoBuf flat = IoBuf::allocate(data.size());
  std::byte* to = flat.data();
  for (const IoBuf& part : data.buffers())
    to = std::copy(part.data(), part.data() + part.size(), to);
  return flat;
}

}  // namespace

// --- Reading ------------------------------------------------------------------------------------

/// Asks `count` of the children in `left`, and with `hedges` more if some are late. Suspends.
Answers<Read> StripeIo::read_fragments(Call& call, HeldLock& held, const Read& op, ChildSet left,
                                       std::size_t count, HedgedReads* hedges) {
  const Gfid& gfid = held.inode()->gfid();
  const auto good_now = [this, &held] {
    return held.members() - held.unreadable() - group_.unverified();
  };
  const ChildSet good = left & good_now();
  if (hedges && good.size() > count) {
    const ChildSet first = group_.choose(hedges->prefer_fast(good, count), count, gfid);
    const HedgedReads::Plan plan{.first = first, .spares = good - first, .good_now = good_now};
    return hedges->applies(call, op, plan) ? hedges->read_several(call, op, plan)
                                           : group_.wind_all(first, call, op);
  }
  ChildSet asked = group_.choose(left - held.unreadable(), count, gfid);
  if (asked.size() < count) asked |= group_.choose(left - asked, count - asked.size(), gfid);
  return group_.wind_all(asked, call, op);
}

Result<StripeIo::ReadResult> StripeIo::read(Call& call, HeldLock& held, const FdPtr& fd,
                                            std::uint64_t begin, std::uint64_t end,
                                            HedgedReads* hedges) {
  const std::uint64_t bytes = group_.in_fragment(end - begin);
  const Gfid& gfid = held.inode()->gfid();
  const Read op{
      .fd = fd, .offset = group_.in_fragment(begin), .size = static_cast<std::uint32_t>(bytes)};
  std::vector<IoBuf> fragments(group_.size());
  ChildSet tried, good;
  ReadResult got;
  Error last(Errno::notconn);
  while (!group_.is_enough(good)) {
    const std::size_t missing = group_.needed() - good.size();
    const ChildSet left = held.members() - tried;
    if (left.size() < missing) return std::unexpected(std::move(last));
    const Answers<Read> answers = read_fragments(call, held, op, left, missing, hedges);
    const ChildSet answered = succeeded(answers) | failed(answers);
    tried |= answered;
    for (const std::size_t child : answered) {
      if (!*answers[child]) {
        if (last != Errno::io) last = answers[child]->error();
        if (answers[child]->error() == Errno::io) held.report_unreadable(child);
        continue;
      }
      const Read::Reply& reply = **answers[child];
      if (reply.data.size() != bytes) {
        last = Error(Errno::io, group_.domain(),
                     fmt::format("<gfid:{}>: {} returned only {} of {} bytes at fragment offset {}",
                                 gfid.text(), group_[child].xlator->name(), reply.data.size(),
                                 bytes, op.offset));
        group_.log().warning("{}", last.detail);
        held.report_unreadable(child);
        continue;
      }
      if (group_.is_enough(good)) continue;
      if (good.empty()) got.stat = reply.stat;
      fragments[child] = flatten(reply.data);
      good.add(child);
    }
  }
  std::vector<const std::byte*> in(group_.size());
  for (const std::size_t child : good) in[child] = fragments[child].data();
  got.data = IoBuf::allocate(end - begin);
  group_.codec().decode(good, in, bytes / chunk_bytes, got.data.data());
  return got;
}

bool StripeIo::decode_inline(const Answers<Lookup>& answers, ChildSet up_to_date,
                             std::uint64_t bytes, std::byte* data) const {
  std::vector<const std::byte*> fragments(group_.size());
  ChildSet good;
  for (const std::size_t child : up_to_date) {
    const auto content = (*answers[child])->xdata.get_bytes(ashlar::keys::content);
    if (!content || content->size() != bytes || group_.is_enough(good)) continue;
    fragments[child] = reinterpret_cast<const std::byte*>(content->data());
    good.add(child);
  }
  if (!group_.is_enough(good)) return false;
  group_.codec().decode(good, fragments, bytes / chunk_bytes, data);
  return true;
}

/// A copy of the whole stripe at `offset`, zeros where the file has ended.
Result<IoBuf> StripeIo::stripe(Call& call, HeldLock& held, const FdPtr& fd, std::uint64_t offset) {
  const std::uint64_t bytes = group_.stripe_bytes();
  IoBuf copy = IoBuf::allocate(bytes);
  std::memset(copy.data(), 0, bytes);
  if (offset >= held.size()) return copy;
  const std::uint64_t there = std::min(bytes, held.size() - offset);
  const auto known = std::ranges::find(held.stripes, offset, &HeldLock::Stripe::offset);
  if (known != held.stripes.end()) {
    std::memcpy(copy.data(), known->data.data(), there);
    return copy;
  }
  Call own{.pid = call.pid, .priority = call.priority};  // the caller may be allowed to write only
  TRY(const ReadResult got, read(own, held, fd, offset, offset + bytes));
  std::memcpy(copy.data(), got.data.data(), there);
  return copy;
}

// --- Writing ------------------------------------------------------------------------------------

/// The whole stripes of a write, in up to three runs. Only the first and the last may need old
/// data.
struct StripeIo::Runs {
  struct Run {
    std::uint64_t offset;
    IoBuf data;
    bool is_partial;
  };
  std::vector<Run> runs;
  std::uint64_t begin = 0, end = 0;
};

Result<StripeIo::Runs> StripeIo::divide(Call& call, HeldLock& held, const FdPtr& fd,
                                        const Change& change) {
  const IoBuf data = flatten(change.data);
  const std::uint64_t end = change.offset + data.size();
  Runs parts{.runs = {}, .begin = group_.align_down(change.offset), .end = group_.align_up(end)};
  if (data.empty()) {
    parts.end = parts.begin;
    return parts;
  }
  std::uint64_t at = change.offset;
  while (at < end) {
    const std::uint64_t stripe_begin = group_.align_down(at);
    const std::uint64_t whole_end = group_.align_down(end);
    if (at == stripe_begin && at < whole_end) {
      parts.runs.push_back({at, data.slice(at - change.offset, whole_end - at), false});
      at = whole_end;
      continue;
    }
    const std::uint64_t part_end = std::min(end, stripe_begin + group_.stripe_bytes());
    TRY(const IoBuf merged, stripe(call, held, fd, stripe_begin));
    std::memcpy(merged.data() + (at - stripe_begin), data.data() + (at - change.offset),
                part_end - at);
    parts.runs.push_back({stripe_begin, merged, true});
    at = part_end;
  }
  return parts;
}

void StripeIo::remember(HeldLock& held, const Runs& parts) const {
  std::erase_if(held.stripes, [&](const HeldLock::Stripe& one) {
    return one.offset >= parts.begin && one.offset < parts.end;
  });
  for (const Runs::Run& run : parts.runs)
    if (run.is_partial) held.stripes.push_front({run.offset, run.data});
  while (held.stripes.size() > group_.options().stripe_cache) held.stripes.pop_back();
}

Result<PrePostReply> StripeIo::write(Call& call, HeldLock& held, const FdPtr& fd,
                                     const Change& change) {
  if (change.size > group_.align_up(held.size())) TRY_VOID(truncate_stale_tail(call, held, fd));
  TRY(const Runs parts, divide(call, held, fd, change));
  const bool is_atomic = held.has_atomic_writes();
  if (parts.runs.empty() && !is_atomic) {
    held.resized(change.size);
    return PrePostReply{};
  }
  const std::uint64_t bytes = group_.in_fragment(parts.end - parts.begin);
  TRY(const std::optional<SyncPoint> base,
      held.base_for_write(group_.in_fragment(parts.begin), bytes, change.size));
  const ChildSet members = held.members(), targets = members | held.healing();
  std::vector<IoBuf> fragments(group_.size());
  std::vector<std::byte*> out(group_.size());
  for (const std::size_t child : targets) {
    if (bytes > 0) fragments[child] = IoBuf::allocate(bytes);
    out[child] = fragments[child].data();
  }
  for (const Runs::Run& run : parts.runs) {
    const std::size_t count = run.data.size() / group_.stripe_bytes();
    group_.codec().encode(run.data.data(), count, targets, out);
    for (const std::size_t child : targets) out[child] += count * chunk_bytes;
  }
  Write op{.fd = fd, .offset = group_.in_fragment(parts.begin), .flag = change.flags};
  const std::uint64_t step = is_atomic ? held.next_step() : 0;
  if (is_atomic) {
    op.xdata.set_uint(keys::write_step, step);
    op.xdata.set_uint(keys::write_size, change.size);
    op.xdata.set_uint(keys::write_targets, members.bits());
  }
  if (change.asks_for_room) op.xdata.set_int(quota_keys::room, 1);
  const bool sets_attributes = !change.setattr.empty() && held.is_complete();
  if (sets_attributes) op.xdata.merge(change.setattr);
  Answers<Write> answers = group_.wind_each<Write>(targets, call, [&](std::size_t child) {
    Write part = op;
    part.data = Payload(fragments[child]);
    if (base && members.contains(child)) part.xdata.set_bytes(keys::write_base, base->encode());
    return part;
  });
  const bool may_differ = sets_attributes && has_partial_setattr(group_, answers);
  Result<PrePostReply> reply = evaluate_write(held, answers, bytes, change.size, step);
  if (may_differ) held.leave_in_doubt(ChangeType::metadata);
  *group_.missed_changes(*held.inode()) |= group_.all() - held.members();
  if (reply)
    remember(held, parts);
  else
    held.stripes.clear();
  return reply;
}

Result<PrePostReply> StripeIo::evaluate_write(HeldLock& held, const Answers<Write>& answers,
                                              std::uint64_t bytes, std::uint64_t size,
                                              std::uint64_t step) {
  ChildSet done;
  for (const std::size_t child : succeeded(answers))
    if ((*answers[child])->written == bytes) done.add(child);
  held.exclude(held.healing() - done);
  const ChildSet counting = done & held.members();
  group_.log_disk_errors("a write", held.inode()->gfid(), answers);
  if (!group_.is_quorum(counting)) {
    const Error error = group_.relevant_error(answers);
    if (held.has_atomic_writes())
      TRY_VOID(held.roll_back_write(counting, step));
    else if (!succeeded(answers).empty())
      held.leave_in_doubt(ChangeType::data);
    held.exclude(failed_with(answers, Errno::notconn));
    return std::unexpected(error);
  }
  held.exclude(held.members() - counting);
  held.wrote(counting, size, step);
  if (!held.has_atomic_writes()) TRY_VOID(held.confirm(counting, ChangeType::data));
  const Write::Reply& one = **answers[counting.front()];
  return PrePostReply{.prestat = one.prestat, .poststat = one.poststat, .xdata = one.xdata};
}

// --- Length -------------------------------------------------------------------------------------

Result<PrePostReply> StripeIo::cut(Call& call, HeldLock& held, const FdPtr& fd,
                                   std::uint64_t size) {
  const Ftruncate op{.fd = fd, .offset = group_.fragment_bytes(size)};
  TRY_VOID(held.prepare_truncate(op.offset));
  const ChildSet targets = held.members() | held.healing();
  Answers<Ftruncate> answers = group_.wind_all(targets, call, op);
  const ChildSet done = succeeded(answers) & held.members();
  group_.log_disk_errors("a truncation", held.inode()->gfid(), answers);
  if (done.empty()) return std::unexpected(group_.relevant_error(answers));
  held.exclude(targets - succeeded(answers));
  if (!held.confirm(done, ChangeType::data)) return std::unexpected(group_.relevant_error(answers));
  return std::move(**answers[done.front()]);
}

Result<Void> StripeIo::truncate_stale_tail(Call& call, HeldLock& held, const FdPtr& fd) {
  if (!held.has_stale_tail()) return Void{};
  Call own{.pid = call.pid, .priority = call.priority};
  TRY_VOID(cut(own, held, fd, held.size()));
  held.clear_stale_tail();
  return Void{};
}

}  // namespace ashlar::disperse
