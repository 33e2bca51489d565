// Encodes and decodes the names and records in the recycle bin.
#include "protocol/recycle.h"

#include <fmt/core.h>

#include <system_error>
#include <vector>

#include "core/text/text_parts.h"

namespace ashlar::recycle {
namespace {

bool is_file_name(std::string_view name) {
  return !name.empty() && name != "." && name != ".." && !name.contains('/') &&
         !name.contains('\0');
}

/// Splits a sequence of LENGTH:BYTES. Empty if it is malformed.
std::vector<std::string_view> record_fields(std::string_view bytes) {
  std::vector<std::string_view> fields;
  while (!bytes.empty()) {
    const std::size_t colon = bytes.find(':');
    std::size_t length = 0;
    if (colon == std::string_view::npos || !parse_whole(bytes.substr(0, colon), length) ||
        length > bytes.size() - colon - 1)
      return {};
    fields.push_back(bytes.substr(colon + 1, length));
    bytes.remove_prefix(colon + 1 + length);
  }
  return fields;
}

}  // namespace

std::string Entry::text() const {
  return fmt::format("0000.{:016x}.{}.{}.", time_ns, static_cast<char>(kind), parent.text()) +
         name.substr(0, name_bytes_max);
}

std::optional<Entry> Entry::parse(std::string_view text) {
  constexpr std::size_t time_at = salt_bytes + 1, kind_at = time_at + 17, parent_at = kind_at + 2,
                        name_at = parent_at + Gfid::text_length + 1;
  static_assert(name_at + name_bytes_max == 255);
  if (text.size() <= name_at || !is_file_name(text.substr(name_at))) return {};
  const std::optional<Gfid> parent = Gfid::parse(text.substr(parent_at, Gfid::text_length));
  std::uint64_t time_ns = 0;
  if (!parent || !parse_whole(text.substr(time_at, 16), time_ns, 16) ||
      !std::string_view("fdln").contains(text[kind_at]))
    return {};
  return Entry{.time_ns = time_ns,
               .kind = static_cast<Kind>(text[kind_at]),
               .parent = *parent,
               .name = std::string(text.substr(name_at))};
}

void set_salt(std::string& entry, std::uint16_t salt) {
  entry.replace(0, Entry::salt_bytes, fmt::format("{:04x}", salt));
}

std::string Record::encode() const {
  std::string bytes;
  const auto add = [&](std::string_view field) {
    bytes.append(std::to_string(field.size())).append(":").append(field);
  };
  add(name);
  add(stat.gfid.text());
  for (const std::uint32_t number : {stat.mode, stat.uid, stat.gid}) add(std::to_string(number));
  for (const FileTime& time : {stat.atime, stat.mtime}) {
    add(std::to_string(time.sec));
    add(std::to_string(time.nsec));
  }
  for (const auto& [key, value] : xattrs) {
    add(key.text());
    add(on_disk(value));
  }
  return bytes;
}

std::optional<Record> Record::decode(std::string_view bytes) {
  constexpr std::size_t xattrs_at = 9;
  const std::vector<std::string_view> fields = record_fields(bytes);
  if (fields.size() < xattrs_at || (fields.size() - xattrs_at) % 2 != 0) return {};
  Record record;
  Iatt& stat = record.stat;
  const std::optional<Gfid> gfid = Gfid::parse(fields[1]);
  if (!is_file_name(fields[0]) || !gfid || !parse_whole(fields[2], stat.mode) ||
      !parse_whole(fields[3], stat.uid) || !parse_whole(fields[4], stat.gid) ||
      !parse_whole(fields[5], stat.atime.sec) || !parse_whole(fields[6], stat.atime.nsec) ||
      !parse_whole(fields[7], stat.mtime.sec) || !parse_whole(fields[8], stat.mtime.nsec))
    return {};
  record.name = fields[0];
  stat.gfid = *gfid;
  for (std::size_t i = xattrs_at; i < fields.size(); i += 2)
    record.xattrs.set_bytes(DictKey(fields[i]), std::string(fields[i + 1]));
  return record;
}

}  // namespace ashlar::recycle
