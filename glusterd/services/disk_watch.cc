// Queries brick disks in the background, with at most one request per disk.
#include "glusterd/services/disk_watch.h"

#include <algorithm>

#include "core/files.h"
#include "core/gfid.h"
#include "protocol/recovery/record.h"

namespace ashlar::glusterd {

bool is_unverified_brick(const std::string& brick_path) {
  const std::string file = brick_path + "/.glusterfs/indices/" + RecoveryRecord::file_name;
  const std::optional<RecoveryRecord> record = read_recovery_record(AT_FDCWD, file.c_str());
  return record && record->is_unverified;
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
      const std::string& path = query.path;
      if (query.probe())
        disk->facts = offload([&] {
          const std::uint64_t least = query.is_redundant && is_unverified_brick(path) ? 1 : 0;
          return DiskFacts{.space = file_system_of(path),
                           .heals_pending = std::max(count_pending_heals(path), least)};
        });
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
