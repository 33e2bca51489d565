// Applies the clients' quorum rules to a volume's bricks, and words each problem and its remedy.
#include "glusterd/health/volume_health.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <utility>

#include "core/manual.h"
#include "glusterd/heal/progress.h"
#include "glusterd/health/atomic_names.h"
#include "glusterd/health/thin_arbiter.h"
#include "glusterd/monitor/brick_space.h"
#include "glusterd/services/self_heal.h"
#include "glusterd/services/witness/witnesses.h"
#include "glusterd/state/write_quorum.h"
#include "protocol/cluster/lead.h"
#include "volfiles/option_value.h"
#include "volfiles/redundancy.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

using Json = nlohmann::json;

const VolumeReport* find_volume_report(const PoolMember& member, const Volume& volume) {
  if (!member.report) return nullptr;
  const auto found = member.report->volumes.find(volume.name);
  return found == member.report->volumes.end() ? nullptr : &found->second;
}

// The sets heal at the same time.
Json heal_progress_of_volume(const Volume& volume, const std::vector<PoolMember>& members) {
  std::vector<HealProgress> sets;
  for (const PoolMember& member : members) {
    const VolumeReport* report = find_volume_report(member, volume);
    if (report == nullptr) continue;
    sets.resize(std::max(sets.size(), report->heals.size()));
    for (std::size_t i = 0; i < report->heals.size(); ++i)
      sets[i] = merged_heal_progress(sets[i], report->heals[i]);
  }
  HealProgress total;
  for (const HealProgress& set : sets) {
    total.bytes += set.bytes;
    total.at_risk += set.at_risk;
    total.bytes_per_s += set.bytes_per_s;
    total.seconds_left = std::max(total.seconds_left, set.seconds_left);
    total.is_lower_bound = std::max(total.is_lower_bound, set.is_lower_bound);
  }
  // A daemon that has not examined the files yet knows neither their size nor their risk.
  if (total.bytes == 0 && total.at_risk == 0 && total.bytes_per_s == 0) return nullptr;
  return {{"bytes", total.bytes},
          {"at_risk", total.at_risk},
          {"bytes_per_s", total.bytes_per_s},
          {"seconds_left", total.seconds_left},
          {"is_lower_bound", total.is_lower_bound != 0}};
}

// The bricks work at the same time, so the slowest one stands for each kind of task.
Json walks_of_volume(const Volume& volume, const std::vector<PoolMember>& members) {
  std::map<std::string, WalkFacts> slowest;
  for (const PoolMember& member : members) {
    const VolumeReport* report = find_volume_report(member, volume);
    if (report == nullptr) continue;
    for (const WalkFacts& walk : report->walks) {
      WalkFacts& known = slowest.try_emplace(walk.kind, walk).first->second;
      known.permille = std::min(known.permille, walk.permille);
      known.seconds_left = std::max(known.seconds_left, walk.seconds_left);
    }
  }
  Json walks = Json::array();
  for (const auto& [kind, walk] : slowest)
    walks.push_back(
        {{"kind", kind}, {"percent", walk.permille / 10}, {"seconds_left", walk.seconds_left}});
  return walks;
}

/// Whether clients put new files elsewhere. They read a bare number up to 100 as a percentage.
bool is_below_min_free_disk(const Volume& volume, std::uint64_t size, std::uint64_t free) {
  const std::string limit = effective_value(volume, "cluster.min-free-disk");
  const std::uint64_t bytes = limit.ends_with('%') ? 0 : parse_size(limit).value_or(0);
  if (bytes > 100) return free < bytes;
  const double percent = bytes > 0 ? static_cast<double>(bytes) : parse_percent(limit).value_or(0);
  return 100 * static_cast<double>(free) < percent * static_cast<double>(size);
}

class VolumeJudge {
 public:
  VolumeJudge(const Volume& volume, const std::vector<PoolMember>& members)
      : volume_(volume), members_(members) {}

