// Moves a file that has no place in the volume to /lost+found, where an administrator can find it.
#include "protocol/check/lost_found.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>

#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/migration/steps.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"

namespace ashlar::distribute {

/// The rename comes first, so that an interruption never leaves an ordinary file under `from`.
Result<std::string> LinktoRepair::move_to_lost_found(const Call& call, const Loc& from, Child child,
                                                     const MigrationState& file,
                                                     const fsck::Finding& finding) {
  Call root = as_root(call);
  const Result<Loc> to = free_name_in_lost_found(root, file.stat.gfid);
  if (!to)
    return raise(
        to.error() == Errno::notconn ? Errno::notconn : Errno::io,
        fmt::format("{}: cannot move it to /lost+found: {}", describe(from), describe(to.error())));
  const InodePtr inode = inodes().intern(file.stat);
  TRY_VOID(fsck::label(root, *xlator().children()[child], inode, finding));
  Rename move{.from = Loc::of(from.parent, from.name, inode), .to = *to};
  TRY_VOID(at(child, root, move));
  std::string path = fsck::LostFound::path_of(*to);
  reached("distribute: a file is moved to /lost+found");
  log_.warning("{}: moved from {} to {}: {}", describe(from), child_name(child), path,
               finding.condition);
  if (file.is_linkto())
    TRY_VOID(make_ordinary(root, child, file));
  else if (file.role == MigrationState::Role::replaced && file.stat.nlink == 1)
    TRY_VOID(steps_.drop_migration_xattrs(root, inode, child));
  TRY_VOID(durability_.commit_names(root, to->parent, child));
  if (is_single()) return path;
  // The new name may need a linkto file.
  const auto link = [this, moved = *to](Call& own) -> Result<Void> {
    TRY_VOID(repair(own, moved, {}));
    return Void{};
  };
  TRY_VOID(run_beside_locks(root, link));
  return path;
}

/// Creates the directory if it is missing. Asks the subvolumes themselves for the name, because a
/// lookup through distribute could wait for the caller's namespace lock. Suspends
Result<Loc> LinktoRepair::free_name_in_lost_found(Call& call, const Gfid& file) {
  const auto opened = std::make_shared<std::unique_ptr<fsck::LostFound>>();
  TRY_VOID(run_beside_locks(call, [this, opened](Call& own) -> Result<Void> {
    TRY(fsck::LostFound directory, fsck::LostFound::open(xlator(), own));
    *opened = std::make_unique<fsck::LostFound>(std::move(directory));
    return Void{};
  }));
  for (unsigned number = 0;; ++number) {
    Loc candidate = (*opened)->numbered(file.text(), number);
    const Answers<Lookup> answers = ask_all(call, candidate, {});
    for (const Result<Lookup::Reply>& answer : answers)
      if (!answer && !is_absent(answer.error().code)) return std::unexpected(answer.error());
    if (std::ranges::none_of(answers, [](const auto& answer) { return answer.has_value(); }))
      return candidate;
  }
}

/// Runs `work`, which takes locks, while the caller holds others. That ignores the lock order,
/// so the caller waits only for a limited time. If it fails and releases its locks, `work` goes on,
/// and must therefore own all that it uses.
/// errors  io: the time is up · those of `work`. Suspends
Result<Void> LinktoRepair::run_beside_locks(const Call& caller,
                                            std::function<Result<Void>(Call&)> work) {
  constexpr std::chrono::seconds wait_max(60);
  struct Job {
    std::optional<Result<Void>> outcome;
    Condition ended;
  };
  const auto job = std::make_shared<Job>();
  nursery_.spawn([job, pid = caller.pid, work = std::move(work)] {
    Call own = as_root({.pid = pid});
    job->outcome = work(own);
    job->ended.notify_all();
  });
  job->ended.wait_until([&] { return job->outcome.has_value(); }, lane().now() + wait_max);
  return job->outcome.value_or(raise(Errno::io, "/lost+found is locked; repeat the operation"));
}

}  // namespace ashlar::distribute
