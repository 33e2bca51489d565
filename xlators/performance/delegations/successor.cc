// Translates records for the next graph, and replays them there.
#include "successor.h"

#include <variant>

#include "core/runtime/reached.h"

namespace ashlar::delegation {
namespace {

void move_to(InodeTable& inodes, Loc& loc) {
  for (InodePtr* inode : {&loc.inode, &loc.parent})
    if (*inode) *inode = inodes.intern((*inode)->gfid(), (*inode)->type());
}

}  // namespace

void Successor::set(Xlator* next, Leases* leases) {
  next_ = next;
  leases_ = leases;
  has_taken_over_ = false;
  const Shield shield;
  unused_.wait_until([this] { return users_ == 0; });
}

bool Successor::take_over() {
  if (next_ == nullptr) return false;
  if (std::exchange(has_taken_over_, true)) return true;
  reached("delegations: the next graph replays the log");
  return with_next([this](Xlator& next) {
    hand_over_(next.graph());
    return true;
  });
}

Result<Void> Successor::replay(Record record) {
  record.call.time_flags &= ~tracked_flag;  // the next graph's cache does not know of the change
  const auto translate = [&]<class F>(F& op) {
    if constexpr (std::same_as<F, Rename>) {
      move_to(next_->inodes(), op.from);
      move_to(next_->inodes(), op.to);
    } else {
      move_to(next_->inodes(), op.loc);
    }
    op.xdata.clear();  // an attached ACQUIRE and the hint to replicate concern this graph
    if constexpr (NewEntry<F>) op.xdata.set_gfid(keys::gfid_req, record.object);
  };
  std::visit(translate, record.op);
  const Attempt attempt{.leases = *leases_, .is_repeated = true, .is_late = true};
  TRY_VOID(with_next([&](Xlator& next) { return delegation::replay(next, record, attempt); }));
  if (std::holds_alternative<Create>(record.op)) created_.insert(record.object);
  return Void{};
}

}  // namespace ashlar::delegation
