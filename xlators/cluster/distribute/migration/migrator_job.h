#pragma once

#include <vector>

#include "xlators/cluster/distribute/migration/migrator.h"
#include "xlators/cluster/distribute/migration/steps.h"

namespace ashlar::distribute {

/// One file on its way.
struct Migrator::Job {
  Loc name;
  std::vector<Loc> names;     ///< All that the file has.
  std::vector<Child> hashed;  ///< Of each name.
  std::vector<Loc> strays;    ///< Linkto files at the target of names that the file has not.
  Child source = 0, target = 0;
  InodePtr inode;
  Iatt stat;
  CopyEnds ends;
  LockSet copy_lock;
  LockSet* file_lock = nullptr;
  Call lock_call;                   ///< For the posix lock, which a new connection takes again.
  bool blocks_posix_locks = false;  ///< Applications get no locks at the source.
  bool has_begun = false;
  /// Owner and group of a target that this move has made.
  std::optional<std::pair<std::uint32_t, std::uint32_t>> made_for;
  /// Sticky and set-group-id of a mode that a client gave the source at the last moment; its mark has older ones.
  std::optional<std::uint32_t> new_bits;
};

}  // namespace ashlar::distribute
