// Checks single arguments of commands. The refusals use GlusterFS's wording, which scripts match.
#include "cli/commands/arguments.h"

#include <arpa/inet.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <set>

#include "cli/shell/session.h"
#include "core/text/text_parts.h"

namespace ashlar::cli {
namespace {

constexpr std::array<std::string_view, 13> reserved_volume_names = {"volume",
                                                                    "type",
                                                                    "subvolumes",
                                                                    "option",
                                                                    "end-volume",
                                                                    "all",
                                                                    "volume_not_in_ring",
                                                                    "description",
                                                                    "force",
                                                                    "snap-max-hard-limit",
                                                                    "snap-max-soft-limit",
                                                                    "auto-delete",
                                                                    "activate-on-create"};
constexpr std::size_t volume_name_bytes_max = 255;
constexpr std::size_t host_name_bytes_max = 255;

bool is_name_character(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '-' || c == '_';
}

bool is_host_label(std::string_view label) {
  if (label.empty() || label.front() == '-' || label.back() == '-') return false;
  return std::ranges::all_of(label,
                             [](unsigned char c) { return std::isalnum(c) != 0 || c == '-'; });
}

bool is_loopback_name(std::string_view host) {
  return host == "localhost" || host == "127.0.0.1" || host.starts_with("0.");
}

std::string squeeze_slashes(std::string_view path) {
  std::string squeezed;
  for (const char c : path)
    if (c != '/' || squeezed.empty() || squeezed.back() != '/') squeezed.push_back(c);
  if (squeezed.size() > 1 && squeezed.back() == '/') squeezed.pop_back();
  return squeezed;
}

}  // namespace

std::optional<std::int64_t> parse_count(std::string_view word, std::int64_t max) {
  std::int64_t value = 0;
  if (!parse_whole(word, value) || value < 0 || value > max) return std::nullopt;
  return value;
}

std::expected<void, Refusal> check_new_volume_name(std::string_view name) {
  if (name.empty() || name.front() == '-' || name.find('/') != std::string_view::npos)
    return std::unexpected(Refusal::usage());
  if (std::ranges::find(reserved_volume_names, name) != reserved_volume_names.end() ||
      name == "help")
    return std::unexpected(
        Refusal::usage(fmt::format("\"{}\" cannot be the name of a volume.", name)));
  if (name.size() > volume_name_bytes_max)
    return std::unexpected(
        Refusal::usage(fmt::format("Volume name exceeds {} characters.", volume_name_bytes_max)));
  const auto bad = std::ranges::find_if_not(name, is_name_character);
  if (bad != name.end())
    return std::unexpected(Refusal::usage(
        fmt::format("Volume name should not contain \"{}\" character.\n"
                    "Volume names can onlycontain alphanumeric, '-' and '_' characters.",
                    *bad)));
  return {};
}

std::optional<std::string> parse_brick(std::string_view word) {
  const std::size_t colon = word.rfind(":/");
  if (colon == std::string_view::npos || colon == 0) return std::nullopt;
  return fmt::format("{}:{}", word.substr(0, colon), squeeze_slashes(word.substr(colon + 1)));
}

std::expected<std::string, Refusal> require_brick(std::string_view word, BrickUse use) {
  std::optional<std::string> brick = parse_brick(word);
  if (brick) return *std::move(brick);
  return std::unexpected(
      Refusal::usage(fmt::format("{} brick type: {}, use <HOSTNAME>:<export-dir-abs-path>",
                                 use == BrickUse::create ? "Wrong" : "wrong", word)));
}

std::expected<std::vector<std::string>, Refusal> parse_new_bricks(Session& session, Args words) {
  std::vector<std::string> bricks;
  std::set<std::string> seen;
  for (const std::string& word : words) {
    TRY(std::string brick, require_brick(word, BrickUse::create));
    const std::string host = brick.substr(0, brick.rfind(":/"));
    if (is_loopback_name(host))
      return std::unexpected(
          Refusal::usage("Please provide a valid hostname/ip other than localhost, 127.0.0.1 or "
                         "loopback address (0.0.0.0 to 0.255.255.255)."));
    if (!is_internet_address(host))
      session.warn(fmt::format("internet address '{}' does not conform to standards\n", host));
    if (!seen.insert(brick).second)
      return std::unexpected(Refusal::usage(fmt::format("Found duplicate exports {}", brick)));
    bricks.push_back(std::move(brick));
  }
  if (bricks.empty()) return std::unexpected(Refusal::usage("No bricks specified"));
  return bricks;
}

bool is_internet_address(std::string_view host) {
  const std::string text(host);
  in6_addr address;
  if (inet_pton(AF_INET, text.c_str(), &address) == 1 ||
      inet_pton(AF_INET6, text.c_str(), &address) == 1)
    return true;
  if (host.empty() || host.size() > host_name_bytes_max) return false;
  return std::ranges::all_of(split_at(host, '.'), is_host_label);
}

}  // namespace ashlar::cli
