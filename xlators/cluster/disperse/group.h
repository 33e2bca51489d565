#pragma once

#include "protocol/disperse_keys.h"
#include "protocol/recovery_keys.h"
#include "xlators/cluster/common/child_group.h"
#include "xlators/cluster/disperse/codec.h"
#include "xlators/cluster/disperse/options.h"

namespace ashlar::disperse {

using namespace cluster;

/// The brick's file system has failed or is full.
inline bool is_disk_error(Errno code) {
  return code == Errno::io || code == Errno::nospc || code == Errno::dquot || code == Errno::rofs;
}
template <class A>
ChildSet with_disk_error(const A& answers) {
  ChildSet children;
  for (const std::size_t child : failed(answers))
    if (is_disk_error(answers[child]->error().code)) children.add(child);
  return children;
}

/// The children of a disperse group, and how a file lies on them: child i has fragment i. Of each
/// stripe of a file a fragment has one chunk. source  `spec/cluster.md` §4.1
class Group : public ChildGroup {
 public:
  Group(Xlator& self, const std::vector<Xlator*>& xlators) : ChildGroup(self, xlators) {}
  /// errors  inval, naming the option
  Result<Void> configure(const Options& options);

  /// The same for all volumes: a brick is in one of them.
  std::string_view anonymous_id() const override { return "5a1b8e0c-7d43-4c0a-9e26-d15be25e0001"; }
  bool can_restore_from(ChildSet children) const override { return is_enough(children); }
  ChildSet* missed_changes(Inode& inode) const override;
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
  /// Repeats `attempt` a few times while too few bricks have its object and too few lack it. With a brick
  /// down, that is how an object looks while another client is removing it. Suspends.
  template <class Attempt>
  auto retry_while_undecided(Attempt attempt) const {
    constexpr std::chrono::milliseconds pause_max(256);
    for (std::chrono::milliseconds pause(1);; pause *= 4) {
      auto outcome = attempt();
      if (outcome || !outcome.error().xdata.erase(disperse_keys::undecided_key) ||
          pause > pause_max)
        return outcome;
      this_fiber::sleep_for(pause);
    }
  }

  /// Logs the failures that come from the bricks' disks, which the caller may never see.
  template <class A>
  void log_disk_errors(std::string_view what, const Gfid& gfid, const A& answers) const {
    for (const std::size_t child : with_disk_error(answers))
      log().warning("<gfid:{}>: {} failed on {}: {}", gfid.text(), what,
                    (*this)[child].xlator->name(), describe(answers[child]->error()));
  }

  std::uint64_t stripe_bytes() const { return codec_.stripe_bytes(); }
  std::uint64_t align_down(std::uint64_t offset) const { return offset - offset % stripe_bytes(); }
  std::uint64_t align_up(std::uint64_t offset) const {
    return align_down(offset + stripe_bytes() - 1);
  }
  /// Where a fragment has what the file has at `offset`, which is a stripe's.
  std::uint64_t in_fragment(std::uint64_t offset) const { return offset / codec_.width(); }
  /// How long each fragment of a file of this size is.
  std::uint64_t fragment_bytes(std::uint64_t size) const { return in_fragment(align_up(size)); }
  /// The value of keys::config.
  std::string config() const;

  /// Bricks that were seen to do whole writes, and to change counters with a lock, since they came: a new file can be made
  /// there with what its first write needs.
  ChildSet whole_writers() const { return same_session(whole_writers_, writer_sessions_); }
  void note_whole_writers(ChildSet seen, const Sessions& sessions);

  /// Bricks that may have lost recent changes, according to their last answers.
  ChildSet unverified() const { return unverified_; }
  /// Reads that from the answers to requests that had recovery_keys::request().
  template <class A>
  void note_unverified(const A& answers) {
    for (const std::size_t child : succeeded(answers)) unverified_.remove(child);
    for (const std::size_t child : succeeded(answers) | failed(answers))
      if (recovery_keys::unverified_in(xdata_of(*answers[child]))) unverified_.add(child);
  }
  /// The verified ones of `children` if these are enough, else all of them.
  ChildSet prefer_verified(ChildSet children) const {
    return is_enough(children - unverified_) ? children - unverified_ : children;
  }

  /// `wanted` of `children`, which has as many: for the same inode mostly the same ones, and verified
  /// bricks before others.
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
  ChildSet whole_writers_, unverified_;
  Sessions writer_sessions_{};
};

}  // namespace ashlar::disperse
