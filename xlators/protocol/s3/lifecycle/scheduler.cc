// Scans the buckets, runs their passes, and records the complete ones in an xattr.
#include "xlators/protocol/s3/lifecycle/scheduler.h"

#include <unistd.h>

#include "core/text/units.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/lifecycle/pass.h"
#include "xlators/protocol/s3/store/settings_file.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

/// A bucket with enabled rules, and its last complete pass.
struct RuledBucket {
  Bucket bucket;
  InodePtr own_directory;
  std::int64_t last_pass_s = 0;  ///< When it began.
  std::string last_rules;        ///< The digest of the rules that it applied.

  std::string rules_digest() const {
    return to_hex(digest_of(Algorithm::md5, bucket.settings().lifecycle->xml));
  }
  /// A pass with a future date has been recorded by a wrong clock, and does not count.
  bool needs_pass(RuleDay day) const {
    const std::int64_t period_s = day.shortened_s != 0 ? 1 : units::day_s;
    return last_pass_s / period_s != bucket.files().lane().wall_time().sec / period_s ||
           last_rules != rules_digest();
  }
};

/// Returns nothing if the bucket is gone or has no enabled rule, or if the volume is read-only.
Result<std::optional<RuledBucket>> find_ruled_bucket(const Files& own, const std::string& name) {
  const Result<Bucket> found = Bucket::find(own, name);
  if (!found && code_of(found.error()) == codes::no_such_bucket) return std::nullopt;
  if (!found) return std::unexpected(found.error());
  TRY(Bucket bucket, load_settings(*found));
  if (!bucket.settings().lifecycle || bucket.settings().lifecycle->rules.empty())
    return std::nullopt;
  const Result<Void> writable =
      own.perform(Access{.loc = Loc::of(bucket.node().inode), .mask = W_OK});
  if (!writable && writable.error() == Errno::rofs) return std::nullopt;
  if (!writable) return std::unexpected(writable.error());
  TRY(const std::optional<Node> directory,
      own.find(bucket.node().inode, own_directory_name, {xattrs::lifecycle_pass}));
  if (!directory) return std::nullopt;
  const Fields record =
      Fields::parse_query(directory->xattrs.get_bytes(xattrs::lifecycle_pass).value_or(""))
          .value_or(Fields{});
  return RuledBucket{std::move(bucket), directory->inode,
                     parse_signed(record.get("began")).value_or(0),
                     std::string(record.get("rules"))};
}

}  // namespace

void LifecycleScheduler::start() {
  fibers_.spawn([this] { keep_scanning(); });
}

void LifecycleScheduler::stop() {
  is_stopping_ = true;
  fibers_.close();
}

void LifecycleScheduler::set_day(RuleDay day) {
  day_ = day;
  changed_.notify_all();
}

void LifecycleScheduler::add_to(GatewayStatus& status) const {
  status.lifecycle_deletions = deletions_;
  status.late_buckets = late_buckets_;
}

/// Returns when the fiber is canceled.
void LifecycleScheduler::keep_scanning() {
  Lane& lane = shared_.gateway.lane();
  // The first scan comes early, in case the gateway never runs for a whole hour.
  Nanos next_scan = lane.now() + std::chrono::minutes(1);
  while (this_fiber::sleep_for(std::chrono::seconds(1)) != Wake::canceled &&
         changed_.wait_until([this] { return day_.shortened_s != 0; }, next_scan) !=
             Wake::canceled) {
    if (const Result<Void> scanned = scan(); !scanned && !is_stopping_)
      shared_.log.warning("cannot look for lifecycle rules in all buckets: {}",
                          describe(scanned.error()));
    next_scan = lane.now() + std::chrono::hours(1);
  }
}

Result<Void> LifecycleScheduler::scan() {
  constexpr std::size_t late_bytes_max = 300;
  TRY(const std::vector<std::string> names, bucket_names(shared_.files_of(nullptr)));
  Result<Void> outcome = Void{};
  std::string late;
  for (const std::string& name : names) {
    const Result<bool> is_late = examine(name);
    if (!is_late) outcome = std::unexpected(is_late.error());
    if (is_late.value_or(false) && late.size() < late_bytes_max)
      late.append(late.empty() ? "" : ", ").append(name);
  }
  late_buckets_ = std::move(late);
  return outcome;
}

Result<bool> LifecycleScheduler::examine(const std::string& name) {
  const Files own = shared_.files_of(nullptr).housekeeping();
  TRY(const std::optional<RuledBucket> ruled, find_ruled_bucket(own, name));
  if (!ruled) return false;
  if (ruled->needs_pass(day_)) schedule(name, false);
  const std::int64_t since_s =
      std::max(ruled->last_pass_s, ruled->bucket.settings().lifecycle_since_s);
  return since_s < own.lane().wall_time().sec - 3 * units::day_s;
}

void LifecycleScheduler::schedule(const std::string& name, bool is_requested) {
  if (is_stopping_) return;
  const auto [job, is_new] = jobs_.try_emplace(name);
  job->second.is_requested |= is_requested;
  changed_.notify_all();
  if (is_new) fibers_.spawn([this, name] { run_job(name); });
}

void LifecycleScheduler::run_job(const std::string& name) {
  Job& job = jobs_.at(name);
  while (changed_.wait_until([&] { return job.is_requested || !has_daily_pass_; }) ==
         Wake::signaled) {
    const bool is_requested = std::exchange(job.is_requested, false);
    if (!is_requested) has_daily_pass_ = true;
    const Result<Void> outcome = run_pass(name, is_requested);
    if (!is_requested) has_daily_pass_ = false;
    changed_.notify_all();
    if (!outcome && !is_stopping_ && code_of(outcome.error()) != codes::no_such_bucket)
      shared_.log.warning("the lifecycle pass of the bucket {} is incomplete: {}", name,
                          describe(outcome.error()));
    if (!job.is_requested || is_stopping_) break;
  }
  jobs_.erase(name);
}

// The pass lock only saves work, because each deletion has the lock of its key. The pass therefore
// goes on if a connection, and the lock with it, is lost.
Result<Void> LifecycleScheduler::run_pass(const std::string& name, bool is_requested) {
  const Files own = shared_.files_of(nullptr).housekeeping();
  bool is_locked = false;
  const auto run = [&](const Files&) -> Result<Void> {
    is_locked = true;
    TRY(const std::optional<RuledBucket> ruled, find_ruled_bucket(own, name));
    if (!ruled || (!is_requested && !ruled->needs_pass(day_))) return Void{};
    TRY_VOID(shared_.clock.check());  // a delete marker dates the version below it
    Fields record;
    record.add("began", std::to_string(own.lane().wall_time().sec));
    record.add("rules", ruled->rules_digest());
    const Bucket& bucket = ruled->bucket;
    TRY_VOID(apply_lifecycle(bucket.seen_by(shared_.files_of_owner(bucket).in_background()),
                             shared_.directories, day_, deletions_));
    return own.replace_xattr(ruled->own_directory, xattrs::lifecycle_pass, record.to_record());
  };
  TRY(const Bucket bucket, Bucket::find(own, name));
  Result<Void> outcome = own.with_lock(bucket.node().inode, own_directory_name, run, {},
                                       is_requested ? EntrylkCmd::lock : EntrylkCmd::lock_nb);
  if (!is_locked && outcome.error() == Errno::again) return Void{};  // another gateway runs it
  return outcome;
}

}  // namespace ashlar::s3
