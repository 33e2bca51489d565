// Renders the status of a rebalance or remove-brick. Pure functions, as in render.h.
#pragma once

#include <string>

#include "cli/render/document.h"

namespace ashlar::cli {

/// The table of nodes. While a node is still working, adds the remaining time and the rate, and
/// on a terminal a progress bar.
std::string render_text_rebalance(const nlohmann::json& data, bool is_for_terminal);
/// Adds the elements from <nodeCount> to <aggregate>. `parent` must have the list "node".
void render_xml_rebalance(Element& parent, const nlohmann::json& data);

}  // namespace ashlar::cli
