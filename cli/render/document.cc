// Builds the tree of a document.
#include "cli/render/document.h"

namespace ashlar::cli {

Element& Element::group(std::string_view child, Lists list_names) {
  return children.emplace_back(child, list_names);
}

void Element::add(std::string_view child, std::string_view text, JsonType as, Place where) {
  Element& leaf = children.emplace_back(child);
  leaf.value = text;
  leaf.type = as;
  leaf.place = where;
}

void Element::add_attribute(std::string_view child, std::string_view text, JsonType as) {
  add(child, text, as, Place::attribute);
}

void Element::add_content(std::string_view member, std::string_view text) {
  if (!text.empty()) add(member, text, JsonType::text, Place::content);
}

void add_outcome(Element& parent, const Reply& reply) {
  parent.add("opRet", reply.op_ret);
  parent.add("opErrno", reply.op_errno);
  parent.add("opErrstr", reply.op_errstr);
}

Element envelope(const Reply& reply) {
  Element root("cliOutput");
  add_outcome(root, reply);
  return root;
}

}  // namespace ashlar::cli
