// Self-heal for dispersed volumes.
#pragma once

#include <functional>

#include "xlators/cluster/common/heal/anonymous_inodes.h"
#include "xlators/cluster/common/heal/heal_daemon.h"
#include "xlators/cluster/common/names/name_agreement.h"
#include "xlators/cluster/disperse/non-atomic/interrupted_removal.h"
#include "xlators/cluster/disperse/stripe_io.h"
#include "xlators/cluster/disperse/transaction/lock_policy.h"

namespace ashlar::disperse {

/// Brings stale bricks up to date. It needs at least one brick more than a file needs. Clients and
/// the self-heal daemon use it. See docs/internals/self-heal.md.
class Healer final : public HealWork {
 public:
  Healer(Group& group, GoodBricks& good_bricks, EagerLocks& locks, StripeIo& io,
         NameAgreement& name_agreement)
      : group_(group),
        good_bricks_(good_bricks),
        locks_(locks),
        io_(io),
        name_agreement_(name_agreement),
        anonymous_(group) {}

  /// Heals everything that the object needs.
  /// cost  1 round trip if it needs nothing. Suspends.
  /// errors  io: too few bricks are consistent · the bricks'
  Result<Healed> heal(const Call& caller, const InodePtr& inode);
  /// Creates, removes or replaces one name on the bricks where it is wrong. Suspends.
  Result<Healed> heal_name(const Call& caller, const InodePtr& parent, const std::string& entry);
  /// Makes a file that cannot be rolled back readable as it is, and heals it. Suspends.
  /// errors  inval: the file is readable · notconn: a brick is down · io: too few fragments exist
  Result<Void> accept_fragments(const InodePtr& inode);
  /// Returns "no-heal" or "heal" for heal info, and changes nothing.
  /// cost  1 round trip. Suspends.
  Result<std::string> describe_state(const Call& caller, const InodePtr& inode);

  // For the heal daemon.
  Policy heal_policy() const override;
  Result<HealEstimate> estimate(const Call& caller, const InodePtr& inode) override;
  Result<Healed> heal_object(const Call& call, const InodePtr& inode) override {
    return heal(call, inode);
  }
  Result<Void> restore_deleted(const Call& caller, const InodePtr& inode) override;
  Result<Healed> heal_entry_of(const Call& call, const InodePtr& directory,
                               const std::string& entry) override {
    return heal_name(call, directory, entry);
  }
  Result<Void> verify_object(const Call& caller, const InodePtr& inode) override;
  Result<Void> repair_range(const Call& caller, const InodePtr& inode, std::size_t child,
                            std::uint64_t offset, std::uint32_t bytes) override;
  Result<Void> confirm_range(const Call& caller, const InodePtr& inode, bitrot::Blocks blocks,
                             bool is_whole_file) override;
  Xattrop zeros(const InodePtr& inode) const override;
  Result<std::size_t> clean_up(Call& caller) override {
    Call call = own_call(caller);
    return anonymous_.clean(call);
  }

 private:
  /// The state of an object on all bricks that are up, read without a lock.
  struct Inspection {
    Answers<Lookup> answers;
    std::vector<EcXattrs> xattrs;
    ChildSet having, lacking;
    std::uint64_t dirty_max = 0;
    bool is_busy = false;            ///< A client holds its lock.
    bool differs_in_access = false;  ///< The bricks differ in owner, mode or times.
    ChildSet damaged;                ///< The fragment is short, or is marked as failed.
    ChildSet unreadable;             ///< A read of the fragment has failed.
    ChildSet alike;                  ///< The largest set of bricks with the same version and size.
    std::uint32_t type = 0;
  };
  /// The bricks that have a file's data, or a directory's entries.
  struct Content {
    ChildSet right;
    ChildSet filled = {};  ///< The part of `right` that this heal has just rebuilt.
  };
  struct DataPlan;
  struct RecreatedObject;
  struct DifferingNames;

  // healer.cc
  Call own_call(const Call& caller) const;
  Inspection inspect(Call& call, const InodePtr& inode);
  static ChildSet keeping_up(const Inspection& before, const Inspection& now);
  bool needs_heal(const Inspection& found) const;
  static bool was_healed(const HeldLock& held, const Inspection& found);
  Result<Healed> with_healer_lock(Call& call, const InodePtr& inode,
                                  const std::function<Result<Healed>()>& work);
  ChildSet with_data(const HeldLock& held) const;
  Answers<Lookup> ask_attributes(Call& call, const HeldLock& held);
  Result<Healed> finish(Call& call, HeldLock& held, const Answers<Lookup>& answers,
                        const Content& content);
  Result<Answers<Setattr>> repair_attributes(Call& call, const HeldLock& held,
                                             const Answers<Lookup>& answers, ChildSet filled);
  Result<ChildSet> raise_versions(Call& call, const HeldLock& held, ChildSet having,
                                  const Content& content);
  Result<Healed> heal_all(Call& call, const InodePtr& inode);
  Result<Healed> heal_attributes(Call& call, const InodePtr& inode);

