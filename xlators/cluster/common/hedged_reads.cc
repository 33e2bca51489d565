// Runs the requests of hedged reads, and decides when to hedge and which children are slow.
#include "xlators/cluster/common/hedged_reads.h"

#include <algorithm>
#include <bit>
#include <optional>
#include <utility>

#include "core/keys.h"
#include "core/reports/report.h"
#include "protocol/qos/peer.h"

namespace ashlar::cluster {
namespace {

constexpr std::uint32_t streak_to_change = 3;
constexpr Nanos probe_interval = std::chrono::seconds(1);
/// One short stall makes a child slow. The operator is told only if it does not recover.
constexpr std::uint32_t slow_seconds_to_report = 6;
constexpr Nanos limit_memory = std::chrono::seconds(10);
/// A short-circuit read from the page cache is so short that a second fiber would slow it down.
constexpr Nanos memory_latency_max = std::chrono::microseconds(10);
constexpr std::uint32_t memory_reads_min = 16;

}  // namespace

/// One read and its requests. Races are reused, so a read allocates nothing here.
struct HedgedReads::Race {
  Call call;
  Read op;                      ///< Without an fd.
  const Inode* file = nullptr;  ///< Is only compared.
  std::vector<FdPtr> fds;
  Answers<Read> answers;
  ChildSet first, asked;
  ChildSet awaited;  ///< Asked, and not answered yet. Nobody waits for a probe.
  ChildSet hedged, replied;
  Nanos delay{0};
  Nanos due = never;  ///< When to hedge.
  bool has_caller = false;
  std::uint32_t users = 0;  ///< The caller and the running requests.
  Condition changed;

