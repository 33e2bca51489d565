// Hides, recovers or removes the linkto files on a volume that has shrunk to one subvolume.
#include "xlators/cluster/distribute/single_subvolume.h"

#include <dirent.h>

#include "protocol/names/replace_condition.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"
#include "xlators/cluster/distribute/namespace/remove.h"

namespace ashlar::distribute {

Result<Lookup::Reply> SingleSubvolume::lookup_single(Call& call, Lookup& op) {
  TRY(Lookup::Reply reply, xlator().next(call, op));
  if (phase_of(reply.stat) != Phase::linkto) return reply;
  Lookup again{.loc = op.loc, .xdata = with_own_keys({})};
  const Result<Lookup::Reply> seen = xlator().next(call, again);
  if (!is_linkto(seen)) return reply;
  if (!op.loc.is_named() || !may_be_last_copy(seen)) return raise(Errno::noent);
  TRY(const bool is_recovered, linkto_.recover_if_last_copy(call, op.loc, 0));
  return is_recovered ? xlator().next(call, op) : raise(Errno::noent);
}

Result<Readdirp::Reply> SingleSubvolume::read_single(Call& call, Readdirp& op) {
  const FdPtr fd = op.fd;
  op.xdata.erase(removed_names::key);  // no file migrates
  TRY(Readdirp::Reply reply, xlator().next(call, op));
  std::optional<Error> failure;
  std::erase_if(reply.entries, [&](DirEntry& entry) {
    if (!fd || is_dot(entry.name) || entry.d_type == DT_DIR) return false;
    if (entry.stat.is_valid() && phase_of(entry.stat) != Phase::linkto) return false;
    Lookup look{.loc = Loc::of(fd->inode(), entry.name), .xdata = with_own_keys({})};
    const Result<Lookup::Reply> seen = xlator().next(call, look);
    if (!may_be_last_copy(seen)) return is_linkto(seen);
    const Result<bool> is_recovered = linkto_.recover_if_last_copy(call, look.loc, 0);
    if (!is_recovered) failure = is_recovered.error();
    entry.stat = {};
    return !is_recovered.value_or(false);
  });
  if (failure) return std::unexpected(*std::move(failure));
  return reply;
}

template <class F>
Result<typename F::Reply> SingleSubvolume::make_single(Call& call, F& op) {
  const Loc* loc = nullptr;
  if constexpr (std::same_as<F, Link>)
    loc = &op.to;
  else
    loc = &op.loc;
  const Loc name = Loc::of(loc->parent, loc->name);
  F copy = op;
  Result<typename F::Reply> made = xlator().next(call, copy);
  const bool is_taken = made ? phase_of(made->stat) == Phase::linkto : made.error() == Errno::exist;
  if (!is_taken || !name.parent) return made;
  TRY(const bool has_changed, drop_left_linkto(call, name));
  return has_changed ? xlator().next(call, op) : std::move(made);
}

template Result<Create::Reply> SingleSubvolume::make_single(Call&, Create&);
template Result<Put::Reply> SingleSubvolume::make_single(Call&, Put&);
template Result<Mknod::Reply> SingleSubvolume::make_single(Call&, Mknod&);
template Result<Symlink::Reply> SingleSubvolume::make_single(Call&, Symlink&);
template Result<Link::Reply> SingleSubvolume::make_single(Call&, Link&);

Result<Rename::Reply> SingleSubvolume::rename_single(Call& call, Rename& op) {
  Rename copy = op;
  Result<Rename::Reply> reply = xlator().next(call, copy);
  if (reply || !op.to.parent) return reply;
  if (reply.error() != Errno::notdir && !replace_condition::is_refusal(reply.error())) return reply;
  TRY(const bool has_changed, drop_left_linkto(call, Loc::of(op.to.parent, op.to.name)));
  return has_changed ? xlator().next(call, op) : std::move(reply);
}

/// Returns true if the name had a linkto file. It is now removed, or recovered if it was the last
/// copy of a file.
/// Suspends; cost 2 to 3 round trips
Result<bool> SingleSubvolume::drop_left_linkto(Call& caller, const Loc& name) {
  Call call = as_root(caller);
  Lookup look{.loc = name, .xdata = with_own_keys({})};
  const Result<Lookup::Reply> seen = xlator().next(call, look);
  if (!is_linkto(seen)) return false;
  TRY(const bool is_alone, linkto_.has_all_names(call, name.parent));
  if (!is_alone) return false;
  TRY(const bool is_recovered, linkto_.recover_last_copy(call, name, {seen}));
  if (is_recovered) return true;
  TRY_VOID(linkto_.remove_linkto(call, name, 0, true));
  log_.info("{}: removed the linkto file to a subvolume that has left the volume", describe(name));
  return true;
}

Result<Mkdir::Reply> SingleSubvolume::mkdir_single(Call& call, Mkdir& op) {
  const Range everything{.commit = commit_for_new_directory(), .stop = ~std::uint32_t{0}};
  op.xdata.set_bytes(DictKey(xattrs_.layout), everything.bytes());
  return make_single(call, op);
}

Result<Rmdir::Reply> SingleSubvolume::rmdir_single(Call& call, Rmdir& op) {
  Rmdir copy = op;
  Result<Rmdir::Reply> reply = xlator().next(call, copy);
  if (reply || reply.error() != Errno::notempty) return reply;
  Lookup look{.loc = Loc::of(op.loc.parent, op.loc.name)};
  TRY(const Lookup::Reply found, xlator().next(call, look));
  TRY_VOID(remove_.check_empty(call, inodes().intern(found.stat)));
  return xlator().next(call, op);
}

}  // namespace ashlar::distribute
