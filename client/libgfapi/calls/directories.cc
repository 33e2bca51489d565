// The calls that read directories: readdir and its variants, telldir and seekdir.
#include "client/libgfapi/calls/directories.h"

#include <cstring>
#include <utility>

#include "client/libgfapi/calls/attributes.h"

namespace ashlar::gfapi {
namespace {

/// The size of one READDIRP request, in bytes of entries as the bricks count them.
constexpr std::uint32_t page_bytes = 128 * 1024;

/// Replaces the fd, which is still unread, with that of the listing that it continues.
void resume_listing(Request& request, glfs_fd& directory) {
  Listing& listing = directory.listing;
  Volume& volume = request.volume();
  const Gfid gfid = directory.fd->gfid();
  if (listing.position == 0 || volume.locks_of(gfid)) return;
  auto paused = volume.paused_listings.take(gfid, listing.position);
  if (!paused) return;
  listing.offsets = paused->offsets;
  if (paused->fd && paused->fd->inode() == directory.fd->inode()) directory.fd = paused->fd;
}

/// Always uses READDIRP: with READDIR a brick reports the inode numbers of its own file system.
Result<Void> read_page(glfs_fd& directory) {
  Listing& listing = directory.listing;
  auto page = directory.instance->serve([&](Request& request) -> Result<Readdirp::Reply> {
    TRY_VOID(request.use(directory));
    if (!directory.is_dir) return fail(Errno::notdir);
    if (directory.flags & O_PATH) return fail(Errno::badf);
    if (!std::exchange(listing.has_read, true)) resume_listing(request, directory);
    TRY(const FdPtr fd, request.use(directory));
    Readdirp read{.fd = fd, .offset = listing.position, .size = page_bytes};
    return listing.offsets.read(request.graph(), read, [&] { return request.send(read); });
  });
  if (!page) return std::unexpected(page.error());
  listing.entries = std::move(page->entries);
  listing.next = 0;
  return Void{};
}

/// Looks up an entry that was listed without attributes.
/// errors  noent: the entry has been removed
Result<Iatt> attributes_of_entry(glfs_fd& directory, const std::string& name) {
  return directory.instance->serve([&](Request& request) -> Result<Iatt> {
    TRY(const FdPtr fd, request.use(directory));
    Lookup look{.loc = name == "." ? Loc::of(fd->inode()) : Loc::of(fd->inode(), name)};
    TRY(const Lookup::Reply found, request.send(look));
    return found.stat;
  });
}

}  // namespace

Result<std::optional<DirEntry>> next_entry(glfs_fd& directory, bool needs_attributes) {
  Listing& listing = directory.listing;
  const std::lock_guard lock(listing.mutex);
  listing.is_unfinished = false;
  for (;;) {
    if (listing.next == listing.entries.size()) {
      TRY_VOID(read_page(directory));
      if (listing.entries.empty()) return std::nullopt;
    }
    DirEntry entry = std::move(listing.entries[listing.next++]);
    listing.previous = std::exchange(listing.position, entry.d_off);
    if (needs_attributes && !entry.stat.is_valid() && entry.name != "..") {
      const Result<Iatt> stat = attributes_of_entry(directory, entry.name);
      if (!stat && (stat.error() == Errno::noent || stat.error() == Errno::stale)) continue;
      if (!stat) return std::unexpected(stat.error());
      entry.stat = *stat;
    }
    listing.is_unfinished = true;
    return entry;
  }
}

void fill(const DirEntry& entry, dirent& out) {
  out.d_ino = entry.d_ino != 0 ? entry.d_ino : entry.stat.ino;
  out.d_off = static_cast<off_t>(entry.d_off);
  out.d_reclen = 0;
  out.d_type =
      static_cast<unsigned char>(entry.d_type != 0 ? entry.d_type : IFTODT(entry.stat.mode));
  const std::size_t length = std::min(entry.name.size(), sizeof out.d_name - 1);
  std::memcpy(out.d_name, entry.name.data(), length);
  out.d_name[length] = '\0';
}

namespace {

/// Implements the reentrant forms. At the end of the directory it returns 0 and a null `*result`.
int read_entry(glfs_fd_t* fd, struct stat* stat, struct dirent* out, struct dirent** result) {
  const FileUse directory(fd);
  if (!directory) return failed(EBADF);
  if (!result) return failed(EINVAL);
  *result = nullptr;
  const auto entry = next_entry(*directory, stat != nullptr);
  if (!entry) return failed(entry.error());
  errno = 0;
  if (!*entry) return 0;
  if (!out) out = &directory->listing.last;
  fill(**entry, *out);
  if (stat) {
    *stat = stat_for_caller(directory->instance->volume_name(), (*entry)->stat);
    // ".." comes without attributes.
    if (stat->st_mode == 0) stat->st_mode = DTTOIF(out->d_type);
    if (stat->st_ino == 0) stat->st_ino = out->d_ino;
  }
  *result = out;
  return 0;
}

}  // namespace
}  // namespace ashlar::gfapi

using namespace ashlar;
using namespace ashlar::gfapi;

extern "C" {

int glfs_readdir_r(glfs_fd_t* fd, struct dirent* dirent, struct dirent** result) noexcept {
  return read_entry(fd, nullptr, dirent, result);
}
int glfs_readdirplus_r(glfs_fd_t* fd, struct stat* stat, struct dirent* dirent,
                       struct dirent** result) noexcept {
  return read_entry(fd, stat, dirent, result);
}
struct dirent* glfs_readdir(glfs_fd_t* fd) noexcept { return glfs_readdirplus(fd, nullptr); }
struct dirent* glfs_readdirplus(glfs_fd_t* fd, struct stat* stat) noexcept {
  struct dirent* result = nullptr;
  return read_entry(fd, stat, nullptr, &result) == 0 ? result : nullptr;
}

long glfs_telldir(glfs_fd_t* fd) noexcept {
  const FileUse directory(fd);
  if (!directory) return failed(EBADF);
  const std::lock_guard lock(directory->listing.mutex);
  return static_cast<long>(directory->listing.position);
}

void glfs_seekdir(glfs_fd_t* fd, long offset) noexcept {
  const FileUse directory(fd);
  if (!directory) {
    errno = EBADF;
    return;
  }
  Listing& listing = directory->listing;
  const std::lock_guard lock(listing.mutex);
  if (listing.position == static_cast<std::uint64_t>(offset)) return;
  listing.position = static_cast<std::uint64_t>(offset);
  listing.is_unfinished = false;
  listing.entries.clear();
  listing.next = 0;
}

}  // extern "C"
