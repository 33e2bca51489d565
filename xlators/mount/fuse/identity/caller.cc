// Sets the permission flags of a request from the credentials of its process.
#include "xlators/mount/fuse/identity/caller.h"

#include <fcntl.h>

#include <utility>

namespace ashlar::fuse {
namespace {

/// Returns the attributes that the bricks have now. Suspends.
Result<Stat::Reply> current_attributes(Xlator& top, const Call& caller, Inode& inode) {
  Call call = caller_flags::for_housekeeping(caller);
  Stat op{.loc = Loc::of(InodePtr(&inode))};
  return top.fop(call, op);
}

}  // namespace

void Caller::identify(std::int32_t pid) {
  constexpr std::uint32_t no_id = UINT32_MAX;
  pid_ = pid;
  if (options_.idmap && call_.uid == no_id) {
    const FileSystemIds ids = ids_of_process(pid);
    call_.uid = ids.uid;
    call_.gid = ids.gid;
  }
  use(cache_.get(pid, call_.uid, call_.gid));
}

void Caller::use(CredentialsPtr credentials) {
  credentials_ = std::move(credentials);
  call_.groups = credentials_->groups;
  // The kernel has mapped the uid and the gid of this request, but the groups are the host's.
  if (options_.idmap && !credentials_->is_known) call_.groups.clear();
  call_.time_flags &= ~caller_flags::privileges;
  if (call_.uid == 0 || relies_on_bricks_) return;
  // With its writeback cache the kernel reads write-only files, and sets times for any writer.
  if (!credentials_->is_ordinary() || options_.kernel_writeback_cache || options_.idmap)
    rely_on_kernel();
  if (credentials_->has(CAP_FSETID)) call_.time_flags |= caller_flags::keeps_setgid;
  if (credentials_->has(CAP_SYS_ADMIN)) call_.time_flags |= caller_flags::sees_trusted;
}

/// The process waits for the reply, so its credentials cannot change during the request.
void Caller::refresh() {
  if (!std::exchange(is_fresh_, true)) use(cache_.refresh(pid_, call_.uid, call_.gid));
}

void Caller::rely_on_kernel() {
  call_.time_flags |= caller_flags::modes_checked;
  if (options_.acl) call_.time_flags |= caller_flags::acls_checked;
}

void Caller::rely_on_bricks() {
  relies_on_bricks_ = true;
  call_.time_flags &= ~caller_flags::privileges;
}

/// Every user can become root of a user namespace, and the kernel checks fchmod(2) and fchown(2)
/// against an owner that it may have cached long ago. So the current owner decides.
void Caller::limit_to_namespace(Xlator& top, Inode* inode) {
  if (!inode) return;
  const Result<Stat::Reply> now = current_attributes(top, call_, *inode);
  // An open file without a name is of no use to another user.
  if (!now && (now.error() == Errno::stale || now.error() == Errno::noent)) return;
  if (!now || !credentials_->user_namespace->uids.contains(now->stat.uid))
    call_.time_flags &= ~caller_flags::privileges;
  else if (has_fsetid_over(now->stat))
    call_.time_flags |= caller_flags::keeps_setgid;
}

void Caller::override_acls(Xlator& top, const Inodes& inodes, int lesser) {
  if (options_.acl || !caller_flags::has(call_, caller_flags::modes_checked)) return;
  const int capability = credentials_->has_in_own_namespace(lesser) ? lesser : CAP_DAC_OVERRIDE;
  if (!credentials_->has_in_own_namespace(capability)) return;
  for (Inode* inode : inodes) {
    if (!inode || !credentials_->user_namespace) continue;
    const Result<Stat::Reply> now = current_attributes(top, call_, *inode);
    if (!now || !credentials_->has_over(capability, now->stat.uid, now->stat.gid)) return;
  }
  call_.time_flags |= caller_flags::acls_checked;
}

int Caller::capability_to_open(std::int32_t flags) {
  constexpr std::int32_t to_execute = 0x20;  // the kernel's FMODE_EXEC
  return (flags & (O_ACCMODE | O_TRUNC | to_execute)) == O_RDONLY ? CAP_DAC_READ_SEARCH
                                                                  : CAP_DAC_OVERRIDE;
}

bool Caller::differs_from(const Call& other) const {
  return call_.groups != other.groups ||
         ((call_.time_flags ^ other.time_flags) & caller_flags::privileges) != 0;
}

bool Caller::keeps_setid() {
  refresh();
  return credentials_->is_known ? credentials_->has(CAP_FSETID) : call_.uid == 0;
}

}  // namespace ashlar::fuse
