// Reads and writes the lease file: the boot id, a line "HOLDER END" for each lease, and "end".
#include "lease_file.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <mutex>
#include <tuple>
#include <utility>

#include "core/process.h"
#include "core/storage/files.h"

namespace ashlar::delegation {

void LeaseFile::load() {
  boot_id_ = "boot:" + boot_id(lane_);
  const Nanos now = lane_.now(), latest = now + lease_time;
  inherited_ = offload([&] {
    Leases leases;
    if (::access(path_.c_str(), F_OK) != 0 && errno == ENOENT) return leases;
    std::ifstream file(path_);
    std::string word;
    if (file >> word && word != boot_id_) return leases;
    HolderId holder = 0;
    for (Nanos::rep end = 0; file >> holder >> end;)
      if (Nanos(end) > now) leases[holder] = std::min(Nanos(end), latest);
    file.clear();
    // Any client may have a lease if the file is damaged, or if glusterd has left it empty.
    if (!(file >> word) || word != "end") leases[0] = latest;
    return leases;
  });
  recorded_ = inherited_;
  // If this fails, the next process waits once more.
  if (inherited_.contains(0)) std::ignore = store(0, inherited_.at(0));
}

Nanos LeaseFile::grace_end() const {
  Nanos latest = Nanos::min();
  for (const auto& [holder, end] : inherited_) latest = std::max(latest, end);
  return latest;
}

Wake LeaseFile::wait_for_grace() {
  while (!inherited_.empty()) {
    if (grace_end() <= lane_.now())
      inherited_.clear();
    else if (inherited_changed_.wait(grace_end()) == Wake::canceled)
      return Wake::canceled;
  }
  return Wake::signaled;
}

void LeaseFile::connected(HolderId holder) {
  if (inherited_.erase(holder) > 0) inherited_changed_.notify_all();
}

Result<Void> LeaseFile::record(HolderId holder) {
  for (;;) {
    const auto found = recorded_.find(holder);
    if (found != recorded_.end() && found->second >= lane_.now() + lease_time) return Void{};
    TRY_VOID(store(holder, lane_.now() + 2 * lease_time));
  }
}

Result<Void> LeaseFile::forget(HolderId holder) { return store(holder, Nanos(0)); }

/// Overwrites the file in place, because a truncation or a rename makes ext4 write it to the disk.
Result<Void> LeaseFile::store(HolderId holder, Nanos end) {
  const std::lock_guard turn(writing_);
  Leases leases = recorded_;
  leases[holder] = end;
  std::erase_if(leases, [&](const auto& lease) { return lease.second <= lane_.now(); });
  std::string text = boot_id_ + '\n';
  for (const auto& [id, lease_end] : leases) text += fmt::format("{} {}\n", id, lease_end.count());
  text += "end\n";
  const Errno outcome =
      offload_brief([&] { return overwrite_sector(path_, text, SyncPolicy::none); });
  if (outcome != Errno::ok) return fail(outcome, {}, "cannot write " + path_);
  recorded_ = std::move(leases);
  return Void{};
}

}  // namespace ashlar::delegation
