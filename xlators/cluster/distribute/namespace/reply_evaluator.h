// Decides what a name leads to, given the lookup replies of all subvolumes.
#pragma once

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/namespace/place.h"

namespace ashlar::distribute {

/// Sends no requests and changes nothing. `answers` always has one reply for each child, to a
/// lookup that asked for distribute's xattrs.
class ReplyEvaluator : Component {
 public:
  explicit ReplyEvaluator(Context& context) : Component(context) {}

  /// Whether one subvolume has a file and another a directory. Without the namespace lock, the name
  /// may just have changed between the replies.
  bool is_mixed(const Answers<Lookup>& answers) const;
  /// Whether all subvolumes report the object missing.
  static bool is_nowhere(const Answers<Lookup>& answers);
  /// Whether there is a linkto file and all other subvolumes report the object missing.
  bool has_only_linktos(const Answers<Lookup>& answers) const;
  /// If `child` has the complete target of a migration, returns the source subvolume.
  std::optional<Child> source_of(const Answers<Lookup>& answers, Child child) const;
  /// Whether `child` has the complete target of a cancelled migration. The source has continued as
  /// the file, so the target is out of date.
  bool is_abandoned(const Answers<Lookup>& answers, Child child) const;
  /// What the name leads to, and whether it needs a repair.
  /// errors  io: a file and a directory · notconn: only a subvolume that is down knows whether a
  ///         migration or a rename has ended · that of the hashed subvolume, or notconn, if nothing
  ///         was found but the name may exist
  Result<Place> evaluate(const Loc& loc, std::optional<Child> hashed,
                         const Answers<Lookup>& answers) const;
  /// The subvolume that should have the successor of the file on `child`, if it did not answer.
  std::optional<Child> unseen_successor(const Answers<Lookup>& answers, Child child) const;
  /// Whether a rename has replaced the file on `child`, and removing its name loses nothing that
  /// was written since.
  bool is_obsolete(const Answers<Lookup>& answers, Child child) const;
  /// Whether the answers do not show what the name leads to until this rename is resolved.
  bool depends_on(const RenameRecord& record, const Loc& loc, std::optional<Child> hashed,
                  const Answers<Lookup>& answers) const;

 private:
  bool is_of_earlier_file(const Result<Lookup::Reply>& answer, const Place& place) const;
  std::optional<RenameRecord> replacing_rename(const Answers<Lookup>& answers, Child child) const;
  Result<bool> is_replaced(const Answers<Lookup>& answers, Child child) const;
  Result<Void> choose_file(const Answers<Lookup>& answers, const std::vector<Child>& files,
                           std::optional<Child> hashed, Place& place) const;
  bool needs_repair(const Answers<Lookup>& answers, const Place& place,
                    const std::vector<Child>& files) const;
  bool has_linkto_to(const Answers<Lookup>& answers, const Gfid& gfid) const;
};

}  // namespace ashlar::distribute
