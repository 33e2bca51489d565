// Turns the survey of a set into a verdict, and explains a refusal.
#include "glusterd/heal/giving_up.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <vector>

#include "glusterd/heal/set_survey.h"
#include "glusterd/pool/longest_pause.h"
#include "glusterd/services/self_heal.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/write_quorum.h"
#include "protocol/cluster/lead.h"
#include "volfiles/has_lead.h"

namespace ashlar::glusterd {
namespace {

/// The CLI waits for two minutes, and replace-brick asks before and after it stops the brick.
constexpr Nanos command_survey_time = std::chrono::seconds(45);
/// The indices of the other bricks can list millions of changes that a dead brick has missed.
constexpr Nanos warning_survey_time = std::chrono::seconds(5);

AskCopy asker_of(Bricks& bricks, const Snapshot* snapshot) {
  return [&bricks, snapshot](const Brick& brick, const nlohmann::json& args) {
    Brick copy = brick;
    if (snapshot != nullptr) copy.path = snapshot_directory(*snapshot, brick);
    return bricks.read_copy(copy, args);
  };
}

/// Returns null if the copy is known to have every change.
const char* shortcoming_of(const SurveyedCopy& copy) {
  if (!copy.obstacle.empty()) return "cannot be read with the privileges of its server";
  return copy.state == CopyState::unreachable ? "is on a node that is down"
         : copy.state != CopyState::present   ? "cannot be read"
         : copy.is_unsynced                   ? "could not sync its disk"
         : copy.is_unverified                 ? "has lost power recently or had a disk error"
         : copy.is_stale                      ? "needs heal"
                                              : nullptr;
}

/// The judgment of one set.
class SetVerdict {
 public:
  SetVerdict(Bricks& bricks, const Volume& volume, Occasion occasion, const Snapshot* snapshot)
      : bricks_(bricks), volume_(volume), occasion_(occasion), snapshot_(snapshot) {}

  Outcome<LossWarning> judge(std::span<const Brick> set, const BrickFilter& is_leaving) {
    const AskCopy ask = asker_of(bricks_, snapshot_);
    std::vector<nlohmann::json> checkpoints;
    if (occasion_ == Occasion::command || occasion_ == Occasion::spare)
      checkpoints = request_checkpoints(set, is_leaving, ask);
    const Nanos began = Lane::current().now();
    const auto is_decided = [&](const SetSurvey& so_far) {
      if (!so_far.at_risk.empty()) return true;
      if (needs_all_current()) return !shortcomings(so_far).empty();
      const Nanos limit = so_far.has_read_leaving ? warning_survey_time : command_survey_time;
      return occasion_ == Occasion::command && Lane::current().now() - began > limit;
    };
    survey_ = survey_set(volume_, set, is_leaving, ask, is_decided, checkpoints);
    if (occasion_ == Occasion::command) {
      TRY(LossWarning warning, judge_command());
      if (warning.text.empty()) return warning;
      TRY_VOID(check_no_obstacle());
      TRY_VOID(confirm_unreachable());
      return warning;
    }
    if (occasion_ == Occasion::restore) return judge_restore();
    if (occasion_ == Occasion::spare) TRY_VOID(check_no_obstacle());
    std::string obstacle = shortcomings(survey_);
    if (obstacle.empty() && (!survey_.at_risk.empty() || survey_.has_fault_mark) &&
        occasion_ == Occasion::spare)
      obstacle = "a file has unreadable blocks and needs heal";
    if (obstacle.empty()) return LossWarning{};
    return refuse(fmt::format("{}; see 'gluster volume heal {} info'", obstacle, volume_.name));
  }

 private:
  bool needs_all_current() const {
    return occasion_ == Occasion::spare || occasion_ == Occasion::capture;
  }

  std::string leaving_names() const {
    std::vector<std::string> names;
    for (const SurveyedCopy& copy : survey_.copies)
      if (copy.is_leaving) names.push_back(brick_name(copy.brick));
    return fmt::format("{}", fmt::join(names, ", "));
  }

  /// What is wrong with the copies that stay.
  static std::string shortcomings(const SetSurvey& survey) {
    std::vector<std::string> clauses;
    for (const SurveyedCopy& copy : survey.copies) {
      const char* text = shortcoming_of(copy);
      if (!copy.is_leaving && text != nullptr)
        clauses.push_back(
            fmt::format("another brick of the set {} ({})", text, brick_name(copy.brick)));
    }
    return fmt::format("{}", fmt::join(clauses, ", and "));
  }

