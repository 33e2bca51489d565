// The bricks of a replica set: changelog names, arbiter and quorum.
#pragma once

#include <string>
#include <vector>

#include "xlators/cluster/common/child_group.h"
#include "xlators/cluster/replicate/changelog.h"
#include "xlators/cluster/replicate/options.h"
#include "xlators/cluster/replicate/quorum.h"

namespace ashlar::replicate {

/// The children of a replica set, with the settings that follow from the options.
class Group : public ChildGroup {
 public:
  Group(Xlator& self, const std::vector<Xlator*>& xlators);
  /// errors  inval, naming the option
  Result<Void> configure(const Options& options);

  std::string_view anonymous_id() const override { return options_.volume_id; }
  bool keeps_anonymous_inodes() const override {
    return options_.use_anonymous_inode && !options_.volume_id.empty();
  }
  bool can_restore_from(ChildSet children) const override {
    return !(children - arbiters_).empty();
  }
  MissedChanges* missed_changes(Inode& inode) const override;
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
  ChildSet arbiters_, local_;
  Options options_;
  Quorum quorum_;
  CounterNames names_;
};

}  // namespace ashlar::replicate
