// The scrubber of a brick: it switches checksums on and off, and schedules the passes that compute
// missing checksums and verify the others. See docs/internals/checksums.md.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "core/dict.h"
#include "core/storage/files.h"
#include "core/sync.h"
#include "protocol/qos/pacer.h"
#include "xlators/storage/posix/checksums/scrub_pass.h"
#include "xlators/storage/posix/options.h"

namespace ashlar::posix {

/// On the lane.
class Scrubber {
 public:
  /// Syncs a file, and records a failure as a failed write-back. Suspends.
  using SyncFile = std::function<void(const Gfid&)>;

  Scrubber(Lane& lane, Checksums& checksums, qos::Pacer pacer, SyncFile sync_file)
      : lane_(lane),
        checksums_(checksums),
        pacer_(std::move(pacer)),
        sync_file_(std::move(sync_file)) {}

  /// Reads the saved state and starts the fiber. Suspends.
  void start(const Options& options);
  /// Does not suspend; the fiber applies the options.
  void configure(const Options& options);
  /// Ends the fiber and saves the state. Suspends.
  void stop();

  /// Suspends.
  /// errors  busy: a scrub is running · inval: checksums are off
  Result<Void> start_scrub();
  /// Computes the checksums that files lack, before it goes on with a scrub.
  void start_renewal();
  /// Call this after work that may have changed the damage list. It saves the list if it has new
  /// suspect blocks, and decides whether these are corrupt. It also saves the list if blocks have
  /// left it. Suspends only in these cases.
  void settle_damage();
  /// See bitrot::scrub_key.
  std::uint64_t last_scrub() const { return last_scrub_; }
  /// The reply to bitrot::Request::status.
  Dict status() const;

 private:
  struct State {
    ScrubProgress renewal, scrub;
    std::int64_t due_from_s = 0;  ///< The next scrub is due one period after this time.
    std::int64_t last_end_s = 0, last_duration_s = 0;
  };

  void run();
  void follow_option();
  void work(ScrubPass& pass, ScrubProgress& progress);
  void finish(const ScrubProgress& progress);
  void wait(Nanos deadline);
  void load();
  void save(SyncPolicy policy = SyncPolicy::none);

  Lane& lane_;
  Checksums& checksums_;
  qos::Pacer pacer_;
  const SyncFile sync_file_;
  bool is_wanted_ = false, is_paused_ = false;
  int idle_factor_ = 0;  ///< The scrubber sleeps this many times as long as it works.
  std::int64_t period_s_ = 0;
  State state_;
  std::uint64_t last_scrub_ = 0;
  ScrubPass renewal_{checksums_, false}, scrub_{checksums_, true};
  bool is_renewal_wanted_ = false, is_woken_ = false;
  Nanos owed_sleep_{0}, saved_at_{0};
  std::string saved_;
  bool is_saved_durably_ = false;
  Mutex saving_;
  Condition woken_;
  Nursery nursery_;
};

}  // namespace ashlar::posix
