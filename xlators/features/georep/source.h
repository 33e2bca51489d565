// Source: an object of the primary, as it is copied to the secondary.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "xlators/features/georep/site.h"

namespace ashlar::georep {

/// False for the xattrs that describe how one volume stores the object.
bool is_copied_xattr(std::string_view name);
/// Whether the object would have other contents or permissions without this xattr.
bool is_essential_xattr(std::string_view name);

struct Xattrs {
  Dict values;
  /// False if the object has more xattrs than can be listed. `values` has the essential ones then.
  bool is_complete = true;

  /// Suspends.
  static Result<Xattrs> read(Site& site, const Iatt& object);
};

/// It stays usable if the object is removed meanwhile. A file that applications replace more often
/// than it can be copied therefore still arrives.
struct Source {
  Iatt stat;
  Xattrs xattrs = {};
  std::string link_target = {};
  FdPtr file = {};  ///< Of a regular file.

  /// Returns nothing if the object is gone. Suspends.
  /// errors  also if the reachable bricks do not have the file's current data
  static Result<std::optional<Source>> open(Site& primary, const Iatt& stat);
};

}  // namespace ashlar::georep
