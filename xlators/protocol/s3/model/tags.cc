// Reads, checks and prints tags.
#include "xlators/protocol/s3/model/tags.h"

#include <fmt/core.h>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/text/encoding.h"
#include "xlators/protocol/s3/text/xml_reader.h"
#include "xlators/protocol/s3/text/xml_writer.h"

namespace ashlar::s3 {
namespace {

bool is_tag_text(std::string_view text, std::size_t characters_max) {
  const std::optional<std::size_t> characters = utf8_length(text);
  return characters && *characters <= characters_max && !has_control(text);
}

Result<Fields> checked_tags(Fields tags, std::size_t count_max) {
  if (tags.size() > count_max)
    return refuse(codes::invalid_tag, fmt::format("There may be at most {} tags.", count_max));
  tags.sort();
  std::string_view previous;
  for (const Field& tag : tags) {
    if (tag.name.empty() || !is_tag_text(tag.name, 128) || !is_tag_text(tag.value, 256))
      return refuse(
          codes::invalid_tag,
          "A tag's key must have 1 to 128 printable characters, and its value at most 256.");
    if (tag.name == previous) return refuse(codes::invalid_tag, "Two tags have the same key.");
    previous = tag.name;
  }
  return tags;
}

}  // namespace

Result<Fields> tags_from_header(std::string_view header) {
  std::optional<Fields> tags = Fields::parse_query(header);
  if (!tags)
    return refuse(codes::invalid_argument, "x-amz-tagging must have the form of a query string.");
  return checked_tags(*std::move(tags), object_tags_max);
}

Result<Fields> tags_from_xml(std::string_view document, std::size_t count_max) {
  TRY(const XmlElement root, parse_xml(document, "Tagging"));
  const XmlElement* set = root.child("TagSet");
  if (set == nullptr) return refuse(codes::malformed_xml, "Tagging needs a TagSet element.");
  Fields tags;
  for (const XmlElement& tag : set->children) {
    const auto key = tag.text_of("Key"), value = tag.text_of("Value");
    if (tag.name != "Tag" || !key || !value)
      return refuse(codes::malformed_xml, "Each Tag needs a Key and a Value.");
    tags.add(*key, *value);
  }
  return checked_tags(std::move(tags), count_max);
}

Fields tags_from_xattr(std::optional<std::string_view> xattr) {
  if (!xattr) return {};
  return checked_tags(Fields::parse_query(*xattr).value_or(Fields{}), bucket_tags_max)
      .value_or(Fields{});
}

std::string tags_to_xml(const Fields& tags) {
  XmlWriter xml("Tagging");
  xml.open("TagSet");
  for (const Field& tag : tags) {
    xml.open("Tag");
    xml.text("Key", tag.name);
    xml.text("Value", tag.value);
    xml.close();
  }
  return xml.finish();
}

}  // namespace ashlar::s3
