// Keeps renames atomic when the bricks of a set have lost different changes with their power.
#pragma once

#include <map>
#include <memory>
#include <optional>

#include "xlators/cluster/common/recovery/name_survey.h"

namespace ashlar::cluster {

/// After a power loss, up-to-date bricks can differ in their unsynced changes of names, and the
/// state of each is valid. A mixture is not. This class therefore decides all the names of a
/// NameSurvey together: it chooses one up-to-date brick, the *reference*, and gives the others its
/// names. It runs before the ordinary heal of a name, which decides each name by itself.
///
/// A translator derives from it, and makes one instance for each heal. See
/// docs/internals/self-heal.md.
class NameRecovery {
 public:
  /// bricks  those that take part; they must include one with every acknowledged change
  NameRecovery(ChildGroup& group, Call& call, ChildSet bricks)
      : call_(call), bricks_(bricks), group_(group) {}

  /// Recovers the name, and the names that depend on it. The caller holds no lock on a directory.
  /// cost  1 round trip if the bricks agree; about 20 for a rename. Suspends.
  /// errors  again: clients keep changing the names · the bricks'
  Result<Void> recover_name(const Loc& place);
  /// Recovers all names in the directory, and its own name if a brick lacks it. Suspends.
  /// errors  as recover_name()
  Result<Void> recover_directory(const InodePtr& directory);

 protected:
  ~NameRecovery() = default;

  /// How much the bricks still have of an object.
  enum class Remains : std::uint8_t {
    whole,    ///< Enough bricks have it that clients may have used it since the power loss.
    partial,  ///< Fewer bricks have it, but heal can restore it from them.
    lost,     ///< These bricks cannot restore its content.
  };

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

  Call& call_;
  const ChildSet bricks_;

 private:
  using Locks = std::map<Gfid, std::unique_ptr<DirectoryLock>>;
  using Assessment = std::map<Gfid, Remains>;
  enum class Next : std::uint8_t { finish, repeat };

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
  ChildSet find_valid(const NameSurvey& survey, const Locks& locks, bool admits_unfilled) const;
  std::optional<std::size_t> choose_reference(const NameSurvey& survey, const Locks& locks,
                                              const Assessment& assessment) const;

  ChildGroup& group_;
};

}  // namespace ashlar::cluster
