// Replicate's part in the recovery of names after a power loss.
#include "xlators/cluster/common/recovery/name_recovery.h"

#include <algorithm>
#include <span>

#include "core/runtime/reached.h"
#include "xlators/cluster/replicate/heal/healer.h"
#include "xlators/cluster/replicate/heal/name/repair.h"
#include "xlators/cluster/replicate/unverified.h"

namespace ashlar::replicate {

class Healer::Recovery final : public cluster::NameRecovery {
 public:
  Recovery(Healer& healer, Call& call, ChildSet present)
      : NameRecovery(healer.group_, call, present), healer_(healer) {}

 private:
  struct Lock final : DirectoryLock {
    Lock(Healer& owner, Call& own_call, const InodePtr& inode)
        : healer(owner),
          call(own_call),
          lock(BrickLock::make(owner.group_, inode, Extent::whole(ChangeType::entry), own_call)) {}

    /// The blame in the data word makes heal compare all names.
    Result<Void> exclude_absent() override {
      Group& group = healer.group_;
      Counter blame = Counter::of(ChangeType::entry, 1);
      if (group.options().granular_entry_heal) blame[ChangeType::data] = 1;
      Xattrop op = healer.zeros(lock.inode);
      for (const std::size_t child : group.all() - locked)
        group.names().set_pending(op.dict, child, blame);
      const Answers<Xattrop> answers = group.wind_all(locked, call, op);
      if (succeeded(answers) != locked) return std::unexpected(most_relevant_error(answers));
      return Void{};
    }

    Result<Void> copy_name(const Loc& place, std::size_t source) override {
      const Inspection found = healer.look_at_name(call, place, locked);
      if (!found.seen[source] || (answered(found.seen) | without_object(found.answers)) != locked)
        return std::unexpected(most_relevant_error(found.answers));
      TRY_VOID(NameRepair(LockedName(healer, call, place, found, directory), healer)
                   .propagate_object(source, {}));
      return Void{};
    }

    void release() override { healer.unlock_all(lock, locked); }

    Healer& healer;
    Call& call;
    BrickLock lock;
    Inspection directory;
  };

  Result<std::unique_ptr<DirectoryLock>> lock(const InodePtr& directory,
                                              ChildSet holders) override {
    healer_.locks_.close(*directory, ChangeType::entry);
    auto held = std::make_unique<Lock>(healer_, call_, directory);
    if (!healer_.lock_all(held->lock, holders, false)) return healer_.group_.raise(Errno::notconn);
    held->locked = holders;
    held->directory = healer_.look(call_, Loc::of(directory), {}, holders);
    if (!held->directory.is_complete()) {
      held->release();
      return std::unexpected(most_relevant_error(held->directory.answers));
    }
    held->current = holders - accused(held->directory.witnesses, ChangeType::entry);
    held->current -=
        outranked_reverted(held->directory.seen, healer_.group_.arbiters(), ChangeType::entry);
    held->unfilled = self_accused(held->directory.witnesses, ChangeType::entry);
    held->lost_power = with_power_loss(held->directory.seen);
    held->is_in_doubt = are_names_in_doubt(held->directory.seen, healer_.group_.arbiters());
    return held;
  }

  bool is_locked_before(const Gfid& one, const Gfid& other) const override { return one < other; }

  bool is_quorum(ChildSet bricks) const override {
    return bricks == bricks_ || bricks.size() * 2 > healer_.group_.size();
  }

  Dict request() const override {
    Dict xdata;
    healer_.replicas_.request(xdata);
    return xdata;
  }

  Result<Remains> assess(const cluster::NameSurvey::Object& file) override {
    const Group& group = healer_.group_;
    Witnesses witnesses(group.size());
    for (const std::size_t child : file.holders)
      witnesses[child] = healer_.replicas_.read(**file.copies[child]).witness;
    const ChildSet stale = accused(witnesses, ChangeType::data);
    // The blame shows that clients have written to the file on the bricks that are absent now.
    const bool was_used = bricks_ != group.all() && stale.contains(bricks_ - file.holders);
    if ((file.holders - stale - group.arbiters()).empty())
      return was_used ? Remains::awaited : Remains::lost;
    return was_used || is_quorum(file.holders) ? Remains::whole : Remains::partial;
  }

  Healer& healer_;
};

Result<Void> Healer::recover_name(Call& call, const Loc& place, ChildSet present) {
  return Recovery(*this, call, present).recover_name(place);
}

Result<Void> Healer::recover_directory(Call& call, const InodePtr& directory, ChildSet present) {
  TRY_VOID(Recovery(*this, call, present).recover_directory(directory));
  return Void{};
}

/// The bricks become verified one after another. In between, a verified replica prevails over the
/// others, so a name that only these have would be removed. This therefore also heals the names
/// that the recovery leaves. A name that cannot be healed, as on a full disk, must not keep the
/// bricks unverified.
/// errors  as NameRecovery::recover_directory()
Result<Void> Healer::recover_and_merge_names(Call& call, const InodePtr& directory) {
  constexpr std::size_t batch_max = 16;
  TRY(const std::vector<std::string> names,
      Recovery(*this, call, group_.all()).recover_directory(directory));
  for (std::size_t done = 0; done < names.size(); done += batch_max) {
    if (this_fiber::stopping()) return group_.raise(Errno::canceled);
    const auto batch = std::span(names).subspan(done, std::min(batch_max, names.size() - done));
    if (heal_batch(call, directory, batch, group_.all(), {}) == Healed::healed)
      reached("replicate heal: a name is merged before the bricks are verified");
  }
  return Void{};
}

}  // namespace ashlar::replicate
