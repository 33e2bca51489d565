// Moves open descriptors to the new inode of a file whose gfid has been created again, as happens
// when the file migrates away and back. See docs/internals/migration.md.
#include <fcntl.h>

#include "core/runtime/reached.h"
#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {

void Posix::record_change_of(Inode& inode, const OpenFile* through) {
  Object* object = inode.slots().get<Object>(index());
  if (object && (!through || through->creations == object->creations))
    object->creations_in_use = object->creations;
}

/// cost  none; for a descriptor of an earlier inode 3 syscalls
Result<Void> Posix::follow_new_inode(const FdPtr& fd) {
  OpenFile* file = fd ? fd->slots().get<OpenFile>(index()) : nullptr;
  if (!file || fd->inode()->is_dir()) return Void{};
  const Object& object = object_of(*fd->inode());
  if (file->creations >= object.creations_in_use) return Void{};
  const std::uint64_t creations = object.creations;
  const int old = file->fd();
  Descriptor fresh;
  TRY_VOID(offload_brief([&]() -> Result<Void> {
    const int flags = ::fcntl(old, F_GETFL);
    if (flags < 0) return fail(last_errno(), name());
    fresh = brick_->open_file(object.gfid(), flags | O_NOFOLLOW | O_CLOEXEC);
    // If the new inode is gone too, the old one serves as well.
    if (!fresh) return errno == ENOENT ? Result<Void>() : fail(last_errno(), name());
    struct stat before{}, after{};
    if (::fstat(old, &before) != 0 || ::fstat(fresh.get(), &after) != 0)
      return fail(last_errno(), name());
    // Only a name was added. A new descriptor would miss the write-back errors so far.
    if (before.st_ino == after.st_ino) fresh = Descriptor();
    return Void{};
  }));
  if (file->creations >= creations) return Void{};  // another request has done the same
  file->creations = creations;
  if (!fresh) return Void{};
  reached("a descriptor follows its file to a new inode on the same brick");
  file->replace(std::move(fresh));
  return Void{};
}

}  // namespace ashlar::posix
