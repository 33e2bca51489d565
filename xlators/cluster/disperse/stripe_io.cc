// Splits reads and writes into stripes, and exchanges their fragments with the bricks.
#include "xlators/cluster/disperse/stripe_io.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <mutex>

#include "core/check.h"
#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/bitrot.h"
#include "protocol/encoding/zeros.h"
#include "protocol/keys.h"
#include "xlators/cluster/disperse/agreement.h"
#include "xlators/cluster/disperse/coding/payloads.h"
#include "xlators/cluster/disperse/compare.h"

namespace ashlar::disperse {
namespace {

/// The bricks that have failed a write and could not restore what it had replaced.
ChildSet with_torn_fragment(const Answers<Write>& answers) {
  return failed_with(answers, write_ranges::not_restored);
}

/// The bricks on which a checkpoint has begun since the first write after the base.
ChildSet with_older_writes(const Answers<Write>& answers) {
  return succeeded_with(answers, keys::write_state);
}

/// The bricks that have refused a write because of keys::only_if_fresh.
ChildSet awaiting_sync(const Answers<Write>& answers) {
  return failed_with(answers, keys::only_if_fresh);
}

void make_atomic(Write& op, std::uint64_t step, std::uint64_t size, ChildSet targets,
                 ChildSet left_behind) {
  op.xdata.set_uint(keys::write_step, step);
  op.xdata.set_uint(keys::write_size, size);
  op.xdata.set_uint(keys::write_targets, targets.bits());
  op.xdata.set_uint(keys::left_behind, left_behind.bits());
}

void add_ranges(Write& op, const std::vector<write_ranges::Range>& ranges) {
  check(ranges.size() <= write_ranges::count_max, "a group has no more writes than a brick takes");
  for (std::size_t i = 1; i < ranges.size(); ++i)
    check(ranges[i - 1].end() <= ranges[i].offset, "the writes of a group share no stripe");
  op.xdata.set_bytes(write_ranges::list, write_ranges::encode(ranges));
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

/// Checks the range of `op` on all members, because some of the fragments `read` are unconfirmed.
/// cost  1 round trip; 1 more for each brick that disconnects meanwhile. Suspends.
Result<Comparison> StripeIo::compare_members(Call& call, HeldLock& held, const Read& op,
                                             ChildSet read) {
  for (;;) {
    const ChildSet others = (held.members() & group_.up()) - read;
    Result<Comparison> compared =
        compare_fragments(group_, call, op.fd, read | others, op.offset, op.size);
    if (!compared && compared.error() == Errno::inval)
      return group_.raise(Errno::io, compared.error().detail);
    if (compared || (held.members() & group_.up()).contains(others)) return compared;
  }
}

Result<StripeIo::ReadResult> StripeIo::read(Call& call, HeldLock& held, const FdPtr& fd,
                                            std::uint64_t begin, std::uint64_t end,
                                            HedgedReads* hedges) {
  const std::uint64_t bytes = group_.in_fragment(end - begin);
  const Gfid& gfid = held.inode()->gfid();
  Read op{.fd = fd, .offset = group_.in_fragment(begin), .size = static_cast<std::uint32_t>(bytes)};
  if (!hedges) op.xdata.set_text(bitrot::unconfirmed_key, "");
  std::vector<Payload> fragments(group_.size());
  ChildSet tried, good;
  bool is_confirmed = true;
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
      if (owner_and_mode(got.stat) != owner_and_mode(reply.stat)) got.is_disputed = true;
      fragments[child] = reply.data;
      is_confirmed = is_confirmed && !reply.xdata.contains(bitrot::unconfirmed_key);
      good.add(child);
    }
  }
  if (last == Errno::io) reached("disperse: a read uses another fragment for an unreadable range");
  check(good.size() == group_.needed(), "data is decoded from exactly as many fragments as needed");
  invariant((good & held.damaged()).empty(),
            "a fragment is decoded only if its brick vouches for it");
  if (!is_confirmed) {
    TRY(const Comparison compared, compare_members(call, held, op, good));
    for (const std::size_t child : good) fragments[child] = Payload(compared.fragments[child]);
  }
  got.data = decode_payloads(group_.codec(), fragments, good, call.priority);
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
  IoBuf copy = zero_filled(bytes);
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

/// Extends the data to whole stripes. The first and the last stripe may need the file's old bytes,
/// and are then added to `partial`. Suspends.
Result<Payload> StripeIo::whole_stripes(Call& call, HeldLock& held, const FdPtr& fd,
                                        std::uint64_t offset, const Payload& data,
                                        std::vector<HeldLock::Stripe>& partial) {
  const std::uint64_t end = offset + data.size(), whole_end = group_.align_down(end);
  Payload stripes;
  for (std::uint64_t at = offset; at < end;) {
    const std::uint64_t stripe_begin = group_.align_down(at);
    if (at == stripe_begin && at < whole_end) {
      stripes.append(data.slice(at - offset, whole_end - at));
      at = whole_end;
      continue;
    }
    const std::uint64_t part_end = std::min(end, stripe_begin + group_.stripe_bytes());
    TRY(const IoBuf merged, stripe(call, held, fd, stripe_begin));
    copy_payload(data.slice(at - offset, part_end - at), merged.data() + (at - stripe_begin));
    stripes.append(merged);
    partial.push_back({stripe_begin, merged});
    at = part_end;
  }
  return stripes;
}

Result<StripeIo::Encoded> StripeIo::encode(Call& call, HeldLock& held, const FdPtr& fd,
                                           std::uint64_t offset, const Payload& data) {
  Encoded encoded;
  encoded.members = held.members();
  TRY(const Payload stripes, whole_stripes(call, held, fd, offset, data, encoded.partial));
  invariant(stripes.size() == group_.align_down(stripes.size()), "only whole stripes are encoded");
  const std::uint64_t bytes = group_.in_fragment(stripes.size());
  encoded.in_fragment = {.offset = group_.in_fragment(group_.align_down(offset)), .size = bytes};
  // A lock only loses bricks, so these include all to which send() writes later.
  const ChildSet targets = held.members() | held.healing();
  encoded.fragments = encode_payload(group_.codec(), stripes, targets, call.priority);
  return encoded;
}

void StripeIo::remember(HeldLock& held, const Encoded& part) const {
  std::erase_if(held.stripes, [&](const HeldLock::Stripe& one) {
    const std::uint64_t offset = group_.in_fragment(one.offset);
    return offset >= part.in_fragment.offset && offset < part.in_fragment.end();
  });
  for (const HeldLock::Stripe& one : part.partial) held.stripes.push_front(one);
  while (held.stripes.size() > group_.options().stripe_cache) held.stripes.pop_back();
}

Result<PrePostReply> StripeIo::write(Call& call, HeldLock& held, const FdPtr& fd,
                                     const Change& change) {
  TRY(const Encoded part, encode(call, held, fd, change.offset, change.data));
  return send(call, held, fd, std::array{&part}, change.size, {});
}

/// A rollback must not go back beyond a checkpoint, so the file is synced before the first write
/// that follows one. Only the bricks know of their checkpoints, and refuse that write.
Result<PrePostReply> StripeIo::send(Call& call, HeldLock& held, const FdPtr& fd,
                                    std::span<const Encoded* const> parts, std::uint64_t size,
                                    const Extras& extras) {
  Attempt attempt{.only_if_fresh = size > 0};
  Result<PrePostReply> reply = send_once(call, held, fd, parts, size, extras, attempt);
  if (!attempt.needs_sync || size == 0 || !group_.is_quorum(held.members())) return reply;
  if (reply) {
    reached("disperse: a file is synced after a write that follows the checkpoint of a brick");
    (void)held.sync_internally();  // the write stands, and the next fsync reports a disk error
    return reply;
  }
  reached("disperse: a file is synced before a write that follows a checkpoint");
  TRY_VOID(held.sync_internally());
  attempt = {};
  return send_once(call, held, fd, parts, size, extras, attempt);
}

Result<PrePostReply> StripeIo::send_once(Call& call, HeldLock& held, const FdPtr& fd,
                                         std::span<const Encoded* const> parts, std::uint64_t size,
                                         const Extras& extras, Attempt& attempt) {
  if (size > group_.align_up(held.size())) TRY_VOID(truncate_stale_tail(call, held, fd));
  std::vector<write_ranges::Range> ranges;
  ranges.reserve(parts.size());
  for (const Encoded* part : parts) ranges.push_back(part->in_fragment);
  const std::uint64_t bytes = write_ranges::total_size(ranges);
  const bool is_atomic = held.has_atomic_writes();
  if (bytes == 0 && !is_atomic) {
    held.resized(size);
    return PrePostReply{};
  }
  Write op{.fd = fd, .offset = ranges.front().offset, .flag = extras.flags};
  TRY(const std::optional<SyncPoint> base, held.base_for_write(op.offset, bytes, size));
  invariant(!is_atomic || size == 0 || base.has_value(),
            "an atomic write has a durable state to return to");
  std::unique_lock one_step(held.stepping, std::defer_lock);
  if (is_atomic) one_step.lock();
  const ChildSet members = held.members(), targets = members | held.healing();
  // The previous change may be in doubt, and this write would replace its undo records.
  if (!group_.is_quorum(members)) return group_.raise(Errno::notconn);
  const std::uint64_t step = is_atomic ? held.next_step() : 0;
  if (is_atomic) make_atomic(op, step, size, members, group_.all() - members);
  Call sender = call;
  if (ranges.size() > 1) {
    add_ranges(op, ranges);
    // A later connection may lead to a brick that ignores the list, so this is never sent again.
    sender.locks_since = std::min(call.locks_since, group_.lane().now());
  }
  op.xdata.merge(extras.caller_keys);
  if (extras.asks_for_room) op.xdata.set_int(quota_keys::room, 1);
  const bool sets_attributes = !extras.setattr.empty() && held.is_complete();
  if (sets_attributes) op.xdata.merge(extras.setattr);
  const auto send_to = [&](ChildSet children, bool only_if_fresh) {
    return group_.wind_each<Write>(children, sender, [&](std::size_t child) {
      Write request = op;
      for (const Encoded* part : parts) request.data.append(part->fragments.at(child));
      check(request.data.size() == bytes, "a write is encoded for each of its targets");
      if (base && members.contains(child))
        request.xdata.set_bytes(keys::write_base, base->encode());
      if (base && only_if_fresh) request.xdata.set_int(keys::only_if_fresh, 1);
      return request;
    });
  };
  // A brick that is being healed takes no part in the rollback of a refused write, so it is last.
  const ChildSet first = base && attempt.only_if_fresh ? members : targets;
  Answers<Write> answers = send_to(first, attempt.only_if_fresh);
  // Bricks that have accepted the write vouch for it as soon as a checkpoint covers the file.
  if (const ChildSet rest = awaiting_sync(answers) | (targets - first);
      !rest.empty() && group_.is_enough(succeeded(answers))) {
    Answers<Write> repeated = send_to(rest, false);
    for (const std::size_t child : rest) answers[child] = std::move(repeated[child]);
  }
  const bool may_differ = sets_attributes && has_partial_setattr(group_, answers);
  Result<PrePostReply> reply = evaluate_write(held, answers, bytes, size, step);
  if (reply && is_atomic && held.members() != members)
    if (Result<Void> kept = held.keep_last_change(); !kept) reply = std::unexpected(kept.error());
  if (is_atomic) one_step.unlock();
  if (!reply) held.exclude_torn(with_torn_fragment(answers), reply.error());
  attempt.needs_sync =
      !(reply ? with_older_writes(answers) & members : awaiting_sync(answers)).empty();
  if (may_differ) held.leave_in_doubt(ChangeType::metadata);
  group_.missed_changes(*held.inode())->add(group_.all() - held.members());
  if (reply)
    for (const Encoded* part : parts) remember(held, *part);
  else
    held.stripes.clear();
  return reply;
}

Result<PrePostReply> StripeIo::evaluate_write(HeldLock& held, const Answers<Write>& answers,
                                              std::uint64_t bytes, std::uint64_t size,
                                              std::uint64_t step) {
  const ChildSet done = succeeded(answers).where(
      [&](std::size_t child) { return (*answers[child])->written == bytes; });
  if (awaiting_sync(answers).empty()) held.exclude(held.healing() - done);
  const ChildSet counting = done & held.members();
  group_.log_disk_errors("a write", held.inode()->gfid(), answers);
  if (!group_.is_quorum(counting)) {
    Error error = group_.relevant_error(answers);
    for (const auto& answer : answers)
      if (answer && (*answer ? !held.has_atomic_writes()
                             : !answer->error().xdata.contains(append_keys::not_applied)))
        error.xdata.erase(append_keys::not_applied);
    Result<Void> rolled_back;
    if (held.has_atomic_writes())
      rolled_back = held.roll_back_write(counting, step);
    else if (!succeeded(answers).empty())
      held.leave_in_doubt(ChangeType::data);
    held.exclude(failed_with(answers, Errno::notconn));
    return std::unexpected(rolled_back ? error : rolled_back.error());
  }
  held.exclude(held.members() - counting);
  held.wrote(counting, size, step);
  if (!held.has_atomic_writes()) TRY_VOID(held.confirm(counting, ChangeType::data));
  const Write::Reply& one = **answers[agreeing(answers, counting).front()];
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
  return std::move(**answers[agreeing(answers, done).front()]);
}

Result<Void> StripeIo::truncate_stale_tail(Call& call, HeldLock& held, const FdPtr& fd) {
  if (!held.has_stale_tail()) return Void{};
  Call own{.pid = call.pid, .priority = call.priority};
  TRY_VOID(cut(own, held, fd, held.size()));
  held.clear_stale_tail();
  return Void{};
}

}  // namespace ashlar::disperse
