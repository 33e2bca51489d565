// The xattrs with which an administrator rebalances one directory or one file through a mount.
#pragma once

#include <string_view>

#include "xlators/cluster/distribute/rebalance/rebalance.h"

namespace ashlar::distribute {

/// Runs a step of a rebalance in the client. See docs/guide/growing-and-shrinking.md.
class Commands : Component {
 public:
  explicit Commands(const RebalanceParts& parts)
      : Component(parts.migrator.context), parts_(parts) {}

  /// Whether setting these xattrs is a command.
  static bool is_command(const Dict& xattrs);
  /// Suspends until the command is complete.
  /// errors  perm: the caller is not root · notdir, isdir · exist: the file is where it belongs ·
  ///         busy: a rebalance would skip the file · those of subvolumes
  Result<Void> run(Call& call, const InodePtr& inode, const Dict& xattrs);

 private:
  Result<Migrator::Outcome> try_to_migrate(const InodePtr& inode, bool is_forced);
  Result<Void> migrate(const InodePtr& inode, bool is_forced);

  const RebalanceParts parts_;
};

}  // namespace ashlar::distribute
