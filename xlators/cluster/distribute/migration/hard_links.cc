// Finds all names of a file on the source and on the target. They migrate together.
#include <algorithm>
#include <utility>

#include "protocol/keys.h"
#include "xlators/cluster/distribute/migration/migrator_job.h"
#include "xlators/cluster/distribute/migration/steps.h"
#include "xlators/cluster/distribute/namespace/lock_set.h"

namespace ashlar::distribute {

/// All names of the file. The link count may come from a replica that missed a link; `prepare`
/// detects that.
Result<std::vector<Loc>> Migrator::names_of(Job& job) {
  std::vector<Loc> names = {Loc::of(job.name.parent, job.name.name)};
  if (job.stat.nlink == 1 && job.stat.is_regular() && !distrusts_nlink_) return names;
  TRY(const std::vector<Loc> others, names_on(job, job.source, names));
  names.insert(names.end(), others.begin(), others.end());
  return names;
}

/// The file's names on the subvolume, from its gfid2path xattrs, except the `known` ones. Suspends;
/// cost 1 round trip, and 1 more if there are any
Result<std::vector<Loc>> Migrator::names_on(Job& job, Child child, const std::vector<Loc>& known) {
  Call call = call_;
  Lookup look{.loc = Loc::of(job.inode)};
  look.xdata.set_int(lookup_keys::all_gfid2path, static_cast<std::int64_t>(0));
  TRY(const Lookup::Reply reply, at(child, call, look));
  return existing_names(job, child, recorded_names(reply.xdata, known));
}

Result<std::vector<Loc>> Migrator::find_names(Child child, const Gfid& gfid) {
  Call call = call_;
  Job job{.inode = inodes().intern(gfid), .copy_lock = LockSet(context_, call_)};
  LockSet file(context_, call_);
  TRY_VOID(file.lock_inode(child, job.inode, dht_keys::migrate_domain, Flock::write));
  Lookup look{.loc = Loc::of(job.inode), .xdata = with_own_keys({})};
  look.xdata.set_int(lookup_keys::all_gfid2path, static_cast<std::int64_t>(0));
  const Result<Lookup::Reply> found = at(child, call, look);
  if (!found) return std::unexpected(found.error());
  if (is_linkto(found) || found->stat.nlink == 0) return std::vector<Loc>{};
  const std::vector<Loc> recorded = recorded_names(found->xdata, {});
  if (recorded.empty())
    return raise(Errno::nodata,
                 "no directory lists it, and its bricks record no name for it; 'find "
                 "BRICK -samefile' with its handle in .glusterfs shows its path");
  return existing_names(job, child, recorded);
}

Result<std::optional<Loc>> Migrator::name_in_mount(Child child, const Gfid& gfid, Policy& policy) {
  Call call = call_;
  TRY(const std::vector<Loc> names, find_names(child, gfid));
  if (names.empty() || (names.size() > 1 && !policy.with_hard_links)) return std::nullopt;
  const Loc& first = names.front();
  if (std::ranges::any_of(names, [](const Loc& one) { return one.parent->is_root(); }))
    return first;
  // Bricks record the real parent, which a mount of that subdirectory knows only as its root.
  Lookup in_root{.loc = Loc::of(inodes().root(), first.name)};
  if (const auto found = at(child, call, in_root); !found || found->stat.gfid != gfid) return first;
  policy.mounted_directory = first.pargfid();
  return Loc::of(inodes().root(), first.name);
}

/// As names_in(), without the `known` names.
std::vector<Loc> Migrator::recorded_names(const Dict& xattrs, const std::vector<Loc>& known) const {
  std::vector<Loc> names;
  for (Loc& loc : names_in(xattrs)) {
    if (loc.pargfid() == policy_.mounted_directory) loc.parent = inodes().root();
    const bool is_known = std::ranges::any_of(
        known, [&](const Loc& one) { return one.parent == loc.parent && one.name == loc.name; });
    if (!is_known) names.push_back(std::move(loc));
  }
  return names;
}

/// Those of `names` that lead to the file on the subvolume. A replica that missed an unlink still
/// records the name. Only its directory is pending heal, so only a lookup by name gives the truth.
/// Suspends; cost 0, or 1 round trip
Result<std::vector<Loc>> Migrator::existing_names(Job& job, Child child,
                                                  const std::vector<Loc>& names) {
  const auto answers = parallel(names, [&](const Loc& name) {
    Call call = call_;
    Lookup look{.loc = name};
    return at(child, call, look);
  });
  std::vector<Loc> there;
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (!answers[i] && !is_absent(answers[i].error().code))
      return std::unexpected(answers[i].error());
    if (answers[i] && answers[i]->stat.gfid == job.inode->gfid()) there.push_back(names[i]);
  }
  return there;
}

/// The target may have a stale linkto file of a removed name, which would become a name of the file
/// again, even if only one brick has it. Such names are collected for repair.
/// errors  again: there was one. Suspends; cost 1 round trip, 2 when there is one
Result<Void> Migrator::check_target(Job& job, std::size_t names_expected) {
  Call call = call_;
  Lookup look{.loc = Loc::of(job.inode)};
  look.xdata.set_int(lookup_keys::all_gfid2path, static_cast<std::int64_t>(0));
  TRY(const auto there, unless_gone(at(job.target, call, look)));
  if (!there) return Void{};
  const std::int64_t links =
      there->xdata.get_int(keys::response_link_count).value_or(there->stat.nlink);
  if (std::cmp_less_equal(links, names_expected)) return Void{};
  TRY(job.strays, existing_names(job, job.target, recorded_names(there->xdata, job.names)));
  return raise(Errno::again, "the target has a stale linkto file of a removed hard link");
}

}  // namespace ashlar::distribute
