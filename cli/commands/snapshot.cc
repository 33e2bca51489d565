// The commands that create, show, use and delete snapshots.
#include "cli/render/snapshot.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <chrono>
#include <string_view>
#include <thread>

#include "cli/commands/arguments.h"
#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/commands/snapshot_diff.h"
#include "cli/render/fields.h"
#include "cli/render/render.h"
#include "cli/shell/session.h"

namespace ashlar::cli {
namespace {

// --- create, clone -------------------------------------------------------------------------------

/// `noun` is "Snapname" or "Clonename".
std::expected<void, Refusal> check_new_snapshot_name(const std::string& name,
                                                     std::string_view noun) {
  const auto is_allowed = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '_';
  };
  if (!name.empty() && std::ranges::all_of(name, is_allowed)) return {};
  return std::unexpected(Refusal::usage(
      fmt::format("{} can contain only alphanumeric, \"-\" and \"_\" characters", noun)));
}

Parsed parse_snapshot_create(Session&, Args args) {
  const auto wrong = [](std::string_view line) { return std::unexpected(Refusal::usage(line)); };
  if (args.size() < 2) return wrong("");
  const std::string& name = args[0];
  if (name.size() > 255)
    return wrong("snapshot create: failed: snapname cannot exceed 255 characters.");
  if (name == "all" || name == "volume" || name == "description" || name == "force")
    return std::unexpected(
        Refusal{.out = fmt::format("\"{}\" cannot be a snapname\n", name), .err = ""});
  TRY_VOID(check_new_snapshot_name(name, "Snapname"));
  Args rest = args.subspan(2);
  const bool has_time_stamp = rest.empty() || rest[0] != "no-timestamp";
  if (!has_time_stamp) rest = rest.subspan(1);
  const bool force = has_last_word(rest, "force") && (rest.size() != 2 || rest[0] != "description");
  if (force) rest = rest.first(rest.size() - 1);
  if (!rest.empty() && rest[0] != "description")
    return wrong(has_time_stamp ? "Creating multiple volume snapshot is not supported as of now"
                                : "Invalid Syntax.");
  if (rest.size() == 1) return wrong("Please provide a description");
  const std::string description =
      rest.empty() ? "" : fmt::format("{}", fmt::join(rest.subspan(1), " "));
  if (description.size() > 1024) return wrong("The description cannot exceed 1024 characters.");
  return request(cli_protocol::op::snapshot_create, {{"name", name},
                                                     {"volname", args[1]},
                                                     {"timestamp", has_time_stamp},
                                                     {"description", description},
                                                     {"force", force}});
}

Parsed parse_snapshot_clone(Session&, Args args) {
  if (args.size() != 2) return std::unexpected(Refusal::usage());
  TRY_VOID(check_new_snapshot_name(args[0], "Clonename"));
  TRY_VOID(check_new_volume_name(args[0]));
  return request(cli_protocol::op::snapshot_clone, {{"clone", args[0]}, {"name", args[1]}});
}

std::string capture_progress_text(const nlohmann::json& progress) {
  const std::int64_t files = number(progress, "files");
  const std::int64_t estimate = number(progress, "files_estimate");
  return fmt::format("Captured {}{} files and {} on all bricks", files,
                     estimate > files ? fmt::format(" of about {}", estimate) : "",
                     human_size(static_cast<double>(number(progress, "bytes"))));
}

/// A capture continues after a restart of glusterd, so this waits a minute for glusterd's return.
Result<Reply> poll_capture(Session& session, const Request& poll) {
  constexpr int attempts_max = 60;
  for (int attempt = 1;; ++attempt) {
    Result<Reply> reply = session.call(poll);
    if (reply || reply.error() != Errno::notconn || attempt == attempts_max) return reply;
    session.show_progress("Waiting for glusterd");
    std::this_thread::sleep_for(std::chrono::seconds(1));
  }
}

/// Polls until the capture that `begun` reports has ended. glusterd paces the replies.
Result<Reply> await_capture(Session& session, Reply begun) {
  const Request poll =
      request(cli_protocol::op::snapshot_progress, {{"uuid", text(begun.data, "uuid")}});
  for (;;) {
    Result<Reply> reply = poll_capture(session, poll);
    const bool has_failed = !reply || reply->op_ret != 0;
    const bool is_over = has_failed || flag(reply->data, "is_done");
    session.show_progress(is_over ? "" : capture_progress_text(reply->data));
    if (has_failed) return reply;
    if (!is_over) continue;
    begun.data.update(reply->data);
    return begun;
  }
}

// --- activate, deactivate, restore ---------------------------------------------------------------

Parsed parse_snapshot_activate(Session&, Args args) {
  const bool force = args.size() == 2 && args[1] == "force";
  if (args.size() != 1 && !force) return std::unexpected(Refusal::usage());
  return request(cli_protocol::op::snapshot_activate,
                 {{"name", args[0]}, {"is_on", true}, {"force", force}});
}

Parsed parse_snapshot_deactivate(Session& session, Args args) {
  if (args.size() != 1) return std::unexpected(Refusal::usage());
  if (!session.confirm("Deactivating snap will make its data inaccessible. Do you want to "
                       "continue?"))
    return std::unexpected(Refusal::declined());
  return request(cli_protocol::op::snapshot_activate,
                 {{"name", args[0]}, {"is_on", false}, {"force", false}});
}

Parsed parse_snapshot_restore(Session& session, Args args) {
  if (args.size() != 1) return std::unexpected(Refusal::usage());
  if (!session.confirm("Restore operation will replace the original volume with the snapshotted "
                       "volume. Do you still want to continue?"))
    return std::unexpected(Refusal::declined());
  return request(cli_protocol::op::snapshot_restore, {{"name", args[0]}});
}

// --- list, info, status, delete ------------------------------------------------------------------

/// Selects one snapshot, those of a volume, or all if there are no arguments.
Parsed snapshot_selection(std::string_view op, Args args) {
  if (args.size() > 2 || (args.size() == 2 && args[0] != "volume") ||
      (!args.empty() && args.back().empty()))
    return std::unexpected(Refusal::usage());
  return request(op, {{"name", args.size() == 1 ? args[0] : ""},
                      {"volname", args.size() == 2 ? args[1] : ""}});
}

/// Asks before several snapshots are deleted, unless there are none. Also asks if glusterd cannot
/// tell their number.
bool confirm_deletion_of_all(Session& session, const Request& deletion) {
  if (session.options().script_mode) return true;
  const Result<Reply> listed =
      session.call(request(cli_protocol::op::snapshot_list, deletion.args));
  std::string count = "an unknown number of";
  if (listed && listed->op_errno == cli_protocol::op_errno::no_such_volume) return true;
  if (listed && listed->op_ret == 0)
    count = std::to_string(field(listed->data, "snapshots").size());
  const std::string& volume = text(deletion.args, "volname");
  return count == "0" ||
         session.confirm(fmt::format(
             "{} contains {} snapshot(s).\nDo you still want to continue and delete them? ",
             volume.empty() ? "System" : "Volume (" + volume + ")", count));
}

Parsed parse_snapshot_delete(Session& session, Args args) {
  if (args.empty()) return std::unexpected(Refusal::usage());
  const bool is_all = args.size() == 1 && args[0] == "all";
  Parsed deletion = snapshot_selection(cli_protocol::op::snapshot_delete, is_all ? Args() : args);
  if (!deletion) return deletion;
  const bool is_confirmed =
      is_all || args.size() == 2
          ? confirm_deletion_of_all(session, *deletion)
          : session.confirm(
                "Deleting snap will erase all the information about the snap. Do you "
                "still want to continue?");
  return is_confirmed ? deletion : std::unexpected(Refusal::declined());
}

Parsed parse_snapshot_info(Session&, Args args) {
  return snapshot_selection(cli_protocol::op::snapshot_list, args);
}

Parsed parse_snapshot_status(Session&, Args args) {
  return snapshot_selection(cli_protocol::op::snapshot_status, args);
}

Parsed parse_snapshot_list(Session&, Args args) {
  if (args.size() > 1) return std::unexpected(Refusal::usage());
  return request(cli_protocol::op::snapshot_list,
                 {{"name", ""}, {"volname", args.empty() ? "" : args[0]}});
}

constexpr Command snapshot_command(std::string_view words, std::string_view usage,
                                   decltype(Command::parse) parse, decltype(Command::show) show,
                                   decltype(Command::await) await = nullptr) {
  return {.words = words, .usage = usage, .parse = parse, .show = show, .await = await};
}

}  // namespace

