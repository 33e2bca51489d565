// Creates, removes and lists the entries of the heal index on disk.
#include "index_store.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstdio>

#include "core/process/single_user.h"
#include "protocol/names/reserved_names.h"

namespace ashlar {
namespace {

/// storage/posix counts this much for each entry; doing the same keeps replies at the size that
/// clients expect.
constexpr std::uint64_t entry_bytes = 208;

Errno outcome_of(int result) { return result == 0 ? Errno::ok : last_errno(); }

Errno make_directory(const std::string& path) {
  // On a frozen file system mkdir blocks even if the directory exists.
  if (::access(path.c_str(), F_OK) == 0) return Errno::ok;
  const Errno made = outcome_of(::mkdir(path.c_str(), record_directory_mode()));
  return made == Errno::exist ? Errno::ok : made;
}

/// "xattrop-<token>" and the like.
bool is_base_file(IndexKind kind, std::string_view name) {
  const std::string_view directory = directory_of(kind);
  return name.size() == directory.size() + 1 + Gfid::text_length && name.starts_with(directory) &&
         name[directory.size()] == '-';
}

/// Returns null at the end, or on a failure, which sets `error`. The caller holds the directory's
/// lock.
const dirent* next_entry(DIR* dir, Errno& error) {
  errno = 0;
  const dirent* entry = ::readdir(dir);
  error = entry ? Errno::ok : last_errno();
  return entry;
}

}  // namespace

std::string_view directory_of(IndexKind kind) {
  constexpr std::array<std::string_view, index_kinds> directories = {"xattrop", "dirty",
                                                                     "entry-changes"};
  return directories[static_cast<std::size_t>(kind)];
}

std::string IndexStore::path(IndexKind kind) const {
  return base_ + '/' + std::string(directory_of(kind));
}

std::string IndexStore::path(const IndexPlace& place) const {
  std::string path = this->path(place.kind);
  if (!place.below.empty()) path += '/' + place.below;
  return path + '/' + place.name;
}

std::string IndexStore::base_file(IndexKind kind, const Gfid& token) const {
  return path(kind) + '/' + std::string(directory_of(kind)) + '-' + token.text();
}

Errno IndexStore::make(IndexKind kind) const {
  const Errno made = make_directory(base_);
  return made == Errno::ok ? make_directory(path(kind)) : made;
}

/// Creates the directories and the base file that an entry needs.
Errno IndexStore::make_base(const IndexPlace& place, const Gfid& token) const {
  Errno made = make(place.kind);
  if (made == Errno::ok && !place.below.empty())
    made = make_directory(path(place.kind) + '/' + place.below);
  if (made != Errno::ok) return made;
  const int fd = ::open(base_file(place.kind, token).c_str(),
                        O_RDONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, record_file_mode());
  if (fd < 0) return last_errno();
  ::close(fd);
  return Errno::ok;
}

Result<bool> IndexStore::add(const IndexPlace& place, const Gfid& token) const {
  const std::string from = base_file(place.kind, token), to = path(place);
  // A concurrent listing may remove an unused base file again.
  constexpr int attempts_max = 4;
  for (int tries = 0; tries < attempts_max; ++tries) {
    const Errno linked = outcome_of(::link(from.c_str(), to.c_str()));
    if (linked == Errno::ok) return true;
    if (linked == Errno::exist) return false;
    if (linked != Errno::noent) return fail(linked, {}, "cannot create the index entry " + to);
    if (const Errno made = make_base(place, token); made != Errno::ok)
      return fail(made, {}, "cannot create the index file " + from);
  }
  return fail(
      Errno::io, {},
      fmt::format("cannot create the index entry {}: its base file {} was missing in {} attempts",
                  to, from, attempts_max));
}

Errno IndexStore::remove(const IndexPlace& place) const {
  return outcome_of(::unlink(path(place).c_str()));
}

Errno IndexStore::purge(const Gfid& directory, const Gfid& aside) const {
  const IndexPlace place = IndexPlace::of(IndexKind::entry_changes, directory);
  const Errno removed = outcome_of(::rmdir(path(place).c_str()));
  if (removed == Errno::ok || removed == Errno::noent) return Errno::ok;
  const IndexPlace stale = IndexPlace::of(IndexKind::entry_changes, aside);
  return outcome_of(::rename(path(place).c_str(), path(stale).c_str()));
}

Errno IndexStore::remove_directory(const std::string& name, bool also_entries) const {
  const IndexPlace place{.kind = IndexKind::entry_changes, .name = name};
  if (also_entries) {
    Result<std::unique_ptr<IndexDirectory>> opened = open(IndexKind::entry_changes, name);
    if (!opened) return opened.error().code;
    DIR* dir = (*opened)->dir;
    Errno error = Errno::ok;
    while (const dirent* entry = next_entry(dir, error))
      if (!is_dot(entry->d_name) && ::unlinkat(::dirfd(dir), entry->d_name, 0) != 0 &&
          errno != ENOENT)
        return last_errno();
    if (error != Errno::ok) return error;
  }
  return outcome_of(::rmdir(path(place).c_str()));
}

Errno IndexStore::stat(const IndexPlace& place, struct stat& st) const {
  return outcome_of(::lstat(path(place).c_str(), &st));
}

Result<std::uint64_t> IndexStore::count(IndexKind kind) const {
  TRY(const auto directory, open(kind, {}));
  std::uint64_t count = 0;
  Errno error = Errno::ok;
  while (const dirent* entry = next_entry(directory->dir, error))
    if (!is_dot(entry->d_name) && !is_base_file(kind, entry->d_name)) ++count;
  if (error != Errno::ok) return fail(error, {}, "cannot list " + path(kind));
  return count;
}

Result<std::unique_ptr<IndexDirectory>> IndexStore::open(IndexKind kind,
                                                         const std::string& below) const {
  std::string path = this->path(kind);
  if (!below.empty()) path += '/' + below;
  if (DIR* dir = ::opendir(path.c_str())) return std::make_unique<IndexDirectory>(dir);
  const Errno code = last_errno();
  return fail(code, {}, code == Errno::noent ? std::string() : "cannot open " + path);
}

Result<IndexListing> IndexStore::list(IndexKind kind, const std::string& below,
                                      IndexDirectory& directory, std::uint64_t offset,
                                      std::uint64_t budget, const Gfid& token) const {
  std::lock_guard lock(directory.reading);
  DIR* dir = directory.dir;
  if (offset == 0)
    ::rewinddir(dir);
  else
    ::seekdir(dir, static_cast<long>(offset));
  const std::string current = std::string(directory_of(kind)) + '-' + token.text();
  IndexListing listing;
  std::uint64_t used = 0;
  Errno error = Errno::ok;
  while (const dirent* entry = next_entry(dir, error)) {
    const std::string_view name = entry->d_name;
    if (is_dot(name)) continue;
    if (below.empty() && is_base_file(kind, name)) {
      struct stat st;
      if (name != current && ::fstatat(::dirfd(dir), entry->d_name, &st, 0) == 0 &&
          st.st_nlink == 1)
        ::unlinkat(::dirfd(dir), entry->d_name, 0);  // the next listing retries
      continue;
    }
    used += entry_bytes + name.size() + 1;
    if (used > budget) return listing;
    listing.entries.push_back({.d_ino = entry->d_ino,
                               .d_off = static_cast<std::uint64_t>(entry->d_off),
                               .d_type = entry->d_type,
                               .name = std::string(name)});
  }
  if (error != Errno::ok) return fail(error, {}, "cannot list " + path(kind));
  listing.at_end = true;
  return listing;
}

}  // namespace ashlar
