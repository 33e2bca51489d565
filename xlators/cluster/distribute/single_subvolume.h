// The fops on names for a volume with one subvolume.
#pragma once

#include "xlators/cluster/distribute/component.h"

namespace ashlar::distribute {

class LinktoRepair;
class RemoveFops;

/// Passes fops through, since there is nothing to distribute. Subvolumes that were removed from the
/// volume may have left linkto files, which must neither show nor block a name.
class SingleSubvolume : Component {
 public:
  SingleSubvolume(Context& context, LinktoRepair& linkto, RemoveFops& remove)
      : Component(context), linkto_(linkto), remove_(remove) {}

  /// Reports a linkto file as missing, unless it can be recovered as the last copy of a file.
  Result<Lookup::Reply> lookup_single(Call& call, Lookup& op);
  /// Omits linkto files from the listing.
  /// cost  1 round trip, and 1 for each file that has their mode or came without attributes
  Result<Readdirp::Reply> read_single(Call& call, Readdirp& op);
  /// Creates the name, removing a linkto file that has it.
  /// cost  as without distribute; 4 more round trips when there is such a linkto file
  template <class F>
  Result<typename F::Reply> make_single(Call& call, F& op);
  /// Gives the new directory the whole hash range.
  Result<Mkdir::Reply> mkdir_single(Call& call, Mkdir& op);
  /// Also removes a directory that holds nothing but linkto files.
  Result<Rmdir::Reply> rmdir_single(Call& call, Rmdir& op);
  /// The brick replaces a linkto file with a file, but not with a directory. cost  as make_single
  Result<Rename::Reply> rename_single(Call& call, Rename& op);

 private:
  Result<bool> drop_left_linkto(Call& call, const Loc& name);

  LinktoRepair& linkto_;
  RemoveFops& remove_;
};

}  // namespace ashlar::distribute
