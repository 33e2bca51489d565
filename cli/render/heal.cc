// Renders `volume heal VOLUME info` as text and XML.
#include <fmt/format.h>

#include <algorithm>

#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/render.h"

namespace ashlar::cli {
namespace {

/// The entries that one brick reports as needing heal.
struct BrickHeals {
  explicit BrickHeals(const Json& brick)
      : is_connected(field(brick, "entries").is_array()),
        entries(field(brick, "entries")),
        counts(field(brick, "counts")) {}
  /// An earlier release sends no counts, and lists all entries that it knows.
  std::int64_t count(std::string_view state) const {
    if (counts.is_object()) return counts.value(std::string(state), std::int64_t{0});
    return std::ranges::count_if(entries,
                                 [&](const Json& entry) { return text(entry, "state") == state; });
  }
  std::string number_text(std::int64_t number) const {
    return is_connected ? std::to_string(number) : "-";
  }
  std::int64_t total() const {
    return count("heal") + count("split-brain") + count("possibly-healing");
  }
  std::string all() const { return number_text(total()); }
  std::string in_state(std::string_view state) const { return number_text(count(state)); }
  bool is_connected;
  const Json& entries;
  const Json& counts;
};

std::string status_of(const Json& brick, const BrickHeals& heals) {
  if (heals.is_connected) return "Connected";
  const std::string status = optional_text(brick, "status");
  return status.empty() || status == "Brick is not connected"
             ? "Transport endpoint is not connected"
             : status;
}

std::string entry_line(const Json& entry, bool only_split_brain) {
  const std::string path = shown_name(entry, "path");
  const std::string& state = text(entry, "state");
  if (only_split_brain) return path + "\n";
  if (state == "split-brain") return path + " - Is in split-brain\n";
  if (entry.contains("unverified"))
    return path + " - Brick may have lost recent changes; not yet compared with its peers\n";
  if (entry.contains("waiting"))
    return path + " - Brick waits until its partner declares it current\n";
  if (state == "possibly-healing") return path + " - Possibly undergoing heal\n";
  return path + " \n";
}

std::string summary_text(const BrickHeals& heals) {
  return fmt::format(
      "Total Number of entries: {}\nNumber of entries in heal pending: {}\nNumber of entries in "
      "split-brain: {}\nNumber of entries possibly healing: {}\n",
      heals.all(), heals.in_state("heal"), heals.in_state("split-brain"),
      heals.in_state("possibly-healing"));
}

void add_summary(Element& parent, const BrickHeals& heals) {
  parent.add("totalNumberOfEntries", heals.all(), JsonType::number);
  parent.add("numberOfEntriesInHealPending", heals.in_state("heal"), JsonType::number);
  parent.add("numberOfEntriesInSplitBrain", heals.in_state("split-brain"), JsonType::number);
  parent.add("numberOfEntriesPossiblyHealing", heals.in_state("possibly-healing"),
             JsonType::number);
}

void add_entries(Element& parent, const BrickHeals& heals, bool only_split_brain) {
  for (const Json& entry : heals.entries) {
    if (only_split_brain && text(entry, "state") != "split-brain") continue;
    Element& file = parent.group("file");
    file.add_attribute("gfid", text(entry, "gfid"));
    file.add_content("path", text(entry, "path"));
  }
}

void add_healed_brick(Element& parent, const Json& brick, std::string_view form) {
  const BrickHeals heals(brick);
  const bool only_split_brain = form == "split-brain";
  Element& item = form == "summary" ? parent.group("brick") : parent.group("brick", {"file"});
  item.add_attribute("hostUuid", heals.is_connected ? text(brick, "host_uuid") : "-",
                     JsonType::optional_text);
  item.add("name", text(brick, "name"));
  if (form != "summary") add_entries(item, heals, only_split_brain);
  item.add("status", status_of(brick, heals));
  if (form == "summary")
    add_summary(item, heals);
  else
    item.add("numberOfEntries", only_split_brain ? heals.in_state("split-brain") : heals.all(),
             JsonType::number);
}

}  // namespace

std::string render_text_heal_info(const Json& data, std::string_view form) {
  const bool only_split_brain = form == "split-brain";
  std::string lines;
  for (const Json& brick : list(data, "bricks")) {
    const BrickHeals heals(brick);
    lines += fmt::format("Brick {}\n", text(brick, "name"));
    for (const Json& entry : heals.entries) {
      const bool is_shown = !only_split_brain || text(entry, "state") == "split-brain";
      if (form != "summary" && is_shown) lines += entry_line(entry, only_split_brain);
    }
    lines += fmt::format("Status: {}\n", status_of(brick, heals));
    if (form == "summary")
      lines += summary_text(heals);
    else if (only_split_brain)
      lines += fmt::format("Number of entries in split-brain: {}\n", heals.in_state("split-brain"));
    else
      lines += fmt::format("Number of entries: {}\n", heals.all());
    lines += "\n";
  }
  return lines;
}

std::string render_heal_omissions(const Json& data, std::string_view form) {
  std::string lines;
  for (const Json& brick : list(data, "bricks")) {
    const BrickHeals heals(brick);
    const std::int64_t wanted = form == "split-brain" ? heals.count(form) : heals.total();
    if (heals.counts.is_object() && heals.count("uninspected") > 0)
      lines += fmt::format(
          "Note: brick {} has too many entries to examine them for a summary. The number is the "
          "size of its heal index, and includes any files in split brain.\n",
          text(brick, "name"));
    if (brick.contains("remedy"))
      lines += fmt::format("Note: brick {} serves no files, because it may lack changes. {}.\n",
                           text(brick, "name"), text(brick, "remedy"));
    if (form == "summary" || wanted <= std::ssize(heals.entries)) continue;
    lines += fmt::format("Note: only {} of the {} entries of brick {} are listed.\n",
                         heals.entries.size(), wanted, text(brick, "name"));
  }
  return lines;
}

Element render_xml_heal_info(const Reply& reply, std::string_view form) {
  Element root("cliOutput");
  Element& bricks = root.group("healInfo").group("bricks", {"brick"});
  if (reply.op_ret == 0)
    for (const Json& brick : list(reply.data, "bricks")) add_healed_brick(bricks, brick, form);
  add_outcome(root, {.op_ret = reply.op_ret == 0 ? 0 : -1,
                     .op_errno = reply.op_errno,
                     .op_errstr = reply.op_errstr});
  return root;
}

}  // namespace ashlar::cli
