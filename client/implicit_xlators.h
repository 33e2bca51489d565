// Translators that a process adds to its graph although the volfile does not name them. GlusterFS
// reads the same volfiles, and refuses one that names a translator it does not have.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "client/arguments.h"
#include "core/graph.h"

namespace ashlar {

/// A rule that adds one translator next to an *anchor*, the topmost translator of a given type.
struct ImplicitXlator {
  enum class Place : std::uint8_t {
    above,  ///< Between the anchor and its parents.
    below,  ///< Between the anchor and its children.
  };

  std::string_view type;
  Place place = Place::above;
  std::string_view anchor_type;
  /// Returns the options of the new translator, or nothing if this graph does not need it. Volume
  /// options reach it as options of a translator that the volfile does name.
  std::optional<OptionMap> (*options)(const XlatorSpec& anchor, const GraphSpec& spec,
                                      const Arguments& arguments) = nullptr;
  /// A translator below its anchor also gets every protocol/client as a further child.
  bool talks_to_bricks = false;
  /// If set, it is logged when a brick's graph lacks the anchor.
  std::string_view lost_without_anchor;
};

/// The rules of this build, in the order in which they apply.
std::span<const ImplicitXlator> implicit_xlators();

/// Applies each rule whose anchor is in the graph and whose type is not. The new translator is
/// named like its anchor: "v-posix" gives "v-quota" for the type "features/quota". Nothing is added
/// above an anchor that protocol/server exports, as in some hand-written volfiles; that is logged.
void add_implicit_xlators(GraphSpec& spec, const Arguments& arguments,
                          std::span<const ImplicitXlator> rules = implicit_xlators());

/// Whether this protocol/client leads to the snapshot daemon instead of a brick.
inline bool leads_to_snapd(const XlatorSpec& leaf) { return leaf.name.ends_with("-snapd-client"); }

/// Returns the topmost translator of this type, or null.
const XlatorSpec* find_type(const GraphSpec& spec, std::string_view type);

}  // namespace ashlar
