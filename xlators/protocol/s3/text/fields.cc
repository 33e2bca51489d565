// Lists of fields, and their form as a query string.
#include "xlators/protocol/s3/text/fields.h"

#include <algorithm>

#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

std::optional<std::string> decode_query_part(std::string_view part) {
  std::string text(part);
  std::ranges::replace(text, '+', ' ');
  return percent_decode(text);
}

void append_record_part(std::string& record, std::string_view part) {
  for (const char c : part) {
    if (is_control(c) || c == '%' || c == '&' || c == '=' || c == '+')
      record += percent_encode({&c, 1});
    else
      record += c;
  }
}

}  // namespace

Fields::Fields() = default;
Fields::Fields(const Fields& other) = default;
Fields::Fields(Fields&& other) noexcept = default;
Fields& Fields::operator=(const Fields& other) = default;
Fields& Fields::operator=(Fields&& other) noexcept = default;
Fields::~Fields() = default;

std::optional<Fields> Fields::parse_query(std::string_view text) {
  Fields fields;
  for (const std::string_view piece : split(text, '&')) {
    if (piece.empty()) continue;
    const std::size_t sign = piece.find('=');
    std::optional<std::string> name = decode_query_part(piece.substr(0, sign));
    std::optional<std::string> value =
        decode_query_part(sign == piece.npos ? "" : piece.substr(sign + 1));
    if (!name || !value) return {};
    fields.fields_.push_back({*std::move(name), *std::move(value)});
  }
  return fields;
}

std::string Fields::to_record() const {
  std::string record;
  for (const Field& field : fields_) {
    if (!record.empty()) record += '&';
    append_record_part(record, field.name);
    record += '=';
    append_record_part(record, field.value);
  }
  return record;
}

void Fields::add(std::string_view name, std::string_view value) {
  fields_.push_back({std::string(name), std::string(value)});
}

void Fields::add_number(std::string_view name, std::uint64_t value) {
  add(name, std::to_string(value));
}

Field* Fields::first_named(std::string_view name) {
  for (Field& field : fields_)
    if (field.name == name) return &field;
  return nullptr;
}

void Fields::set(std::string_view name, std::string_view value) {
  if (Field* field = first_named(name))
    field->value = value;
  else
    add(name, value);
}

void Fields::combine(std::string_view name, std::string_view value) {
  if (Field* field = first_named(name))
    field->value.append(",").append(value);
  else
    add(name, value);
}

void Fields::sort() {
  std::sort(fields_.begin(), fields_.end(), [](const Field& a, const Field& b) {
    return a.name != b.name ? a.name < b.name : a.value < b.value;
  });
}

std::optional<std::string_view> Fields::find(std::string_view name) const {
  for (const Field& field : fields_)
    if (field.name == name) return field.value;
  return {};
}

}  // namespace ashlar::s3
