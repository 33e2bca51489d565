// Answers the requests of the volume check (docs/internals/volume-check.md).
#include <algorithm>

#include "core/graph.h"
#include "xlators/storage/posix/backend/handle_check.h"
#include "xlators/storage/posix/posix.h"
#include "xlators/storage/posix/snapshots/capture.h"

namespace ashlar::posix {
namespace {

/// Whether an option of another translator of this brick is on.
bool is_option_on(const Graph& graph, std::string_view type, std::string_view option) {
  return std::ranges::any_of(graph.spec(), [&](const XlatorSpec& xlator) {
    const auto set = xlator.options.find(option);
    return xlator.type == type && set != xlator.options.end() &&
           option_text::parse_bool(set->second).value_or(false);
  });
}

}  // namespace

/// protocol/server lets only trusted clients send these requests.
Result<Ipc::Reply> Posix::serve_check(const Ipc& op) {
  const std::int64_t now_s = lane().wall_time().sec;
  if (op.op == fsck::scan_ipc)
    return fsck::answer<fsck::ScanRequest>(op, [&](const fsck::ScanRequest& request) {
      const auto scan = [&] { return scan_handles(*brick_, request, now_s); };
      return Result<fsck::ScanReply>(offload(scan, Priority::low));
    });
  if (op.op == fsck::probe_ipc) return serve_probe(op, now_s);
  return fsck::answer<fsck::Examination>(op, [&](const fsck::Examination& request) {
    // The rename of any directory above an object can make its handle or its name unreachable for
    // a moment, so locks on the object would not suffice.
    const Shield shield;
    changes_.close();
    Result<fsck::Verdict> verdict = examine_while_paused(request);
    changes_.open();
    return verdict;
  });
}

Result<Ipc::Reply> Posix::serve_probe(const Ipc& op, std::int64_t now_s) {
  TRY(const Gfid gfid, fsck::from_xdata<Gfid>(op.xdata));
  TRY(fsck::Probe probe, offload([&] { return probe_handle(*brick_, gfid, now_s); }));
  probe.is_retained &= is_option_on(graph(), "features/worm", "worm-file-level");
  probe.is_read_only = is_option_on(graph(), "features/read-only", "read-only") ||
                       is_option_on(graph(), "features/worm", "worm");
  Ipc::Reply reply{.xdata = fsck::to_xdata(probe)};
  if (gfid.is_root())
    reply.xdata.set_int(fsck::started_key, started_.sec * 1'000'000'000 + started_.nsec);
  return reply;
}

Result<fsck::Verdict> Posix::examine_while_paused(const fsck::Examination& request) {
  const fsck::Suspect& suspect = request.suspect;
  if (request.mode != fsck::Mode::report && capture_ && capture_->holds_space())
    return raise(Errno::busy, "a snapshot is being taken; repeat the check afterwards");
  if (suspect.kind == fsck::Kind::dangling_handle && !settings_->options.disable_landfill_purge) {
    // The janitor is about to remove the handles of the directories in the landfill.
    TRY(const std::vector<std::string> trees,
        offload_brief([&] { return list_directory(".", brick_->landfill()); }));
    if (!trees.empty()) return fsck::Verdict();
  }
  const InodePtr inode = suspect.gfid.is_null() ? InodePtr() : inodes().intern(suspect.gfid);
  // The file system may reuse the inode number as soon as a nameless file is removed.
  const bool may_change = inode && request.mode != fsck::Mode::report;
  if (may_change) forget_ino(object_of(*inode));
  const bool is_open = inode && inode->open_fds() > 0;
  Result<fsck::Verdict> verdict =
      offload_brief([&] { return examine_handle(*brick_, request, is_open); });
  if (!may_change) return verdict;
  Object& object = object_of(*inode);
  fds_.drop(object);
  forget_ino(object);
  if (!verdict || !*verdict || !(*verdict)->is_repaired) return verdict;
  if (suspect.kind == fsck::Kind::missing_handle) clear_dying(object);
  ++brick_->repairs();
  log_.info("volume check: {} {}: {}", fsck::name_of(suspect.kind), suspect.path,
            (*verdict)->action);
  return verdict;
}

}  // namespace ashlar::posix
