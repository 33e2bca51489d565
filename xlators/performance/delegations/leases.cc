// Renews leases, receives recalls and returns delegations.
#include "leases.h"

#include <algorithm>
#include <utility>

#include "core/graph.h"
#include "protocol/keys.h"

namespace ashlar::delegation {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// Allows for clocks that run at different rates, and for the time that an answer takes.
constexpr Nanos client_lease_time = lease_time - milliseconds(200);
/// A brick that does not answer must not hold up fops that do not need it.
constexpr Nanos renewal_wait = milliseconds(250);
constexpr Nanos acquire_timeout = seconds(30);
constexpr std::size_t returned_max = 1024;

}  // namespace

Leases::Leases(Xlator& self, Nursery& nursery, Hooks hooks)
    : lane_(self.lane()), nursery_(nursery), hooks_(std::move(hooks)) {
  for (std::size_t child = 1; child < self.children().size(); ++child)
    bricks_.push_back({.xlator = self.children()[child]});
}

Result<Void> Leases::set_spare_bricks(const std::string& option) {
  std::vector<std::string_view> names;
  names.reserve(bricks_.size());
  for (const Brick& brick : bricks_) names.emplace_back(brick.xlator->name());
  TRY(BrickSets sets, BrickSets::parse(option, names));
  if (sets == sets_) return Void{};
  sets_ = std::move(sets);
  count_bricks();
  for (Brick& brick : bricks_) expire(brick);  // the next RENEW tells each brick what to report
  hooks_.lost();
  return Void{};
}

void Leases::count_bricks() {
  has_enough_bricks_ = sets_.are_enough([&](std::size_t brick) { return bricks_[brick].is_up; });
}

void Leases::find_earliest_end() {
  valid_until_ = has_enough_bricks_ && !has_ended_ ? never : Nanos::min();
  for (const Brick& brick : bricks_)
    if (brick.is_up) valid_until_ = std::min(valid_until_, brick.valid_until);
}

bool Leases::are_possible() const {
  const Nanos now = lane_.now();
  return !has_ended_ && has_enough_bricks_ && std::ranges::all_of(bricks_, [&](const Brick& brick) {
    return !brick.is_up || brick.retry_at <= now;
  });
}

/// The lane's clock stands still while the host is suspended, but the time of day does not.
void Leases::check_clock() {
  const FileTime wall = lane_.wall_time();
  const Nanos offset = seconds(wall.sec) + Nanos(wall.nsec) - lane_.now();
  if (offset - std::exchange(wall_offset_, offset) > milliseconds(100))
    for (Brick& brick : bricks_) expire(brick);
}

void Leases::refresh() {
  check_clock();
  if (valid_until_ <= lane_.now() + lease_time / 2 && are_possible()) keep_alive();
}

void Leases::keep_alive() {
  const Nanos now = lane_.now();
  for (Brick& brick : bricks_)
    if (brick.valid_until <= now + lease_time / 2 && brick.retry_at <= now && !brick.is_renewing)
      start_renewal(brick);
}

bool Leases::use() {
  refresh();
  while (!are_running()) {
    Nanos deadline = never;
    for (const Brick& brick : bricks_)
      if (brick.is_renewing) deadline = std::min(deadline, brick.sent_at + renewal_wait);
    if (deadline == never || deadline <= lane_.now() || !are_possible()) return false;
    if (renewed_.wait(deadline) == Wake::canceled) return false;
  }
  return true;
}

void Leases::expire(Brick& brick) {
  ++brick.generation;
  brick.valid_until = valid_until_ = Nanos::min();
}

void Leases::start_renewal(Brick& brick) {
  brick.must_renew = true;
  if (!brick.is_up || has_ended_ || std::exchange(brick.is_renewing, true)) return;
  brick.sent_at = lane_.now();
  nursery_.spawn([this, &brick] {
    while (brick.is_up && !has_ended_ && std::exchange(brick.must_renew, false)) renew(brick);
    brick.is_renewing = false;
    renewed_.notify_all();
  });
}

