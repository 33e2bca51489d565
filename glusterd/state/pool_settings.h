// PoolSettings: the replicated configuration that has no place in GlusterFS's files, and the
// commands that change it.
//
// The member names are JSON field names in journals and in pool/settings.json. Do not rename them.
#pragma once

#include <map>
#include <string>

#include "core/gfid.h"

namespace ashlar::glusterd {

struct NodeSettings {
  std::string rack = {};  ///< Empty if the node has no such label.
  std::string zone = {};

  friend bool operator==(const NodeSettings&, const NodeSettings&) = default;
};

struct PoolSettings {
  std::map<std::string, NodeSettings> nodes;  ///< By UUID.

  /// The defaults for a node that has no entry.
  NodeSettings of_node(const Gfid& node) const {
    const auto found = nodes.find(node.text());
    return found == nodes.end() ? NodeSettings{} : found->second;
  }
  friend bool operator==(const PoolSettings&, const PoolSettings&) = default;
};

/// labels  values by "rack" or "zone"; an empty value removes the label
struct LabelNode {
  Gfid node;
  std::map<std::string, std::string> labels;
};

}  // namespace ashlar::glusterd
