// Each held mount has a thread.
#include "csi/node/holders.h"

#include <fmt/format.h>

#include <thread>

#include "csi/node/mounter_socket.h"
#include "csi/node/mounts.h"
#include "csi/operations.h"

namespace ashlar::csi {

Holders::Holders(StateDirectory state) : state_(std::move(state)) {
  std::thread([this] {
    for (std::string last_problem;;) {
      const Outcome<Void> held = hold_all();
      if (held) is_complete_ = true;
      const std::string problem = held ? "" : held.error().message;
      if (std::exchange(last_problem, problem) != problem && !held) log_.warning("{}", problem);
      std::this_thread::sleep_for(std::chrono::milliseconds(held ? 5000 : 500));
    }
  }).detach();
}

Outcome<Void> Holders::hold_all() {
  TRY(const std::vector<std::string> keys, state_.mount_keys());
  Outcome<Void> outcome;
  for (const std::string& key : keys) {
    TRY(const std::optional<std::string> mount_id, mounted_volume(state_.mount_point(key)));
    if (!mount_id) continue;
    if (Outcome<Void> held = hold(key, *mount_id); !held) outcome = std::move(held);
  }
  return outcome;
}

Outcome<Void> Holders::hold(const std::string& key, const std::string& mount_id) {
  if (const std::lock_guard lock(mutex_); held_.contains(mount_id)) return Void{};
  Result<mount_control::Holder> holder = mount_control::Holder::hold(mount_id);
  // A client that could not create its control socket works, although it cannot be replaced.
  if (!holder && holder.error() == Errno::noent) return Void{};
  if (!holder)
    return refuse(Code::unavailable,
                  fmt::format("cannot hold the mount {}: {}", key, describe(holder.error())));
  const std::lock_guard lock(mutex_);
  if (held_.insert(mount_id).second)
    std::thread(&Holders::keep, this, key, *std::move(holder)).detach();
  return Void{};
}

void Holders::keep(const std::string& key, mount_control::Holder holder) {
  using State = mount_control::Holder::State;
  constexpr int update_interval_ms = 500;
  constexpr std::chrono::minutes unserved_time_max(10);
  for (Clock::time_point last_served = Clock::now();;) {
    const State state = holder.update(update_interval_ms);
    if (state == State::gone) break;
    if (state == State::served) {
      last_served = Clock::now();
      continue;
    }
    const Outcome<Void> resumed =
        request_resumption(state_, key, holder.mount_id(), holder.device());
    if (resumed) continue;
    // Programs then get ENOTCONN, and do not wait for ever.
    if (resumed.error() == Code::not_found || Clock::now() > last_served + unserved_time_max) {
      log_.error("giving up the mount {}: {}", key, resumed.error().message);
      break;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(update_interval_ms));
  }
  const std::lock_guard lock(mutex_);
  held_.erase(holder.mount_id());
}

}  // namespace ashlar::csi
