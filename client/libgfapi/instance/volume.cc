// Starts the graph of a libgfapi instance, moves its files to a new graph, and shuts it down.
#include "client/libgfapi/instance/volume.h"

#include <dlfcn.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "client/libgfapi/instance/open_file.h"
#include "client/places.h"
#include "client/unreachable_bricks.h"
#include "protocol/caller_flags.h"
#include "protocol/fops/gone.h"
#include "xlators/mount/front/handover.h"
#include "xlators/mount/front/request_hold.h"
#include "xlators/mount/front/statedump.h"
#include "xlators/mount/front/volume_sync.h"

namespace ashlar::gfapi {
namespace {

/// How long glfs_fini waits for calls in flight, as in GlusterFS.
constexpr Nanos fini_timeout = std::chrono::seconds(10);
/// The number of unreferenced inodes that stay cached.
constexpr std::size_t lru_max = 16384;

/// The translators beside the library come first, so that it also works in a build tree or a copy.
std::string xlator_path() {
  Dl_info self{};
  std::string path = places::xlator_dir;
  if (::dladdr(reinterpret_cast<void*>(&xlator_path), &self) == 0 || !self.dli_fname) return path;
  const std::string file = self.dli_fname;
  return file.substr(0, file.rfind('/') + 1) + "ashlar/xlator:" + path;
}

}  // namespace

Volume::Volume(RealLane& lane, Arguments arguments, std::vector<Endpoint> servers,
               std::optional<std::int32_t> client_pid, std::function<void(const Event&)> listener,
               std::function<void(Graph& old)> on_switch,
               std::function<std::string()> statedump_directory)
    : lane_(lane),
      arguments_(std::move(arguments)),
      loader_(xlator_path()),
      source_(lane, arguments_, std::move(servers)),
      follower_(lane, arguments_, loader_, lru_max,
                {.move_files = [this](Graph& next) { return switch_to(next); },
                 .event = std::move(listener),
                 .hold_requests = [this](Nanos until) { hold_requests(until); }}),
      on_switch_(std::move(on_switch)),
      statedump_directory_(std::move(statedump_directory)),
      client_pid_(client_pid.value_or(::getpid())),
      lock_owner_(LkOwner::from_number(lane.random() | 1)) {
  source_.try_each_server_once();
}

Volume::~Volume() = default;

// --- Startup ------------------------------------------------------------------------------------

Result<Void> Volume::bring_up() {
  Result<std::string> text = source_.first();
  if (!text) {
    const bool is_answer = text.error() == Errno::noent || !arguments_.volfile.empty() ||
                           text.error() == Errno::opnotsupp || text.error() == Errno::acces;
    if (!is_answer) text.error().code = Errno::notconn;
    return std::unexpected(text.error());
  }
  TRY_VOID(follower_.start(*std::move(text), source_.pinned_id()));
  const Result<VolfileFollower::Bricks> bricks = follower_.connect(source_);
  if (!bricks) {
    const bool is_refused = bricks.error() == Errno::acces;
    return fail(is_refused ? Errno::acces : Errno::io, "gfapi", bricks.error().detail);
  }
  const Result<Void> has_root =
      *bricks == VolfileFollower::Bricks::down
          ? fail(Errno::io, "gfapi",
                 fmt::format("no brick of volume {} can be reached; is it started?",
                             arguments_.volfile_id))
          : follower_.look_up_root(*follower_.graph());
  if (!has_root)
    return std::unexpected(with_unreachable_bricks(has_root.error(), *follower_.graph()));
  use_ = std::make_unique<front::GraphUse>();
  use_->graph = follower_.graph();
  follower_.follow(source_);
  source_.on_statedump([this] {
    front::GraphUse& use = join();
    if (const Result<Void> written = write_statedump(*use.graph); !written)
      log_.error("{}", describe(written.error()));
    use.left();
  });
  log_.info("volume {} is usable", arguments_.volfile_id);
  return Void{};
}

Result<Void> Volume::write_statedump(Graph& graph) {
  std::string directory = statedump_directory_();
  if (directory.empty()) {
    directory = places::statedump_dir;
    // A host without glusterd does not have it. If this fails, writing the dump reports the error.
    offload([] { ::mkdir(places::statedump_dir, 0755); });
  }
  return front::write_statedump(directory, "glusterdump", graph, [&](StateDump& out) {
    out.section("gfapi");
    out.value("volume", name());
    out.value("open-files", files_.size());
  });
}

Result<Gfid> Volume::id() {
  if (id_.is_null()) {
    TRY(id_, source_.volume_id());
  }
  return id_;
}

front::GraphUse& Volume::join() {
  front::await_graph(lane_, switched_, is_switching_, held_until_);
  ++use_->in_flight;
  return *use_;
}

// --- Graph switch -------------------------------------------------------------------------------

void Volume::set_option(XlatorOverride option) {
  arguments_.overrides.push_back(std::move(option));
  follower_.reapply();
}

void Volume::hold_requests(Nanos until) {
  held_until_ = until;
  switched_.notify_all();
}

Result<Void> Volume::switch_to(Graph& next) {
  Shield shield;  // a switch must not stop halfway
  is_switching_ = true;
  for (WaitingLock& waiting : waiting_locks) {
    waiting.moved = true;
    waiting.fiber->request_cancel();
  }
  use_->wait_unused(lane_.now() + front::switch_timeout);
  graph().catch_up();
  lock_requests.wait_for_all();
  move_files(graph(), next);
  front::keep_failed_changes(graph(), sync_errors);
  move_files(graph(), next);  // calls that were in flight may have opened files meanwhile
  front::take_over_ledgers(graph(), next);
  const std::unique_ptr<front::GraphUse> old =
      std::exchange(use_, std::make_unique<front::GraphUse>());
  use_->graph = &next;
  is_switching_ = false;
  hold_requests(Nanos(0));
  old->wait_unused();
  front::keep_failed_changes(*old->graph, sync_errors);  // those of calls that were still in flight
  paused_listings.close_fds();
  on_switch_(*old->graph);
  return Void{};
}

void Volume::closed(glfs_fd& file) {
  if (files_.erase(&file) == 0) return;
  const Gfid& gfid = file.fd->gfid();
  open_objects_.extract(gfid);
  if (!(file.fd->flags() & O_PATH) && !open_objects_.contains(gfid)) held_leases.forget(gfid);
}

void Volume::move_files(Graph& from, Graph& next) {
  constexpr std::size_t at_once = 64;
  // A file may be closed meanwhile, and another may be opened at its address.
  const auto is_left = [&](const glfs_fd* file) {
    return files_.contains(file) && &file->fd->inode()->table() != &next.inodes();
  };
  for (;;) {
    // A call that is still in flight may open another file, so repeat until none is left.
    std::vector<glfs_fd*> left;
    std::ranges::copy_if(files_, std::back_inserter(left), is_left);
    if (left.empty()) return;
    for (std::span rest(left); !rest.empty();) {
      const std::span batch = rest.first(std::min(rest.size(), at_once));
      rest = rest.subspan(batch.size());
      parallel(batch, [&](glfs_fd* file) {
        if (is_left(file)) move_file(from, next, *file);
        return true;
      });
    }
  }
}

void Volume::move_file(Graph& from, Graph& next, glfs_fd& file) {
  const FdPtr old = file.fd;
  if (old->flags() & O_PATH) {  // no brick has it open
    file.fd = Fd::anonymous(next.inodes().intern(old->gfid(), old->inode()->type()), O_PATH);
    return;
  }
  if (file.broken == Errno::ok) {
    const auto handle = reinterpret_cast<std::uintptr_t>(&file);
    std::vector<front::LockRecord> locks;
    if (const front::LockRecords* all = locks_of(old->gfid())) locks = all->of_handle(handle);
    front::Handover handover(from, next, sync_errors, log_);
    Result<FdPtr> fd = handover.file(old, file.is_dir, locks);
    if (!files_.contains(&file) || file.fd != old) return;  // closed meanwhile
    if (handover.has_lost_writes()) file.has_lost_writes = true;
    if (fd) {
      file.fd = *std::move(fd);
      return;
    }
    file.broken = fd.error().code;
    file.awaits_brick = handover.awaits_brick();
    if (front::LockRecords* all = locks_of(old->gfid())) {
      all->drop_handle(handle);
      if (all->empty()) locks_.erase(old->gfid());
    }
  }
  file.fd = front::unopened_fd(next, *old);
  if (file.awaits_brick) start_reopening();
}

void Volume::reopen(Graph& graph, const glfs_fd& file) {
  const FdPtr old = file.fd;
  // A graph switch has moved the file, and this request completes on the old graph.
  if (!old || &old->inode()->table() != &graph.inodes()) return;
  const Result<FdPtr> opened = front::open_again(graph, old);
  const auto found = files_.find(&file);
  if (found == files_.end() || file.fd != old || (!opened && !is_gone(opened))) return;
  glfs_fd& waiting = **found;
  if (opened) waiting.fd = *opened;
  waiting.broken = opened ? Errno::ok : opened.error().code;
  waiting.awaits_brick = false;
}

/// Idle files are reopened too, so that the bricks keep them when their last name is removed.
void Volume::start_reopening() {
  if (std::exchange(is_reopening_, true)) return;
  reopening_.spawn([this] {
    while (this_fiber::sleep_for(front::reopen_interval) != Wake::canceled && reopen_all()) {
    }
    is_reopening_ = false;
  });
}

/// Returns false if no file awaits its brick. Suspends.
bool Volume::reopen_all() {
  std::vector<glfs_fd*> waiting;
  std::ranges::copy_if(files_, std::back_inserter(waiting), &glfs_fd::awaits_brick);
  for (glfs_fd* file : waiting) {
    if (reopening_.is_closing()) break;
    front::GraphUse& use = join();
    if (files_.contains(file) && file->awaits_brick) reopen(*use.graph, *file);
    use.left();
  }
  return !waiting.empty();
}

// --- Files --------------------------------------------------------------------------------------

void Volume::opened(glfs_fd& file, Graph& graph) {
  files_.insert(&file);
  open_objects_.insert(file.fd->gfid());
  if (&graph != use_->graph) move_file(graph, *use_->graph, file);
}

void Volume::adopt(const std::vector<glfs_fd*>& files) {
  for (glfs_fd* file : files) {
    const Gfid gfid = file->fd->gfid();
    const std::uint32_t type = file->fd->inode()->type();
    // The reference belongs to the parent's graph, so it is leaked instead of released.
    new (&file->fd) FdPtr();
    const InodePtr inode = graph().inodes().intern(gfid, type);
    Call call = caller_flags::for_housekeeping({.pid = client_pid_});
    Result<FdPtr> fd = file->flags & O_PATH
                           ? Fd::anonymous(inode, O_PATH)
                           : front::open_by_gfid(graph(), call, inode, file->flags, file->is_dir);
    if (file->awaits_brick) file->broken = Errno::ok;
    file->awaits_brick = !fd && front::is_outage(fd.error()) && file->broken == Errno::ok;
    if (file->awaits_brick) start_reopening();
    if (!fd) {
      log_.error("cannot reopen <gfid:{}> after fork: {}", gfid.text(), describe(fd.error()));
      file->broken = fd.error().code;
      fd = FdPtr(new Fd(inode, file->flags));
    }
    file->fd = *std::move(fd);
    files_.insert(file);
    open_objects_.insert(gfid);
  }
}

front::LockRecords* Volume::locks_of(const Gfid& gfid) {
  const auto found = locks_.find(gfid);
  return found == locks_.end() ? nullptr : &found->second;
}

void Volume::record_lock(const Flock& lock, const glfs_fd& file, const Gfid& gfid,
                         bool is_mandatory) {
  front::LockRecords& records = locks_[gfid];
  records.set(front::LockRecord::of(lock, reinterpret_cast<std::uintptr_t>(&file), is_mandatory));
  if (records.empty()) locks_.erase(gfid);
}

void Volume::drop_locks(const Gfid& gfid, const LkOwner& owner) {
  front::LockRecords* records = locks_of(gfid);
  if (!records) return;
  records->drop_owner(owner);
  if (records->empty()) locks_.erase(gfid);
}

// --- Shutdown -----------------------------------------------------------------------------------

void Volume::catch_up() {
  if (!use_) return;
  hold_requests(never);  // other threads could otherwise keep adding writes
  graph().catch_up();
  hold_requests(Nanos(0));
}

void Volume::end_calls() {
  Shield shield;
  for (const WaitingLock& waiting : waiting_locks) waiting.fiber->request_cancel();
  use_->wait_unused(lane_.now() + fini_timeout);
  for (Fiber* fiber : request_fibers_) fiber->request_cancel();
  use_->wait_unused();
}

/// Releases locks explicitly. The bricks would do so at disconnect, but another client's lock
/// request could arrive before that.
void Volume::release_locks() {
  for (const glfs_fd* file : files_) {
    const LkOwner& owner = file->lock_owner.size > 0 ? file->lock_owner : lock_owner_;
    const front::LockRecords* locks = locks_of(file->fd->gfid());
    if (!locks || !locks->has_owner(owner)) continue;
    Call call{.pid = client_pid_, .lk_owner = owner};
    Flush flush{.fd = file->fd};
    if (const auto flushed = graph().top().fop(call, flush); !flushed)
      log_.debug("cannot release the locks on <gfid:{}>: {}", file->fd->gfid().text(),
                 describe(flushed.error()));
    drop_locks(file->fd->gfid(), owner);
  }
}

Result<Void> Volume::take_down() {
  Shield shield;
  source_.stop();
  hold_requests(Nanos(0));
  reopening_.close();
  if (use_) end_calls();
  release_locks();
  for (glfs_fd* file : files_) {
    file->fd = {};
    file->close();
  }
  files_.clear();
  open_objects_.clear();
  paused_listings.close_fds();
  const Result<Void> synced = use_ ? front::sync_volume(graph(), sync_errors, log_) : Void{};
  follower_.stop();
  return synced;
}

}  // namespace ashlar::gfapi