  /// Whether this read, which still has its caller, continues the other one on the same children.
  bool follows(const Race& other) const {
    return has_caller && file == other.file && first == other.first && other.op.size > 0 &&
           op.offset == other.op.offset + other.op.size;
  }
  bool is_won() const { return replied.size() >= first.size(); }
  bool is_decided() const { return is_won() || awaited.empty(); }
};

HedgedReads::HedgedReads(ChildGroup& group, Nursery& nursery, Hooks hooks)
    : group_(group), nursery_(nursery), hooks_(std::move(hooks)) {
  latencies_.fill(delay_min / 2);
}

HedgedReads::~HedgedReads() = default;

void HedgedReads::set_enabled(bool is_enabled) {
  is_enabled_ = is_enabled;
  if (!is_enabled) slow_ = {};
}

bool HedgedReads::applies(const Call& call, const Read& op, const Plan& plan) const {
  if (!is_enabled_ || qos::is_background(call) || plan.spares.empty() || !op.fd) return false;
  if (slow_.empty() && children_[plan.first.front()].from_memory >= memory_reads_min) return false;
  for (const std::size_t child : plan.first)
    if (!group_.opened_fd(child, op.fd)) return false;
  return true;
}

void HedgedReads::record_latency(std::size_t child, Nanos latency) {
  std::uint32_t& count = children_[child].from_memory;
  count = latency <= memory_latency_max ? std::min(count + 1, memory_reads_min) : 0;
}

Result<Read::Reply> HedgedReads::read_one(const Call& call, const Read& op, const Plan& plan) {
  Race& race = run(call, op, plan);
  const std::size_t child = (race.replied.empty() ? race.first : race.replied).front();
  Result<Read::Reply> answer = std::move(*race.answers[child]);
  release(race);
  return answer;
}

Answers<Read> HedgedReads::read_several(const Call& call, const Read& op, const Plan& plan) {
  Race& race = run(call, op, plan);
  Answers<Read> answers = std::move(race.answers);
  race.answers.clear();
  release(race);
  return answers;
}

// --- The caller's side ---------------------------------------------------------------------------

HedgedReads::Race& HedgedReads::new_race() {
  if (free_races_.empty()) return *races_.emplace_back(std::make_unique<Race>());
  Race& race = *free_races_.back();
  free_races_.pop_back();
  return race;
}

void HedgedReads::release(Race& race) {
  if (--race.users > 0) return;
  race.answers.clear();
  free_races_.push_back(&race);
}

/// Unless the race is won, each first child has an answer afterwards. Suspends.
HedgedReads::Race& HedgedReads::run(const Call& call, const Read& op, const Plan& plan) {
  Race& race = new_race();
  race.call = call;
  race.op = op;
  race.op.fd = FdPtr();
  race.file = op.fd->inode().get();
  race.fds.resize(group_.size());
  race.answers.resize(group_.size());
  race.first = race.awaited = plan.first;
  race.asked = race.hedged = race.replied = {};
  race.delay = 2 * usual_latency(op.size);
  race.due = group_.lane().now() + race.delay;
  race.has_caller = true;
  race.users = 1;
  for (const std::size_t child : plan.first) ask(race, child, op);
  credits_ = std::min(credits_ + plan.first.size(), credits_max);
  if (!slow_.empty()) probe(race, op, plan);
  if (!std::exchange(has_timer_, true)) nursery_.spawn([this] { wake_when_due(); });
  ++callers_;
  caller_came_.notify_one();
  while (race.changed.wait() != Wake::canceled && !race.is_decided()) hedge(race, op, plan);
  --callers_;
  race.has_caller = false;
  race.due = never;
  for (const std::unique_ptr<Race>& next : races_)
    if (next->follows(race)) next->due = std::max(next->due, group_.lane().now() + next->delay);
  for (const std::size_t child : race.first & race.awaited) {
    if (!race.is_won())
      race.answers[child].emplace(group_.raise(Errno::canceled));
    else if (!(race.replied & race.hedged).empty())
      record_loss(child);
  }
  return race;
}

/// Returns false if the file is not open on the child.
bool HedgedReads::ask(Race& race, std::size_t child, const Read& op) {
  race.fds[child] = group_.opened_fd(child, op.fd);
  if (!race.fds[child]) return false;
  race.asked.add(child);
  ++race.users;
  ++children_[child].running;
  nursery_.spawn([this, &race, child] { request(race, child); });
  return true;
}

/// Duplicates the read on slow children, to find out whether they have recovered.
void HedgedReads::probe(Race& race, const Read& op, const Plan& plan) {
  const Nanos now = group_.lane().now();
  for (const std::size_t child : plan.spares & slow_ & plan.good_now()) {
    ChildState& state = children_[child];
    if (now < state.probe_after) continue;
    state.probe_after = now + probe_interval;
    if (state.running == 0 && ask(race, child, op)) ++probes_;
    if (++state.slow_seconds != slow_seconds_to_report) continue;
    const std::string& name = group_[child].xlator->name();
    group_.log().warning("{} answers reads late, so other bricks serve them; check its disk", name);
    post_event(group_.lane(), "BRICK_SLOW", {{"subvol", name}});
  }
}

/// Asks one more child for each answer that is missing.
void HedgedReads::hedge(Race& race, const Read& op, const Plan& plan) {
  race.due = group_.lane().now() + race.delay;
  const bool awaits_slow = !(race.awaited & slow_).empty();
  if (!awaits_slow && (is_limited(race.call) || is_behind_another(race))) return;
  std::size_t missing = race.first.size() - race.replied.size();
  const ChildSet spares = (plan.spares & plan.good_now()) - race.asked;
  for (const std::size_t child : prefer_fast(spares, 1)) {
    const bool is_free = awaits_slow && !slow_.contains(child);
    if (missing == 0 || (!is_free && credits_ < hedge_cost)) return;
    if (!ask(race, child, op)) continue;
    race.awaited.add(child);
    race.hedged.add(child);
    if (!is_free) credits_ -= hedge_cost;
    --missing;
    ++hedges_;
  }
}

/// A disk delivers the blocks of a stream one after another, so the delay of read-ahead counts from
/// the reply to the preceding block.
bool HedgedReads::is_behind_another(const Race& race) const {
  return std::ranges::any_of(races_, [&](const std::unique_ptr<Race>& other) {
    return other->has_caller && race.follows(*other);
  });
}

bool HedgedReads::is_limited(const Call& call) {
  std::erase_if(limited_until_, [&](const auto& one) { return one.second < group_.lane().now(); });
  return limited_until_.contains(call.uid);
}

void HedgedReads::record_loss(std::size_t child) {
  ChildState& state = children_[child];
  if (!is_enabled_ || slow_.contains(child) || ++state.streak < streak_to_change) return;
  state.streak = state.slow_seconds = 0;
  slow_.add(child);
  for (const std::unique_ptr<Race>& race : races_)
    if (race->awaited.contains(child) && race->hedged.empty()) race->changed.notify_one();
}

/// One fiber watches the time for all callers, so that a read needs no timer of its own.
void HedgedReads::wake_when_due() {
  while (caller_came_.wait_until([&] { return callers_ > 0; }) == Wake::signaled) {
    const Nanos now = group_.lane().now();
    Nanos next = now + delay_min;  // no new read is due earlier
    for (const std::unique_ptr<Race>& race : races_) {
      if (race->due <= now)
        race->changed.notify_one();
      else
        next = std::min(next, race->due);
    }
    if (this_fiber::sleep_until(next) == Wake::canceled) return;
  }
}

// --- The requests --------------------------------------------------------------------------------

void HedgedReads::request(Race& race, std::size_t child) {
  Read op = race.op;
  op.fd = std::exchange(race.fds[child], FdPtr());
  const Nanos began = group_.lane().now();
  Result<Read::Reply> answer = hooks_.read(child, race.call, op);
  --children_[child].running;
  const bool has_limit = answer && answer->xdata.erase(qos::limited);
  if (has_limit) limited_until_[race.call.uid] = group_.lane().now() + limit_memory;
  if (answer && (!has_limit || slow_.contains(child)))
    record_answer(race, child, group_.lane().now() - began);
  const bool has_unseen_damage =
      !answer && is_damage(answer.error().code) && (!race.has_caller || race.asked != race.first);
  if (race.has_caller) {
    if (answer) race.replied.add(child);
    race.awaited.remove(child);
    race.answers[child].emplace(std::move(answer));
    if (race.is_decided()) race.changed.notify_one();
  }
  if (has_unseen_damage && is_enabled_) hooks_.report_damage(child, race.call, op.fd->inode());
  release(race);
}

void HedgedReads::record_answer(const Race& race, std::size_t child, Nanos latency) {
  if (race.has_caller) record_usual(race.op.size, latency);
  if (slow_.contains(child))
    record_probe(child, latency <= race.delay);
  else if (race.has_caller)
    children_[child].streak = 0;
}

/// The steps cancel each other when one sample in twenty is above the estimate.
void HedgedReads::record_usual(std::uint32_t bytes, Nanos latency) {
  Nanos& usual = usual_latency(bytes);
  usual = latency > usual ? usual + usual / 8 : std::max(usual - usual / (8 * 19), delay_min / 2);
}

/// Records an answer of a slow child.
void HedgedReads::record_probe(std::size_t child, bool is_timely) {
  ChildState& state = children_[child];
  state.streak = is_timely ? state.streak + 1 : 0;
  if (state.streak < streak_to_change) return;
  state.streak = 0;
  slow_.remove(child);
  if (state.slow_seconds >= slow_seconds_to_report)
    group_.log().info("{} answers reads in time again", group_[child].xlator->name());
}

Nanos& HedgedReads::usual_latency(std::uint32_t bytes) {
  const auto magnitude = static_cast<std::size_t>(std::bit_width(bytes >> 16));
  return latencies_[std::min(magnitude, latencies_.size() - 1)];
}

// --- Lookups with content ------------------------------------------------------------------------

ChildSet HedgedReads::prefer_fast_for_content(ChildSet children, std::size_t needed) {
  constexpr std::uint32_t lookups_per_probe = 32;
  ChildSet preferred = prefer_fast(children, needed);
  for (const std::size_t child : children - preferred) {
    ChildState& state = children_[child];
    if (++state.lookups_avoided < lookups_per_probe || group_.lane().now() < state.probe_after)
      continue;
    state.lookups_avoided = 0;
    state.probe_after = group_.lane().now() + probe_interval;
    preferred.add(child);
  }
  return preferred;
}

/// Such a lookup cannot be hedged, so a child is slow if it is late while another one is not.
Result<Lookup::Reply> HedgedReads::look_up(std::size_t child, Call& call, Lookup op,
                                           ChildSet rivals) {
  if (!op.xdata.contains(keys::content)) return group_.wind(child, call, std::move(op));
  op.xdata.set_int(lookup_keys::content_error, 1);
  const Nanos began = group_.lane().now();
  TRY(Lookup::Reply reply, group_.wind(child, call, std::move(op)));
  // Other children supply the content, so no read would meet this error. The report may take locks,
  // which the caller of the lookup may hold.
  const auto error =
      static_cast<Errno>(reply.xdata.get_int(lookup_keys::content_error).value_or(0));
  reply.xdata.erase(lookup_keys::content_error);
  if (is_damage(error) && !reply.stat.gfid.is_null() && !nursery_.is_closing())
    nursery_.spawn([this, child, call, file = group_.inodes().intern(reply.stat)] {
      hooks_.report_damage(child, call, file);
    });
  if (!is_enabled_ || qos::is_background(call) ||
      reply.xdata.get_bytes(keys::content).value_or("").empty())
    return reply;
  const Nanos latency = group_.lane().now() - began;
  const bool is_late = children_[child].is_content_late = latency > 2 * usual_latency(0);
  if (slow_.contains(child)) {
    record_probe(child, !is_late);
    return reply;
  }
  record_usual(0, latency);
  bool has_faster_rival = false;
  for (const std::size_t rival : (rivals & group_.up()) - slow_)
    has_faster_rival = has_faster_rival || !children_[rival].is_content_late;
  if (!is_late)
    children_[child].streak = 0;
  else if (has_faster_rival)
    record_loss(child);
  return reply;
}

void HedgedReads::dump(StateDump& out) const {
  out.value("hedged_reads", hedges_);
  out.value("probe_reads", probes_);
  for (const std::size_t child : slow_) out.value("slow_child", group_[child].xlator->name());
}

}  // namespace ashlar::cluster
