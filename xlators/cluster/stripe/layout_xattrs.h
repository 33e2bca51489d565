// The xattrs that record a striped file's layout.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/dict.h"
#include "xlators/cluster/stripe/layout.h"

namespace ashlar::stripe {

/// Each piece stores its file's layout in `trusted.NAME.stripe-size` and three more xattrs. NAME is
/// the translator's name at the time the file was created. Stripes are numbered by their position
/// in the volume, so the name changes when an earlier stripe is removed. See
/// docs/internals/striping.md.
class LayoutXattrs {
 public:
  explicit LayoutXattrs(const std::string& xlator_name)
      : prefixes_{"trusted." + xlator_name + "."} {}

  /// True for a layout xattr under any translator name.
  static bool is_one(std::string_view xattr);
  static void drop_from(Dict& dict);

  /// Returns `xdata` plus the layout xattrs with which a child creates its piece.
  Dict with_layout(const Dict& xdata, const Layout& layout, std::size_t child) const;
  /// Makes a lookup return the layout xattrs, under the current name and all known former names.
  void ask(Dict& xdata) const;
  /// Returns nothing if `xattrs` has no valid layout under a known name.
  std::optional<Layout> read(const Dict& xattrs) const;
  /// Records the former translator names that occur in a piece's complete list of xattrs.
  void learn_names(const Dict& xattrs);

 private:
  std::vector<std::string> prefixes_;  ///< The current one first.
};

}  // namespace ashlar::stripe
