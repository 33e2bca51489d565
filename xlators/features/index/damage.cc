// Lists the replicas that this brick has failed to read or sync, whichever request met the failure.
#include <mutex>
#include <string>
#include <utility>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "index.h"
#include "protocol/encoding/big_endian.h"
#include "protocol/fops/gone.h"
#include "protocol/recovery/clock_jump.h"

namespace ashlar {

void Index::notify(Xlator& from, const Event& event) {
  if (clock_jump::is_event(event)) return recovery_.notice_clock_jump(nursery_);
  const std::optional<own_damage::Kind> kind = own_damage::kind_in(event);
  if (!kind) return Xlator::notify(from, event);
  if (!dirty_.includes(keys::afr_dirty.text)) return;
  const Gfid& gfid = std::get<CacheInvalidation>(event).gfid;
  if (kind == own_damage::Kind::failed_sync) ++failed_syncs_[gfid];
  if (unlisted_damage_.emplace(gfid, *kind).second && has_healer_ && !nursery_.is_closing())
    nursery_.spawn([this] { list_damage(); });
}

/// Damage that cannot be listed is tried again when a healer next asks for the index. Suspends.
void Index::list_damage() {
  invariant(has_healer_, "a brick lists its damage only if a healer reads the index");
  for (const auto& [gfid, kind] : std::exchange(unlisted_damage_, {})) {
    const InodePtr file = inodes().intern(gfid, S_IFREG);
    IndexedInode& state = state_of(*file);
    const std::lock_guard lock(state.mutex);
    const Result<Void> listed = kind == own_damage::Kind::failed_read
                                    ? mark_unreadable(file, state)
                                    : add(gfid, pending_index, state);
    if (listed) reached("index: a brick lists its own damage");
    if (listed || is_gone(listed.error())) continue;
    unlisted_damage_.emplace(gfid, kind);
    log_.warning("cannot add the damaged file <gfid:{}> to the heal index: {}; check the disk",
                 gfid.text(), describe(listed.error()));
  }
}

/// Sets replicate's fault mark unless the file has it. The caller holds the inode's mutex.
Result<Void> Index::mark_unreadable(const InodePtr& file, IndexedInode& state) {
  const auto add_to_data_word = [&](std::uint64_t count) {
    Call call{.pid = pids::self_heal};
    Xattrop op{.loc = Loc::of(file)};
    op.dict.set_bytes(keys::afr_dirty, to_big_endian(count, 4) + std::string(8, '\0'));
    return next(call, op);
  };
  TRY(const Xattrop::Reply now, add_to_data_word(0));
  TRY_VOID(add(file->gfid(), dirty_index, state));
  const std::string_view words = now.dict.get_bytes(keys::afr_dirty).value_or("");
  if (from_big_endian(words, 4) < own_damage::fault_mark)
    TRY_VOID(add_to_data_word(own_damage::fault_mark));
  return Void{};
}

/// Whether the damage of a failed sync lasts. No counter shows it until the replica is blamed.
/// cost  0, or 1 stat in the child for a file whose sync has failed
bool Index::is_still_damaged(const Gfid& gfid) {
  if (!has_healer_ || !failed_syncs_.contains(gfid)) return false;
  const std::uint64_t failures = failed_syncs_[gfid];
  Call call{.pid = pids::self_heal};
  Stat op{.loc = Loc::of(inodes().intern(gfid))};
  const Result<Stat::Reply> found = next(call, op);
  const bool is_damaged = found ? lost_writes::loss_in(found->xdata) != 0 : !is_gone(found.error());
  if (is_damaged || failed_syncs_[gfid] != failures) return true;
  failed_syncs_.erase(gfid);
  return false;
}

}  // namespace ashlar
