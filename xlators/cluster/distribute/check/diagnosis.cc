// Decides what is wrong with a name, given what all subvolumes have under it. Changes nothing.
#include <fmt/format.h>

#include <algorithm>

#include "protocol/keys.h"
#include "xlators/cluster/distribute/check/name_check.h"
#include "xlators/cluster/distribute/namespace/reply_evaluator.h"

namespace ashlar::distribute {

/// errors  those of a subvolume that neither finds the name nor reports it absent
Result<Void> NameCheck::look_up(Name& name) {
  Dict xdata = with_own_keys({});
  xdata.set_int(lookup_keys::for_certain, 1);
  Call call = call_;
  name.answers = ask_all(call, name.loc, xdata);
  for (const auto& answer : name.answers)
    if (!answer && !is_absent(answer.error().code)) return std::unexpected(answer.error());
  return Void{};
}

NameCheck::Diagnosis NameCheck::about(const Name& name, Child child, fsck::Kind kind,
                                      std::string condition) const {
  const Iatt& stat = name.answers[child]->stat;
  Diagnosis diagnosis{.finding = {.kind = kind,
                                  .path = name.path,
                                  .bytes = stat.is_dir() ? 0 : stat.size,
                                  .condition = std::move(condition)},
                      .child = child,
                      .stat = stat};
  for (const auto& answer : name.answers)
    if (answer && std::ranges::count(diagnosis.finding.objects, answer->stat.gfid) == 0)
      diagnosis.finding.objects.push_back(answer->stat.gfid);
  return diagnosis;
}

Result<std::optional<NameCheck::Diagnosis>> NameCheck::diagnose(const Name& name) {
  TRY(std::optional<Diagnosis> diagnosis, find_endangered_copy(name));
  if (diagnosis) return diagnosis;
  if (std::ranges::any_of(name.answers, [](const auto& one) { return one && one->stat.is_dir(); }))
    return diagnose_directory(name);
  TRY(const Place place, ReplyEvaluator(context_).evaluate(name.loc, name.hashed, name.answers));
  diagnosis = diagnose_files(name, place);
  if (!diagnosis) diagnosis = diagnose_linktos(name, place);
  if (diagnosis) diagnosis->place = place;
  return diagnosis;
}

/// Finds a linkto file that has the last copy of a file, and that cannot regain its name.
Result<std::optional<NameCheck::Diagnosis>> NameCheck::find_endangered_copy(const Name& name) {
  const auto is_object = [&](const auto& answer) { return answer && !is_linkto(answer); };
  for (const Child child : all_) {
    if (!is_linkto(name.answers[child])) continue;
    const MigrationState copy = migration_state(*name.answers[child]);
    const bool has_content = copy.stat.size > 0 && copy.role != MigrationState::Role::disposable;
    if (!has_content && !copy.may_be_last_copy()) continue;
    const bool has_rival = std::ranges::any_of(name.answers, [&](const auto& answer) {
      return (is_object(answer) || may_be_last_copy(answer)) && answer->stat.gfid != copy.stat.gfid;
    });
    if (!has_rival && copy.may_be_last_copy()) continue;
    Name file{.loc = Loc::of(inodes().intern(copy.stat)), .path = name.path};
    TRY_VOID(look_up(file));
    if (std::ranges::any_of(file.answers, is_object)) continue;
    Diagnosis diagnosis = about(name, child, fsck::Kind::stale_linkto,
                                fmt::format("the linkto file on {} has the only copy of {}",
                                            child_name(child), fsck::gfid_path(copy.stat.gfid)));
    diagnosis.action = Action::move_aside;
    if (!copy.may_be_last_copy()) {
      diagnosis.finding.remedy = fsck::Remedy::manual;
      diagnosis.finding.condition +=
          ", which migrated to a removed subvolume; copy it from a brick";
    }
    return diagnosis;
  }
  return std::nullopt;
}

std::optional<NameCheck::Diagnosis> NameCheck::diagnose_directory(const Name& name) const {
  const Child first = *std::ranges::find_if(
      all_, [&](Child child) { return name.answers[child] && name.answers[child]->stat.is_dir(); });
  std::optional<Diagnosis> diagnosis;
  for (const Child child : all_) {
    const auto& answer = name.answers[child];
    if (!answer || answer->stat.gfid == name.answers[first]->stat.gfid) continue;
    if (is_linkto(answer)) {
      diagnosis = about(name, child, fsck::Kind::stale_linkto,
                        fmt::format("{} has a linkto file for a directory", child_name(child)));
      diagnosis->place = {.cached = first, .stat = name.answers[first]->stat};
      continue;
    }
    diagnosis = about(name, child, fsck::Kind::duplicate_name,
                      fmt::format("{} has a directory, and {} has {}; rename one on its bricks",
                                  child_name(first), child_name(child),
                                  answer->stat.is_dir() ? "another" : "a file"));
    diagnosis->finding.remedy = fsck::Remedy::manual;
    break;
  }
  return diagnosis;
}

std::optional<NameCheck::Diagnosis> NameCheck::diagnose_files(const Name& name,
                                                              const Place& place) const {
  const ReplyEvaluator evaluator(context_);
  for (const Child child : all_)
    if (evaluator.source_of(name.answers, child))
      return about(name, child, fsck::Kind::leftover,
                   fmt::format("its migration to {} was interrupted", child_name(child)));
  for (const Child child : all_) {
    const auto& answer = name.answers[child];
    if (!place.cached || child == place.cached || !answer || is_linkto(answer)) continue;
    const bool is_same_file = answer->stat.gfid == place.stat.gfid;
    Diagnosis diagnosis =
        about(name, child, fsck::Kind::duplicate_name,
              fmt::format("clients see {}; {} has {}", child_name(*place.cached), child_name(child),
                          is_same_file ? "a second copy" : "another file"));
    if (!place.is_consistent || place.is_origin(child, answer->stat)) return diagnosis;
    diagnosis.action = is_same_file ? Action::drop_copy : Action::move_aside;
    if (is_same_file)
      diagnosis.finding.remedy =
          answer->stat.is_regular() ? fsck::Remedy::purge : fsck::Remedy::manual;
    return diagnosis;
  }
  return std::nullopt;
}

std::optional<NameCheck::Diagnosis> NameCheck::diagnose_linktos(const Name& name,
                                                                const Place& place) const {
  for (const Child child : all_) {
    const auto& answer = name.answers[child];
    if (!is_linkto(answer)) continue;
    const bool is_needed = child == name.hashed && place.has_linkto;
    if (answer->stat.size > 0 && place.exists() && answer->stat.gfid == place.stat.gfid) {
      Diagnosis diagnosis =
          about(name, child, fsck::Kind::leftover,
                fmt::format("{} has data from a migration that is not running", child_name(child)));
      if (is_needed) diagnosis.action = Action::empty_linkto;
      return diagnosis;
    }
    if (is_needed) continue;
    const char* const fault = !place.exists() && may_be_last_copy(answer) ? "has the file's data"
                              : child == name.hashed ? "does not lead to the file"
                                                     : "is not on the hashed subvolume";
    return about(name, child, fsck::Kind::stale_linkto,
                 fmt::format("the linkto file on {} {}", child_name(child), fault));
  }
  if (!place.cached || name.answers[name.hashed] || !name.is_miss_final) return std::nullopt;
  return about(name, *place.cached, fsck::Kind::missing_linkto,
               fmt::format("the file is on {}, but clients look only on {}",
                           child_name(*place.cached), child_name(name.hashed)));
}

}  // namespace ashlar::distribute