std::span<const Command> snapshot_commands() {
  static constexpr Command commands[] = {
      snapshot_command("snapshot activate", pattern::snapshot_activate, parse_snapshot_activate,
                       show_snapshot_activate),
      snapshot_command("snapshot clone", pattern::snapshot_clone, parse_snapshot_clone,
                       show_snapshot_clone, await_capture),
      snapshot_command("snapshot create", pattern::snapshot_create, parse_snapshot_create,
                       show_snapshot_create, await_capture),
      snapshot_command("snapshot deactivate", pattern::snapshot_deactivate,
                       parse_snapshot_deactivate, show_snapshot_activate),
      snapshot_command("snapshot delete", pattern::snapshot_delete, parse_snapshot_delete,
                       show_snapshot_delete),
      {.words = "snapshot diff", .usage = pattern::snapshot_diff, .local = diff_snapshots},
      snapshot_command("snapshot info", pattern::snapshot_info, parse_snapshot_info,
                       show_snapshot_info),
      snapshot_command("snapshot list", pattern::snapshot_list, parse_snapshot_list,
                       show_snapshot_list),
      snapshot_command("snapshot restore", pattern::snapshot_restore, parse_snapshot_restore,
                       show_snapshot_restore),
      snapshot_command("snapshot status", pattern::snapshot_status, parse_snapshot_status,
                       show_snapshot_status),
  };
  return commands;
}

}  // namespace ashlar::cli
