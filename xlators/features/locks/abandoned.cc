// features/locks: flags for heal the changes that a client abandons when it disconnects.
//
// Replicate and disperse set the dirty xattr before an entry or metadata change only while a brick
// is down, because that costs a round trip. A client that is killed after it has reached only some
// bricks therefore leaves replicas that differ, with no xattr that says so. But every brick has the
// client's lock, and sets the dirty xattr on the locked object. The self-heal daemon then checks
// the object, and usually finds nothing to repair.
#include "core/connected_client.h"
#include "protocol/cluster/clones.h"
#include "protocol/cluster/lag.h"
#include "protocol/snapshot.h"
#include "xlators/features/locks/locks.h"

namespace ashlar::locks {
namespace {

/// More than a client changes at a time in one directory.
constexpr std::size_t names_max = 256;

/// The start of the range that replicate locks for a metadata change.
constexpr std::int64_t metadata_start = ByteRange::infinity - 1;

/// Excludes the domain of self-heal, which finds its unfinished work by the xattrs that led to it.
bool is_of_replicate(std::string_view domain) {
  return domain.find("-replicate-") != std::string_view::npos && !domain.ends_with(":self-heal");
}

bool is_of_disperse(std::string_view domain) {
  return domain.find("-disperse-") != std::string_view::npos && !domain.ends_with(":self-heal");
}

/// Builds the xattrop that raises trusted.ec.dirty for entries and metadata. The client itself
/// raises it for file data, before it writes.
Xattrop disperse_dirty_op(const InodePtr& inode) {
  std::string counters(16, '\0');
  counters[7] = inode->is_dir() ? 1 : 0;
  counters[15] = 1;
  Xattrop op{.loc = Loc::of(inode), .flags = XattropFlags::add64};
  op.dict.set_bytes(disperse_keys::dirty, std::move(counters));
  return op;
}

/// Builds the xattrop that raises one counter of trusted.afr.dirty: 0 data, 1 metadata, 2 entry.
Xattrop afr_dirty_op(const InodePtr& inode, std::size_t counter) {
  std::string counters(12, '\0');
  counters[counter * 4 + 3] = 1;
  Xattrop op{.loc = Loc::of(inode)};
  op.dict.set_bytes(DictKey("trusted.afr.dirty"), std::move(counters));
  return op;
}

Xattrop entry_dirty_op(const InodePtr& directory, const std::string& name) {
  Xattrop op = afr_dirty_op(directory, 2);
  op.xdata.set_text(index_keys::entry_create, name);
  return op;
}

/// The client has set the dirty xattr for data already, but features/index defers the entry of a
/// file that was created dirty. An xattrop that adds zero makes it create the entry.
Xattrop index_refresh_op(const InodePtr& inode) {
  Xattrop op{.loc = Loc::of(inode)};
  op.dict.set_bytes(DictKey("trusted.afr.dirty"), std::string(12, '\0'));
  return op;
}

}  // namespace

/// Appends the xattrops for the locks that the client, or else any client, holds on the inode.
void Locks::add_abandoned(const InodeLocks& locks, const std::optional<ClientPtr>& client,
                          std::vector<Xattrop>& xattrops) const {
  const auto is_gone = [&](const Holder& holder) {
    return !client || is_same_client(holder.client, *client);
  };
  const InodePtr inode(&locks.inode);
  for (const RangeDomain& domain : locks.range_domains)
    for (const auto& lock : domain.granted) {
      const bool only_inspects = !lock.extent.is_write && lock.holder.pid == pids::heal_info;
      if (!is_gone(lock.holder) || only_inspects) continue;
      if (is_of_replicate(domain.name))
        xattrops.push_back(lock.extent.range.start == metadata_start ? afr_dirty_op(inode, 1)
                                                                     : index_refresh_op(inode));
      if (is_of_disperse(domain.name) && lock.extent.is_write)
        xattrops.push_back(disperse_dirty_op(inode));
    }
  for (const NameDomain& domain : locks.name_domains)
    for (const auto& lock : domain.granted) {
      const bool only_inspects =
          lock.extent.type == EntrylkType::read && lock.holder.pid == pids::heal_info;
      if (!is_gone(lock.holder) || only_inspects || !is_of_replicate(domain.name)) continue;
      if (!lock.extent.name.empty())
        xattrops.push_back(entry_dirty_op(inode, lock.extent.name));
      else
        for (const std::string& name : locks.changed_names)
          xattrops.push_back(entry_dirty_op(inode, name));
    }
}

/// Records the name, because a lock on the whole directory does not say which names are changed.
void Locks::record_name_change(const Call& call, const Loc& name) {
  InodeLocks* locks = name.parent ? find_locks(*name.parent) : nullptr;
  if (!locks) return;
  const bool holds_directory =
      std::ranges::any_of(locks->name_domains, [&](const NameDomain& domain) {
        return is_of_replicate(domain.name) &&
               std::ranges::any_of(domain.granted, [&](const NameDomain::Lock& lock) {
                 return lock.extent.name.empty() && is_same_client(lock.holder.client, call.client);
               });
      });
  if (!holds_directory) return;
  if (locks->changed_names.size() == names_max) locks->changed_names.pop_front();
  locks->changed_names.push_back(name.name);
}

/// Sends the xattrops from the top of the brick's graph, so that features/index sees them.
void Locks::flag_abandoned(std::vector<Xattrop> xattrops) {
  if (xattrops.empty()) return;
  Xlator* top = this;
  while (!top->parents().empty() && !dynamic_cast<ClientSource*>(top->parents().front()))
    top = top->parents().front();
  nursery_.spawn([this, top, batch = flagging_.insert(flagging_.end(), std::move(xattrops))] {
    for (Xattrop op : *batch) {
      Call call = own_call();
      op.xdata.set_int(late_mark::key, 1);
      const Result<Xattrop::Reply> flagged = top->fop(call, op);
      if (!flagged && flagged.error() != Errno::noent && flagged.error() != Errno::stale)
        log_.warning(
            "cannot flag <gfid:{}> for heal after a client disconnected during a change: {}; "
            "run \"gluster volume heal VOLNAME full\"",
            op.loc.gfid().text(), ashlar::describe(flagged.error()));
    }
    flagging_.erase(batch);
    // Until heal has run, the set may tolerate one failure fewer for these objects.
    CacheInvalidation event;
    event.xdata.set_int(lag::heal_due, 1);
    if (!this_fiber::stopping()) notify_parents(event);
  });
}

/// A snapshot is the brick after the death of all its clients. A change that another brick has
/// paused and this one has made keeps its lock here until the pause begins. One that is paused here
/// may get its lock until the pause ends.
Result<Ipc::Reply> Locks::fop(Call& call, Ipc& op) {
  // Reads and writes can wait for a mandatory lock, and a copy cannot.
  if (clones::is_query(op) && has_mandatory_locking()) return clones::answer(clones::Support::none);
  if (op.op == lag::blocks_others_ipc) return check_blocks_others(call.client);
  if (op.op != capture::control_ipc) return next(call, op);
  const std::string request(op.xdata.get_text(capture::fields::request).value_or(""));
  if (request == capture::requests::resume) TRY_VOID(flag_in_copy());
  TRY(Ipc::Reply reply, next(call, op));
  if (request == capture::requests::pause) TRY_VOID(flag_in_copy());
  return reply;
}

Result<Void> Locks::flag_in_copy() {
  std::vector<Xattrop> xattrops;
  for (const std::vector<Xattrop>& batch : flagging_)
    xattrops.insert(xattrops.end(), batch.begin(), batch.end());
  for (const InodePtr& inode : locked_) add_abandoned(*find_locks(*inode), std::nullopt, xattrops);
  for (Xattrop& xattrop : xattrops) {
    Ipc op{.op = capture::mark_ipc, .xdata = std::move(xattrop.dict)};
    op.xdata.set_gfid(capture::fields::gfid, xattrop.loc.gfid());
    if (const auto name = xattrop.xdata.get_text(index_keys::entry_create))
      op.xdata.set_text(capture::fields::changed_name, std::string(*name));
    Call call = own_call();
    TRY_VOID(next(call, op));
  }
  return Void{};
}

}  // namespace ashlar::locks
