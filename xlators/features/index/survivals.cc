// Recovery's part in the counts of protocol/recovery/survivals.h.
#include "core/runtime/reached.h"
#include "recovery.h"

namespace ashlar {

/// A record without counts is that of an earlier release, or it is damaged. If it shows a loss,
/// nothing tells who has outlived the brick, so the brick has no counts until it is verified.
void Recovery::continue_survivals(const std::optional<RecoveryRecord>& last, bool has_crashed) {
  record_.survivals = last ? last->survivals : std::nullopt;
  if (!record_.survivals && !has_crashed && !(last && last->is_unverified))
    record_.survivals.emplace();
  wanted_survivals_ = record_.survivals;
}

void Recovery::freeze_survivals() {
  if (record_.survivals) record_.survivals->count_loss();
  wanted_survivals_ = record_.survivals;
}

/// The comparison has put the brick on a level with all the others, and a checkpoint follows.
void Recovery::restart_survivals() {
  record_.survivals.emplace();
  wanted_survivals_ = best_of_set_;
}

void Recovery::exchange_survivals(const Dict& request, bool is_peer_absent, Dict& reply,
                                  Nursery& nursery) {
  if (const std::optional<Survivals> of_peer = Survivals::read(request)) {
    best_of_set_.follow(*of_peer);
    if (wanted_survivals_) wanted_survivals_->follow(*of_peer);
  }
  if (!wanted_survivals_) return;
  // A failed sync has lost changes that the absent brick may still have on its disk.
  if (is_peer_absent && !has_failed_sync_) wanted_survivals_->count_absence();
  best_of_set_.follow(*wanted_survivals_);
  reply.set_int(recovery_keys::survivals, wanted_survivals_->encode());
  if (wanted_survivals_ == record_.survivals || nursery.is_closing() ||
      std::exchange(is_storing_survivals_, true))
    return;
  nursery.spawn([this] {
    reached("recovery: a brick makes a checkpoint to store that it has outlived another");
    // A failed checkpoint logs its error, and gives up the wanted counts.
    while (wanted_survivals_ != record_.survivals && !record_.is_stopped && checkpoint()) {
    }
    is_storing_survivals_ = false;
  });
}

}  // namespace ashlar
