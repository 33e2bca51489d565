// A brick's record of one change of names.
#pragma once

#include <memory>
#include <set>

#include "core/fiber.h"
#include "core/inode.h"
#include "protocol/names/name_votes.h"

namespace ashlar::name_votes {

struct SavedXattr {
  std::string name, value;
};

/// An empty directory that a change removes. A rollback creates it again from this.
struct SavedDirectory {
  Iatt stat;
  std::vector<SavedXattr> xattrs;
};

/// What a brick needs to roll a change back.
struct Undo {
  Effect effect;
  std::optional<SavedDirectory> directory;
  bool moves_directory = false;  ///< To another parent. Two such moves can form a cycle.
  /// The mode of a regular file whose only name is unlinked. The trash may keep that file, and may
  /// take away its permissions for group and others.
  std::optional<std::uint32_t> deleted_mode;

  bool removes_file() const { return !effect.before.is_null() && !directory; }
  bool has_name(const Name& name) const { return effect.name == name || effect.source == name; }
  bool has_object(const Gfid& gfid) const {
    return !gfid.is_null() && (gfid == effect.before || gfid == effect.after);
  }
  bool is_within(const Gfid& parent) const {
    return effect.name.directory == parent || (effect.source && effect.source->directory == parent);
  }
};

struct Record {
  Change change;
  std::uint64_t promised = 0;
  Vote vote;
  Outcome outcome = Outcome::undecided;
  /// Set from just before the brick carries out the change until it has applied the outcome. The
  /// record is *pending* during that time.
  std::optional<Undo> undo;

  // The log does not have the following members.
  /// A start derives this from the names, which nothing else changes while the record is pending.
  bool is_done = false;
  const Fiber* runner = nullptr;  ///< Set while the brick carries the change out.
  bool is_rolling_back = false;
  InodePtr held;               ///< The file that loses a name; see held_files.h.
  std::set<ChangeId> waiters;  ///< See Progress.

  bool is_running() const { return runner != nullptr; }
  bool is_being_decided() const { return promised != 0 || outcome != Outcome::undecided; }
  bool is_obsolete() const { return !undo && !is_being_decided(); }
};
using RecordPtr = std::shared_ptr<Record>;

void fields(auto& io, Is<SavedXattr> auto& it) { io(it.name, it.value); }
void fields(auto& io, Is<SavedDirectory> auto& it) {
  io(it.stat.mode, it.stat.uid, it.stat.gid, it.stat.atime, it.stat.mtime, it.stat.ctime,
     it.xattrs);
}
void fields(auto& io, Is<Undo> auto& it) {
  io(it.effect, it.directory, it.moves_directory);
  if constexpr (requires { io.has_more(); })
    if (!io.has_more()) return;  // a record of release 0.4.0 ends here
  io(it.deleted_mode);
}
void fields(auto& io, Is<Record> auto& it) {
  io(it.change, it.promised, it.vote, it.outcome, it.undo);
}

}  // namespace ashlar::name_votes
