// Builds the entries of .meta on demand, with the names and formats that GlusterFS uses.
#include "xlators/mount/fuse/meta/tree.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <fstream>
#include <set>
#include <utility>

#include "core/log.h"
#include "core/statedump.h"
#include "protocol/keys.h"
#include "xlators/mount/fuse/bridge.h"

namespace ashlar::fuse {
namespace {

using Children = MetaEntry::Children;

MetaEntry meta_file(std::function<std::string()> text, std::uint32_t permissions = 0444) {
  return {.mode = S_IFREG | permissions, .text = std::move(text)};
}
MetaEntry meta_line(std::string line) {
  return meta_file([line = std::move(line)] { return line + '\n'; });
}
MetaEntry meta_link(std::string target) {
  return {.mode = S_IFLNK | 0777, .text = [target = std::move(target)] { return target; }};
}
MetaEntry meta_directory(std::function<Children()> children) {
  return {.mode = S_IFDIR | 0555, .children = std::move(children)};
}

/// The name of a translator or an option may be a path.
std::string as_file_name(std::string name) {
  std::ranges::replace(name, '/', '-');
  return name;
}

/// The statedump sections of a translator or of the bridge, as "key = value" lines. A line that
/// several sections have appears once, because scripts search the whole file for a key.
template <class Source>
MetaEntry private_file(const Source& source) {
  return meta_file([&source] {
    const NoSuspend here;
    StateDump dump;
    source.dump(dump);
    std::string text;
    std::set<std::string> shown = {"\n"};
    for (std::string_view rest = dump.text(); !rest.empty();) {
      std::string line(rest.substr(0, rest.find('\n') + 1));
      rest.remove_prefix(line.size());
      if (const std::size_t equals = line.find('='); equals != std::string::npos)
        line.replace(equals, 1, " = ");
      if (shown.insert(line).second) text += line;
    }
    return text;
  });
}

/// Credentials are left out even for root, who may be in a container that has only this mount.
Children option_files(const OptionMap& options) {
  Children files;
  for (const auto& [key, value] : options)
    if (key != "username" && key != "password" && key != mount_keys::token.text &&
        !key.starts_with("auth."))
      files.emplace(as_file_name(key), meta_line(value));
  return files;
}

/// While tracing is on, the specification has other names for the children than the graph.
Children subvolume_links(const Xlator& xlator) {
  Children links;
  for (const Xlator* child : xlator.children())
    links.emplace(std::to_string(links.size()), meta_link("../../" + as_file_name(child->name())));
  return links;
}

Children xlator_entries(const Xlator& xlator) {
  const XlatorSpec& spec = xlator.graph().spec()[xlator.index()];
  return {{"name", meta_line(spec.name)},
          {"type", meta_line(spec.type)},
          {"private", private_file(xlator)},
          {"options", meta_directory([&spec] { return option_files(spec.options); })},
          {"subvolumes", meta_directory([&xlator] { return subvolume_links(xlator); })}};
}

Children graph_entries(const Graph& graph) {
  Children entries = {{"top", meta_link(as_file_name(graph.top().name()))}};
  for (const auto& xlator : graph.xlators())
    entries.emplace(as_file_name(xlator->name()),
                    meta_directory([&xlator] { return xlator_entries(*xlator); }));
  return entries;
}

/// Earlier graphs no longer exist. Their directories are empty, and let scripts count the switches.
Children all_graphs(const Graph& graph) {
  const std::string active = std::to_string(graph.id());
  Children entries = {{"active", meta_link(active)},
                      {active, meta_directory([&graph] { return graph_entries(graph); })}};
  for (std::uint32_t id = 0; id < graph.id(); ++id)
    entries.emplace(std::to_string(id), meta_directory([] { return Children{}; }));
  return entries;
}

Result<Void> write_log_level(std::string_view text) {
  if (text.ends_with('\n')) text.remove_suffix(1);
  LogLevel level = LogLevel::info;
  if (text.size() == 1 && text[0] >= '0' && text[0] <= '9')
    level = static_cast<LogLevel>(text[0] - '0');
  else if (!parse_log_level(text, level))
    return fail(Errno::inval, "fuse", "a log level is a digit, or a name such as DEBUG");
  log_sink::set_level(level);
  return Void{};
}

Children logging_entries() {
  MetaEntry level =
      meta_file([] { return fmt::format("{}\n", static_cast<int>(log_sink::level())); }, 0644);
  level.write = write_log_level;
  return {{"loglevel", std::move(level)}};
}

Children bridge_entries(const Bridge& bridge) {
  const auto options = [&bridge] { return option_files({{"mountpoint", bridge.mount_point()}}); };
  return {{"name", meta_line("fuse")},
          {"type", meta_line("mount/fuse")},
          {"private", private_file(bridge)},
          {"options", meta_directory(options)}};
}

std::string command_line_json() {
  std::ifstream file("/proc/self/cmdline");
  std::string line;
  for (std::string word; std::getline(file, word, '\0');) {
    if (!line.empty()) line += ' ';
    for (const char c : word) {
      if (c == '"' || c == '\\' || static_cast<unsigned char>(c) < ' ')
        line += fmt::format("\\u{:04x}", static_cast<int>(c));
      else
        line += c;
    }
  }
  return fmt::format("{{\n  \"Cmdlinestr\": \"{}\"\n}}\n", line);
}

Children top_entries(const Bridge& bridge, const Graph& graph) {
  return {
      {"version", meta_line("{\n  \"Package Version\": \"10.3\"\n}")},
      {"cmdline", meta_file(command_line_json, 0400)},  // --xlator-option may set a password
      {"frames", meta_line(fmt::format("{{\n  \"Call_Count\": {}\n}}", bridge.requests_.size()))},
      {"logging", meta_directory(logging_entries)},
      {"root", meta_directory([&bridge] { return bridge_entries(bridge); })},
      {"graphs", meta_directory([&graph] { return all_graphs(graph); })}};
}

}  // namespace

std::optional<MetaEntry> find_meta_entry(const Bridge& bridge, const Graph& graph,
                                         std::string_view path) {
  MetaEntry entry = meta_directory([&bridge, &graph] { return top_entries(bridge, graph); });
  while (!path.empty()) {
    path.remove_prefix(1);
    const std::string_view name = path.substr(0, path.find('/'));
    path.remove_prefix(name.size());
    if (!entry.children) return std::nullopt;
    Children children = entry.children();
    const auto found = children.find(name);
    if (found == children.end()) return std::nullopt;
    entry = std::move(found->second);
  }
  return entry;
}

}  // namespace ashlar::fuse
