// The life cycle of the translator: options, subvolume events, the rebalance task and statedumps.
#include "xlators/cluster/distribute/distribute.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/graph.h"
#include "core/text/text_parts.h"
#include "protocol/keys.h"
#include "xlators/cluster/distribute/rebalance/rebalance.h"

namespace ashlar::distribute {
namespace {

/// The number of bricks that the subvolume can lose without losing data. An arbiter has no data,
/// and all children of a stripe are alike.
std::size_t failures_survived_by(const Xlator& subvolume) {
  const Xlator* set = &subvolume;
  while (set->type() != "cluster/replicate" && set->type() != "cluster/disperse") {
    if (set->children().empty()) return 0;
    set = set->children().front();
  }
  const auto spec = std::ranges::find(set->graph().spec(), set->name(), &XlatorSpec::name);
  const auto number = [&](std::string_view key) -> std::size_t {
    const auto found = spec->options.find(key);
    if (found == spec->options.end()) return 0;
    return static_cast<std::size_t>(option_text::parse_int(found->second).value_or(0));
  };
  if (set->type() == "cluster/disperse") return number("redundancy");
  return set->children().size() - 1 - number("arbiter-count");
}

}  // namespace

void Distribute::use(Options options) {
  context_.options = std::move(options);
  context_.xattrs = XattrNames(context_.options.xattr_name);
  context_.rules =
      NameRules(context_.options.extra_hash_regex, context_.options.rsync_hash_regex, log_);
}

/// Validates the options against the subvolumes and applies them.
/// errors  inval, naming the option
Result<Void> Distribute::apply_options() {
  Result<SpaceLimits> limits =
      SpaceLimits::parse(context_.options.min_free_disk, context_.options.min_free_inodes.value);
  if (!limits)
    return detail::bad_option(name(), "min-free-disk", context_.options.min_free_disk,
                              "a percentage such as 10% or a size such as 5GB");
  parts_.placement.set_limits(*limits);
  if (context_.options.spread > children().size())
    return detail::bad_option(
        name(), "directory-layout-spread", std::to_string(context_.options.spread),
        fmt::format("at most the number of subvolumes, {}", children().size()));
  std::vector<std::string> classes = nonempty_parts<std::string>(context_.options.classes, ',');
  if (classes.empty()) classes.assign(children().size(), std::string(StorageClasses::default_name));
  if (classes.size() != children().size())
    return detail::bad_option(name(), "ashlar.classes", context_.options.classes,
                              "one name for each subvolume");
  std::vector<std::size_t> redundancies;
  for (const Xlator* child : children()) redundancies.push_back(failures_survived_by(*child));
  parts_.placement.set_classes(StorageClasses(std::move(classes), std::move(redundancies)));
  const auto staying = nonempty_parts(context_.options.staying_bricks, ',');
  context_.is_decommissioned.assign(children().size(), false);
  for (const auto leaving : nonempty_parts(context_.options.decommissioned_bricks, ',')) {
    const auto child = child_named(*this, leaving);
    if (!child)
      return detail::bad_option(name(), "decommissioned-bricks",
                                context_.options.decommissioned_bricks, "names of subvolumes");
    context_.is_decommissioned[*child] = std::ranges::count(staying, leaving) == 0;
  }
  return Void{};
}

Result<Void> Distribute::init() {
  if (children().empty())
    return raise(Errno::inval, fmt::format("{} has no subvolumes; name at least one", name()));
  for (Child child = 0; child < children().size(); ++child) context_.all.push_back(child);
  context_.is_up.assign(context_.all.size(), false);
  has_reported_.assign(context_.all.size(), false);
  is_connecting_.assign(context_.all.size(), false);
  context_.connections.assign(context_.all.size(), 0);
  context_.commit_hash = context_.options.commit_hash;
  parts_.readdir.map_leaves();
  return apply_options();
}

Result<Void> Distribute::reconfigure(const OptionMap& map) {
  TRY(Options changed, load_options<Options>(map, name()));
  Options before = std::move(context_.options);
  use(std::move(changed));
  Result<Void> applied = apply_options();
  if (applied) return applied;
  use(std::move(before));
  if (!apply_options())
    log_.error("cannot restore the previous options after an invalid change; restart this process");
  return applied;
}

/// Reports ChildUp once every subvolume has reported its status and at least one is up. An earlier
/// fop would treat a subvolume as down that is only slow to connect. Subvolumes that come up later
/// cause no event.
void Distribute::notify(Xlator& from, const Event& event) {
  if (const auto* report = std::get_if<CacheInvalidation>(&event);
      report && report->xdata.contains(retired_source::key))
    return parts_.open_files.follow(report->gfid);
  const bool is_up = std::holds_alternative<ChildUp>(event);
  const bool is_down = std::holds_alternative<ChildDown>(event);
  const auto child = static_cast<Child>(std::ranges::find(children(), &from) - children().begin());
  const bool has_lost_locks = is_up || is_down || std::holds_alternative<ChildConnecting>(event);
  if (child < context_.is_up.size() && has_lost_locks) {
    ++context_.connections[child];
    ++context_.connection_changes;
    is_connecting_[child] = !is_up && !is_down;
    if (is_up)
      parts_.unsynced.subvolume_up(child);
    else
      parts_.unsynced.subvolume_down(child);
  }
  if (child < context_.is_up.size() && (is_up || is_down)) {
    context_.is_up[child] = is_up;
    has_reported_[child] = true;
    if (is_up) parts_.open_files.subvolume_up(child);
  }
  if (is_single() || (!is_up && !is_down)) {
    // A subvolume that tries to connect does not make the volume wait.
    if (is_single() || !std::holds_alternative<ChildConnecting>(event)) notify_parents(event);
    return;
  }
  const bool all_reported = std::ranges::count(has_reported_, false) == 0;
  if (all_reported) start_rebalance();
  if (is_down) {
    log_.warning("subvolume {} is down", children()[child]->name());
    if (context_.options.assert_no_child_down) {
      reported_up_ = false;
      return notify_parents(event);
    }
  }
  const bool any_up = std::ranges::count(context_.is_up, true) > 0;
  if (any_up && all_reported && !reported_up_) {
    reported_up_ = true;
    notify_parents(ChildUp{});
  } else if (!any_up && all_reported) {
    reported_up_ = false;
    notify_parents(ChildDown{});
  }
}

/// In a rebalance process, starts the task once every subvolume has reported its status.
void Distribute::start_rebalance() {
  if (context_.options.rebalance_cmd == 0 || rebalance_ || nursery_.is_closing()) return;
  rebalance_ = std::make_unique<Rebalance>(
      rebalance_parts(), static_cast<Rebalance::Command>(context_.options.rebalance_cmd));
  nursery_.spawn([this] { rebalance_->run(); });
}

MigratorParts Distribute::migrator_parts() {
  return {.context = context_,
          .lookup = parts_.lookup,
          .name_locks = parts_.name_locks,
          .linkto = parts_.linkto,
          .directories = parts_.directories,
          .placement = parts_.placement,
          .steps = parts_.steps,
          .durability = parts_.durability};
}

RebalanceParts Distribute::rebalance_parts() {
  return {.migrator = migrator_parts(), .heal = parts_.heal};
}

void Distribute::fini() {
  if (rebalance_) rebalance_->stop();
}

/// Answers glusterd's requests to the task with one line of numbers, followed by the failure text.
/// Suspends for a pause
DictReply Distribute::rebalance_report(const std::string& name) const {
  DictReply reply;
  if (!rebalance_) return reply;
  if (name == rebalance_stop) rebalance_->stop();
  if (name == class_keys::rebalance_pause) rebalance_->pause();
  if (name == class_keys::rebalance_resume) rebalance_->resume();
  const Rebalance::Counters counters = rebalance_->counters();
  const auto seconds = [](Nanos time) { return static_cast<double>(time.count()) / 1e9; };
  reply.dict.set_text(
      DictKey(name),
      fmt::format("{} {} {} {} {} {} {:.3f} {:.0f} {}", static_cast<int>(rebalance_->status()),
                  counters.files, counters.bytes, counters.scanned, counters.failures,
                  counters.skipped, seconds(counters.run_time), seconds(counters.time_left),
                  rebalance_->failure()));
  reply.dict.set_int(DictKey(rebalance_keys::percent), counters.percent);
  reply.dict.set_text(DictKey(rebalance_keys::awaited), rebalance_->awaited());
  if (!rebalance_->remaining().empty())
    reply.dict.set_text(DictKey(remaining_files::key),
                        remaining_files::encode(rebalance_->remaining()));
  return reply;
}

void Distribute::dump(StateDump& out) const {
  out.section("xlator.cluster.distribute." + name() + ".priv");
  out.value("subvol_cnt", context_.all.size());
  for (const Child child : context_.all) {
    out.value(fmt::format("subvolumes[{}]", child),
              fmt::format("{}.{}", children()[child]->type(), children()[child]->name()));
    out.value(fmt::format("subvolume_status[{}]", child), context_.is_up[child] ? 1 : 0);
    out.value(fmt::format("decommissioned[{}]", child), context_.is_decommissioned[child] ? 1 : 0);
    out.value(fmt::format("class[{}]", child), parts_.placement.classes().name_of(child));
    const Space& space = parts_.placement.space()[child];
    if (!space.is_known) continue;
    out.value(fmt::format("avail_percent[{}]", child), space.available_percent);
    out.value(fmt::format("avail_space[{}]", child), space.available_bytes);
    out.value(fmt::format("avail_inodes[{}]", child), space.available_inode_percent);
  }
  out.value("search_unhashed", context_.options.lookup_unhashed);
  out.value("lookup_optimize", context_.options.lookup_optimize ? 1 : 0);
  out.value("min_free_disk", context_.options.min_free_disk);
  out.value("min_free_inodes", context_.options.min_free_inodes.value);
  out.value("vol_commit_hash", context_.commit_hash);
}

}  // namespace ashlar::distribute
