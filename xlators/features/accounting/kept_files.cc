// Limits the growth of files in the recycle bin, which no account pays for.
#include <optional>
#include <string>
#include <string_view>

#include "protocol/recycle.h"
#include "xlators/features/accounting/accounting.h"

namespace ashlar::quota {

/// A program may go on writing to a file that has been deleted, but only while the whole file would
/// fit back into its directory. If that directory is gone, the limits above it are unknown, and the
/// file cannot grow. Suspends.
Result<Void> Accounting::check_kept_file(const Call& call, const Dict& xdata, const InodePtr& inode,
                                         Charge before, Charge after) {
  if (!recycle::is_bin(before.parent) || call.is_internal() || quota_->enforcer().limits().empty())
    return Void{};
  before.parent = after.parent = Gfid::root();
  if (after.usage().bytes <= before.usage().bytes) return Void{};
  constexpr KeyName path_xattr{"glusterfs.gfidtopath"};
  Call own;
  Getxattr ask{.loc = Loc::of(inode), .name_ = std::string(path_xattr.text)};
  TRY(const Getxattr::Reply reply, next(own, ask));
  const std::string_view path = reply.dict.get_text(path_xattr).value_or("");
  const std::optional<recycle::Entry> entry =
      recycle::Entry::parse(path.substr(path.rfind('/') + 1));
  if (!entry || !tracker().charge_of(inodes().intern(entry->parent)).exists())
    return raise(Errno::dquot);
  tracker().load_ancestry(entry->parent);
  before.parent = after.parent = entry->parent;
  before.length = before.sharded_length = 0;
  return check(call, xdata, before, after);
}

}  // namespace ashlar::quota
