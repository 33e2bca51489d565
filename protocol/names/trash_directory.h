// How clients, bricks and daemons find the directory of features/trash, whose name can change.
#pragma once

#include "core/gfid.h"
#include "core/keys.h"

namespace ashlar::trash {

/// The reserved gfid of the trash directory, which is the same on all bricks.
inline constexpr Gfid folder_gfid = Gfid::reserved(5);

/// In a SETATTR: the directory is about to leave the trash, so heal must compare all its names on
/// the replicas that miss this change.
inline constexpr KeyName restore_key{"ashlar.trash-restore"};

/// In an UNLINK, TRUNCATE or FTRUNCATE: the attributes of the file on a replica with data. An
/// arbiter needs the size to decide, as the other bricks do, whether the file is kept.
inline constexpr KeyName file_key{"ashlar.trash-file"};

/// In a TRUNCATE or FTRUNCATE: the brick's replica is stale, so it must not keep a copy. No blame
/// would tell that copy from the others. The brick gets theirs by heal. Shard sets the key
/// for the first block of a larger file.
inline constexpr KeyName stale_key{"ashlar.trash-stale"};

/// In name_votes::hello_ipc: the client asks for records of names although the trash is on. In the
/// reply: a rollback on this brick also undoes a move to the trash.
inline constexpr KeyName records_key{"ashlar.names.with-trash"};

}  // namespace ashlar::trash
