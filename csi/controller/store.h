// Store: the claims and snapshots in the provisioner's directory of one volume. Their records are
// the controller's only state. Every function blocks. See docs/internals/csi.md.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "csi/controller/directory_lock.h"
#include "csi/controller/management.h"
#include "csi/names.h"
#include "csi/volume.h"

namespace ashlar::csi {

/// The owner and the mode of a new claim's root.
struct RootAttributes {
  std::uint32_t uid = 0, gid = 0, mode = 0777;
  friend bool operator==(const RootAttributes&, const RootAttributes&) = default;
};

/// What a claim or a snapshot is copied from.
struct Source {
  Kind kind = Kind::claim;
  std::string id;  ///< Empty if there is no source.
  friend bool operator==(const Source&, const Source&) = default;
};

struct Record {
  /// filling  `data` may be missing or incomplete
  /// filled   `data` is complete, and may have its limit
  /// failed   a snapshot whose instant was reported and can no longer be copied
  enum class State : std::uint8_t { filling, filled, ready, failed };

  std::string name;  ///< As requested.
  std::int64_t bytes = 0;
  RootAttributes root = {};
  Source source = {};
  State state = State::filling;
  /// For a snapshot: the snapshot of the volume from which it is copied, and its time.
  std::string volume_snapshot = {};
  std::int64_t created_s = 0;
};

/// A copy is cheap, and keeps the configuration with which it was made.
class Store {
 public:
  /// What lasts from one call to the next.
  struct Shared {
    std::mutex mutex;
    std::shared_ptr<Volume> volume;
    DirectoryLock directory_lock;
    std::string last_server;  ///< The one that has answered last.
    std::condition_variable woken;
    bool has_garbage = false;
  };

  Store(ProvisionedVolume place, std::shared_ptr<Shared> shared)
      : place_(std::move(place)), shared_(std::move(shared)) {}

  const ProvisionedVolume& place() const { return place_; }
  std::string data_path(Kind kind, const std::string& entry) const;
  std::string id_of(Kind kind, const std::string& entry) const;

  Outcome<Management> log_in() const;
  /// Every access begins here, so it also checks that this is the directory's only controller.
  Outcome<std::shared_ptr<Volume>> connect() const;
  /// Makes the next call connect again. A connection stays bound to the volume that it first
  /// reached, so it never recovers from the restore of a snapshot.
  void disconnect() const;

  /// errors  resource_exhausted: the claim has more data than fits into the directory
  /// claim_bytes  the claim's size
  Outcome<Void> check_room_for_copy(const std::string& claim, std::int64_t claim_bytes) const;

  Outcome<std::vector<std::string>> entries(Kind kind) const;
  /// Returns nothing if the entry does not exist.
  Outcome<std::optional<Record>> read(Kind kind, const std::string& entry) const;
  /// Creates the entry with its record. It never creates the provisioner's directory.
  Outcome<Void> create(Kind kind, const std::string& entry, const Record& record) const;
  Outcome<Void> update(Kind kind, const std::string& entry, const Record& record) const;
  /// Replaces `data` with an empty directory, and returns the volume.
  Outcome<std::shared_ptr<Volume>> reset_data(Kind kind, const std::string& entry) const;
  /// Removes `data`, and returns when its space is free.
  Outcome<Void> remove_data(Kind kind, const std::string& entry) const;
  /// Moves the entry to `deleted`, if it exists.
  Outcome<Void> discard(Kind kind, const std::string& entry) const;

  /// Removes what is in `deleted`. After an error it continues with the next entry.
  Outcome<Void> empty_deleted() const;
  /// Waits until something has been discarded, but at most for `timeout`.
  void wait_for_garbage(std::chrono::seconds timeout) const;

 private:
  std::string path_of(std::string_view name) const;
  std::string entry_path(Kind kind, const std::string& entry) const;
  Outcome<std::shared_ptr<Volume>> open_volume() const;
  ProvisionedVolume with_last_server_first() const;
  Outcome<Void> move_to_deleted(const Volume& volume, const std::string& path,
                                const std::string& entry) const;

  ProvisionedVolume place_;
  std::shared_ptr<Shared> shared_;
};

}  // namespace ashlar::csi
