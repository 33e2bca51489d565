// Writes the XML documents of replies.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ashlar::s3 {

inline constexpr std::string_view xml_declaration = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n";

/// Builds one element with its contents. The names of elements must outlive the writer.
class XmlWriter {
 public:
  /// The root is in S3's namespace, unless it is `Error` or `PostResponse`.
  explicit XmlWriter(std::string_view root);

  /// attributes  inserted without escaping
  void open(std::string_view name, std::string_view attributes = {});
  void close();
  /// Adds an element with text. Bytes that are not UTF-8 become U+FFFD. Control characters become
  /// character references, as in Amazon's replies, although XML 1.0 forbids most of them.
  void text(std::string_view name, std::string_view value);
  void number(std::string_view name, std::uint64_t value);
  void boolean(std::string_view name, bool value) { text(name, value ? "true" : "false"); }

  /// Closes all open elements, and returns the document without the XML declaration.
  std::string finish();

 private:
  std::string out_;
  std::vector<std::string_view> open_;
};

}  // namespace ashlar::s3