  std::string risk() const {
    std::string causes = shortcomings(survey_);
    for (const SurveyedCopy& copy : survey_.copies)
      if (copy.has_damage && !copy.is_leaving)
        causes += fmt::format("{}another brick of the set has damaged files ({})",
                              causes.empty() ? "" : ", and ", brick_name(copy.brick));
    return fmt::format("the files and directories at risk include {}{}{}",
                       fmt::join(survey_.at_risk, ", "), causes.empty() ? "" : ", because ",
                       causes);
  }

  /// Whether heal can still use the copy. A node that is down may be gone for good. Suspends.
  bool is_available(const SurveyedCopy& copy) const {
    if (copy.state == CopyState::unreachable) return bricks_.is_in_maintenance(copy.brick);
    return copy.state == CopyState::present;
  }

  /// Whether a leaving replica that was not read can have acknowledged changes of which no other
  /// replica has a record. That takes a write quorum of replicas without reliable records. A stale
  /// replica counts among those, because it may be a replacement that heal has not filled yet.
  /// Fragments need no such rule: too few current ones put the root at risk. Suspends.
  bool may_hide_changes() const {
    const Brick& first = survey_.copies.front().brick;
    const Volume part = part_with(volume_, geometry_of(volume_, first));
    if (part.type != VolumeType::replicate) return false;
    const auto is_unreliable = [&](const SurveyedCopy& copy) {
      return copy.state != CopyState::present || copy.is_stale || copy.is_unverified;
    };
    const auto is_unread_data = [&](const SurveyedCopy& copy) {
      return copy.is_leaving && !copy.is_arbiter && copy.state != CopyState::present;
    };
    if (std::ranges::none_of(survey_.copies, is_unread_data)) return false;
    const std::int64_t count = std::ranges::count_if(survey_.copies, is_unreliable);
    const bool wins_tie = effective_value(part, "cluster.quorum-type") == "auto" &&
                          2 * count == std::ssize(survey_.copies) &&
                          is_unreliable(survey_.copies.front());
    return wins_tie || count >= write_quorum(part);
  }

  /// A leaving brick that its server may not read is not gone.
  Outcome<Void> check_no_obstacle() const {
    for (const SurveyedCopy& copy : survey_.copies)
      if (copy.is_leaving && !copy.obstacle.empty())
        return refuse(fmt::format(
            "{} may have changes that the other bricks lack, and its server cannot read it: {}. If "
            "you want to give up those changes, unmount the disk or rename the directory first",
            brick_name(copy.brick), copy.obstacle));
    return Void{};
  }

  /// A loss is accepted only if the leaving bricks are gone, and not if their nodes are slow. This
  /// waits for a node that has just fallen silent. Suspends.
  Outcome<Void> confirm_unreachable() const {
    for (const SurveyedCopy& copy : survey_.copies) {
      if (copy.is_leaving && copy.state == CopyState::lost &&
          state_of_brick(bricks_, copy.brick) == CopyState::present)
        return refuse(
            fmt::format("{} may have changes that the other bricks lack, and a part of it could "
                        "not be read. Repeat this command. If its disk is beyond repair, end the "
                        "brick's process and unmount the disk first",
                        brick_name(copy.brick)));
      if (!copy.is_leaving || copy.state != CopyState::unreachable) continue;
      while (const std::optional<Pool::Node> node = bricks_.peer_of(copy.brick)) {
        if (node->is_connected)
          return refuse(fmt::format(
              "{} may have changes that the other bricks lack, and its node is connected but has "
              "not answered in time. Repeat this command. If the node hangs, power it off first",
              brick_name(copy.brick)));
        if (!node->silent_since || Lane::current().now() > *node->silent_since + longest_pause)
          break;
        if (this_fiber::sleep_for(std::chrono::milliseconds(200)) == Wake::canceled)
          return refuse("glusterd is stopping");
      }
    }
    return Void{};
  }

