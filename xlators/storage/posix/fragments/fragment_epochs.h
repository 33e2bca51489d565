// FragmentEpochs: this translator's copy of the write epochs, which features/index counts.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <utility>

#include "protocol/recovery/write_epochs.h"

namespace ashlar::posix {

/// Any thread.
class FragmentEpochs {
 public:
  struct State {
    WriteEpochs epochs = {};
    /// False while the recovery record cannot be written, so that a power loss could go unnoticed.
    bool is_stored = true;
    std::uint64_t token = 0;  ///< See recovery_keys::token; 0 while the brick is verified.
  };

  std::shared_ptr<const State> get() const {
    const std::lock_guard lock(mutex_);
    return state_;
  }
  void set(State state) {
    const std::lock_guard lock(mutex_);
    state_ = std::make_shared<const State>(std::move(state));
  }

 private:
  mutable std::mutex mutex_;
  std::shared_ptr<const State> state_ = std::make_shared<const State>();
};

}  // namespace ashlar::posix
