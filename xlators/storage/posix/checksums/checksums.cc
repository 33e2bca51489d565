// The cache of FileChecksums, and the directory of the checksum files.
#include "xlators/storage/posix/checksums/checksums.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <iterator>

#include "xlators/storage/posix/checksums/file_checksums.h"

namespace ashlar::posix {

/// An object that is in use stays, because it holds the file's locks. The caller destroys `evicted`
/// after it has released the mutex, since that closes descriptors.
void Checksums::evict_locked(Files::iterator file, Files& evicted) {
  if (file->use_count() > 1) return;
  const auto [begin, end] = by_gfid_.equal_range((*file)->gfid());
  by_gfid_.erase(std::find_if(begin, end, [&](const auto& one) { return one.second == file; }));
  evicted.splice(evicted.end(), files_, file);
}

std::shared_ptr<FileChecksums> Checksums::of(const Gfid& gfid, ino_t ino) {
  Files evicted;
  const std::lock_guard lock(mutex_);
  for (auto [one, end] = by_gfid_.equal_range(gfid); one != end; ++one) {
    if ((*one->second)->ino() != ino) continue;
    files_.splice(files_.begin(), files_, one->second);
    return files_.front();
  }
  // Two attempts, so that the cache shrinks again after its oldest file was in use.
  for (int attempt = 0; attempt < 2 && files_.size() >= cached_files_max; ++attempt)
    evict_locked(std::prev(files_.end()), evicted);
  files_.push_front(std::make_shared<FileChecksums>(*this, gfid, ino));
  by_gfid_.emplace(gfid, files_.begin());
  return files_.front();
}

void Checksums::remove(const Gfid& gfid) {
  if (!epochs_.is_enabled()) return;
  ::unlinkat(brick_.private_dir(), path_of(gfid).c_str(), 0);  // the scrubber removes leftovers
  damage_.remove(gfid, {}, false);
  Files evicted;
  const std::lock_guard lock(mutex_);
  if (const auto found = by_gfid_.find(gfid); found != by_gfid_.end())
    evict_locked(found->second, evicted);
}

Errno Checksums::remove_all() {
  damage_.assign({});
  unprotected_files = 0;
  Files evicted;
  {
    const std::lock_guard lock(mutex_);
    for (auto file = files_.begin(); file != files_.end();) evict_locked(file++, evicted);
  }
  const Errno removed = remove_tree(brick_.private_dir(), directory, true, {});
  return removed == Errno::noent ? Errno::ok : removed;
}

std::string Checksums::path_of(const Gfid& gfid) {
  return fmt::format("{}/{:02x}/{}", directory, gfid.bytes[0], gfid.text());
}

Errno Checksums::make_directories(const std::string& path) const {
  for (std::size_t end = path.find('/'); end != std::string::npos; end = path.find('/', end + 1))
    if (::mkdirat(brick_.private_dir(), path.substr(0, end).c_str(), 0700) != 0 && errno != EEXIST)
      return last_errno();
  return Errno::ok;
}

}  // namespace ashlar::posix