  Json judge();
  std::vector<Problem> take_problems() { return std::move(problems_); }

 private:
  Json judge_set(std::span<const Brick> set, std::size_t number);
  void judge_brick(const Brick& brick, const std::string& state, const RestartFacts& restarts);
  void judge_space(std::span<const Brick> set, std::size_t number);
  std::int64_t judge_partners(std::span<const Brick> set, std::size_t number);
  void judge_heals();
  void judge_thin_arbiter();
  Json judge_task();
  Json judge_classes();
  const Volume& part_of(std::span<const Brick> set) const {
    return *std::ranges::find(parts_, geometry_of(volume_, set.front()), first_geometry);
  }
  void add_capacity(std::span<const Brick> set);
  const PoolMember* host_of(const Brick& brick) const {
    const auto found = std::ranges::find(members_, brick.node, &PoolMember::uuid);
    return found == members_.end() ? nullptr : &*found;
  }
  void add(Severity severity, const ProblemKind& kind, std::string text, std::string remedy,
           const PoolMember* node = nullptr) {
    problems_.push_back(make_problem(kind, severity, std::move(text), std::move(remedy)));
    problems_.back().volume = volume_.name;
    if (node != nullptr) problems_.back().nodes.push_back(node->name);
  }

  struct ClassSpace {
    std::uint64_t size_bytes = 0, free_bytes = 0;
    std::size_t sets = 0, full_sets = 0;
    std::uint32_t failures_survived = 0;
  };

  const Volume& volume_;
  const std::vector<Volume> parts_ = uniform_parts(volume_);
  const std::vector<PoolMember>& members_;
  std::map<std::string, ClassSpace> classes_;
  std::vector<Problem> problems_;
  std::int64_t redundancy_left_ = INT64_MAX;
  std::uint64_t size_bytes_ = 0, free_bytes_ = 0, online_ = 0, heal_files_ = 0, split_brains_ = 0;
  bool has_uninspected_ = false;
  std::vector<std::string> hosts_of_absent_bricks_;
};

// A brick in the state "unknown" has no problem of its own, because its node has one.
void VolumeJudge::judge_brick(const Brick& brick, const std::string& state,
                              const RestartFacts& restarts) {
  const std::string name = fmt::format("brick {} of volume {}", brick_name(brick), volume_.name);
  const auto report = [&](const ProblemKind& kind, std::string text, std::string remedy) {
    add(Severity::degraded, kind, std::move(text), std::move(remedy), host_of(brick));
  };
  const std::string start = fmt::format("'gluster volume start {} force'", volume_.name);
  const std::string absent =
      name + " does not run" +
      (restarts.has_crashed ? " because it crashed with " + restarts.signal : "");
  if (restarts.keeps_crashing())
    add(Severity::degraded, coded("brick-crashing"),
        fmt::format("{} keeps crashing: it {}", name, restarts.crash_text()),
        RestartFacts::crash_remedy(brick.host), host_of(brick));
  if (state == "offline" && restarts.is_restarting)
    report(coded("brick-down"), absent,
           restarts.failure.empty()
               ? "glusterd is about to start it again"
               : "glusterd keeps trying to start it. Remove the cause of the failure: " +
                     restarts.failure);
  else if (state == "offline")
    report(coded("brick-down"), absent,
           fmt::format("{} starts it again. 'gluster doctor' on {} shows its last error", start,
                       brick.host));
  if (state == "held")
    report(coded("brick-held"), name + " waits for server quorum",
           "Bring the other nodes back; see 'gluster peer status'");
  if (state == "unresponsive")
    report(coded("brick-unresponsive"), name + " runs but does not respond",
           fmt::format("'gluster volume status {}' shows its process. If that is stopped or stuck, "
                       "kill it on {} and run {}",
                       volume_.name, brick.host, start));
  if (state == "hung")
    report(coded("disk-hung"), "the disk of " + name + " does not answer",
           fmt::format("Run 'dmesg' on {}. 'fsfreeze --unfreeze MOUNTPOINT' thaws a frozen file "
                       "system; for a failed disk, see " ASHLAR_DOC_DIR
                       "docs/guide/replacing-a-disk.md",
                       brick.host));
}

