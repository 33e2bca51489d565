// The fops that create, link, rename and remove names.
#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <mutex>

#include "protocol/caller_flags.h"
#include "protocol/compound/atomic_put.h"
#include "xlators/features/accounting/accounting.h"

namespace ashlar::quota {
namespace {

/// Whether the request completes or undoes a change that a brick has accepted already.
bool is_follow_up(const Call& call, const Dict& xdata) {
  return caller_flags::has(call, caller_flags::housekeeping) || xdata.contains(keys::internal_fop);
}

/// Whether the request may change or remove an object that already has the name.
template <class F>
bool may_affect_existing(const F& op) {
  if constexpr (std::same_as<F, Create>) return (op.flags & (O_TRUNC | O_EXCL)) == O_TRUNC;
  if constexpr (std::same_as<F, Put>) return !atomic_put::is_requested(op);
  return op.xdata.contains("force-replace");
}

template <MakesObject F>
Charge charge_of_new(const Call& call, const F& op, const Charge& parent) {
  Charge charge{.uid = call.uid,
                .gid = (parent.mode & S_ISGID) != 0 ? parent.gid : call.gid,
                .names = 1,
                .parent = op.loc.pargfid()};
  if constexpr (std::same_as<F, Symlink>)
    charge.mode = S_IFLNK;
  else
    charge.mode = (std::same_as<F, Mkdir> ? S_IFDIR : S_IFREG) | (op.mode & 07777);
  if constexpr (std::same_as<F, Put>) {
    const auto attributes = atomic_put::Attributes::of(op);
    charge.uid = attributes.uid_or(charge.uid);
    charge.gid = attributes.gid_or(charge.gid);
    charge.length = op.offset + op.data.size();
    charge.allocated = op.data.size();
  }
  charge.set_xattrs(op.xdata);
  return charge;
}

Charge placed_in(const Gfid& directory, Charge charge) {
  charge.parent = directory;
  charge.other_parents.clear();
  return charge;
}

std::string reference_to(const Loc& loc) { return loc.pargfid().text() + "/" + loc.name; }

/// The charge of an object after a request to remove one of its names, if that is known.
std::optional<Charge> charge_after_removal(const Charge& charge, bool has_succeeded) {
  if (has_succeeded && charge.names == 1) return Charge{};
  return std::nullopt;
}

}  // namespace

/// Null if the name does not exist. Any other error is left for the fop itself to report.
InodePtr Accounting::find_named(const Loc& loc) {
  Call call;
  Lookup op{.loc = Loc::of(loc.parent, loc.name)};
  const Result<Lookup::Reply> found = next(call, op);
  return found && found->stat.is_valid() ? inodes().intern(found->stat) : InodePtr();
}

/// Begins a change of the object that has the name, if there is one. The parent is locked.
void Accounting::begin_change(std::optional<Change>& change, const Loc& loc) {
  if (InodePtr inode = find_named(loc)) change.emplace(tracker(), std::move(inode));
}

template <MakesObject F>
Result<typename F::Reply> Accounting::track(Call& call, F& op) {
  if (call.pid == pids::trash && !op.xdata.contains(keys::gfid_req))
    op.xdata.set_gfid(keys::gfid_req, lane().new_gfid());  // as storage/posix would
  const Gfid gfid = op.xdata.get_gfid(keys::gfid_req).value_or(Gfid::null());
  if (!op.loc.parent || gfid.is_null()) return next(call, op);  // the child rejects it
  const std::lock_guard lock(tracker().state_of(*op.loc.parent).names);
  Charge fresh = charge_of_new(call, op, tracker().charge_of(op.loc.parent));
  Change made(tracker(), inodes().intern(gfid));
  const bool is_new = !made.charge().exists();
  const bool has_room = !is_new || is_follow_up(call, op.xdata) || fits(call, op.xdata, {}, fresh);
  std::optional<Change> existing;
  if (!has_room || may_affect_existing(op)) begin_change(existing, op.loc);
  // If the name exists, the child opens that object or reports EEXIST.
  if (!has_room && !existing) return enforcer().refuse();
  // Only these two always make a new object with exactly the requested xattrs.
  const bool is_plain = AnyOf<F, Create, Symlink> && is_new && !existing;
  if (is_new && !existing) made.expect(fresh);
  Result<typename F::Reply> reply = next(call, op);
  if (reply) fresh.set_attributes(reply->stat);
  made.finish(is_plain && reply && reply->stat.gfid == gfid ? std::optional(fresh) : std::nullopt);
  if (existing) existing->finish(std::nullopt);
  return reply;
}

template Result<Create::Reply> Accounting::track(Call&, Create&);
template Result<Mknod::Reply> Accounting::track(Call&, Mknod&);
template Result<Mkdir::Reply> Accounting::track(Call&, Mkdir&);
template Result<Symlink::Reply> Accounting::track(Call&, Symlink&);
template Result<Put::Reply> Accounting::track(Call&, Put&);

/// Checks a new name in the directory `to` against the limits that do not cover the object yet.
/// from  the directory of the name that it replaces, or null
Result<Void> Accounting::check_move(const Call& call, const Dict& xdata, const Change& object,
                                    const Gfid& from, const Gfid& to) {
  if (call.is_internal() || from == to) return Void{};
  Charge before = object.charge();
  if (!from.is_null()) before.add_parent(from);
  const UsageTable growth = enforcer().growth_by_move(object.gfid(), before, to);
  if (!growth.empty()) TRY_VOID(object.loaded());
  const bool is_accepted = xdata.contains(quota_keys::accepted);
  const bool has_other_parts = before.is_directory() || before.stripe_count > 1;
  if (!growth.empty() && has_other_parts && !is_accepted && xdata.contains(quota_keys::unmeasured))
    return raise(Errno::dquot);
  if (!enforcer().has_room(growth, is_accepted)) return enforcer().refuse();
  // A file that leaves the recycle bin also counts for its owners again.
  return check(call, xdata, before, placed_in(to, before));
}

/// errors  nodata: quota is disabled, or the request names no object
Result<Getxattr::Reply> Accounting::report_move(const Getxattr& op) {
  const Admission admission(*this);
  const Gfid gfid = op.xdata.get_gfid(quota_keys::moved_object).value_or(Gfid::null());
  if (!quota_ || !op.loc.inode || gfid.is_null()) return raise(Errno::nodata);
  tracker().load_ancestry(op.loc.gfid());
  const Change object(tracker(), inodes().intern(gfid));
  TRY_VOID(object.loaded());
  MoveReport report = enforcer().report_move(gfid, object.charge(), op.loc.gfid());
  report.is_exact = tracker().is_exact() || !object.charge().is_directory();
  Getxattr::Reply reply;
  reply.dict.set_text(quota_keys::move_xattr, report.encode());
  return reply;
}

/// A link with the internal-fop key is checked too, because distribute renames a file with it.
Result<Link::Reply> Accounting::track(Call& call, Link& op) {
  const InodePtr inode = op.from.inode ? op.from.inode : find_named(op.from);
  if (!inode || !op.to.parent) return next(call, op);  // the child rejects it
  const std::lock_guard lock(tracker().state_of(*op.to.parent).names);
  tracker().load_ancestry(op.to.pargfid());
  std::optional<Change> replaced;
  if (may_affect_existing(op)) begin_change(replaced, op.to);
  Change file(tracker(), inode);
  if (!file.charge().is_directory() && !caller_flags::has(call, caller_flags::housekeeping)) {
    const Gfid from = op.xdata.get_gfid(rename_keys::old_parent).value_or(Gfid::null());
    TRY_VOID(check_move(call, op.xdata, file, from, op.to.pargfid()));
  }
  file.add_name(reference_to(op.to));
  Result<Link::Reply> reply = next(call, op);
  file.finish(std::nullopt);
  if (replaced) replaced->finish(std::nullopt);
  return reply;
}

Result<Rename::Reply> Accounting::track(Call& call, Rename& op) {
  if (!op.from.parent || !op.to.parent) return next(call, op);  // the child rejects it
  Inode* first = op.from.parent.get();
  Inode* second = op.to.parent.get();
  if (second->gfid() < first->gfid()) std::swap(first, second);
  const std::lock_guard first_lock(tracker().state_of(*first).names);
  std::unique_lock second_lock(tracker().state_of(*second).names, std::defer_lock);
  if (second != first) second_lock.lock();
  tracker().load_ancestry(op.to.pargfid());
  std::optional<Change> source, replaced;
  begin_change(source, op.from);
  begin_change(replaced, op.to);
  const Charge moved = placed_in(op.to.pargfid(), source ? source->charge() : Charge{});
  if (source && !is_follow_up(call, op.xdata))
    TRY_VOID(check_move(call, op.xdata, *source, op.from.pargfid(), op.to.pargfid()));
  if (source) source->add_name(reference_to(op.to));
  std::unique_lock renames(tracker().directory_renames(), std::defer_lock);
  if (moved.is_directory()) renames.lock();
  Result<Rename::Reply> reply = next(call, op);
  // Moves of directories are entered in the order of the renames, so that no cycle appears.
  if (source && reply && moved.is_directory()) source->expect(moved);
  if (renames) renames.unlock();
  if (source) source->finish(std::nullopt);
  if (replaced) replaced->finish(charge_after_removal(replaced->charge(), reply.has_value()));
  return reply;
}

template <class F>
Result<ParentReply> Accounting::remove(Call& call, F& op) {
  if (!op.loc.parent) return next(call, op);  // the child rejects it
  const std::lock_guard lock(tracker().state_of(*op.loc.parent).names);
  std::optional<Change> removed;
  begin_change(removed, op.loc);
  Result<ParentReply> reply = next(call, op);
  if (removed) removed->finish(charge_after_removal(removed->charge(), reply.has_value()));
  return reply;
}

Result<Unlink::Reply> Accounting::track(Call& call, Unlink& op) { return remove(call, op); }
Result<Rmdir::Reply> Accounting::track(Call& call, Rmdir& op) { return remove(call, op); }

}  // namespace ashlar::quota
