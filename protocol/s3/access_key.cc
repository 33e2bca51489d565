// Formats and parses the list of access keys.
#include "protocol/s3/access_key.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <set>

#include "core/text/text_parts.h"

namespace ashlar::s3 {
namespace {

constexpr std::string_view create_buckets_flag = "create-buckets", read_only_flag = "read-only";
/// The characters besides letters and digits that need no escape.
constexpr std::string_view id_signs = "._@-", secret_signs = "+/";
constexpr std::size_t imported_bytes_max = 128;

bool is_letter_or_digit(char c) {
  return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

/// Whether the text is not empty and has only letters, digits and characters from `others`.
bool is_word(std::string_view text, std::string_view others) {
  return !text.empty() && std::ranges::all_of(text, [&](char c) {
    return is_letter_or_digit(c) || others.contains(c);
  });
}

bool is_printable(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}

std::string escape_secret(std::string_view secret) {
  std::string text;
  for (const char c : secret) {
    if (is_letter_or_digit(c) || secret_signs.contains(c))
      text += c;
    else
      text += fmt::format("%{:02X}", static_cast<unsigned char>(c));
  }
  return text;
}

std::optional<std::string> parse_secret(std::string_view text) {
  std::string secret;
  for (std::string_view rest = text; !rest.empty();) {
    auto byte = static_cast<unsigned char>(rest.front());
    const bool is_escaped = byte == '%' && rest.size() >= 3;
    if (is_escaped) std::from_chars(rest.data() + 1, rest.data() + 3, byte, 16);
    secret += static_cast<char>(byte);
    rest.remove_prefix(is_escaped ? 3 : 1);
  }
  // The comparison refuses every malformed escape.
  if (secret.empty() || !is_printable(secret) || escape_secret(secret) != text) return std::nullopt;
  return secret;
}

std::optional<AccessKey> parse_key(std::string_view text) {
  const std::vector<std::string_view> fields = split_at(text, ':');
  if (fields.size() != 7 || !is_key_name(fields[0]) || !is_word(fields[1], id_signs))
    return std::nullopt;
  std::optional<std::string> secret = parse_secret(fields[2]);
  std::uint32_t uid = 0, gid = 0;
  if (!secret || !parse_whole(fields[3], uid) || !parse_whole(fields[4], gid)) return std::nullopt;
  AccessKey key{.name = std::string(fields[0]),
                .id = std::string(fields[1]),
                .secret = *std::move(secret),
                .uid = uid,
                .gid = gid};
  for (const std::string_view field : split_at(fields[5], '+')) {
    std::uint32_t group = 0;
    if (!parse_whole(field, group) || key.groups.size() == AccessKey::groups_max)
      return std::nullopt;
    key.groups.push_back(group);
  }
  for (const std::string_view flag : split_at(fields[6], '+')) {
    if (flag != create_buckets_flag && flag != read_only_flag) return std::nullopt;
    (flag == read_only_flag ? key.is_read_only : key.may_create_buckets) = true;
  }
  return key;
}

}  // namespace

bool is_key_name(std::string_view text) {
  return is_word(text, "._@-") && is_letter_or_digit(text.front()) &&
         text.size() <= AccessKey::name_bytes_max;
}

bool is_importable_id(std::string_view text) {
  return is_word(text, id_signs) && text.size() >= 3 && text.size() <= imported_bytes_max;
}

bool is_importable_secret(std::string_view text) {
  return is_printable(text) && text.size() >= 8 && text.size() <= imported_bytes_max;
}

std::string format_access_keys(std::span<const AccessKey> keys) {
  std::string text;
  for (const AccessKey& key : keys) {
    std::vector<std::string_view> flags;
    if (key.may_create_buckets) flags.push_back(create_buckets_flag);
    if (key.is_read_only) flags.push_back(read_only_flag);
    text += fmt::format("{}{}:{}:{}:{}:{}:{}:{}", text.empty() ? "" : ",", key.name, key.id,
                        escape_secret(key.secret), key.uid, key.gid, fmt::join(key.groups, "+"),
                        fmt::join(flags, "+"));
  }
  return text;
}

Result<std::vector<AccessKey>> parse_access_keys(std::string_view text) {
  std::vector<AccessKey> keys;
  std::set<std::string> names, ids;
  for (const std::string_view field : split_at(text, ',')) {
    std::optional<AccessKey> key = parse_key(field);
    if (!key) {
      return fail(Errno::inval, "s3",
                  fmt::format("access key {} does not have the form "
                              "NAME:ID:SECRET:UID:GID:GROUPS:FLAGS",
                              keys.size() + 1));
    }
    if (!names.insert(key->name).second || !ids.insert(key->id).second) {
      return fail(Errno::inval, "s3",
                  fmt::format("access key {} repeats the name or the ID of an earlier key",
                              keys.size() + 1));
    }
    keys.push_back(*std::move(key));
  }
  return keys;
}

}  // namespace ashlar::s3
