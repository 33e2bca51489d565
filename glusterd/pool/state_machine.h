// StateMachine: the replicated state of a pool. It holds the configuration and the outcomes of
// recent commands, which make retries idempotent. See docs/internals/consensus.md.
#pragma once

#include <deque>
#include <string>

#include "glusterd/raft/types.h"
#include "glusterd/state/state.h"

namespace ashlar::glusterd {

struct StateMachine {
  /// An applied command and its outcome. `entry` is its index in the log.
  struct Done {
    Gfid id;
    Outcome<Change> outcome;
    std::uint64_t entry = 0;
  };

  ClusterState state;
  /// The most recent commands, oldest first. A proposer that missed the outcome resends its
  /// command.
  std::deque<Done> done = {};
  /// The index of the last command that was evicted from `done`.
  std::uint64_t forgotten = 0;

  /// Applies a committed entry or a snapshot. `self` is this node's member id.
  /// errors  opnotsupp, inval: this release cannot decode it; nothing was changed
  Result<Void> apply(const raft::Entry& entry, const Gfid& self);
  Result<Void> apply(const raft::Snapshot& snapshot, const Gfid& self);
  std::string snapshot() const;

  const Done* find(const Gfid& id) const;
};

/// The error for a command that may or may not have been applied.
std::unexpected<CommandError> uncertain();
bool is_uncertain(const CommandError& error);

/// Encodes a command for the log.
/// id     identifies the command; a second entry with the same id is ignored
/// since  the last index that the proposer had applied before its first attempt. If outcomes of
///        later entries were evicted, a duplicate cannot be detected, so the command is not
///        applied.
std::string proposal_of(const Gfid& id, const Command& command, std::uint64_t since);

}  // namespace ashlar::glusterd
