// Writes elements and escapes their text.
#include "xlators/protocol/s3/text/xml_writer.h"

#include <fmt/core.h>

#include "core/text/name_text.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

void append_xml_escaped(std::string& out, std::string_view text) {
  while (!text.empty()) {
    const char c = text.front();
    std::size_t bytes = 1;
    if (c == '&') {
      out += "&amp;";
    } else if (c == '<') {
      out += "&lt;";
    } else if (c == '>') {
      out += "&gt;";
    } else if (c == '"') {
      out += "&quot;";
    } else if (is_control(c)) {
      out += fmt::format("&#x{:x};", static_cast<int>(c));
    } else if (static_cast<unsigned char>(c) < 0x80) {
      out += c;
    } else if (const std::size_t length = name_text::character_bytes(text); length > 0) {
      out += text.substr(0, bytes = length);
    } else {
      out += "\xef\xbf\xbd";
    }
    text.remove_prefix(bytes);
  }
}

}  // namespace

XmlWriter::XmlWriter(std::string_view root) {
  const bool has_namespace = root != "Error" && root != "PostResponse";
  open(root, has_namespace ? R"(xmlns="http://s3.amazonaws.com/doc/2006-03-01/")" : "");
}

void XmlWriter::open(std::string_view name, std::string_view attributes) {
  out_.append("<").append(name);
  if (!attributes.empty()) out_.append(" ").append(attributes);
  out_ += '>';
  open_.push_back(name);
}

void XmlWriter::close() {
  out_.append("</").append(open_.back()).append(">");
  open_.pop_back();
}

void XmlWriter::text(std::string_view name, std::string_view value) {
  open(name);
  append_xml_escaped(out_, value);
  close();
}

void XmlWriter::number(std::string_view name, std::uint64_t value) {
  text(name, std::to_string(value));
}

std::string XmlWriter::finish() {
  while (!open_.empty()) close();
  return std::move(out_);
}

}  // namespace ashlar::s3
