#include "xlators/cluster/disperse/stripe_io.h"

#include <algorithm>
#include <cstring>

namespace ashlar::disperse {
namespace {

/// In one piece; shares the bytes where they are.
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

Result<StripeIo::Got> StripeIo::read(Call& call, Tenure& tenure, const FdPtr& fd,
                                     std::uint64_t begin, std::uint64_t end) {
  const std::uint64_t bytes = group_.in_fragment(end - begin);
  const Gfid& gfid = tenure.inode()->gfid();
  const Read op{
      .fd = fd, .offset = group_.in_fragment(begin), .size = static_cast<std::uint32_t>(bytes)};
  std::vector<IoBuf> fragments(group_.size());
  ChildSet tried, good;
  Got got;
  Error last(Errno::notconn);
  while (!group_.is_enough(good)) {
    const std::size_t missing = group_.needed() - good.size();
    const ChildSet left = tenure.members() - tried;
    ChildSet asked = group_.choose(left - tenure.unreadable(), missing, gfid);
    if (asked.size() < missing) asked |= group_.choose(left - asked, missing - asked.size(), gfid);
    if (asked.size() < missing) return std::unexpected(std::move(last));
    const Answers<Read> answers = group_.wind_all(asked, call, op);
    tried |= asked;
    for (const std::size_t child : asked) {
      if (!*answers[child]) {
        if (last != Errno::io) last = answers[child]->error();
        if (answers[child]->error() == Errno::io) tenure.note_unreadable(child);
        continue;
      }
      const Read::Reply& reply = **answers[child];
      if (reply.data.size() != bytes) {
        last =
            Error(Errno::io, group_.domain(),
                  fmt::format("<gfid:{}>: {} has {} of {} bytes from {}", gfid.text(),
                              group_[child].xlator->name(), reply.data.size(), bytes, op.offset));
        group_.log().warning("{}", last.detail);
        tenure.note_unreadable(child);
        continue;
      }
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

bool StripeIo::join(const Answers<Lookup>& answers, ChildSet whole, std::uint64_t bytes,
                    std::byte* data) const {
  std::vector<const std::byte*> fragments(group_.size());
  ChildSet good;
  for (const std::size_t child : whole) {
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
Result<IoBuf> StripeIo::stripe(Call& call, Tenure& tenure, const FdPtr& fd, std::uint64_t offset) {
  const std::uint64_t bytes = group_.stripe_bytes();
  IoBuf copy = IoBuf::allocate(bytes);
  std::memset(copy.data(), 0, bytes);
  if (offset >= tenure.size()) return copy;
  const std::uint64_t there = std::min(bytes, tenure.size() - offset);
  const auto known = std::ranges::find(tenure.stripes, offset, &Tenure::Stripe::offset);
  if (known != tenure.stripes.end()) {
    std::memcpy(copy.data(), known->data.data(), there);
    return copy;
  }
  Call own;  // the caller may be allowed to write only
  own.priority = call.priority;
  TRY(const Got got, read(own, tenure, fd, offset, offset + bytes));
  std::memcpy(copy.data(), got.data.data(), there);
  return copy;
}

// --- Writing ------------------------------------------------------------------------------------

/// Whole stripes, in up to three runs: only the first and the last one may need what was there.
struct StripeIo::Pieces {
  struct Run {
    std::uint64_t offset;
    IoBuf data;
    bool is_partial;
  };
  std::vector<Run> runs;
  std::uint64_t begin = 0, end = 0;
};

Result<StripeIo::Pieces> StripeIo::divide(Call& call, Tenure& tenure, const FdPtr& fd,
                                          const Change& change) {
  const IoBuf data = flatten(change.data);
  const std::uint64_t end = change.offset + data.size();
  Pieces pieces{.runs = {}, .begin = group_.align_down(change.offset), .end = group_.align_up(end)};
  if (data.empty()) {
    pieces.end = pieces.begin;
    return pieces;
  }
  std::uint64_t at = change.offset;
  while (at < end) {
    const std::uint64_t stripe_begin = group_.align_down(at);
    const std::uint64_t whole_end = group_.align_down(end);
    if (at == stripe_begin && at < whole_end) {
      pieces.runs.push_back({at, data.slice(at - change.offset, whole_end - at), false});
      at = whole_end;
      continue;
    }
    const std::uint64_t part_end = std::min(end, stripe_begin + group_.stripe_bytes());
    TRY(const IoBuf whole, stripe(call, tenure, fd, stripe_begin));
    std::memcpy(whole.data() + (at - stripe_begin), data.data() + (at - change.offset),
                part_end - at);
    pieces.runs.push_back({stripe_begin, whole, true});
    at = part_end;
  }
  return pieces;
}

void StripeIo::remember(Tenure& tenure, const Pieces& pieces) const {
  std::erase_if(tenure.stripes, [&](const Tenure::Stripe& one) {
    return one.offset >= pieces.begin && one.offset < pieces.end;
  });
  for (const Pieces::Run& run : pieces.runs)
    if (run.is_partial) tenure.stripes.push_front({run.offset, run.data});
  while (tenure.stripes.size() > group_.options().stripe_cache) tenure.stripes.pop_back();
}

Result<PrePostReply> StripeIo::write(Call& call, Tenure& tenure, const FdPtr& fd,
                                     const Change& change) {
  if (change.size > group_.align_up(tenure.size())) TRY_VOID(cut_loose_ends(call, tenure, fd));
  TRY(const Pieces pieces, divide(call, tenure, fd, change));
  const bool is_whole = tenure.has_whole_writes();
  if (pieces.runs.empty() && !is_whole) {
    tenure.resized(change.size);
    return PrePostReply{};
  }
  const std::uint64_t bytes = group_.in_fragment(pieces.end - pieces.begin);
  TRY(const std::optional<SyncPoint> base,
      tenure.base_for_write(group_.in_fragment(pieces.begin), bytes, change.size));
  const ChildSet members = tenure.members(), targets = members | tenure.healing();
  std::vector<IoBuf> fragments(group_.size());
  std::vector<std::byte*> out(group_.size());
  for (const std::size_t child : targets) {
    if (bytes > 0) fragments[child] = IoBuf::allocate(bytes);
    out[child] = fragments[child].data();
  }
  for (const Pieces::Run& run : pieces.runs) {
    const std::size_t count = run.data.size() / group_.stripe_bytes();
    group_.codec().encode(run.data.data(), count, targets, out);
    for (const std::size_t child : targets) out[child] += count * chunk_bytes;
  }
  Write op{.fd = fd, .offset = group_.in_fragment(pieces.begin), .flag = change.flags};
  const std::uint64_t step = is_whole ? tenure.next_step() : 0;
  if (is_whole) {
    op.xdata.set_uint(keys::write_step, step);
    op.xdata.set_uint(keys::write_size, change.size);
    op.xdata.set_uint(keys::write_targets, members.bits());
  }
  const Answers<Write> answers = group_.ask_all<Write>(targets, [&](std::size_t child) {
    Write part = op;
    part.data = Payload(fragments[child]);
    if (base && members.contains(child)) part.xdata.set_bytes(keys::write_base, base->encode());
    return group_.wind(child, call, std::move(part));
  });
  Result<PrePostReply> reply = settle(tenure, answers, bytes, change.size, step);
  *group_.missed_changes(*tenure.inode()) |= group_.all() - tenure.members();
  if (reply)
    remember(tenure, pieces);
  else
    tenure.stripes.clear();
  return reply;
}

Result<PrePostReply> StripeIo::settle(Tenure& tenure, const Answers<Write>& answers,
                                      std::uint64_t bytes, std::uint64_t size, std::uint64_t step) {
  ChildSet done;
  for (const std::size_t child : succeeded(answers))
    if ((*answers[child])->written == bytes) done.add(child);
  tenure.exclude(tenure.healing() - done);
  const ChildSet counting = done & tenure.members();
  group_.log_disk_errors("a write", tenure.inode()->gfid(), answers);
  if (!group_.is_quorum(counting)) {
    const Error error = group_.telling(answers);
    if (tenure.has_whole_writes())
      TRY_VOID(tenure.take_back(counting, step));
    else if (!succeeded(answers).empty())
      tenure.leave_in_doubt(ChangeType::data);
    tenure.exclude(failed_with(answers, Errno::notconn));
    return std::unexpected(error);
  }
  tenure.exclude(tenure.members() - counting);
  tenure.wrote(counting, size, step);
  if (!tenure.has_whole_writes()) TRY_VOID(tenure.confirm(counting, ChangeType::data));
  const Write::Reply& one = **answers[counting.front()];
  return PrePostReply{.prestat = one.prestat, .poststat = one.poststat};
}

// --- Length -------------------------------------------------------------------------------------

Result<PrePostReply> StripeIo::cut(Call& call, Tenure& tenure, const FdPtr& fd,
                                   std::uint64_t size) {
  const Ftruncate op{.fd = fd, .offset = group_.fragment_bytes(size)};
  TRY_VOID(tenure.prepare_cut(op.offset));
  const ChildSet targets = tenure.members() | tenure.healing();
  Answers<Ftruncate> answers = group_.wind_all(targets, call, op);
  const ChildSet done = succeeded(answers) & tenure.members();
  group_.log_disk_errors("a truncation", tenure.inode()->gfid(), answers);
  if (done.empty()) return std::unexpected(group_.telling(answers));
  tenure.exclude(targets - succeeded(answers));
  if (!tenure.confirm(done, ChangeType::data)) return std::unexpected(group_.telling(answers));
  return std::move(**answers[done.front()]);
}

Result<Void> StripeIo::cut_loose_ends(Call& call, Tenure& tenure, const FdPtr& fd) {
  if (!tenure.has_loose_ends()) return Void{};
  Call own;
  own.priority = call.priority;
  TRY_VOID(cut(own, tenure, fd, tenure.size()));
  tenure.cut_loose_ends();
  return Void{};
}

}  // namespace ashlar::disperse
