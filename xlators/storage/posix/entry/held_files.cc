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
  if (object.is_held || !object.is_unlinked) return Ipc::Reply{};
  if (!nursery_.is_closing())
    nursery_.spawn([this, inode, &object] {
      offload_brief([&] {
        if (struct stat st{}; brick_->handle(object.gfid()).stat(st) != Errno::noent) return;
        brick_->changes().remove(object.gfid());
        brick_->undo_logs().remove(object.gfid());
      });
    });
  track_unlinked(*inode, object);
  return Ipc::Reply{};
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
