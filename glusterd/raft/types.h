// The persistent state and the messages of the Raft core. Member names are JSON field names in
// journals and peer messages (see codec.cc). Do not rename them.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "core/gfid.h"

namespace ashlar::raft {

/// learner  receives the log but has no vote
/// removed  a former member, whose messages are ignored
enum class Role : std::uint8_t { learner, voter, removed };

/// One node. `id` identifies its journal, so a node whose disk was wiped is a different member.
struct Member {
  Gfid id;
  Role role = Role::learner;
  std::string about;  // opaque to the core; the pool stores a Contact in it

  friend bool operator==(const Member&, const Member&) = default;
};

struct Members {
  std::uint64_t generation = 0;  // the number of forced reconfigurations so far
  std::vector<Member> list;

  const Member* find(const Gfid& id) const;
  std::size_t count(Role role) const;
  friend bool operator==(const Members&, const Members&) = default;
};

/// A log entry. A new leader appends a no_op entry; committing it commits those of earlier terms.
struct Entry {
  enum class Kind : std::uint8_t { no_op, command, members };
  std::uint64_t index = 0;
  std::uint64_t term = 0;
  Kind kind = Kind::no_op;
  std::string command;
  Members members;
};

/// The result of applying all entries up to `index`.
struct Snapshot {
  std::uint64_t index = 0;
  std::uint64_t term = 0;
  Members members;
  std::string state;
};

struct Ballot {
  std::uint64_t term = 0;
  Gfid vote;  // null if this node has not voted in this term
};

struct Committed {
  std::uint64_t index = 0;
};

/// One record of the journal. An entry supersedes all earlier entries with the same or a higher
/// index.
using Record = std::variant<Ballot, Entry, Committed>;

/// A journal's content.
struct PersistentState {
  Gfid self;
  Ballot ballot;
  Snapshot snapshot;
  std::vector<Entry> entries;  // those after the snapshot
  std::uint64_t committed = 0;
};

/// The meaning of the fields depends on `kind`:
/// *_request  The candidate's last entry has `index` and `index_term`. A pre-vote only asks how the
///            vote would go, and binds neither side.
/// *_reply    `is_ok` means that the vote is granted.
/// append     `entries` follow the entry with `index` and `index_term`. `committed` is the leader's
///            commit index.
/// appended   With `is_ok`, the sender's log matches the leader's up to `index`. Otherwise the
///            leader should retry with the entries after `index`.
/// piece      `snapshot` stands for entries that the leader has compacted, and `snapshot.state` has
///            the bytes from `offset` on. With `is_ok`, they are the last ones.
/// piece_reply  The sender has `offset` bytes of the snapshot with `index`.
struct Message {
  enum class Kind : std::uint8_t {
    pre_vote_request,
    pre_vote_reply,
    vote_request,
    vote_reply,
    append,
    appended,
    piece,
    piece_reply
  };
  Kind kind = Kind::append;
  Gfid from;
  Gfid to;
  std::uint64_t term = 0;
  std::uint64_t index = 0;
  std::uint64_t index_term = 0;
  std::uint64_t committed = 0;
  bool is_ok = false;
  std::vector<Entry> entries;
  Snapshot snapshot;
  std::uint64_t offset = 0;
};

}  // namespace ashlar::raft
