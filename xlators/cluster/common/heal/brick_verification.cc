// Compares the recently changed objects of a group after a brick stopped uncleanly.
#include "xlators/cluster/common/heal/brick_verification.h"

#include "core/runtime/reached.h"
#include "protocol/brick/deleted_survey.h"
#include "protocol/brick/handle_walk.h"
#include "protocol/recovery/requests.h"
#include "xlators/cluster/common/heal/anonymous_inodes.h"

namespace ashlar::cluster {
namespace {

/// The bricks store the progress after this time, and after this many positions.
constexpr Nanos progress_interval = std::chrono::seconds(60);
constexpr std::uint32_t progress_positions = HandleWalk::positions / 32;
/// So many failures have a common cause, and an attempt ends.
constexpr std::size_t failed_comparisons_max = 10'000;

}  // namespace

Result<ChildSet> BrickVerification::find_unverified() {
  generation_ = group_.generation();
  asked_at_ = group_.lane().now();
  const auto answers =
      group_.wind_all(group_.up(), call_,
                      Getxattr{.loc = Loc::of(group_.inodes().root()),
                               .name_ = std::string(recovery_keys::unverified_since.text)});
  // GlusterFS's bricks take the name for an xattr of an unknown namespace.
  for (const std::size_t child : failed(answers))
    if (const Error& error = answers[child]->error();
        error != Errno::nodata && error != Errno::opnotsupp)
      return std::unexpected(error);
  const auto earlier_tokens = std::exchange(tokens_, {});
  unverified_ = {};
  since_s_ = std::numeric_limits<std::int64_t>::max();
  age_s_ = 0;
  std::int64_t stored = HandleWalk::positions - 1;
  for (const std::size_t child : succeeded(answers)) {
    const Dict& state = (*answers[child])->dict;
    const std::optional<std::int64_t> since_s = recovery_keys::unverified_in(state);
    if (!since_s) continue;
    unverified_.add(child);
    tokens_[child] = state.get_int(recovery_keys::token).value_or(0);
    since_s_ = std::min(since_s_, *since_s);
    age_s_ = std::max(age_s_, state.get_int(recovery_keys::age).value_or(0));
    stored =
        std::clamp<std::int64_t>(state.get_int(recovery_keys::compared).value_or(0), 0, stored);
  }
  if (tokens_ != earlier_tokens) {
    position_ = static_cast<std::uint32_t>(stored);
    failed_.clear();
    compared_ = 0;
  }
  return unverified_;
}

/// The reply does not matter: a brick that has missed the request keeps more entries, or scans.
void BrickVerification::trim_recent_changes() {
  Ipc trim{.op = recovery_keys::trim_recent_ipc};
  trim.xdata.set_int(recovery_keys::daemon_time, group_.lane().wall_time().sec);
  (void)group_.wind_all(group_.up(), call_, trim);
}

Result<std::size_t> BrickVerification::run() {
  TRY_VOID(check_undisturbed());
  if (position_ > 0) reached("heal daemon: a comparison of bricks is resumed");
  // A brick that has just replaced another one may have no handle for the root yet.
  std::set<Gfid> first = failed_;
  first.insert(Gfid::root());
  TRY_VOID(compare(first, call_));
  std::vector<Listing> listings(group_.size(), Listing{.gfids = {}, .end = position_});
  const Nanos began_at = group_.lane().now();
  const std::uint32_t began = position_;
  Nanos stored_at = began_at;
  std::uint32_t stored = position_;
  while (position_ < HandleWalk::positions && failed_.size() < failed_comparisons_max) {
    TRY_VOID(compare_next(listings));
    const Nanos now = group_.lane().now();
    if (position_ == HandleWalk::positions ||
        (now - stored_at < progress_interval && position_ - stored < progress_positions))
      continue;
    const auto elapsed = std::chrono::ceil<std::chrono::seconds>(now - began_at);
    TRY_VOID(store_progress(elapsed.count() * (HandleWalk::positions - position_) /
                            (position_ - began)));
    stored_at = now;
    stored = position_;
  }
  // These come last, so that no file escapes by losing its name during the comparison.
  TRY(const auto survey, deleted_files::survey_once(group_.xlator().children(), call_));
  std::set<Gfid> deleted;
  for (const auto& [gfid, file] : survey)
    if (file.holders.size() > 1 || file.matters()) deleted.insert(gfid);
  TRY_VOID(compare(deleted, deleted_files::reaching(call_)));
  if (!failed_.empty())
    return group_.raise(Errno::again,
                        fmt::format("{} objects could not be compared", failed_.size()));
  // The records that replace the unverified state must survive the next power loss.
  TRY_VOID(send_command(group_.all(), recovery_keys::checkpoint));
  TRY_VOID(check_undisturbed());
  TRY_VOID(send_command(unverified_, recovery_keys::verified));
  return compared_;
}

Result<Void> BrickVerification::check_undisturbed() const {
  if (this_fiber::stopping()) return group_.raise(Errno::canceled);
  if (group_.up() != group_.all() || group_.generation() != generation_)
    return group_.raise(Errno::notconn, "all bricks must be up during the comparison");
  return Void{};
}

Result<Void> BrickVerification::list_more(std::size_t child, Listing& listing) {
  const auto elapsed = std::chrono::ceil<std::chrono::seconds>(group_.lane().now() - asked_at_);
  Getxattr op{.loc = Loc::of(group_.inodes().root()),
              .name_ = std::string(recovery_keys::changed_objects.text)};
  op.xdata.set_int(recovery_keys::since, since_s_);
  op.xdata.set_int(recovery_keys::age, age_s_ + elapsed.count());
  op.xdata.set_int(recovery_keys::cursor, listing.end);
  TRY(const Getxattr::Reply page, group_.wind(child, call_, op));
  const std::int64_t end = page.dict.get_int(recovery_keys::cursor).value_or(HandleWalk::positions);
  if (end <= listing.end || end > HandleWalk::positions)
    return group_.raise(Errno::io, "a brick has listed its changes with an invalid cursor");
  listing.gfids =
      recovery_keys::unpack_gfids(page.dict.get_bytes(recovery_keys::changed_objects).value_or(""));
  listing.end = static_cast<std::uint32_t>(end);
  return Void{};
}

/// Compares the objects up to the position that all children have listed. An unverified brick has
/// then also evicted their suspect pages from its cache.
Result<Void> BrickVerification::compare_next(std::vector<Listing>& listings) {
  std::vector<std::size_t> due;
  for (const std::size_t child : group_.all())
    if (listings[child].end == position_) due.push_back(child);
  for (const Result<Void>& listed :
       parallel(due, [&](std::size_t child) { return list_more(child, listings[child]); }))
    TRY_VOID(listed);
  const std::uint32_t end = std::ranges::min_element(listings, {}, &Listing::end)->end;
  std::set<Gfid> gfids;
  for (Listing& listing : listings)
    std::erase_if(listing.gfids, [&](const Gfid& gfid) {
      if (HandleWalk::position_of(gfid) >= end) return false;
      if (!gfid.is_root()) gfids.insert(gfid);
      return true;
    });
  TRY_VOID(compare(gfids, call_));
  position_ = end;
  return Void{};
}

/// Updates `failed_`. After an error, some of the objects may not have been tried.
Result<Void> BrickVerification::compare(const std::set<Gfid>& gfids, const Call& call) {
  // The content of this directory differs between the bricks by design.
  const std::optional<Gfid> anonymous = anonymous_directory_gfid(group_);
  Semaphore slots(std::max<std::size_t>(work_.heal_policy().threads, 1));
  Nursery fibers;
  for (const Gfid& gfid : gfids) {
    if (gfid.is_null() || gfid == anonymous) continue;
    if (!check_undisturbed() || slots.acquire() == Wake::canceled) break;
    fibers.spawn([&] {
      const InodePtr inode = gfid.is_root() ? group_.inodes().root() : group_.inodes().intern(gfid);
      if (const Result<Void> verified = work_.verify_object(call, inode); verified) {
        failed_.erase(gfid);
        ++compared_;
      } else {
        failed_.insert(gfid);
        group_.log().warning("cannot compare <gfid:{}> between the bricks: {}", gfid.text(),
                             describe(verified.error()));
      }
      slots.release();
    });
  }
  fibers.join();
  return check_undisturbed();
}

Result<Void> BrickVerification::send_command(ChildSet children, KeyName command, const Dict& more) {
  const auto answers = group_.ask_all<Setxattr>(children, [&](std::size_t child) {
    Setxattr op{.loc = Loc::of(group_.inodes().root()), .dict = more};
    op.dict.set_int(command, tokens_[child]);
    return group_.wind(child, call_, op);
  });
  if (succeeded(answers) != children) return std::unexpected(most_relevant_error(answers));
  return Void{};
}

/// Only this process knows the objects that have failed, so the next one must begin before them.
Result<Void> BrickVerification::store_progress(std::int64_t seconds_left) {
  TRY_VOID(send_command(group_.all(), recovery_keys::checkpoint));
  TRY_VOID(check_undisturbed());
  Dict progress;
  progress.set_int(
      recovery_keys::compared,
      failed_.empty() ? position_ : std::min(position_, HandleWalk::position_of(*failed_.begin())));
  progress.set_int(recovery_keys::seconds_left, seconds_left);
  return send_command(unverified_, recovery_keys::checkpoint, progress);
}

}  // namespace ashlar::cluster
