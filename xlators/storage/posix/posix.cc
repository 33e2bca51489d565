// The lane's caches of objects and descriptors, and the request checks that several fops use.
#include "xlators/storage/posix/posix.h"

#include <sys/resource.h>
#include <unistd.h>

#include "protocol/brick/handle_walk.h"
#include "protocol/brick/held_files.h"
#include "protocol/brick/salvage_requests.h"
#include "protocol/check/messages.h"
#include "protocol/cluster/clones.h"
#include "protocol/cluster/lag.h"
#include "protocol/cluster/lost_writes.h"
#include "protocol/cluster/migration.h"
#include "protocol/cluster/stray_objects.h"
#include "protocol/names/short_gfid.h"
#include "protocol/quota_keys.h"
#include "xlators/storage/posix/snapshots/capture.h"

namespace ashlar::posix {

Object::~Object() {
  posix_.fds_.drop(*this);  // first, because the file still has a name and may need a sync
  posix_.set_dying(*this);
  posix_.writeback_errors_.forget_writers(gfid_);
}

// --- FdCache ------------------------------------------------------------------------------------

void FdCache::fit_to_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) == 0)
    capacity_ = std::min<std::size_t>(capacity_max, limit.rlim_cur / 4);
}

SharedFd FdCache::get(Object& object) {
  if (object.fd) used_.splice(used_.begin(), used_, object.fd_place);
  return object.fd;
}

void FdCache::put(Object& object, SharedFd fd) {
  if (object.fd || object.is_dying) return;
  object.fd = std::move(fd);
  used_.push_front(&object);
  object.fd_place = used_.begin();
  if (used_.size() > capacity_) drop(*used_.back());
}

void FdCache::drop(Object& object) {
  if (!object.fd) return;
  used_.erase(object.fd_place);
  posix_.close_cached(object, std::exchange(object.fd, nullptr));
}

void FdCache::drop_all() {
  while (!used_.empty()) drop(*used_.back());
}

// --- OpenFile -----------------------------------------------------------------------------------

OpenFile::OpenFile(Posix& posix, InodePtr inode, Descriptor descriptor, std::int32_t flags,
                   const Call& opener)
    : posix_(posix),
      inode_(std::move(inode)),
      descriptor_(std::move(descriptor)),
      flags_(flags),
      pid_(opener.pid),
      client_(opener.client) {}

void OpenFile::replace(Descriptor descriptor) {
  if (replaced_) posix_.close_later(std::make_shared<const Descriptor>(std::move(replaced_)));
  replaced_ = std::exchange(descriptor_, std::move(descriptor));
}

OpenFile::~OpenFile() {
  if (replaced_) posix_.close_later(std::make_shared<const Descriptor>(std::move(replaced_)));
  posix_.closed(*inode_, {.pid = pid_, .client = client_}, std::move(descriptor_));
}

void Posix::close_later(SharedFd fd) {
  if (nursery_.is_closing() || !this_fiber::exists()) return;
  closing_.push_back(std::move(fd));
  if (std::exchange(is_closer_running_, true)) return;
  nursery_.spawn([this] {
    while (!closing_.empty()) {
      std::vector<SharedFd> batch = std::exchange(closing_, {});
      offload_brief([&] { batch.clear(); });
    }
    is_closer_running_ = false;
  });
}

void Posix::close_cached(Object& object, SharedFd fd) {
  const bool needs_sync = std::exchange(object.is_written_anonymously, false) && !object.is_dying &&
                          writeback_errors_.has_unsynced_writes(object.gfid());
  if (needs_sync && !nursery_.is_closing() && this_fiber::exists())
    sync_and_close(object.gfid(), std::move(fd));
  else
    close_later(std::move(fd));
}

// --- Posix, on the lane -------------------------------------------------------------------------

Object& Posix::object_of(Inode& inode) {
  if (Object* object = inode.slots().get<Object>(index())) return *object;
  return inode.slots().put(index(), std::make_unique<Object>(*this, inode.gfid()));
}

Object* Posix::find_by_ino(const struct stat& st, std::uint64_t since) const {
  if (st.st_dev != brick_->device()) return nullptr;
  auto found = by_ino_.find(st.st_ino);
  return found == by_ino_.end() || found->second->ino_cached_at > since ? nullptr : found->second;
}

