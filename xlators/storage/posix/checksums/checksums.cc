// The cache of FileChecksums, and the directory of the checksum files.
#include "xlators/storage/posix/checksums/checksums.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <iterator>

#include "xlators/storage/posix/checksums/file_checksums.h"

namespace ashlar::posix {

/// While the brick runs, this finds no changes, because they are erased at its start.
Errno Checksums::enable(std::uint32_t new_generation) {
  const Result<std::vector<IntendedChange>> changes = running_changes_.open(brick_);
  if (!changes) {
    log_.warning("cannot read {}/.glusterfs/indices/data-changes: {}; check the disk",
                 brick_.path(), describe(changes.error()));
    if (const Errno emptied = running_changes_.replace(brick_); emptied != Errno::ok)
      return emptied;
  }
  const Result<bool> was_killed =
      epochs_.enable(new_generation, brick_.cache_epoch(), changes.has_value());
  if (!was_killed) return was_killed.error().code;
  if (*was_killed)
    for (const IntendedChange& change : *changes) complete(change);
  if (const Errno erased = running_changes_.erase_leftovers(); erased != Errno::ok)
    log_.warning("cannot write {}/.glusterfs/indices/data-changes: {}; check the disk",
                 brick_.path(), describe(erased));
  return Errno::ok;
}

/// The file may have been deleted while it was open, or be gone.
void Checksums::complete(const IntendedChange& change) {
  const Gfid& gfid = change.header.gfid;
  for (const Node& node : {brick_.handle(gfid), brick_.unlinked(gfid)}) {
    struct stat st{};
    const Errno found = node.stat(st);
    if (found == Errno::noent || (found == Errno::ok && st.st_ino != change.header.ino)) continue;
    const std::shared_ptr<FileChecksums> file = of(gfid, change.header.ino);
    const Errno completed = found == Errno::ok ? file->complete(node, change) : found;
    if (completed != Errno::ok) file->doubt_after(node, completed);
    return;
  }
}

/// An object that is in use stays, because it holds the file's locks. The caller destroys `evicted`
/// after it has released the mutex, since that closes descriptors.
void Checksums::evict_locked(Files::iterator file, Files& evicted) {
  if (file->use_count() > 1) return;
  const auto [begin, end] = by_gfid_.equal_range((*file)->gfid());
  by_gfid_.erase(std::find_if(begin, end, [&](const auto& one) { return one.second == file; }));
  evicted.splice(evicted.end(), files_, file);
}

std::shared_ptr<FileChecksums> Checksums::find_locked(const Gfid& gfid, ino_t ino) {
  for (auto [one, end] = by_gfid_.equal_range(gfid); one != end; ++one) {
    if ((*one->second)->ino() != ino) continue;
    files_.splice(files_.begin(), files_, one->second);
    return files_.front();
  }
  return nullptr;
}

std::shared_ptr<FileChecksums> Checksums::of(const Gfid& gfid, ino_t ino) {
  Files evicted;
  const std::lock_guard lock(mutex_);
  if (auto cached = find_locked(gfid, ino)) return cached;
  // Two attempts, so that the cache shrinks again after its oldest file was in use.
  for (int attempt = 0; attempt < 2 && files_.size() >= cached_files_max; ++attempt)
    evict_locked(std::prev(files_.end()), evicted);
  files_.push_front(std::make_shared<FileChecksums>(*this, gfid, ino));
  by_gfid_.emplace(gfid, files_.begin());
  return files_.front();
}

/// A file that is merely looked up does not enter the cache, and its checksum file stays closed.
Errno Checksums::check_length(const Gfid& gfid, const Node& node, struct stat& st) {
  if (!epochs_.is_enabled() || !S_ISREG(st.st_mode)) return Errno::ok;
  const auto size = static_cast<std::uint64_t>(st.st_size);
  std::unique_lock lock(mutex_);
  const std::shared_ptr<FileChecksums> cached = find_locked(gfid, st.st_ino);
  lock.unlock();
  if (cached && cached->is_known_to_have(size)) return Errno::ok;
  const Result<bool> is_right = FileChecksums::xattr_allows(*this, node, size);
  if (is_right.value_or(false)) return Errno::ok;
  Node opened = node.borrow();
  struct stat now{};
  Errno found = is_right ? opened.open_for_xattrs() : is_right.error().code;
  if (found == Errno::ok) found = opened.stat(now);
  // The name may be gone by now, or lead to another file.
  if (found != Errno::ok || now.st_ino != st.st_ino)
    return is_storage_error(found) ? found : Errno::ok;
  const Errno restored = of(gfid, st.st_ino)->restore_length(opened, now);
  st.st_size = now.st_size;
  st.st_blocks = now.st_blocks;
  return restored;
}

void Checksums::report_nameless(const Gfid& gfid) {
  if (!damage_.add(gfid, bitrot::name_block, BlockFault::corrupt)) return;
  on_corrupt(gfid);
  log_.error(
      "<gfid:{}> has lost its name on {}; \"gluster volume bitrot VOLNAME scrub status\" lists it "
      "until it is repaired",
      gfid.text(), brick_.path());
}

void Checksums::recheck_name(const Gfid& gfid) {
  struct stat st{};
  if (!damage_.find(gfid, bitrot::name_block).empty() &&
      brick_.handle(gfid).stat(st) == Errno::ok && st.st_nlink > 1)
    damage_.remove(gfid, bitrot::name_block, true);
}

void Checksums::remove(const Gfid& gfid) {
  if (!epochs_.is_enabled()) return;
  ::unlinkat(brick_.private_dir(), path_of(gfid).c_str(), 0);  // the scrubber removes leftovers
  damage_.remove(gfid, {}, false);
  unconfirmed_.remove(gfid, {}, false);
  Files evicted;
  const std::lock_guard lock(mutex_);
  if (const auto found = by_gfid_.find(gfid); found != by_gfid_.end())
    evict_locked(found->second, evicted);
}

Checksums::Reservation::Reservation(Checksums& checksums, const Gfid& gfid)
    : checksums_(checksums), gfid_(gfid) {
  const std::lock_guard lock(checksums_.mutex_);
  checksums_.reserved_.push_back(gfid_);
}

Checksums::Reservation::~Reservation() {
  const std::lock_guard lock(checksums_.mutex_);
  checksums_.reserved_.erase(std::ranges::find(checksums_.reserved_, gfid_));
}

bool Checksums::is_reserved(const Gfid& gfid) {
  const std::lock_guard lock(mutex_);
  return std::ranges::find(reserved_, gfid) != reserved_.end();
}

Errno Checksums::remove_all() {
  damage_.assign({});
  unconfirmed_.assign({});
  unprotected_files = 0;
  Files evicted;
  {
    const std::lock_guard lock(mutex_);
    for (auto file = files_.begin(); file != files_.end();) evict_locked(file++, evicted);
  }
  return ignore_error(Errno::noent, remove_tree(brick_.private_dir(), directory, true, {}));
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
