// Clears set-user-ID and set-group-ID before a libgfapi program changes a file's data.
#pragma once

#include <fcntl.h>

#include <set>

#include "core/reply_attributes.h"
#include "protocol/fops/effects.h"
#include "xlators/mount/front/setid.h"

namespace ashlar::gfapi {

/// The files that had set-user-ID or set-group-ID when this instance last saw their attributes.
/// Only a write to one of these needs additional requests to clear the bits.
class SetidFiles {
 public:
  /// Clears the bits if `op` changes the data of such a file for a user other than root. May
  /// suspend.
  template <class F>
  Result<Void> before(Xlator& top, const Call& call, const F& op) {
    if constexpr (InodeWrite<F>) {
      const Effects effects = effects_of(op);
      if (call.uid == 0 || !effects.data || !effects.object) return Void{};
      if (!files_.contains(effects.object->gfid())) return Void{};
      // A descriptor that is not open for writing gets an error, which must change nothing.
      if (effects.fd && (effects.fd->flags() & O_ACCMODE) == O_RDONLY) return Void{};
      TRY_VOID(front::clear_setid(top, call, InodePtr(effects.object)));
    }
    return Void{};
  }

  template <class Reply>
  void learn_from(const Reply& reply) {
    if constexpr (requires { reply.entries; })
      for (const DirEntry& entry : reply.entries) learn(entry.stat);
    else if (const Iatt* stat = attributes_in(reply))
      learn(*stat);
  }

 private:
  void learn(const Iatt& stat) {
    if (front::has_setid(stat))
      files_.insert(stat.gfid);
    else
      files_.erase(stat.gfid);
  }

  std::set<Gfid> files_;
};

}  // namespace ashlar::gfapi
