// The self-heal daemon clears the thin arbiter's record once the stale brick is healed.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "core/runtime/reached.h"
#include "protocol/cluster/lag.h"
#include "protocol/monitoring/heal_progress.h"
#include "protocol/names/name_votes.h"
#include "protocol/recovery/requests.h"
#include "xlators/cluster/replicate/keys.h"
#include "xlators/cluster/replicate/thin_arbiter/thin_arbiter.h"

namespace ashlar::replicate {

std::uint64_t ThinArbiter::state_for_report() const {
  if (is_up_ && !stale_.empty()) return HealProgress::arbiter_first_stale + stale_.front();
  const bool is_recent = read_at_ > group_.lane().now() - 2 * lease_time;
  return is_up_ && is_recent ? HealProgress::arbiter_ready : HealProgress::arbiter_unreachable;
}

/// cost  1 round trip to the thin arbiter, and 1 to the bricks while one is stale. Suspends.
Result<Void> ThinArbiter::clear_if_healed() {
  if (!is_locked_) {
    TRY(const Witness record, file_.read());
    learn(record);
  }
  if (group_.up() != group_.all()) return Void{};
  // A client that cannot reach a brick records it again at once, and waits during each attempt.
  const bool is_repeated = cleared_in_ == group_.generation();
  if (stale_.empty() || (is_repeated && group_.lane().now() < clear_at_) || !is_healed())
    return Void{};
  release();
  const IdFile::Lock whole{.domain = IdFile::notify_domain};
  retry_at_ = never;
  Result<Void> outcome = file_.lock(whole, LockCmd::setlkw);
  if (outcome) {
    outcome = clear_locked();
    file_.unlock(whole);
  }
  retry_at_ = Nanos(0);
  constexpr Nanos pause_min = std::chrono::seconds(5), pause_max = std::chrono::minutes(2);
  const bool is_recent = is_repeated && group_.lane().now() < clear_at_ + pause_max;
  clear_pause_ = is_recent ? std::min(clear_pause_ * 2, pause_max) : pause_min;
  clear_at_ = group_.lane().now() + clear_pause_;
  cleared_in_ = group_.generation();
  return outcome;
}

/// The caller holds the whole notify lock. A client acknowledges a change on one brick only if its
/// lease has outlasted the blame, so all such blame is in the indices once the leases have ended.
Result<Void> ThinArbiter::clear_locked() {
  const std::uint32_t session = session_;
  TRY(const Witness before, file_.read());
  learn(before);
  if (stale_.empty()) return Void{};  // the other node's daemon has cleared it
  if (this_fiber::sleep_for(lease_time + lease_time / 10) == Wake::canceled) return Void{};
  if (!is_healed()) return Void{};
  TRY_VOID(file_.lock({}, LockCmd::setlkw));
  const Result<Void> cleared = [&]() -> Result<Void> {
    TRY(Witness record, file_.read());
    if (record.pending != before.pending) return Void{};
    for (const std::size_t child : ChildSet(stale_)) {
      if (session != session_) return group_.raise(Errno::notconn, "the locks were lost");
      TRY(record, file_.add(child, before.pending[child].negated()));
      reached("replicate: the record of a thin arbiter is cleared");
      group_.log().info("{} is healed, and the thin arbiter no longer has it recorded as stale",
                        group_[child].xlator->name());
    }
    learn(record);
    return Void{};
  }();
  file_.unlock({});
  return cleared;
}

/// As is_healed(), but the indices may list the root directory. A reply without a list does not
/// prove that the index is empty, so the count must agree. cost  4 round trips. Suspends.
bool ThinArbiter::is_healed_below_root() {
  Call call{.pid = pids::self_heal};
  Ipc list{.op = lag::check_ipc};
  list.xdata.set_int(lag::pending, lag::pending_min);
  const Getxattr count{.loc = Loc::of(group_.inodes().root()),
                       .name_ = std::string(keys::xattrop_index_count.text)};
  const auto lists_nothing_else = [&](std::size_t child) {
    const Result<Ipc::Reply> listed = group_.wind(child, call, list);
    if (!listed || recovery_keys::unverified_in(listed->xdata)) return false;
    const bool has_root = listed->xdata.get_bytes(lag::pending) == Gfid::root().text();
    const Result<Getxattr::Reply> counted = group_.wind(child, call, count);
    return counted && counted->dict.get_int(keys::xattrop_index_count) == (has_root ? 1 : 0);
  };
  return lists_nothing_else(0) && lists_nothing_else(1);
}

/// A brick that gets the vote must know the outcome of each change of names that the other one has
/// decided or ignored alone. cost  2 round trips, and more while changes are pending. Suspends.
bool ThinArbiter::are_names_decided() {
  constexpr int looks_max = 10;
  constexpr Nanos pause = std::chrono::milliseconds(50);
  for (const std::size_t child : group_.all()) {
    std::vector<name_votes::ChangeId> awaited;
    for (int look = 0; look == 0 || !awaited.empty(); ++look) {
      if (look == looks_max || (look > 0 && this_fiber::sleep_for(pause) == Wake::canceled))
        return false;
      const auto records = name_votes::ask_for_open_records(*group_[child].xlator);
      if (!records || records->has_promise) return false;
      if (look == 0) awaited = records->pending;
      name_votes::keep_pending(awaited, *records);
    }
  }
  return true;
}

/// Whether both bricks have empty heal indices, which neither may have lost in a power loss, and
/// know the same changes of names. cost  2 round trips, and as are_names_decided(). Suspends.
bool ThinArbiter::is_healed() {
  Call call{.pid = pids::self_heal};
  Lookup look{.loc = Loc::of(group_.inodes().root())};
  look.xdata.set_text(keys::link_count, std::string(keys::xattrop_index_count.text));
  recovery_keys::request(look.xdata);
  const auto is_clean = [&](std::size_t child) {
    const Result<Lookup::Reply> reply = group_.wind(child, call, look);
    return reply && reply->xdata.get_int(keys::link_count) == 0 &&
           !recovery_keys::unverified_in(reply->xdata);
  };
  // The decision of a change can add blame, so it comes first.
  return are_names_decided() && is_clean(0) && is_clean(1);
}

}  // namespace ashlar::replicate
