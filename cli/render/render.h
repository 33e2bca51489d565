// Renders the larger replies as text and as documents. The functions have no side effects.
//
// A render_xml function returns the body of the document, which --json prints too.
// All throw BadReply when the reply lacks a promised field.
#pragma once

#include <string>
#include <string_view>

#include "cli/render/document.h"
#include "cli/server.h"

namespace ashlar::cli {

std::string render_text_volume_info(const nlohmann::json& data);
/// Also renders a refusal, as a document without volumes.
Element render_xml_volume_info(const Reply& reply);

/// Text for both streams: volumes that are not started are reported on standard error.
struct StatusText {
  std::string out;
  std::string err;
};
StatusText render_text_volume_status(const nlohmann::json& data, std::string_view what,
                                     std::string_view process);
Element render_xml_volume_status(const Reply& reply, std::string_view what,
                                 std::string_view process);

/// The per-brick details behind `volume status V mem|inode|fd|callpool|clients`.
std::string render_text_node_details(const nlohmann::json& node, std::string_view what);

std::string render_text_profile(const nlohmann::json& data, bool nfs);
Element render_xml_profile(const Request& request, const Reply& reply);
std::string render_text_top(const nlohmann::json& data, const nlohmann::json& args);
Element render_xml_top(const Reply& reply, const nlohmann::json& args);

/// Bytes in the largest binary unit that leaves at least one, with one decimal ("11.8GB").
std::string human_size(double bytes);

/// The names of GlusterFS's codes for volume types and states; empty for an unused code.
std::string_view volume_type_name(std::int64_t code);
std::string_view volume_status_name(std::int64_t code);

/// "Brick", "Self-heal Daemon" … for a node's kind (`docs/internals/cli-protocol.md`).
std::string_view process_name(std::string_view kind);

/// `volume heal … info [FORM]`; `form` is "", "summary" or "split-brain".
std::string render_text_heal_info(const nlohmann::json& data, std::string_view form);
/// Returns the whole document, because GlusterFS puts the body before opRet here.
Element render_xml_heal_info(const Reply& reply, std::string_view form);
/// A line for each brick that has more entries than its list shows.
std::string render_heal_omissions(const nlohmann::json& data, std::string_view form);
std::string render_text_heal_progress(const nlohmann::json& data);
Element render_xml_heal_progress(const Reply& reply);

}  // namespace ashlar::cli
