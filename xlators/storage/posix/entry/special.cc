// Creates symbolic links, devices, pipes and sockets.
//
// Migration and heal create copies of objects that exist elsewhere. If the brick stopped between
// the name and the gfid, a lookup would accept the copy without its owner and xattrs, and it could
// replace the original. A copy is therefore built under a temporary name in .glusterfs/unlink,
// which the brick empties when it starts, and gets its name when it is complete.
#include <fcntl.h>
#include <unistd.h>

#include <string>

#include "xlators/storage/posix/entry/entry.h"

namespace ashlar::posix {
namespace {

Result<Void> make_and_initialize(const Creation& creation, int dirfd, const std::string& name,
                                 const SpecialFile& file, Object& object) {
  const int made = S_ISLNK(file.mode) ? ::symlinkat(file.target, dirfd, name.c_str())
                                      : ::mknodat(dirfd, name.c_str(), file.mode, file.device);
  if (made != 0) return fail(last_errno());
  UndoName undo(dirfd, name, 0, creation.log);
  TRY_VOID(initialize_object(creation, Node::of_name(dirfd, name), file.mode, file.owner, object));
  undo.keep();
  return Void{};
}

}  // namespace

Result<Void> create_special(const Creation& creation, int dirfd, const SpecialFile& file,
                            Object& object) {
  const std::string name(creation.name);
  if (!creation.xdata.contains(keys::internal_fop))
    return make_and_initialize(creation, dirfd, name, file, object);
  struct stat present{};
  if (const Errno found = Node::of_name(dirfd, name).stat(present); found != Errno::noent)
    return fail(found == Errno::ok ? Errno::exist : found);
  const int staging = creation.brick.unlink_dir();
  const std::string temporary = creation.gfid.text() + ".new";
  TRY_VOID(make_and_initialize(creation, staging, temporary, file, object));
  const UndoName remove_temporary(staging, temporary, 0, creation.log);
  // initialize_object() leaves root's objects alone, but this directory may pass on its group.
  if (file.owner.uid == 0 && file.owner.gid == 0)
    TRY_VOID(as_result(Node::of_name(staging, temporary).chown(0, 0)));
  if (::linkat(staging, temporary.c_str(), dirfd, name.c_str(), 0) != 0) return fail(last_errno());
  return Void{};
}

}  // namespace ashlar::posix
