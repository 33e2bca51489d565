// Compares the changelogs of replicas, and the versions of fragments.
#include "glusterd/heal/set_survey.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>

#include "core/text/name_text.h"
#include "glusterd/state/json_text.h"
#include "protocol/keys.h"
#include "volfiles/graph_builder.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

using Json = nlohmann::json;

class Surveyor {
 public:
  Surveyor(const Volume& volume, std::span<const Brick> set, const AskCopy& ask)
      : geometry_(geometry_of(volume, set.front())),
        has_checksums_(is_enabled(volume, "features.bitrot")),
        ask_(ask) {
    for (const Brick& brick : set) {
      survey.copies.push_back(
          {.brick = brick, .state = CopyState::present, .is_arbiter = is_arbiter(volume, brick)});
      names_.push_back("trusted.afr." + leaf_name(volume, brick));
    }
    names_.emplace_back(keys::afr_dirty.text);
    if (is_dispersed()) names_ = {std::string(disperse_keys::version.text)};
  }

  void run(const std::function<bool(const SetSurvey&)>& is_decided) {
    // A new, empty copy of the root may not be in any index yet.
    std::set<Json> unlisted = {Json(Gfid::root())};
    const std::vector<Json> before = read_states();
    for (std::size_t i = 0; i < before.size(); ++i)
      for (const Json& gfid : list_in(before[i], "corrupted")) {
        damaged_.emplace(i, gfid);
        unlisted.insert(gfid);
      }
    examine(std::vector(unlisted.begin(), unlisted.end()));
    examine_indices(is_decided);
    // The root stands for the objects that heal has added to the indices after they were listed.
    const std::vector<Json> after = read_states();
    bool has_changed = false;
    for (std::size_t i = 0; i < after.size(); ++i) {
      if (is_read(i) && text_in(after[i], "heal_stamp") != text_in(before[i], "heal_stamp"))
        being_filled_.insert(i);
      has_changed = has_changed || after[i] != before[i];
    }
    if (has_changed) examine(std::array{Json(Gfid::root())});
  }

  std::vector<std::vector<bool>> find_stale_deleted(std::span<const Json> gfids) {
    are_deleted_ = true;
    const auto [first, latest] = read_twice(gfids);
    std::vector<Behind> stale(gfids.size());
    for (std::size_t i = 0; i < gfids.size(); ++i)
      stale[i] = find_behind(first[i], latest[i]).front();
    return stale;
  }

  SetSurvey survey;

 private:
  /// The counters of each xattr in `names_`. Empty if the copy lacks the object, or was not read.
  using Xattrs = std::vector<std::array<std::uint64_t, 3>>;
  /// By copy.
  using Sample = std::vector<Xattrs>;
  /// By copy: whether it is known to lack a change of one kind.
  using Behind = std::vector<bool>;

  static constexpr std::size_t batch_size = 1000, named_max = 5;

  bool is_dispersed() const { return geometry_.type == VolumeType::disperse; }
  bool is_read(std::size_t copy) const { return survey.copies[copy].state == CopyState::present; }

  /// A copy that fails is not asked again.
  Json ask(SurveyedCopy& copy, const Json& args) const {
    if (copy.state != CopyState::present) return answer_with(copy.state);
    Json answer = ask_(copy.brick, args);
    copy.state = state_in(answer);
    copy.obstacle = text_in(answer, "obstacle");
    return answer;
  }

  std::vector<Json> read_states() {
    return parallel(survey.copies, [&](SurveyedCopy& copy) {
      Json answer =
          ask(copy, {{"question", copy_question::state}, {"has_checksums", has_checksums_}});
      copy.is_unverified = copy.is_unverified || flag_in(answer, "is_unverified");
      return answer;
    });
  }

  void examine_indices(const std::function<bool(const SetSurvey&)>& is_decided) {
    for (const bool of_leaving : {true, false}) {
      for (SurveyedCopy& copy : survey.copies)
        if (copy.is_leaving == of_leaving && !examine_index(copy, is_decided)) return;
      survey.has_read_leaving = true;
    }
  }

  /// Returns false if the survey is to end.
  bool examine_index(SurveyedCopy& copy, const std::function<bool(const SetSurvey&)>& is_decided) {
    for (Json after = "";;) {
      const std::vector<Json> page =
          list_in(ask(copy, {{"question", copy_question::index}, {"after", after}}), "gfids");
      for (std::size_t at = 0; at < page.size(); at += batch_size) {
        examine(std::span(page).subspan(at, std::min(batch_size, page.size() - at)));
        if (is_decided(survey)) return false;
      }
      if (page.size() < copy_question::index_page) return true;
      after = page.back();
    }
  }

