// glusterfind: lists the changes of a volume for incremental backups. Its messages on standard
// output are GlusterFS's, because scripts match them. See docs/guide/incremental-backups.md.
#include <fcntl.h>
#include <fmt/format.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <chrono>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/journal/change_list.h"
#include "client/journal/connection.h"
#include "client/journal/find_arguments.h"
#include "client/journal/session.h"
#include "client/journal/volume_tree.h"
#include "client/places.h"
#include "core/text/units.h"

namespace ashlar::journal {
namespace {

constexpr Nanos option_timeout = std::chrono::seconds(30);

std::unexpected<Error> refusal(std::string text) { return fail(Errno::ok, {}, std::move(text)); }

bool is_plain_name(std::string_view name) {
  return name.size() <= 255 && std::ranges::all_of(name, [](unsigned char letter) {
           return std::isalnum(letter) != 0 || letter == '_' || letter == '-';
         });
}

/// Blocks.
Result<Void> switch_journal_on(const std::string& volume) {
  std::array<std::string, 6> words = {ASHLAR_SBINDIR "/gluster", "volume", "set", volume,
                                      "changelog.changelog",     "on"};
  std::array<char*, 7> arguments{};
  std::ranges::transform(words, arguments.begin(), [](std::string& word) { return word.data(); });
  posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
  pid_t child = 0;
  const int failed =
      ::posix_spawn(&child, arguments[0], &actions, nullptr, arguments.data(), environ);
  ::posix_spawn_file_actions_destroy(&actions);
  if (failed != 0) return fail(static_cast<Errno>(failed), {}, "cannot run " + words[0]);
  if (int status = 0; ::waitpid(child, &status, 0) == child && status == 0) return Void{};
  return refusal("Failed to set volume option changelog.changelog on");
}

/// Moves the reader to the end, and switches the journal on if it is off. Suspends.
Result<Void> start_now(Reader& reader, const std::string& volume) {
  const auto is_off = [&] {
    reader.skip_to_end();
    return std::ranges::any_of(reader.failures(), [](const Reader::Failure& failure) {
      return failure.error == Errno::nodata;
    });
  };
  if (is_off()) {
    TRY_VOID(offload([&] { return switch_journal_on(volume); }));
    for (const Nanos end = Lane::current().now() + option_timeout;
         is_off() && Lane::current().now() < end;)
      this_fiber::sleep_for(std::chrono::milliseconds(50));
  }
  return check_bricks(reader, volume);
}

Result<Void> add_top_names(VolumeTree& tree, SessionState& state) {
  TRY(const std::vector<VolumeTree::Entry> entries, tree.list(VolumeTree::root()));
  std::set<std::string> names = std::move(state.top_names).value_or(std::set<std::string>());
  for (const VolumeTree::Entry& entry : entries) names.insert(entry.path);
  state.top_names = std::move(names);
  return Void{};
}

class OutputFile {
 public:
  explicit OutputFile(const FindArguments& arguments)
      : arguments_(arguments), file_(arguments.outfile) {}

  Result<Void> add(std::string_view tag, const std::string& path) {
    std::string text = path;
    if (arguments_.prefix != ".") text = std::filesystem::path(arguments_.prefix) / path;
    // The rest of such a name would be read as a line of its own, which could delete anything.
    if (arguments_.is_raw && text.contains('\n'))
      return refusal(
          fmt::format("The path {} has a newline; leave out --no-encode", escape_path(text)));
    return file_.write(fmt::format("{}{}{}\n", tag, tag.empty() ? "" : arguments_.separator,
                                   arguments_.is_raw ? text : escape_path(text)));
  }
  NewFile& file() { return file_; }

