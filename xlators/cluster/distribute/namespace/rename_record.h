// What a rename stores on its object before it changes a name (docs/internals/distribution.md).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/inode.h"

namespace ashlar::distribute {

/// The value of the rename xattr. It stays on the file, or on each copy of the directory, until the
/// subvolumes agree that the rename has happened or that it has not.
struct RenameRecord {
  struct Name {
    Gfid parent;
    std::string name;

    static Name of(const Loc& loc) { return {loc.pargfid(), loc.name}; }
    friend bool operator==(const Name&, const Name&) = default;
  };

  Gfid id;      ///< Random. It tells this rename from another client's attempt at the same.
  Gfid gfid;    ///< The object that is renamed.
  Gfid victim;  ///< The object that it replaces; null if the new name was free.
  Name from, to;
  std::string hashed;  ///< The name of the new name's hashed subvolume when the rename began.
  /// The rename has also given the file the linkto and move xattrs, which go with the record.
  bool has_flag = false;
  /// False if a brick has refused the xattr. Only the client of the rename has the record then.
  bool is_stored = true;

  std::string encode() const;
  /// Returns nothing for a value that `encode` has not produced.
  static std::optional<RenameRecord> decode(std::string_view text);

  bool has_name(const Loc& loc) const { return Name::of(loc) == from || Name::of(loc) == to; }
};

}  // namespace ashlar::distribute