// The smallest brick limits a set. Bricks on one file system each get an equal share of it.
void VolumeJudge::add_capacity(std::span<const Brick> set) {
  std::uint64_t size = UINT64_MAX, free = UINT64_MAX;
  for (const Brick& brick : set) {
    const BrickReport report = find_brick_report(members_, volume_, brick);
    if (report.size_bytes == 0 || is_arbiter(volume_, brick)) continue;
    const auto sharing = std::ranges::count_if(volume_.bricks, [&](const Brick& other) {
      return &other == &brick ||
             (brick.fsid != 0 && other.node == brick.node && other.fsid == brick.fsid);
    });
    size = std::min(size, report.size_bytes / static_cast<std::uint64_t>(sharing));
    free = std::min(free, report.free_bytes / static_cast<std::uint64_t>(sharing));
  }
  ClassSpace& of_class = classes_[std::string(class_of(set.front()))];
  ++of_class.sets;
  of_class.failures_survived = failures_survived(geometry_of(volume_, set.front()));
  if (size == UINT64_MAX) return;
  const std::uint64_t data_bricks = geometry_of(volume_, set.front()).data_bricks();
  of_class.size_bytes += size * data_bricks;
  of_class.free_bytes += free * data_bricks;
  if (is_below_min_free_disk(volume_, size * data_bricks, free * data_bricks)) ++of_class.full_sets;
  size_bytes_ += size * data_bricks;
  free_bytes_ += free * data_bricks;
}

// A full brick fails a write as an offline brick does, so the same quorum applies.
void VolumeJudge::judge_space(std::span<const Brick> set, std::size_t number) {
  std::vector<bool> is_writable;
  std::size_t full = 0;
  for (const Brick& brick : set) {
    const BrickReport report = find_brick_report(members_, volume_, brick);
    const bool is_full = is_full_brick(volume_, report);
    full += is_full ? 1 : 0;
    is_writable.push_back(report.state == "online" && !is_full);
  }
  if (redundancy_of_set(part_of(set), is_writable) >= 0) return;
  add(Severity::critical, coded("volume-full"),
      fmt::format("volume {} refuses writes to set {}: {} of its {} bricks are full", volume_.name,
                  number, full, set.size()),
      fmt::format("Delete files, or run 'gluster volume add-brick {0} …' and then 'gluster volume "
                  "rebalance {0} start'",
                  volume_.name));
}

