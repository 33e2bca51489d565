// Heals the objects that a brick's indices list. Directories come first, because their heal creates
// the names of files. Then come the files that are closest to being lost.
#include <dirent.h>

#include <map>

#include "protocol/fops/gone.h"
#include "protocol/index_keys.h"
#include "xlators/cluster/common/heal/heal_daemon.h"
#include "xlators/cluster/common/listing.h"

namespace ashlar::cluster {
namespace {

/// The heal of files begins when so many have been examined, or all.
constexpr std::size_t estimates_before_heal = 10000;
/// A client that keeps creating directories must not postpone the heal of files for ever.
constexpr int levels_before_files = 32;
/// Nor must a brick that keeps reconnecting while the files are examined.
constexpr int fruitless_restarts_max = 2;

}  // namespace

/// An object, and the indices of the child that list it.
struct HealDaemon::Listed {
  Gfid gfid;
  std::array<bool, index_keys::lists.size()> lists{};
  std::uint32_t type = 0;  ///< 0 if the child did not report it.
  HealEstimate estimate = {};
  Result<Healed> outcome = Healed::incomplete;
};

struct HealDaemon::Index {
  std::array<InodePtr, index_keys::lists.size()> lists;  ///< Null if the brick has no such index.
  std::vector<Listed> objects;
};

/// Null when the brick keeps no such index.
Result<InodePtr> HealDaemon::index_directory(std::size_t child, std::string_view name) {
  Call call = daemon_call();
  const auto found = group_.wind(
      child, call, Getxattr{.loc = Loc::of(group_.inodes().root()), .name_ = std::string(name)});
  if (!found && found.error() == Errno::nodata) return InodePtr();
  if (!found) return std::unexpected(found.error());
  const auto gfid = found->dict.get_gfid(name);
  if (!gfid || gfid->is_null()) return InodePtr();
  Lookup look{.loc = Loc::of(group_.inodes().intern(*gfid, S_IFDIR))};
  look.xdata.set_int(index_keys::type_request, 1);
  const auto there = group_.wind(child, call, look);
  if (there) return look.loc.inode;
  if (is_gone(there.error().code)) return InodePtr();
  return std::unexpected(there.error());
}

/// Returns each listed object once. The daemons of several nodes heal the same objects, so each
/// starts at a random position; otherwise all would wait for the same lock.
Result<HealDaemon::Index> HealDaemon::read_index(std::size_t child) {
  Index index;
  Call call = daemon_call();
  std::map<Gfid, std::size_t> places;
  Dict with_types;
  with_types.set_int(keys::get_gfid_type, 1);
  for (std::size_t list = 0; list < index_keys::lists.size(); ++list) {
    TRY(index.lists[list], index_directory(child, index_keys::lists[list].text));
    if (!index.lists[list]) continue;
    TRY(const std::vector<DirEntry> entries,
        entries_on(group_, call, index.lists[list], child, with_types));
    for (const DirEntry& entry : entries) {
      const auto gfid = Gfid::parse(entry.name);
      if (!gfid || gfid->is_null()) continue;
      const auto place = places.emplace(*gfid, index.objects.size());
      if (place.second) index.objects.push_back({.gfid = *gfid});
      Listed& listed = index.objects[place.first->second];
      listed.lists[list] = true;
      if (entry.d_type != DT_UNKNOWN) listed.type = DTTOIF(entry.d_type);
    }
  }
  if (!index.objects.empty())
    std::ranges::rotate(index.objects,
                        index.objects.begin() + static_cast<std::ptrdiff_t>(group_.lane().random() %
                                                                            index.objects.size()));
  return index;
}

Result<Void> HealDaemon::heal_index(std::size_t child, HealCrawl& crawl) {
  backlog_ = Backlog();
  if (work_.heal_policy().begins_at_root)
    record_outcome(Gfid::root(), work_.heal_object(daemon_call(), group_.inodes().root()), crawl);
  // The heal of a directory adds its entries to the index.
  std::set<Gfid> tried;
  for (int level = 1; may_run(child) && !this_fiber::stopping(); ++level) {
    TRY(Index index, read_index(child));
    std::vector<Listed*> unknown;
    for (Listed& one : index.objects)
      if (one.type == 0) unknown.push_back(&one);
    for_each_parallel(child, unknown, [&](Listed* one) { find_type(child, index, *one); });
    if (heal_directories(child, index, tried, crawl) && level < levels_before_files) continue;
    heal_files(child, index, crawl);
    break;
  }
  if (this_fiber::stopping()) return group_.raise(Errno::canceled);
  return Void{};
}

/// Heals the directories that are not in `tried`, and adds them. Returns true if it has healed one.
/// Suspends.
bool HealDaemon::heal_directories(std::size_t child, Index& index, std::set<Gfid>& tried,
                                  HealCrawl& crawl) {
  const std::uint64_t healed_before = crawl.healed;
  std::vector<Listed*> directories;
  for (Listed& one : index.objects)
    if (one.type == S_IFDIR && tried.insert(one.gfid).second) directories.push_back(&one);
  // A directory that a brick lacks is created by the heal of its parent, so retry while there is
  // progress.
  while (!directories.empty()) {
    for_each_parallel(child, directories, [&](Listed* one) {
      examine(*one);
      heal_listed(child, index, *one, crawl);
    });
    const std::size_t before = directories.size();
    std::erase_if(directories,
                  [](const Listed* one) { return one->outcome != Healed::incomplete; });
    if (directories.size() == before || !may_run(child)) break;
  }
  for (const Listed* one : directories) record_outcome(one->gfid, Healed::incomplete, crawl);
  return crawl.healed > healed_before;
}

/// Heals all other objects in the order of the backlog, which a second fiber fills meanwhile. When
/// a child connects or disconnects, the margins change, and a new sweep takes over. Suspends.
void HealDaemon::heal_files(std::size_t child, Index& index, HealCrawl& crawl) {
  std::vector<Listed*> files;
  for (Listed& one : index.objects)
    if (one.type != 0 && one.type != S_IFDIR) files.push_back(&one);
  // The sweep of a child with an empty index must not reset the count of restarts.
  if (files.empty()) return;
  backlog_ = Backlog(files.size());
  const std::uint32_t generation = group_.generation();
  const std::uint64_t healed_before = crawl.healed;
  const bool may_restart = fruitless_restarts_ < fruitless_restarts_max;
  const auto is_current = [&] {
    return (group_.generation() == generation || !may_restart) && !nursery_.is_closing();
  };
  bool is_estimating = true;
  Condition estimated;
  Nursery estimates;
  estimates.spawn([&] {
    for_each_parallel(child, files, [&](Listed*& one) {
      if (!is_current()) return;
      examine(*one);
      backlog_.add(static_cast<std::size_t>(&one - files.data()), one->estimate);
      if (backlog_.added() >= estimates_before_heal) estimated.notify_all();
    });
    is_estimating = false;
    estimated.notify_all();
  });
  for_each_parallel(child, files, [&](const Listed*) {
    estimated.wait_until([&] {
      return !is_estimating || (backlog_.has_next() && backlog_.added() >= estimates_before_heal);
    });
    if (!backlog_.has_next() || !is_current()) return;
    Listed& one = *files[backlog_.take(group_.lane().now())];
    heal_listed(child, index, one, crawl);
    if (one.outcome == Healed::incomplete) record_outcome(one.gfid, one.outcome, crawl);
    if (one.outcome == Healed::healed || one.outcome == Healed::clean)
      backlog_.remove(one.estimate);
  });
  estimates.close();
  const bool is_fruitless = !is_current() && crawl.healed == healed_before;
  fruitless_restarts_ = is_fruitless ? fruitless_restarts_ + 1 : 0;
  if (!is_current()) wake();
}

/// An object that cannot be examined comes last; its heal reports the error. Suspends.
void HealDaemon::examine(Listed& listed) {
  listed.estimate = work_.estimate(daemon_call(), group_.inodes().intern(listed.gfid, listed.type))
                        .value_or(HealEstimate{.margin = children_max});
}

/// cost  1 round trip. Suspends.
void HealDaemon::find_type(std::size_t child, const Index& index, Listed& listed) {
  Call call = daemon_call();
  const Loc loc = Loc::of(group_.inodes().intern(listed.gfid));
  const auto there = group_.wind(child, call, Lookup{.loc = loc});
  if (there)
    listed.type = there->stat.type();
  else if (is_gone(there.error().code))
    drop_from_index(child, index, listed);
}

/// The caller records an incomplete heal, because it may retry the object. Suspends.
void HealDaemon::heal_listed(std::size_t child, const Index& index, Listed& listed,
                             HealCrawl& crawl) {
  const InodePtr inode = group_.inodes().intern(listed.gfid, listed.type);
  listed.outcome = heal_paced(inode, listed.estimate);
  if (listed.outcome == Healed::clean && is_still_listed(child, index, listed))
    clear_index_entries(inode);
  if (listed.outcome != Healed::incomplete) record_outcome(listed.gfid, listed.outcome, crawl);
}

/// False if another daemon has healed the object meanwhile.
/// cost  1 round trip. Suspends.
bool HealDaemon::is_still_listed(std::size_t child, const Index& index, const Listed& listed) {
  Call call = daemon_call();
  for (std::size_t list = 0; list < index.lists.size(); ++list)
    if (listed.lists[list] &&
        group_.wind(child, call, Lookup{.loc = Loc::of(index.lists[list], listed.gfid.text())}))
      return true;
  return false;
}

/// Errors are ignored, because the next sweep finds the entry again. Suspends.
void HealDaemon::drop_from_index(std::size_t child, const Index& index, const Listed& listed) {
  Call call = daemon_call();
  for (std::size_t list = 0; list < index.lists.size(); ++list) {
    if (!listed.lists[list]) continue;
    const Loc place = Loc::of(index.lists[list], listed.gfid.text());
    if (index_keys::lists[list].text == index_keys::changes_list.text)
      (void)group_.wind(child, call, Rmdir{.loc = place, .xflags = 1});
    else
      (void)group_.wind(child, call, Unlink{.loc = place});
  }
}

/// Sends an xattrop of zeros. Each brick finds the counters zero and drops its index entry.
void HealDaemon::clear_index_entries(const InodePtr& inode) {
  Call call = daemon_call();
  (void)group_.wind_all(group_.up(), call, work_.zeros(inode));
}

}  // namespace ashlar::cluster
