// The self-heal daemon's confirmation of the checksums that a brick has computed from its data, and
// of the blocks that a crash has left in doubt. See docs/internals/checksums.md.
#include <fcntl.h>

#include <algorithm>

#include "core/runtime/reached.h"
#include "protocol/bitrot.h"
#include "xlators/cluster/common/heal/heal_daemon.h"
#include "xlators/cluster/common/heal/holes.h"

namespace ashlar::cluster {
namespace {

constexpr std::uint64_t confirmed_blocks_at_once = 256;

}  // namespace

Result<Void> evaluate_confirmations(const Answers<Ipc>& answers) {
  for (const std::size_t child : failed(answers))
    if (const Error& error = answers[child]->error();
        error != Errno::opnotsupp && error != Errno::nosys)
      return std::unexpected(error);
  return Void{};
}

/// `ranges` are the entries of the child's list for the file. Suspends.
Result<Void> HealDaemon::confirm_listed(std::size_t child, const Gfid& gfid,
                                        const std::vector<bitrot::Blocks>& ranges) {
  Call call = daemon_call();
  const InodePtr inode = group_.inodes().intern(gfid, S_IFREG);
  const auto confirm = [&]() -> Result<Void> {
    for (const bitrot::Blocks range : ranges) {
      if (range.overlaps(bitrot::whole_file_block)) return confirm_whole_file(child, inode);
      for (std::uint64_t first = range.first; first < range.end; first += confirmed_blocks_at_once)
        TRY_VOID(confirm_window(inode, first, range.end, false));
    }
    return Void{};
  };
  Result<Void> confirmed = confirm();
  if (!confirmed && confirmed.error() == Errno::again && work_.heal_object(call, inode))
    confirmed = confirm();
  // A file that cannot be compared must not hold up the brick's other files.
  if (!confirmed && confirmed.error() != Errno::notconn && confirmed.error() != Errno::again)
    // If this fails, the file stays listed.
    (void)group_.wind(child, call, bitrot::request(bitrot::Request::postpone, gfid));
  return confirmed;
}

Result<Void> HealDaemon::confirm_window(const InodePtr& inode, std::uint64_t first,
                                        std::uint64_t end, bool is_whole_file) {
  pacer_.pause();
  if (this_fiber::stopping()) return group_.raise(Errno::canceled);
  return work_.confirm_range(daemon_call(), inode,
                             {first, std::min(end, first + confirmed_blocks_at_once)},
                             is_whole_file);
}

/// Each brick lists the file when it has computed its checksums, and only the last one has it
/// compared. Holes that all bricks have are left out.
Result<Void> HealDaemon::confirm_whole_file(std::size_t child, const InodePtr& inode) {
  using bitrot::Request;
  if (group_.up() != group_.all()) return group_.raise(Errno::notconn, "a brick is down");
  Call call = daemon_call();
  const ChildSet having = group_.all() - work_.heal_policy().without_data;
  const auto computed =
      group_.wind_all(having, call, bitrot::request(Request::check_computed, inode->gfid()));
  if (!failed_with(computed, Errno::again).empty()) {
    TRY_VOID(group_.wind(child, call, bitrot::request(Request::postpone, inode->gfid())));
    return Void{};
  }
  const FdPtr fd = Fd::anonymous(inode, O_RDONLY);
  for (std::uint64_t block = 0;; block += confirmed_blocks_at_once) {
    TRY(const auto data, find_data(group_, call, fd, having, block * bitrot::block_bytes));
    if (!data) break;
    block = *data / bitrot::block_bytes;
    TRY_VOID(confirm_window(inode, block, bitrot::Blocks::infinity, true));
  }
  reached("heal daemon: computed checksums are confirmed");
  return evaluate_confirmations(
      group_.wind_all(having, call, bitrot::request(Request::confirm_file, inode->gfid())));
}

}  // namespace ashlar::cluster