Json VolumeJudge::judge_set(std::span<const Brick> set, std::size_t number) {
  const bool is_started = volume_.status == VolumeStatus::started;
  Json bricks = Json::array();
  std::vector<bool> is_online;
  std::uint64_t uninspected = 0;
  bool has_unknown = false;  // such a brick still serves if only its glusterd is down
  for (const Brick& brick : set) {
    const BrickReport report =
        is_started ? find_brick_report(members_, volume_, brick) : BrickReport{.state = "stopped"};
    const PoolMember* host = host_of(brick);
    const VolumeReport* there = host == nullptr ? nullptr : find_volume_report(*host, volume_);
    if (there != nullptr && !there->is_inspected)
      uninspected = std::max(uninspected, report.heal_pending);
    judge_brick(brick, report.state, report.restarts);
    if (report.is_unverified)
      add(Severity::degraded, coded("brick-unverified"),
          fmt::format("brick {} of volume {} may have lost recent changes", brick_name(brick),
                      volume_.name),
          "Stop no other brick of its set. Self-heal compares the bricks while all of them are up",
          host);
    has_unknown = has_unknown || report.state == "unknown";
    is_online.push_back(report.state == "online");
    if (!is_online.back())
      hosts_of_absent_bricks_.push_back(host == nullptr ? brick.host : host->name);
    bricks.push_back({{"name", brick_name(brick)},
                      {"node", host == nullptr ? brick.host : host->name},
                      {"state", report.state},
                      {"is_arbiter", is_arbiter(volume_, brick)},
                      {"size_bytes", report.size_bytes},
                      {"free_bytes", report.free_bytes},
                      {"heal_pending", report.heal_pending}});
  }
  if (!is_started) return {{"redundancy_left", nullptr}, {"bricks", std::move(bricks)}};
  const auto online = static_cast<std::uint64_t>(std::ranges::count(is_online, true));
  const std::int64_t by_quorum = redundancy_of_set(part_of(set), is_online);
  const std::int64_t left = std::min(by_quorum, judge_partners(set, number));
  online_ += online;
  // A former replica keeps the blame for the bricks that have left.
  if (set.size() > 1) heal_files_ += uninspected;
  has_uninspected_ = has_uninspected_ || uninspected > 0;
  redundancy_left_ = std::min(redundancy_left_, left);
  add_capacity(set);
  if (left >= 0) judge_space(set, number);
  if (by_quorum < 0)
    add(Severity::critical, coded("volume-no-quorum"),
        fmt::format("volume {} {} the files of set {}: {} of its {} bricks are {}online",
                    volume_.name, has_unknown ? "may be unable to serve" : "cannot serve", number,
                    online, set.size(), has_unknown ? "known to be " : ""),
        fmt::format("Bring its bricks back; 'gluster volume status {}' lists them", volume_.name));
  return {{"redundancy_left", left}, {"bricks", std::move(bricks)}};
}

// Returns the redundancy that the lead leaves to a replica 2 set.
std::int64_t VolumeJudge::judge_partners(std::span<const Brick> set, std::size_t number) {
  std::int64_t left = INT64_MAX;
  if (set.size() != 2) return left;
  for (const Brick& brick : set) {
    const Brick& other = &brick == set.data() ? set.back() : set.front();
    const BrickReport own = find_brick_report(members_, volume_, brick);
    const BrickReport partner = find_brick_report(members_, volume_, other);
    if (own.state != "online") continue;
    const std::string name = brick_name(brick);
    if (partner.state == "online" && own.lead.misses_partner && &brick == set.data())
      add(Severity::degraded, coded("partner-unreachable"),
          fmt::format("brick {} of volume {} has no contact with {}, so only one of them can ever "
                      "serve alone",
                      name, volume_.name, brick_name(other)),
          "Check the network and the firewall between the two servers; the brick's log has the "
          "cause",
          host_of(brick));
    if (partner.state == "online" && own.lead.lacks_witness)
      add(Severity::warning, coded("witness-unreachable"),
          fmt::format(
              "brick {} of volume {} reaches no witness, so it could not go on if {} failed", name,
              volume_.name, brick_name(other)),
          "Check that glusterd runs on the other nodes, and that this server reaches their port "
          "24007; the brick's log has the cause",
          host_of(brick));
    // A partner whose glusterd is down can still be running.
    const bool is_alone =
        partner.state != "online" && (partner.state != "unknown" || own.lead.misses_partner);
    // A brick that has lost power may lack changes that its partner has, even if it leads.
    const bool needs_comparison = own.is_unverified && own.lead.is_paired && !own.lead.is_forced;
    if (!own.lead.is_waiting && !(is_alone && needs_comparison)) continue;
    left = std::min<std::int64_t>(left, is_alone ? -1 : 0);
    if (is_alone)
      add(Severity::critical, coded("volume-no-quorum"),
          fmt::format(
              "volume {} cannot serve the files of set {}: brick {} waits for {}, which may "
              "have newer data{}",
              volume_.name, number, name, brick_name(other),
              own.lead.lacks_witness ? ", and no witness can tell" : ""),
          lead::remedy(volume_.name, name));
    else if (own.heal_pending + partner.heal_pending == 0)  // otherwise the backlog is reported
      add(Severity::degraded, coded("brick-waiting"),
          fmt::format("brick {} of volume {} cannot serve without {} yet", name, volume_.name,
                      brick_name(other)),
          fmt::format("Do not stop the other brick. The wait ends when heal has finished and all "
                      "clients reach both bricks; see 'gluster volume status {} clients'",
                      volume_.name),
          host_of(brick));
  }
  return left;
}

