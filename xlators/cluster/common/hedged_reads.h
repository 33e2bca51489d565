// Hedged reads: a read that a child answers late is sent to another good child as well.
// See docs/internals/quality-of-service.md.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "core/statedump.h"
#include "core/sync.h"
#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// Each request to a child runs on a fiber of the translator's nursery, so that the caller can
/// leave it behind. Such a request owns its call, and only that child's fd. Its data is used only
/// if it arrives while the caller still waits, and thus still holds its locks.
class HedgedReads {
 public:
  struct Hooks {
    /// Reads from one child; `op` has the child's own fd. Suspends.
    std::function<Result<Read::Reply>(std::size_t child, Call& call, const Read& op)> read;
    /// The child cannot read the file, and the caller may not learn of it. Suspends.
    std::function<void(std::size_t child, const Call& call, const InodePtr& file)> report_damage;
  };
  /// The children for one read.
  struct Plan {
    ChildSet first;   ///< These are asked at once, and as many answers are needed.
    ChildSet spares;  ///< These can stand in for them.
    /// The children that are good at the moment. Must not suspend.
    std::function<ChildSet()> good_now;
  };

  HedgedReads(ChildGroup& group, Nursery& nursery, Hooks hooks);
  ~HedgedReads();
  HedgedReads(const HedgedReads&) = delete;
  HedgedReads& operator=(const HedgedReads&) = delete;

  void set_enabled(bool is_enabled);
  /// The children that are not slow if there are `needed` of them, and otherwise all.
  ChildSet prefer_fast(ChildSet children, std::size_t needed) const {
    return (children - slow_).size() >= needed ? children - slow_ : children;
  }
  /// As prefer_fast(), for a lookup that returns a file's content. Now and then a slow child stays
  /// among the children, so that its recovery is noticed.
  ChildSet prefer_fast_for_content(ChildSet children, std::size_t needed);
  /// Sends a lookup to one child. If the reply has content, its latency counts like that of a read.
  /// rivals  the children that can supply content. Suspends.
  Result<Lookup::Reply> look_up(std::size_t child, Call& call, Lookup op, ChildSet rivals);
  /// Whether the read is to be hedged. If not, the caller sends it by itself.
  bool applies(const Call& call, const Read& op, const Plan& plan) const;
  /// For a plan with one first child: the first reply, or else that child's error. Suspends.
  Result<Read::Reply> read_one(const Call& call, const Read& op, const Plan& plan);
  /// Returns when enough children have succeeded, or all first ones have answered. Suspends.
  Answers<Read> read_several(const Call& call, const Read& op, const Plan& plan);
  /// Records how long a read from this one child took, hedged or not.
  void record_latency(std::size_t child, Nanos latency);
  void dump(StateDump& out) const;

 private:
  static constexpr Nanos delay_min = std::chrono::milliseconds(10);
  /// Each request earns one credit, so hedges add at most 5%, after a burst of 32.
  static constexpr std::size_t hedge_cost = 20, credits_max = 32 * hedge_cost;

  struct Race;
  struct ChildState {
    std::uint32_t running = 0;  ///< Requests, including those that were left behind.
    /// In a row: reads that a hedge has won or, while the child is slow, timely answers.
    std::uint32_t streak = 0;
    std::uint32_t from_memory = 0;   ///< Reads in a row that did not wait for anything.
    std::uint32_t slow_seconds = 0;  ///< Seconds with reads since it became slow.
    Nanos probe_after{0};
    std::uint32_t lookups_avoided = 0;  ///< Since it last had the chance to get one.
    bool is_content_late = false;       ///< In its last lookup with content.
  };

  Race& run(const Call& call, const Read& op, const Plan& plan);
  Race& new_race();
  void release(Race& race);
  bool ask(Race& race, std::size_t child, const Read& op);
  void request(Race& race, std::size_t child);
  void record_answer(const Race& race, std::size_t child, Nanos latency);
  void record_usual(std::uint32_t bytes, Nanos latency);
  void record_probe(std::size_t child, bool is_timely);
  void probe(Race& race, const Read& op, const Plan& plan);
  void hedge(Race& race, const Read& op, const Plan& plan);
  bool is_behind_another(const Race& race) const;
  void record_loss(std::size_t child);
  bool is_limited(const Call& call);
  void wake_when_due();
  Nanos& usual_latency(std::uint32_t bytes);

  ChildGroup& group_;
  Nursery& nursery_;
  const Hooks hooks_;
  bool is_enabled_ = false, has_timer_ = false;
  std::array<ChildState, children_max> children_;
  ChildSet slow_;
  /// By the magnitude of the size: an estimate of the 95th percentile, at least delay_min / 2.
  std::array<Nanos, 8> latencies_;
  /// By uid. A read that a limit of `volume qos` delays says nothing about the brick.
  std::map<std::uint32_t, Nanos> limited_until_;
  std::size_t credits_ = credits_max;
  std::uint64_t hedges_ = 0, probes_ = 0;
  std::vector<std::unique_ptr<Race>> races_;
  std::vector<Race*> free_races_;
  std::size_t callers_ = 0;
  Condition caller_came_;
};

}  // namespace ashlar::cluster
