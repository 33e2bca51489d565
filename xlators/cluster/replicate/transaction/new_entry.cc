// What a transaction records about the object of a name, so that heal can restore it.
#include "xlators/cluster/replicate/transaction/new_entry.h"

#include "core/runtime/reached.h"
#include "protocol/brick/deleted_files.h"
#include "xlators/cluster/replicate/keys.h"

namespace ashlar::replicate {

Counter counter_for_new(const Group& group, std::uint32_t type) {
  Counter counter = Counter::of(ChangeType::metadata, 1);
  if (type == S_IFREG) counter[ChangeType::data] = 1;
  if (type == S_IFDIR) {
    counter[ChangeType::entry] = 1;
    // On a directory, the data word makes heal compare all names.
    if (group.options().granular_entry_heal) counter[ChangeType::data] = 1;
  }
  return counter;
}

Dict keeping_name_index(const Inode& object, Dict xdata) {
  if (object.is_dir() && xdata.empty()) xdata.set_int(index_keys::purge, 0);
  return xdata;
}

Fxattrop xattrop_of_unlinked(const InodePtr& file, const Dict& counters) {
  Fxattrop op{.fd = Fd::anonymous(file, O_RDWR), .dict = counters};
  op.xdata.set_int(keys::unlinked_lookup, 1);
  return op;
}

ChildSet blame_for_new(Group& group, const Call& caller, const Iatt& made, ChildSet having,
                       ChildSet lacking) {
  const Counter counter = counter_for_new(group, made.type());
  Xattrop op{.loc = Loc::of(group.inodes().intern(made)), .dict = group.names().zeros()};
  for (const std::size_t child : lacking) group.names().set_pending(op.dict, child, counter);
  // The blame on the parent directory is durable, and heal blames again when it creates the object.
  op.xdata.set_int(recovery_keys::skip_sync, 1);
  Call own = deleted_files::reaching({.pid = caller.pid}, deleted_files::reaches(caller));
  return succeeded(group.wind_all(having, own, op));
}

Result<Void> check_linked_file(Group& group, const Call& caller, const Link& op, ChildSet members) {
  if (members == group.all() || members.size() < 2) return Void{};
  Call own{.pid = caller.pid};
  Lookup look{.loc = Loc::of(op.from.inode)};
  look.xdata.set_int(keys::unlinked_lookup, 1);
  const Answers<Lookup> answers = group.wind_all(members, own, look);
  if (succeeded(answers).empty() || group.quorum().is_met(members - without_object(answers)))
    return Void{};
  return group.raise(
      Errno::notconn,
      "too few of the reachable bricks have this file; start the bricks that are down");
}

void keep_old_link(Group& group, const Rename& op, const Answers<Rename>& answers, ChildSet done) {
  parallel(done, [&](std::size_t child) {
    const Iatt& file = (*answers[child])->stat;
    if (file.is_dir() || file.nlink < 2) return Void{};
    reached("replicate: a file with several names keeps the old name of a failed rename");
    Call own{.pid = pids::self_heal};
    const Link link{.from = Loc::of(group.inodes().intern(file)),
                    .to = Loc::of(op.from.parent, op.from.name)};
    if (const auto linked = group.wind(child, own, link); !linked && linked.error() != Errno::exist)
      group.log().warning("{}: the name cannot be restored after a failed rename: {}",
                          describe(link.to), describe(linked.error()));
    return Void{};
  });
}

}  // namespace ashlar::replicate
