// The rename of a deleted file into the recycle bin.
#pragma once

#include <string>

#include "xlators/cluster/distribute/namespace/name_component.h"

namespace ashlar::distribute {

/// A deletion changes the file's names in one step, on the file's own subvolume.
class BinRename : NameComponent {
 public:
  explicit BinRename(Components& parts) : NameComponent(parts), parts_(parts) {}

  /// Adds the conditions under which a brick may rename a file that the client has not locked.
  static void add_conditions(Dict& xdata);
  /// A rename with recycle::keep_key.
  /// errors  busy: the file is unexamined and needs locks · stale: the bin has changed
  /// cost  1 round trip for an unexamined file, otherwise 6
  Result<Rename::Reply> fop(Call& call, Rename& op);

 private:
  /// Changes a name in the recycle bin so that it hashes to `child`. False if no salt does that.
  bool choose_salt(std::string& name, const Layout& layout, Child child) const;
  Result<Rename::Reply> rename_unlocked(Call& call, Rename op);
  Result<Rename::Reply> rename_locked(Call& call, Rename& op);
  Result<Rename::Reply> rename_on(Child child, Call& call, Rename op, const Layout& bin);

  Components& parts_;
};

}  // namespace ashlar::distribute
