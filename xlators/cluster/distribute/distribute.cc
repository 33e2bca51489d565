// Life of the translator, and what it says of itself.
#include "xlators/cluster/distribute/distribute.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/leaf_offset.h"
#include "protocol/caller_flags.h"
#include "xlators/cluster/distribute/rebalance/rebalance.h"

namespace ashlar::distribute {
namespace {

/// Names in a list separated by commas.
std::vector<std::string> split(std::string_view list) {
  std::vector<std::string> names;
  while (!list.empty()) {
    const std::size_t comma = std::min(list.find(','), list.size());
    if (comma > 0) names.emplace_back(list.substr(0, comma));
    list.remove_prefix(std::min(comma + 1, list.size()));
  }
  return names;
}

}  // namespace

Call Distribute::as_root(const Call& call) { return caller_flags::for_housekeeping(call); }

void Distribute::later(const Call& caller, std::vector<Child> needed,
                       std::function<Result<Void>(Call&)> work) {
  nursery_.spawn([this, call = as_root(caller), needed = std::move(needed),
                  work = std::move(work)]() mutable {
    call.locks_since = never;
    constexpr Nanos pause_max = std::chrono::seconds(5);
    for (Nanos pause = std::chrono::milliseconds(1); this_fiber::sleep_for(pause) != Wake::canceled;
         pause = std::min(2 * pause, pause_max)) {
      if (!std::ranges::all_of(needed, [&](Child child) { return bool(is_up_[child]); })) continue;
      const Result<Void> done = work(call);
      if (done || !may_pass(done.error().code)) return;
    }
  });
}

void Distribute::use(Options options) {
  options_ = std::move(options);
  xattrs_ = XattrNames(options_.xattr_name);
  rules_ = NameRules(options_.extra_hash_regex, options_.rsync_hash_regex, log_);
}

/// What the options mean for these subvolumes. errors  inval, naming the option
Result<Void> Distribute::apply_options() {
  Result<SpaceLimits> limits =
      SpaceLimits::parse(options_.min_free_disk, options_.min_free_inodes.value);
  if (!limits)
    return detail::bad_option(name(), "min-free-disk", options_.min_free_disk,
                              "a share as 10% or a size as 5GB");
  limits_ = *limits;
  if (options_.spread > children().size())
    return detail::bad_option(
        name(), "directory-layout-spread", std::to_string(options_.spread),
        fmt::format("at most the number of subvolumes, {}", children().size()));
  is_decommissioned_.assign(children().size(), false);
  for (const std::string& leaving : split(options_.decommissioned_bricks)) {
    const auto child = child_named(leaving);
    if (!child)
      return detail::bad_option(name(), "decommissioned-bricks", options_.decommissioned_bricks,
                                "names of subvolumes");
    is_decommissioned_[*child] = true;
  }
  return Void{};
}

Result<Void> Distribute::init() {
  if (children().empty())
    return raise(Errno::inval, fmt::format("{} has no subvolumes; name at least one", name()));
  for (Child child = 0; child < children().size(); ++child) all_.push_back(child);
  space_.resize(all_.size());
  is_up_.assign(all_.size(), false);
  has_reported_.assign(all_.size(), false);
  connections_.assign(all_.size(), 0);
  commit_hash_ = options_.commit_hash;
  const auto leaves = leaves_below(graph().top());
  leaf_count_ = leaves.size();
  child_of_leaf_.resize(leaves.size());
  for (const Child child : all_)
    for (const Xlator* leaf : leaves_below(*children()[child]))
      child_of_leaf_[static_cast<std::size_t>(std::ranges::find(leaves, leaf) - leaves.begin())] =
          child;
  return apply_options();
}

Result<Void> Distribute::reconfigure(const OptionMap& map) {
  TRY(Options changed, load_options<Options>(map, name()));
  Options before = std::move(options_);
  use(std::move(changed));
  Result<Void> applied = apply_options();
  if (applied) return applied;
  use(std::move(before));
  if (!apply_options()) log_.error("the options before the change do not hold any more");
  return applied;
}

std::optional<Child> Distribute::child_named(std::string_view wanted) const {
  for (Child child = 0; child < children().size(); ++child)
    if (child_name(child) == wanted) return child;
  return std::nullopt;
}

std::vector<Child> Distribute::others_than(Child child) const {
  std::vector<Child> others;
  for (const Child other : all_)
    if (other != child) others.push_back(other);
  return others;
}

/// Up when every subvolume has said whether it is, and one is: fops begun before would take for
/// down what is only slow to connect. Later ones join silently.
void Distribute::notify(Xlator& from, const Event& event) {
  const bool is_up = std::holds_alternative<ChildUp>(event);
  const bool is_down = std::holds_alternative<ChildDown>(event);
  const auto child = static_cast<Child>(std::ranges::find(children(), &from) - children().begin());
  const bool has_lost_locks = is_up || is_down || std::holds_alternative<ChildConnecting>(event);
  if (child < is_up_.size() && has_lost_locks) ++connections_[child];
  if (child < is_up_.size() && (is_up || is_down)) {
    is_up_[child] = is_up;
    has_reported_[child] = true;
  }
  if (is_single() || (!is_up && !is_down)) {
    // A subvolume that tries to connect does not make the volume wait.
    if (is_single() || !std::holds_alternative<ChildConnecting>(event)) notify_parents(event);
    return;
  }
  const bool all_reported = std::ranges::count(has_reported_, false) == 0;
  if (all_reported) start_rebalance();
  if (is_down) {
    log_.warning("subvolume {} is down", child_name(child));
    if (options_.assert_no_child_down) {
      told_up_ = false;
      return notify_parents(event);
    }
  }
  const bool any_up = std::ranges::count(is_up_, true) > 0;
  if (any_up && all_reported && !told_up_) {
    told_up_ = true;
    notify_parents(ChildUp{});
  } else if (!any_up && all_reported) {
    told_up_ = false;
    notify_parents(ChildDown{});
  }
}

/// In a rebalance process the work begins when every subvolume has said whether it is there; one
/// that is not makes it fail (`spec/cli.md` §14).
void Distribute::start_rebalance() {
  if (options_.rebalance_cmd == 0 || rebalance_) return;
  rebalance_ =
      std::make_unique<Rebalance>(*this, static_cast<Rebalance::Command>(options_.rebalance_cmd));
  nursery_.spawn([this] { rebalance_->run(); });
}

void Distribute::fini() {
  if (rebalance_) rebalance_->stop();
}

/// What glusterd asks of a rebalance process, as numbers with their names.
DictReply Distribute::tell_rebalance(const std::string& name) const {
  DictReply reply;
  if (!rebalance_) return reply;
  if (name == rebalance_stop) rebalance_->stop();
  const Rebalance::Counters counters = rebalance_->counters();
  const auto seconds = [](Nanos time) { return static_cast<double>(time.count()) / 1e9; };
  reply.dict.set_text(
      DictKey(name),
      fmt::format("{} {} {} {} {} {} {:.3f} {:.0f} {}", static_cast<int>(rebalance_->status()),
                  counters.files, counters.bytes, counters.scanned, counters.failures,
                  counters.skipped, seconds(counters.run_time), seconds(counters.time_left),
                  rebalance_->failure()));
  return reply;
}

/// The sum of all, counted in the largest block. errors  of the first, when none answers
/// cost  1 round trip
Result<Statfs::Reply> Distribute::fop(Call& call, Statfs& op) {
  if (is_single()) return next(call, op);
  const Answers<Statfs> answers = at_all(call, op);
  Statfs::Reply sum;
  std::uint64_t unit = 0;
  for (const auto& answer : answers)
    if (answer) unit = std::max(unit, answer->statfs.frsize);
  for (const auto& answer : answers) {
    if (!answer) continue;
    const Statvfs& one = answer->statfs;
    const std::uint64_t scale = unit ? one.frsize : 1;
    auto add = [&](std::uint64_t& total, std::uint64_t blocks) {
      total += blocks * scale / std::max<std::uint64_t>(unit, 1);
    };
    add(sum.statfs.blocks, one.blocks);
    add(sum.statfs.bfree, one.bfree);
    add(sum.statfs.bavail, one.bavail);
    sum.statfs.files += one.files;
    sum.statfs.ffree += one.ffree;
    sum.statfs.favail += one.favail;
    sum.statfs.bsize = std::max(sum.statfs.bsize, one.bsize);
    sum.statfs.fsid = one.fsid;
    sum.statfs.flag = one.flag;
    sum.statfs.namemax = one.namemax;
  }
  sum.statfs.frsize = unit;
  if (unit == 0 && std::ranges::none_of(answers, [](const auto& answer) { return bool(answer); }))
    return std::unexpected(answers.front().error());
  return sum;
}

/// Every subvolume hears it: they tell their bricks which xattrs are of interest.
Result<Ipc::Reply> Distribute::fop(Call& call, Ipc& op) {
  if (is_single()) return next(call, op);
  Answers<Ipc> answers = at_all(call, op);
  for (auto& answer : answers)
    if (!answer && answer.error() != Errno::notconn) return std::move(answer);
  return std::move(answers.front());
}

void Distribute::dump(StateDump& out) const {
  out.section("xlator.cluster.distribute." + name() + ".priv");
  out.value("subvol_cnt", all_.size());
  for (const Child child : all_) {
    out.value(fmt::format("subvolumes[{}]", child),
              fmt::format("{}.{}", children()[child]->type(), child_name(child)));
    out.value(fmt::format("subvolume_status[{}]", child), is_up_[child] ? 1 : 0);
    out.value(fmt::format("decommissioned[{}]", child), is_decommissioned_[child] ? 1 : 0);
    if (!space_[child].is_known) continue;
    out.value(fmt::format("avail_percent[{}]", child), space_[child].available_percent);
    out.value(fmt::format("avail_space[{}]", child), space_[child].available_bytes);
    out.value(fmt::format("avail_inodes[{}]", child), space_[child].available_inode_percent);
  }
  out.value("search_unhashed", options_.lookup_unhashed);
  out.value("lookup_optimize", options_.lookup_optimize ? 1 : 0);
  out.value("min_free_disk", options_.min_free_disk);
  out.value("min_free_inodes", options_.min_free_inodes.value);
  out.value("vol_commit_hash", commit_hash_);
}

}  // namespace ashlar::distribute
