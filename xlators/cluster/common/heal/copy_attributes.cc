// Compares an object's owner, mode, xattrs and times, and copies them between children.
#include "xlators/cluster/common/heal/copy_attributes.h"

#include <map>

#include "protocol/compound_keys.h"
#include "protocol/fops/slow_clock.h"
#include "protocol/names/internal_xattrs.h"
#include "xlators/cluster/common/group_keys.h"

namespace ashlar::cluster {
namespace {

constexpr std::uint32_t access = setattr_valid::mode | setattr_valid::uid | setattr_valid::gid;

/// False for xattrs that are specific to a brick, or that are healed by other means.
bool is_copied(std::string_view name) {
  // XFS lists each ACL under this name too, and removes the ACL with it.
  if (name.starts_with("trusted.SGI_ACL_")) return false;
  const bool is_xattr = name.starts_with("user.") || name.starts_with("trusted.") ||
                        name.starts_with("security.") || name.starts_with("system.");
  return is_xattr && !name.starts_with("trusted.afr") && !name.starts_with("trusted.ec.") &&
         name != "security.selinux" && name != "trusted.glusterfs.quota.size" &&
         name != keys::mdata.text && name != keys::trusted_gfid.text &&
         name != keys::volume_id.text && !is_state_of_brick(name);
}

std::map<std::string, std::string> xattrs_of(const Dict& dict) {
  std::map<std::string, std::string> xattrs;
  for (const auto& [name, value] : dict)
    if (is_copied(name.text())) xattrs.emplace(name.text(), on_disk(value));
  return xattrs;
}

/// Makes the sink's xattrs equal to those of `right`, and also sets `more`.
Result<Void> copy_xattrs(ChildGroup& group, Call& call, const Loc& loc, const Lookup::Reply& right,
                         std::size_t sink, const Lookup::Reply& there, Dict more) {
  const auto wanted = xattrs_of(right.xdata), present = xattrs_of(there.xdata);
  Removexattr remove{.loc = loc};
  for (const auto& [name, value] : present)
    if (!wanted.contains(name)) remove.xdata.set_bytes(DictKey(name), "");
  if (!remove.xdata.empty()) TRY_VOID(group.wind(sink, call, remove));
  Setxattr set{.loc = loc, .dict = std::move(more)};
  for (const auto& [name, value] : wanted)
    if (const auto had = present.find(name); had == present.end() || had->second != value)
      set.dict.set_bytes(DictKey(name), value);
  if (!set.dict.empty()) TRY_VOID(group.wind(sink, call, set));
  return Void{};
}

/// Must follow the change of owner: the kernel drops file capabilities on every chown, even to the
/// same owner.
/// cost  0, or 1 round trip
Result<Void> copy_capabilities(ChildGroup& group, Call& call, const Loc& loc,
                               const Lookup::Reply& right, std::size_t sink) {
  const auto value = right.xdata.get_bytes(keys::capability);
  if (!value) return Void{};
  Setxattr set{.loc = loc};
  set.dict.set_bytes(keys::capability, std::string(*value));
  TRY_VOID(group.wind(sink, call, set));
  return Void{};
}

/// A failed change may have reached only the sink, which then has the latest ctime. A ctime never
/// goes back, so the other children get that one.
Result<Void> spread_later_ctime(ChildGroup& group, Call& call, const Lookup::Reply& right,
                                std::size_t sink, const Iatt& there) {
  if (!right.xdata.contains(keys::mdata) || there.ctime <= right.stat.ctime) return Void{};
  return equalize_ctime(group, call, sink, there);
}

/// Returns the children that have the times now.
ChildSet set_times(ChildGroup& group, Call& call, const Loc& loc, const Lookup::Reply& right,
                   ChildSet on) {
  if (const auto times = right.xdata.get_bytes(keys::mdata)) {
    // The brick keeps the later of both times, and creates the xattr if it is missing.
    Setxattr merge{.loc = loc};
    merge.dict.set_bytes(keys::mdata, std::string(*times));
    on = succeeded(group.wind_all(on, call, merge));
  }
  const Setattr exactly{
      .loc = loc, .stbuf = right.stat, .valid = setattr_valid::atime | setattr_valid::mtime};
  const Answers<Setattr> set = group.wind_all(on, call, exactly);
  ChildSet done = succeeded(set);
  for (const std::size_t sink : succeeded(set))
    if (!spread_later_ctime(group, call, right, sink, (*set[sink])->poststat)) done.remove(sink);
  return done;
}

/// Sends `write`, if there is one, and then `set`. Returns the attributes afterwards.
Result<Iatt> write_and_set(ChildGroup& group, Call& call, std::size_t sink,
                           std::optional<Write> write, const Setattr& set) {
  if (write) {
    if (group[sink].supports_steps) compound_keys::add_setattr(write->xdata, set.stbuf, set.valid);
    TRY(const Write::Reply done, group.wind(sink, call, *write));
    if (done.written != write->data.size()) return group.raise(Errno::nospc);
    if (const Iatt* after = done.xdata.get_iatt(compound_keys::then_setattr)) return *after;
  }
  TRY(const Setattr::Reply done, group.wind(sink, call, set));
  return done.poststat;
}

}  // namespace

Dict request_attributes() {
  Dict xdata;
  xdata.set_int(keys::list_xattr, 1);
  return xdata;
}

std::size_t count_xattrs(const Lookup::Reply& reply) { return xattrs_of(reply.xdata).size(); }

bool have_same_attributes(const Lookup::Reply& a, const Lookup::Reply& b) {
  return a.stat.mode == b.stat.mode && a.stat.uid == b.stat.uid && a.stat.gid == b.stat.gid &&
         xattrs_of(a.xdata) == xattrs_of(b.xdata);
}

Result<Void> copy_attributes(ChildGroup& group, Call& call, const InodePtr& inode,
                             const Lookup::Reply& right, std::size_t sink,
                             const Lookup::Reply& there) {
  const Loc loc = Loc::of(inode);
  TRY_VOID(group.wind(sink, call, Setattr{.loc = loc, .stbuf = right.stat, .valid = access}));
  TRY_VOID(copy_xattrs(group, call, loc, right, sink, there, {}));
  return copy_capabilities(group, call, loc, right, sink);
}

Result<Void> copy_all_attributes(ChildGroup& group, Call& call, const InodePtr& inode,
                                 const Lookup::Reply& right, std::size_t sink,
                                 const Lookup::Reply& there, std::optional<Write> write) {
  const Loc loc = Loc::of(inode);
  // The brick keeps the later of both times, and creates the xattr if it is missing.
  Dict times;
  const auto latest = right.xdata.get_bytes(keys::mdata);
  if (latest && latest != there.xdata.get_bytes(keys::mdata))
    times.set_bytes(keys::mdata, std::string(*latest));
  TRY_VOID(copy_xattrs(group, call, loc, right, sink, there, std::move(times)));
  // The times come last, because the changes above may have altered them.
  const Setattr last{.loc = loc,
                     .stbuf = right.stat,
                     .valid = access | setattr_valid::atime | setattr_valid::mtime};
  TRY(const Iatt after, write_and_set(group, call, sink, std::move(write), last));
  TRY_VOID(spread_later_ctime(group, call, right, sink, after));
  return copy_capabilities(group, call, loc, right, sink);
}

ChildSet copy_times(ChildGroup& group, Call& call, const InodePtr& inode, std::size_t source,
                    ChildSet on) {
  if (on.empty()) return {};
  Lookup look{.loc = Loc::of(inode)};
  look.xdata.set_int(keys::mdata, 1);
  const auto right = group.wind(source, call, look);
  return right ? set_times(group, call, look.loc, *right, on) : ChildSet();
}

Result<Void> advance_ctime_of_removed(ChildGroup& group, Call& call, std::size_t child,
                                      const Iatt& stat) {
  if (stat.is_dir() || stat.nlink < 2 || stat.gfid.is_null()) return Void{};
  return equalize_ctime(group, call, child, stat);
}

Result<Void> equalize_ctime(ChildGroup& group, Call& call, std::size_t child, const Iatt& stat) {
  Lookup look{.loc = Loc::of(group.inodes().intern(stat))};
  look.xdata.set_int(keys::mdata, 1);
  auto copies = group.wind_all(group.up(), call, look);
  FileTime ctime = stat.ctime;
  if (succeeded(copies).contains(child)) {
    // A copy that heal has just created shows the brick's clock until its attributes are healed.
    if (!(*copies[child])->xdata.contains(keys::mdata)) return Void{};
    ctime = (*copies[child])->stat.ctime;
  }
  for (const std::size_t other : succeeded(copies) - ChildSet::of(child)) {
    Lookup::Reply& copy = **copies[other];
    if (copy.stat.ctime > ctime) {
      TRY_VOID(advance_ctime(group, call, child, copy));
    } else if (ctime > copy.stat.ctime) {
      copy.stat.ctime = ctime;
      TRY_VOID(advance_ctime(group, call, other, copy));
    }
  }
  return Void{};
}

Result<Void> settle_ctime(ChildGroup& group, Call& call, std::size_t child, const Iatt& stat,
                          const Lookup::Reply& right) {
  return stat.ctime > right.stat.ctime && !stat.is_dir() ? equalize_ctime(group, call, child, stat)
                                                         : advance_ctime(group, call, child, right);
}

Result<Void> advance_ctime(ChildGroup& group, Call& call, std::size_t child,
                           const Lookup::Reply& right) {
  if (!right.xdata.contains(keys::mdata)) return Void{};  // each brick has times of its own
  const Setattr op{.loc = Loc::of(group.inodes().intern(right.stat)),
                   .stbuf = right.stat,
                   .valid = setattr_valid::ctime};
  const Result<Setattr::Reply> set = group.wind(child, call, op);
  // The name that was removed may have been the last one by then.
  TRY_VOID(unless_gone(set));
  return Void{};
}

Result<Void> renew_ctime(ChildGroup& group, Call& call, const InodePtr& inode, std::size_t source,
                         ChildSet children) {
  Lookup look{.loc = Loc::of(inode)};
  look.xdata.set_int(keys::mdata, 1);
  const auto answers = group.wind_all(children | ChildSet::of(source), call, look);
  TRY(Lookup::Reply renewed, *answers[source]);
  for (const std::size_t child : succeeded(answers))
    renewed.stat.ctime = std::max(renewed.stat.ctime, (*answers[child])->stat.ctime);
  renewed.stat.ctime = next_nanosecond(renewed.stat.ctime);
  return advance_ctime(group, call, source, renewed);
}

Dict request_lost_by_writes() {
  Dict xdata;
  for (const KeyName key : {keys::mdata, keys::capability}) xdata.set_int(key, 1);
  return xdata;
}

ChildSet restore_after_writes(ChildGroup& group, Call& call, const InodePtr& inode,
                              const Lookup::Reply& right, ChildSet written) {
  const Loc loc = Loc::of(inode);
  ChildSet done;
  for (const std::size_t sink : written) {
    const Result<Void> copied = copy_capabilities(group, call, loc, right, sink);
    if (copied)
      done.add(sink);
    else
      group.log().info("<gfid:{}>: cannot restore its capabilities on {}; heal will retry: {}",
                       inode->gfid().text(), group[sink].xlator->name(), describe(copied.error()));
  }
  return set_times(group, call, loc, right, done);
}

ChildSet finish_data(ChildGroup& group, Call& call, const InodePtr& inode, std::size_t source,
                     ChildSet written) {
  if (written.empty()) return {};
  const auto right =
      group.wind(source, call, Lookup{.loc = Loc::of(inode), .xdata = request_lost_by_writes()});
  return right ? restore_after_writes(group, call, inode, *right, written) : ChildSet();
}

Result<Void> add_linkto(ChildGroup& group, Call& call, std::size_t source, const Iatt& stat,
                        Dict& xdata) {
  if ((stat.mode & 07777) != S_ISVTX) return Void{};
  TRY(const Getxattr::Reply found,
      group.wind(source, call, Getxattr{.loc = Loc::of(group.inodes().intern(stat))}));
  for (const auto& [key, value] : found.dict)
    if (key.text().ends_with(".linkto")) xdata.set(key, value);
  return Void{};
}

}  // namespace ashlar::cluster
