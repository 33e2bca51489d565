#include "glusterd/rebalance/node_jobs.h"

#include <fmt/format.h>

#include <mutex>

#include "glusterd/pool/links.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {

cli_protocol::Request share_request(const Volume& volume, const RebalanceTask& task,
                                    const Gfid& lead, ShareAction action) {
  return {.op = std::string(pool_op::share),
          .args = {{"volname", volume.name},
                   {"version", volume.version},
                   {"task_id", task.id.text()},
                   {"lead", lead.text()},
                   {"force", task.command == RebalanceCommand::start_force},
                   {"stops", action != ShareAction::work},
                   {"at_once", action == ShareAction::end}},
          .command = ""};
}

Outcome<RebalanceProgress> RebalanceShares::attend(const nlohmann::json& args) {
  using Part = RebalanceOrder::Part;
  const Gfid node = cluster_.state().node;
  const RebalanceOrder order{
      .volume = text_in(args, "volname"),
      .node = node,
      .task = Gfid::parse(text_in(args, "task_id")).value_or(Gfid::null()),
      .command = flag_in(args, "force") ? RebalanceCommand::start_force : RebalanceCommand::start,
      .part = text_in(args, "lead") == node.text() ? Part::first_share : Part::other_share};
  const bool stops = flag_in(args, "stops");
  const std::lock_guard lock(changing_);
  if (const auto found = shares_.find(order.volume);
      found == shares_.end() || found->second.process->order().task != order.task) {
    if (stops) return refuse("this node has no share of that rebalance");
    TRY_VOID(begin(order, number_in(args, "version")));
  }
  Share& share = shares_.at(order.volume);
  share.asked_at = lane_.now();
  RebalanceProcess& process = *share.process;
  if (!process.progress().is_running()) return process.progress();
  if (!stops) process.revive();
  const bool has_answered = process.ask(stops);
  RebalanceProgress progress = process.progress();
  if (stops && (!has_answered || flag_in(args, "at_once"))) {
    drop(order.volume);
    progress.status = RebalanceStatus::stopped;
    return progress;
  }
  if (!has_answered) return refuse("its process does not answer");
  // A process that stays would begin anew with the next graph.
  if (!progress.is_running()) process.end();
  return progress;
}

/// With an older configuration the process would give names to bricks that are to leave.
Outcome<Void> RebalanceShares::begin(const RebalanceOrder& order, std::uint64_t version) {
  if (is_closed_) return refuse("glusterd is ending");
  TRY(const VolumeRecord* record, cluster_.state().get(order.volume));
  if (record->volume.version < version)
    return refuse(fmt::format("the last change of volume {} has not come here yet", order.volume));
  drop(order.volume);
  Share& share = shares_[order.volume];
  share = {std::make_unique<RebalanceProcess>(lane_, settings_, order), lane_.now()};
  return or_refuse(share.process->start());
}

std::optional<RebalanceTask> RebalanceShares::find(const std::string& volume) const {
  const auto found = shares_.find(volume);
  if (found == shares_.end() || !found->second.process->progress().is_running())
    return std::nullopt;
  const RebalanceProcess& process = *found->second.process;
  return RebalanceTask{.status = RebalanceStatus::in_progress,
                       .id = process.order().task,
                       .counts = process.progress().counts};
}

void RebalanceShares::drop(const std::string& volume) {
  if (const auto share = shares_.extract(volume))
    share.mapped().process->end();
  else
    RebalanceProcess(lane_, settings_, {.volume = volume, .node = cluster_.state().node}).end();
}

void RebalanceShares::end(const std::string& volume) {
  const std::lock_guard lock(changing_);
  drop(volume);
}

void RebalanceShares::end_unknown(const std::string& volume) {
  const std::lock_guard lock(changing_);
  if (!shares_.contains(volume)) drop(volume);
}

void RebalanceShares::end_forsaken() {
  const std::lock_guard lock(changing_);
  std::vector<std::string> volumes;
  for (const auto& [volume, share] : shares_)
    if (is_closed_ || lane_.now() - share.asked_at > std::chrono::seconds(30))
      volumes.push_back(volume);
  for (const std::string& volume : volumes) drop(volume);
}

void RebalanceShares::close() {
  is_closed_ = true;
  end_forsaken();
}

}  // namespace ashlar::glusterd