  /// Whether a leaving copy that cannot be read is worth waiting for: its node is down, or a copy
  /// that stays has missed changes. After a power loss, copies can differ for that reason alone,
  /// and a dead disk must be replaced before they can be compared. Suspends.
  /// is_proven  the copies that stay do not suffice for some object
  bool needs_consent(bool is_proven) const {
    const bool is_node_down = std::ranges::any_of(survey_.copies, [](const SurveyedCopy& copy) {
      return copy.is_leaving && copy.state == CopyState::unreachable;
    });
    const bool is_pair = has_lead(volume_, geometry_of(volume_, survey_.copies.front().brick));
    return std::ranges::any_of(survey_.copies, [&](const SurveyedCopy& copy) {
      if (copy.is_leaving) return false;
      if (copy.is_unverified) return is_node_down;
      if (is_proven && (copy.is_stale || copy.has_damage)) return true;
      if (!is_pair) return is_node_down;
      // Only the brick itself knows whether its partner may have gone on without it.
      const Result<nlohmann::json> standing =
          bricks_.ask(volume_, {copy.brick}, msg::brick_status, {{"what", "lead"}}).front();
      return !standing || number_in(*standing, std::string(lead::is_waiting.text)) != 0;
    });
  }

  /// Suspends.
  LossWarning unchecked_warning() const {
    const std::string causes = shortcomings(survey_);
    return {.text = fmt::format(
                "could not check {} for changes that the other bricks lack: it cannot be read, and "
                "{}. Keep the old disk until you have checked your files",
                leaving_names(),
                causes.empty() ? "the volume's quorum lets clients write without the other bricks"
                               : causes),
            .needs_consent = needs_consent(false)};
  }

  Outcome<LossWarning> judge_command() {
    const bool is_proven = !survey_.at_risk.empty() || !survey_.has_read_leaving;
    if (survey_.at_risk.empty() && survey_.has_read_leaving) {
      if (!may_hide_changes()) return LossWarning{};
      if (survey_.awaiting_heal.empty()) return unchecked_warning();
      survey_.at_risk = survey_.awaiting_heal;
    }
    bool has_lost_one = false, has_data_left = false;
    for (const SurveyedCopy& copy : survey_.copies) {
      if (!copy.is_leaving) continue;
      const bool is_there = is_available(copy);
      has_lost_one = has_lost_one || !is_there;
      has_data_left = has_data_left || (is_there && !copy.is_arbiter);
    }
    if (has_lost_one && !has_data_left)
      return LossWarning{
          .text = survey_.copies.size() == 1
                      ? fmt::format("the files of {} are lost", leaving_names())
                      : fmt::format(
                            "changes may be lost with {}: {}. Keep the old disk, and see 'gluster "
                            "volume heal {} info'",
                            leaving_names(), survey_.at_risk.empty() ? "heal was pending" : risk(),
                            volume_.name),
          .is_evident = true,
          .needs_consent = needs_consent(is_proven)};
    return refuse(fmt::format(
        "the other bricks cannot do without {} yet: {}. {}", leaving_names(),
        survey_.at_risk.empty() ? "its heal index has too many entries to check" : risk(),
        way_to_heal()));
  }

  /// Suspends.
  std::string way_to_heal() const {
    const bool are_all_online = std::ranges::all_of(survey_.copies, [&](const SurveyedCopy& copy) {
      return bricks_.is_online(volume_.name, copy.brick);
    });
    return fmt::format(
        "{1} 'gluster volume heal {0}{2}', and repeat this command when 'gluster volume heal {0} "
        "info' no longer lists them. If the brick's disk is beyond repair, end the brick's process "
        "and unmount the disk first, and append 'accept-loss' to give up what only that disk has",
        volume_.name, are_all_online ? "Run" : "Start the bricks of the set that are offline, run",
        is_self_heal_enabled(volume_) ? "" : " enable");
  }

  /// The only record that a replica is stale can be on the copy that is gone.
  Outcome<LossWarning> judge_restore() const {
    bool is_any_gone = false, is_any_current = false;
    for (const SurveyedCopy& copy : survey_.copies) {
      const bool is_read = copy.state == CopyState::present;
      is_any_gone = is_any_gone || (!is_read && has_captured(*snapshot_, copy.brick));
      is_any_current =
          is_any_current || (!copy.is_leaving && !copy.is_arbiter &&
                             !snapshot_->stale_bricks.contains(brick_name(copy.brick)));
    }
    if (survey_.at_risk.empty() && (is_any_current || !is_any_gone)) return LossWarning{};
    return refuse(fmt::format(
        "snapshot {0} is incomplete without its copy on {1}: {2}. The volume is unchanged. {3}",
        snapshot_->name, leaving_names(),
        survey_.at_risk.empty() ? fmt::format("it was taken before the heal of {} had ended",
                                              fmt::join(snapshot_->stale_bricks, ", "))
                                : risk(),
        is_any_gone ? "Bring that copy back, or mount the snapshot and copy the files that it has"
                    : "Activate the snapshot, so that self-heal completes its other copies, and "
                      "repeat this command"));
  }

