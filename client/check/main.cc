// The program behind `gluster volume check` (docs/guide/volume-check.md):
//
//   check {text|json} VOLUME {report|repair|purge} MIN-AGE-SECONDS [OBSTACLE]
//
// An obstacle is a sentence that says why the report cannot be complete.
#include <fmt/format.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <nlohmann/json.hpp>

#include "client/check/check.h"
#include "client/journal/connection.h"
#include "client/places.h"
#include "core/text/name_text.h"
#include "core/text/units.h"
#include "protocol/check/progress_file.h"
#include "protocol/json/bytes.h"

namespace ashlar::fsck {
namespace {

constexpr int exit_clean = 0, exit_findings = 1, exit_incomplete = 2;

std::string rounded_size(std::uint64_t bytes) {
  constexpr std::array units = {"KB", "MB", "GB", "TB", "PB"};
  if (bytes < 1024) return fmt::format("{}B", bytes);
  auto size = static_cast<double>(bytes) / 1024;
  std::size_t unit = 0;
  for (; size >= 1024 && unit + 1 < units.size(); ++unit) size /= 1024;
  return fmt::format("{:.1f}{}", size, units.at(unit));
}

std::string counted(std::uint64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

/// Prints text as the check proceeds, or one JSON document at its end.
class Printer {
 public:
  Printer(std::string volume, bool is_json) : volume_(std::move(volume)), is_json_(is_json) {}

  void add_finding(const Finding& finding) {
    constexpr std::array remedies = {"repair", "purge", "manual"};
    const auto remedy = static_cast<std::size_t>(finding.remedy) % remedies.size();
    ++findings_;
    bytes_ += finding.bytes;
    left_.at(remedy) += !finding.is_repaired;
    if (is_json_) {
      json_findings_.push_back({{"kind", name_of(finding.kind)},
                                {"path", finding.path},
                                {"size", finding.bytes},
                                {"condition", finding.condition},
                                {"remedy", remedies.at(remedy)},
                                {"action", finding.action},
                                {"repaired", finding.is_repaired}});
      return;
    }
    show_progress("");
    const std::string line = fmt::format(
        "{:15}  {}  {}  {}{}{}", name_of(finding.kind), finding.path, rounded_size(finding.bytes),
        finding.condition, finding.action.empty() ? "" : "; ", finding.action);
    fmt::print("{}\n", name_text::for_terminal_reversibly(line));
    std::fflush(stdout);
  }

  /// A subvolume that is down fails in every directory, so only the log has all problems.
  void add_problem(const std::string& text) {
    constexpr std::size_t shown_max = 100;
    if (problems_.size() == shown_max) return;
    problems_.push_back(text);
    show_progress("");
    if (!is_json_) fmt::print(stderr, "Warning: {}\n", name_text::for_terminal(text));
  }

  void show_progress(const std::string& line) {
    if (shows_progress_ && line != progress_) fmt::print(stderr, "\r\033[K{}", line);
    progress_ = line;
  }

  /// Returns the exit status.
  int finish(const Result<Void>& outcome, const Summary& summary) {
    show_progress("");
    std::string failure;
    if (!outcome) failure = outcome.error().detail;
    if (!outcome && failure.empty()) failure = describe(outcome.error());
    if (is_json_)
      print_json(outcome ? Errno::ok : outcome.error().code, failure, summary);
    else if (outcome)
      print_summary(summary);
    else
      fmt::print(stderr, "volume check: failed: {}\n", name_text::for_terminal(failure));
    if (std::fflush(stdout) != 0 || !outcome || !summary.is_complete()) return exit_incomplete;
    return remaining() > 0 ? exit_findings : exit_clean;
  }

 private:
  using Json = nlohmann::ordered_json;

  std::uint64_t left(Remedy remedy) const { return left_.at(static_cast<std::size_t>(remedy)); }
  std::uint64_t remaining() const { return left_[0] + left_[1] + left_[2]; }

  void print_summary(const Summary& summary) const {
    if (summary.is_continued) fmt::print("Continued a check that had been interrupted.\n");
    fmt::print("Checked {}: ", counted(summary.objects, "object"));
    if (findings_ == 0)
      fmt::print("no findings.");
    else
      fmt::print("{}, {}.", counted(findings_, "finding"), rounded_size(bytes_));
    if (remaining() < findings_) fmt::print(" Repaired {}.", findings_ - remaining());
    if (remaining() > 0 && summary.is_read_only)
      fmt::print(" The volume is read-only, so they cannot be repaired.");
    else if (left(Remedy::repair) > 0)
      fmt::print(" Run 'gluster volume check {} repair'.", volume_);
    else if (left(Remedy::purge) > 0)
      fmt::print(" Only 'gluster volume check {} purge' removes {} of them.", volume_,
                 left(Remedy::purge));
    if (left(Remedy::manual) > 0)
      fmt::print(" The check cannot repair {} of them.", left(Remedy::manual));
    fmt::print("\n");
    if (summary.young > 0)
      fmt::print("Ignored {} that changed within min-age.\n", counted(summary.young, "object"));
    if (summary.skipped > 0)
      fmt::print(
          "Skipped {} with a pending heal, as volume-check.log lists; repeat the check after "
          "self-heal.\n",
          counted(summary.skipped, "object"));
    if (summary.problems > 0)
      fmt::print("The check is incomplete because of {}.\n", counted(summary.problems, "problem"));
  }

  void print_json(Errno code, const std::string& failure, const Summary& summary) const {
    const Json document = {{"opRet", failure.empty() ? 0 : -1},
                           {"opErrno", static_cast<int>(code)},
                           {"opErrstr", failure},
                           {"volCheck",
                            {{"complete", failure.empty() && summary.is_complete()},
                             {"readOnly", summary.is_read_only},
                             {"continued", summary.is_continued},
                             {"objects", summary.objects},
                             {"remaining", remaining()},
                             {"young", summary.young},
                             {"skipped", summary.skipped},
                             {"finding", json_findings_},
                             {"problem", problems_}}}};
    fmt::print("{}\n", json_bytes::print(document, 2));
  }

  const std::string volume_;
  const bool is_json_;
  const bool shows_progress_ = ::isatty(STDERR_FILENO) == 1;
  std::string progress_;
  std::uint64_t findings_ = 0, bytes_ = 0;
  std::array<std::uint64_t, 3> left_{};  ///< By remedy.
  Json json_findings_ = Json::array();
  std::vector<std::string> problems_;
};

/// The progress of a check for `gluster health`, and its position for the next check.
class CheckFiles {
 public:
  explicit CheckFiles(const std::string& volume)
      : progress_path_(ProgressFile::path(places::run_dir, volume)),
        position_path_(fmt::format("{}/check-{}.position", places::run_dir, volume)) {}

  /// Returns the position of a check that was interrupted within the last day.
  std::optional<Position> read_position(std::int64_t now_s) const {
    constexpr std::int64_t age_max_s = 86400;
    struct stat st{};
    if (::stat(position_path_.c_str(), &st) != 0 || st.st_mtime < now_s - age_max_s) return {};
    Dict message;
    message.set_bytes(message_key, read_file(position_path_, SIZE_MAX).value_or(""));
    Result<Position> position = from_xdata<Position>(message);
    return position ? std::optional(*std::move(position)) : std::nullopt;
  }

  /// errors  an outdated position can be neither replaced nor removed
  Result<Void> write(std::uint64_t permille, const std::optional<Position>& position, Nanos now) {
    if (!first_) first_ = {permille, now};
    const auto seconds =
        static_cast<std::uint64_t>((now - first_->second) / std::chrono::seconds(1));
    const std::uint64_t left_s =
        permille > first_->first ? seconds * (1000 - permille) / (permille - first_->first) : 0;
    Errno code = replace_file(progress_path_, ProgressFile{::getpid(), permille, left_s}.encode(),
                              SyncPolicy::none);
    if (code == Errno::ok && position)
      code = replace_file(position_path_, *to_xdata(*position).get_bytes(message_key),
                          SyncPolicy::none);
    if (code != Errno::ok)
      Log("check").warning("cannot save the progress in {}: {}", places::run_dir, describe(code));
    return code == Errno::ok && position ? Void{} : remove_position();
  }

  /// A check that was refused leaves the files of the one that is running.
  Result<Void> finish(bool has_ended) const {
    // A progress file that stays does no harm, because it counts only while its process runs.
    if (first_) ::unlink(progress_path_.c_str());
    return has_ended ? remove_position() : Void{};
  }

 private:
  Result<Void> remove_position() const {
    if (::unlink(position_path_.c_str()) == 0) return Void{};
    const Errno code = last_errno();
    // A read-only file system also refuses to unlink a name that does not exist.
    if (::access(position_path_.c_str(), F_OK) != 0 && errno == ENOENT) return Void{};
    return fail(code, {},
                fmt::format("cannot remove the outdated position {}: {}; remove it, or the next "
                            "check may skip a part of the volume",
                            position_path_, describe(code)));
  }

  const std::string progress_path_, position_path_;
  std::optional<std::pair<std::uint64_t, Nanos>> first_;  ///< The first progress, and its time.
};

int check_main(const std::vector<std::string>& words) {
  const Result<std::int64_t> min_age_s =
      units::parse_whole_seconds(words.size() > 4 ? words[4] : "");
  if (!min_age_s) {
    fmt::print(stderr, "Run this program as 'gluster volume check'.\n");
    return exit_incomplete;
  }
  // Killing the gluster command ends the check, even if its caller ignores SIGTERM.
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  const std::string& volume = words[2];
  Printer printer(volume, words[1] == "json");
  Settings settings{.mode = words[3] == "purge"    ? Mode::purge
                            : words[3] == "repair" ? Mode::repair
                                                   : Mode::report,
                    .min_age_s = *min_age_s,
                    .confirm_graph = {},
                    .on_finding = [&](const Finding& finding) { printer.add_finding(finding); },
                    .on_problem = [&](const std::string& text) { printer.add_problem(text); },
                    .on_progress = [&](const std::string& line) { printer.show_progress(line); }};
  Summary summary;
  const auto add_problem = [&](const std::string& text) {
    ++summary.problems;
    printer.add_problem(text);
  };
  for (const std::string& obstacle : std::span(words).subspan(5)) add_problem(obstacle);
  const journal::Tool tool{.name = "volume-check",
                           .purpose = "check a volume",
                           .log_level = LogLevel::info,
                           .loads_shard = true};
  CheckFiles files(volume);
  const Result<Void> outcome =
      journal::with_graph(volume, tool, [&](Xlator& top, const journal::ConfirmGraph& confirm) {
        settings.confirm_graph = confirm;
        settings.earlier_position = files.read_position(top.lane().wall_time().sec);
        settings.on_position = [&](std::uint64_t permille,
                                   const std::optional<Position>& position) {
          return files.write(permille, position, top.lane().now());
        };
        return run(top, settings, summary);
      });
  if (const Result<Void> finished = files.finish(outcome.has_value()); !finished)
    add_problem(finished.error().detail);
  return printer.finish(outcome, summary);
}

}  // namespace
}  // namespace ashlar::fsck

int main(int argc, char** argv) {
  try {
    return ashlar::fsck::check_main({argv, argv + argc});
  } catch (const std::exception& error) {
    std::fprintf(stderr, "%s\n", error.what());
    return ashlar::fsck::exit_incomplete;
  }
}
