// The layout of the provisioner's directory, and the format of the records.
#include "csi/controller/store.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "csi/controller/tree.h"
#include "protocol/json/bytes.h"
#include "rpc/tls/tls.h"

namespace ashlar::csi {
namespace {

/// In the order of Record::State.
constexpr std::array<std::string_view, 4> state_names = {"filling", "filled", "ready", "failed"};

std::string encode_record(const Record& record) {
  return json_bytes::encode({{"name", record.name},
                             {"bytes", record.bytes},
                             {"uid", record.root.uid},
                             {"gid", record.root.gid},
                             {"mode", record.root.mode},
                             {"source", record.source.id},
                             {"source_is_snapshot", record.source.kind == Kind::snapshot},
                             {"state", state_names.at(static_cast<std::size_t>(record.state))},
                             {"volume_snapshot", record.volume_snapshot},
                             {"created", record.created_s}}) +
         "\n";
}

Outcome<Record> decode_record(const std::string& text, const std::string& path) {
  const Json fields = json_bytes::parse(text);
  const auto* const state = std::ranges::find(state_names, text_in(fields, "state"));
  if (state == state_names.end() || number_in(fields, "bytes") <= 0)
    return refuse(Code::internal, path + " is damaged, or was written by a later release");
  const auto id = [&](const char* key) {
    return static_cast<std::uint32_t>(number_in(fields, key));
  };
  return Record{
      .name = text_in(fields, "name"),
      .bytes = number_in(fields, "bytes"),
      .root = {.uid = id("uid"), .gid = id("gid"), .mode = id("mode")},
      .source = {.kind = flag_in(fields, "source_is_snapshot") ? Kind::snapshot : Kind::claim,
                 .id = text_in(fields, "source")},
      .state = static_cast<Record::State>(state - state_names.begin()),
      .volume_snapshot = text_in(fields, "volume_snapshot"),
      .created_s = number_in(fields, "created")};
}

}  // namespace

std::string Store::path_of(std::string_view name) const {
  return fmt::format("{}/{}", place_.directory == "/" ? "" : place_.directory, name);
}

std::string Store::entry_path(Kind kind, const std::string& entry) const {
  return path_of(directory_of(kind)) + "/" + entry;
}

std::string Store::data_path(Kind kind, const std::string& entry) const {
  return entry_path(kind, entry) + "/data";
}

std::string Store::id_of(Kind kind, const std::string& entry) const {
  return Identifier{.pool = place_.pool, .volume = place_.volume, .path = data_path(kind, entry)}
      .text();
}

// --- Connections --------------------------------------------------------------------------------

// A server that is switched off then costs its timeout only once.
ProvisionedVolume Store::with_last_server_first() const {
  ProvisionedVolume place = place_;
  const std::lock_guard lock(shared_->mutex);
  std::ranges::rotate(place.servers, std::ranges::find(place.servers, shared_->last_server));
  return place;
}

Outcome<Management> Store::log_in() const {
  TRY(Management management, Management::log_in(with_last_server_first()));
  const std::lock_guard lock(shared_->mutex);
  shared_->last_server = management.server();
  return management;
}

Outcome<std::shared_ptr<Volume>> Store::connect() const {
  TRY(std::shared_ptr<Volume> volume, open_volume());
  TRY_VOID(shared_->directory_lock.hold(volume, path_of("controller.lock")));
  return volume;
}

Outcome<std::shared_ptr<Volume>> Store::open_volume() const {
  if (const std::lock_guard lock(shared_->mutex); shared_->volume) return shared_->volume;
  TRY(const std::shared_ptr<Volume> volume,
      Volume::open(with_last_server_first().servers, place_.volume));
  const std::lock_guard lock(shared_->mutex);
  if (!shared_->volume) shared_->volume = volume;
  return shared_->volume;
}

void Store::disconnect() const {
  std::shared_ptr<Volume> volume;  // closing it may block, so it outlives the lock
  const std::lock_guard lock(shared_->mutex);
  volume.swap(shared_->volume);
}

Outcome<Void> Store::check_room_for_copy(const std::string& claim, std::int64_t claim_bytes) const {
  TRY(const std::shared_ptr<Volume> volume, connect());
  const std::string source = data_path(Kind::claim, claim);
  struct statvfs of_claim{}, of_directory{};
  if (::glfs_statvfs(volume->get(), source.c_str(), &of_claim) != 0 ||
      ::glfs_statvfs(volume->get(), place_.directory.c_str(), &of_directory) != 0)
    return cannot("find the free space for a copy of", source);
  // Without features.quota-deem-statfs, the numbers are those of the whole volume.
  if (of_claim.f_blocks * of_claim.f_frsize > static_cast<std::uint64_t>(claim_bytes))
    return Void{};
  const std::uint64_t used = (of_claim.f_blocks - of_claim.f_bfree) * of_claim.f_frsize;
  const std::uint64_t room = of_directory.f_bavail * of_directory.f_frsize;
  if (used <= room) return Void{};
  return refuse(Code::resource_exhausted,
                fmt::format("a copy of {} needs {} bytes, but {} has room for {}; delete claims or "
                            "snapshots, add bricks, or raise its quota",
                            source, used, place_.directory, room));
}

// --- Records ------------------------------------------------------------------------------------

Outcome<std::vector<std::string>> Store::entries(Kind kind) const {
  TRY(const std::shared_ptr<Volume> volume, connect());
  return volume->list(path_of(directory_of(kind)));
}

Outcome<std::optional<Record>> Store::read(Kind kind, const std::string& entry) const {
  TRY(const std::shared_ptr<Volume> volume, connect());
  const std::string path = entry_path(kind, entry) + "/record";
  const Outcome<std::string> text = volume->read(path);
  if (text) return decode_record(*text, path);
  if (text.error() != Code::not_found) return std::unexpected(text.error());
  // The record is written before `data` is created. Data without one is never treated as new.
  TRY(const bool has_data, volume->has_directory(data_path(kind, entry)));
  if (!has_data) return std::nullopt;
  return refuse(Code::unavailable,
                fmt::format("{} is missing, although the directory has data; check that all "
                            "bricks of volume {} are online",
                            path, place_.volume));
}

Outcome<Void> Store::create(Kind kind, const std::string& entry, const Record& record) const {
  TRY(const std::shared_ptr<Volume> volume, connect());
  TRY_VOID(volume->find_directory(place_.directory));
  TRY_VOID(volume->make_directory(path_of("deleted")));  // a deletion must need no space
  TRY_VOID(volume->make_directory(path_of(directory_of(kind))));
  TRY_VOID(volume->make_directory(entry_path(kind, entry)));
  return update(kind, entry, record);
}

Outcome<Void> Store::update(Kind kind, const std::string& entry, const Record& record) const {
  TRY(const std::shared_ptr<Volume> volume, connect());
  return volume->replace_file(entry_path(kind, entry) + "/record", encode_record(record));
}

// --- Deletion -----------------------------------------------------------------------------------

Outcome<std::shared_ptr<Volume>> Store::reset_data(Kind kind, const std::string& entry) const {
  TRY(std::shared_ptr<Volume> volume, connect());
  TRY_VOID(move_to_deleted(*volume, data_path(kind, entry), entry));
  TRY_VOID(volume->make_directory(data_path(kind, entry)));
  return volume;
}

Outcome<Void> Store::remove_data(Kind kind, const std::string& entry) const {
  TRY(const std::shared_ptr<Volume> volume, connect());
  TRY(const bool exists, volume->has_directory(data_path(kind, entry)));
  return exists ? remove_tree(*volume, entry_path(kind, entry), "data") : Void{};
}

Outcome<Void> Store::discard(Kind kind, const std::string& entry) const {
  TRY(const std::shared_ptr<Volume> volume, connect());
  return move_to_deleted(*volume, entry_path(kind, entry), entry);
}

Outcome<Void> Store::move_to_deleted(const Volume& volume, const std::string& path,
                                     const std::string& entry) const {
  TRY(const bool exists, volume.has_directory(path));
  if (!exists) return Void{};
  TRY_VOID(volume.make_directory(path_of("deleted")));
  TRY_VOID(volume.rename(
      path, fmt::format("{}/{}.{}", path_of("deleted"), entry, make_secret().substr(0, 16))));
  const std::lock_guard lock(shared_->mutex);
  shared_->has_garbage = true;
  shared_->woken.notify_all();
  return Void{};
}

Outcome<Void> Store::empty_deleted() const {
  TRY(const std::shared_ptr<Volume> volume, connect());
  TRY(const std::vector<std::string> names, volume->list(path_of("deleted")));
  Outcome<Void> outcome;
  for (const std::string& name : names)
    if (Outcome<Void> removed = remove_tree(*volume, path_of("deleted"), name); !removed)
      outcome = std::move(removed);
  return outcome;
}

void Store::wait_for_garbage(std::chrono::seconds timeout) const {
  std::unique_lock lock(shared_->mutex);
  shared_->woken.wait_for(lock, timeout, [this] { return shared_->has_garbage; });
  shared_->has_garbage = false;
}

}  // namespace ashlar::csi
