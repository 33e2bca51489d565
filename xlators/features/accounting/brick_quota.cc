// Loads and saves a brick's quota state, schedules counts, and answers glusterd.
#include "xlators/features/accounting/brick_quota.h"

#include <chrono>
#include <utility>

#include "protocol/quota_keys.h"

namespace ashlar::quota {
namespace {

constexpr Nanos maintenance_interval = std::chrono::seconds(5);
constexpr Nanos count_retry_interval = std::chrono::seconds(30);
/// Long enough for the count of a small brick, so that a command after `enable` sees exact figures.
constexpr Nanos count_wait = std::chrono::seconds(3);

}  // namespace

std::unique_ptr<BrickQuota> BrickQuota::start(Xlator& owner, const Options& options) {
  const Log log("quota");
  const StateFile file(options.directory);
  Result<SavedState> saved = offload([&] { return file.read(); });
  if (!saved && saved.error() != Errno::noent)
    log.warning("the saved usage is unusable, so the brick is counted: {}",
                describe(saved.error()));
  if (!saved || saved->quota_version != options.quota_version) saved = SavedState{};
  auto quota = std::make_unique<BrickQuota>(owner, options, *std::move(saved));
  quota->tracker_.find_saved_count();
  // The exact state must be gone before the first change, or a crash would bring it back.
  if (quota->tracker_.is_exact()) {
    const SavedState estimate = quota->estimate();
    if (const Result<Void> gone =
            offload([&] { return file.write(estimate) ? Result<Void>() : file.remove(); });
        !gone)
      log.error("{}; run 'gluster volume quota VOLUME recount' after the brick's next crash",
                describe(gone.error()));
  }
  quota->nursery_.spawn([self = quota.get()] { self->count_when_requested(); });
  quota->nursery_.spawn([self = quota.get()] { self->maintain(); });
  return quota;
}

BrickQuota::BrickQuota(Xlator& owner, const Options& options, SavedState saved)
    : owner_(owner),
      options_(options),
      version_(options.quota_version),
      file_(options.directory),
      tracker_(owner, options.directory, std::move(saved.ledger), saved.is_exact),
      enforcer_(tracker_.ledger()),
      wants_count_(!saved.is_exact) {
  enforcer_.update(std::move(saved.limits), std::move(saved.elsewhere), "");
}

void BrickQuota::stop_and_save() {
  nursery_.close();
  SavedState state = estimate();
  const bool has_repairs = has_new_repairs();
  if (has_repairs) tracker_.discard_saved_count();
  state.is_exact = !wants_count_ && !has_repairs && tracker_.unreadable() == 0 &&
                   !tracker_.has_unrecorded_names();
  if (state.is_exact) state.ledger = tracker_.release_ledger();
  if (const Result<Void> saved = offload([&] { return file_.write(state); }); !saved)
    log_.warning("the brick will be counted at its next start: {}", describe(saved.error()));
}

void BrickQuota::stop_and_discard() {
  nursery_.close();
  // A leftover is harmless, because the next `enable` has another quota-version.
  if (const Result<Void> removed = offload([&] { return file_.remove(); }); !removed)
    log_.warning("{}", describe(removed.error()));
}

// --- Requests of glusterd -----------------------------------------------------------------------

Result<Dict> BrickQuota::control(const Dict& request) {
  const std::string_view name = request.get_text(quota_keys::request).value_or("");
  if (name == "report") return report(request);
  if (name == "update")
    TRY_VOID(update(request));
  else if (name == "amend")
    TRY_VOID(amend(request));
  else if (name == "recount")
    request_count();
  else
    return fail(Errno::inval, "quota", "unknown request \"" + std::string(name) + '"');
  return Dict{};
}

Result<Dict> BrickQuota::report(const Dict& request) {
  TRY(UsageTable table, decode_usage(request.get_text(quota_keys::accounts).value_or("")));
  const auto is_idle = [this] { return !wants_count_ && !is_counting_; };
  if (request.contains(quota_keys::wait))
    changed_.wait_until(is_idle, owner_.lane().now() + count_wait);
  const std::optional<std::string_view> since = request.get_text(quota_keys::since);
  const bool is_repeated = since && !request.contains(quota_keys::accounts);
  Dict reply;
  if (is_repeated && (report_id_.empty() || *since != report_id_)) return reply;
  for (auto& [account, usage] : is_repeated ? reported_ : table) {
    const Usage current = max(tracker_.ledger().usage(account), {});
    if (is_repeated && current != usage) table.emplace_hint(table.end(), account, current);
    usage = current;
  }
  if (since) {
    if (!is_repeated) reported_ = table;
    // An id that depends only on the content stays unambiguous across restarts.
    if (!is_repeated || !table.empty())
      report_id_ = std::to_string(std::hash<std::string>()(encode(reported_)));
    reply.set_text(quota_keys::report_id, report_id_);
  }
  reply.set_text(quota_keys::usage, encode(table));
  reply.set_text(quota_keys::state, !tracker_.is_exact() ? "counting"
                                    : is_idle()          ? "exact"
                                                         : "recounting");
  reply.set_text(quota_keys::unreadable, std::to_string(tracker_.unreadable()));
  if (const std::optional<Tracker::Progress> progress = tracker_.count_progress()) {
    reply.set_text(count_permille, std::to_string(progress->permille));
    reply.set_text(count_seconds_left, std::to_string(progress->seconds_left));
  }
  reply.set_text(quota_keys::refusals, std::to_string(enforcer_.refusals()));
  reply.set_text(quota_keys::digest, digest_);
  return reply;
}

Result<Void> BrickQuota::update(const Dict& request) {
  const auto field = [&](KeyName name) { return request.get_text(name).value_or(""); };
  TRY(LimitTable limits, decode_limits(field(quota_keys::limits)));
  TRY(UsageTable elsewhere, decode_usage(field(quota_keys::elsewhere)));
  const std::int64_t revision = request.get_int(quota_keys::revision).value_or(0);
  if (revision < revision_) return Void{};
  revision_ = revision;
  digest_ = field(quota_keys::digest);
  if (limits != enforcer_.limits()) {
    has_new_limits_ = true;
    changed_.notify_all();
  }
  enforcer_.update(std::move(limits), std::move(elsewhere),
                   std::string(field(quota_keys::missing)));
  return Void{};
}

Result<Void> BrickQuota::amend(const Dict& request) {
  TRY(const LimitTable limits, decode_limits(request.get_text(quota_keys::limits).value_or("")));
  TRY(const UsageTable elsewhere,
      decode_usage(request.get_text(quota_keys::elsewhere).value_or("")));
  const std::int64_t revision = request.get_int(quota_keys::revision).value_or(0);
  if (revision <= revision_) return Void{};
  if (revision != revision_ + 1)
    return fail(Errno::stale, "quota", "the brick lacks the previous revision of the limits");
  revision_ = revision;
  digest_.clear();
  for (const auto& [account, of_account] : limits)
    enforcer_.amend(account, of_account, usage_in(elsewhere, account));
  has_new_limits_ = true;
  changed_.notify_all();
  return Void{};
}

// --- Background work ----------------------------------------------------------------------------

void BrickQuota::request_count() {
  tracker_.discard_saved_count();
  wants_count_ = true;
  changed_.notify_all();
}

void BrickQuota::count_when_requested() {
  while (changed_.wait_until([this] { return wants_count_; }) == Wake::signaled) {
    log_.info("counting the usage of {}", options_.directory);
    wants_count_ = false;
    is_counting_ = true;
    const Result<Void> counted = tracker_.count(version_, wants_count_);
    is_counting_ = false;
    wants_count_ = wants_count_ || !counted;
    changed_.notify_all();
    if (this_fiber::stopping()) return;
    if (counted) {
      log_.info("counted {} objects",
                tracker_.ledger().usage(Account::directory(Gfid::root())).objects());
      continue;
    }
    log_.error("the count of the usage failed, and will be repeated: {}",
               describe(counted.error()));
    if (this_fiber::sleep_for(count_retry_interval) == Wake::canceled) return;
  }
}

void BrickQuota::maintain() {
  while (!this_fiber::stopping()) {
    changed_.wait_until([this] { return has_new_limits_; },
                        owner_.lane().now() + maintenance_interval);
    if (this_fiber::stopping()) return;
    has_new_limits_ = false;
    if (has_new_repairs()) request_count();
    tracker_.update_allocations();
    save_estimate();
    warn_of_soft_limits();
  }
}

/// Whether storage/posix has added or removed gfid handles by itself since the last call.
bool BrickQuota::has_new_repairs() {
  Call call;
  Ipc op{.op = quota_keys::repairs_ipc};
  const Result<Ipc::Reply> reply = owner_.next(call, op);
  const std::int64_t repairs = reply ? reply->xdata.get_int(quota_keys::repairs).value_or(0) : 0;
  return std::exchange(repairs_, repairs) != repairs;
}

SavedState BrickQuota::estimate() const {
  SavedState state{
      .quota_version = version_, .limits = enforcer_.limits(), .elsewhere = enforcer_.elsewhere()};
  for (const auto& [account, limits] : state.limits)
    state.ledger.set_usage(account, tracker_.ledger().usage(account));
  return state;
}

void BrickQuota::save_estimate() {
  const SavedState state = estimate();
  std::string tables =
      encode(state.limits) + encode(state.elsewhere) + encode(state.ledger.all_usage());
  if (tables == saved_tables_) return;
  if (const Result<Void> saved = offload([&] { return file_.write(state); }, Priority::low); !saved)
    return log_.warning("cannot save the limits and their usage: {}", describe(saved.error()));
  saved_tables_ = std::move(tables);
}

void BrickQuota::warn_of_soft_limits() {
  const Nanos now = owner_.lane().now();
  std::erase_if(warned_at_, [&](const auto& warned) {
    return now - warned.second >= std::chrono::seconds(options_.alert_time.count);
  });
  for (const Account& account : enforcer_.over_soft_limit()) {
    if (!warned_at_.emplace(account, now).second) continue;
    std::string label = account.text();
    if (account.kind == Account::Kind::directory) {
      Call call;
      Getxattr op{.loc = Loc::of(owner_.inodes().intern(account.gfid)),
                  .name_ = "glusterfs.gfidtopath"};
      if (const Result<Getxattr::Reply> reply = owner_.next(call, op))
        label = reply->dict.get_text(op.name_).value_or(account.text());
    }
    const Usage used = enforcer_.total(account);
    log_.warning("Usage crossed soft limit: {} bytes and {} objects used by {}", used.bytes,
                 used.objects(), label);
  }
}

}  // namespace ashlar::quota
