// Access to the xattrs of a brick, in either form. See docs/internals/on-disk-format.md.
//
// The protocol and the translators always use the names `trusted.*`. A process that lacks
// CAP_SYS_ADMIN finds such xattrs absent, without an error, so a direct system call could overlook
// blame. tests/tidy.py therefore forbids direct calls. Everything here may run on any thread.
#pragma once

#include <linux/limits.h>
#include <sys/types.h>

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/result.h"
#include "core/storage/xattr_form.h"

namespace ashlar {

/// The name under which a brick of this form stores an xattr. It may refer to `name`.
class StoredName {
 public:
  StoredName(XattrForm form, const char* name);
  StoredName(const StoredName&) = delete;
  StoredName& operator=(const StoredName&) = delete;
  ~StoredName() = default;

  /// False if is_reserved_xattr(). Such an xattr reads as absent, and a change fails with EPERM.
  explicit operator bool() const { return text_ != nullptr; }
  const char* c_str() const { return text_; }

 private:
  const char* text_;
  std::array<char, XATTR_NAME_MAX + 1> mapped_;
};

/// Whether the name would collide with the brick's own xattrs: `user.t.*` in the user form. The
/// trusted form reserves only the volume ID of the user form, which would make its root ambiguous.
bool is_reserved_xattr(XattrForm form, std::string_view name);

/// The inverse of StoredName, for a listing. The user form omits any stored `trusted.*`.
std::vector<std::string> visible_xattr_names(XattrForm form, std::vector<std::string> stored);

/// Whether this process has CAP_SYS_ADMIN in the initial user namespace, so that it can read and
/// set `trusted.*`. False if that cannot be determined. cost  3 syscalls, without disk access
bool may_use_trusted_xattrs();

/// Checks that the process may read and set the `user.*` xattrs of every file. Unlike `trusted.*`,
/// they are subject to the file's permissions and to the sticky bit.
/// errors  perm: the detail names the missing capabilities
Result<Void> check_user_form_capabilities();

/// Returns the form in which the directory has a volume ID, or nothing if it has none. Blocks.
/// errors  inval: it has one in both forms · perm: it may be a brick of the trusted form, which
///         this process cannot read · those of getxattr(2). Each has a complete message
Result<std::optional<XattrForm>> read_xattr_form(const std::string& root);

/// Whether read_xattr_form() has found a brick that this process cannot interpret, and not a
/// missing directory or a failing disk.
inline bool is_of_unknown_form(const Error& error) {
  return error.code == Errno::perm || error.code == Errno::inval;
}

/// The system calls for xattrs, with their return values and errno. All of them block.
class BrickXattrs {
 public:
  /// An open file, or a path whose last component is not followed. It refers to `name`.
  struct Object {
    Object(int descriptor) : fd(descriptor) {}               // NOLINT(*-explicit-*): a parameter
    Object(const std::string& name) : path(name.c_str()) {}  // NOLINT(*-explicit-*): a parameter
    int fd = -1;
    const char* path = nullptr;
  };

  explicit constexpr BrickXattrs(XattrForm form) : form_(form) {}
  /// For the translators above storage/posix, and for storage/posix itself. See ServedXattrForm.
  static BrickXattrs of_served_brick();
  /// For glusterd, which has bricks of both forms. A directory without a volume ID counts as
  /// having the trusted form. errors  as read_xattr_form
  static Result<BrickXattrs> of_root(const std::string& root);

  XattrForm form() const { return form_; }

  ssize_t get(Object object, const char* name, void* value, std::size_t size) const;
  int set(Object object, const char* name, const void* value, std::size_t size,
          int flags = 0) const;
  int remove(Object object, const char* name) const;
  /// errors  toobig: the names exceed 64 KiB · cost  1 syscall, or 2 if they exceed 1 KiB
  Result<std::vector<std::string>> list(Object object) const;

 private:
  XattrForm form_;
};

/// Splits what listxattr(2) has returned, and applies visible_xattr_names().
std::vector<std::string> parse_xattr_list(XattrForm form, std::string_view list);

/// Sets the form of BrickXattrs::of_served_brick(), and keeps it while this object exists.
///
/// The form is state of the process, because a process serves one brick, and because then no
/// function of a translator can omit it or pass the wrong one. The copies that a brick makes for
/// snapshots, and the bricks of a simulation, share it.
class ServedXattrForm {
 public:
  explicit ServedXattrForm(XattrForm form);
  ServedXattrForm(const ServedXattrForm&) = delete;
  ServedXattrForm& operator=(const ServedXattrForm&) = delete;
  ~ServedXattrForm();

  /// False if the process already serves a brick of the other form.
  explicit operator bool() const { return is_set_; }

 private:
  bool is_set_ = false;
};

}  // namespace ashlar
