// Completes the requests and writes of a mount, saves its state, and continues if no other process
// takes over.
#include "xlators/mount/fuse/restart/pause.h"

#include <fcntl.h>

#include "core/graph/graph_walk.h"
#include "protocol/caller_flags.h"
#include "protocol/lock_keys.h"
#include "xlators/mount/front/handover.h"
#include "xlators/mount/front/lost_writes.h"
#include "xlators/mount/fuse/request.h"
#include "xlators/mount/fuse/restart/graph_options.h"
#include "xlators/mount/fuse/restart/reopen.h"
#include "xlators/mount/fuse/restart/stop_state.h"

namespace ashlar::fuse {
namespace {

/// For the requests in progress and the acknowledged writes together, while programs wait.
constexpr Nanos pause_timeout = std::chrono::seconds(5);
/// For the sync before that, while programs are served.
constexpr Nanos early_sync_timeout = std::chrono::seconds(10);

bool is_open_for_writing(const FdPtr& fd) {
  return !fd->inode()->is_dir() && (fd->flags() & O_ACCMODE) != O_RDONLY;
}

std::unexpected<Error> did_not_complete(std::string_view what) {
  return fail(Errno::busy, "fuse",
              fmt::format("{} did not complete in time; check the bricks with gluster volume "
                          "status, and try again",
                          what));
}

}  // namespace

Result<Void> Pause::begin(int directory) {
  const Shield shield;
  const Nanos deadline = bridge_.lane_.now() + pause_timeout;
  while (!bridge_.graph_change_.try_lock()) {
    if (bridge_.lane_.now() >= deadline) return did_not_complete("the switch to a new volfile");
    this_fiber::sleep_for(std::chrono::milliseconds(10));
  }
  if (const auto synced = run_until(bridge_.lane_.now() + early_sync_timeout, &Pause::sync_early);
      !synced) {
    bridge_.graph_change_.unlock();
    return std::unexpected(synced.error());
  }
  const Nanos written_by = bridge_.lane_.now() + pause_timeout;
  bridge_.mapped_writes_.complete(written_by, written_by);
  state_ = State::paused;
  bridge_.stop_reading();
  Result<Void> saved = stop_and_save(directory);
  if (!saved) serve_again();
  return saved;
}

Result<Void> Pause::stop_and_save(int directory) {
  const Nanos deadline = bridge_.lane_.now() + pause_timeout;
  TRY_VOID(complete_requests(deadline));
  TRY(const std::shared_ptr<Work> work, run_until(deadline, &Pause::complete_writes));
  for (const auto& [id, lockinfo] : work->lockinfo) {
    if (lockinfo)
      lockinfo_[id] = *lockinfo;
    else if (Handle* handle = bridge_.find_handle(id))
      break_handle(bridge_, *handle, lockinfo.error());
  }
  // A new table also has the handles that the kernel has not been given yet.
  TRY_VOID(bridge_.recorder_.start(directory));
  const StopState state = state_to_save();
  TRY_VOID(offload([&] { return write_stop_state(directory, state); }));
  bridge_.recorder_.set_flag(TableHeader::is_stopped, true);
  return Void{};
}

void Pause::end() {
  const Shield shield;
  take_back_locks();
  serve_again();
}

void Pause::serve_again() {
  bridge_.recorder_.set_flag(TableHeader::is_stopped, false);
  lockinfo_.clear();
  state_ = State::serving;
  changed_.notify_all();
  bridge_.start_reading();
  bridge_.graph_change_.unlock();
}

void Pause::hand_over() {
  state_ = State::handed_over;
  bridge_.recorder_.close();
  changed_.notify_all();
  bridge_.graph_change_.unlock();
}

void Pause::close() {
  background_.close();
  if (!is_handed_over() || !bridge_.recorder_.can_reclaim_locks()) return;
  // The bricks keep the locks for the successor only if this process does not close their files.
  for (const OpenFile& file : open_files()) {
    if (!file.has_locks) continue;
    Call call = caller_flags::for_housekeeping({.pid = file.fd->pid()});
    Lk leave = lock_probe(file.fd, LockProbe::keep_open);
    if (const auto left = bridge_.graph_->graph->top().fop(call, leave); !left)
      bridge_.log_.warning("the bricks may not keep the locks on <gfid:{}>: {}",
                           file.fd->gfid().text(), describe(left.error()));
  }
}

// --- Requests -----------------------------------------------------------------------------------

Result<Void> Pause::hold_back(Request& request) {
  if (state_ == State::serving) return Void{};
  const auto place = held_back_.insert(held_back_.end(), &request);
  const Shield shield;
  changed_.wait_until(
      [&] { return state_ != State::paused || fuse_req_interrupted(request.raw()) != 0; });
  held_back_.erase(place);
  if (state_ == State::handed_over) {
    request.with([](fuse_req_t raw) { fuse_reply_none(raw); });
    return fail(Errno::canceled);
  }
  // The kernel sends an interrupt only once, so the successor would not learn of it.
  if (fuse_req_interrupted(request.raw()) != 0) return fail(Errno::intr);
  return Void{};
}

/// Returns when only the lock requests that are held back are left. Suspends.
Result<Void> Pause::complete_requests(Nanos deadline) {
  constexpr Nanos interval = std::chrono::milliseconds(1);
  constexpr unsigned rounds_per_withdrawal = 50, rounds_per_read = 5;
  const auto is_interrupted = [](const Request* one) { return fuse_req_interrupted(one->raw()); };
  for (unsigned round = 0;; ++round) {
    if (bridge_.requests_.size() == held_back_.size() &&
        std::ranges::none_of(held_back_, is_interrupted))
      return Void{};
    if (bridge_.lane_.now() >= deadline) return did_not_complete("the requests in progress");
    changed_.notify_all();
    for (WaitingLock& waiting : bridge_.waiting_locks_)
      if (!std::exchange(waiting.is_withdrawn, true) || round % rounds_per_withdrawal == 0)
        waiting.withdraw();
    // An invalidation may need a page or a directory that a queued request has locked.
    if (round % rounds_per_read == rounds_per_read - 1 && bridge_.invalidator_.is_awaited())
      bridge_.read_queued();
    this_fiber::sleep_for(interval);
  }
}

// --- Writes -------------------------------------------------------------------------------------

std::vector<Pause::OpenFile> Pause::open_files() const {
  std::vector<OpenFile> files;
  bridge_.for_each_handle([&](const Handle& handle) {
    const bool has_locks = !bridge_.locks_of(handle).empty();
    if (handle.broken == Errno::ok && (has_locks || is_open_for_writing(handle.fd)))
      files.push_back({handle.id, handle.fd, has_locks});
  });
  return files;
}

/// Runs `step` on a fiber of its own, because a brick that does not answer can block it for longer
/// than programs may wait. Suspends.
Result<std::shared_ptr<Pause::Work>> Pause::run_until(Nanos deadline, void (Pause::*step)(Work&)) {
  auto work = std::make_shared<Work>();
  GraphUse* use = bridge_.graph_.get();
  ++use->in_flight;
  background_.spawn([this, step, work, use] {
    (this->*step)(*work);
    work->is_done = true;
    work->ended.notify_all();
    use->left();
  });
  work->ended.wait_until([&] { return work->is_done; }, deadline);
  if (work->is_done) return work;
  work->is_abandoned = true;
  return did_not_complete("the writes to the open files");
}

/// Makes the bricks write back what they have, so that little is left for the sync during the
/// pause. It bypasses write-behind, which would discard the writes that it is still retrying.
void Pause::sync_early(Work& work) {
  Graph& graph = *bridge_.graph_->graph;
  Xlator* below = &graph.top();
  for (const Xlator* xlator : translators_of(graph))
    if (xlator->type() == "performance/write-behind" && !xlator->children().empty())
      below = xlator->children().front();
  const std::vector<OpenFile> files = open_files();
  run_in_parallel(files.size(), [&](std::size_t index) {
    const OpenFile& file = files[index];
    if (work.is_abandoned || !is_open_for_writing(file.fd)) return;
    Call call = caller_flags::for_housekeeping({.pid = file.fd->pid()});
    Fsync op{.fd = file.fd};
    if (const auto synced = below->fop(call, op); !synced)
      keep_sync_error(file, synced.error(), false);
  });
}

/// The sync is needed because a brick reports a failed write-back only to the client that wrote.
void Pause::complete_writes(Work& work) {
  Graph& graph = *bridge_.graph_->graph;
  const std::vector<OpenFile> files = open_files();
  graph.catch_up();
  run_in_parallel(files.size(), [&](std::size_t index) {
    const OpenFile& file = files[index];
    if (!work.is_abandoned && is_open_for_writing(file.fd)) {
      const bool had_changes = front::has_unwritten_changes(graph, file.fd->gfid());
      if (const Result<Void> synced = front::sync_for_handover(graph, file.fd); !synced)
        keep_sync_error(file, synced.error(), had_changes);
      if (const Handle* handle = bridge_.find_handle(file.handle);
          handle && front::has_lost_writes(*handle->fd))
        bridge_.recorder_.handle_changed(*handle);
    }
    if (!work.is_abandoned && file.has_locks)
      work.lockinfo.emplace(file.handle, front::read_lockinfo(graph, file.fd));
  });
  if (work.is_abandoned) return;
  graph.catch_up();  // the syncs may have taken eager locks
  front::keep_failed_changes(graph, bridge_.sync_errors_);
}

/// The translators and the bricks report a lost write only once, and the sync has consumed that
/// report. An unreachable file has lost nothing unless the client `had_changes` of it.
void Pause::keep_sync_error(const OpenFile& file, const Error& error, bool had_changes) {
  bridge_.log_.warning("fsync of <gfid:{}> before the restart: {}", file.fd->gfid().text(),
                       describe(error));
  bridge_.sync_errors_.record(file.fd->gfid(), error.code);
  const bool is_unreachable = error == Errno::notconn || error == Errno::badfd ||
                              error == Errno::stale || error == Errno::noent;
  Handle* handle = bridge_.find_handle(file.handle);
  if (!handle || handle->fd != file.fd || (is_unreachable && !had_changes)) return;
  handle->write_error = error.code;
  front::fail_writes(*handle->fd, error);
  bridge_.recorder_.handle_changed(*handle);
}

// --- State and locks ----------------------------------------------------------------------------

StopState Pause::state_to_save() const {
  StopState state{.lockinfo = {lockinfo_.begin(), lockinfo_.end()},
                  .sync_errors = bridge_.sync_errors_.all(),
                  .cached_names = bridge_.cache_.save(),
                  .invalidations = bridge_.invalidator_.pending_items(),
                  .retries = bridge_.retries_.save(),
                  .meta = bridge_.meta_.save()};
  state.nodes.reserve(bridge_.nodes_.size());
  bridge_.nodes_.for_each([&](const Node& node) {
    state.nodes.push_back({node.id, {node.parent, node.name}, node.stat, node.was_locked});
  });
  for (const Request* request : held_back_)
    state.requests.emplace_back(reinterpret_cast<const char*>(request->received().data()),
                                request->received().size());
  return state;
}

/// Moves the locks to new fds. A request of the failed successor that is still on its way then
/// finds no lock to move. Locks that it has moved already end with it, and are reclaimed. Suspends.
void Pause::take_back_locks() {
  Graph& graph = *bridge_.graph_->graph;
  const auto take_back = [&](Handle& handle, const std::string& saved) -> Result<Void> {
    const FdPtr old = handle.fd;
    TRY(const std::string lockinfo, front::read_lockinfo(graph, old));
    if (lockinfo != saved && has_strict_locks(graph.spec()))
      return fail(Errno::nolck, "fuse", "its locks were released, and client.strict-locks is on");
    TRY(handle.fd, reopen(bridge_, old, false));
    return restore_locks(bridge_, handle, lockinfo);
  };
  const std::vector<std::pair<std::uint64_t, std::string>> all(lockinfo_.begin(), lockinfo_.end());
  run_in_parallel(all.size(), [&](std::size_t index) {
    Handle* handle = bridge_.find_handle(all[index].first);
    if (!handle) return;
    if (const Result<Void> taken = take_back(*handle, all[index].second); !taken)
      break_handle(bridge_, *handle, taken.error());
  });
}

}  // namespace ashlar::fuse
