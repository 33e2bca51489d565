// Layouts and merged attributes of directories (docs/internals/distribution.md).
#include "xlators/cluster/distribute/directory/directories.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "protocol/encoding/big_endian.h"
#include "protocol/fops/file_client.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/namespace/lookup.h"
#include "xlators/cluster/distribute/retry_limits.h"

namespace ashlar::distribute {
namespace {

auto owner_and_mode(const Iatt& stat) { return std::tuple(stat.uid, stat.gid, stat.mode & 07777); }

Presence presence_of(const Result<Lookup::Reply>& answer, const Gfid& gfid) {
  if (answer)
    return answer->stat.is_dir() && answer->stat.gfid == gfid ? Presence::no_range
                                                              : Presence::failed;
  if (is_absent(answer.error().code)) return Presence::missing;
  return answer.error() == Errno::notconn ? Presence::down : Presence::failed;
}

/// Whether the copies look like the remains of a rename from this name that is too far along to be
/// undone (DirectoryHeal::name_after).
bool may_be_renamed(const DirectoryView& view, Child hashed) {
  const std::size_t missing = view.layout.anomalies().missing;
  return view.layout[hashed].presence == Presence::missing ||
         (missing > 1 && missing + 1 == view.layout.size());
}

}  // namespace

Result<LayoutPtr> Directories::layout_of(Call& call, const InodePtr& inode) {
  const InodeState& known = state_of(*inode);
  if (known.layout && !known.may_be_old(is_up_)) return known.layout;
  return refresh_layout(call, inode);
}

Result<Layout> Directories::unhealed_layout(Call& call, const InodePtr& inode) {
  const InodeState& known = state_of(*inode);
  if (known.layout && !known.may_be_old(is_up_)) return *known.layout;
  Call own = as_root(call);
  const DirectoryView view =
      merge(inode->gfid(), ask_all(own, Loc::of(inode), with_own_keys({}, inode->is_root())));
  TRY_VOID(check_there(view));
  return view.layout;
}

namespace {

bool is_half_made(const Layout& layout) {
  const Anomalies anomalies = layout.anomalies();
  return anomalies.missing > 0 && anomalies.needs_ranges() && !anomalies.forbids_heal();
}

}  // namespace

Result<LayoutPtr> Directories::complete_layout(Call& call, const InodePtr& inode) {
  constexpr Nanos pause_first = std::chrono::milliseconds(1);
  TRY(LayoutPtr layout, layout_of(call, inode));
  for (Nanos pause = pause_first; is_half_made(*layout) && pause <= retry_limits::mkdir_pause_max;
       pause *= 2) {
    if (this_fiber::sleep_for(pause) == Wake::canceled) return raise(Errno::canceled);
    TRY(layout, refresh_layout(call, inode));
  }
  const Anomalies anomalies = layout->anomalies();
  if (!anomalies.needs_ranges() || anomalies.forbids_heal()) return layout;
  Call own = as_root(call);
  const Result<Void> healed =
      anomalies.missing > 0 ? heal_.heal_path(own, inode) : heal_.heal_ranges(own, inode);
  if (!healed) {
    log_.debug("cannot heal the layout of <gfid:{}>: {}", inode->gfid().text(),
               describe(healed.error()));
    return layout;
  }
  return refresh_layout(call, inode);
}

Result<LayoutPtr> Directories::refresh_layout(Call& call, const InodePtr& inode) {
  Call own = as_root(call);
  Lookup op{.loc = Loc::of(inode)};
  TRY_VOID(lookup_.discover(own, op));
  if (const LayoutPtr& known = state_of(*inode).layout) return known;
  return raise(Errno::notdir);
}

Result<Child> Directories::hashed_child(const Layout& layout, std::string_view entry_name) const {
  if (const auto child = layout.child_at(rules_.hash(entry_name))) return *child;
  const bool is_partial = layout.anomalies().forbids_heal();
  return raise(
      is_partial ? Errno::notconn : Errno::io,
      fmt::format(
          "no reachable subvolume has the hash range of \"{}\"; check that all bricks are up",
          entry_name));
}

DirectoryView Directories::merge(const Gfid& gfid, const Answers<Lookup>& answers) const {
  DirectoryView view(answers.size());
  std::optional<Child> source;
  for (Child child = 0; child < answers.size(); ++child) {
    Layout::Entry& entry = view.layout[child];
    // A linkto file that an interrupted rename left under the name does not block the directory.
    entry.presence =
        is_linkto(answers[child]) ? Presence::missing : presence_of(answers[child], gfid);
    if (entry.presence == Presence::failed && !answers[child])
      view.failure = answers[child].error().code;
    if (entry.presence != Presence::no_range) continue;
    const Lookup::Reply& copy = *answers[child];
    if (const auto bytes = copy.xdata.get_bytes(xattrs_.layout))
      if (const auto range = Range::parse(*bytes))
        entry = {.presence = Presence::present, .range = *range};
    if (const auto bytes = copy.xdata.get_bytes(xattrs_.mds); bytes && !gfid.is_root()) {
      view.mds = child;
      view.mds_value = static_cast<std::int32_t>(from_big_endian(*bytes, 4));
    }
    if (!source || view.mds == child) source = child;
    // The root has no MDS. Of the copies with a range, the one that changed last is authoritative.
    if (gfid.is_root() && entry.presence == Presence::present &&
        (view.layout[*source].presence != Presence::present ||
         copy.stat.ctime > answers[*source]->stat.ctime))
      source = child;
  }
  if (!source) return view;
  view.stat = answers[*source]->stat;
  view.xdata = answers[*source]->xdata;
  for (Child child = 0; child < answers.size(); ++child) {
    const Presence presence = view.layout[child].presence;
    if (presence != Presence::present && presence != Presence::no_range) continue;
    const Iatt& copy = answers[child]->stat;
    view.attributes_differ |= owner_and_mode(copy) != owner_and_mode(view.stat);
    merge_copy(view.stat, copy);
  }
  normalise(view.stat);
  return view;
}

void Directories::cache_view(const DirectoryView& view) {
  InodeState& state = state_of(*inodes().intern(view.stat));
  state.learn(view.layout);
  state.mds = view.mds;
}

Result<Place> Directories::directory(Call& call, const Loc& loc, Child hashed,
                                     const Answers<Lookup>& answers) {
  auto is_copy = [&](Child child) { return answers[child] && answers[child]->stat.is_dir(); };
  const std::optional<Child> holder = heal_.choose_holder(hashed, answers);
  if (!holder || !is_copy(*holder)) return raise(Errno::noent);
  const Child source = *holder;
  const Gfid gfid = answers[source]->stat.gfid;
  const std::vector<Child> orphans = heal_.suspected_orphans(hashed, answers);
  const bool has_rivals = std::ranges::any_of(all_, [&](Child child) {
    return is_copy(child) && answers[child]->stat.gfid != gfid &&
           std::ranges::count(orphans, child) == 0;
  });
  DirectoryView view = merge(gfid, answers);
  Dict reply_xdata = view.xdata;
  if (heal_.needs_heal(view) || !orphans.empty() || has_rivals) {
    Result<DirectoryView> healed = heal_.heal(call, loc, gfid);
    if (healed)
      view = *std::move(healed);
    else if (is_absent(healed.error().code) && !has_rivals)  // else a rename may have replaced it
      return Place{.hashed = hashed, .is_consistent = true};
    else if (healed.error() == Errno::notconn && may_be_renamed(view, hashed))
      return std::unexpected(std::move(healed).error());
    else
      log_.warning("cannot heal {}: {}", describe(loc), describe(healed.error()));
  }
  cache_view(view);
  return Place{.hashed = hashed,
               .cached = source,
               .stat = view.stat,
               .postparent = answers[source]->postparent,
               .xdata = std::move(reply_xdata)};
}

Iatt Directories::heal_and_cache(Call& call, const InodePtr& inode, DirectoryView view) {
  const Anomalies anomalies = view.layout.anomalies();
  const bool has_new_root = inode->is_root() && view.layout.has(Presence::no_range);
  const bool is_incomplete =
      anomalies.needs_ranges() || has_new_root || (inode->is_root() && view.attributes_differ);
  bool is_put_off = anomalies.forbids_heal();
  if (is_incomplete && anomalies.missing == 0 && !anomalies.forbids_heal()) {
    if (Result<DirectoryView> healed = heal_.heal(call, Loc::of(inode), inode->gfid())) {
      view = *std::move(healed);
    } else {
      log_.warning("cannot heal <gfid:{}>: {}", inode->gfid().text(), describe(healed.error()));
      is_put_off = is_transient(healed.error().code);
    }
  } else if (has_new_root && view.attributes_differ) {
    Call own = as_root(call);
    if (const Result<Void> healed = heal_.heal_root(own, inode); !healed)
      log_.debug("cannot heal the root directory on all subvolumes: {}", describe(healed.error()));
  }
  cache_view(view);
  // The root of a new brick keeps users out until it is healed.
  if (inode->is_root() && is_put_off) state_of(*inode).await_heal();
  return view.stat;
}

void Directories::cache_commit_hash(const Answers<Lookup>& answers) {
  for (const auto& answer : answers) {
    if (!answer) continue;
    if (const auto number = answer->xdata.get_int(xattrs_.commit)) {
      context_.commit_hash = static_cast<std::uint32_t>(*number);
      return;
    }
  }
}

Result<Void> Directories::withdraw_commit_hash(const Call& caller, const InodePtr& directory,
                                               Child hashed) {
  Call call = as_root(caller);
  Lookup look{.loc = Loc::of(directory), .xdata = with_own_keys({})};
  TRY(const Lookup::Reply found, at(hashed, call, look));
  auto range = Range::parse(found.xdata.get_bytes(xattrs_.layout).value_or(""));
  if (!range || range->commit == Range::changed) return Void{};
  range->commit = Range::changed;
  Setxattr write = range_write(directory, *range);
  TRY_VOID(at(hashed, call, write));
  return Void{};
}

Result<bool> Directories::has_range(Call& call, const InodePtr& directory, Child child,
                                    const Range& expected) {
  Lookup op{.loc = Loc::of(directory)};
  op.xdata.set_int(DictKey(xattrs_.layout), static_cast<std::int64_t>(16));
  Call own = as_root(call);
  TRY(const Lookup::Reply reply, at(child, own, op));
  const auto bytes = reply.xdata.get_bytes(xattrs_.layout);
  return bytes && Range::parse(*bytes) == expected;
}

Result<Void> Directories::check_there(const DirectoryView& view) const {
  if (view.stat.is_valid()) return Void{};
  if (view.layout.anomalies().down > 0)
    return raise(Errno::notconn, "a subvolume is down, and no other subvolume has the directory");
  return raise(view.failure == Errno::ok ? Errno::noent : view.failure);
}

Setxattr Directories::range_write(const InodePtr& inode, const Range& range) const {
  Setxattr write{.loc = Loc::of(inode)};
  write.dict.set_bytes(DictKey(xattrs_.layout), range.bytes());
  write.xdata.set_text(keys::internal_fop, "yes");
  return write;
}

Result<std::optional<Child>> Directories::mds_of(Call& call, const InodePtr& inode) {
  TRY_VOID(layout_of(call, inode));
  return state_of(*inode).mds;
}

Result<Void> Directories::for_each_name(Call& call, Child child, const InodePtr& directory,
                                        const std::function<void(const DirEntry&)>& visit) {
  const FileClient files(*xlator().children()[child], call);
  return files.read_directory(directory, Readdir{.size = listing_bytes}, visit);
}

Result<Void> Directories::for_each_entry(Call call, Child child, const InodePtr& directory,
                                         const Dict& xattrs,
                                         const std::function<bool(DirEntry&)>& visit) {
  const FileClient files(*xlator().children()[child], std::move(call));
  return files.read_directory(directory, Readdirp{.size = listing_bytes, .xdata = xattrs}, visit);
}

Result<Void> Directories::count(Call& call, const InodePtr& inode, Child mds, std::int32_t change) {
  Xattrop op{.loc = Loc::of(inode), .flags = XattropFlags::add32};
  op.dict.set_bytes(DictKey(xattrs_.mds), to_big_endian(static_cast<std::uint32_t>(change), 4));
  Call own = as_root(call);
  TRY_VOID(at(mds, own, op));
  return Void{};
}

}  // namespace ashlar::distribute
