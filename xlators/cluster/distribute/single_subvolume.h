// TODO
#pragma once

#include "xlators/cluster/distribute/component.h"

namespace ashlar::distribute {

class LinktoRepair;
class RemoveFops;

class SingleSubvolume : Component {
 public:
  SingleSubvolume(Context& context, LinktoRepair& linkto, RemoveFops& remove)
      : Component(context), linkto_(linkto), remove_(remove) {}

  Result<Lookup::Reply> lookup_single(Call& call, Lookup& op);
  Result<Readdirp::Reply> read_single(Call& call, Readdirp& op);
  template <class F>
  Result<typename F::Reply> make_single(Call& call, F& op);
  Result<Mkdir::Reply> mkdir_single(Call& call, Mkdir& op);
  Result<Rmdir::Reply> rmdir_single(Call& call, Rmdir& op);
  Result<Rename::Reply> rename_single(Call& call, Rename& op);

 private:
  Result<bool> drop_left_linkto(Call& call, const Loc& name);

  LinktoRepair& linkto_;
  RemoveFops& remove_;
};

}  // namespace ashlar::distribute