void Posix::cache_ino(Object& object, const struct stat& st) {
  if (st.st_dev != brick_->device() || object.backend_ino == st.st_ino || object.is_dying) return;
  auto old = by_ino_.find(object.backend_ino);
  if (old != by_ino_.end() && old->second == &object) by_ino_.erase(old);
  object.backend_ino = st.st_ino;
  object.ino_cached_at = ++ino_generation_;
  by_ino_[st.st_ino] = &object;
}

void Posix::set_dying(Object& object) {
  object.is_dying = true;
  fds_.drop(object);
  forget_ino(object);
}

void Posix::forget_ino(Object& object) {
  auto known = by_ino_.find(object.backend_ino);
  if (known != by_ino_.end() && known->second == &object) by_ino_.erase(known);
  object.backend_ino = 0;
}

LastNameRemoval::LastNameRemoval(Posix& posix, Object* object) : posix_(posix), object_(object) {
  if (object_) posix_.set_dying(*object_);
}

LastNameRemoval::~LastNameRemoval() {
  if (!object_) return;
  if (!is_confirmed_) {
    posix_.clear_dying(*object_);
    return;
  }
  if (posix_.capture_) posix_.capture_->record_removal(object_->gfid());
  posix_.fds_.drop(*object_);  // opened by another fop meanwhile
  if (!object_->is_unlinked) posix_.writeback_errors_.record_removal(object_->gfid());
}

void LastNameRemoval::confirm(bool is_kept) {
  is_confirmed_ = true;
  if (!object_ || is_kept) return;
  posix_.brick_->changes().remove(object_->gfid());
  posix_.brick_->undo_logs().remove(object_->gfid());
}

void Posix::forget_all() {
  fds_.drop_all();
  for (const auto& [ino, object] : by_ino_) object->backend_ino = 0;
  by_ino_.clear();
}

void Posix::queue_if_dirty(Inode& inode, Object& object) {
  if (object.is_queued || !object.times.is_dirty()) return;
  object.is_queued = true;
  unflushed_.emplace_back(&inode);
}

Result<InodePtr> Posix::inode_of(Call& call, const Loc& loc) {
  if (loc.inode) return loc.inode;
  if (!loc.is_named()) return raise(Errno::inval, "the request names no object");
  Lookup lookup{.loc = loc};
  TRY(Lookup::Reply found, serve(call, lookup));
  return inodes().intern(found.stat);
}

Result<Void> Posix::check_entry(const Loc& loc) const {
  if (!loc.parent) return raise(Errno::inval, "the request names no parent directory");
  const std::string_view name = loc.name;
  if (name.empty() || name == "." || name == ".." || name.find('\0') != std::string_view::npos)
    return raise(Errno::inval, "invalid file name \"" +
                                   std::string(name.substr(0, name.find('\0'))) +
                                   "\": it is empty, \".\" or \"..\", or contains NUL");
  if (name.find('/') != std::string_view::npos) return raise(Errno::perm);
  if (name.size() > NAME_MAX) return raise(Errno::nametoolong);
  if (loc.parent->is_root() && name == names::private_dir) return raise(Errno::perm);
  return Void{};
}

Result<Gfid> Posix::requested_gfid(const Call& call, const Dict& xdata) {
  const auto gfid = xdata.get_gfid(keys::gfid_req);
  if (gfid && !gfid->is_null()) return *gfid;
  if (call.pid == pids::trash) return lane().new_gfid();
  return raise(Errno::inval, "the request has no gfid-req for the new object");
}

Iatt Posix::cache_found(const Found& found) {
  Iatt iatt = attributes_of(found.st, found.gfid);
  if (found.gfid.is_null()) return iatt;
  InodePtr inode = inodes().intern(iatt);
  Object& object = object_of(*inode);
  if (!found.may_lack_handle) cache_ino(object, found.st);
  if (!settings_->options.ctime) return iatt;
  if (found.is_mdata_known) object.times.set_cached_if_unknown(found.mdata);
  if (const auto known = object.times.value()) known->show_in(iatt);
  return iatt;
}

FdPtr Posix::open_fd(const InodePtr& inode, std::int32_t flags, const Call& call,
                     Descriptor descriptor) {
  if (const auto known = deleted_.find(inode->gfid());
      known != deleted_.end() && call.pid != pids::self_heal) {
    known->second.awaited_until = Nanos(0);
    known->second.is_overdue = false;
  }
  FdPtr fd(new Fd(inode, flags, call.pid));
  auto file = std::make_unique<OpenFile>(*this, inode, std::move(descriptor), flags, call);
  file->creations = object_of(*inode).creations;
  file->failures_seen = writeback_errors_.failures();
  fd->slots().put(index(), std::move(file));
  return fd;
}

