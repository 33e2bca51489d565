// features/locks: changes that a client was in the middle of when it went.
//
// Replicate and disperse mark names and attributes before they change them only while a brick is
// away: that would cost each change a round trip. A client that is killed when it has told some
// bricks and not the others leaves copies that differ, and no mark says so. But every brick has the
// lock that it held, and marks as "dirty" what that was for; the self-heal daemon looks there, and
// mostly finds nothing.
#include "core/connected_client.h"
#include "protocol/disperse_keys.h"
#include "protocol/index_keys.h"
#include "xlators/features/locks/locks.h"

namespace ashlar::locks {
namespace {

/// More than a client changes at a time in one directory.
constexpr std::size_t names_max = 256;

/// Where replicate locks the attributes of an inode. source  `spec/cluster.md` §3.4
constexpr std::int64_t metadata_start = ByteRange::infinity - 1;

/// Healers have a domain of their own, and find what they left by the marks that led them there.
bool is_of_replicate(std::string_view domain) {
  return domain.find("-replicate-") != std::string_view::npos && !domain.ends_with(":self-heal");
}

bool is_of_disperse(std::string_view domain) {
  return domain.find("-disperse-") != std::string_view::npos && !domain.ends_with(":self-heal");
}

/// What must be added to trusted.ec.dirty: two counters, for names and for attributes. Data is marked
/// before it is written.
Xattrop disperse_mark(const InodePtr& inode) {
  std::string counters(16, '\0');
  counters[7] = inode->is_dir() ? 1 : 0;
  counters[15] = 1;
  Xattrop op{.loc = Loc::of(inode), .flags = XattropFlags::add64};
  op.dict.set_bytes(disperse_keys::dirty, std::move(counters));
  return op;
}

/// What must be added to trusted.afr.dirty: three counters, for data, attributes and names.
Xattrop dirty_mark(const InodePtr& inode, std::size_t counter) {
  std::string counters(12, '\0');
  counters[counter * 4 + 3] = 1;
  Xattrop op{.loc = Loc::of(inode)};
  op.dict.set_bytes(DictKey("trusted.afr.dirty"), std::move(counters));
  return op;
}

Xattrop name_mark(const InodePtr& directory, const std::string& name) {
  Xattrop op = dirty_mark(directory, 2);
  op.xdata.set_text(index_keys::entry_create, name);
  return op;
}

/// Data is marked already. But the mark that a file was made with is not in the index: an xattrop that adds nothing has
/// features/index look.
Xattrop known_mark(const InodePtr& inode) {
  Xattrop op{.loc = Loc::of(inode)};
  op.dict.set_bytes(DictKey("trusted.afr.dirty"), std::string(12, '\0'));
  return op;
}

}  // namespace

/// What to mark for the locks that the client holds on the inode.
void Locks::add_abandoned(const InodeLocks& locks, const ClientPtr& client,
                          std::vector<Xattrop>& marks) const {
  const InodePtr inode(&locks.inode);
  for (const RangeDomain& domain : locks.range_domains)
    for (const auto& lock : domain.granted) {
      if (!is_same_client(lock.holder.client, client)) continue;
      if (is_of_replicate(domain.name))
        marks.push_back(lock.extent.range.start == metadata_start ? dirty_mark(inode, 1)
                                                                  : known_mark(inode));
      if (is_of_disperse(domain.name)) marks.push_back(disperse_mark(inode));
    }
  for (const NameDomain& domain : locks.name_domains)
    for (const auto& lock : domain.granted) {
      if (!is_same_client(lock.holder.client, client) || !is_of_replicate(domain.name)) continue;
      if (!lock.extent.name.empty())
        marks.push_back(name_mark(inode, lock.extent.name));
      else
        for (const std::string& name : locks.changed_names) marks.push_back(name_mark(inode, name));
    }
}

/// A lock of the whole directory does not say which names its client changes.
void Locks::note_change(const Call& call, const Loc& name) {
  InodeLocks* locks = name.parent ? find_locks(*name.parent) : nullptr;
  if (!locks) return;
  const bool is_whole = std::ranges::any_of(locks->name_domains, [&](const NameDomain& domain) {
    return is_of_replicate(domain.name) &&
           std::ranges::any_of(domain.granted, [&](const NameDomain::Lock& lock) {
             return lock.extent.name.empty() && is_same_client(lock.holder.client, call.client);
           });
  });
  if (!is_whole) return;
  if (locks->changed_names.size() == names_max) locks->changed_names.pop_front();
  locks->changed_names.push_back(name.name);
}

/// From the top of the brick, so that features/index notes them.
void Locks::mark_abandoned(std::vector<Xattrop> marks) {
  if (marks.empty()) return;
  Xlator* top = this;
  while (!top->parents().empty() && !dynamic_cast<ClientSource*>(top->parents().front()))
    top = top->parents().front();
  nursery_.spawn([this, top, marks = std::move(marks)]() mutable {
    for (Xattrop& op : marks) {
      Call call = own_call();
      const Result<Xattrop::Reply> marked = top->fop(call, op);
      if (!marked && marked.error() != Errno::noent && marked.error() != Errno::stale)
        log_.warning(
            "<gfid:{}>: a client went while it changed it, and it cannot be marked for heal: {}",
            op.loc.gfid().text(), ashlar::describe(marked.error()));
    }
  });
}

}  // namespace ashlar::locks
