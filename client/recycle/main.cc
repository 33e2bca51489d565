// gluster-recycle: lists, restores and purges what a user has deleted (docs/man/gluster-recycle.1).
// It works on a mount with the caller's own permissions.
#include <fcntl.h>
#include <fmt/format.h>
#include <getopt.h>
#include <pwd.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <limits>
#include <map>
#include <ranges>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include "client/places.h"
#include "client/recycle/contents.h"
#include "client/recycle/restore.h"
#include "client/recycle/selection.h"
#include "client/recycle/system.h"
#include "core/text/text_parts.h"
#include "core/text/units.h"
#include "protocol/recycle.h"

namespace ashlar::recycle {
namespace {

constexpr std::string_view usage =
    "usage: gluster-recycle list [--all] [OPTION...] [PATH]\n"
    "       gluster-recycle restore [--all] [--yes] [--to DIRECTORY] [OPTION...] PATH\n"
    "       gluster-recycle purge [--yes] [OPTION...] PATH\n"
    "options:\n"
    "  --since TIME, --until TIME  only deletions of this period: YYYY-MM-DD [HH:MM[:SS]],\n"
    "                              or an age such as 30m, 12h or 2d\n"
    "  --user USER                 the bin of another user (for root)\n"
    "  --all                       list every file instead of one line for each tree;\n"
    "                              restore the deletions of all processes\n"
    "  --to DIRECTORY              restore PATH into this directory of the same mount\n"
    "  --yes                       purge, or restore beside existing files, without asking\n";

constexpr std::uint64_t ns_per_second = 1'000'000'000;
/// Deletions that are further apart belong to different runs.
constexpr std::uint64_t run_gap_ns = 60 * ns_per_second;

struct Request {
  std::string command, path = ".", to;
  std::uint64_t since_ns = 0, until_ns = std::numeric_limits<std::uint64_t>::max();
  bool has_since = false, takes_all = false, is_confirmed = false;
  uid_t uid = ::geteuid();
};

using Items = std::vector<const Item*>;

// --- The command line ---------------------------------------------------------------------------

/// Returns the first nanosecond of the day, minute or second, or with `is_end` the last one.
Result<std::uint64_t> limit_ns(const Request& request, const char* text, bool is_end) {
  const Result<units::Period> period = units::parse_time(text, std::time(nullptr));
  if (!period)
    return fail(Errno::inval, {},
                fmt::format("\"{}\" is not a time; give {}", text, period.error().detail));
  if (request.command == "purge" && !period->ambiguity.empty())
    return fail(Errno::inval, {}, fmt::format("\"{}\" is ambiguous: {}", text, period->ambiguity));
  const auto seconds = static_cast<std::uint64_t>(
      std::clamp<std::int64_t>(is_end ? period->last_s : period->first_s, 0, 10'000'000'000));
  return seconds * ns_per_second + (is_end ? ns_per_second - 1 : 0);
}

/// A limit that is null is open.
Result<Void> set_period(Request& request, const char* since, const char* until) {
  request.has_since = since != nullptr;
  if (since != nullptr) {
    TRY(request.since_ns, limit_ns(request, since, false));
  }
  if (until != nullptr) {
    TRY(request.until_ns, limit_ns(request, until, true));
  }
  if (request.until_ns < request.since_ns)
    return fail(Errno::inval, {}, "--until is before --since");
  return Void{};
}

Result<uid_t> parse_user(const std::string& text) {
  if (const passwd* user = ::getpwnam(text.c_str())) return user->pw_uid;
  uid_t uid = 0;
  if (parse_whole(text, uid)) return uid;
  return fail(Errno::inval, {}, fmt::format("there is no user \"{}\"", text));
}

Result<Request> parse_request(int argc, char** argv) {
  constexpr std::array<option, 8> options = {{{"since", required_argument, nullptr, 's'},
                                              {"until", required_argument, nullptr, 'n'},
                                              {"user", required_argument, nullptr, 'u'},
                                              {"to", required_argument, nullptr, 't'},
                                              {"all", no_argument, nullptr, 'a'},
                                              {"yes", no_argument, nullptr, 'y'},
                                              {"help", no_argument, nullptr, 'h'}}};
  Request request;
  const char *since = nullptr, *until = nullptr;
  for (int found = 0; (found = ::getopt_long(argc, argv, "h", options.data(), nullptr)) != -1;) {
    if (found == 's' || found == 'n') {
      (found == 's' ? since : until) = optarg;
    } else if (found == 'y') {
      request.is_confirmed = true;
    } else if (found == 'u') {
      TRY(request.uid, parse_user(optarg));
    } else if (found == 't' && *optarg != '\0') {
      request.to = optarg;
    } else if (found == 'a') {
      request.takes_all = true;
    } else if (found == 'h') {
      return Request{.command = "help"};
    } else {
      return fail(Errno::inval, {}, "invalid option");
    }
  }
  if (optind < argc) request.command = argv[optind++];
  const bool is_list = request.command == "list", is_restore = request.command == "restore";
  if (!is_list && !is_restore && request.command != "purge")
    return fail(Errno::inval, {}, "the command must be list, restore or purge");
  if (argc - optind > 1 || (optind == argc ? !is_list : *argv[optind] == '\0'))
    return fail(Errno::inval, {}, "name one path");
  if ((request.takes_all && !is_list && !is_restore) || (!request.to.empty() && !is_restore))
    return fail(Errno::inval, {}, "--all is for list and restore, and --to for restore");
  if (optind < argc) request.path = argv[optind];
  TRY_VOID(set_period(request, since, until));
  return request;
}

// --- The mount ----------------------------------------------------------------------------------

struct Place {
  Directory mount;
  std::string mount_path;  ///< Without a final slash.
  std::string top;         ///< From the volume's root; empty for the root.
};

/// The path need not exist.
Result<Place> locate(const std::string& given) {
  namespace fs = std::filesystem;
  std::error_code error;
  fs::path path = fs::absolute(given, error);
  if (!error) path = fs::weakly_canonical(path, error);
  if (error) return fail(Errno::inval, {}, error.message());
  if (!path.has_filename()) path = path.parent_path();
  for (fs::path at = path;; at = at.parent_path()) {
    Result<Directory> directory = Directory::open(at);
    if (!directory && directory.error() == Errno::notconn)
      return std::unexpected(directory.error());
    if (directory && directory->gfid() == Gfid::root()) {
      const std::string mount_path = at == "/" ? "" : at.string();
      return Place{.mount = *std::move(directory),
                   .mount_path = mount_path,
                   .top = path == at ? "" : path.string().substr(mount_path.size())};
    }
    if (at == at.parent_path())
      return fail(Errno::inval, {}, "it is not on a mount of a whole Ashlar volume");
  }
}

// --- Commands -----------------------------------------------------------------------------------

/// Splits the items wherever a minute passes without a deletion.
std::vector<Items> runs_of(const Items& items) {
  std::vector<Items> runs;
  for (const Item* item : items) {
    if (runs.empty() || item->entry.time_ns - runs.back().back()->entry.time_ns > run_gap_ns)
      runs.emplace_back();
    runs.back().push_back(item);
  }
  return runs;
}

std::string size_text(std::uint64_t bytes) {
  if (bytes < 1024) return fmt::format("{}B", bytes);
  auto value = static_cast<double>(bytes) / 1024;
  std::string_view units = "KMGTPE";
  for (; value >= 1024; units.remove_prefix(1)) value /= 1024;
  return fmt::format("{:.1f}{}B", value, units.front());
}

struct Row {
  std::uint64_t time_ns = 0, files = 0, bytes = 0;
  const Item* top = nullptr;
};

/// One row for each tree that the run has removed. Records whose name is in use again are left
/// out.
std::map<std::string, Row> rows_of(const Request& request, const Place& place,
                                   const Contents& contents, const Items& run) {
  std::map<std::string, Row> rows;
  for (const Item* item : run) {
    const bool is_file = item->entry.kind == Entry::Kind::file;
    struct stat file{};
    const std::string path = is_file ? contents.entry_path(*item) : place.mount_path + item->path;
    if ((::lstat(path.c_str(), &file) == 0) != is_file) continue;
    const Item* top = item;
    for (const Item* above = nullptr;
         !request.takes_all && (above = contents.parent_of(*top).removal) != nullptr &&
         is_within(above->path, place.top) && above->entry.time_ns <= run.back()->entry.time_ns;)
      top = above;
    Row& row = rows[fmt::format("{:016x}{}", top->entry.time_ns, top->path)];
    if (row.top == nullptr) row = {.time_ns = item->entry.time_ns, .top = top};
    row.files += item->is_directory() ? 0 : 1;
    row.bytes += static_cast<std::uint64_t>(file.st_size);
  }
  return rows;
}

int list(const Request& request, const Place& place, const Contents& contents, const Items& items) {
  bool has_header = false;
  for (const Items& run : runs_of(items)) {
    for (const auto& [order, row] : rows_of(request, place, contents, run)) {
      if (!std::exchange(has_header, true))
        fmt::print("{:<19} {:>7} {:>8}  PATH\n", "DELETED", "FILES", "SIZE");
      fmt::print("{} {:>7} {:>8}  {}{}\n", units::local_time_text(row.time_ns / ns_per_second),
                 row.files, size_text(row.bytes), printable(place.mount_path + row.top->path),
                 row.top->is_directory() ? "/" : "");
    }
  }
  return 0;
}

std::string counted(std::size_t files, std::size_t directories) {
  return fmt::format("{} {} and {} {}", files, files == 1 ? "file" : "files", directories,
                     directories == 1 ? "directory" : "directories");
}

/// Keeps the record of a directory that a remaining entry needs for its path.
Restore::Counts remove_entries(const Place& place, const Contents& contents, const Items& items) {
  std::map<Gfid, std::size_t> children;
  for (const Item& item : contents.items()) ++children[item.entry.parent];
  Restore::Counts counts;
  Progress progress("removing entries", items.size());
  for (const Item* item : items) {
    progress.step();
    if (item->is_directory() && children[item->record.stat.gfid] != 0) continue;
    const auto remove = [&](const std::string& path) {
      return path.empty() || ::unlinkat(contents.bin().fd(), path.c_str(), 0) == 0 ||
             errno == ENOENT;
    };
    if (remove(item->hour + "/" + item->name) && remove(item->long_name)) {
      --children[item->entry.parent];
      ++(item->is_directory() ? counts.directories : counts.files);
    } else {
      const Error error = system_error().error();
      complain(place.mount_path + item->path, error);
      ++counts.failures;
    }
  }
  return counts;
}

/// Prints the paths on the standard error, the newest first.
void show_paths(const Place& place, const Items& items) {
  constexpr std::size_t shown_max = 20;
  Progress::clear();
  for (const Item* item : items | std::views::reverse | std::views::take(shown_max))
    fmt::print(stderr, "  {}{}\n", printable(place.mount_path + item->path),
               item->is_directory() ? "/" : "");
  if (items.size() > shown_max) fmt::print(stderr, "  and {} more\n", items.size() - shown_max);
}

bool is_answer_yes() {
  std::array<char, 8> answer{};
  return std::fgets(answer.data(), answer.size(), stdin) != nullptr &&
         (::strcasecmp(answer.data(), "y\n") == 0 || ::strcasecmp(answer.data(), "yes\n") == 0);
}

/// Without a terminal, nobody can look at the selection, so it needs --yes.
Result<Void> confirm_restore(const Place& place, const Items& items) {
  Progress::clear();
  fmt::print(stderr,
             "These would return beside existing files. A journal or a lock file that a program "
             "has deleted on purpose can then damage its data:\n");
  show_paths(place, items);
  if (::isatty(STDIN_FILENO) == 1) {
    fmt::print(stderr, "Restore them? (y/n) ");
    if (is_answer_yes()) return Void{};
  }
  return fail(Errno::canceled, {},
              "nothing was restored; name each file that you want, use --to, or add --yes");
}

Result<int> restore(const Request& request, const Place& place, const Contents& contents,
                    const Items& items) {
  Restore::Plan plan{.mount_path = place.mount_path,
                     .top = place.top,
                     .is_for_other_user = request.uid != ::geteuid()};
  if (!request.to.empty()) {
    const Result<Place> target = locate(request.to);
    if (!target || target->mount_path != place.mount_path)
      return fail(Errno::xdev, {}, "--to must name a directory on the same mount");
    TRY(plan.elsewhere, Directory::open_or_create(request.to));
  }
  std::vector<Items> runs = request.has_since ? std::vector<Items>{items} : runs_of(items);
  // The record of a restored directory stays while older entries need it, and must not hide them.
  const auto is_restored = [&](const Item* item) {
    const Result<Directory> now = place.mount.child(item->path);
    const Result<Gfid> gfid = now ? now->gfid() : Gfid::null();
    return item->is_directory() && gfid && is_same_lineage(*gfid, item->record.stat.gfid);
  };
  Items series;
  for (bool is_done = false; !is_done; runs.pop_back()) {
    series.insert(series.begin(), runs.back().begin(), runs.back().end());
    is_done = runs.size() == 1 || !std::ranges::all_of(runs.back(), is_restored);
  }
  const Selection selection = request.takes_all
                                  ? Selection{.chosen = series, .others = {}}
                                  : select_deletions(place.mount, contents, series, place.top);
  if (!selection.others.empty()) {
    Progress::clear();
    fmt::print(stderr,
               "Other processes have deleted these, so they stay in the bin. Name those that you "
               "want. --all restores them too, but an old journal damages its database:\n");
    show_paths(place, selection.others);
  }
  if (!request.is_confirmed && joins_surviving_files(place.mount, contents, selection.chosen, plan))
    TRY_VOID(confirm_restore(place, selection.chosen));
  const Restore::Counts counts =
      Restore(place.mount, contents, std::move(plan)).run(selection.chosen);
  // A later restore would use these records again, and bring back old names and modes.
  const std::size_t leftovers = remove_entries(place, contents, counts.restored).failures;
  fmt::print("restored {}\n", counted(counts.files, counts.directories));
  return counts.failures + leftovers == 0 && selection.is_whole ? 0 : 1;
}

/// Asks the user, unless the program runs without a terminal, as in a script.
bool confirm_purge(const Request& request, const Items& items) {
  if (request.is_confirmed || ::isatty(STDIN_FILENO) != 1) return true;
  const auto directories =
      static_cast<std::size_t>(std::ranges::count_if(items, &Item::is_directory));
  Progress::clear();
  fmt::print(stderr, "Permanently remove {} from the recycle bin? (y/n) ",
             counted(items.size() - directories, directories));
  return is_answer_yes();
}

Result<int> purge(const Request& request, const Place& place, const Contents& contents,
                  const Items& items) {
  if (!confirm_purge(request, items)) return fail(Errno::canceled, {}, "nothing was purged");
  const Restore::Counts counts = remove_entries(place, contents, items);
  fmt::print("purged {}\n", counted(counts.files, counts.directories));
  return counts.failures == 0 ? 0 : 1;
}

Result<int> run(const Request& request) {
  const std::string named = request.path.substr(0, request.path.find_last_not_of('/') + 1);
  // locate() follows the link, although the user may mean what was deleted under its name.
  if (std::error_code absent;
      request.command == "purge" && std::filesystem::is_symlink(named, absent))
    return fail(Errno::inval, {},
                "it is a symbolic link; name its target, or rename the link first");
  TRY(const Place place, locate(request.path));
  const auto nothing = [&]() -> Result<int> {
    if (request.command == "list") return 0;
    const bool has_period =
        request.has_since || request.until_ns != std::numeric_limits<std::uint64_t>::max();
    return fail(Errno::noent, {},
                fmt::format("the recycle bin of user {} has nothing from there{}; each user has a "
                            "bin, and root selects one with --user",
                            request.uid, has_period ? " in that period" : ""));
  };
  const Result<Contents> contents = Contents::read(place.mount, request.uid);
  if (!contents && contents.error() == Errno::noent) return nothing();
  if (!contents) return fail(Errno::io, {}, "cannot read the bin: " + contents.error().detail);
  Items items;
  for (const Item& item : contents->items())
    if (is_within(item.path, place.top) && item.entry.time_ns >= request.since_ns &&
        item.entry.time_ns <= request.until_ns)
      items.push_back(&item);
  TRY(const int status, items.empty()                  ? nothing()
                        : request.command == "list"    ? list(request, place, *contents, items)
                        : request.command == "restore" ? restore(request, place, *contents, items)
                                                       : purge(request, place, *contents, items));
  return contents->unreadable() == 0 ? status : 1;
}

}  // namespace
}  // namespace ashlar::recycle

int main(int argc, char** argv) {
  using namespace ashlar::recycle;  // NOLINT(google-build-using-namespace): this program's own
  if (argc == 2 && std::string_view(argv[1]) == "--version")
    return std::puts(ashlar::places::version_text) < 0 ? 1 : 0;
  const ashlar::Result<Request> request = parse_request(argc, argv);
  if (!request) {
    fmt::print(stderr, "gluster-recycle: {}\n{}", request.error().detail, usage);
    return 2;
  }
  if (request->command == "help") {
    fmt::print("{}", usage);
    return 0;
  }
  const ashlar::Result<int> status = run(*request);
  if (!status) complain(request->path, status.error());
  return status.value_or(1);
}
