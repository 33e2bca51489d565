// Plans relayed writes, and learns from their answers.
#include "xlators/cluster/replicate/transaction/relay_planner.h"

#include <algorithm>

namespace ashlar::replicate {

void RelayPlanner::Attempt::apply_to(std::size_t child, Write& request) const {
  request.xdata.set_int(relay::offer, 1);
  if (!relayed.contains(child)) return;
  relay::add_to(request.xdata, {.plan = *plan, .position = child});
  request.data = plan->is_holder(child)
                     ? request.data.slice(plan->offset_of(child), plan->size_of(child))
                     : Payload();
}

bool RelayPlanner::applies_to(const Write& op) const {
  const Options& options = group_.options();
  return op.data.size() >= options.relay_size_min.bytes && options.relay_writes != "off";
}

RelayPlanner::Attempt RelayPlanner::begin(const Write& op, ChildSet targets) {
  const Options& options = group_.options();
  const Nanos now = group_.lane().now();
  const ChildSet willing = group_.same_session(offering_ & targets, offered_in_);
  const ChildSet holders = willing - group_.arbiters();
  const bool is_of_use = options.relay_writes == "always" || gauge_.route() == Route::relayed;
  Attempt attempt{.plan = {}, .relayed = {}, .sessions = group_.sessions()};
  if (is_of_use && holders.size() > 1 && now >= paused_until_) {
    attempt.plan = {.token = group_.lane().new_gfid(),
                    .holders = holders.bits(),
                    .size = static_cast<std::uint32_t>(op.data.size())};
    attempt.relayed = willing;
    ++relayed_count_;
  }
  gauge_.begin(attempt.route(), now);
  return attempt;
}

void RelayPlanner::end(const Attempt& attempt, const Answers<Write>& answers) {
  std::uint32_t written = 0;
  for (const std::size_t child : succeeded(answers)) {
    const Write::Reply& reply = **answers[child];
    written = std::max(written, reply.written);
    offered_in_[child] = attempt.sessions[child];
    if (reply.xdata.contains(relay::offer))
      offering_.add(child);
    else
      offering_.remove(child);
  }
  const bool has_failed = !failed_with(answers, relay::failed).empty();
  gauge_.end(attempt.route(), has_failed ? 0 : written, group_.lane().now());
  if (!attempt.plan) return;
  failed_count_ += has_failed;
  // A brick that the client has lost explains the failure, and has no part in the next write.
  if (has_failed && failed_with(answers, Errno::notconn).empty()) pause();
  if (!has_failed && group_.lane().now() >= paused_until_) pause_ = Nanos(0);
}

void RelayPlanner::pause() {
  constexpr Nanos pause_min = std::chrono::seconds(10), pause_max = std::chrono::minutes(5);
  const Nanos now = group_.lane().now();
  if (now < paused_until_) return;
  pause_ = std::clamp(2 * pause_, pause_min, pause_max);
  paused_until_ = now + pause_;
  group_.log().info(
      "the bricks could not relay a write, so each gets all data from this client for {} s; see "
      "the bricks' logs",
      pause_ / std::chrono::seconds(1));
}

void RelayPlanner::dump(StateDump& out) const {
  out.value("relayed_writes", relayed_count_);
  out.value("relayed_writes_failed", failed_count_);
}

}  // namespace ashlar::replicate
