// Each function logs in before it changes anything, so a wrong token leaves the volume untouched.
#include "csi/controller/entries.h"

#include <fmt/format.h>

#include <algorithm>

#include "csi/controller/tree.h"

namespace ashlar::csi {
namespace {

constexpr std::int64_t default_claim_bytes = std::int64_t{1} << 30;

Description describe_entry(const Entry& entry, const Record& record) {
  return {.id = entry.id(),
          .bytes = record.bytes,
          .created_s = record.created_s,
          .is_ready = record.state == Record::State::ready};
}

/// source_bytes  0 if there is no source
Outcome<std::int64_t> choose_size(SizeRange size, std::int64_t source_bytes) {
  std::int64_t bytes = size.required_bytes;
  if (bytes == 0) bytes = source_bytes > 0 ? source_bytes : default_claim_bytes;
  if (size.limit_bytes > 0) bytes = std::min(bytes, size.limit_bytes);
  if (bytes >= source_bytes) return bytes;
  return refuse(
      Code::out_of_range,
      fmt::format("the source has a size of {} bytes; request at least that much", source_bytes));
}

Outcome<Void> check_same_claim(const Record& found, const Record& wanted, SizeRange size) {
  const char* difference = nullptr;
  if (found.bytes < size.required_bytes || (size.limit_bytes > 0 && found.bytes > size.limit_bytes))
    difference = "another size";
  if (found.root != wanted.root) difference = "other parameters";
  if (found.source != wanted.source) difference = "another source";
  if (difference == nullptr) return Void{};
  return refuse(Code::already_exists,
                fmt::format("a claim named {} exists with {}", wanted.name, difference));
}

Outcome<Void> make_empty_root(const Entry& claim, RootAttributes root) {
  TRY(const std::shared_ptr<Volume> volume, claim.store.reset_data(claim.kind, claim.name));
  const std::string path = claim.data_path();
  if (::glfs_lchown(volume->get(), path.c_str(), root.uid, root.gid) != 0 ||
      ::glfs_chmod(volume->get(), path.c_str(), root.mode) != 0)
    return cannot("set the owner and the mode of", path);
  return volume->sync_directory(path);
}

Outcome<Void> copy_entry(const Volume& from, const Entry& source, const Entry& target) {
  TRY(const std::shared_ptr<Volume> volume, target.store.reset_data(target.kind, target.name));
  return copy_tree(from, source.data_path(), *volume, target.data_path());
}

/// The limit of a removed directory would stay in the pool's configuration, so it goes first.
Outcome<Void> erase_entry(const Entry& entry, const Management& management) {
  if (entry.kind == Kind::claim) TRY_VOID(management.remove_limit(entry.data_path()));
  return entry.store.discard(entry.kind, entry.name);
}

/// After an error that is not temporary, Kubernetes assumes that nothing has been created.
std::unexpected<Status> abandon(const Entry& entry, const Status& cause) {
  if (cause.is_temporary()) return std::unexpected(cause);
  const auto erase = [&]() -> Outcome<Void> {
    TRY(const std::shared_ptr<Volume> volume, entry.store.connect());
    TRY(const bool has_data, volume->has_directory(entry.data_path()));
    if (!has_data) return entry.store.discard(entry.kind, entry.name);
    TRY(const Management management, entry.store.log_in());
    return erase_entry(entry, management);
  };
  if (const Outcome<Void> erased = erase(); !erased)
    return refuse(Code::unavailable,
                  fmt::format("{}; afterwards: {}", cause.message, erased.error().message));
  return std::unexpected(cause);
}

Outcome<Record> limit_claim(const Entry& claim, Record record) {
  // A copy can take so long that another server is needed by now.
  TRY(const Management management, claim.store.log_in());
  TRY_VOID(management.set_limit(claim.data_path(), record.bytes));
  record.state = Record::State::ready;
  TRY_VOID(claim.update(record));
  return record;
}

Outcome<Description> fill_snapshot(const Entry& snapshot, Record record, const Entry& claim,
                                   const VolumeSnapshots::Instant& instant) {
  TRY_VOID(copy_entry(*instant.volume, claim, snapshot));
  record.state = Record::State::ready;
  TRY_VOID(snapshot.update(record));
  return describe_entry(snapshot, record);
}

/// For a failed snapshot of which nothing remains. The sidecar assumes after these codes that the
/// snapshot may exist, and then lets nobody delete the VolumeSnapshot or its claim.
std::unexpected<Status> without_snapshot(Status cause) {
  if (cause.is_temporary() || cause == Code::resource_exhausted)
    cause.code = Code::failed_precondition;
  return std::unexpected(std::move(cause));
}

std::unexpected<Status> abandon_snapshot(const Entry& snapshot, const Status& cause) {
  std::unexpected<Status> outcome = abandon(snapshot, cause);
  return outcome.error().is_temporary() ? outcome : without_snapshot(outcome.error());
}

/// A caller relies on the instant that it was told, so the name must not stand for a later one.
std::unexpected<Status> mark_failed(const Entry& snapshot, Record record, const Status& cause) {
  if (cause.is_temporary()) return std::unexpected(cause);
  record.state = Record::State::failed;
  const bool is_marked =
      snapshot.store.remove_data(snapshot.kind, snapshot.name) && snapshot.update(record);
  return refuse(is_marked ? Code::internal : Code::unavailable, cause.message);
}

}  // namespace

Outcome<Record> Entry::read_ready() const {
  TRY(const std::optional<Record> record, read());
  if (!record || record->state == Record::State::failed)
    return refuse(Code::not_found, id() + " does not exist");
  if (record->state != Record::State::ready)
    return refuse(Code::aborted, id() + " is not complete yet");
  return *record;
}

Outcome<Entries::Reservation> Entries::reserve_for_copy(const Entry& entry) {
  const std::lock_guard lock(mutex_);
  if (deleted_.contains(entry.id())) return refuse(Code::aborted, entry.id() + " is being deleted");
  return Reservation(nullptr, [this, place = copied_.insert(entry.id())](void*) {
    const std::lock_guard again(mutex_);
    copied_.erase(place);
  });
}

Outcome<Entries::Reservation> Entries::reserve_for_deletion(const Entry& entry) {
  const std::lock_guard lock(mutex_);
  if (copied_.contains(entry.id()))
    return refuse(Code::failed_precondition,
                  entry.id() + " is being copied; it can be deleted when the copy is complete");
  return Reservation(nullptr, [this, place = deleted_.insert(entry.id())](void*) {
    const std::lock_guard again(mutex_);
    deleted_.erase(place);
  });
}

// --- Claims -------------------------------------------------------------------------------------

Outcome<Description> Entries::create_claim(const Entry& claim, const Record& wanted, SizeRange size,
                                           const FindSource& find_source) {
  TRY(const Management management, claim.store.log_in());
  TRY(const std::optional<Record> found, claim.read());
  if (found) TRY_VOID(check_same_claim(*found, wanted, size));
  if (found && found->state == Record::State::ready) return describe_entry(claim, *found);
  const auto complete = [&]() -> Outcome<Description> {
    TRY_VOID(management.check_quota());
    Record record = found.value_or(wanted);
    if (record.state == Record::State::filling) {
      TRY(record, fill_claim(claim, record, !found, size, find_source));
    }
    TRY(record, limit_claim(claim, record));
    return describe_entry(claim, record);
  };
  Outcome<Description> created = complete();
  if (!created) return abandon(claim, created.error());
  return created;
}

Outcome<Record> Entries::fill_claim(const Entry& claim, Record record, bool is_new, SizeRange size,
                                    const FindSource& find_source) {
  const auto begin = [&](std::int64_t source_bytes) -> Outcome<Void> {
    TRY(record.bytes, choose_size(is_new ? size : SizeRange{record.bytes}, source_bytes));
    return is_new ? claim.store.create(claim.kind, claim.name, record) : Void{};
  };
  if (record.source.id.empty()) {
    TRY_VOID(begin(0));
    TRY_VOID(make_empty_root(claim, record.root));
  } else {
    TRY(const Entry source, find_source());
    TRY(const Reservation reservation, reserve_for_copy(source));
    TRY(const Record original, source.read_ready());
    TRY_VOID(begin(original.bytes));
    if (source.kind == Kind::snapshot) {
      TRY(const std::shared_ptr<Volume> volume, source.store.connect());
      TRY_VOID(copy_entry(*volume, source, claim));
    } else {
      TRY(const VolumeSnapshots::InstantPtr instant, source.snapshots->take(source.store));
      TRY_VOID(copy_entry(*instant->volume, source, claim));
    }
  }
  record.state = Record::State::filled;
  TRY_VOID(claim.update(record));
  return record;
}

Outcome<Description> Entries::expand_claim(const Entry& claim, SizeRange size) {
  TRY(const Management management, claim.store.log_in());
  TRY(Record record, claim.read_ready());
  if (size.required_bytes > record.bytes) {
    record.bytes = size.required_bytes;
    TRY_VOID(management.set_limit(claim.data_path(), record.bytes));
    TRY_VOID(claim.update(record));
  }
  return describe_entry(claim, record);
}

Outcome<Void> Entries::remove(const Entry& entry) {
  TRY(const Reservation reservation, reserve_for_deletion(entry));
  TRY(const Management management, entry.store.log_in());
  TRY(const std::optional<Record> record, entry.read());
  // Without a record, the directory is either missing or was left by an interrupted creation.
  return record ? erase_entry(entry, management) : entry.store.discard(entry.kind, entry.name);
}

// --- Snapshots ----------------------------------------------------------------------------------

Outcome<Description> Entries::create_snapshot(const Entry& snapshot,
                                              const std::string& requested_name, const Entry& claim,
                                              Progress& progress) {
  TRY_VOID(snapshot.store.log_in());
  TRY(const std::optional<Record> found, snapshot.read());
  if (found && found->source.id != claim.id())
    return refuse(Code::already_exists,
                  fmt::format("a snapshot named {} exists of another claim", requested_name));
  if (found) return finish_snapshot(snapshot, claim, progress);

  TRY(const Reservation reservation, reserve_for_copy(claim));
  TRY(const Record original, claim.read_ready());
  if (const Outcome<Void> room = claim.store.check_room_for_copy(claim.name, original.bytes); !room)
    return without_snapshot(room.error());
  const Outcome<VolumeSnapshots::InstantPtr> taken = snapshot.snapshots->take(snapshot.store);
  if (!taken) return without_snapshot(taken.error());
  const VolumeSnapshots::InstantPtr& instant = *taken;
  const Record record{.name = requested_name,
                      .bytes = original.bytes,
                      .source = {.kind = Kind::claim, .id = claim.id()},
                      .volume_snapshot = instant->snapshot.uuid,
                      .created_s = instant->snapshot.created_s};
  if (const auto created = snapshot.store.create(snapshot.kind, snapshot.name, record); !created)
    return abandon_snapshot(snapshot, created.error());
  progress.offer(describe_entry(snapshot, record));
  Outcome<Description> filled = fill_snapshot(snapshot, record, claim, *instant);
  if (filled) return filled;
  return progress.withdraw() ? mark_failed(snapshot, record, filled.error())
                             : abandon_snapshot(snapshot, filled.error());
}

Outcome<Description> Entries::finish_snapshot(const Entry& snapshot, const Entry& claim,
                                              Progress& progress) {
  TRY(const std::optional<Record> record, snapshot.read());
  if (!record) return refuse(Code::aborted, snapshot.id() + " has been deleted");
  if (record->state == Record::State::ready) return describe_entry(snapshot, *record);
  if (record->state == Record::State::failed)
    return refuse(Code::internal,
                  fmt::format("the copy for snapshot {} has failed, as the controller's log "
                              "explains; delete the snapshot and take another",
                              record->name));
  progress.offer(describe_entry(snapshot, *record));
  TRY(const Reservation reservation, reserve_for_copy(claim));
  const auto instant = snapshot.snapshots->reopen(snapshot.store, record->volume_snapshot);
  if (!instant && instant.error() != Code::not_found) return std::unexpected(instant.error());
  if (!instant) return mark_failed(snapshot, *record, instant.error());
  Outcome<Description> filled = fill_snapshot(snapshot, *record, claim, **instant);
  if (!filled) return mark_failed(snapshot, *record, filled.error());
  return filled;
}

}  // namespace ashlar::csi