  /// Returns one sample for each of `gfids`.
  std::vector<Sample> read(std::span<const Json> gfids) {
    const Json args = {{"question", copy_question::counters},
                       {"gfids", std::vector<Json>(gfids.begin(), gfids.end())},
                       {"names", names_},
                       {"are_deleted", are_deleted_}};
    std::vector<std::vector<Json>> answers;
    for (const Json& answer :
         parallel(survey.copies, [&](SurveyedCopy& copy) { return ask(copy, args); })) {
      for (const Json& gfid : list_in(answer, "damaged")) damaged_.emplace(answers.size(), gfid);
      answers.push_back(list_in(answer, "objects"));
    }
    std::vector<Sample> samples(gfids.size(), Sample(answers.size()));
    for (std::size_t copy = 0; copy < answers.size(); ++copy)
      for (std::size_t i = 0; i < std::min(gfids.size(), answers[copy].size()); ++i) {
        if (answers[copy][i].is_null()) continue;
        Xattrs xattrs = value_of_json<Xattrs>(answers[copy][i], "counters").value_or(Xattrs());
        if (xattrs.size() == names_.size()) samples[i][copy] = std::move(xattrs);
      }
    return samples;
  }

  // The copies are read without a lock, so the versions of fragments differ while a client writes.
  // A fragment is stale only if it still has not reached, a moment later, what the others had.
  std::pair<std::vector<Sample>, std::vector<Sample>> read_twice(std::span<const Json> gfids) {
    const std::vector<Sample> first = read(gfids);
    const auto differs = [&](const Sample& sample) {
      return std::ranges::any_of(find_behind(sample, sample), [](const Behind& behind) {
        return std::ranges::count(behind, true) > 0;
      });
    };
    if (!is_dispersed() || std::ranges::none_of(first, differs)) return {first, first};
    this_fiber::sleep_for(std::chrono::milliseconds(250));
    return {first, read(gfids)};
  }

  void examine(std::span<const Json> gfids) {
    const auto [first, latest] = read_twice(gfids);
    for (std::size_t i = 0; i < gfids.size(); ++i)
      if (!suffices(first[i], latest[i], gfids[i])) name_object(gfids[i], at_risk_, survey.at_risk);
  }

  /// Returns one result for each kind of change: data, metadata and entries.
  std::vector<Behind> find_behind(const Sample& first, const Sample& latest) const {
    std::vector<Behind> kinds(is_dispersed() ? 2 : 3);
    for (std::size_t kind = 0; kind < kinds.size(); ++kind)
      kinds[kind] =
          is_dispersed() ? older_fragments(first, latest, kind) : blamed_replicas(latest, kind);
    return kinds;
  }

  static Behind blamed_replicas(const Sample& sample, std::size_t kind) {
    Behind behind(sample.size());
    for (const Xattrs& witness : sample)
      for (std::size_t copy = 0; !witness.empty() && copy < sample.size(); ++copy)
        if (witness[copy][kind] != 0) behind[copy] = true;
    return behind;
  }

  /// The current version is the highest that enough fragments can have, counting those not read.
  Behind older_fragments(const Sample& first, const Sample& latest, std::size_t kind) const {
    constexpr std::uint64_t healing_bit = std::uint64_t{1} << 62;
    const auto version_of = [&](const Xattrs& xattrs) -> std::optional<std::uint64_t> {
      if (xattrs.empty() || (xattrs.front()[0] & healing_bit) != 0) return std::nullopt;
      return xattrs.front()[kind];
    };
    std::vector<std::optional<std::uint64_t>> versions;
    for (std::size_t copy = 0; copy < first.size(); ++copy)
      if (is_read(copy)) versions.push_back(version_of(first[copy]));
    std::ranges::sort(versions, std::greater());
    const std::size_t unread = first.size() - versions.size(), needed = geometry_.data_bricks();
    Behind behind(first.size());
    for (std::size_t copy = 0; copy < first.size(); ++copy)
      behind[copy] = is_read(copy) &&
                     version_of(latest[copy]) < versions[needed - std::min(needed, unread + 1)];
    return behind;
  }

