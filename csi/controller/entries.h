// Entries: the steps that create, expand and delete one claim or snapshot. A repeated call
// continues after any of them. The caller runs one operation at a time for each entry. Every
// function blocks.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "csi/controller/controller.h"
#include "csi/controller/volume_snapshots.h"

namespace ashlar::csi {

/// A claim or a snapshot in a store, whether or not it exists.
struct Entry {
  Store store;
  std::shared_ptr<VolumeSnapshots> snapshots;  ///< Those of the store's volume.
  Kind kind = Kind::claim;
  std::string name;  ///< Of its directory.

  std::string id() const { return store.id_of(kind, name); }
  std::string data_path() const { return store.data_path(kind, name); }
  Outcome<std::optional<Record>> read() const { return store.read(kind, name); }
  /// errors  not_found: it does not exist · aborted: it is still being created
  Outcome<Record> read_ready() const;
  Outcome<Void> update(const Record& record) const { return store.update(kind, name, record); }
};

class Entries {
 public:
  using Progress = Operations<Description>::Progress;
  /// Returns the source. It is called only if the source has yet to be copied.
  using FindSource = std::function<Outcome<Entry>()>;

  /// wanted  the record of a new claim, without its size
  Outcome<Description> create_claim(const Entry& claim, const Record& wanted, SizeRange size,
                                    const FindSource& find_source);
  static Outcome<Description> expand_claim(const Entry& claim, SizeRange size);
  Outcome<Description> create_snapshot(const Entry& snapshot, const std::string& requested_name,
                                       const Entry& claim, Progress& progress);
  /// Continues an interrupted copy from the same instant.
  Outcome<Description> finish_snapshot(const Entry& snapshot, const Entry& claim,
                                       Progress& progress);
  /// errors  failed_precondition: the entry is being copied
  Outcome<Void> remove(const Entry& entry);

 private:
  /// Keeps the copying and the deletion of one entry apart until it is destroyed.
  using Reservation = std::shared_ptr<void>;
  Outcome<Reservation> reserve_for_copy(const Entry& entry);
  Outcome<Reservation> reserve_for_deletion(const Entry& entry);

  Outcome<Record> fill_claim(const Entry& claim, Record record, bool is_new, SizeRange size,
                             const FindSource& find_source);

  std::mutex mutex_;
  std::multiset<std::string> copied_, deleted_;  ///< Identifiers.
};

}  // namespace ashlar::csi