  // small_file.cc
  struct Fragments;
  Result<std::optional<Healed>> heal_small_file(Call& call, const InodePtr& inode,
                                                const Inspection& found);
  Result<std::optional<Fragments>> look_at_fragments(Call& call, HeldLock& held);
  ChildSet fill(Call& call, const InodePtr& inode, const Fragments& there, ChildSet sinks);

  // data.cc
  std::uint64_t window() const;
  Result<Healed> heal_data(Call& caller, const InodePtr& inode);
  Result<Void> plan_data(Call& call, HeldLock& held, const FdPtr& fd, DataPlan& plan);
  Result<Void> rebuild_range(Call& call, HeldLock& held, const FdPtr& fd, DataPlan& plan,
                             std::uint64_t begin, std::uint64_t end);
  Result<Healed> finish_data(Call& call, HeldLock& held, const FdPtr& fd, DataPlan& plan);

  // directory.cc
  Result<Healed> heal_names(Call& call, const InodePtr& directory, const Inspection& found);
  Result<DifferingNames> differing_names(Call& call, const InodePtr& directory, ChildSet bricks);
  Result<bool> has_differing_names(Call& call, const InodePtr& directory, ChildSet bricks);
  Result<Healed> for_each(const DifferingNames& names,
                          const std::function<Result<Healed>(const std::string&)>& work);
  Result<std::optional<Healed>> heal_directory_locked(Call& call, const InodePtr& directory,
                                                      const Inspection& found, std::size_t most);

  // name.cc
  Result<std::optional<Healed>> heal_locked_name(Call& call, const HeldLock& held, const Loc& place,
                                                 bool may_recover);
  Result<Answers<Lookup>> look_at_name(Call& call, const HeldLock& held, const Loc& place);
  Result<Healed> propagate_name(Call& call, const HeldLock& held, const Loc& place,
                                const Answers<Lookup>& answers, std::size_t source);
  Result<Void> remove_name(Call& call, std::size_t child, const Loc& place, const Iatt& stat);
  Result<bool> drop_other_type(Call& call, std::size_t child, const Iatt& right);
  Result<Void> remove_without_gfid(Call& call, std::size_t child, const Loc& place,
                                   const Iatt& stat);
  Result<Void> make(Call& call, std::size_t child, const Loc& place, std::size_t source,
                    const Lookup::Reply& right, ChildSet having, bool is_parent_unfilled);

  // name_survey.cc
  NameState survey_name(const HeldLock& held, const Answers<Lookup>& answers,
                        bool may_recover) const;
  Result<Void> look_for_damage(const HeldLock& held, NameState& name);
  Result<NameDecision> decide(Call& call, const HeldLock& held, const Loc& place,
                              const Answers<Lookup>& answers, NameState& name);
  Result<NameDecision> decide_by_versions(Call& call, const HeldLock& held,
                                          const Answers<Lookup>& answers, NameState& name,
                                          Holders& holders);
  Holders find_holders(Call& call, const HeldLock& held, const InodePtr& object,
                       const Answers<Lookup>& answers, ChildSet same);
  Result<bool> is_new_in_trash(Call& call, ChildSet bricks, std::size_t source,
                               const Lookup::Reply& directory);

  // name_recovery.cc
  class Recovery;
  Result<Void> recover_name(Call& call, const Loc& place);
  Result<Void> recover_directory(Call& call, const InodePtr& directory, const Inspection& found);

  // verify.cc
  Result<Void> add_to_heal_index(Call& call, const InodePtr& inode, const Inspection& found);
  Result<Void> mark_differences(Call& call, HeldLock& held);
  Result<Void> verify_file(Call& call, const InodePtr& inode, ChildSet having);
  Result<Void> scrub(Call& call, const InodePtr& inode);
  Result<Void> scrub_range(Call& call, HeldLock& held, std::uint64_t offset, std::uint64_t bytes);
  Result<Void> correct_range(Call& call, HeldLock& held, std::uint64_t offset,
                             const Comparison& compared);
  Result<Void> rewrite(Call& call, const HeldLock& held, std::size_t child, std::uint64_t offset,
                       const IoBuf& data);
  Result<Void> clear_unreadable(Call& call, HeldLock& held, ChildSet repaired);

  // unconfirmed.cc
  Result<Void> confirm_locked(Call& call, HeldLock& held, bitrot::Blocks blocks);

  // recreated.cc
  Result<ChildSet> empty_copies(Call& call, const InodePtr& inode, const RecreatedObject& found);
  Result<Void> outvote(Call& call, const InodePtr& inode, ChildSet bricks, const Counters& old);
  Result<Void> adopt_recreated(Call& call, const InodePtr& inode, const Inspection& seen);
  bool align_old_copies(Call& call, const InodePtr& inode, const Inspection& seen);

  Group& group_;
  GoodBricks& good_bricks_;
  EagerLocks& locks_;
  StripeIo& io_;
  NameAgreement& name_agreement_;
  AnonymousInodes anonymous_;
};

}  // namespace ashlar::disperse
