// Keeps renames atomic when the bricks of a set have lost different changes with their power.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "xlators/cluster/common/recovery/name_survey.h"

namespace ashlar::cluster {

/// After a power loss, up-to-date bricks can differ in their unsynced changes of names, and the
/// state of each is valid. A mixture is not. This class therefore decides all the names of a
/// NameSurvey together: it chooses one up-to-date brick, the *reference*, and gives the others its
/// names. It is the procedure for NameDoubt::power_loss; the others decide each name by itself.
///
/// A translator derives from it, and makes one instance for each heal. See
/// docs/internals/self-heal.md.
class NameRecovery {
 public:
  /// bricks  those that take part; they must include one with every acknowledged change
  NameRecovery(ChildGroup& group, Call& call, ChildSet bricks)
      : call_(call), bricks_(bricks), group_(group), changed_names_(group, call, bricks) {}

  /// Recovers the name, and the names that depend on it. The caller holds no lock on a directory.
  /// cost  1 round trip if the bricks agree; about 20 for a rename. Suspends.
  /// errors  again: clients keep changing the names · the bricks'
  Result<Void> recover_name(const Loc& place);
  /// Recovers all names in the directory, and its own name if a brick lacks it. Returns the names
  /// on which the bricks differed, some of which may be left undecided. Suspends.
  /// errors  as recover_name()
  Result<std::vector<std::string>> recover_directory(const InodePtr& directory);

 protected:
  ~NameRecovery() = default;

  /// How much the bricks still have of an object.
  enum class Remains : std::uint8_t {
    whole,    ///< Enough bricks have it that clients may have used it since the power loss.
    partial,  ///< Fewer bricks have it, but heal can restore it from them.
    /// These bricks cannot restore its content, but no sync or checkpoint has covered any of it.
    unsynced,
    /// The same, except that the last checkpoint of a brick has. The others may have made none.
    barely_checkpointed,
    lost,     ///< These bricks cannot restore its content, on which a program may rely.
    awaited,  ///< Clients have used it since the power loss, and an absent brick has its content.
  };
  static bool is_unreadable(Remains remains) { return remains > Remains::partial; }
  static bool may_be_new(Remains remains) {
    return remains == Remains::unsynced || remains == Remains::barely_checkpointed;
  }

  /// Excludes all changes of one directory's names until release().
  class DirectoryLock {
   public:
    virtual ~DirectoryLock() = default;
    /// Records that the bricks which take no part are stale. Suspends.
    virtual Result<Void> exclude_absent() = 0;
    /// Makes the name lead to the object of `source` on all bricks. Suspends.
    virtual Result<Void> copy_name(const Loc& place, std::size_t source) = 0;
    /// Suspends.
    virtual void release() = 0;

    ChildSet locked;
    ChildSet current;   ///< The bricks that have all synced names.
    ChildSet unfilled;  ///< The bricks on which heal has created the directory, and not filled it.
    /// The bricks that have lost nothing but unsynced changes with their power. They may be missing
    /// from `current` for that reason alone.
    ChildSet lost_power;
    bool is_in_doubt = true;  ///< Too few verified bricks are up to date to decide its names.
  };

  /// Locks the directory on `holders`, which are a quorum. Suspends.
  virtual Result<std::unique_ptr<DirectoryLock>> lock(const InodePtr& directory,
                                                      ChildSet holders) = 0;
  /// The order in which the translator's operations lock directories.
  virtual bool is_locked_before(const Gfid& one, const Gfid& other) const = 0;
  virtual bool is_quorum(ChildSet bricks) const = 0;
  /// The keys that assess() needs in the lookups of an object.
  virtual Dict request() const { return {}; }
  /// Assesses a regular file that some of the bricks lack. May suspend.
  virtual Result<Remains> assess(const NameSurvey::Object& file) = 0;
  /// Empties a file for which may_be_new() holds, and gives all bricks a copy with the attributes
  /// of `source`. The new copies are anonymous inodes. Suspends.
  virtual Result<Void> restore_as_empty(const NameSurvey::Object& /*file*/,
                                        std::size_t /*source*/) {
    return group_.raise(Errno::opnotsupp);
  }

  Call& call_;
  const ChildSet bricks_;

 private:
  using Locks = std::map<Gfid, std::unique_ptr<DirectoryLock>>;
  using Assessment = std::map<Gfid, Remains>;
  enum class Next : std::uint8_t { finish, repeat };
  /// Which bricks can count as up to date besides those that are, from the strictest rule on.
  enum class Admitted : std::uint8_t { none, unfilled, quorum };
  struct Choice {
    std::size_t reference;
    /// The files of the reference that cannot be read, and whose creation a brick has lost.
    std::vector<Gfid> unsynced_files;
  };

  // name_recovery.cc
  Result<Void> lock_directories(const NameSurvey& survey, Locks& locks);
  Result<Next> recover_locked(const EntryName& name, const Locks& locks);
  Result<Assessment> assess_objects(const NameSurvey& survey);
  Result<Next> follow(NameSurvey& survey, const Locks& locks, const Assessment& assessment,
                      std::size_t reference);
  Result<bool> keep_displaced(const NameSurvey& survey, const Assessment& assessment,
                              const NameSurvey::Targets& targets, std::size_t reference);
  Result<Void> remove_other_names(const NameSurvey& survey, std::size_t reference);
  Result<Void> sync(const Locks& locks, ChildSet bricks);

  // reference_brick.cc
  ChildSet find_valid(const NameSurvey& survey, const Locks& locks, Admitted admitted) const;
  std::optional<Choice> choose_reference(const NameSurvey& survey, const Locks& locks,
                                         const Assessment& assessment) const;
  static std::vector<Gfid> find_unsynced_files(const NameSurvey& survey, const Locks& locks,
                                               const Assessment& assessment, ChildSet valid,
                                               std::size_t reference);

  ChildGroup& group_;
  ChangedNames changed_names_;
};

}  // namespace ashlar::cluster
