// The contents of the virtual directory .meta, which shows the state of the client as files.
// See docs/guide/troubleshooting.md.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "core/graph.h"

namespace ashlar::fuse {

class Bridge;

/// A file, directory or symbolic link of the tree. Its functions refer to the bridge and the graph,
/// so it must not outlive a request. They do not suspend.
struct MetaEntry {
  using Children = std::map<std::string, MetaEntry, std::less<>>;

  std::uint32_t mode = 0;
  std::function<std::string()> text;   ///< The content of a file, or the target of a link.
  std::function<Children()> children;  ///< Set for a directory.
  /// Set for a writable file. errors  inval: the text is not a valid value
  std::function<Result<Void>(std::string_view)> write;
};

/// Returns the entry at `path`, such as "/graphs/active"; the empty path is .meta itself. Symbolic
/// links are not followed.
std::optional<MetaEntry> find_meta_entry(const Bridge& bridge, const Graph& graph,
                                         std::string_view path);

}  // namespace ashlar::fuse
