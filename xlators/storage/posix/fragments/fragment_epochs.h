// FragmentEpochs: this translator's copy of the write epochs, which features/index counts, and the
// fragments that were written in those that are not synced yet.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <utility>

#include "core/gfid.h"
#include "protocol/recovery/write_epochs.h"

namespace ashlar::posix {

/// Any thread.
class FragmentEpochs {
 public:
  struct State {
    WriteEpochs epochs = {};
    /// False while the recovery record cannot be written, so that a power loss could go unnoticed.
    bool is_stored = true;
  };

  std::shared_ptr<const State> get() const {
    const std::lock_guard lock(mutex_);
    return state_;
  }
  void set(State state) {
    const std::lock_guard lock(mutex_);
    if (!first_of_process_) first_of_process_ = state.epochs.current;
    written_.erase(written_.begin(), written_.lower_bound(state.epochs.first_unsynced));
    state_ = std::make_shared<const State>(std::move(state));
  }

  void record_write(const Gfid& gfid, std::uint64_t epoch) {
    const std::lock_guard lock(mutex_);
    // Without features/index, no checkpoint would ever empty the list.
    if (first_of_process_) written_[epoch].insert(gfid);
  }
  /// Returns the fragments that were written in the unsynced epochs before the current one, or
  /// nothing if an earlier process has served one of these epochs.
  std::optional<std::set<Gfid>> written() const {
    const std::lock_guard lock(mutex_);
    if (!first_of_process_ || state_->epochs.first_unsynced < *first_of_process_)
      return std::nullopt;
    std::set<Gfid> all;
    for (const auto& [epoch, gfids] : written_)
      if (epoch < state_->epochs.current) all.insert(gfids.begin(), gfids.end());
    return all;
  }

 private:
  mutable std::mutex mutex_;
  std::shared_ptr<const State> state_ = std::make_shared<const State>();
  std::optional<std::uint64_t> first_of_process_;
  std::map<std::uint64_t, std::set<Gfid>> written_;  ///< By epoch.
};

}  // namespace ashlar::posix