 private:
  const FindArguments& arguments_;
  NewFile file_;
};

Result<Void> list_everything(const FindArguments& arguments, VolumeTree& tree, OutputFile& out) {
  return tree.walk(VolumeTree::root(), [&](const VolumeTree::Entry& entry) -> Result<Void> {
    if (arguments.type == (entry.is_directory ? "f" : "d")) return Void{};
    return out.add(arguments.full_tag, entry.path);
  });
}

Result<Void> list_changes(const FindArguments& arguments, Reader& reader, VolumeTree& tree,
                          SessionState& state, OutputFile& out) {
  ChangeList changes(tree, !arguments.is_namespace_only);
  read_all(reader, [&](const Batch& batch) {
    for (const Batch::Gap& gap : batch.gaps)
      fmt::print(stderr, "Warning: {}; the directories that may have changed are listed anew\n",
                 gap_text(gap));
    changes.add(batch);
    return !changes.is_everything();
  });
  if (changes.is_everything()) reader.skip_to_end();
  if (Result<Void> complete = check_bricks(reader, arguments.volume); !complete) {
    if (arguments.needs_all_bricks || complete.error() == Errno::nodata) return complete;
    fmt::print(stderr, "Warning: {}; the list lacks its changes\n", error_text(complete.error()));
  }
  return changes.write(state.top_names, [&](ChangeList::Tag tag, const std::string& path) {
    constexpr std::array<std::string_view, 3> words = {"DELETE", "NEW", "MODIFY"};
    return out.add(words.at(static_cast<std::size_t>(tag)), path);
  });
}

/// Writes the output file of `pre` or `query`, and advances `state`.
Result<Void> generate(const FindArguments& arguments, SessionState& state) {
  if (!arguments.is_full && arguments.type != "both")
    return refusal("--type can only be used with --full");
  OutputFile out(arguments);
  TRY_VOID(out.file().write(""));
  const auto listed =
      with_volume(arguments.volume, arguments.is_debug, [&](Xlator& top) -> Result<Void> {
        VolumeTree tree(top);
        Reader reader(top, state.position,
                      {.until_s = arguments.end_s > 0 ? arguments.end_s : Cursor::latest_s});
        const bool has_session = arguments.command == "pre";
        if (arguments.is_full && has_session) TRY_VOID(start_now(reader, arguments.volume));
        TRY_VOID(arguments.is_full ? list_everything(arguments, tree, out)
                                   : list_changes(arguments, reader, tree, state, out));
        if (has_session && (arguments.is_full || !state.top_names))
          TRY_VOID(add_top_names(tree, state));
        state.position = reader.position();
        state.time_s = reader.complete_until_s();
        return Void{};
      });
  TRY_VOID(listed);
  return out.file().commit();
}

void report_output(const FindArguments& arguments) {
  fmt::print("Generated output file {}\n",
             std::filesystem::absolute(arguments.outfile).lexically_normal().string());
}

Result<Void> run_query(const FindArguments& arguments) {
  if (arguments.end_s > 0 && arguments.since_s == 0)
    return refusal("Please specify --since-time as well");
  if (arguments.is_full ? arguments.end_s > 0 : arguments.since_s == 0)
    return refusal("Please specify either {--since-time and optionally --end-time} or --full");
  if (arguments.end_s > 0 && arguments.end_s < arguments.since_s)
    return refusal("--end-time is before --since-time");
  SessionState state{.position = {.since_s = arguments.since_s}};
  TRY_VOID(generate(arguments, state));
  report_output(arguments);
  return Void{};
}

Result<Void> run_create(const FindArguments& arguments, Session& session) {
  if (session.exists() && !arguments.is_forced)
    return refusal(fmt::format("Session {} already created", arguments.session));
  SessionState state;
  const auto connected =
      with_volume(arguments.volume, arguments.is_debug, [&](Xlator& top) -> Result<Void> {
        Reader reader(top, {.since_s = top.lane().wall_time().sec});
        TRY_VOID(start_now(reader, arguments.volume));
        state = {.time_s = reader.complete_until_s(), .position = reader.position()};
        VolumeTree tree(top);
        return add_top_names(tree, state);
      });
  TRY_VOID(connected);
  TRY_VOID(session.lock());
  if (!session.exists() || arguments.resets_time) {
    TRY_VOID(session.store_next(state));
    TRY_VOID(session.advance());
  }
  fmt::print("Session {} created with volume {}\n", arguments.session, arguments.volume);
  return Void{};
}

Result<Void> run_pre(const FindArguments& arguments, const Session& session) {
  if (session.has_next() && !arguments.regenerates)
    return refusal("Post command is not run after last pre, use --regenerate-outfile");
  TRY(SessionState state, session.load());
  TRY_VOID(generate(arguments, state));
  TRY_VOID(session.store_next(state));
  report_output(arguments);
  return Void{};
}

Result<Void> run_list(const FindArguments& arguments) {
  std::set<std::pair<std::string, std::string>> found;
  if (std::filesystem::exists(sessions_directory))
    for (const auto& session : std::filesystem::directory_iterator(sessions_directory))
      if (session.is_directory())
        for (const auto& volume : std::filesystem::directory_iterator(session))
          found.emplace(session.path().filename(), volume.path().filename());
  std::string rows;
  for (const auto& [name, volume] : found) {
    const Session session(name, volume);
    if (!session.exists() || (!arguments.session.empty() && name != arguments.session) ||
        (!arguments.volume.empty() && volume != arguments.volume))
      continue;
    const Result<SessionState> state = session.load();
    rows += fmt::format("{:25} {:25} {:25}\n", name, volume,
                        state ? units::local_time_text(state->time_s) : "Session Corrupted");
  }
  if (!rows.empty())
    fmt::print("{:25} {:25} {:25}\n{:-<75}\n{}", "SESSION", "VOLUME", "SESSION TIME", "", rows);
  else if (arguments.session.empty() && arguments.volume.empty())
    fmt::print("No sessions found.\n");
  else
    return refusal("Invalid Session");
  return Void{};
}

Result<Void> run_find(const FindArguments& arguments) {
  const std::string& command = arguments.command;
  if (command == "list") return run_list(arguments);
  if (!is_plain_name(arguments.volume)) return refusal("Invalid volume " + arguments.volume);
  if (command == "query") return run_query(arguments);
  if (arguments.session.size() < 2 || arguments.session == "default" ||
      !is_plain_name(arguments.session))
    return refusal(
        fmt::format("Invalid session {}: a name has 2 to 255 letters, digits, '_' and "
                    "'-', and is not \"default\"",
                    arguments.session));
  Session session(arguments.session, arguments.volume);
  if (command == "create") return run_create(arguments, session);
  if (!session.exists())
    return refusal(
        fmt::format("Session {} not created with volume {}. A session exists only on the node "
                    "that created it; see 'glusterfind list'",
                    arguments.session, arguments.volume));
  TRY_VOID(session.lock());
  if (command == "pre") return run_pre(arguments, session);
  if (command == "post" && !session.has_next())
    return refusal("Pre script is not run. Run 'glusterfind pre' before each 'post'");
  TRY_VOID(command == "post" ? session.advance() : session.remove());
  fmt::print("Session {} with volume {} {}\n", arguments.session, arguments.volume,
             command == "post" ? "updated" : "deleted");
  return Void{};
}

int find_main(int argc, char** argv) {
  if (argc == 2 && std::string_view(argv[1]) == "--version")
    return std::puts(places::version_text) < 0 ? 1 : 0;
  const Result<FindArguments> arguments = parse_find_arguments(argc, argv);
  if (!arguments) {
    fmt::print(stderr, "{}glusterfind: error: {}\n", find_usage, arguments.error().detail);
    return 2;
  }
  if (arguments->command == "help") {
    fmt::print("{}", find_usage);
    return 0;
  }
  const Result<Void> outcome = run_find(*arguments);
  if (!outcome) fmt::print(stderr, "{}\n", error_text(outcome.error()));
  return outcome ? 0 : 1;
}

}  // namespace
}  // namespace ashlar::journal

int main(int argc, char** argv) {
  try {
    return ashlar::journal::find_main(argc, argv);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "%s\n", error.what());
    return 1;
  }
}
