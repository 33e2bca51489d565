// A volume of one subvolume: fops go through, as there is nothing to distribute. But others may have
// been there, and left linkto files, which are no names.
#include <dirent.h>

#include "xlators/cluster/distribute/distribute.h"

namespace ashlar::distribute {

/// With one subvolume every name is there or nowhere; what is left of others are linkto files.
Result<Lookup::Reply> Distribute::lookup_single(Call& call, Lookup& op) {
  TRY(Lookup::Reply reply, next(call, op));
  if (!looks_like_linkto(reply.stat)) return reply;
  Lookup again{.loc = op.loc, .xdata = with_own_keys({})};
  const Result<Lookup::Reply> seen = next(call, again);
  if (!is_linkto(seen)) return reply;
  if (!op.loc.is_named() || !may_be_last_copy(seen)) return raise(Errno::noent);
  TRY(const bool is_recovered, recover_if_last_copy(call, op.loc, 0));
  return is_recovered ? next(call, op) : raise(Errno::noent);
}

/// Linkto files of subvolumes that are gone must not show. cost  1 round trip, and 1 for each file
/// that looks like one, or came without attributes
Result<Readdirp::Reply> Distribute::read_single(Call& call, Readdirp& op) {
  const FdPtr fd = op.fd;
  TRY(Readdirp::Reply reply, next(call, op));
  std::optional<Error> failure;
  std::erase_if(reply.entries, [&](DirEntry& entry) {
    if (!fd || is_dot(entry.name) || entry.d_type == DT_DIR) return false;
    if (entry.stat.is_valid() && !looks_like_linkto(entry.stat)) return false;
    Lookup look{.loc = Loc::of(fd->inode(), entry.name), .xdata = with_own_keys({})};
    const Result<Lookup::Reply> seen = next(call, look);
    if (!may_be_last_copy(seen)) return is_linkto(seen);
    const Result<bool> is_recovered = recover_if_last_copy(call, look.loc, 0);
    if (!is_recovered) failure = is_recovered.error();
    entry.stat = {};
    return !is_recovered.value_or(false);
  });
  if (failure) return std::unexpected(*std::move(failure));
  return reply;
}

/// cost  as without distribute; 4 round trips more when a linkto file is in the way
template <class F>
Result<typename F::Reply> Distribute::make_single(Call& call, F& op) {
  const Loc* loc = nullptr;
  if constexpr (std::same_as<F, Link>)
    loc = &op.to;
  else
    loc = &op.loc;
  const Loc name = Loc::of(loc->parent, loc->name);
  F copy = op;
  Result<typename F::Reply> made = next(call, copy);
  const bool is_taken = made ? looks_like_linkto(made->stat) : made.error() == Errno::exist;
  if (!is_taken || !name.parent) return made;
  TRY(const bool has_changed, drop_left_linkto(call, name));
  return has_changed ? next(call, op) : std::move(made);
}

template Result<Create::Reply> Distribute::make_single(Call&, Create&);
template Result<Mknod::Reply> Distribute::make_single(Call&, Mknod&);
template Result<Symlink::Reply> Distribute::make_single(Call&, Symlink&);
template Result<Mkdir::Reply> Distribute::make_single(Call&, Mkdir&);
template Result<Link::Reply> Distribute::make_single(Call&, Link&);

/// A file takes the place of a linkto file; a directory cannot. cost  as make_single
Result<Rename::Reply> Distribute::rename_single(Call& call, Rename& op) {
  Rename copy = op;
  Result<Rename::Reply> reply = next(call, copy);
  if (reply || reply.error() != Errno::notdir || !op.to.parent) return reply;
  TRY(const bool has_changed, drop_left_linkto(call, Loc::of(op.to.parent, op.to.name)));
  return has_changed ? next(call, op) : std::move(reply);
}

/// False if the directory gives a part of its names to other subvolumes, which are only unknown yet to
/// this client. Suspends; cost 1 round trip
Result<bool> Distribute::has_all_names(Call& call, const InodePtr& directory) {
  Lookup look{.loc = Loc::of(directory), .xdata = with_own_keys({})};
  TRY(const Lookup::Reply found, next(call, look));
  const auto bytes = found.xdata.get_bytes(xattrs_.layout);
  const std::optional<Range> range = bytes ? Range::parse(*bytes) : std::nullopt;
  return !range || (range->start == 0 && range->stop == ~std::uint32_t{0});
}

/// True: the name had such a file, which is now removed, or recovered if it was the last copy of a file.
/// Suspends; cost 2 to 3 round trips
Result<bool> Distribute::drop_left_linkto(Call& caller, const Loc& name) {
  Call call = as_root(caller);
  Lookup look{.loc = name, .xdata = with_own_keys({})};
  const Result<Lookup::Reply> seen = next(call, look);
  if (!is_linkto(seen)) return false;
  TRY(const bool is_alone, has_all_names(call, name.parent));
  if (!is_alone) return false;
  TRY(const bool is_recovered, recover_last_copy(call, name, {seen}));
  if (is_recovered) return true;
  TRY_VOID(remove_linkto(call, name, 0, true));
  log_.info("{}: removed the linkto file that a former subvolume left", describe(name));
  return true;
}

}  // namespace ashlar::distribute
