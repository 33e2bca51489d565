// What a rename stores on its object before it changes a name (docs/internals/distribution.md).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/inode.h"

namespace ashlar::distribute {

/// The value of the rename xattr. It stays on the file, or on each copy of the directory, until the
/// subvolumes agree that the rename has happened or that it has not. A file that is to be replaced
/// has it too, if it is on another subvolume, and so has the last copy of such a directory.
struct RenameRecord {
  struct Name {
    Gfid parent;
    std::string name;

    static Name of(const Loc& loc) { return {loc.pargfid(), loc.name}; }
    friend bool operator==(const Name&, const Name&) = default;
  };

  Gfid id;      ///< Tells this rename from another client's attempt at the same; see `set_victim`.
  Gfid gfid;    ///< The object that is renamed.
  Gfid victim;  ///< The object that it replaces; null if the new name was free.
  Name from, to;
  /// For a file, the subvolume of the commit point. That is its own, but Ashlar 0.3.0 commits
  /// on the hashed subvolume of the new name, which the record of a directory names too.
  std::string subvolume;
  /// The rename has also given the file the linkto and move xattrs, which go with the record.
  bool has_flag = false;
  /// False if a brick has refused the xattr. Only the client of the rename has the record then.
  bool is_stored = true;

  std::string encode() const;
  /// Returns nothing for a value that `encode` has not produced.
  static std::optional<RenameRecord> decode(std::string_view text);

  /// Also puts a digest of the file's size and mtime into the second half of `id`. Ashlar 0.3.0
  /// would ignore a record with another field.
  void set_victim(const Iatt& file);
  /// Whether this is the file to be replaced, and nobody has written to it since the rename began.
  bool is_unchanged_victim(const Iatt& file) const;

  /// A tool that copies xattrs may have put the record on another object.
  bool concerns(const Gfid& object) const { return object == gfid || object == victim; }
  bool has_name(const Loc& loc) const { return Name::of(loc) == from || Name::of(loc) == to; }
};

}  // namespace ashlar::distribute
