// A brick does not report its time, but refuses a request whose locked_objects::not_before is in
// its future.
#include "xlators/protocol/s3/store/clocks.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <vector>

#include "protocol/s3/bucket_name.h"
#include "protocol/s3/locked_objects.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/model/names.h"
#include "xlators/protocol/s3/text/dates.h"

namespace ashlar::s3 {
namespace {

constexpr Nanos answer_wait = std::chrono::seconds(5);

std::vector<Xlator*> bricks_below(Xlator& top) {
  std::vector<Xlator*> bricks, pending{&top};
  while (!pending.empty()) {
    Xlator* xlator = pending.back();
    pending.pop_back();
    if (xlator->type() == "protocol/client") bricks.push_back(xlator);
    pending.insert(pending.end(), xlator->children().begin(), xlator->children().end());
  }
  return bricks;
}

/// Suspends.
Result<bool> accepts_time(Xlator& brick, std::int64_t time_s) {
  Stat op{.loc = Loc::of(brick.inodes().root())};
  op.xdata.set_int(locked_objects::not_before, time_s + locked_objects::clock_tolerance_s);
  const Result<Void> outcome = FileClient(brick, {.pid = pids::translator}).perform(std::move(op));
  if (!outcome && outcome.error() != Errno::perm) return std::unexpected(outcome.error());
  return outcome.has_value();
}

/// Suspends.
Result<bool> is_brick_ahead(Xlator& brick) {
  constexpr std::int64_t skew_max_s = 15 * 60;  // as between a signature and the gateway
  TRY(const bool is_later, accepts_time(brick, brick.lane().wall_time().sec + skew_max_s));
  if (!is_later) return false;
  TRY(const bool ignores_time, accepts_time(brick, end_of_9999_s));  // an earlier release does
  return !ignores_time;
}

}  // namespace

Result<Void> confirm_time(const Files& files, std::int64_t time_s) {
  Dict xdata;
  xdata.set_int(locked_objects::not_before, time_s);
  xdata.set_int(cluster::all_subvolumes_key, 1);  // any one of them may be on this node
  Result<Void> outcome = files.with_lock(
      files.inodes().root(), fmt::format("{}-{:x}", own_directory_name, files.lane().random()),
      [](const Files&) { return Void{}; }, xdata);
  if (outcome || outcome.error() != Errno::perm) return outcome;
  files.log().error("the clock of this node is ahead of that of a brick; set the clocks");
  return refuse(codes::access_denied,
                "The date has passed by the gateway's clock, but not by those of the bricks.");
}

Result<std::int64_t> last_change_on_bricks(const Files& files, const InodePtr& file) {
  const std::vector<Xlator*> bricks = bricks_below(files.gateway());
  std::vector<std::int64_t> times_s;
  std::size_t pending = bricks.size();
  Condition changed;
  Nursery questions;
  for (Xlator* brick : bricks)
    questions.spawn([&, brick] {
      // Most bricks do not have the file.
      const auto reply = FileClient(*brick, {.pid = pids::translator})
                             .send(Getxattr{.loc = Loc::of(file),
                                            .name_ = std::string(locked_objects::disk_ctime.text)});
      if (const auto time_s =
              reply ? reply->dict.get_int(locked_objects::disk_ctime) : std::nullopt)
        times_s.push_back(*time_s);
      --pending;
      changed.notify_all();
    });
  changed.wait_until([&] { return pending == 0; }, files.lane().now() + answer_wait);
  questions.close();
  if (times_s.empty())
    return fail(Errno::notconn, "s3", "no brick reports the age of the file; start its bricks");
  // A clock that was once ahead must not keep the file for ever.
  const std::int64_t latest_s = files.lane().wall_time().sec + locked_objects::clock_tolerance_s;
  std::erase_if(times_s, [&](std::int64_t time_s) { return time_s > latest_s; });
  std::ranges::sort(times_s);
  return times_s.empty() ? 0 : times_s[times_s.size() / 2];
}

Result<Void> SlowClockCheck::check() {
  Lane& lane = gateway_.lane();
  const std::int64_t wall_s = lane.wall_time().sec;
  if (lane.now() < valid_until_ && wall_s >= checked_wall_s_) return Void{};
  const Tally tally = ask_bricks();
  // The verdict of fewer nodes is not kept, because the others may be about to connect.
  if (tally.has_agreeing_majority()) {
    valid_until_ = lane.now() + std::chrono::minutes(1);
    checked_wall_s_ = wall_s;
  }
  if (tally.ahead == 0 || 2 * tally.ahead < tally.answered) return Void{};
  return refuse(codes::service_unavailable,
                "The clock of this gateway's node is more than 15 minutes behind those of other "
                "nodes, so objects could expire early. Have the clocks of the nodes set; "
                "'gluster health' on a server compares them.");
}

/// Does not wait for a silent brick once a majority of the nodes agrees. Suspends.
SlowClockCheck::Tally SlowClockCheck::ask_bricks() const {
  std::set<std::string> nodes, answered, ahead;
  const auto tally = [&] { return Tally{nodes.size(), answered.size(), ahead.size()}; };
  std::size_t pending = 0;
  Condition changed;
  Nursery questions;
  for (Xlator* brick : bricks_below(gateway_)) {
    const auto known = hosts_.find(brick->name());
    const std::string host = known == hosts_.end() ? brick->name() : known->second;
    nodes.insert(host);
    ++pending;
    questions.spawn([&, brick, host] {
      const Result<bool> is_ahead = is_brick_ahead(*brick);  // an unreachable brick has no vote
      if (is_ahead) answered.insert(host);
      if (is_ahead.value_or(false)) ahead.insert(host);
      --pending;
      changed.notify_all();
    });
  }
  changed.wait_until([&] { return pending == 0 || tally().has_agreeing_majority(); },
                     gateway_.lane().now() + answer_wait);
  questions.close();
  return tally();
}

}  // namespace ashlar::s3
