#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/dict.h"
#include "xlators/cluster/stripe/layout.h"

namespace ashlar::stripe {

/// The xattrs in which each piece has its file's layout: `trusted.NAME.stripe-size` and three more. NAME is what the translator was called
/// when the file was made. Stripes are numbered by their place in the volume, so they get other names when one before them is removed.
/// source  `spec/cluster.md` §6
class LayoutXattrs {
 public:
  explicit LayoutXattrs(const std::string& xlator_name)
      : prefixes_{"trusted." + xlator_name + "."} {}

  /// Under whatever name.
  static bool is_one(std::string_view xattr);
  static void drop_from(Dict& dict);

  /// What makes a new piece.
  Dict with_layout(const Dict& xdata, const Layout& layout, std::size_t child) const;
  /// Makes a lookup tell them, under the translator's name and the former ones that were met.
  void ask(Dict& xdata) const;
  /// Nothing: `xattrs` has none by these names, or they are damaged.
  std::optional<Layout> read(const Dict& xattrs) const;
  /// Notes the former names that are in a list of all xattrs of a piece.
  void learn_names(const Dict& xattrs);

 private:
  std::vector<std::string> prefixes_;  ///< Today's first.
};

}  // namespace ashlar::stripe
