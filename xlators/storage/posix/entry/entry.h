// Steps that the fops on directory entries have in common. Each fop that changes a name holds a
// NameChange, whose system calls come on top of the cost that the fop states.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include "xlators/storage/posix/backend/name_changes.h"
#include "xlators/storage/posix/posix.h"

/// Any thread.
namespace ashlar::posix {

/// Removes a new name again unless keep() is called.
class UndoName {
 public:
  UndoName(int dirfd, const std::string& name, int flags, const Log& log)
      : dirfd_(dirfd), name_(name), flags_(flags), log_(log) {}
  ~UndoName() {
    if (kept_ || ::unlinkat(dirfd_, name_.c_str(), flags_) == 0 || errno == ENOENT) return;
    log_.error("cannot undo the creation of {}: {}", name_, describe(last_errno()));
  }
  UndoName(const UndoName&) = delete;
  UndoName& operator=(const UndoName&) = delete;
  void keep() { kept_ = true; }

 private:
  int dirfd_;
  const std::string& name_;
  int flags_;
  const Log& log_;
  bool kept_ = false;
};

inline std::uint32_t masked(std::uint32_t mode, std::uint32_t umask) {
  return mode & 07777 & ~umask;
}

/// The owner and group of a new object.
struct Ownership {
  std::uint32_t uid = 0, gid = 0;
  bool has_setgid = false;  ///< New directories inherit the bit.
};
Ownership ownership_below(const struct stat& parent, const Call& call);

/// The context of one request that creates an object.
struct Creation {
  const Brick& brick;
  const Settings& settings;
  const Log& log;
  const Call& call;
  const Dict& xdata;
  Gfid gfid;
  Gfid parent;
  std::string_view name;
};

/// Sets the xattrs that the request has for the object. `flags` is as for setxattr(2).
/// cost  1 syscall each
Result<Void> set_requested_xattrs(const Creation& creation, const Node& node, int flags);
/// Sets owner, ACLs, back references, the request's xattrs, gfid and times, in this order, on
/// `node`, which was just created with `mode`.
/// cost  2 to 4 syscalls and 1 for each xattr of the request
Result<Void> initialize_object(const Creation& creation, const Node& node, std::uint32_t mode,
                               const Ownership& owner, Object& object);
/// A symbolic link, device, pipe or socket to create.
struct SpecialFile {
  std::uint32_t mode = 0;  ///< With the file type.
  Ownership owner;
  dev_t device = 0;
  const char* target = "";  ///< Of a symbolic link.
};
/// Creates and initializes the object under creation.name in `dirfd`. The handle is still missing.
/// cost  as initialize_object and 1 syscall; 4 more for an internal fop
Result<Void> create_special(const Creation& creation, int dirfd, const SpecialFile& file,
                            Object& object);
/// Links a new non-directory to its handle. `st` receives its attributes after the link.
/// cost  2 syscalls; 3 for an object without mdata
Result<Void> link_new_handle(const Creation& creation, const Node& node, int dirfd, Object& object,
                             struct stat& st);
/// Adds the attributes of the new object, which are `st`, to `reply`. Then advances the parent's
/// times, and adds its attributes.
template <class Reply>
Result<Void> report_creation(const Call& call, const Creation& creation, const Node& node,
                             const struct stat& st, Object& object, const Target& parent,
                             Reply& reply) {
  reply.stat = attributes_of(st, creation.gfid);
  if (creation.settings.options.ctime) object.times.show_in(node, reply.stat);
  TRY(reply.postparent, parent.parent_after(call));
  return Void{};
}
/// Verifies that the parent's xattr has the value that the request expects, by
/// glusterfs.preop.parent.key or create_keys::parent_xattr.
/// errors  io with glusterfs.preop.check.failed
Result<Void> check_parent_xattr(const Node& parent, const Dict& xdata, std::string_view origin);
/// As check_parent_xattr, but passes if the name exists, so that the caller reports EEXIST instead.
Result<Void> check_parent_for_new_name(const Target& parent, const std::string& new_name,
                                       const Dict& xdata, std::string_view origin);

/// Returns the gfid of the object that has this name. `known` is tried first, by inode number.
/// errors  nodata: the object has no gfid
/// cost  none if it is `known`, else 1 syscall
Result<Gfid> gfid_of_name(int dirfd, std::string_view name, const struct stat& st,
                          const Object* known);

}  // namespace ashlar::posix
