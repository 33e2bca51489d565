// Queries brick disks in the background, with at most one request per disk.
#include "glusterd/services/disk_watch.h"

#include <algorithm>

#include "core/gfid.h"
#include "core/storage/files.h"
#include "core/storage/mount_identity.h"
#include "protocol/brick/handle_walk.h"
#include "protocol/recovery/record.h"

namespace ashlar::glusterd {
namespace {

std::optional<RecoveryRecord> recovery_record_of(const std::string& brick_path) {
  const std::string file = brick_path + "/.glusterfs/indices/" + RecoveryRecord::file_name;
  const Result<BrickXattrs> xattrs = BrickXattrs::of_root(brick_path);
  if (!xattrs && xattrs.error() == Errno::noent) return std::nullopt;
  if (!xattrs) return RecoveryRecord{.is_unverified = true};  // like a record that cannot be read
  return read_recovery_record(*xattrs, AT_FDCWD, file.c_str());
}

DiskFacts read_disk_facts(const DiskWatch::Query& query) {
  DiskFacts facts{.space = file_system_of(query.path),
                  .heals_pending = count_pending_heals(query.path)};
  const auto record = query.is_redundant ? recovery_record_of(query.path) : std::nullopt;
  if (!record || !record->is_unverified) return facts;
  facts.heals_pending = std::max<std::uint64_t>(facts.heals_pending, 1);
  facts.is_unverified = true;
  facts.compared_permille = std::uint64_t{record->compared} * 1000 / HandleWalk::positions;
  facts.comparison_left_s = record->seconds_left;
  return facts;
}

}  // namespace

bool is_unverified_brick(const std::string& brick_path, bool is_down) {
  const std::optional<RecoveryRecord> record = recovery_record_of(brick_path);
  if (!record) return false;
  return record->is_unverified ||
         (is_down && record->has_lost_cache(mount_identity(brick_path + "/.glusterfs/indices")));
}

std::uint64_t count_pending_heals(const std::string& brick_path) {
  // The index contains links named by gfid and a base file (docs/internals/on-disk-format.md).
  const std::string index = brick_path + "/.glusterfs/indices/xattrop";
  const OpenDir directory = open_dir_stream(index.c_str());
  std::uint64_t count = 0;
  while (directory != nullptr && count < heals_counted_max) {
    const dirent* entry = ::readdir(directory.get());
    if (entry == nullptr) break;
    if (Gfid::parse(entry->d_name)) ++count;
  }
  return count;
}

std::vector<std::optional<DiskFacts>> DiskWatch::collect(const std::vector<Query>& queries,
                                                         Nanos timeout) {
  std::erase_if(disks_, [&](const auto& entry) {
    return !entry.second->is_asked &&
           std::ranges::find(queries, entry.first, &Query::path) == queries.end();
  });
  std::vector<std::shared_ptr<Disk>> asked;
  for (const Query& query : queries) {
    std::shared_ptr<Disk>& disk = disks_[query.path];
    if (disk == nullptr) disk = std::make_shared<Disk>();
    asked.push_back(disk);
    if (disk->is_asked) continue;
    disk->is_asked = true;
    disk->facts.reset();
    nursery_.spawn([this, disk, query] {
      if (query.probe()) disk->facts = offload([&] { return read_disk_facts(query); });
      disk->is_asked = false;
      answered_.notify_all();
    });
  }
  const auto is_answered = [](const auto& disk) { return !disk->is_asked; };
  answered_.wait_until([&] { return std::ranges::all_of(asked, is_answered); },
                       lane_.now() + timeout);
  std::vector<std::optional<DiskFacts>> facts;
  for (const auto& disk : asked) facts.push_back(disk->facts);
  return facts;
}

}  // namespace ashlar::glusterd
