#pragma once

#include <fcntl.h>
#include <unistd.h>

#include "xlators/storage/posix/posix.h"

/// Steps that the operations on names have in common. Any thread.
namespace ashlar::posix {

/// Takes a new name away again unless keep() is called.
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

/// Who owns a new object, and its group's bits.
struct Ownership {
  std::uint32_t uid = 0, gid = 0;
  bool has_setgid = false;  ///< New directories inherit the bit.
};
Ownership ownership_below(const struct stat& parent, const Call& call);

/// What is written on a new object besides data.
struct Birth {
  const Brick& brick;
  const Settings& settings;
  const Log& log;
  const Call& call;
  const Dict& xdata;
  Gfid gfid;
  Gfid parent;
  std::string_view name;
};

/// The xattrs that the request gives the object. `flags`: as setxattr(2) takes them. cost  1 syscall each
Result<Void> set_requested_xattrs(const Birth& birth, const Node& node, int flags);
/// Owner, ACLs, back references, xattrs of the request, gfid, times, in the order of
/// `spec/brick.md` §9.3. `node` is the object, made a moment ago with `mode`.
/// cost  2 to 4 syscalls and 1 for each xattr of the request
Result<Void> dress(const Birth& birth, const Node& node, std::uint32_t mode, const Ownership& owner,
                   Object& object);
/// Links the new object, which is no directory, to its handle. `st` gets its attributes after that.
/// cost  2 syscalls; 3 for an object without mdata
Result<Void> link_new_handle(const Birth& birth, const Node& node, int dirfd, Object& object,
                             struct stat& st);
/// glusterfs.preop.parent.key, create_keys::parent_xattr: the parent's xattr is as the request says.
/// errors  io with glusterfs.preop.check.failed
Result<Void> check_parent_xattr(const Node& parent, const Dict& xdata, std::string_view origin);
/// The same for a new name. One that is there already is told first.
Result<Void> check_place(const Target& parent, const std::string& new_name, const Dict& xdata,
                         std::string_view origin);

/// The gfid of what has this name now; `known` is tried first, by inode number.
/// errors  nodata: has none. cost  none when it is the known one, else 1 syscall
Result<Gfid> gfid_of_name(int dirfd, std::string_view name, const struct stat& st,
                          const Object* known);

}  // namespace ashlar::posix