/// The recalls in the reply take effect before the new lease does.
void Leases::renew(Brick& brick) {
  const std::uint64_t generation = brick.generation;
  const bool has_asked = std::exchange(brick.has_asked, false);
  const std::vector<Id> returned = std::exchange(brick.returned, {});
  const Nanos sent_at = brick.sent_at = lane_.now();
  Call call{.deadline = sent_at + 2 * lease_time};
  Ipc request{.op = renew_op};
  if (sets_.has_spare(static_cast<std::size_t>(&brick - bricks_.data())))
    request.xdata.set_int(wants_reports_key, 1);
  if (!returned.empty()) request.xdata.set_bytes(ids_key, encode_ids(returned));
  const Result<Ipc::Reply> reply = brick.xlator->fop(call, request);
  if (!reply || !reply->xdata.contains(granted_key)) {
    brick.returned.insert(brick.returned.end(), returned.begin(), returned.end());
    const bool is_unsupported = reply || reply.error() == Errno::opnotsupp;
    if (generation == brick.generation)
      brick.retry_at = is_unsupported ? never : lane_.now() + seconds(1);
    return;
  }
  brick.holder = reply->xdata.get_int(generation::holder_key);
  const std::vector<Id> recalled = ids_in(reply->xdata);
  brick.has_recalls = !recalled.empty();
  for (const Id id : recalled)
    if (!claims_.contains(id) && !hooks_.recalled(id, has_asked || brick.has_asked))
      brick.returned.push_back(id);
  brick.must_renew |= brick.has_recalls && !brick.returned.empty();
  if (generation != brick.generation) return;
  brick.valid_until = sent_at + client_lease_time;
  find_earliest_end();
  renewed_.notify_all();
}

void Leases::record_request(Id id) {
  for (Brick& brick : bricks_)
    if (brick.is_up) brick.last_id = std::max(brick.last_id, id);
}

bool Leases::acquire(const Lease& request) {
  if (!have_all_bricks()) return false;
  record_request(static_cast<Id>(request.xdata.get_int(id_key).value_or(0)));
  const std::vector<bool> grants = parallel(bricks_, [&](const Brick& brick) {
    Call call{.deadline = lane_.now() + acquire_timeout};
    Lease copy = request;
    const Result<Lease::Reply> reply = brick.xlator->fop(call, copy);
    return reply && reply->xdata.contains(granted_key);
  });
  return std::ranges::count(grants, false) == 0;
}

bool Leases::acquire_attached(Id id, const std::function<void()>& send) {
  const auto decisions = decisions_.try_emplace(id).first;
  record_request(id);
  send();
  bool is_granted = has_enough_bricks_ && !decisions->second.is_refused;
  for (std::size_t brick = 0; brick < bricks_.size(); ++brick)
    is_granted &= !bricks_[brick].is_up || decisions->second.granted.contains(brick);
  decisions_.erase(decisions);
  return is_granted;
}

bool Leases::is_refused(Id id) const {
  const auto found = decisions_.find(id);
  return found != decisions_.end() && found->second.is_refused;
}

void Leases::record_decision(std::size_t brick, const Dict& decision) {
  const auto granted = decision.get_int(attached::granted_id_key);
  const auto id = granted ? granted : decision.get_int(attached::refused_id_key);
  const auto found = id ? decisions_.find(static_cast<Id>(*id)) : decisions_.end();
  if (found == decisions_.end()) return;
  if (granted)
    found->second.granted.insert(brick);
  else
    found->second.is_refused = true;
}

