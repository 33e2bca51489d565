// Finds out from the heal state of a replica set or disperse set which of its copies are stale, and
// which files would have too few good copies without some of them.
#pragma once

#include <functional>
#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <vector>

#include "glusterd/services/copy_reader.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// A brick, or its copy in a snapshot.
struct SurveyedCopy {
  Brick brick;
  bool is_leaving = false;
  CopyState state = CopyState::unreachable;
  bool is_arbiter = false;
  bool is_unverified = false;
  bool is_unsynced = false;  ///< It counts as unverified because it has made no checkpoint.
  bool is_stale = false;     ///< It lacks a change that another copy has.
  bool has_damage = false;   ///< It has a file with corrupted or unreadable blocks.
  /// Why its node runs but may not read it. The copy is then unreachable, and not lost.
  std::string obstacle = {};
};

struct SetSurvey {
  std::vector<SurveyedCopy> copies;
  /// The paths of the first few objects for which the copies that stay do not suffice.
  std::vector<std::string> at_risk = {};
  /// The same for objects of which a copy that was read lacks a change.
  std::vector<std::string> awaiting_heal = {};
  bool has_fault_mark = false;  ///< A replica could not read a part of some file.
  /// The heal indices of the leaving copies have been read to their ends. They list every object
  /// with a change that the other copies lack.
  bool has_read_leaving = false;
};

/// Asks a copy one of the questions of copy_reader.h. Suspends.
using AskCopy = std::function<nlohmann::json(const Brick&, const nlohmann::json& args)>;

/// Asks the bricks that stay for a checkpoint, because only a sync reveals a failed write-back.
/// Returns an answer for each brick of the set. Suspends.
std::vector<nlohmann::json> request_checkpoints(std::span<const Brick> set,
                                                const std::function<bool(const Brick&)>& is_leaving,
                                                const AskCopy& ask);

/// Examines the root and each object in the heal indices and damage lists of the set. A copy on
/// which heal creates objects meanwhile is stale. Suspends.
/// is_decided   is called after each batch of objects, and can end the survey
/// checkpoints  the result of request_checkpoints(), if unsynced writes matter
/// cost         1 request to each copy for 1,000 objects
SetSurvey survey_set(const Volume& volume, std::span<const Brick> set,
                     const std::function<bool(const Brick&)>& is_leaving, const AskCopy& ask,
                     const std::function<bool(const SetSurvey&)>& is_decided,
                     std::span<const nlohmann::json> checkpoints = {});

/// For each of the files, which are deleted but still open, and for each brick: whether its copy is
/// known to lack data. Suspends.
std::vector<std::vector<bool>> find_stale_deleted(const Volume& volume, std::span<const Brick> set,
                                                  std::span<const nlohmann::json> gfids,
                                                  const AskCopy& ask);

}  // namespace ashlar::glusterd
