// Keeps the cache right while this client sends a change to the bricks.
#pragma once

#include <type_traits>

#include "cache.h"
#include "directories.h"
#include "protocol/delegation.h"

namespace ashlar::delegation {

/// Exists from before a change is sent until its outcome is applied. Meanwhile the cache neither
/// answers for what the change touches, nor accepts replies about it. A successful change updates
/// the cache. If its outcome or its order among other changes is in doubt, what it touches is
/// dropped.
class OwnChange {
 public:
  template <class F>
  OwnChange(Cache& cache, Directories& directories, const Call& call, const F& op)
      : cache_(cache), directories_(directories), touched_(touched_by(op)), stamp_(call.time) {
    const Effects effects = effects_of(op);
    if constexpr (std::same_as<F, Link>) touch_entry(op.from);
    if (effects.removed) touch_entry(*effects.removed);
    if (effects.added) touch_entry(*effects.added);
    if constexpr (AnyOf<F, Setxattr, Fsetxattr>)
      if (effects.object && op.xdata.empty()) expect_xattrs(effects.object->gfid(), op.dict);
    if (effects.object) forget(effects.object->gfid(), part_changed_by(effects), keeps_acl(op));
    began_ = cache_.activity.begin(touched_, Activity::Kind::direct);
  }
  ~OwnChange() { cache_.activity.end(touched_, Activity::Kind::direct); }
  OwnChange(const OwnChange&) = delete;
  OwnChange& operator=(const OwnChange&) = delete;

  template <class F>
  void finish(const F& op, const Result<typename F::Reply>& reply) {
    if constexpr (AnyOf<F, Setattr, Fsetattr>) {
      if (reply && is_cacheable(reply->xdata)) attributes_set(reply->poststat);
    } else if constexpr (std::same_as<F, Write>) {
      if (reply && is_cacheable(reply->xdata)) written(op, *reply);
    } else if constexpr (AnyOf<F, Setxattr, Fsetxattr>) {
      if (reply && is_cacheable(reply->xdata)) xattrs_set(reply->xdata);
    } else if constexpr (std::same_as<F, Rename>) {
      reply ? renamed(op, *reply) : (failed(op.from, reply.error()), failed(op.to, reply.error()));
    } else if constexpr (std::same_as<F, Link>) {
      reply ? added(op.to, reply->stat, reply->postparent) : failed(op.to, reply.error());
    } else if constexpr (NewEntry<F>) {
      reply ? created(op.loc, op.xdata, reply->stat, reply->postparent)
            : failed(op.loc, reply.error());
    } else if constexpr (AnyOf<F, Unlink, Rmdir>) {
      reply ? removed(op.loc, reply->postparent) : failed(op.loc, reply.error());
    } else if constexpr (ChangesNames<F>) {
      failed(op.loc, Errno::io);
    }
  }
  /// Follows finish() of a mkdir whose directory was acquired along with it.
  void hold_new_directory(Id id, const Mkdir& op, const Iatt& stat);

 private:
  enum class Part : std::uint8_t { attributes, data, xattrs };

  static Part part_changed_by(const Effects& effects) {
    if (effects.attributes) return Part::attributes;
    return effects.xattrs ? Part::xattrs : Part::data;
  }

  template <class F>
  static bool keeps_acl(const F& op) {
    if constexpr (AnyOf<F, Setattr, Fsetattr>) return (op.valid & setattr_valid::mode) == 0;
    return std::same_as<F, Write> && !op.xdata.contains(compound_keys::then_setattr);
  }

  void forget(const Gfid& gfid, Part part, bool is_acl_kept = false);
  void expect_xattrs(const Gfid& gfid, const Dict& values);
  void touch_entry(const Loc& loc);
  /// The directory if its names can be updated; otherwise drops it.
  Directory* changed_directory(const Loc& loc);
  void update_parent(const Loc& loc, const Iatt& postparent);
  void set_new_object(Object& object, const Loc& loc, const Dict& request, const Iatt& stat);

  void attributes_set(const Iatt& stat);
  void xattrs_set(const Dict& reply);
  void written(const Write& op, const Write::Reply& reply);
  void added(const Loc& loc, const Iatt& stat, const Iatt& postparent);
  void created(const Loc& loc, const Dict& request, const Iatt& stat, const Iatt& postparent);
  void removed(const Loc& loc, const Iatt& postparent);
  void renamed(const Rename& op, const Rename::Reply& reply);
  void failed(const Loc& loc, const Error& error);

  Cache& cache_;
  Directories& directories_;
  Touched touched_;
  FileTime stamp_;  ///< Zero if the client does not stamp its changes.
  Tick began_ = 0;
  /// Of a SETXATTR: the file's xattrs if it succeeds, and its cached attributes before it.
  std::optional<Dict> expected_xattrs_;
  Iatt stat_before_;
};

}  // namespace ashlar::delegation
