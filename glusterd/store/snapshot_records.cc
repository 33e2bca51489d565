// Reads snaps/SNAPSHOT/info, and the volume definition in the directory beside it.
#include "glusterd/store/snapshot_records.h"

#include <fmt/format.h>

#include <algorithm>

#include "glusterd/state/key_values.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::glusterd {
namespace {

std::string value_or_empty(const KeyValues& pairs, std::string_view key) {
  const std::string* value = find_value(pairs, key);
  return value == nullptr ? "" : *value;
}

Result<Void> read_snapshot_volume(const std::string& directory, SnapshotRecord& record) {
  TRY(const KeyValues info, read_key_values(directory + "/info"));
  record.volume = value_or_empty(info, "parent_volname");
  TRY(const std::vector<std::string> bricks, list_directory(directory + "/bricks"));
  for (const std::string& name : bricks) {
    TRY(const KeyValues brick, read_key_values(fmt::format("{}/bricks/{}", directory, name)));
    if (const std::string device = value_or_empty(brick, "device_path"); !device.empty())
      record.devices.push_back(fmt::format("{}:{}", value_or_empty(brick, "hostname"), device));
  }
  return Void{};
}

}  // namespace

// GlusterFS leaves files out if it stops while taking a snapshot, so a missing file reads as empty.
Result<std::vector<SnapshotRecord>> read_snapshot_records(const std::string& working_directory) {
  std::vector<SnapshotRecord> records;
  TRY(const std::vector<std::string> names, list_directory(working_directory + "/snaps"));
  for (const std::string& name : names) {
    const std::string directory = fmt::format("{}/snaps/{}", working_directory, name);
    if (!is_directory(directory)) continue;
    TRY(const KeyValues info, read_key_values(directory + "/info"));
    SnapshotRecord record;
    record.name = name;
    record.id = value_or_empty(info, "snap-id");
    record.description = value_or_empty(info, "desc");
    const std::uint64_t unknown = 0;
    TRY(record.created_s,
        number_value(info, "time-stamp", directory + "/info", UINT32_MAX, &unknown));
    TRY(const std::vector<std::string> inside, list_directory(directory));
    for (const std::string& volume : inside) {
      const std::string below = fmt::format("{}/{}", directory, volume);
      if (!record.volume.empty() || !is_directory(below)) continue;
      record.snapshot_volume = volume;
      TRY_VOID(read_snapshot_volume(below, record));
    }
    if (!record.volume.empty()) records.push_back(std::move(record));
  }
  std::ranges::stable_sort(records, {}, &SnapshotRecord::created_s);
  return records;
}

}  // namespace ashlar::glusterd
