// The screen of `gluster health`.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

namespace ashlar::cli {

/// `report` is described in docs/reference/health-report.md. With `is_detailed`, it lists every
/// problem of a group, and the silenced ones. Throws BadReply.
std::string render_text_health(const nlohmann::json& report, bool has_colors, bool is_detailed);

}  // namespace ashlar::cli
