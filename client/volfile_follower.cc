// Builds graphs from volfiles, waits for their bricks, and switches between them.
#include "client/volfile_follower.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/brick_changes.h"
#include "client/implicit_xlators.h"
#include "protocol/cluster/generation.h"
#include "protocol/credentials/admission.h"
#include "protocol/mount/change_forwarder.h"
#include "protocol/s3/access_key.h"
#include "protocol/s3/status.h"

namespace ashlar {
namespace {

/// Longer than a graph switch waits for its bricks.
constexpr Nanos switch_time_max = std::chrono::seconds(45);

/// Waits for newly added bricks, which may still be starting, so that applications do not see them
/// as down. A brick that is not up within `wait_max` is treated like any offline brick. Suspends.
void await_new_bricks(const GraphSpec& before, Graph& next) {
  constexpr Nanos wait_max = std::chrono::seconds(10), pause = std::chrono::milliseconds(50);
  const Nanos end = next.lane().now() + wait_max;
  for (const XlatorSpec& one : next.spec()) {
    if (one.type != "protocol/client" || has_brick(before, one)) continue;
    while (next.lane().now() < end) {
      Call call{.deadline = end};
      Lookup lookup{.loc = Loc::of(next.inodes().root())};
      const auto found = next.find(one.name)->fop(call, lookup);
      if (found || found.error() != Errno::notconn) break;
      if (this_fiber::sleep_for(pause) == Wake::canceled) return;
    }
  }
}

/// Keeps `graph` from waiting for bricks that have left the volume, which would delay the switch to
/// `next` and with it every request.
Result<Void> mark_superseded(Graph& graph, const GraphSpec& next) {
  GraphSpec spec = graph.spec();
  for (XlatorSpec& one : spec) {
    if (one.type == "performance/write-behind")
      one.options[std::string(generation::is_superseded_option)] = "on";
    if (one.type == "protocol/client" && !has_brick(next, one))
      one.options["ashlar.reconnect-wait"] = "0";
  }
  TRY_VOID(graph.reconfigure(spec));
  return Void{};
}

/// After a failed switch, the old graph serves new requests again. They must not find names on the
/// bricks that `next` lacks.
Result<Void> mark_left_bricks(Graph& graph, const GraphSpec& next) {
  GraphSpec spec = graph.spec();
  for (XlatorSpec& one : spec)
    if (one.type == "protocol/client" && !has_brick(next, one))
      one.options[std::string(generation::has_left_option)] = "on";
  TRY_VOID(graph.reconfigure(spec));
  return Void{};
}

GraphSpec with_leaf_option(GraphSpec spec, std::string_view key, bool is_on) {
  for (XlatorSpec& one : spec)
    if (one.type == "protocol/client") one.options[std::string(key)] = is_on ? "on" : "off";
  return spec;
}

bool connects_with_credential(const GraphSpec& spec) {
  return std::ranges::any_of(spec, [](const XlatorSpec& one) {
    return one.type == "protocol/client" && one.options.contains(admission::credential_option);
  });
}

/// Returns `spec` with the rules of admission that `next` has.
GraphSpec with_admission_of(const GraphSpec& next, GraphSpec spec) {
  const XlatorSpec* server = find_type(next, "protocol/server");
  for (XlatorSpec& one : spec)
    for (const char* key : {admission::credential_option, admission::rules_option})
      if (server != nullptr && one.type == server->type && server->options.contains(key))
        one.options[key] = server->options.find(key)->second;
  return spec;
}

/// Logs the changed options. Both graphs have the same translators.
void log_changes(const Log& log, const GraphSpec& before, const GraphSpec& after) {
  for (std::size_t i = 0; i < after.size(); ++i) {
    for (const auto& [key, value] : after[i].options) {
      const auto old = before[i].options.find(key);
      if (old != before[i].options.end() && old->second == value) continue;
      if (key == s3::access_keys_option || key.ends_with("password")) {
        log.debug("{}: option {} has changed", after[i].name, key);
      } else {
        log.debug("{}: option {} is {} now", after[i].name, key, value);
      }
    }
  }
}

}  // namespace

Result<Void> VolfileFollower::start(std::string volfile, const Gfid& volume_id) {
  volfile_ = std::move(volfile);
  volume_id_ = volume_id;
  const Result<GraphSpec> spec = spec_of(volfile_);
  if (!spec) return fail(Errno::inval, spec.error().origin, spec.error().detail);
  TRY_VOID(start_next(*spec));
  graph_ = std::move(next_);
  return Void{};
}

void VolfileFollower::stop() {
  if (graph_) graph_->stop();
}

Result<GraphSpec> VolfileFollower::spec_of(const std::string& volfile) const {
  const std::string& name =
      arguments_.volfile_id.empty() ? arguments_.volfile : arguments_.volfile_id;
  TRY(GraphSpec spec, graph_spec(volfile, name, arguments_, volume_id_));
  if (graph_) keep_credentials(graph_->spec(), spec);
  return spec;
}

Result<Void> VolfileFollower::start_next(const GraphSpec& spec) {
  TRY(next_, Graph::build(spec, loader_, lane_, graphs_made_++, lru_max_));
  bricks_ = find_type(spec, "protocol/client") ? Bricks::unknown : Bricks::up;
  next_->on_event([this, id = next_->id()](const Event& event) {
    if (const auto* report = std::get_if<CacheInvalidation>(&event);
        report != nullptr && report->xdata.contains(generation::key))
      return on_newer_generation(report->xdata);
    if (hooks_.event) hooks_.event(event);
    if (id + 1 != graphs_made_) return;  // `bricks_` describes a newer graph
    if (std::holds_alternative<ChildUp>(event)) bricks_ = Bricks::up;
    if (std::holds_alternative<ChildDown>(event) && bricks_) bricks_ = Bricks::down;
    if (const auto* refused = std::get_if<AuthFailed>(&event))
      bricks_ = fail(Errno::acces, "glusterfs",
                     "the volume's servers refuse this client: " + refused->reason);
    bricks_changed_.notify_all();
  });
  return next_->start();
}

Result<VolfileFollower::Bricks> VolfileFollower::wait_for_bricks(Nanos wait) {
  bricks_changed_.wait_until([this] { return !bricks_ || *bricks_ != Bricks::unknown; },
                             lane_.now() + wait);
  return bricks_;
}

Result<VolfileFollower::Bricks> VolfileFollower::connect(VolfileSource& source, Nanos start_wait) {
  constexpr Nanos pause = std::chrono::milliseconds(100);
  source_ = &source;
  const Nanos end = lane_.now() + start_wait;
  for (;;) {
    TRY_VOID(wait_for_bricks());
    if (is_outdated()) {
      source.seek(reported_, reporting_host_);
      TRY(std::string volfile, source.await_current(lane_.now() + VolfileSource::first_wait));
      graph_->stop();
      retired_.push_back(std::move(graph_));
      TRY_VOID(start(std::move(volfile), volume_id_));
      continue;
    }
    if (!source.is_volume_started() || lane_.now() >= end) return bricks_;
    Call call{.deadline = end};
    Lookup lookup{.loc = Loc::of(graph_->inodes().root())};
    const Result<Lookup::Reply> root = graph_->top().fop(call, lookup);
    if (root || root.error() != Errno::notconn) return bricks_;
    if (this_fiber::sleep_for(pause) == Wake::canceled) return bricks_;
  }
}

void VolfileFollower::follow(VolfileSource& source) {
  source_ = &source;
  source.watch([this](const std::string& volfile) { on_new_volfile(volfile); });
  if (is_outdated()) source.seek(reported_, reporting_host_);
}

bool VolfileFollower::is_outdated() const {
  return graph_ && generation_of(graph_->spec()).is_superseded_by(reported_);
}

void VolfileFollower::on_newer_generation(const Dict& report) {
  if (!reported_.advance_to(
          generation::Generation::parse(report.get_text(generation::key).value_or(""))))
    return;
  reporting_host_ = report.get_text(generation::host).value_or("");
  if (!is_outdated()) return;
  log_.info("a brick on {} reports that the volume's bricks have changed", reporting_host_);
  if (hooks_.outdated) hooks_.outdated();
  if (source_ != nullptr) source_->seek(reported_, reporting_host_);
  if (!changing_.is_locked()) hold_requests(generation::grace);
}

void VolfileFollower::hold_requests(Nanos duration) {
  if (hooks_.hold_requests) hooks_.hold_requests(lane_.now() + duration);
}

void VolfileFollower::set_leaf_option(std::string_view key, bool is_on) {
  if (const Result<bool> set = graph_->reconfigure(with_leaf_option(graph_->spec(), key, is_on));
      !set)
    log_.error("cannot set {} in graph {}: {}", key, graph_->id(), describe(set.error()));
}

Result<Void> VolfileFollower::look_up_root(Graph& graph) {
  Call call{.deadline = lane_.now() + std::chrono::seconds(10)};
  Lookup lookup{.loc = Loc::of(graph.inodes().root())};
  const Result<Lookup::Reply> seen = graph.top().fop(call, lookup);
  if (seen) return Void{};
  return fail(Errno::io, "glusterfs",
              fmt::format("the root of volume {} cannot be read: {}", arguments_.volfile_id,
                          describe(seen.error())));
}

void VolfileFollower::reapply() {
  is_reapply_due_ = !changing_.try_lock();
  if (is_reapply_due_) return;
  if (const Result<Void> applied = apply(volfile_); !applied)
    log_.error("cannot apply the translator option: {}", describe(applied.error()));
  changing_.unlock();
}

/// Bricks may be unreachable at this moment, for example while a restarted glusterd does not know
/// their ports yet. The old graph then stays in use, and the switch is retried until it succeeds or
/// a newer volfile arrives.
void VolfileFollower::on_new_volfile(const std::string& volfile) {
  constexpr Nanos pause_first = std::chrono::milliseconds(100),
                  pause_max = std::chrono::seconds(10);
  // glusterd answers a brick that has left its volume with the volfile of the clients.
  if (arguments_.is_brick() && !volfile.contains("protocol/server"))
    return log_.info("the new volfile is not that of a brick; this one may have left its volume");
  newest_volfile_ = volfile;
  changing_.lock();
  for (Nanos pause = pause_first; newest_volfile_ == volfile;
       pause = std::min(pause * 2, pause_max)) {
    // After a failed attempt, requests get their errors instead of waiting again.
    if (pause == pause_first &&
        generation_of(graph_->spec()).is_superseded_by(generation_of(volfile)))
      hold_requests(switch_time_max);
    const Result<Void> applied = apply(volfile);
    hold_requests(applied && is_outdated() ? generation::grace : Nanos(0));
    if (applied) {
      volfile_ = volfile;
      break;
    }
    log_.error("the new volfile is not in force, the old one stays: {}", describe(applied.error()));
    const Errno code = applied.error().code;
    const bool may_pass = code == Errno::notconn || code == Errno::io || code == Errno::acces;
    if (!may_pass || this_fiber::sleep_for(pause) == Wake::canceled) break;
  }
  changing_.unlock();
  if (is_reapply_due_) reapply();
}

Result<Void> VolfileFollower::apply(const std::string& volfile) {
  const GraphSpec before = graph_->spec();
  TRY(const GraphSpec spec, spec_of(volfile));
  // A revocation must take effect even if the rest of the volfile cannot.
  TRY_VOID(graph_->reconfigure(with_admission_of(spec, before)));
  // A new graph replaces the plain connections without a moment in which the bricks are down.
  const bool needs_new_connections =
      connects_with_credential(spec) && !connects_with_credential(before);
  TRY(const bool is_in_place,
      needs_new_connections ? Result<bool>(false) : graph_->reconfigure(spec));
  if (is_in_place) {
    log_.info("the volfile's new options are in force");
    log_changes(log_, before, spec);
    if (hooks_.reconfigured) hooks_.reconfigured();
    return Void{};
  }
  if (arguments_.is_brick()) {
    log_.info("the volfile has another structure now; it comes into force with the next start");
    return Void{};
  }
  const bool is_superseded = generation_of(before).is_superseded_by(generation_of(spec));
  if (is_superseded) TRY_VOID(mark_superseded(*graph_, spec));
  // In this order, because an outdated graph disconnects if it is switching and its sets change.
  set_leaf_option(generation::keeps_sets_option, keeps_sets(before, spec));
  set_leaf_option(generation::is_switching_option, true);
  Result<Void> switched = switch_to(spec);
  if (!switched) set_leaf_option(generation::is_switching_option, false);
  if (!switched && is_superseded) TRY_VOID(mark_left_bricks(*graph_, spec));
  return switched;
}

/// On a slow link, the bricks can change again before the files have moved. The next graph then
/// keeps its connections like the old one, and requests wait for the volfile that follows.
Result<Void> VolfileFollower::switch_to(const GraphSpec& spec) {
  const bool moves_files = static_cast<bool>(hooks_.move_files);
  TRY_VOID(start_next(moves_files ? with_leaf_option(spec, generation::is_switching_option, true)
                                  : spec));
  // The old graph of an S3 gateway serves until the new one has tried to reach its bricks. It then
  // stops even if that has failed, because the new graph may also withdraw a key.
  if (arguments_.process_name == s3::daemon_name && wait_for_bricks())
    await_new_bricks(graph_->spec(), *next_);
  Result<Void> moved = moves_files ? move_to(*next_) : Void{};
  if (moved) std::swap(graph_, next_);
  if (moved && is_outdated()) hold_requests(switch_time_max);
  if (moved && moves_files) set_leaf_option(generation::is_switching_option, false);
  const Shield shield;  // the graph may still have to send acknowledged writes
  next_->stop();
  if (!moved) return moved;
  if (!moves_files) retired_.push_back(std::move(next_));
  next_.reset();
  log_.info("switched to graph {}", graph_->id());
  return Void{};
}

Result<Void> VolfileFollower::move_to(Graph& next) {
  TRY_VOID(wait_for_bricks());
  await_new_bricks(graph_->spec(), next);
  const auto move = [&]() -> Result<Void> {
    TRY_VOID(look_up_root(next));  // it can recall a write delegation, and so wait for the log
    return hooks_.move_files(next);
  };
  if (!generation_of(graph_->spec()).is_superseded_by(generation_of(next.spec()))) return move();
  return forward_changes_during(*graph_, next, move);
}

}  // namespace ashlar
