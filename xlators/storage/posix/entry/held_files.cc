// Keeps the files whose removal may be rolled back. See protocol/brick/held_files.h.
#include "protocol/brick/held_files.h"

#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {

/// Only the purge suspends.
Result<Ipc::Reply> Posix::serve_held_files(const Ipc& op) {
  if (op.op == held_files::purge_ipc) {
    TRY_VOID(purge_unlinked());
    return Ipc::Reply{};
  }
  const InodePtr inode = inodes().find(op.xdata.get_gfid(keys::gfid_req).value_or(Gfid()));
  if (!inode) return raise(Errno::inval, "the sender does not keep the inode of the held file");
  Object& object = object_of(*inode);
  object.is_held = op.op == held_files::hold_ipc;
  if (object.is_held) return Ipc::Reply{};
  if (!object.is_unlinked || nursery_.is_closing()) {
    pending_frees_.remove(inode->gfid());
    return Ipc::Reply{};
  }
  constexpr Nanos free_time = std::chrono::seconds(30);
  pending_frees_.add(inode->gfid(), free_time);
  if (released_files_.empty()) nursery_.spawn([this] { free_released_files(); });
  released_files_.push_back(inode);
  return Ipc::Reply{};
}

/// The outcome of one removal arrives with the next request, whose reply need not wait for the
/// freeing. Suspends.
void Posix::free_released_files() {
  this_fiber::sleep_for(std::chrono::milliseconds(10));
  for (const InodePtr& inode : std::exchange(released_files_, {})) free_held(inode);
}

/// Does what the removal of the last name has left out. An open file stays until it is closed.
/// Suspends.
void Posix::free_held(const InodePtr& inode) {
  Object& object = object_of(*inode);
  const Gfid gfid = inode->gfid();
  // A file with this gfid has been created and removed again, and its own release follows.
  if (object.is_held) return;
  const bool is_unused = object.is_unlinked && inode->open_fds() == 0;
  SharedFd cached = is_unused ? object.fd : nullptr;  // its last close frees the blocks
  if (is_unused) forget_unlinked(object);
  offload_brief([&] {
    const bool has_records = brick_->changes().has(gfid) || brick_->undo_logs().has_log(gfid);
    if (struct stat st{}; has_records && brick_->handle(gfid).stat(st) == Errno::noent) {
      brick_->changes().remove(gfid);
      brick_->undo_logs().remove(gfid);
    }
    if (is_unused) brick_->release_unlinked(gfid);
    cached.reset();
  });
  pending_frees_.remove(gfid);
}

Result<Void> Posix::purge_unlinked() {
  TRY(const auto entries, offload_brief([&] { return list_directory(".", brick_->unlink_dir()); }));
  for (const std::string& entry : entries) {
    const std::optional<Gfid> gfid = Gfid::parse(entry);
    if (!gfid) continue;
    const InodePtr inode = inodes().intern(*gfid);
    set_dying(object_of(*inode));
    track_unlinked(*inode, object_of(*inode));
  }
  return Void{};
}

}  // namespace ashlar::posix
