// The components of cluster/distribute, and which of them uses which.
#pragma once

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/directory_fops.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/directory/readdir.h"
#include "xlators/cluster/distribute/directory/trash_directories.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/layout/placement.h"
#include "xlators/cluster/distribute/migration/client.h"
#include "xlators/cluster/distribute/migration/open_files.h"
#include "xlators/cluster/distribute/migration/steps.h"
#include "xlators/cluster/distribute/migration/unsynced_writes.h"
#include "xlators/cluster/distribute/namespace/create.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"
#include "xlators/cluster/distribute/namespace/lookup.h"
#include "xlators/cluster/distribute/namespace/name_locks.h"
#include "xlators/cluster/distribute/namespace/remove.h"
#include "xlators/cluster/distribute/namespace/rename.h"
#include "xlators/cluster/distribute/namespace/rename_recovery.h"
#include "xlators/cluster/distribute/namespace/reply_evaluator.h"
#include "xlators/cluster/distribute/single_subvolume.h"
#include "xlators/cluster/distribute/virtual_xattrs.h"

namespace ashlar::distribute {

/// Some services refer to each other: a lookup heals a directory, and the heal locks and looks up
/// names. The constructors only store the references, so their order does not matter. A component
/// that gets `*this` uses the services that NameComponent lists.
struct Components {
  Context& context;

  // Services that the fops, the migrator and the rebalance use.
  Placement placement{context};
  Durability durability{context};
  ReplyEvaluator evaluator{context};
  Directories directories{context, heal, lookup};
  DirectoryHeal heal{context, placement, directories, name_locks, lookup};
  NameLocks name_locks{context, directories};
  NameLookup lookup{context, evaluator, directories, linkto};
  LinktoRepair linkto{*this};
  MigrationSteps steps{context, durability};
  RenameRecovery recovery{*this};
  UnsyncedWrites unsynced{context};
  OpenFiles open_files{context, steps};
  TrashDirectories trash{context, directories, linkto};

  // The fops.
  MigrationClient migration{context, durability, lookup, steps, unsynced, open_files};
  CreateFops create{*this, placement, migration};
  RemoveFops remove{*this, open_files};
  RenameFops rename{*this, remove, recovery};
  DirectoryFops directory_fops{context, directories};
  ReaddirFops readdir{context, directories, heal, lookup, linkto, directory_fops, trash};
  VirtualXattrs virtual_xattrs{context, placement, directories, lookup};
  SingleSubvolume single{context, linkto, remove};
};

}  // namespace ashlar::distribute
