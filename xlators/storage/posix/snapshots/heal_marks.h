// Prepares the heal counters of a copied object, and the heal index of the copy.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/dict.h"
#include "xlators/storage/posix/backend/backend.h"

/// Any thread.#include "xlators/storage/posix/backend/file_copy.h"

namespace ashlar::posix {

/// What the brick would record about an object if the clients that have locked it died.
struct HealMarks {
  std::map<std::string, std::string> operands;  ///< Of an xattrop.
  std::set<std::string> changed_names;

  /// Adds a request of capture::mark_ipc. A counter that is marked twice rises once.
  void add(const Dict& request);
};

/// Applies `marks` to the object's xattrs, and lists the object in the index of `copy` if it then
/// needs heal. Blocks.
Errno prepare_heal(const Brick& source, const Brick& copy, const Gfid& gfid, bool is_directory,
                   const HealMarks& marks, XattrList& xattrs);

}  // namespace ashlar::posix
