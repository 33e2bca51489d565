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
  if (object.is_unlinked && !nursery_.is_closing())
    nursery_.spawn([this, inode] { free_held(inode); });
  else
    pending_frees_.remove(inode->gfid());
  return Ipc::Reply{};
}

/// Frees the file unless it is open or kept. Suspends.
void Posix::free_held(const InodePtr& inode) {
  constexpr Nanos free_time = std::chrono::seconds(30);
  Object& object = object_of(*inode);
  const Gfid gfid = inode->gfid();
  pending_frees_.add(gfid, free_time);
  const bool is_unused = object.is_unlinked && !keeps_unlinked(*inode);
  SharedFd cached = is_unused ? object.fd : nullptr;  // its last close frees the blocks
  if (is_unused) forget_unlinked(object);
  offload_brief([&] {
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
