// Builds and prints XML documents with libxml2's tree interface.
#include "cli/render/xml.h"

#include "core/check.h"
#include "core/name_text.h"

namespace ashlar::cli {
namespace {

const xmlChar* as_xml(const char* text) { return reinterpret_cast<const xmlChar*>(text); }

}  // namespace

// libxml2's calls fail only when memory runs out, which ends the process.
XmlDocument::XmlDocument(Layout layout) : document_(xmlNewDoc(as_xml("1.0"))), layout_(layout) {
  check(document_ != nullptr, "libxml2 has memory for a document");
  document_->standalone = 1;
}

XmlDocument::~XmlDocument() { xmlFreeDoc(document_); }

void XmlDocument::begin(const char* name) {
  xmlNodePtr element = xmlNewDocNode(document_, nullptr, as_xml(name), nullptr);
  check(element != nullptr, "libxml2 has memory for an element");
  if (current_)
    xmlAddChild(current_, element);
  else
    xmlDocSetRootElement(document_, element);
  current_ = element;
}

void XmlDocument::end() {
  check(current_ != nullptr, "an element is open");
  const bool is_root = current_ == xmlDocGetRootElement(document_);
  current_ = is_root ? nullptr : current_->parent;
}

void XmlDocument::attribute(const char* name, std::string_view value) {
  check(current_ != nullptr, "an element is open for attributes");
  xmlNewProp(current_, as_xml(name), as_xml(name_text::to_unicode(value).c_str()));
}

void XmlDocument::raw_text(std::string_view content) {
  check(current_ != nullptr, "an element is open for text");
  xmlNodeAddContent(current_, as_xml(name_text::to_unicode(content).c_str()));
}

void XmlDocument::element(const char* name, std::string_view content) {
  begin(name);
  if (!content.empty()) raw_text(content);
  end();
}

void XmlDocument::element(const char* name, std::int64_t content) {
  element(name, std::string_view(std::to_string(content)));
}

void XmlDocument::begin_envelope(const Reply& reply) {
  begin("cliOutput");
  element("opRet", reply.op_ret);
  element("opErrno", reply.op_errno);
  element("opErrstr", reply.op_errstr);
}

void XmlDocument::generic(std::string_view operation, std::string_view output) {
  element("cliOp", operation);
  element("output", output);
}

std::string XmlDocument::finish() {
  xmlChar* bytes = nullptr;
  int size = 0;
  xmlDocDumpFormatMemoryEnc(document_, &bytes, &size, "UTF-8", layout_ == Layout::indented);
  check(bytes != nullptr, "libxml2 has memory for a document");
  std::string text(reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(size));
  xmlFree(bytes);
  return text;
}

std::string envelope_only(const Reply& reply) {
  XmlDocument document;
  document.begin_envelope(reply);
  return document.finish();
}

}  // namespace ashlar::cli