void Posix::add_fd_counts(const Dict& request, const Inode* inode, Dict& reply) const {
  const std::uint64_t count = inode ? inode->open_fds() : 0;
  if (request.contains(keys::open_fd_count)) reply.set_uint(keys::open_fd_count, count);
  if (request.contains(keys::open_active_fd_count))
    reply.set_uint(keys::open_active_fd_count, count);
}

namespace {

/// Answers short_gfid::complete_ipc. Blocks.
/// cost  reads two directories of .glusterfs
Result<Ipc::Reply> complete_short_gfid(const Brick& brick, const Ipc& op) {
  const auto wanted =
      static_cast<std::uint64_t>(op.xdata.get_int(short_gfid::short_key).value_or(0));
  if (!short_gfid::is_valid(wanted))
    return fail(Errno::inval, brick.name(), "the request has no valid short gfid");
  const std::uint32_t position = short_gfid::position_of(wanted);
  HandleWalk walk(brick.path() + "/.glusterfs", position, position + 1);
  TRY(const std::vector<Gfid> gfids, walk.next());
  Ipc::Reply reply;
  if (const auto found = std::ranges::find(gfids, wanted, &short_gfid::of); found != gfids.end())
    reply.xdata.set_gfid(short_gfid::gfid_key, *found);
  return reply;
}

}  // namespace

Result<Ipc::Reply> Posix::serve(Call& call, Ipc& op) {
  if (auto reply = serve_bitrot(call, op)) return *std::move(reply);
  if (auto reply = serve_recent(op)) return *std::move(reply);
  if (op.op == capture::control_ipc || op.op == capture::mark_ipc) return serve_capture(op);
  if (clones::is_query(op)) return report_clone_support(call, op);
  if (op.op == linkto_writes::support_ipc) return Ipc::Reply{};
  if (fsck::is_for_brick(op.op)) return serve_check(op);
  if (op.op == salvage::control_ipc) return serve_salvage(op);
  if (op.op >= held_files::hold_ipc && op.op <= held_files::purge_ipc) return serve_held_files(op);
  if (op.op >= deleted_files::list_ipc && op.op <= deleted_files::discard_ipc)
    return serve_deleted(call, op);
  if (op.op == lag::probe_disk_ipc) return await_disk_progress();
  if (op.op == short_gfid::complete_ipc)
    return offload([&] { return complete_short_gfid(*brick_, op); });
  if (op.op == strays::set_aside_ipc) return set_stray_aside(call, op);
  if (lost_writes::is_query(op) || op.op == lost_writes::make_final_ipc)
    return serve_lost_writes(call, op);
  if (op.op == quota_keys::repairs_ipc) {
    Ipc::Reply reply;
    reply.xdata.set_int(quota_keys::repairs, brick_->repairs());
    return reply;
  }
  return raise(Errno::opnotsupp,
               "no translator of this brick handles IPC " + std::to_string(op.op));
}

// --- NewObject ----------------------------------------------------------------------------------

NewObject::NewObject(Posix& owner, const Gfid& new_gfid)
    : posix(owner),
      gfid(new_gfid),
      inode(owner.inodes().intern(new_gfid)),
      object(owner.object_of(*inode)) {}

NewObject::~NewObject() {
  if (is_made) return;
  // The cached times of the failed object may not apply to an existing object with the same gfid.
  if (!object.times.is_dirty()) object.times.forget();
  InodeTable& table = inode->table();
  inode = {};
  table.forget(gfid);
}

void NewObject::made(const struct stat& st) {
  is_made = true;
  ++object.creations;
  inode->set_type(st.st_mode);
  posix.fds_.drop(object);  // may belong to an earlier object with this gfid
  posix.writeback_errors_.record_creation(gfid, st.st_ino);
  // Heal also creates a further name of an existing file in this way.
  if (!S_ISDIR(st.st_mode) && st.st_nlink <= 2) posix.recent_->add_new_file(object.recent);
  posix.clear_dying(object);
  posix.cache_ino(object, st);
  posix.queue_if_dirty(*inode, object);
}

}  // namespace ashlar::posix

ASHLAR_XLATOR(ashlar::posix::Posix, "storage/posix")
