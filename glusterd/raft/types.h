// What nodes that agree on one order of commands keep and say to each other.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "core/gfid.h"

namespace ashlar::raft {

/// gone  was a member; nobody listens to it any more
enum class Role : std::uint8_t { learner, voter, removed };

/// One node. `id` is that of its journal: a node whose disk was wiped is another member.
struct Member {
  Gfid id;
  Role role = Role::learner;
  std::string about;  // for those who use the core: names, keys

  friend bool operator==(const Member&, const Member&) = default;
};

struct Members {
  std::uint64_t generation = 0;  // how often an operator went on without a majority
  std::vector<Member> list;

  const Member* find(const Gfid& id) const;
  std::size_t count(Role role) const;
  friend bool operator==(const Members&, const Members&) = default;
};

/// nothing  of a new leader: what older terms left counts through it
struct Entry {
  enum class Kind : std::uint8_t { no_op, command, members };
  std::uint64_t index = 0;
  std::uint64_t term = 0;
  Kind kind = Kind::no_op;
  std::string command;
  Members members;
};

/// All that the entries up to `index` came to.
struct Snapshot {
  std::uint64_t index = 0;
  std::uint64_t term = 0;
  Members members;
  std::string state;
};

struct Ballot {
  std::uint64_t term = 0;
  Gfid vote;  // null: none in this term
};

struct Committed {
  std::uint64_t index = 0;
};

/// What is appended to a journal. An entry takes the place of all from its index on.
using Record = std::variant<Ballot, Entry, Committed>;

/// A journal's content.
struct PersistentState {
  Gfid self;
  Ballot ballot;
  Snapshot snapshot;
  std::vector<Entry> entries;  // those after the snapshot
  std::uint64_t committed = 0;
};

/// kind        what the other fields say
/// *_request   of a vote: the candidate's last entry is `index`, of `index_term`. A trial asks how a
///             vote would end, and binds nobody
/// *_reply     `is_ok`: the vote is given
/// append      `entries` follow `index`, of `index_term`; those up to `committed` are final
/// appended    `is_ok`: equal to the leader's up to `index`; else the sender's last entry
/// snapshot    in the place of entries that the sender has no more
struct Message {
  enum class Kind : std::uint8_t {
    pre_vote_request,
    pre_vote_reply,
    vote_request,
    vote_reply,
    append,
    appended,
    snapshot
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
};

}  // namespace ashlar::raft
