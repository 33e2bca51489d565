// Each mount has a thread, because starting a client waits for the bricks of its volume.
#include "csi/node/mounter.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <thread>

#include "csi/node/mounter_socket.h"
#include "csi/node/supervised_mount.h"

namespace ashlar::csi {
namespace {

constexpr int supervision_interval_ms = 200;

class Mounter {
 public:
  explicit Mounter(const StateDirectory& state)
      : state_(state),
        socket_(
            state.socket_path(),
            {.mount = [this](const VolumeMount& mount) { return at(mount.key()).ensure(mount); },
             .resume = [this](const std::string& key, const std::string& mount_id,
                              int device) { return at(key).resume(mount_id, device); }}) {}

  Outcome<Void> run(const std::function<bool()>& is_ending,
                    const std::function<Outcome<Void>()>& on_ready) {
    TRY_VOID(socket_.take_over());
    for (bool is_ready = false; !is_ending();) {
      // A successor may fail before this process is ended.
      if (!socket_.is_in_charge() && !socket_.is_attended()) TRY_VOID(socket_.take_over());
      is_in_charge_ = socket_.is_in_charge();
      TRY(const std::vector<std::string> keys, state_.mount_keys());
      bool are_settled = true;
      for (const std::string& key : keys) are_settled = at(key).is_settled() && are_settled;
      if (are_settled && !std::exchange(is_ready, true)) TRY_VOID(on_ready());
      socket_.accept(supervision_interval_ms);
    }
    return Void{};
  }

  void stop() {
    const std::lock_guard lock(mutex_);
    std::vector<std::jthread> stopping;
    stopping.reserve(mounts_.size());
    for (auto& [key, mount] : mounts_) stopping.emplace_back(&SupervisedMount::stop, &mount);
  }

 private:
  SupervisedMount& at(const std::string& key) {
    const std::lock_guard lock(mutex_);
    const auto [found, is_new] = mounts_.try_emplace(key, state_, key);
    if (is_new) std::thread(&Mounter::supervise_forever, this, &found->second).detach();
    return found->second;
  }

  void supervise_forever(SupervisedMount* mount) const {
    for (;;) {
      mount->supervise(is_in_charge_);
      std::this_thread::sleep_for(std::chrono::milliseconds(supervision_interval_ms));
    }
  }

  const StateDirectory state_;
  MounterSocket socket_;
  std::atomic<bool> is_in_charge_ = false;
  std::mutex mutex_;
  std::map<std::string, SupervisedMount> mounts_;  ///< By key. An entry is never removed.
};

}  // namespace

Outcome<Void> run_mounter(const StateDirectory& state, const std::function<bool()>& is_ending,
                          const std::function<Outcome<Void>()>& on_ready) {
  static Mounter mounter(state);  // its threads outlive this function
  Outcome<Void> outcome = mounter.run(is_ending, on_ready);
  mounter.stop();
  return outcome;
}

}  // namespace ashlar::csi
