#pragma once

#include "xlators/cluster/disperse/codec.h"
#include "xlators/cluster/disperse/options.h"
#include "xlators/cluster/group/child_group.h"

namespace ashlar::disperse {

using namespace cluster;

/// The children of a disperse group, and how a file lies on them: child i has fragment i. Of each
/// stripe of a file a fragment has one chunk. source  `spec/cluster.md` §4.1
class Group : public ChildGroup {
 public:
  Group(Xlator& self, const std::vector<Xlator*>& xlators) : ChildGroup(self, xlators) {}
  /// errors  inval, naming the option
  Result<Void> configure(const Options& options);

  /// The same for all volumes: a brick is in one of them.
  std::string_view anonymous_id() const override { return "5a1b8e0c-7d43-4c0a-9e26-d15be25e0001"; }
  const Options& options() const { return options_; }
  const Codec& codec() const { return codec_; }
  /// So many children have a file's data between them; always more than half.
  std::size_t needed() const { return codec_.width(); }
  bool is_enough(ChildSet children) const { return children.size() >= needed(); }
  /// For a version that no other way of changes is to arrive at.
  std::uint64_t random_step() const { return 1 + (lane().random() & 0xfffffff); }
  /// Enough for a change to count.
  bool is_quorum(ChildSet children) const {
    return children.size() >= std::max<std::size_t>(needed(), options_.quorum_count);
  }

  /// What failed answers say of the object. That it is not there counts only where so many lack it that
  /// it cannot be: others may be out of reach.
  template <class A>
  Error telling(const A& answers) const {
    return telling(telling_error(answers), without_object(answers));
  }
  /// A child that lacks the directory knows nothing of its names.
  Error telling(const Answers<Lookup>& answers) const {
    return telling(telling_absence(answers), without_object(answers));
  }
  Error telling(Error error, ChildSet lacking) const;

  std::uint64_t stripe_bytes() const { return codec_.stripe_bytes(); }
  std::uint64_t align_down(std::uint64_t offset) const { return offset - offset % stripe_bytes(); }
  std::uint64_t align_up(std::uint64_t offset) const {
    return align_down(offset + stripe_bytes() - 1);
  }
  /// Where a fragment has what the file has at `offset`, which is a stripe's.
  std::uint64_t in_fragment(std::uint64_t offset) const { return offset / codec_.width(); }
  /// The value of keys::config.
  std::string config() const;

  /// Bricks that were seen to do whole writes, and to change counters with a lock, since they came: a new file can be made
  /// there with what its first write needs.
  ChildSet whole_writers() const { return same_session(whole_writers_, writer_sessions_); }
  void note_whole_writers(ChildSet seen, const Sessions& sessions);

  /// `wanted` of `children`, which has as many: for the same inode mostly the same ones.
  ChildSet choose(ChildSet children, std::size_t wanted, const Gfid& gfid);
  std::size_t choose_one(ChildSet children, const Gfid& gfid) {
    return choose(children, 1, gfid).front();
  }
  /// Attributes of a fragment, made those of a file of this size.
  void show_size(Iatt& stat, std::uint64_t size) const;

 private:
  Options options_;
  Codec codec_{2};
  std::size_t turn_ = 0;  ///< For read-policy round-robin.
  ChildSet whole_writers_;
  Sessions writer_sessions_{};
};

}  // namespace ashlar::disperse
