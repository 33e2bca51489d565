// Requests, renews and releases the hold on a brick's lead.
#include "xlators/cluster/replicate/lead_hold.h"

#include <algorithm>
#include <chrono>
#include <mutex>
#include <utility>

#include "core/graph.h"
#include "core/runtime/reached.h"
#include "protocol/cluster/lead.h"
#include "xlators/cluster/replicate/new_bricks.h"

namespace ashlar::replicate {
namespace {

/// The interval of renewals and of inquiries. A hold also lasts this long after it was last wanted.
constexpr Nanos renewal_interval = std::chrono::seconds(1);

}  // namespace

void LeadHold::configure(bool is_enabled, bool is_daemon) {
  is_enabled_ = is_enabled;
  is_daemon_ = is_daemon;
}

void LeadHold::start(Nursery& nursery, std::function<std::vector<ChildSet>()> lock_holders) {
  nursery_ = &nursery;
  lock_holders_ = std::move(lock_holders);
}

void LeadHold::child_changed() {
  if (hold_ && group_[hold_->child].session != session_) hold_.reset();
  refusers_ = {};
  has_reported_unverified_ = false;
  inquire_after_ = Nanos(0);
}

Vote LeadHold::vote() const {
  if (!hold_) return {};
  if (!hold_->is_paired) return {.leader = {}, .is_unpaired = true};
  return {.leader = ChildSet::of(hold_->child)};
}

ChildSet LeadHold::given_up() const {
  return hold_ && hold_->is_forced ? group_.all() - ChildSet::of(hold_->child) : ChildSet();
}

void LeadHold::report_unverified_leader() {
  if (!hold_ || !hold_->is_paired || group_.up() == group_.all()) return;
  if (!std::exchange(has_reported_unverified_, true))
    group_.log().warning("{}", describe_wait(hold_->child));
}

bool LeadHold::may_vote_for(std::size_t child) const {
  return hold_ ? hold_->child == child || !hold_->is_paired : !refusers_.contains(child);
}

// --- Requests -----------------------------------------------------------------------------------

/// Requests or renews the hold, and returns whether the brick awaits its release. The caller has
/// locked the child's `asking_`. Suspends.
/// errors  again: the brick does not lead · notconn
Result<bool> LeadHold::ask(std::size_t child, bool is_needed) {
  if (!group_[child].is_up) return group_.raise(Errno::notconn);
  const std::uint32_t session = group_[child].session;
  Call call;
  Ipc op{.op = lead::hold_ipc};
  if (is_needed) op.xdata.set_int(lead::is_needed, 1);
  const Result<Ipc::Reply> reply = group_[child].xlator->fop(call, op);
  if (session != group_[child].session) return group_.raise(Errno::notconn);
  const bool is_older = !reply && lead::is_unknown_request(reply.error().code);
  if (!reply && !is_older) return std::unexpected(reply.error());
  const Dict state = reply ? reply->xdata : Dict();
  const bool is_paired = state.contains(lead::is_paired);
  const std::optional<std::int64_t> term = state.get_int(lead::term);
  const bool is_refused = is_paired && !term;
  if (is_refused && hold_ && hold_->child == child) hold_.reset();
  if (is_refused) return group_.raise(Errno::again);
  if (hold_ && hold_->child != child) {  // that child has answered first
    if (!is_older) send_release(child);
    return false;
  }
  hold_ = {.child = child,
           .is_paired = is_paired,
           .is_forced = state.contains(lead::is_forced),
           .is_older = is_older};
  session_ = session;
  term_ = static_cast<std::uint64_t>(term.value_or(0));
  return state.contains(lead::is_awaited);
}

/// The caller has locked the child's `asking_`. Suspends. errors  as ask() and check_not_new()
Result<Void> LeadHold::acquire(std::size_t child, bool is_needed) {
  const std::uint32_t session = group_[child].session;
  TRY_VOID(check_not_new(group_, names_, child));
  if (session != group_[child].session) return group_.raise(Errno::notconn);
  TRY_VOID(ask(child, is_needed));
  reached("replicate: a client holds the lead of a brick");
  wanted_at_ = group_.lane().now();
  refusers_.remove(child);
  if (!nursery_->is_closing() && !std::exchange(is_renewing_, true))
    nursery_->spawn([this] { renew_regularly(); });
  return Void{};
}

void LeadHold::request_vote(std::size_t child) {
  if (is_daemon_) return inquire();
  if (hold_ && hold_->child == child) wanted_at_ = group_.lane().now();
  if (hold_) return;
  const Shield shield;
  const std::uint64_t earlier = requests_.at(child);
  const std::lock_guard turn(asking_.at(child));
  // A request that has begun after this call also answers it.
  if (hold_ || (requests_.at(child) != earlier && refusers_.contains(child))) return;
  ++requests_.at(child);
  const std::uint32_t generation = group_.generation();
  const Result<Void> held = acquire(child, true);
  if (held || generation != group_.generation() || refusers_.contains(child)) return;
  refusers_.add(child);
  if (held.error() == Errno::again)
    group_.log().warning("{}", describe_wait(child));
  else
    group_.log().warning("{} cannot be used alone: {}", group_[child].xlator->name(),
                         describe(held.error()));
}

void LeadHold::inquire(bool must_be_fresh) {
  const auto is_due = [&] {
    return !hold_ && (must_be_fresh || group_.lane().now() >= inquire_after_);
  };
  if (!is_due()) return;
  const Shield shield;
  for (const std::size_t child : group_.up()) {
    const std::lock_guard turn(asking_.at(child));
    if (!is_due() || acquire(child, false)) return;
  }
  inquire_after_ = group_.lane().now() + renewal_interval;
}

std::string LeadHold::describe_wait(std::size_t child) const {
  const Xlator& leaf = *group_[child].xlator;
  const OptionMap& options = leaf.graph().spec()[leaf.index()].options;
  const auto option = [&](const char* key) {
    const auto found = options.find(key);
    return found == options.end() ? std::string() : found->second;
  };
  const std::string brick = option("remote-host") + ':' + option("remote-subvolume");
  return fmt::format(
      "brick {} waits for the other brick, which may have newer data, so calls fail. {}", brick,
      lead::remedy("VOLNAME", brick));
}

// --- Releasing ----------------------------------------------------------------------------------

/// Whether a call, a lock or a lease of this process may still depend on the child alone.
bool LeadHold::is_in_use(std::size_t child) const {
  if (is_daemon_ || !is_enabled_) return false;
  const ChildSet alone = ChildSet::of(child);
  return group_.up() != group_.all() || group_.lane().now() < wanted_at_ + renewal_interval ||
         std::ranges::count(group_.used_by_earlier_work(), alone) > 0 ||
         std::ranges::count(lock_holders_(), alone) > 0;
}

/// The caller has locked the child's `asking_`. Suspends.
void LeadHold::send_release(std::size_t child) {
  Call call;
  Ipc op{.op = lead::release_ipc};
  // The hold has ended with the connection in that case.
  if (const auto released = group_[child].xlator->fop(call, op); !released)
    group_.log().debug("the release of the lead has failed: {}", describe(released.error()));
}

/// The hold stays until heal has finished, because the leader decides wherever the replicas differ.
void LeadHold::renew_regularly() {
  while (hold_ && this_fiber::sleep_for(renewal_interval) != Wake::canceled) {
    if (!hold_ || hold_->is_older) break;
    const std::size_t child = hold_->child;
    const auto is_held = [&] { return hold_ && hold_->child == child; };
    const std::lock_guard turn(asking_.at(child));
    if (!is_held()) continue;
    // A brick that has met its partner since the last request must take the lead now.
    const Result<bool> is_awaited = ask(child, is_in_use(child));
    if (!is_held() || (!is_awaited.value_or(false) && is_enabled_) || is_in_use(child)) continue;
    reached("replicate: a client releases the lead of a brick");
    hold_.reset();
    send_release(child);
  }
  is_renewing_ = false;
}

}  // namespace ashlar::replicate
