// Capture: one attempt to copy the running brick, from glusterd's first request to the synced copy
// or the failure. See protocol/snapshot.h and docs/internals/snapshots.md.
#pragma once

#include <fcntl.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/fops.h"
#include "protocol/disperse/write_ranges.h"
#include "protocol/fops/effects.h"
#include "protocol/snapshot.h"
#include "xlators/storage/posix/snapshots/copier.h"
#include "xlators/storage/posix/snapshots/recent_changes.h"

namespace ashlar::posix {

/// On the lane.
class Capture {
 public:
  /// `changes` is the gate that every changing fop passes.
  Capture(const Brick& brick, const Settings& settings, BrickCopy::Request request, Gate& changes,
          Copier::Cache cache, const Log& log);

  const std::string& directory() const { return copy_.directory(); }
  /// True until the capture has succeeded or failed.
  bool is_running() const;
  /// True while changes must call preserve().
  bool is_preserving() const { return state_ == capture::states::copying && !is_crawled_; }
  /// True until the copy is finished or removed.
  bool holds_space() const { return holds_space_; }
  /// False if an ENOSPC has another cause, such as the room for an object's xattrs. Blocks.
  bool is_short_of_space() const { return !copy_.check_space(); }
  Dict status() const;

  /// The requests of glusterd. All but watch() and resume() suspend. An error fails the capture.
  Result<Void> prepare();
  Result<Void> watch();
  Result<Void> pause();
  Result<Void> catch_up(std::string_view ids);
  Result<Void> resume();
  /// Returns when nothing is added to the copy any more.
  void abort();
  void add_marks(const Dict& request);

  /// Enforces the time limits, runs the crawl, and finishes or removes the copy. Call it on a fiber
  /// of its own after prepare(), whether that has succeeded or not.
  void run();
  /// Fails the capture, and returns when its space is free. Suspends.
  void yield_space();

  /// The id of a change that is about to pass the gate, or an empty string if it needs none.
  template <class F>
  std::string id_of(const Call& call, const F& op) const {
    const bool is_early = state_ == capture::states::prepared || state_ == capture::states::paused;
    return is_early && recent_.is_watching() ? short_id(RecentChanges::describe(call, op)) : "";
  }
  /// Whether that change may pass although changes are paused.
  bool is_owed(const std::string& id) const { return recent_.owed.contains(id); }
  /// Call this when it has passed.
  void record_change(const std::string& id);

  /// Copies what the fop is about to change. An error fails the capture, and never the fop. A
  /// request that names an object must have its inode. Suspends.
  template <class F>
  void preserve(const F& op) {
    if (!is_preserving()) return;
    const Gate::Pass pass(preserving_);
    if (const Result<Void> copied = copy_before(op); !copied) fail_with(copied.error());
  }
  void record_removal(const Gfid& gfid) {
    if (is_preserving()) copier_.record_removal(gfid);
  }
  /// See Copier::moves().
  Gate& moves() { return copier_.moves(); }

 private:
  template <class F>
  Result<Void> copy_before(const F& op);
  static std::string short_id(const std::optional<std::string>& description);
  Result<Void> copy_name_before(const Loc& loc);
  Result<Void> expect(std::string_view state, std::string_view request);
  void enter(std::string_view state);
  void fail_with(const Error& error);
  Result<Void> outcome() const;
  Result<Void> copy();
  void keep_writing_back();

  const Brick& brick_;
  const Log& log_;
  Gate& changes_;
  BrickCopy copy_;
  Copier copier_;
  Gate preserving_;
  RecentChanges recent_;
  std::string_view state_ = capture::states::prepared;
  Error error_;
  Nanos deadline_ = never;
  bool is_drained_ = false, is_crawled_ = false, is_writing_ = true, holds_space_ = true;
  std::uint64_t files_estimate_ = 0, still_owed_ = 0;
  Condition changed_;
};

template <class F>
Result<Void> Capture::copy_before(const F& op) {
  const Effects effects = effects_of(op);
  if constexpr (std::same_as<F, Link>) TRY_VOID(copier_.preserve(op.from.gfid()));
  if (effects.removed) TRY_VOID(copy_name_before(*effects.removed));
  if (effects.added) TRY_VOID(copy_name_before(*effects.added));
  if constexpr (NewEntry<F> || std::same_as<F, Put>) {
    const std::optional<Gfid> created = op.xdata.get_gfid(keys::gfid_req);
    return created && !created->is_null() ? copier_.preserve_absence(*created) : Void{};
  } else if constexpr (std::same_as<F, Write>) {
    if (!op.fd) return Void{};
    for (const write_ranges::Range& range : write_ranges::of(op))
      TRY_VOID(copier_.preserve(op.fd->gfid(), range.offset, range.size));
    return Void{};
  } else {
    if (!effects.object) return Void{};
    const Gfid gfid = effects.object->gfid();
    if (effects.rolls_back) return copier_.preserve(gfid, 0, Copier::to_end);
    // A brick's fallocate overwrites nothing.
    if (!effects.data || std::same_as<F, Fallocate>) return copier_.preserve(gfid);
    return copier_.preserve(gfid, effects.data->begin, effects.data->end - effects.data->begin);
  }
}

}  // namespace ashlar::posix
