// XML documents as `gluster --xml` prints them, written with libxml2.
#pragma once

#include <libxml/tree.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "cli/server.h"

namespace ashlar::cli {

/// A document under construction; elements are closed in reverse order by `end`. It is printed as
/// libxml2 prints trees, which GlusterFS does too: an element with text stays on one line.
class XmlDocument {
 public:
  enum class Layout { indented, one_line };
  explicit XmlDocument(Layout layout = Layout::indented);
  XmlDocument(const XmlDocument&) = delete;
  XmlDocument& operator=(const XmlDocument&) = delete;
  ~XmlDocument();

  /// cliOutput with opRet, opErrno and opErrstr of the reply; left open for the body.
  void begin_envelope(const Reply& reply);

  void begin(const char* name);
  void end();
  void attribute(const char* name, std::string_view value);
  void raw_text(std::string_view content);
  /// Empty content gives `<name/>`.
  void element(const char* name, std::string_view content);
  void element(const char* name, std::int64_t content);
  /// cliOp and output, the body of commands without one of their own.
  void generic(std::string_view operation, std::string_view output);

  /// Returns the document with its final newline.
  std::string finish();

 private:
  const xmlDocPtr document_;
  xmlNodePtr current_ = nullptr;  ///< The innermost open element.
  const Layout layout_;
};

/// The whole document of a reply without a body.
std::string envelope_only(const Reply& reply);

}  // namespace ashlar::cli
