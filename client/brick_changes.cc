// Compares the bricks of two volfiles of a volume.
#include "client/brick_changes.h"

#include <fmt/format.h>

#include <algorithm>

namespace ashlar {

generation::Generation generation_of(const GraphSpec& spec) {
  for (const XlatorSpec& one : spec)
    if (const auto found = one.options.find(generation::key.text);
        one.type == "protocol/client" && found != one.options.end())
      return generation::Generation::parse(found->second);
  return {};
}

// All leaves have the same generation, so the first one decides.
generation::Generation generation_of(std::string_view volfile) {
  const std::string option = fmt::format("option {} ", generation::key.text);
  const std::size_t at = volfile.find(option);
  if (at == std::string_view::npos) return {};
  volfile.remove_prefix(at + option.size());
  return generation::Generation::parse(volfile.substr(0, volfile.find_first_of(" \n")));
}

bool has_brick(const GraphSpec& spec, const XlatorSpec& wanted) {
  const auto same = [&](const XlatorSpec& one, std::string_view option) {
    const auto a = one.options.find(option), b = wanted.options.find(option);
    return a != one.options.end() && b != wanted.options.end() && a->second == b->second;
  };
  return std::ranges::any_of(spec, [&](const XlatorSpec& one) {
    return same(one, "remote-host") && same(one, "remote-subvolume");
  });
}

bool keeps_sets(const GraphSpec& before, const GraphSpec& after) {
  const auto is_old = [&](const std::string& leaf) {
    const auto found = std::ranges::find(after, leaf, &XlatorSpec::name);
    return found != after.end() && has_brick(before, *found);
  };
  return std::ranges::all_of(after, [&](const XlatorSpec& one) {
    if (one.type != "cluster/replicate" && one.type != "cluster/disperse") return true;
    return std::ranges::all_of(one.children, is_old) || std::ranges::none_of(one.children, is_old);
  });
}

void keep_credentials(const GraphSpec& before, GraphSpec& after) {
  const auto trusted = std::ranges::find_if(before, [](const XlatorSpec& one) {
    return one.type == "protocol/client" && one.options.contains("username") &&
           one.options.contains("password");
  });
  if (trusted == before.end()) return;
  for (XlatorSpec& one : after)
    if (one.type == "protocol/client")
      for (const char* key : {"username", "password"})
        one.options.emplace(key, trusted->options.find(key)->second);
}

}  // namespace ashlar
