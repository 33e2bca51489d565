// Determines the state that heal info shows for an object, without changing it.
#include "xlators/cluster/replicate/heal/healer.h"

namespace ashlar::replicate {
namespace {

constexpr std::string_view domain_count_prefix = "glusterfs.inodelk-dom-prefix:";

/// The highest number of locks in the domain that a brick reports.
std::int64_t locks_in(const Answers<Lookup>& answers, const std::string& domain) {
  std::int64_t most = 0;
  const std::string key = std::string(domain_count_prefix) + domain;
  for (const std::size_t child : succeeded(answers))
    most = std::max(most, (*answers[child])->xdata.get_int(key).value_or(0));
  return most;
}

}  // namespace

Result<std::string> Healer::describe_state(const Call& caller, const InodePtr& inode) {
  Call call = own_call(caller);
  const std::string healers = group_.domain() + ":self-heal";
  Dict xdata;
  xdata.set_int(keys::multi_dom_lk_count, 1);
  for (const std::string& domain : {group_.domain(), healers})
    xdata.set_int(DictKey(std::string(domain_count_prefix) + domain), 0);
  const Inspection found = look(call, Loc::of(inode), xdata, group_.up());
  if (succeeded(found.answers).empty()) return std::unexpected(most_relevant_error(found.answers));
  const Needs needs = this->needs(found.seen, group_.all());
  bool is_pending = false, has_many_dirty = false;
  bool is_split = has_fault(found.witnesses, ChangeType::entry);
  for (const ChangeType type : all_types) {
    is_pending = is_pending || has_pending(found.witnesses, type);
    for (const auto& witness : found.witnesses)
      has_many_dirty =
          has_many_dirty || (witness && witness->dirty[type] + witness->faults[type] > 1);
    // On a directory the data word only asks for a full crawl.
    if (type == ChangeType::data && !needs.data) continue;
    const auto direction = direction_of(group_, found.witnesses, type);
    is_split = is_split || (direction && direction->is_split_brain());
  }
  const std::string_view suffix = is_pending ? "-pending" : "";
  if (is_split) return fmt::format("split-brain{}", suffix);
  // The counters that name the object may be on the brick that cannot be read.
  if (!with_disk_error(found.answers).empty()) return fmt::format("heal{}", suffix);
  if (!needs.any()) return std::string("no-heal");
  if (is_pending)
    return fmt::format("{}{}", locks_in(found.answers, healers) > 0 ? "possibly-healing" : "heal",
                       suffix);
  // The object is only dirty, which is normal while a client holds its lock.
  if (!has_many_dirty && locks_in(found.answers, group_.domain()) > 0)
    return std::string("no-heal");
  return std::string("heal");
}

}  // namespace ashlar::replicate
