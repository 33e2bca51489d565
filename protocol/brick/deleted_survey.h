// Compares the lists of deleted files that the bricks of a set keep. The self-heal daemon and heal
// info share this, so that they agree on the files that lack a copy.
#pragma once

#include <algorithm>
#include <map>
#include <vector>

#include "core/xlator.h"
#include "protocol/brick/deleted_files.h"

namespace ashlar::deleted_files {

struct SurveyedFile {
  std::vector<std::size_t> holders;  ///< The positions of the bricks that list it.
  bool is_in_use = false;            ///< A client has it open, or is expected to open it again.
  bool is_complete = false;          ///< Every brick that is up lists it.
  bool is_overdue = false;           ///< All bricks are up, and every copy is overdue.

  /// A client may still read it, so its copies must be equal.
  bool matters() const { return is_in_use || is_complete; }
  bool lacks_copy() const { return is_in_use && !is_complete; }
};
using Survey = std::map<Gfid, SurveyedFile>;

/// cost  1 round trip, and 1 for every few thousand files. Suspends.
inline Result<std::map<Gfid, State>> list(Xlator& brick, Call call) {
  constexpr std::size_t entry_bytes = sizeof(Gfid) + 1;
  std::map<Gfid, State> files;
  for (Gfid last;;) {
    Ipc op{.op = list_ipc};
    op.xdata.set_gfid(keys::gfid_req, last);
    TRY(const Ipc::Reply reply, brick.fop(call, op));
    std::string_view page = reply.xdata.get_bytes(list_key).value_or("");
    const std::size_t before = files.size();
    for (; page.size() >= entry_bytes; page.remove_prefix(entry_bytes)) {
      std::ranges::copy(page.substr(0, sizeof(Gfid)), last.bytes.begin());
      if (!last.is_null()) files.emplace(last, static_cast<State>(page[sizeof(Gfid)]));
    }
    if (files.size() == before) return files;
  }
}

/// Leaves out the bricks that are down. The result is empty if a brick runs GlusterFS or a release
/// before 0.5.0, because heal cannot reach its deleted files. Suspends.
inline Result<Survey> survey_once(const std::vector<Xlator*>& bricks, const Call& call) {
  const auto lists = parallel(bricks, [&](Xlator* brick) { return list(*brick, call); });
  Survey survey;
  std::size_t up = 0;
  for (std::size_t brick = 0; brick < lists.size(); ++brick) {
    if (lists[brick]) {
      ++up;
      for (const auto& [gfid, state] : *lists[brick]) survey[gfid].holders.push_back(brick);
    } else if (const Error& error = lists[brick].error();
               error == Errno::opnotsupp || error == Errno::nosys) {
      return Survey();
    } else if (error != Errno::notconn) {
      return std::unexpected(error);
    }
  }
  for (auto& [gfid, file] : survey) {
    std::map<State, std::size_t> counts;
    for (const std::size_t brick : file.holders) ++counts[lists[brick]->at(gfid)];
    // Heal cannot restore a file that most bricks have freed.
    file.is_in_use = counts[State::open] + counts[State::awaited] > 0 &&
                     2 * (up - file.holders.size()) <= bricks.size();
    file.is_complete = file.holders.size() == up;
    file.is_overdue = up == bricks.size() && counts[State::overdue] == file.holders.size();
  }
  return survey;
}

/// As survey_once(). An unlink or a close that is in progress has reached only some bricks, so a
/// file counts as lacking a copy only if it still does a moment later. Suspends.
inline Result<Survey> survey(const std::vector<Xlator*>& bricks, const Call& call) {
  TRY(Survey first, survey_once(bricks, call));
  if (std::ranges::none_of(first, [](const auto& one) { return one.second.lacks_copy(); }))
    return first;
  this_fiber::sleep_for(std::chrono::milliseconds(250));
  TRY(Survey second, survey_once(bricks, call));
  std::erase_if(second, [&](const auto& one) {
    const auto before = first.find(one.first);
    return one.second.lacks_copy() && (before == first.end() || !before->second.lacks_copy());
  });
  return second;
}

}  // namespace ashlar::deleted_files