// All daemons inspect the same files, so the largest count is taken and not the sum.
void VolumeJudge::judge_heals() {
  const std::string& name = volume_.name;
  for (const PoolMember& member : members_) {
    const VolumeReport* report = find_volume_report(member, volume_);
    if (report == nullptr) continue;
    heal_files_ = std::max(heal_files_, report->heal_files);
    split_brains_ = std::max(split_brains_, report->split_brains);
    if (report->is_self_heal_down)
      add(Severity::degraded, coded("self-heal-down"),
          fmt::format("the self-heal daemon of volume {} does not run on {}", name, member.name),
          fmt::format("'gluster volume start {} force' starts it; see glustershd.log there", name),
          &member);
  }
  if (split_brains_ > 0)
    add(Severity::critical, coded("split-brain"),
        fmt::format("volume {} has files in split brain: {}", name, split_brains_),
        fmt::format("'gluster volume heal {0} info split-brain' lists them. Compare the replicas, "
                    "then keep one with 'gluster volume heal {0} split-brain source-brick BRICK "
                    "FILE'",
                    name));
  if (heal_files_ <= split_brains_) return;
  const bool may_be_split = has_uninspected_ && has_type(volume_, VolumeType::replicate);
  const bool heals = is_self_heal_enabled(volume_);
  add(Severity::degraded, coded("heal-backlog"),
      fmt::format("volume {} has files that need heal: {}{}", name, heal_files_ - split_brains_,
                  may_be_split ? " (not examined for split brain)" : ""),
      fmt::format("Stop no other brick until they are healed. {}'gluster volume heal {}{}' {}",
                  online_ < volume_.bricks.size() ? "When all bricks are back, " : "", name,
                  heals ? "" : " enable", heals ? "heals them at once" : "switches self-heal on"));
  problems_.back().causes = hosts_of_absent_bricks_;
}

void VolumeJudge::judge_thin_arbiter() {
  for (const ThinArbiterProblem& problem : thin_arbiter_problems(volume_, members_)) {
    add(Severity::degraded, coded("thin-arbiter"), problem.text, problem.remedy);
    problems_.back().causes = hosts_of_absent_bricks_;
    redundancy_left_ = std::min<std::int64_t>(redundancy_left_, 0);
    const std::span<const Brick> set = brick_sets(volume_)[problem.set];
    const auto is_missed = [&](const Brick& brick) {
      return &brick != problem.stale &&
             find_brick_report(members_, volume_, brick).state != "online";
    };
    if (std::ranges::count_if(set, is_missed) != 1) continue;
    redundancy_left_ = -1;
    add(Severity::critical, coded("volume-no-quorum"),
        fmt::format("volume {} cannot serve the files of set {}: a brick is not online, and the "
                    "other lacks the vote of the thin arbiter",
                    volume_.name, problem.set),
        fmt::format("Bring the brick back; 'gluster volume status {}' lists it", volume_.name));
  }
}

Json VolumeJudge::judge_task() {
  for (const PoolMember& member : members_) {
    const VolumeReport* report = find_volume_report(member, volume_);
    if (report == nullptr || report->task.kind.empty()) continue;
    const TaskReport& task = report->task;
    if (task.has_failed || task.failures > 0)
      add(Severity::warning, coded("task-failed"),
          fmt::format("the {} task of volume {} {}", task.kind, volume_.name,
                      task.has_failed ? "has failed"
                                      : fmt::format("could not move {} files", task.failures)),
          fmt::format("See {0}-rebalance.log on the nodes, remove the cause, and start the task "
                      "again. 'gluster volume status {0} tasks' shows it",
                      volume_.name));
    if (task.is_running)
      return {{"kind", task.kind},         {"files", task.files},
              {"bytes", task.bytes},       {"scanned", task.scanned},
              {"failures", task.failures}, {"time_left_s", task.time_left_s},
              {"percent", task.percent},   {"is_final_crawl", task.is_final_crawl},
              {"awaited", task.awaited}};
  }
  return nullptr;
}

