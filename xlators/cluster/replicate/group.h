// The bricks of a replica set: changelog names, arbiter and quorum.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "xlators/cluster/common/child_group.h"
#include "xlators/cluster/replicate/changelog.h"
#include "xlators/cluster/replicate/lead_hold.h"
#include "xlators/cluster/replicate/options.h"
#include "xlators/cluster/replicate/quorum.h"
#include "xlators/cluster/replicate/thin_arbiter/thin_arbiter.h"

namespace ashlar::replicate {

/// The children of a replica set, with the settings that follow from the options.
class Group : public ChildGroup {
 public:
  Group(Xlator& self, const std::vector<Xlator*>& xlators);
  /// errors  inval, naming the option
  /// link  the connection to the thin arbiter that the options name; only the first call
  ///       uses it
  Result<Void> configure(const Options& options, Xlator* link);

  /// Null if the set has none.
  ThinArbiter* thin_arbiter() const { return thin_arbiter_.get(); }
  LeadHold& lead() { return lead_; }
  const LeadHold& lead() const { return lead_; }
  /// The thin arbiter or the lead; null if the set has neither.
  Voter* voter() const { return voter_; }
  /// As Quorum::is_met(), but first requests the vote if that is needed. Call it before and after
  /// the other child is blamed. Suspends only with a voter.
  bool seek_quorum(ChildSet children);
  /// Whether the only child that is up waits for its partner. Suspends as seek_quorum().
  bool is_waiting() { return voter_ == &lead_ && up().size() == 1 && !seek_quorum(up()); }
  /// As seek_quorum(), for a request that concerns only this object. See InodeState::sole_holder.
  bool seek_quorum(ChildSet children, Inode& object) {
    return is_sole_holder(children, object) || seek_quorum(children);
  }
  bool is_quorum(ChildSet children, Inode& object) const {
    return !children.empty() && (quorum_.is_met(children) || is_sole_holder(children, object));
  }
  bool is_sole_holder(ChildSet children, Inode& object) const;
  /// When the present connection to each child was made.
  std::array<Nanos, children_max> connected_at{};
  /// As seek_quorum(), but requests a vote only if the other child is down.
  bool is_enough_to_lock(ChildSet holders) {
    return holders == up() ? seek_quorum(holders) : quorum_.is_met(holders);
  }
  /// Whether seek_quorum() can be expected to return true. Does not suspend.
  bool may_get_quorum(ChildSet children) const;

  std::string_view anonymous_id() const override { return options_.volume_id; }
  bool keeps_anonymous_inodes() const override {
    return options_.use_anonymous_inode && !options_.volume_id.empty();
  }
  bool can_restore_from(ChildSet children) const override {
    return !(children - arbiters_).empty();
  }
  /// Call this when the children that have missed a sync are blamed. Until then heal can still
  /// choose one of them as its source, so each must go on reporting the changes that it has lost.
  void complete_sync(const Fd& fd);
  /// Reads from one child; fewer bytes than asked for mean the end of the file.
  /// cost  1 round trip, seldom more. Suspends. errors  the child's; io for a medium error
  Result<Read::Reply> read(std::size_t child, Call& call, const Read& op);
  /// The same, if `op` has the child's own fd.
  Result<Read::Reply> read_opened(std::size_t child, Call& call, const Read& op);

  /// The children that store no file data.
  /// An arbiter has no data, so it accepts any length.
  ChildSet quota_deciders() const override { return all() - arbiters_; }
  ChildSet arbiters() const { return arbiters_; }
  ChildSet local() const { return local_; }
  void set_local(std::size_t child) { local_.add(child); }
  const Quorum& quorum() const { return quorum_; }
  const CounterNames& names() const { return names_; }
  const Options& options() const { return options_; }

 private:
  void examine_answers(ChildSet working, ChildSet unusable, ChildSet lacking) override;
  void on_sync_without(ChildSet absent, const Fd& fd) override;

  ChildSet arbiters_, local_;
  Options options_;
  Quorum quorum_;
  CounterNames names_;
  std::unique_ptr<ThinArbiter> thin_arbiter_;
  LeadHold lead_{*this, names_};
  Voter* voter_ = nullptr;
};

}  // namespace ashlar::replicate
