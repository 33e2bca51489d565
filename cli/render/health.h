// The screen of `gluster health`.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

namespace ashlar::cli {

/// `report` is described in docs/reference/health-report.md. Throws BadReply.
std::string render_text_health(const nlohmann::json& report, bool has_colors);

}  // namespace ashlar::cli
