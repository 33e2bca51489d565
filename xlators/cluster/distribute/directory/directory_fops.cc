// The parts of DirectoryFops that are not templates.
#include "xlators/cluster/distribute/directory/directory_fops.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "xlators/cluster/distribute/directory/directories.h"

namespace ashlar::distribute {

Result<Fsyncdir::Reply> DirectoryFops::fop(Call& call, Fsyncdir& op) {
  const InodePtr inode = op.fd->inode();
  const LayoutPtr layout = state_of(*inode).layout;
  Answers<Fsyncdir> answers =
      at_some<Fsyncdir>(all_, call, [&](Child child) { return on_child(child, op); });
  for (const auto& answer : answers)
    if (!answer && !is_absent(answer.error().code)) return answer;
  const auto synced = std::ranges::find_if(answers, [](const auto& one) { return bool(one); });
  if (synced == answers.end()) return answers.front();
  for (const Child child : all_) {
    if (answers[child] || !layout || !(*layout)[child].range.takes_part()) continue;
    state_of(*inode).await_heal();
    return raise(Errno::io, fmt::format("{} has lost its copy of directory <gfid:{}>",
                                        child_name(child), inode->gfid().text()));
  }
  state_of(*inode).is_unsynced = false;
  return std::move(*synced);
}

/// Called when a copy missed a change. Heal will take the change from the MDS, unless a rebalance
/// has meanwhile moved the MDS role, possibly to that copy. The application must then get an error.
/// errors  notconn: the change may not last · noent, stale: the directory has been removed.
///         Suspends; cost 1 round trip
Result<Void> DirectoryFops::check_mds(Call& call, const InodePtr& inode, Child mds,
                                      const Error& why) {
  const Result<LayoutPtr> seen = directories_.refresh_layout(call, inode);
  if (!seen && is_absent(seen.error().code)) return std::unexpected(seen.error());
  // An rmdir or a rename that replaces the directory has yet to reach the other copies.
  if (seen && is_absent(why.code) && (**seen)[mds].presence == Presence::missing)
    return std::unexpected(why);
  // The change of the counter marks a decommissioned copy as the MDS again after it has lost that
  // role, so its mark proves nothing about a copy that cannot be asked.
  const bool may_have_moved = is_decommissioned_[mds] && !is_absent(why.code);
  if (seen && state_of(*inode).mds == mds && !may_have_moved) return Void{};
  return raise(
      Errno::notconn,
      fmt::format("a copy of directory <gfid:{}> missed the change and may be the MDS now: {}",
                  inode->gfid().text(), describe(why)));
}

/// The subvolume for applications' locks on a directory: the one whose range starts at 0, so that
/// all clients agree. While it may be down, locks must fail, because a client that knows its range
/// would still lock there.
Child DirectoryFops::lock_child(const InodePtr& inode) {
  const LayoutPtr& layout = state_of(*inode).layout;
  if (!layout) return 0;
  const Child first = *std::ranges::min_element(all_, {}, [&](Child child) {
    const auto& entry = (*layout)[child];
    return std::tuple(entry.presence != Presence::present, entry.range.start, entry.range.stop);
  });
  if ((*layout)[first].presence == Presence::present && (*layout)[first].range.start == 0)
    return first;
  const auto down = std::ranges::find_if(
      all_, [&](Child child) { return (*layout)[child].presence == Presence::down; });
  return down == all_.end() ? first : *down;
}

/// The fd of the directory on that subvolume, or an anonymous fd if it is not open there.
FdPtr DirectoryFops::directory_fd_on(Child child, const FdPtr& fd) {
  const FdState* state = fd->slots().get<FdState>(index());
  if (fd->is_anonymous() || !state || state->first == child) return fd;
  if (child < state->others.size() && state->others[child]) return state->others[child];
  return Fd::anonymous(fd->inode(), O_RDONLY);
}

}  // namespace ashlar::distribute
