// Pure, as cli/render/render.h.
#pragma once

#include <string>

#include "cli/render/xml.h"

namespace ashlar::cli {

/// The table of nodes, and while one works the time that is left and the rate; for a terminal with a bar.
std::string render_text_rebalance(const nlohmann::json& data, bool is_for_terminal);
/// From nodeCount to aggregate.
void render_xml_rebalance(XmlDocument& xml, const nlohmann::json& data);

}  // namespace ashlar::cli
