// Parses identifiers and derives the names of directories.
#include "csi/names.h"

#include <fmt/format.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>

#include "protocol/provisioner/login.h"

namespace ashlar::csi {

std::string_view directory_of(Kind kind) { return kind == Kind::claim ? "volumes" : "snapshots"; }

Outcome<Identifier> Identifier::parse(std::string_view text) {
  Identifier id;
  if (const std::size_t first = text.find('/'); first != std::string_view::npos) {
    const std::size_t second = text.find('/', first + 1);
    id.pool = text.substr(0, first);
    id.volume = text.substr(first + 1, second - first - 1);
    if (second != std::string_view::npos) id.path = text.substr(second);
  }
  if (is_plain_name(id.pool) && is_plain_name(id.volume) && provisioner::is_normal_path(id.path))
    return id;
  return refuse(Code::not_found,
                fmt::format("'{}' does not have the form POOL/VOLUME or POOL/VOLUME/PATH", text));
}

std::string Identifier::text() const { return pool + "/" + volume + (path == "/" ? "" : path); }

std::optional<std::string> Identifier::entry_name(Kind kind) const {
  constexpr std::string_view data = "/data";
  if (!path.ends_with(data)) return std::nullopt;
  const std::string_view entry = std::string_view(path).substr(0, path.size() - data.size());
  const std::size_t slash = entry.rfind('/');
  if (!entry.substr(0, slash).ends_with(fmt::format("/{}", directory_of(kind))))
    return std::nullopt;
  return std::string(entry.substr(slash + 1));
}

bool is_plain_name(std::string_view text) {
  const auto is_allowed = [](char one) {
    return std::isalnum(static_cast<unsigned char>(one)) != 0 || one == '-' || one == '_';
  };
  return !text.empty() && text.size() <= name_bytes_max && std::ranges::all_of(text, is_allowed);
}

std::string entry_name_for(std::string_view requested) {
  constexpr std::size_t plain_bytes_max = 48;
  const bool is_plain =
      requested.size() <= plain_bytes_max &&
      requested.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos;
  return is_plain ? std::string(requested) : "x_" + short_digest(requested);
}

std::string short_digest(std::string_view text) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  ::SHA256(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data());
  std::string digits;
  for (std::size_t i = 0; i < 16; ++i) digits += fmt::format("{:02x}", digest[i]);
  return digits;
}

std::optional<std::uint32_t> parse_number(std::string_view text, std::uint32_t max, int base) {
  std::uint32_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  if (error != std::errc() || end != text.data() + text.size() || number > max) return std::nullopt;
  return number;
}

}  // namespace ashlar::csi
