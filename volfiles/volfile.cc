// Prints volfiles, and selects the part of a graph below one volume.
#include "volfiles/volfile.h"

#include <fmt/format.h>

#include <algorithm>
#include <unordered_map>
#include <utility>

#include "volfiles/lexer.h"

namespace ashlar {
namespace {

void append_word(std::string& out, std::string_view word) {
  if (!needs_quotes(word)) {
    out += word;
    return;
  }
  out += '"';
  for (const char c : word) {
    if (c == '\n') {
      out += "\\n";
      continue;
    }
    if (c == '"' || c == '\\' || c == '`') out += '\\';
    out += c;
  }
  out += '"';
}

void append_block(std::string& out, const VolumeBlock& block) {
  out += "volume ";
  append_word(out, block.name);
  out += "\n    type ";
  append_word(out, block.type);
  for (const VolfileOption& option : block.options) {
    out += "\n    option ";
    append_word(out, option.key);
    out += ' ';
    append_word(out, option.value);
  }
  if (!block.subvolumes.empty()) out += "\n    subvolumes";
  for (const std::string& child : block.subvolumes) {
    out += ' ';
    append_word(out, child);
  }
  out += "\nend-volume\n";
}

}  // namespace

const std::string* VolumeBlock::option(std::string_view key) const {
  const auto found = std::ranges::find(options, key, &VolfileOption::key);
  return found == options.end() ? nullptr : &found->value;
}

void VolumeBlock::set(std::string_view key, std::string_view value) {
  const auto found = std::ranges::find(options, key, &VolfileOption::key);
  if (found == options.end()) {
    options.push_back({std::string(key), std::string(value)});
  } else {
    found->value = value;
  }
}

const VolumeBlock* Volfile::find(std::string_view name) const {
  const auto found = std::ranges::find(volumes, name, &VolumeBlock::name);
  return found == volumes.end() ? nullptr : &*found;
}

std::string print_volfile(const Volfile& volfile) {
  std::string out;
  for (const VolumeBlock& block : volfile.volumes) {
    if (!out.empty()) out += '\n';
    append_block(out, block);
  }
  return out;
}

Result<Volfile> select_root(const Volfile& volfile, std::string_view root) {
  const std::vector<VolumeBlock>& volumes = volfile.volumes;
  std::unordered_map<std::string_view, std::size_t> index;
  for (std::size_t i = 0; i < volumes.size(); ++i) index.emplace(volumes[i].name, i);

  std::size_t root_index = volumes.size() - 1;
  if (!root.empty() || volumes.empty()) {
    const auto found = index.find(root);
    if (found == index.end()) {
      return fail(
          Errno::noent, "volfile",
          fmt::format("the volfile has no volume \"{}\"; name one it defines", printable(root)));
    }
    root_index = found->second;
  }

  // Children precede their parents, so one pass downwards reaches everything.
  std::vector<bool> is_reached(root_index + 1, false);
  is_reached[root_index] = true;
  for (std::size_t i = root_index + 1; i-- > 0;) {
    if (!is_reached[i]) continue;
    for (const std::string& child : volumes[i].subvolumes) {
      const auto found = index.find(child);
      if (found == index.end() || found->second >= i) {
        return fail(Errno::inval, "volfile",
                    fmt::format("subvolume \"{}\" of volume \"{}\" is not defined before it; "
                                "define it further up",
                                printable(child), printable(volumes[i].name)));
      }
      is_reached[found->second] = true;
    }
  }

  Volfile graph;
  for (std::size_t i = 0; i <= root_index; ++i) {
    if (is_reached[i]) graph.volumes.push_back(volumes[i]);
  }
  return graph;
}

}  // namespace ashlar
