// features/locks: the xattrs that clear, transfer, migrate or enforce locks.
#include "protocol/local_file.h"
#include "xlators/features/locks/locks.h"

namespace ashlar::locks {
namespace {

constexpr KeyName begin_migration_key{"glusterfs.lock-migration-meta-lock"};
constexpr KeyName end_migration_key{"glusterfs.lock-migration-meta-unlock"};
constexpr KeyName migrated_key{"status"};

}  // namespace

Result<Getxattr::Reply> Locks::fop(Call& call, Getxattr& op) {
  if (auto cleared = clear(call, op.loc.inode.get(), op.name_, op.xdata))
    return *std::move(cleared);
  return every(call, op);
}

Result<Fgetxattr::Reply> Locks::fop(Call& call, Fgetxattr& op) {
  if (auto cleared = clear(call, inode_of(op.fd), op.name_, op.xdata)) return *std::move(cleared);
  if (op.name_ == lock_keys::lockinfo.text && op.fd) return get_lockinfo(*op.fd);
  if (has_mandatory_locking() && asks_for_local_file(op))
    return raise(Errno::opnotsupp, "local reads are not possible with mandatory locking");
  return every(call, op);
}

Result<Setxattr::Reply> Locks::fop(Call& call, Setxattr& op) {
  Inode* inode = op.loc.inode.get();
  if (op.dict.contains(enforce_key)) return set_enforcement(call, op, inode, true);
  const bool is_migration =
      op.dict.contains(begin_migration_key) || op.dict.contains(end_migration_key);
  if (is_migration && call.uid != 0) return raise(Errno::perm, "only root may migrate locks");
  if (inode && op.dict.contains(begin_migration_key)) return begin_migration(call, *inode);
  if (inode && op.dict.contains(end_migration_key))
    return end_migration(*inode, op.dict.contains(migrated_key));
  return every(call, op);
}

Result<Fsetxattr::Reply> Locks::fop(Call& call, Fsetxattr& op) {
  if (op.dict.contains(enforce_key)) return set_enforcement(call, op, inode_of(op.fd), true);
  if (const auto lockinfo = op.dict.get_bytes(lock_keys::lockinfo); lockinfo && op.fd) {
    TRY_VOID(set_lockinfo(call, *op.fd, *lockinfo));
    op.dict.erase(lock_keys::lockinfo);
    if (op.dict.empty()) return Fsetxattr::Reply{};
  }
  return every(call, op);
}

}  // namespace ashlar::locks
