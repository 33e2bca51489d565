// Clears the set-ID bits of a file before an unprivileged user changes its data.
#include "xlators/mount/front/setid.h"

#include <fcntl.h>

#include <algorithm>

#include "protocol/caller_flags.h"

namespace ashlar::front {

Result<bool> clear_setid(Xlator& top, const Call& writer, const InodePtr& file,
                         const std::function<bool(const Iatt&)>& counts_as_member) {
  Call own = caller_flags::for_housekeeping(writer);  // a writer need not be the owner
  // A descriptor also reaches an open file that has lost its last name.
  Fstat ask{.fd = Fd::anonymous(file, O_RDWR)};
  const Result<Fstat::Reply> now = top.fop(own, ask);
  // The write itself reports a file that no longer exists.
  if (!now && (now.error() == Errno::stale || now.error() == Errno::noent)) return false;
  if (!now) return std::unexpected(now.error());
  const Iatt& stat = now->stat;
  const bool is_member = writer.gid == stat.gid ||
                         std::ranges::count(writer.groups, stat.gid) > 0 ||
                         (counts_as_member && counts_as_member(stat));
  // Without execute permission for the group, set-group-ID gives no privilege, and members keep it.
  const std::uint32_t cleared =
      is_member && (stat.mode & S_IXGRP) == 0 ? S_ISUID : S_ISUID | S_ISGID;
  if ((stat.mode & cleared) == 0) return false;
  Fsetattr change{
      .fd = ask.fd, .stbuf = {.mode = stat.mode & 07777 & ~cleared}, .valid = setattr_valid::mode};
  TRY_VOID(top.fop(own, change));
  return true;
}

}  // namespace ashlar::front
