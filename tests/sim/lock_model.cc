// Compares the outcomes of lock requests with the locks that are held.
#include "tests/sim/lock_model.h"

#include <algorithm>

#include "core/runtime/reached.h"

namespace ashlar::sim {

void LockModel::requested(const Process& process, const OpenFile& file, const Result<Void>& outcome,
                          bool is_calm) {
  if (process.is_killed) return;
  const auto is_rival = [&](const Holder& one) {
    return one.gfid == file.gfid && one.file != &file;
  };
  const std::string gfid = file.gfid.text().substr(0, 8);
  if (!outcome && outcome.error() == Errno::again) {
    reached("a lock is refused");
    if (is_calm && std::ranges::none_of(holders_, is_rival))
      trace_.wrong("{} is refused the lock on {}, which nobody holds", process.name, gfid);
    return;
  }
  for (Holder& rival : holders_) {
    if (!outcome || !is_rival(rival) || !rival.is_certain) continue;
    if (!rival.may_be_lost)
      trace_.wrong("{} is granted the lock on {}, which {} holds", process.name, gfid,
                   rival.process->name);
    reached("a lock is lost to another owner");
    rival.is_superseded = true;
  }
  auto own = std::ranges::find(holders_, &file, &Holder::file);
  if (own == holders_.end())
    own = holders_.insert(own, {.process = &process, .file = &file, .gfid = file.gfid});
  own->is_certain |= outcome.has_value();
  own->may_be_lost |= !is_calm;
}

void LockModel::releasing(const OpenFile& file) {
  for (Holder& holder : holders_)
    if (holder.file == &file) holder.is_certain = false;
}

void LockModel::released(const OpenFile& file) {
  std::erase_if(holders_, [&](const Holder& holder) { return holder.file == &file; });
}

void LockModel::forget(const Process& process) {
  std::erase_if(holders_, [&](const Holder& holder) { return holder.process == &process; });
}

void LockModel::expect_losses() {
  for (Holder& holder : holders_) holder.may_be_lost = true;
}

bool LockModel::is_superseded(const OpenFile& file) const {
  return std::ranges::any_of(
      holders_, [&](const Holder& holder) { return holder.file == &file && holder.is_superseded; });
}

}  // namespace ashlar::sim
