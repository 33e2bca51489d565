// Parses the command line of glusterfind, which is GlusterFS's.
#include "client/journal/find_arguments.h"

#include <fmt/format.h>
#include <getopt.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstring>
#include <ctime>
#include <string_view>
#include <variant>
#include <vector>

#include "core/text/units.h"

namespace ashlar::journal {
namespace {

using Find = FindArguments;

struct FindOption {
  const char* name;
  std::string_view commands;
  std::variant<bool Find::*, std::string Find::*, std::int64_t Find::*> member;
};

/// The first one is also -N.
constexpr std::array<FindOption, 16> find_options = {{
    {"only-namespace-changes", "pre query", &Find::is_namespace_only},
    {"debug", "create delete list pre query post", &Find::is_debug},
    {"force", "create", &Find::is_forced},
    {"reset-session-time", "create", &Find::resets_time},
    {"session", "list", &Find::session},
    {"volume", "list", &Find::volume},
    {"regenerate-outfile", "pre", &Find::regenerates},
    {"since-time", "query", &Find::since_s},
    {"end-time", "query", &Find::end_s},
    {"full", "pre query", &Find::is_full},
    {"no-encode", "pre query", &Find::is_raw},
    {"disable-partial", "pre query", &Find::needs_all_bricks},
    {"output-prefix", "pre query", &Find::prefix},
    {"tag-for-full-find", "pre query", &Find::full_tag},
    {"type", "pre query", &Find::type},
    {"field-separator", "pre query", &Find::separator},
}};
constexpr int first_option_code = 256;

std::unexpected<Error> wrong(std::string text) { return fail(Errno::inval, {}, std::move(text)); }

Result<Void> set_option(Find& arguments, const FindOption& option, const char* value) {
  if (const auto* flag = std::get_if<bool Find::*>(&option.member)) arguments.** flag = true;
  if (const auto* text = std::get_if<std::string Find::*>(&option.member))
    arguments.** text = value;
  if (const auto* time = std::get_if<std::int64_t Find::*>(&option.member)) {
    // As in GlusterFS, a number of any length counts seconds since 1970.
    const bool is_number = std::strspn(value, "0123456789") == std::strlen(value);
    const Result<units::Period> period =
        units::parse_time(fmt::format("{}{}", is_number ? "@" : "", value), std::time(nullptr));
    if (!period || period->first_s <= 0)
      return wrong(fmt::format("--{} needs a time in seconds since 1970, or {}", option.name,
                               period ? "a later date" : period.error().detail));
    arguments.** time = *time == &Find::end_s ? period->last_s : period->first_s;
  }
  return Void{};
}

/// `argv` begins with the command. Returns the other words.
Result<std::vector<std::string>> take_find_options(Find& arguments, int argc, char** argv) {
  std::vector<option> table;
  for (std::size_t i = 0; i < find_options.size(); ++i)
    if (const FindOption& known = find_options[i]; known.commands.contains(arguments.command))
      table.push_back({known.name, known.member.index() == 0 ? no_argument : required_argument,
                       nullptr, first_option_code + static_cast<int>(i)});
  table.push_back({});
  const char* letters = find_options.front().commands.contains(arguments.command) ? ":N" : ":";
  for (int code = 0; (code = ::getopt_long(argc, argv, letters, table.data(), nullptr)) != -1;) {
    if (code == ':') return wrong(fmt::format("{} needs a value", argv[optind - 1]));
    if (code == '?')
      return wrong(fmt::format("{} has no option {}", arguments.command, argv[optind - 1]));
    TRY_VOID(
        set_option(arguments, find_options.at(code == 'N' ? 0 : code - first_option_code), optarg));
  }
  return std::vector<std::string>(argv + optind, argv + argc);
}

std::vector<std::string*> operands_of(Find& arguments) {
  if (arguments.command == "list") return {};
  if (arguments.command == "query") return {&arguments.volume, &arguments.outfile};
  if (arguments.command == "pre")
    return {&arguments.session, &arguments.volume, &arguments.outfile};
  return {&arguments.session, &arguments.volume};
}

}  // namespace

const char* const find_usage =
    R"(usage: glusterfind create SESSION VOLUME [--force] [--reset-session-time]
       glusterfind pre SESSION VOLUME OUTFILE [--regenerate-outfile] [OPTION...]
       glusterfind post SESSION VOLUME
       glusterfind query VOLUME OUTFILE {--since-time TIME [--end-time TIME] | --full} [OPTION...]
       glusterfind list [--session SESSION] [--volume VOLUME]
       glusterfind delete SESSION VOLUME
options: --full [--type f|d|both] [--tag-for-full-find TAG], -N, --only-namespace-changes,
         --output-prefix PATH, --field-separator TEXT, --no-encode, --disable-partial, --debug
)";

Result<FindArguments> parse_find_arguments(int argc, char** argv) {
  if (std::any_of(argv, argv + argc,
                  [](std::string_view word) { return word == "-h" || word == "--help"; }))
    return Find{.command = "help"};
  if (argc < 2) return wrong("a command is required");
  Find arguments{.command = argv[1]};
  constexpr std::array<std::string_view, 6> commands = {"create", "delete", "list",
                                                        "pre",    "query",  "post"};
  if (std::ranges::find(commands, arguments.command) == commands.end())
    return wrong("unknown command " + arguments.command);
  TRY(const std::vector<std::string> words, take_find_options(arguments, argc - 1, argv + 1));
  const std::vector<std::string*> operands = operands_of(arguments);
  if (words.size() != operands.size() || std::ranges::count(words, "") > 0)
    return wrong(fmt::format("{} needs {} arguments", arguments.command, operands.size()));
  for (std::size_t i = 0; i < words.size(); ++i) *operands[i] = words[i];
  if (arguments.type != "f" && arguments.type != "d" && arguments.type != "both")
    return wrong("--type must be f, d or both");
  return arguments;
}

}  // namespace ashlar::journal
