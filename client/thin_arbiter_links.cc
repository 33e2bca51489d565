// Inserts the translators that connect replica sets with their thin arbiters.
#include "client/thin_arbiter_links.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "protocol/cluster/thin_arbiter_link.h"
#include "protocol/credentials/admission.h"

namespace ashlar {
namespace {

/// A thin arbiter serves any number of volumes over TCP, and has none of their directories.
/// It belongs to no pool, so it knows no credentials.
void set_thin_arbiter_options(OptionMap& options) {
  for (const char* key : {"subdir-mount", "volume-id", admission::credential_option})
    options.erase(key);
  if (const auto port = options.find("ta-remote-port"); port != options.end())
    options["remote-port"] = port->second;
  if (const auto type = options.find("transport-type");
      type != options.end() && type->second == "rdma")
    type->second = "tcp";
  options["ashlar.reconnect-wait"] = "0";
}

}  // namespace

void add_thin_arbiter_links(GraphSpec& spec) {
  for (auto set = spec.begin(); set != spec.end(); ++set) {
    if (!set->options.contains("thin-arbiter") || set->children.size() != 3) continue;
    XlatorSpec link{.name = thin_arbiter_link::name_for(set->name),
                    .type = std::string(thin_arbiter_link::type),
                    .options = {},
                    .children = {set->children.back()}};
    set->children.pop_back();
    if (const auto leaf = std::ranges::find(spec, link.children.front(), &XlatorSpec::name);
        leaf != spec.end())
      set_thin_arbiter_options(leaf->options);
    set = spec.insert(set, std::move(link));
  }
}

bool leads_to_thin_arbiter(const GraphSpec& spec, const XlatorSpec& leaf) {
  return std::ranges::any_of(spec, [&](const XlatorSpec& one) {
    return one.type == thin_arbiter_link::type && one.children == std::vector{leaf.name};
  });
}

}  // namespace ashlar
