// The files that a rebalance, a remove-brick or a class run has not migrated, by reason. The
// rebalance process reports them as one line of text, which glusterd stores and shows.
#pragma once

#include <fmt/format.h>

#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/text/text_parts.h"
#include "protocol/keys.h"

namespace ashlar::remaining_files {

enum class Reason : std::uint8_t {
  locked,
  changing,
  no_room,
  fuller,
  clone,
  mode,
  unknown_links,
  error,
  arrived,
  unlinked
};

struct ReasonText {
  std::string_view code;    ///< It is stored and printed, and must not change.
  std::string_view cause;   ///< Follows the word "because".
  std::string_view remedy;  ///< What lets the next task migrate the files.
};

/// In the order of Reason. Scripts search a status for "completed", "failed", "stopped" and "in
/// progress", so the texts avoid these words.
inline constexpr auto reason_texts = std::to_array<ReasonText>({
    {"locked", "of a POSIX lock that a program holds", "Stop the programs that hold the locks"},
    {"changing", "clients made changes during every attempt",
     "Pause the programs that change or rename the files"},
    {"no-room", "no suitable subvolume has room", "Add bricks, or delete files"},
    {"fuller", "the target would become fuller than the source",
     "Use the rebalance's 'force' if you accept that"},
    {"clone", "a clone that migrates becomes a full copy",
     "Use the rebalance's 'force' if you accept that"},
    {"mode", "the mode is 1000, or has both the set-group-ID and the sticky bit",
     "Clear the sticky bit with chmod through a mount"},
    {"unknown-links", "the bricks do not record all hard links",
     "With storage.gfid2path on, remove the additional links and create them again"},
    {"error", "of errors", "Remove the causes that the log of the task names"},
    {"arrived", "the migration had already ended or passed by",
     "Remount the clients that have missed the change of the volume"},
    {"unlinked", "a file that was deleted while it is open cannot migrate",
     "Stop the programs that 'lsof +L1' shows on the clients"},
});

constexpr const ReasonText& text_of(Reason reason) {
  return reason_texts.at(static_cast<std::size_t>(reason));
}

struct Group {
  static constexpr std::size_t paths_max = 10;
  std::uint64_t files = 0;
  std::vector<std::string> paths;  ///< Of the first files. None is empty or has control characters.
};
using Groups = std::map<Reason, Group>;

/// Returns fields that each end with a tab: for each group its code, its number of files, its paths
/// and an empty field.
inline std::string encode(const Groups& groups) {
  std::string text;
  for (const auto& [reason, group] : groups) {
    text += fmt::format("{}\t{}\t", text_of(reason).code, group.files);
    for (const std::string& path : group.paths) text.append(path).append("\t");
    text += '\t';
  }
  return text;
}

/// Counts the files of an unknown code, which a later release may send, under Reason::error.
inline Groups decode(std::string_view text) {
  const auto next_field = [&] { return take_until(text, '\t'); };
  Groups groups;
  while (!text.empty()) {
    const std::string_view code = next_field(), number = next_field();
    Reason reason = Reason::error;
    for (std::size_t i = 0; i < reason_texts.size(); ++i)
      if (reason_texts.at(i).code == code) reason = static_cast<Reason>(i);
    std::uint64_t files = 0;
    std::from_chars(number.data(), number.data() + number.size(), files);
    Group& group = groups[reason];
    group.files += files;
    for (std::string_view path = next_field(); !path.empty(); path = next_field())
      group.paths.emplace_back(path);
  }
  return groups;
}

/// "2 files remain because ...", without a full stop.
inline std::string summary(Reason reason, const Group& group) {
  return fmt::format("{} {} because {}", group.files,
                     group.files == 1 ? "file remains" : "files remain", text_of(reason).cause);
}

/// The summary, followed by the paths.
inline std::string summary_with_paths(Reason reason, const Group& group) {
  std::string text = summary(reason, group);
  for (const std::string& path : group.paths)
    text.append(&path == group.paths.data() ? ": " : ", ").append(path);
  if (!group.paths.empty() && group.files > group.paths.size()) text += " and others";
  return text;
}

}  // namespace ashlar::remaining_files
