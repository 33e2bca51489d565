// What commands in one order come to: a value that is the same on all nodes of a pool.
#pragma once

#include <deque>
#include <string>

#include "glusterd/raft/types.h"
#include "glusterd/state/state.h"

namespace ashlar::glusterd {

struct StateMachine {
  /// A command that was carried out, and how it went.
  /// entry  its place in the order
  struct Done {
    Gfid id;
    Outcome<Change> outcome;
    std::uint64_t entry = 0;
  };

  ClusterState state;
  /// The latest ones, oldest first: who has missed the answer sends the command again.
  std::deque<Done> done = {};
  /// The last entry whose outcome is not among them any more.
  std::uint64_t forgotten = 0;

  /// `self`: this node as a member.
  /// errors  opnotsupp, inval: the entry is of another release; nothing was changed
  Result<Void> apply(const raft::Entry& entry, const Gfid& self);
  Result<Void> apply(const raft::Snapshot& snapshot, const Gfid& self);
  std::string snapshot() const;

  const Done* find(const Gfid& id) const;
};

/// What the outcome says when a command may have been carried out or not.
std::unexpected<CommandError> uncertain();
bool is_uncertain(const CommandError& error);

/// A command as it stands in an entry. `id`: two with the same one are one. `since`: the last entry that the proposer
/// knew before it first asked; when outcomes after that were forgotten, nobody can tell any more whether the command is
/// new, and it is not carried out.
std::string proposal_of(const Gfid& id, const Command& command, std::uint64_t since);

}  // namespace ashlar::glusterd
