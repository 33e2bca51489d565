// Reads, checks and applies CORS rules.
#include "xlators/protocol/s3/model/cors.h"

#include <fmt/core.h>

#include <algorithm>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/text/encoding.h"
#include "xlators/protocol/s3/text/xml_reader.h"
#include "xlators/protocol/s3/text/xml_writer.h"

namespace ashlar::s3 {
namespace {

/// One `*` in the pattern stands for any text.
bool matches_wildcard(std::string_view pattern, std::string_view text) {
  const std::size_t star = pattern.find('*');
  if (star == pattern.npos) return pattern == text;
  return text.size() >= pattern.size() - 1 && text.starts_with(pattern.substr(0, star)) &&
         text.ends_with(pattern.substr(star + 1));
}

/// Returns the first pattern of this kind in the rule that matches, or null.
const std::string* find_pattern(const Fields& rule, std::string_view kind, std::string_view text) {
  for (const Field& field : rule)
    if (field.name == kind &&
        matches_wildcard(kind == "AllowedHeader" ? lowercase(field.value) : field.value, text))
      return &field.value;
  return nullptr;
}

std::string joined_values(const Fields& rule, std::string_view kind) {
  std::string list;
  for (const Field& field : rule)
    if (field.name == kind) list.append(list.empty() ? "" : ", ").append(field.value);
  return list;
}

Result<Void> check_cors_field(const Field& field) {
  const std::string& value = field.value;
  bool is_valid = !has_control(value) && utf8_length(value);
  if (field.name == "AllowedMethod")
    is_valid =
        value == "GET" || value == "PUT" || value == "POST" || value == "DELETE" || value == "HEAD";
  else if (field.name == "AllowedOrigin" || field.name == "AllowedHeader")
    is_valid = is_valid && std::ranges::count(value, '*') <= 1;
  else if (field.name == "MaxAgeSeconds")
    is_valid = parse_number(value).has_value();
  else if (field.name != "ID" && field.name != "ExposeHeader")
    return refuse(codes::malformed_xml, "A CORSRule has an unknown element.");
  if (is_valid) return Void{};
  return refuse(codes::invalid_request,
                fmt::format("'{}' is not valid as {}. The methods are GET, PUT, POST, DELETE and "
                            "HEAD, and an origin or a header may contain one '*'.",
                            value.substr(0, 100), field.name));
}

}  // namespace

Result<Void> CorsRules::check() const {
  if (rules_.empty() || rules_.size() > 100)
    return refuse(codes::malformed_xml, "A CORSConfiguration needs 1 to 100 rules.");
  for (const Fields& rule : rules_) {
    if (!rule.has("AllowedOrigin") || !rule.has("AllowedMethod"))
      return refuse(codes::malformed_xml,
                    "A CORSRule needs an AllowedOrigin and an AllowedMethod.");
    for (const Field& field : rule) TRY_VOID(check_cors_field(field));
  }
  return Void{};
}

Result<CorsRules> CorsRules::from_xml(std::string_view document) {
  TRY(const XmlElement root, parse_xml(document, "CORSConfiguration"));
  CorsRules cors;
  for (const XmlElement& element : root.children) {
    if (element.name != "CORSRule")
      return refuse(codes::malformed_xml,
                    "A CORSConfiguration may contain only CORSRule elements.");
    Fields& rule = cors.rules_.emplace_back();
    for (const XmlElement& child : element.children) rule.add(child.name, trim(child.text));
  }
  TRY_VOID(cors.check());
  return cors;
}

// The xattr has one line for each rule.
CorsRules CorsRules::from_xattr(std::optional<std::string_view> xattr) {
  if (!xattr) return {};
  CorsRules cors;
  for (const std::string_view line : split(*xattr, '\n'))
    cors.rules_.push_back(Fields::parse_query(line).value_or(Fields{}));
  if (!cors.check()) return {};
  return cors;
}

std::string CorsRules::to_xattr() const {
  std::string xattr;
  for (const Fields& rule : rules_)
    xattr.append(xattr.empty() ? "" : "\n").append(rule.to_record());
  return xattr;
}

std::string CorsRules::to_xml() const {
  XmlWriter xml("CORSConfiguration");
  for (const Fields& rule : rules_) {
    xml.open("CORSRule");
    for (const Field& field : rule) xml.text(field.name, field.value);
    xml.close();
  }
  return xml.finish();
}

std::optional<Fields> CorsRules::allow(std::string_view origin, std::string_view method,
                                       std::string_view headers) const {
  const std::string lower_headers = lowercase(headers);
  const std::vector<std::string_view> names = list_items(lower_headers);
  if (names.size() > 100) return {};  // anyone may ask, and each name is compared with each pattern
  for (const Fields& rule : rules_) {
    const std::string* pattern = find_pattern(rule, "AllowedOrigin", origin);
    const auto is_allowed = [&](std::string_view name) {
      return find_pattern(rule, "AllowedHeader", name) != nullptr;
    };
    if (pattern == nullptr || find_pattern(rule, "AllowedMethod", method) == nullptr ||
        !std::ranges::all_of(names, is_allowed))
      continue;
    Fields reply;
    reply.add("Access-Control-Allow-Origin", *pattern == "*" ? "*" : origin);
    if (*pattern != "*") reply.add("Access-Control-Allow-Credentials", "true");
    reply.add("Access-Control-Allow-Methods", joined_values(rule, "AllowedMethod"));
    if (!names.empty()) reply.add("Access-Control-Allow-Headers", lower_headers);
    if (rule.has("ExposeHeader"))
      reply.add("Access-Control-Expose-Headers", joined_values(rule, "ExposeHeader"));
    if (const auto age_s = rule.find("MaxAgeSeconds")) reply.add("Access-Control-Max-Age", *age_s);
    reply.add("Vary", "Origin, Access-Control-Request-Headers, Access-Control-Request-Method");
    return reply;
  }
  return {};
}

}  // namespace ashlar::s3
