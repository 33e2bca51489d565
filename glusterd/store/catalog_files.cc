// Reads and writes pool/snapshots.json and the records in pool/snapshots/.
#include "glusterd/store/catalog_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "glusterd/state/json_text.h"
#include "glusterd/state/size/state_size.h"
#include "glusterd/state/state_text.h"

namespace ashlar::glusterd {

std::string CatalogFiles::path_of(std::uint64_t number) const {
  return fmt::format("{}/snapshots/{}", directory_, number);
}

Result<SnapshotCatalog> CatalogFiles::load() {
  records_.clear();
  const std::string file = directory_ + "/snapshots.json";
  const Result<std::string> text = read_file(file);
  if (text ? text->empty() : text.error() == Errno::noent) return SnapshotCatalog{};
  if (!text) return std::unexpected(text.error());
  nlohmann::json index = cli_protocol::parse_json(*text);
  const std::vector<nlohmann::json> list = list_in(index, "list");
  if (list.empty() || !list.front().is_number()) return decode_snapshot_catalog(*text, file);
  TRY(const auto numbers, value_of_json<std::vector<std::uint64_t>>(index["list"], file));
  index.erase("list");
  TRY(SnapshotCatalog catalog, decode_snapshot_catalog(json_bytes::encode(index), file));
  std::map<std::string, QuotaLimits> latest_limits;  // by volume
  for (const std::uint64_t number : numbers) {
    TRY(const std::string content, read_file(path_of(number)));
    TRY(Snapshot snapshot, decode_snapshot(content, path_of(number)));
    // Successive snapshots mostly have the same limits, which then share their memory.
    QuotaLimits& latest = latest_limits[snapshot.origin.name];
    if (latest != snapshot.quota_limits) latest = snapshot.quota_limits;
    snapshot.quota_limits = latest;
    const Shared<Snapshot>& record = catalog.list.emplace_back(std::move(snapshot));
    records_[record->id] = {record, number};
    last_number_ = std::max(last_number_, number);
  }
  return catalog;
}

Result<Void> CatalogFiles::save(const ClusterState& state) {
  TRY_VOID(ops_.make_directory(directory_, 0700));
  Records written;
  const SnapshotCatalog& catalog = state.snapshot_catalog;
  TRY(const std::string text,
      has_large_catalog(state) ? write_records(catalog, written) : encode(catalog));
  TRY_VOID(replace_file(ops_, directory_ + "/snapshots.json", text));
  records_ = std::move(written);
  if (const Result<Void> removed = remove_unused_records(); !removed)
    log_.warning("cannot remove an outdated snapshot record: {}; retrying with the next change",
                 describe(removed.error()));
  return Void{};
}

/// Makes the files of new and changed records durable, and returns the text of snapshots.json. Its
/// `list` has numbers in place of records, so that an earlier release rejects it.
Result<std::string> CatalogFiles::write_records(const SnapshotCatalog& catalog, Records& written) {
  const std::string directory = directory_ + "/snapshots";
  if (records_.empty()) {
    TRY_VOID(ops_.make_directory(directory, 0700));
    TRY_VOID(ops_.sync_directory(directory_));
  }
  const std::uint64_t last_before = last_number_;
  std::vector<std::uint64_t> numbers;
  numbers.reserve(catalog.list.size());
  for (const Shared<Snapshot>& record : catalog.list) {
    const auto stored = records_.find(record->id);
    const bool is_stored = stored != records_.end() && stored->second.record == record;
    const std::uint64_t number = is_stored ? stored->second.number : ++last_number_;
    if (!is_stored) TRY_VOID(ops_.write_file(path_of(number), encode(*record), 0600));
    written.emplace(record->id, Stored{record, number});
    numbers.push_back(number);
  }
  if (last_number_ != last_before) TRY_VOID(ops_.sync_directory(directory));
  nlohmann::json index =
      cli_protocol::parse_json(encode(SnapshotCatalog{.list = {}, .schedules = catalog.schedules}));
  index["list"] = numbers;
  return json_bytes::encode(index);
}

Result<Void> CatalogFiles::remove_unused_records() {
  const std::string directory = directory_ + "/snapshots";
  if (!is_directory(directory)) return Void{};
  std::set<std::string> used;
  for (const auto& [id, stored] : records_) used.insert(std::to_string(stored.number));
  TRY(const std::vector<std::string> names, list_directory(directory));
  for (const std::string& name : names)
    if (!used.contains(name)) TRY_VOID(ops_.remove_file(fmt::format("{}/{}", directory, name)));
  return Void{};
}

}  // namespace ashlar::glusterd
