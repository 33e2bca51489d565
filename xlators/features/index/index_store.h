// The heal index on disk. See docs/internals/on-disk-format.md.
#pragma once

#include <dirent.h>
#include <sys/stat.h>

#include <array>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "core/fops.h"

namespace ashlar {

/// The lists of work for heal. Each is a directory below index-base.
enum class IndexKind : std::uint8_t { pending, dirty, entry_changes };
inline constexpr std::size_t index_kinds = 3;
/// Name of its directory.
std::string_view directory_of(IndexKind kind);

/// The location of an index entry: `name` in the directory of `kind`. For entry_changes, `below`
/// may name a subdirectory of it.
struct IndexPlace {
  IndexKind kind = IndexKind::pending;
  std::string below;
  std::string name;

  static IndexPlace of(IndexKind kind, const Gfid& gfid) { return {kind, {}, gfid.text()}; }
  /// A name that changed in the directory of that gfid.
  static IndexPlace of_change(const Gfid& directory, std::string_view name) {
    return {IndexKind::entry_changes, directory.text(), std::string(name)};
  }
};

/// An index directory that is open for listing. Any thread.
struct IndexDirectory {
  explicit IndexDirectory(DIR* opened) : dir(opened) {}
  ~IndexDirectory() { ::closedir(dir); }
  IndexDirectory(const IndexDirectory&) = delete;
  IndexDirectory& operator=(const IndexDirectory&) = delete;
  DIR* const dir;
  std::mutex reading;
};

struct IndexListing {
  std::vector<DirEntry> entries;
  bool at_end = false;
};

/// The index on disk. Entries are hard links to an empty base file of their kind, named after a
/// token that each start of the brick draws anew. Everything blocks; any thread.
class IndexStore {
 public:
  explicit IndexStore(std::string base) : base_(std::move(base)) {}
  const std::string& base() const { return base_; }

  /// Makes the directory of a kind, and index-base, where they are missing.
  Errno make(IndexKind kind) const;
  /// True when the entry is new. `token` names the base file, which is made when it is missing.
  /// errors  mlink: the base file has as many links as it can; draw another token
  /// cost    1 syscall in the common case
  Result<bool> add(const IndexPlace& place, const Gfid& token) const;
  /// cost  1 syscall
  Errno remove(const IndexPlace& place) const;
  /// Drops the changed names of a directory. A non-empty list is renamed to `aside` instead.
  Errno purge(const Gfid& directory, const Gfid& aside) const;
  /// Removes a subdirectory of entry_changes and, with `also_entries`, its content.
  Errno remove_directory(const std::string& name, bool also_entries) const;
  Errno stat(const IndexPlace& place, struct stat& st) const;
  /// Entries of a kind, base files not counted.
  Result<std::uint64_t> count(IndexKind kind) const;

  /// `below` as in IndexPlace.
  Result<std::unique_ptr<IndexDirectory>> open(IndexKind kind, const std::string& below) const;
  /// Lists from the position `offset` on, at most `budget` bytes as replies count them. Removes
  /// unused base files, except that of the current `token`.
  Result<IndexListing> list(IndexKind kind, const std::string& below, IndexDirectory& directory,
                            std::uint64_t offset, std::uint64_t budget, const Gfid& token) const;

 private:
  std::string path(IndexKind kind) const;
  std::string path(const IndexPlace& place) const;
  std::string base_file(IndexKind kind, const Gfid& token) const;
  Errno make_base(const IndexPlace& place, const Gfid& token) const;

  const std::string base_;
};

}  // namespace ashlar