  Bricks& bricks_;
  const Volume& volume_;
  const Occasion occasion_;
  const Snapshot* snapshot_;
  SetSurvey survey_;
};

}  // namespace

Outcome<Void> check_loss_is_accepted(const LossWarning& loss, LossConsent consent) {
  if (!loss.needs_consent || consent == LossConsent::given) return Void{};
  return refuse(fmt::format(
      "{}. If the node or the disk can come back, start the brick and wait for heal. If it is lost "
      "for good, append 'accept-loss' to this command",
      loss.text));
}

Outcome<LossWarning> check_may_give_up(Bricks& bricks, const Volume& volume,
                                       const BrickFilter& is_leaving, Occasion occasion,
                                       const Snapshot* snapshot) {
  if (volume.status == VolumeStatus::created) return LossWarning{};
  std::vector<std::span<const Brick>> sets = brick_sets(volume);
  std::erase_if(sets, [&](const auto& set) { return std::ranges::none_of(set, is_leaving); });
  const auto judge = [&](std::span<const Brick> set) {
    return SetVerdict(bricks, volume, occasion, snapshot).judge(set, is_leaving);
  };
  LossWarning all;
  for (Outcome<LossWarning>& verdict : parallel(sets, judge)) {
    TRY(const LossWarning warning, std::move(verdict));
    all.text += (all.text.empty() || warning.text.empty() ? "" : ". ") + warning.text;
    all.is_evident = all.is_evident || warning.is_evident;
    all.needs_consent = all.needs_consent || warning.needs_consent;
  }
  return all;
}

Outcome<Void> check_may_give_up_thin_arbiter(Bricks& bricks, const Volume& volume) {
  if (volume.status == VolumeStatus::created) return Void{};
  const bool is_started = volume.status == VolumeStatus::started;
  const auto obstacle_in = [&](std::span<const Brick> set) -> std::string {
    const auto has_shortcoming = [](const SetSurvey& so_far) {
      return std::ranges::any_of(so_far.copies, shortcoming_of);
    };
    const SetSurvey survey = survey_set(
        volume, set, [](const Brick&) { return false; }, asker_of(bricks, nullptr),
        has_shortcoming);
    for (const SurveyedCopy& copy : survey.copies) {
      const char* text = shortcoming_of(copy);
      if (is_started && !bricks.is_online(volume.name, copy.brick)) text = "is offline";
      if (text != nullptr) return fmt::format("brick {} {}", brick_name(copy.brick), text);
    }
    return "";
  };
  std::vector<std::string> obstacles = parallel(brick_sets(volume), obstacle_in);
  std::erase(obstacles, "");
  if (obstacles.empty()) return Void{};
  return refuse(fmt::format(
      "{1}. Without the thin arbiter, such a brick could serve outdated data. Run 'gluster volume "
      "start {0} force' and 'gluster volume heal {0}{2}', and repeat this command when 'gluster "
      "volume heal {0} info' lists nothing. Replace a brick that is lost first",
      volume.name, fmt::join(obstacles, ", and "), is_self_heal_enabled(volume) ? "" : " enable"));
}

CopyState state_of_brick(Bricks& bricks, const Brick& brick) {
  return state_in(bricks.read_copy(brick, {{"question", copy_question::state}}));
}

std::set<std::string> find_stale_copies(Bricks& bricks, const Snapshot& snapshot) {
  const auto is_missing = [&](const Brick& brick) { return !has_captured(snapshot, brick); };
  std::set<std::string> stale;
  parallel(brick_sets(snapshot.origin), [&](std::span<const Brick> set) {
    if (set.size() == 1) return Void{};
    const SetSurvey survey = survey_set(snapshot.origin, set, is_missing,
                                        asker_of(bricks, &snapshot), [](auto&) { return false; });
    const bool are_all_read = std::ranges::all_of(survey.copies, [](const SurveyedCopy& copy) {
      return copy.is_leaving || copy.state == CopyState::present;
    });
    for (const SurveyedCopy& copy : survey.copies) {
      const std::string name = brick_name(copy.brick);
      const bool is_still_stale = !are_all_read && snapshot.stale_bricks.contains(name);
      if (!copy.is_leaving && (copy.is_stale || copy.is_unverified || is_still_stale))
        stale.insert(name);
    }
    return Void{};
  });
  return stale;
}

}  // namespace ashlar::glusterd
