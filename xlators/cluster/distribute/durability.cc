// Syncs of names and files on single subvolumes; durability.h says why they are needed.
#include "xlators/cluster/distribute/durability.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>

#include "core/runtime/reached.h"
#include "protocol/fops/gone.h"
#include "protocol/names/replace_condition.h"

namespace ashlar::distribute {

Result<Void> Durability::commit_names(const Call& caller, const InodePtr& directory, Child child) {
  Call call = as_root(caller);
  Fsyncdir sync{.fd = Fd::anonymous(directory, O_RDONLY)};
  TRY_VOID(at(child, call, sync));
  return Void{};
}

Result<Void> Durability::sync_new_name(const Call& caller, const Loc& name, const Gfid& gfid,
                                       Child child) {
  const std::uint64_t connection = connections_[child];
  const auto sync = [&]() -> Result<Void> {
    TRY_VOID(commit_names(caller, name.parent, child));
    if (connection == connections_[child]) return Void{};
    // The sync may have reached a brick that lost power in between.
    Call call = as_root(caller);
    Lookup look{.loc = Loc::of(name.parent, name.name)};
    TRY(const Lookup::Reply found, at(child, call, look));
    if (found.stat.gfid != gfid) return raise(Errno::stale);
    return Void{};
  };
  const Result<Void> synced = sync();
  if (synced) return synced;
  return raise(synced.error() == Errno::notconn ? Errno::notconn : Errno::io,
               fmt::format("{} cannot be synced on {}: {}", describe(name), child_name(child),
                           describe(synced.error())));
}

Result<Unlink::Reply> Durability::unlink_on(Child child, Call& call, Unlink& op) {
  if (!op.xdata.contains(unlink_keys::durable_unlink)) return at(child, call, op);
  Unlink plain = op;
  plain.xdata.erase(unlink_keys::durable_unlink);
  Unlink first = plain;
  TRY(Unlink::Reply reply, at(child, call, first));
  for (;;) {
    const std::uint64_t connection = connections_[child];
    TRY_VOID(commit_names(call, op.loc.parent, child));
    if (connection == connections_[child]) return reply;
    // The sync may have reached a brick that lost power in between. Another client may also have
    // used the name again.
    Unlink again = plain;
    if (op.loc.inode) again.xdata.set_gfid(replace_condition::key, op.loc.gfid());
    const Result<Unlink::Reply> removed = at(child, call, again);
    if (!removed && !is_absent(removed.error().code) &&
        !replace_condition::is_refusal(removed.error()))
      return removed;
  }
}

Result<Void> Durability::sync_new_parent(const Call& call, Inode& file, Child cached) {
  const Gfid gfid = state_of(file).unsynced_parent;
  if (gfid.is_null()) return Void{};
  const InodePtr known = inodes().find(gfid);
  if (!known || state_of(*known).is_unsynced) {
    std::vector<Child> others = others_than(cached);
    std::erase_if(others, [&](Child child) { return !is_up_[child]; });
    const InodePtr parent = inodes().intern(gfid, S_IFDIR);
    for (const auto& synced :
         parallel(others, [&](Child child) { return commit_names(call, parent, child); }))
      if (!synced && !is_absent(synced.error().code)) return synced;
    state_of(*parent).is_unsynced = false;
  }
  state_of(file).unsynced_parent = {};
  return Void{};
}

Result<Void> Durability::sync_destination(const Call& call, const InodePtr& directory) {
  if (directory->is_root() || state_of(*directory).is_durable) return Void{};
  std::vector<Child> reachable = all_;
  std::erase_if(reachable, [&](Child child) { return !is_up_[child]; });
  reached("distribute: a directory is synced before a file moves into it");
  for (const auto& synced :
       parallel(reachable, [&](Child child) { return commit_names(call, directory, child); }))
    if (!synced && !is_absent(synced.error().code) && synced.error() != Errno::notconn)
      return synced;
  state_of(*directory).is_durable = true;
  return Void{};
}

Result<Void> Durability::sync_moves(const Call& call, const InodePtr& parent, Child hashed) {
  std::vector<Child> unsynced;
  for (const auto& [child, moves] : moves_)
    if (child != hashed && moves.synced != moves.made) unsynced.push_back(child);
  return check_all(parallel(unsynced, [&](Child child) -> Result<Void> {
    const std::uint64_t made = moves_[child].made;
    TRY(const auto synced, unless_gone(commit_names(call, parent, child)));
    if (synced) moves_[child].synced = std::max(moves_[child].synced, made);
    return Void{};
  }));
}

Result<Void> Durability::sync_file(const Call& caller, const FdPtr& fd, Child child) {
  if (!options_.ensure_durability) return Void{};
  Call call = as_root(caller);
  Fsync sync{.fd = fd};
  TRY_VOID(at(child, call, sync));
  return Void{};
}

Result<Void> Durability::sync_file(const Call& call, const InodePtr& inode, Child child) {
  return sync_file(call, Fd::anonymous(inode, O_RDWR), child);
}

Result<Void> Durability::sync_directory(const Call& call, const InodePtr& inode, Child child) {
  return options_.ensure_durability ? commit_names(call, inode, child) : Void{};
}

}  // namespace ashlar::distribute
