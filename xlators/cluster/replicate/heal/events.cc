// Posts the event AFR_SPLIT_BRAIN with the fields that it has in GlusterFS. Clients post none,
// because they would repeat it for each access to the file.
#include <fmt/format.h>

#include <map>
#include <string>
#include <utility>

#include "core/reports/report.h"
#include "xlators/cluster/replicate/heal/healer.h"
#include "xlators/cluster/replicate/heal/name/repair.h"

namespace ashlar::replicate {
namespace {

const char* type_in_event(const Iatt& stat) {
  if (stat.is_regular()) return "Regular File";
  return stat.is_dir() ? "Directory" : stat.is_link() ? "Symbolic Link" : "Special File";
}

}  // namespace

void Healer::post_split_brain(const Inode& inode, const char* type) const {
  if (!group_.options().is_heal_daemon) return;
  const std::string gfid = inode.gfid().text();
  post_event(group_.lane(), "AFR_SPLIT_BRAIN",
             {{"subvol", group_.domain()}, {"type", type}, {"file", gfid}, {"gfid", gfid}});
}

void NameRepair::post_split_brain() const {
  if (!group_.options().is_heal_daemon || having_.empty()) return;
  const Iatt& first = stat_on(having_.front());
  const std::string parent = place_.parent->gfid().text();
  std::map<std::string, std::string> fields = {
      {"subvol", group_.domain()},
      {"file", fmt::format("<gfid:{}>/{}", parent, place_.name)},
      {"gfid", parent},
      {"count", "2"}};
  const auto describe_child = [&](std::size_t child) {
    const Iatt& stat = stat_on(child);
    fields[fmt::format("child-{}", child)] = group_[child].xlator->name();
    fields[fmt::format("gfid-{}", child)] = stat.gfid.text();
    fields[fmt::format("type-{}", child)] = type_in_event(stat);
  };
  for (const std::size_t child : having_) {
    const Iatt& stat = stat_on(child);
    if (stat.gfid == first.gfid && stat.type() == first.type()) continue;
    fields["type"] = stat.type() == first.type() ? "gfid" : "file";
    describe_child(having_.front());
    describe_child(child);
    break;
  }
  post_event(group_.lane(), "AFR_SPLIT_BRAIN", std::move(fields));
}

}  // namespace ashlar::replicate