  /// Whether the copies that stay have every change of the object. Notes the stale copies.
  bool suffices(const Sample& first, const Sample& latest, const Json& gfid) {
    bool is_anywhere = gfid == Json(Gfid::root()), has_fault_mark = false;
    for (std::size_t copy = 0; copy < latest.size(); ++copy) {
      if (latest[copy].empty()) continue;
      is_anywhere = is_anywhere || !survey.copies[copy].is_leaving;
      // The top byte of a dirty counter counts the fault marks, unless the counter is negative.
      for (const std::uint64_t dirty : latest[copy].back())
        has_fault_mark =
            has_fault_mark || (!is_dispersed() && dirty >> 24 != 0 && dirty >> 31 == 0);
    }
    // If the object was not deleted, its directory shows that the others lack it.
    if (!is_anywhere) return true;
    survey.has_fault_mark = survey.has_fault_mark || has_fault_mark;
    const std::size_t needed = is_dispersed() ? geometry_.data_bricks() : 1;
    bool are_enough = true;
    for (const Behind& behind : find_behind(first, latest)) {
      std::size_t current = 0, good = 0;
      for (std::size_t i = 0; i < behind.size(); ++i) {
        SurveyedCopy& copy = survey.copies[i];
        const bool is_stale = behind[i] || being_filled_.contains(i);
        const bool is_damaged = damaged_.contains({i, gfid});
        copy.is_stale = copy.is_stale || is_stale;
        copy.has_damage = copy.has_damage || is_damaged;
        if (is_stale && is_read(i)) name_object(gfid, awaiting_heal_, survey.awaiting_heal);
        const bool has_it = !latest[i].empty() || (is_dispersed() && is_read(i));
        if (!has_it || is_stale || copy.is_leaving || copy.is_arbiter || copy.is_unverified)
          continue;
        ++current;
        if (!is_damaged) ++good;
      }
      // The mark names no replica. Two of them can repair each other's unreadable sectors.
      are_enough = are_enough && good >= needed && (!has_fault_mark || current >= 2);
    }
    return are_enough;
  }

  /// Adds the object to `gfids` and its path to `paths`, unless these are full or have it.
  void name_object(const Json& gfid, std::vector<Json>& gfids, std::vector<std::string>& paths) {
    if (gfids.size() == named_max || std::ranges::count(gfids, gfid) > 0) return;
    gfids.push_back(gfid);
    std::string path = gfid == Json(Gfid::root()) ? "/" : "";
    for (SurveyedCopy& copy : survey.copies) {
      if (!path.empty()) break;
      const Json args = {{"question", copy_question::paths}, {"gfids", Json::array({gfid})}};
      for (const Json& found : list_in(ask(copy, args), "paths"))
        if (found.is_string()) path = found.get<std::string>();
    }
    if (path.empty())
      path = fmt::format("<gfid:{}>", value_of_json<std::string>(gfid, "gfid").value_or(""));
    paths.push_back(name_text::for_terminal(path));
  }

  const Geometry geometry_;
  const bool has_checksums_;
  const AskCopy& ask_;
  std::set<std::pair<std::size_t, Json>> damaged_;  ///< Each has a copy and a gfid.
  std::set<std::size_t> being_filled_;              ///< The copies whose heal stamps have changed.
  std::vector<std::string> names_;
  bool are_deleted_ = false;  ///< The objects are files that are deleted but still open.
  std::vector<Json> at_risk_, awaiting_heal_;
};

}  // namespace

std::vector<Json> request_checkpoints(std::span<const Brick> set,
                                      const std::function<bool(const Brick&)>& is_leaving,
                                      const AskCopy& ask) {
  return parallel(set, [&](const Brick& brick) {
    return is_leaving(brick) ? answer_with(CopyState::present)
                             : ask(brick, {{"question", copy_question::checkpoint}});
  });
}

SetSurvey survey_set(const Volume& volume, std::span<const Brick> set,
                     const std::function<bool(const Brick&)>& is_leaving, const AskCopy& ask,
                     const std::function<bool(const SetSurvey&)>& is_decided,
                     std::span<const Json> checkpoints) {
  Surveyor surveyor(volume, set, ask);
  for (SurveyedCopy& copy : surveyor.survey.copies) copy.is_leaving = is_leaving(copy.brick);
  for (std::size_t i = 0; i < checkpoints.size(); ++i) {
    SurveyedCopy& copy = surveyor.survey.copies[i];
    copy.state = state_in(checkpoints[i]);
    copy.obstacle = text_in(checkpoints[i], "obstacle");
    copy.is_unverified = copy.is_unsynced = flag_in(checkpoints[i], "is_unsynced");
  }
  surveyor.run(is_decided);
  return std::move(surveyor.survey);
}

std::vector<std::vector<bool>> find_stale_deleted(const Volume& volume, std::span<const Brick> set,
                                                  std::span<const nlohmann::json> gfids,
                                                  const AskCopy& ask) {
  return Surveyor(volume, set, ask).find_stale_deleted(gfids);
}

}  // namespace ashlar::glusterd
