// The bricks of a disperse set: geometry, quorum and capabilities.
#pragma once

#include "protocol/recovery/requests.h"
#include "xlators/cluster/common/child_group.h"
#include "xlators/cluster/common/recovery/ranking.h"
#include "xlators/cluster/disperse/coding/codec.h"
#include "xlators/cluster/disperse/ec_xattrs.h"
#include "xlators/cluster/disperse/options.h"

namespace ashlar::disperse {

using namespace cluster;

/// The children of a disperse set, and the geometry of its files. Child i holds fragment i, which
/// has one chunk of each stripe. See docs/internals/erasure-coding.md.
class Group : public ChildGroup {
 public:
  Group(Xlator& self, const std::vector<Xlator*>& xlators) : ChildGroup(self, xlators) {}
  /// errors  inval, naming the option
  Result<Void> configure(const Options& options);

  /// The id is the same for all volumes, since a brick belongs to only one.
  std::string_view anonymous_id() const override { return "5a1b8e0c-7d43-4c0a-9e26-d15be25e0001"; }
  bool can_restore_from(ChildSet children) const override { return is_enough(children); }
  ChildSet quota_deciders() const override { return all(); }
  const Options& options() const { return options_; }
  const Codec& codec() const { return codec_; }
  /// The number of fragments that restore a file; always more than half of the children.
  std::size_t needed() const { return codec_.width(); }
  bool is_enough(ChildSet children) const { return children.size() >= needed(); }
  /// The number of bricks among which at least one has a good fragment.
  std::size_t enough_to_agree() const { return size() - needed() + 1; }
  /// A random version increment, so that two different histories do not reach the same version.
  std::uint64_t random_step() const { return 1 + (lane().random() & 0xfffffff); }
  /// Whether a change on these children can be acknowledged.
  bool is_quorum(ChildSet children) const {
    return children.size() >= std::max<std::size_t>(needed(), options_.quorum_count);
  }

  /// The error to return for failed answers. ENOENT and ESTALE are returned only if so many bricks
  /// lack the object that it cannot exist; otherwise it may be on bricks that are unreachable.
  template <class A>
  Error relevant_error(const A& answers) const {
    return relevant_error(most_relevant_error(answers), without_object(answers));
  }
  /// The same for a lookup, see lookup_error().
  Error relevant_error(const Answers<Lookup>& answers) const {
    return relevant_error(lookup_error(answers), without_object(answers));
  }
  Error relevant_error(Error error, ChildSet lacking) const;
  /// Whether one of `lacking` has carried out the removal of a file that `having` still have. A
  /// clean fragment shows that every brick had the whole file, and that no client has changed it
  /// since. `xattrs` is indexed by child.
  bool is_being_removed(ChildSet lacking, ChildSet having,
                        const std::vector<EcXattrs>& xattrs) const;
  /// Repeats `attempt` a few times while too few bricks have its object and too few lack it. With a
  /// brick down, that is how an object looks while another client is removing it. Suspends.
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
  /// The fragment offset that corresponds to the stripe-aligned file offset `offset`.
  std::uint64_t in_fragment(std::uint64_t offset) const { return offset / codec_.width(); }
  /// The length of each fragment of a file of this size.
  std::uint64_t fragment_bytes(std::uint64_t size) const { return in_fragment(align_up(size)); }
  /// The value of keys::config.
  std::string config() const;

  /// The bricks that have shown support for atomic writes and compound locks on their current
  /// connection. On these, a CREATE can include the lock and the pre-op for the first write.
  ChildSet atomic_writers() const { return same_session(atomic_writers_, writer_sessions_); }
  void record_atomic_writers(ChildSet seen, const Sessions& sessions);
  /// The bricks that have announced write_ranges::supported on their current connection.
  ChildSet range_writers() const { return same_session(range_writers_, range_sessions_); }
  void record_range_writer(std::size_t child, const Sessions& sessions) {
    range_writers_.add(child);
    range_sessions_[child] = sessions[child];
  }

  /// The ranks of the bricks, according to their last answers.
  const Ranking& ranking() const { return ranking_; }
  /// Bricks that may have lost recent changes.
  ChildSet unverified() const { return ranking_.unverified(); }
  /// Those of unverified() that have gone back in time, and may lack synced changes too.
  ChildSet reverted() const { return ranking_.reverted(); }
  /// Updates the ranking from the answers to requests that had recovery_keys::request().
  template <class A>
  void record_unverified(const A& answers) {
    for (const std::size_t child : succeeded(answers) | failed(answers)) {
      const BrickState state = BrickState::read(xdata_of(*answers[child]));
      // An error may have arisen before the brick has looked at the request.
      if (state == states_[child] || (!*answers[child] && state.is_verified())) continue;
      states_[child] = state;
      ranking_ = Ranking(states_);
    }
  }
  /// The best ranks among `children` that are enough to restore a file, or else all of them.
  ChildSet prefer_verified(ChildSet children) const { return ranking_.best(children, needed()); }
  /// As prefer_verified(), for names and attributes, which one brick can provide.
  ChildSet most_trusted(ChildSet children) const { return ranking_.best(children); }
  /// The reverted ones of `members` if they are needed for a quorum, and others know better.
  ChildSet needed_although_reverted(ChildSet members) const {
    return (prefer_verified(members) & reverted()) - most_trusted(members);
  }

  /// Chooses `wanted` of `children`. Prefers verified bricks; unless read-policy is round-robin,
  /// the choice is stable for one gfid.
  ChildSet choose(ChildSet children, std::size_t wanted, const Gfid& gfid);
  std::size_t choose_one(ChildSet children, const Gfid& gfid) {
    return choose(children, 1, gfid).front();
  }
  /// Converts a fragment's attributes to those of a file of this size.
  void show_size(Iatt& stat, std::uint64_t size) const;

 private:
  Options options_;
  Codec codec_{2};
  std::size_t turn_ = 0;  ///< For read-policy round-robin.
  std::vector<BrickState> states_ = std::vector<BrickState>(size());
  Ranking ranking_;
  ChildSet atomic_writers_;
  Sessions writer_sessions_{};
  ChildSet range_writers_;
  Sessions range_sessions_{};
};

}  // namespace ashlar::disperse
