// Refuses the objects and xattrs that a brick cannot store in its form.
#include "xlators/storage/posix/backend/user_form.h"

#include <fmt/format.h>

#include "core/process/single_user.h"
#include "core/text/name_text.h"
#include "protocol/brick/security_xattrs.h"

namespace ashlar::posix {
namespace {

std::unexpected<Error> refuse_for_form(const Brick& brick, const Log& log, std::string reason) {
  log.warning("{}", reason);
  return brick.fail(Errno::perm, std::move(reason));
}

}  // namespace

Result<Void> check_type_is_storable(const Brick& brick, const Log& log, std::uint32_t type,
                                    std::string_view name) {
  if (brick.xattr_form() == XattrForm::trusted || S_ISREG(type) || S_ISDIR(type)) return Void{};
  return refuse_for_form(
      brick, log,
      fmt::format(
          "cannot create {}: a volume with user.* xattrs stores no symbolic links, devices, "
          "pipes or sockets; they need a volume whose servers have CAP_SYS_ADMIN",
          name_text::for_terminal(name)));
}

Result<Void> check_mode_is_storable(const Brick& brick, const Log& log, std::uint32_t mode) {
  const std::uint32_t needed = S_ISDIR(mode) ? S_IRWXU : S_IRUSR | S_IWUSR;
  if (!is_single_user() || (mode & needed) == needed) return Void{};
  return refuse_for_form(brick, log,
                         fmt::format("cannot use the mode {:04o}: a server without capabilities "
                                     "needs the bits {:04o}; run the servers as root",
                                     mode & 07777, needed));
}

Result<Void> check_xattr_is_storable(const Brick& brick, const Log& log, std::string_view name) {
  if (is_single_user() && name.starts_with("system.posix_acl"))  // an ACL changes the mode
    return refuse_for_form(brick, log,
                           "a server without capabilities stores no ACLs; run the servers as root");
  if (is_reserved_xattr(brick.xattr_form(), name))
    return refuse_for_form(
        brick, log,
        fmt::format("cannot change the xattr {}: the name is reserved for bricks; use another name",
                    name_text::for_terminal(name)));
  if (brick.xattr_form() == XattrForm::trusted || !needs_sys_admin(name)) return Void{};
  return refuse_for_form(
      brick, log,
      fmt::format("cannot change the xattr {}: it needs a volume whose servers have CAP_SYS_ADMIN",
                  name_text::for_terminal(name)));
}

}  // namespace ashlar::posix
