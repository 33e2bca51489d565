// The state of one migration, private to Migrator.
#pragma once

#include <vector>

#include "xlators/cluster/distribute/migration/migrator.h"
#include "xlators/cluster/distribute/migration/steps.h"

namespace ashlar::distribute {

/// One attempt to migrate one file.
struct Migrator::Job {
  Loc name;
  std::vector<Loc> names;     ///< All names of the file.
  std::vector<Child> hashed;  ///< Of each name.
  std::vector<Loc> strays;    ///< Linkto files on the target under names that the file has lost.
  Child source = 0, target = 0;
  Child home = 0;  ///< Where the file belongs. It is the target unless it is full.
  InodePtr inode;
  Iatt stat;
  CopyEnds ends;
  LockSet copy_lock;
  LockSet* file_lock = nullptr;
  Call lock_call;                   ///< For the POSIX lock, which a reconnect restores.
  bool blocks_posix_locks = false;  ///< That lock is held on the source.
  bool has_begun = false;
  bool is_clone = false;  ///< The source has XattrNames::clone.
  /// The size of the source when the copy first reached its end.
  std::optional<std::uint64_t> copied_size;
  /// The owner and group of a target that this job created.
  std::optional<std::pair<std::uint32_t, std::uint32_t>> made_for;
  /// The sticky and set-group-id bits of a mode that a client set on the source at the last moment.
  /// The move xattr has older ones.
  std::optional<std::uint32_t> new_bits;
};

}  // namespace ashlar::distribute
