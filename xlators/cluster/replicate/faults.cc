// Sets and clears fault marks in the dirty xattr.
#include "xlators/cluster/replicate/faults.h"

#include "xlators/cluster/replicate/transaction/new_entry.h"

namespace ashlar::replicate {
namespace {

ChildSet with_fault(const Witnesses& witnesses, ChangeType type) {
  return present_in(witnesses).where(
      [&](std::size_t child) { return witnesses[child]->faults[type] != 0; });
}

Result<DictReply> add_to_dirty(Group& group, Call& call, std::size_t child, const InodePtr& inode,
                               const Counter& counter) {
  Xattrop op{.loc = Loc::of(inode), .xdata = keeping_name_index(*inode)};
  group.names().set_dirty(op.dict, counter);
  return group.wind(child, call, std::move(op));
}

}  // namespace

bool has_fault(const Witnesses& witnesses, ChangeType type) {
  return !with_fault(witnesses, type).empty();
}

void mark_fault(Group& group, const InodePtr& inode, ChangeType type, const Witnesses& witnesses) {
  Shield shield;
  // With the identity of heal, any reader can set the mark, also on a read-only volume.
  Call call{.pid = pids::self_heal};
  const ChildSet unmarked = present_in(witnesses) - with_fault(witnesses, type);
  const auto answers = group.ask_all<Xattrop>(unmarked, [&](std::size_t child) {
    return add_to_dirty(group, call, child, inode, Counter::of(type, Witness::fault_unit));
  });
  if (!failed(answers).empty())
    group.log().warning("<gfid:{}> could not be marked for heal on every brick: {}",
                        inode->gfid().text(), describe_answers(group, answers));
}

Result<Void> clear_fault(Group& group, Call& call, const InodePtr& inode, ChangeType type,
                         const Witnesses& witnesses) {
  Shield shield;
  const auto answers = group.ask_all<Xattrop>(with_fault(witnesses, type), [&](std::size_t child) {
    return add_to_dirty(group, call, child, inode,
                        Counter::of(type, witnesses[child]->faults[type]).negated());
  });
  if (!failed(answers).empty()) return std::unexpected(most_relevant_error(answers));
  return Void{};
}

}  // namespace ashlar::replicate