Result<Void> Leases::with_claim(const Gfid& object, const std::function<Result<Void>()>& work) {
  const Id id = ++last_claim_;
  claims_.insert(id);
  const std::vector<Result<Void>> grants =
      parallel(bricks_, [&](const Brick& brick) -> Result<Void> {
        if (!brick.is_up) return Void{};
        Call call{.deadline = lane_.now() + acquire_timeout, .locks_since = lane_.now()};
        Lease request{.loc = Loc::of(brick.xlator->inodes().root())};
        request.xdata.set_uint(id_key, id);
        request.xdata.set_int(write_key, 1);
        request.xdata.set_gfid(claim_key, object);
        request.xdata.set_uint(limit_key, 0);  // a brick of an earlier release then grants nothing
        const Result<Lease::Reply> reply = brick.xlator->fop(call, request);
        if (reply || !brick.is_up) return Void{};
        return fail(Errno::notconn, brick.xlator->name(),
                    "cannot keep other clients from the object: " + describe(reply.error()));
      });
  const auto refusal = std::ranges::find_if(grants, [](const auto& grant) { return !grant; });
  Result<Void> outcome = refusal == grants.end() ? work() : *refusal;
  claims_.erase(id);
  for (Brick& brick : bricks_) brick.has_recalls = true;  // so that it is returned at once
  give_back(id);
  return outcome;
}

void Leases::give_back(Id id) {
  for (Brick& brick : bricks_) {
    if (!brick.is_up && id > brick.last_id) continue;
    brick.returned.push_back(id);
    if (brick.has_recalls || brick.returned.size() >= returned_max) start_renewal(brick);
  }
}

void Leases::share_with(Graph& next) {
  // If a request fails, the next graph waits until that brick revokes the delegations.
  parallel(bricks_, [&](const Brick& brick) {
    Xlator* const same = next.find(brick.xlator->name());
    if (same == nullptr || !brick.holder) return true;
    Call call{.deadline = lane_.now() + lease_time};
    Ipc request{.op = renew_op};
    request.xdata.set_int(generation::holder_key, *brick.holder);
    return same->fop(call, request).has_value();
  });
}

void Leases::end() {
  has_ended_ = true;
  valid_until_ = Nanos::min();
  const Nanos deadline = lane_.now() + seconds(1);
  renewed_.wait_until([&] { return std::ranges::none_of(bricks_, &Brick::is_renewing); }, deadline);
  // If a request fails, the lease runs out instead.
  parallel(bricks_, [&](const Brick& brick) {
    if (!brick.is_up || brick.retry_at == never || brick.sent_at + lease_time < lane_.now())
      return true;
    Call call{.deadline = deadline};
    Ipc request{.op = renew_op};
    request.xdata.set_int(last_key, 1);
    return brick.xlator->fop(call, request).has_value();
  });
}

void Leases::notify(const Xlator& from, const Event& event) {
  const auto brick = std::ranges::find(bricks_, &from, &Brick::xlator);
  if (brick == bricks_.end()) return;
  const bool is_up = std::holds_alternative<ChildUp>(event);
  if (const auto* reported = std::get_if<CacheInvalidation>(&event)) {
    record_decision(static_cast<std::size_t>(brick - bricks_.begin()), reported->xdata);
  } else if (const auto* recall = std::get_if<RecallLease>(&event)) {
    if (recall->lease_type != renew_op) return;
    // A recall for this client's own change does not wait, so the cache stops answering now.
    expire(*brick);
    brick->has_asked = true;
    start_renewal(*brick);
  } else if (is_up || std::holds_alternative<ChildDown>(event) ||
             std::holds_alternative<ChildConnecting>(event)) {
    if (!is_up && !brick->is_up) return;  // an attempt to connect has failed
    expire(*brick);
    brick->is_up = is_up;
    count_bricks();
    find_earliest_end();
    brick->retry_at = Nanos::min();
    hooks_.lost();
    // A recall may have been lost with the connection, and the brick sends it only once.
    if (brick->has_recalls || brick->last_id != 0) start_renewal(*brick);
    renewed_.notify_all();
  }
}

}  // namespace ashlar::delegation