Json VolumeJudge::judge_classes() {
  Json classes = Json::array();
  for (const auto& [name, space] : classes_) {
    classes.push_back(
        {{"name", name}, {"size_bytes", space.size_bytes}, {"free_bytes", space.free_bytes}});
    const bool overflows = std::ranges::any_of(classes_, [&](const auto& other) {
      return other.first != name && other.second.failures_survived >= space.failures_survived;
    });
    if (classes_.size() > 1 && space.full_sets == space.sets)
      add(Severity::warning, coded("class-full"),
          fmt::format("class {} of volume {} is full, {}", name, volume_.name,
                      overflows ? "so its new files go to other classes"
                                : "and no other class has enough redundancy for its new files"),
          fmt::format("Delete files, or run 'gluster volume add-brick {0} class {1} …' and then "
                      "'gluster volume rebalance {0} start'",
                      volume_.name, name));
  }
  return classes;
}

Json VolumeJudge::judge() {
  const bool is_started = volume_.status == VolumeStatus::started;
  Json sets = Json::array();
  for (const std::span<const Brick> set : brick_sets(volume_)) {
    sets.push_back(judge_set(set, sets.size()));
    const std::string reason = why_names_are_not_atomic(part_of(set), members_, set);
    sets.back()["names_not_atomic"] = reason.empty() || !is_started ? Json() : Json(reason);
    const Brick* witness = brick_beside_only_witness(volume_, set, members_.size());
    sets.back()["only_witness"] = witness == nullptr ? Json() : Json(witness->host);
  }
  if (is_started) judge_heals();
  if (is_started) judge_thin_arbiter();
  Json task = judge_task();
  Json classes = judge_classes();
  const Severity state = online_ < volume_.bricks.size() ? Severity::degraded : Severity::healthy;
  return {{"name", volume_.name},
          {"type", type_text(volume_)},
          {"state", is_started ? severity_name(state) : "stopped"},
          {"bricks", volume_.bricks.size()},
          {"bricks_online", online_},
          {"redundancy_left", is_started ? Json(redundancy_left_) : Json()},
          {"size_bytes", size_bytes_},
          {"free_bytes", free_bytes_},
          {"heal_files", heal_files_},
          {"split_brain_files", split_brains_},
          {"heal_progress", heal_files_ > 0 ? heal_progress_of_volume(volume_, members_) : Json()},
          {"task", std::move(task)},
          {"walks", walks_of_volume(volume_, members_)},
          {"classes", std::move(classes)},
          {"sets", std::move(sets)}};
}

}  // namespace

BrickReport find_brick_report(const std::vector<PoolMember>& members, const Volume& volume,
                              const Brick& brick) {
  const auto member = std::ranges::find(members, brick.node, &PoolMember::uuid);
  if (member == members.end() || !member->report) return {};
  if (const VolumeReport* report = find_volume_report(*member, volume))
    if (const auto found = report->bricks.find(brick_name(brick)); found != report->bricks.end())
      return found->second;
  return {.state = "offline"};  // the node has not applied the volume's start yet
}

Json volume_health(const Volume& volume, const std::vector<PoolMember>& members,
                   std::vector<Problem>& problems) {
  VolumeJudge judge(volume, members);
  Json entry = judge.judge();
  for (Problem& problem : judge.take_problems()) problems.push_back(std::move(problem));
  return entry;
}

bool is_full_brick(const Volume& volume, const BrickReport& report) {
  return report.is_out_of_inodes ||
         is_out_of_space(volume, report.size_bytes, report.free_bytes, report.unusable_bytes);
}

}  // namespace ashlar::glusterd
