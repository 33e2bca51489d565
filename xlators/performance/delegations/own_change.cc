// Applies the outcome of this client's changes to the cache.
#include "own_change.h"

#include <algorithm>
#include <tuple>

#include "core/runtime/reached.h"
#include "known_xattrs.h"
#include "protocol/fops/slow_clock.h"

namespace ashlar::delegation {
namespace {

/// Whether a brick may store this key of a creation as an xattr that applications see.
bool may_become_xattr(std::string_view key) {
  return key.contains('.') && !key.starts_with("ashlar.") && !xattr_listing::is_hidden(key);
}

}  // namespace

/// A new mode changes the ACL, and a new owner or a write removes capabilities. Some xattrs are
/// commands that choose another replica, so they may change the data.
void OwnChange::forget(const Gfid& gfid, Part part, bool is_acl_kept) {
  Object* object = cache_.object(gfid);
  if (!object) return;
  object->stat = {};
  object->linked.reset();
  if (part != Part::attributes) cache_.forget_content(*object);
  if (part == Part::xattrs || object->xattr_listing ||
      (!is_acl_kept && object->xattrs.contains(keys::acl_access)) ||
      object->xattrs.contains(keys::capability))
    cache_.forget_xattrs(*object);
}

/// A create can truncate the object that has the name, and other changes set its ctime.
void OwnChange::touch_entry(const Loc& loc) {
  const Gfid gfid = loc.is_named() ? cache_.find_name(loc) : loc.gfid();
  if (gfid.is_null()) return;
  touched_.add(object_key(gfid));
  forget(gfid, Part::data);
}

Directory* OwnChange::changed_directory(const Loc& loc) {
  Directory* directory = cache_.directory(loc.pargfid());
  if (!directory) return nullptr;
  // The listing that follows the grant will show the change. A new directory gets no listing.
  if (directory->state == Directory::State::requested && !directory->is_new) return nullptr;
  if (directory->state != Directory::State::requested && directory->names.size() < entries_max &&
      cache_.activity.is_alone(name_key(loc.pargfid(), loc.name), began_))
    return directory;
  directories_.drop(loc.pargfid());
  return nullptr;
}

/// The reply describes one subvolume's copy of the directory, and applications see the latest times
/// of all copies. That is the time of this change, unless the mtime was set to a future date. With
/// a stamp from a slow clock, each copy that the change reaches advances its own ctime instead.
void OwnChange::update_parent(const Loc& loc, const Iatt& postparent) {
  Object* parent = cache_.object(loc.pargfid());
  if (!parent) return;
  Iatt& stat = parent->stat;
  if (!stat.is_valid() || postparent.gfid != stat.gfid || stat.mtime > stat.ctime ||
      (stamp_ != FileTime{} && is_from_slow_clock(stamp_, stat.ctime)) ||
      !cache_.activity.is_alone(object_key(stat.gfid), began_)) {
    stat = {};
    return;
  }
  stat.mtime = std::max(stat.mtime, postparent.mtime);
  stat.ctime = std::max(stat.ctime, postparent.ctime);
  stat.nlink = postparent.nlink;
  stat.size = postparent.size;
  stat.blocks = postparent.blocks;
}

void OwnChange::attributes_set(const Iatt& stat) {
  Object* object = stat.is_valid() ? cache_.object(stat.gfid) : nullptr;
  if (object && object->covered_since < began_ &&
      cache_.activity.is_alone(object_key(stat.gfid), began_))
    cache_.set_stat(*object, stat);
}

void OwnChange::expect_xattrs(const Gfid& gfid, const Dict& values) {
  const Object* file = cache_.stable_object(gfid);
  if (!file) return;
  expected_xattrs_ = xattrs_after_set(*file, values);
  stat_before_ = file->stat;
}

/// The reply has one brick's attributes, which are not the file's on an arbiter, for a sharded file
/// or during a migration. They count only if they were the file's before the change.
void OwnChange::xattrs_set(const Dict& reply) {
  const auto version = [](const Iatt& stat) {
    return std::tie(stat.gfid, stat.mode, stat.size, stat.blocks, stat.mtime, stat.ctime);
  };
  const Iatt *before = reply.get_iatt(keys::prestat), *after = reply.get_iatt(keys::poststat);
  if (!expected_xattrs_ || !before || !after || version(*before) != version(stat_before_)) return;
  Object* file = cache_.object(before->gfid);
  if (!file || file->covered_since >= began_ ||
      !cache_.activity.is_alone(object_key(before->gfid), began_))
    return;
  reached("delegations: the xattrs after a change of xattrs are cached");
  cache_.set_stat(*file, *after);
  cache_.set_xattrs(*file, *expected_xattrs_);
}

/// A brick may change the attributes after the write: it runs an attached setattr, and it clears
/// set-ID bits.
void OwnChange::written(const Write& op, const Write::Reply& reply) {
  const Iatt& stat = reply.poststat;
  Object* object = stat.is_valid() ? cache_.object(stat.gfid) : nullptr;
  if (!object || op.xdata.contains(compound_keys::then_setattr) ||
      (stat.mode & (S_ISUID | S_ISGID)) != 0)
    return;
  if (cache_.activity.is_alone(object_key(stat.gfid), began_)) return attributes_set(stat);
  if (const std::optional<Iatt> merged = cache_.activity.merge_write(stat, object->covered_since)) {
    reached("delegations: the attributes after overlapping writes are cached");
    cache_.set_stat(*object, *merged);
  }
}

void OwnChange::added(const Loc& loc, const Iatt& stat, const Iatt& postparent) {
  if (!stat.is_valid()) return failed(loc, Errno::io);
  update_parent(loc, postparent);
  forget(stat.gfid, Part::data);
  cache_.activity.outdate(object_key(stat.gfid));
  if (Directory* directory = changed_directory(loc)) cache_.add_name(*directory, loc.name, stat);
}

/// A new object has no xattrs, unless it inherits an ACL or the request names some.
void OwnChange::set_new_object(Object& object, const Loc& loc, const Dict& request,
                               const Iatt& stat) {
  if (!cache_.activity.is_alone(object_key(stat.gfid), began_)) return;
  cache_.set_stat(object, stat);
  object.has_stored_times = true;
  const Object* parent = cache_.object(loc.pargfid());
  const auto requests = [&](auto is_of_kind) {
    return std::ranges::any_of(request,
                               [&](const auto& key) { return is_of_kind(key.first.text()); });
  };
  if (!parent || parent->xattr_state != Object::Xattrs::cached || requests(is_cached_xattr)) return;
  if (!parent->xattrs.contains(keys::acl_default))
    Cache::set_no_xattrs(object, *parent);
  else if (const std::optional<Dict> inherited = inherited_xattrs(*parent, stat))
    cache_.set_xattrs(object, *inherited);
  if (requests(may_become_xattr)) object.uncached_xattrs = xattr_listing::Uncached::any;
}

void OwnChange::created(const Loc& loc, const Dict& request, const Iatt& stat,
                        const Iatt& postparent) {
  added(loc, stat, postparent);
  const Directory* directory = cache_.directory(loc.pargfid());
  Object* object = cache_.object(stat.gfid);
  // The bricks have covered the object from its creation only if they had granted the delegation.
  if (object && directory && directory->granted_at < began_ &&
      request.get_gfid(keys::gfid_req) == stat.gfid)
    set_new_object(*object, loc, request, stat);
  directories_.trim();
}

void OwnChange::hold_new_directory(Id id, const Mkdir& op, const Iatt& stat) {
  Directory* directory = cache_.by_id(id);
  if (!directory) return;
  if (stat.gfid != directory->gfid) return directories_.drop(directory->gfid);
  cache_.granted(*directory);
  directory->state = Directory::State::complete;
  set_new_object(*cache_.object(stat.gfid), op.loc, op.xdata, stat);
  directories_.trim();
}

void OwnChange::removed(const Loc& loc, const Iatt& postparent) {
  update_parent(loc, postparent);
  directories_.drop(cache_.find_name(loc));
  directories_.drop(loc.gfid());
  if (Directory* directory = changed_directory(loc)) cache_.remove_name(*directory, loc.name);
}

void OwnChange::renamed(const Rename& op, const Rename::Reply& reply) {
  // If both names are links to one file, both stay.
  if (!reply.stat.is_valid() || (!reply.stat.is_dir() && reply.stat.nlink != 1) ||
      (op.from.parent == op.to.parent && op.from.name == op.to.name)) {
    failed(op.from, Errno::io);
    return failed(op.to, Errno::io);
  }
  // A directory's delegation covers its name, and its listing has the entry "..".
  directories_.drop(reply.stat.gfid);
  directories_.drop(cache_.find_name(op.to));
  // Distribute renames in several steps, so the reply need not show the last change of a parent.
  removed(Loc::of(op.from.parent, op.from.name), {});
  added(op.to, reply.stat, {});
}

void OwnChange::failed(const Loc& loc, const Error& error) {
  update_parent(loc, {});
  const Gfid entry = cache_.find_name(loc);
  const bool has_no_effect = error == Errno::acces || error == Errno::perm ||
                             error == Errno::notempty ||
                             (error == Errno::exist && !entry.is_null());
  if (has_no_effect) return;
  directories_.drop(entry);
  directories_.drop(loc.gfid());
  directories_.drop(loc.pargfid());
}

}  // namespace ashlar::delegation
