// Merges the copies of each request, joins the steps of renames, and reconstructs former paths.
#include "client/journal/audit_trail.h"

#include <algorithm>
#include <ranges>
#include <utility>

namespace ashlar::journal {
namespace {

using Fop = NameChange::Fop;

/// A write delegation delays a change by a minute at most.
constexpr std::int64_t client_clock_margin_s = 120;
constexpr int path_depth_max = 4096;

/// The client's time is that of the system call, but a client with a wrong clock must not hide it.
FileTime time_of(const NameChange& change) {
  const bool is_plausible =
      change.client_time.sec >= change.brick_time.sec - client_clock_margin_s &&
      change.client_time.sec <= change.brick_time.sec + client_clock_margin_s;
  return is_plausible ? change.client_time : change.brick_time;
}

/// A mount links and unlinks for a rename that must not replace its target. Distribute does so
/// between subvolumes, within one request.
bool completes(const NameChange& unlink, const NameChange& link) {
  return unlink.name.parent == link.old_name.parent && unlink.name != link.name &&
         (!unlink.is_internal || unlink.client_time == link.client_time);
}

}  // namespace

void AuditTrail::add(const NameChange& change) {
  if (change.error != Errno::ok || change.fop < Fop::rename_link) return;
  if (change.fop == Fop::rmdir) removed_directories_[change.gfid] = change.name;
  if (change.is_internal && (change.fop != Fop::unlink || change.pid == pids::rebalance)) return;
  auto& counts = counts_[{change.client_time, change.client, change.pid, change.fop,
                          change.is_internal, change.name, change.old_name}];
  const std::size_t count = ++counts[change.brick];
  if (std::ranges::count_if(counts, [&](const auto& other) { return other.second >= count; }) == 1)
    changes_.push_back(change);
}

/// Afterwards, the changes that are not internal are unlinks, rmdirs and renames.
void AuditTrail::join_renames() {
  std::map<std::pair<std::uint64_t, std::int32_t>, std::vector<NameChange*>> open_links;
  for (NameChange& change : changes_) {
    if (change.fop == Fop::rename_link) {
      change.is_internal = true;
      open_links[{change.client, change.pid}].push_back(&change);
    }
    const auto links = open_links.find({change.client, change.pid});
    if (change.fop != Fop::unlink || links == open_links.end()) continue;
    const auto link = std::ranges::find_if(
        links->second, [&](const NameChange* open) { return completes(change, *open); });
    if (link == links->second.end()) continue;
    (*link)->fop = Fop::rename;
    (*link)->old_name = change.name;
    (*link)->is_internal = false;
    change.is_internal = true;
    links->second.erase(link);
  }
}

Result<std::optional<Name>> AuditTrail::location(const Gfid& directory) {
  if (const auto known = locations_.find(directory); known != locations_.end())
    return known->second;
  std::optional<Name> name;
  TRY(const std::optional<std::string> path, tree_.directory_path(directory));
  if (path) {
    const std::size_t start = path->rfind('/') + 1;  // 0 if there is no slash
    TRY(const std::optional<Gfid> parent, tree_.resolve(std::string_view(*path).substr(0, start)));
    if (parent) name = Name{*parent, path->substr(start)};
  } else if (const auto removed = removed_directories_.find(directory);
             removed != removed_directories_.end()) {
    name = removed->second;
  }
  return locations_[directory] = name;
}

/// A directory whose place is unknown appears as its gfid.
Result<std::string> AuditTrail::path_of(Name name) {
  std::string path = name.name;
  for (int depth = 0; !name.parent.is_root(); ++depth) {
    TRY(const std::optional<Name> above, location(name.parent));
    if (!above || depth == path_depth_max) return join("<gfid:" + name.parent.text() + '>', path);
    name = *above;
    path = join(name.name, path);
  }
  return path;
}

/// Goes back from the present, and undoes each change of a directory on the way.
Result<std::vector<AuditEvent>> AuditTrail::events() {
  counts_.clear();
  std::ranges::stable_sort(changes_, {}, [](const NameChange& change) {
    return std::pair(time_of(change), change.fop);
  });
  join_renames();
  std::vector<AuditEvent> events;
  for (const NameChange& change : std::views::reverse(changes_)) {
    if (change.is_internal) continue;
    const bool is_rename = change.fop == Fop::rename;
    const Name& old_name = is_rename ? change.old_name : change.name;
    AuditEvent event{.time = time_of(change),
                     .action = change.is_directory ? "rmdir" : "unlink",
                     .uid = change.uid,
                     .pid = change.pid,
                     .host = change.host};
    TRY(event.path, path_of(old_name));
    if (is_rename) {
      TRY(std::string new_path, path_of(change.name));
      // A rename into the recycle bin is the user's deletion.
      if (!is_hidden(new_path)) {
        event.action = "rename";
        event.new_path = std::move(new_path);
      }
    }
    if (change.is_directory) locations_[change.gfid] = old_name;
    if (!is_hidden(event.path)) events.push_back(std::move(event));
  }
  std::ranges::reverse(events);
  return events;
}

}  // namespace ashlar::journal
