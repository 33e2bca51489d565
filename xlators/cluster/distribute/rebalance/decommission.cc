// The extra work of a rebalance for remove-brick: nothing may remain on decommissioned subvolumes.
#include <fmt/format.h>

#include <set>

#include "core/graph.h"
#include "protocol/cluster/generation.h"
#include "protocol/cluster/migration.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/namespace/name_locks.h"
#include "xlators/cluster/distribute/rebalance/rebalance.h"
#include "xlators/cluster/distribute/retry_limits.h"

namespace ashlar::distribute {

/// A client can rename a file from a directory ahead of the crawl to one behind it. Lookups still
/// find that file, but its data must not stay on a decommissioned subvolume. So the crawl repeats
/// until it finds nothing there twice in a row, or cannot migrate what it finds. A file that was
/// found but neither migrated nor failed was renamed just then, and is still there.
Result<Void> Rebalance::drain_decommissioned() {
  constexpr int empty_wanted = 2;
  int empty = found_on_decommissioned_ == 0 ? 1 : 0;
  for (int idle = 0; empty < empty_wanted && !is_ending();) {
    const std::uint64_t moved_before = counters_.files;
    if (found_on_decommissioned_ > 0) {  // they are found again
      counters_.failures = counters_.skipped = 0;
      remaining_.clear();
      counted_links_.clear();
      failed_directories_.clear();
    }
    found_on_decommissioned_ = 0;
    is_repeat_crawl_ = true;
    TRY_VOID(crawl(inodes().root()));
    has_resumed_ = false;
    if (found_on_decommissioned_ == 0 && empty + 1 == empty_wanted) TRY_VOID(crawl_by_handles());
    empty = found_on_decommissioned_ == 0 ? empty + 1 : 0;
    if (empty > 0) continue;
    if (counters_.files != moved_before) {
      idle = 0;
      continue;
    }
    if (counters_.failures > 0 || counters_.skipped > 0) break;
    if (++idle == retry_limits::idle_crawls) {
      counters_.failures = remaining_[SkipReason::changing].files = found_on_decommissioned_;
      log_.error(
          "{} files remain on decommissioned bricks after {} crawls, because clients keep renaming "
          "them; start the task again",
          found_on_decommissioned_, retry_limits::idle_crawls);
      break;
    }
    this_fiber::sleep_for(std::chrono::milliseconds(1 << idle));
  }
  return Void{};
}

/// Renames can take a file or a tree past any number of crawls, but they do not change its handle
/// in .glusterfs. So this asks the decommissioned bricks for their gfids and crawls the parent
/// directories of those files. Suspends
Result<Void> Rebalance::crawl_by_handles() {
  for (const Child child : all_) {
    if (!is_decommissioned_[child]) continue;
    for (const char digit : inventory_keys::digits) {
      if (is_ending()) return Void{};
      TRY(const std::vector<std::string> gfids,
          ask_bricks(child, std::string(inventory_keys::gfids) + digit));
      for (const Gfid& directory : directories_of(child, gfids))
        TRY_VOID(crawl(inodes().intern(directory, S_IFDIR)));
    }
  }
  return Void{};
}

/// The parent directories of those files that the subvolume really has. A single brick may list a
/// file whose removal it missed. Suspends
std::set<Gfid> Rebalance::directories_of(Child child, const std::vector<std::string>& gfids) {
  std::set<Gfid> directories;
  Migrator migrator(migrator_parts_, call_, {});
  for (const std::string& word : std::set(gfids.begin(), gfids.end())) {
    const auto gfid = Gfid::parse(word);
    if (!gfid) continue;
    const Result<std::vector<Loc>> names = migrator.find_names(child, *gfid);
    if (names ? names->empty() : is_absent(names.error().code)) continue;
    ++found_on_decommissioned_;
    if (names) {
      for (const Loc& name : *names) directories.insert(name.parent->gfid());
      continue;
    }
    count_remaining(SkipReason::error, child, Loc::of(inodes().intern(*gfid)), {},
                    describe(names.error()));
  }
  return directories;
}

namespace {

/// Returns whether the request has reached the brick, or more than half of the translator's
/// children. Fewer can all have missed the same file.
/// errors  again: a creation has not ended. Suspends; cost 1 round trip
Result<bool> seal_majority(Xlator& xlator, Call call) {
  if (xlator.children().empty()) {
    Ipc request{.op = seal::set_ipc};
    const Result<Ipc::Reply> reply = xlator.fop(call, request);
    if (!reply && reply.error() == Errno::again) return std::unexpected(reply.error());
    return reply || reply.error() != Errno::notconn;
  }
  std::span<Xlator* const> children = xlator.children();
  const auto spec = std::ranges::find(xlator.graph().spec(), xlator.name(), &XlatorSpec::name);
  if (spec->options.contains("thin-arbiter")) children = children.first(2);  // it has no files
  std::size_t sealed = 0;
  for (const Result<bool>& outcome :
       parallel(children, [&](Xlator* child) { return seal_majority(*child, call); })) {
    TRY(const bool is_sealed, outcome);
    if (is_sealed) ++sealed;
  }
  return 2 * sealed > children.size();
}

}  // namespace

/// Makes the bricks of a subvolume refuse new files. Those that are down cannot form a quorum
/// without one that refuses. Bricks of earlier releases do not know the request.
/// errors  notconn: too few bricks are up · as seal_majority(). Suspends; cost 1 round trip
Result<Void> Rebalance::seal_bricks(Child child) {
  TRY(const bool is_sealed, seal_majority(*xlator().children()[child], call_));
  if (!is_sealed || !is_up_[child])
    return raise(Errno::notconn,
                 fmt::format("too many bricks of subvolume {} are down", child_name(child)));
  return Void{};
}

/// Seals the decommissioned subvolumes and counts their files. It finds them by their handles and
/// asks no other subvolume, so it also finds those in directories that exist nowhere else.
/// Deleted files count while they are open.
/// Suspends; cost 34 round trips for each subvolume, and 4 for each file
Result<Void> Rebalance::examine_decommissioned() {
  Migrator migrator(migrator_parts_, call_, {});
  for (const Child child : all_) {
    if (!is_decommissioned_[child]) continue;
    TRY_VOID(seal_bricks(child));
    for (const char digit : inventory_keys::digits) {
      TRY(const std::vector<std::string> words,
          ask_bricks(child, std::string(inventory_keys::gfids) + digit));
      TRY_VOID(seal_bricks(child));  // the answer counts only if a majority is still there
      for (const std::string& word : std::set(words.begin(), words.end())) {
        const std::optional<Gfid> gfid = Gfid::parse(word);
        if (!gfid) continue;
        // The names serve only the report, because the records of them can be outdated.
        const Result<std::vector<Loc>> names = migrator.find_names(child, *gfid);
        const Loc file = Loc::of(inodes().intern(*gfid));
        Call call = call_;
        Lookup look{.loc = file, .xdata = with_own_keys({})};
        const Result<Lookup::Reply> found = at(child, call, look);
        if (found ? is_linkto(found) || found->stat.nlink == 0 : is_absent(found.error().code))
          continue;
        if (!found && found.error() == Errno::notconn) return std::unexpected(found.error());
        count_remaining(SkipReason::arrived, child,
                        names && !names->empty() ? names->front() : file, {},
                        fmt::format("it is still on {}", child_name(child)));
      }
    }
    TRY(const std::vector<std::string> unlinked, ask_bricks(child, inventory_keys::unlinked));
    for (const std::string& word : std::set(unlinked.begin(), unlinked.end()))
      if (const std::optional<Gfid> gfid = Gfid::parse(word))
        count_remaining(SkipReason::unlinked, child, Loc::of(inodes().intern(*gfid)), {},
                        fmt::format("it was deleted, but is still open on {}", child_name(child)));
  }
  return Void{};
}

/// If the directory's MDS is decommissioned, heals the other copies and makes the hashed subvolume
/// the MDS. Otherwise a copy that missed a change could later be taken as authoritative.
/// errors  again: clients keep changing the attributes. Suspends; cost 0, or about 10 round trips
Result<Void> Rebalance::reassign_mds(const Loc& name, const InodePtr& inode) {
  for (int attempt = 0; attempt < retry_limits::reassign_mds; ++attempt) {
    Call call = call_;
    TRY(const std::optional<Child> mds, directories_.mds_of(call, inode));
    if (!mds || !is_decommissioned_[*mds] || !name.is_named()) return Void{};
    if (attempt > 0) this_fiber::sleep_for(std::chrono::milliseconds(1 << attempt));
    {
      // No client heals the directory while its name is locked.
      TRY(const NamespaceLock lock,
          name_locks_.lock_names(call, {Loc::of(name.parent, name.name)}));
      Call locked = lock.call;
      const Child heir = lock.hashed[0];
      // A negative counter makes heal write the owner, mode and all xattrs, even if the copies look
      // equal.
      TRY_VOID(directories_.count(locked, inode, *mds, -1));
      TRY(const DirectoryView view, heal_.heal_locked(locked, name, inode->gfid(), lock.hashed[0]));
      const bool is_quiet = !view.attributes_differ && view.mds == mds && view.mds_value == 0;
      if (is_quiet && !is_decommissioned_[heir]) {
        // An interruption must not leave two, of which clients would use either. Heal names a new
        // MDS if there is none.
        Removexattr remove{.loc = Loc::of(inode), .name_ = xattrs_.mds};
        TRY_VOID(at(*mds, locked, remove));
        Setxattr assign{.loc = Loc::of(inode)};
        assign.dict.set_bytes(DictKey(xattrs_.mds), std::string(4, '\0'));
        assign.xdata.set_text(keys::internal_fop, "yes");
        TRY_VOID(at(heir, locked, assign));
      }
    }
    TRY_VOID(directories_.refresh_layout(call, inode));
  }
  return raise(Errno::again, fmt::format("clients changed the attributes of the directory during "
                                         "each of {} attempts to reassign its MDS",
                                         retry_limits::reassign_mds));
}

}  // namespace ashlar::distribute
