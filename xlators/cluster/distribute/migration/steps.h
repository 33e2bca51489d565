// TODO
#pragma once

#include "xlators/cluster/distribute/component.h"

namespace ashlar::distribute {

class Durability;

/// Who copies from where to where. The fds may be anonymous.
struct CopyEnds {
  InodePtr inode;
  Child source = 0, target = 0;
  FdPtr from, to;
};

class MigrationSteps : Component {
 public:
  MigrationSteps(Context& context, Durability& durability)
      : Component(context), durability_(durability) {}

  Result<MigrationState> read_state(Call& call, const InodePtr& inode, Child child);
  Result<Payload> read_block(Call& call, const FdPtr& fd, Child child, std::uint64_t offset,
                             std::uint32_t size);
  Result<Void> sync_if_complete(Call& call, const CopyEnds& ends, const Iatt& target);
  Result<Void> copy_written(Call& call, const CopyEnds& ends, std::uint64_t offset,
                            std::uint64_t size);
  Result<Void> copy_range(Call& call, const CopyEnds& ends, std::uint64_t offset,
                          std::uint64_t end);
  Result<Void> finish_target(Call& call, const InodePtr& inode, Child target,
                             const MigrationState& seen);
  Result<Void> confirm_source(Call& call, const InodePtr& inode, Child source,
                              const MigrationState& seen);
  Result<Void> drop_migration_xattrs(Call& call, const InodePtr& inode, Child child);
  Result<bool> await_switch(Call& call, const InodePtr& inode, Child target, Child source);
  Result<std::uint32_t> exchange_mode(Call& call, const InodePtr& inode, Child child,
                                      std::uint32_t seen,
                                      const std::function<std::uint32_t(std::uint32_t)>& change);
  Result<Void> set_disposable(const Call& call, const InodePtr& inode, Child child);
  Result<Void> discard_copy(Call& call, const InodePtr& inode, Child child);

 private:
  Result<Void> copy_block(Call& call, const CopyEnds& ends, std::uint64_t offset,
                          std::uint32_t size, bool& at_end);
  Result<Void> give_linkto_mode(Call& call, const InodePtr& inode, Child child);
  Result<Void> copy_acl(Call& call, const InodePtr& inode, Child source, Child target);

  Durability& durability_;
};

}  // namespace ashlar::distribute
