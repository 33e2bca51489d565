// Prints a document as XML. It uses libxml2's trees, as GlusterFS does, so that the layout is the
// same: an element with text stays on one line. libxml2's calls fail only when memory runs out.
#include <libxml/tree.h>

#include "cli/render/document.h"
#include "core/check.h"
#include "core/text/name_text.h"

namespace ashlar::cli {
namespace {

const xmlChar* as_xml(const char* text) { return reinterpret_cast<const xmlChar*>(text); }

// Recursion is safe: the documents are our own and only a few levels deep.
xmlNodePtr xml_node_of(xmlDocPtr document, const Element& element) {  // NOLINT(misc-no-recursion)
  xmlNodePtr node = xmlNewDocNode(document, nullptr, as_xml(element.name.c_str()), nullptr);
  check(node != nullptr, "libxml2 has memory for an element");
  if (!element.value.empty())
    xmlNodeAddContent(node, as_xml(name_text::to_unicode(element.value).c_str()));
  for (const Element& child : element.children) {
    if (child.place == Element::Place::element)
      xmlAddChild(node, xml_node_of(document, child));
    else if (child.place == Element::Place::content)
      xmlNodeAddContent(node, as_xml(name_text::to_unicode(child.value).c_str()));
    else
      xmlNewProp(node, as_xml(child.name.c_str()),
                 as_xml(name_text::to_unicode(child.value).c_str()));
  }
  return node;
}

}  // namespace

std::string xml_text(const Element& root, XmlLayout layout) {
  xmlDocPtr document = xmlNewDoc(as_xml("1.0"));
  check(document != nullptr, "libxml2 has memory for a document");
  document->standalone = 1;
  xmlDocSetRootElement(document, xml_node_of(document, root));
  xmlChar* bytes = nullptr;
  int size = 0;
  xmlDocDumpFormatMemoryEnc(document, &bytes, &size, "UTF-8", layout == XmlLayout::indented);
  check(bytes != nullptr, "libxml2 has memory for a document");
  std::string text(reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(size));
  xmlFree(bytes);
  xmlFreeDoc(document);
  return text;
}

}  // namespace ashlar::cli
