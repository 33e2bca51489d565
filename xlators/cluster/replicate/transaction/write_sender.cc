// Sends a write to the children, and repeats it for those that refused it.
#include "xlators/cluster/replicate/transaction/write_sender.h"

#include <algorithm>

#include "core/runtime/reached.h"
#include "protocol/keys.h"

namespace ashlar::replicate {

Answers<Write> WriteSender::send(Call& call, const Write& op, ChildSet targets,
                                 const HeldLock& held) {
  const bool is_plain = !op.xdata.contains(stream_keys::stream) && !relays_.applies_to(op);
  const std::uint32_t generation = group_.generation();
  Answers<Write> answers =
      is_plain ? send_plain(call, op, targets, held) : send_and_repeat(call, op, targets, held);
  groups_.learn(*held.inode(), generation, answers);
  // An early sync would need a lock of its own, or would be followed by a second one on some brick.
  const auto is_counted = [&](std::size_t child) {
    return (*answers[child])->xdata.contains(sync_keys::write_count);
  };
  bool allows_early_sync = held.is_eager() && group_.options().post_op_delay.count > 0;
  for (const std::size_t child : succeeded(answers)) allows_early_sync &= is_counted(child);
  if (!allows_early_sync)
    for (const std::size_t child : succeeded(answers))
      (*answers[child])->xdata.erase(sync_keys::write_count);
  return answers;
}

/// Suspends.
Answers<Write> WriteSender::send_plain(Call& call, const Write& op, ChildSet targets,
                                       const HeldLock& held) {
  Answers<Write> answers = groups_.send(call, op, targets, held);
  const ChildSet unanswered = targets - succeeded(answers) - failed(answers);
  if (const ChildSet left = unanswered & held.members(); !left.empty()) {
    reached("replicate: a write of a group is repeated alone");
    repeat(call, op, left, answers);
  }
  for (const std::size_t child : unanswered)
    if (!answers[child]) answers[child] = group_.raise(Errno::notconn);
  return answers;
}

/// Suspends.
Answers<Write> WriteSender::send_and_repeat(Call& call, const Write& op, ChildSet targets,
                                            const HeldLock& held) {
  const bool follows = op.xdata.contains(stream_keys::follows);
  const auto own = sending_.insert(sending_.end(), {op.fd->inode().get(), op.offset});
  // Otherwise this write would be refused too, and so would each later one.
  if (follows) await_earlier(*own, Earlier::repeated);
  Answers<Write> answers = send_first(call, op, targets & held.members());
  const ChildSet refused =
      failed_with(answers, stream_keys::refused) | failed_with(answers, relay::failed);
  if (!refused.empty()) {
    own->is_repeated = true;
    if (follows) await_earlier(*own, Earlier::all);
    for (const std::size_t child : refused) answers[child].reset();
    repeat(call, op, refused & held.members(), answers);
  }
  sending_.erase(own);
  sent_.notify_all();
  reconcile(held, targets, answers);
  return answers;
}

/// Waits for the writes to lower offsets of the file. They hold their locks already, so this cannot
/// deadlock. Suspends.
void WriteSender::await_earlier(const Sending& own, Earlier which) {
  const auto is_awaited = [&](const Sending& other) {
    return other.file == own.file && other.offset < own.offset &&
           (which == Earlier::all || other.is_repeated);
  };
  const Shield shield;
  sent_.wait_until([&] { return std::ranges::none_of(sending_, is_awaited); });
}

Write WriteSender::request_for(std::size_t child, const Write& op) const {
  Write request = op;
  if (group_.arbiters().contains(child)) request.xdata.erase(stream_keys::follows);
  return request;
}

/// Suspends.
Answers<Write> WriteSender::send_first(Call& call, const Write& op, ChildSet targets) {
  std::optional<RelayPlanner::Attempt> attempt;
  if (relays_.applies_to(op)) attempt = relays_.begin(op, targets);
  ChildSet asked;  // a child that is asked again, because of a quota, needs the whole payload
  Answers<Write> answers = group_.wind_each<Write>(targets, call, [&](std::size_t child) {
    Write request = request_for(child, op);
    if (attempt && !asked.contains(child)) attempt->apply_to(child, request);
    asked.add(child);
    return request;
  });
  if (attempt) relays_.end(*attempt, answers);
  return answers;
}

/// The second attempt keeps the condition: a child that refuses again lacks earlier data, and is
/// blamed like any child that fails. Suspends.
void WriteSender::repeat(Call& call, const Write& op, ChildSet children, Answers<Write>& answers) {
  // A child that has accepted the write under a quota decides for all, in either attempt.
  const bool is_accepted = !(succeeded(answers) & group_.quota_deciders()).empty();
  if (!is_accepted && !children.empty()) children |= failed_with(answers, Errno::dquot);
  Answers<Write> again = group_.wind_each<Write>(children, call, [&](std::size_t child) {
    Write request = request_for(child, op);
    if (is_accepted) request.xdata.set_int(quota_keys::accepted, 1);
    return request;
  });
  for (const std::size_t child : children) answers[child] = std::move(again[child]);
}

/// Completes the answers, and makes them agree in what concerns the whole set.
void WriteSender::reconcile(const HeldLock& held, ChildSet targets, Answers<Write>& answers) const {
  for (const std::size_t child : targets)
    if (!answers[child]) answers[child] = group_.raise(Errno::notconn);
  const ChildSet written = succeeded(answers) - group_.arbiters();
  // An arbiter accepts any write. If it alone has done so, nothing has changed.
  if (written.empty() && !failed_with(answers, stream_keys::refused).empty())
    for (const std::size_t arbiter : succeeded(answers))
      answers[arbiter] = group_.raise(stream_keys::refused);
  // Separate locks are granted in any order, and a stale replica may be too short.
  bool keeps_order =
      !written.empty() && held.is_eager() && held.good().value_or(written).contains(written);
  for (const std::size_t child : written)
    keeps_order = keeps_order && (*answers[child])->xdata.contains(stream_keys::stream);
  for (const std::size_t child : succeeded(answers)) {
    Dict& xdata = (*answers[child])->xdata;
    if (keeps_order)
      xdata.set_int(stream_keys::stream, 1);
    else
      xdata.erase(stream_keys::stream);
  }
}

}  // namespace ashlar::replicate
