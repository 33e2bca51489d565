// The option table of glusterfs and glusterfsd. The options are GlusterFS's, which include
// GNU-style optional values ("--flag[=VALUE]"), so the parser is getopt_long(3).
#include "glusterfsd/command_line.h"

#include <fmt/format.h>
#include <getopt.h>
#include <unistd.h>

#include <algorithm>
#include <functional>
#include <set>

#include "client/places.h"
#include "client/volfile_source.h"
#include "core/log/log_settings.h"
#include "core/options.h"
#include "core/text/units.h"
#include "rpc/tls/secure_access.h"

namespace ashlar {
namespace {

using Apply = std::function<Result<Void>(Arguments&, const std::string&)>;

struct Row {
  const char* name;
  char letter;       ///< 0: long form only.
  int argument;      ///< no_argument, required_argument, optional_argument.
  const char* what;  ///< Placeholder of the argument in --help.
  const char* doc;
  Apply apply;
};

Apply text(std::string Arguments::* member) {
  return [member](Arguments& a, const std::string& value) -> Result<Void> {
    a.*member = value;
    return Void{};
  };
}

/// A bare flag means on.
Apply flag(bool MountOptions::* member) {
  return [member](Arguments& a, const std::string& value) -> Result<Void> {
    TRY(a.mount.*member, value.empty() ? Result<bool>(true) : option_text::parse_bool(value));
    return Void{};
  };
}

template <class T>
Apply number(T MountOptions::* member, std::int64_t low, std::int64_t high) {
  return [=](Arguments& a, const std::string& value) -> Result<Void> {
    TRY(const std::int64_t parsed, option_text::parse_int(value));
    if (parsed < low || parsed > high)
      return fail(Errno::inval, {}, fmt::format("a number from {} to {}", low, high));
    a.mount.*member = static_cast<T>(parsed);
    return Void{};
  };
}

Apply timeout(double MountOptions::* member) {
  return [member](Arguments& a, const std::string& value) -> Result<Void> {
    const Result<double> seconds = units::parse_duration(value);
    if (!seconds && value != "inf")
      return fail(Errno::inval, {}, "a number of seconds, or " + seconds.error().detail);
    a.mount.*member = seconds.value_or(std::numeric_limits<double>::infinity());
    return Void{};
  };
}

Result<Void> set_subdir(Arguments& a, const std::string& value) {
  a.mount.subdir = value;
  return Void{};
}

Result<Void> set_credential(Arguments& a, const std::string& value) {
  if (!value.starts_with('/')) return fail(Errno::inval, {}, "the absolute path of a file");
  a.credential = value;
  return Void{};
}

Result<Void> set_gid_timeout(Arguments& a, const std::string& value) {
  TRY(const std::int64_t seconds, units::parse_whole_seconds(value));
  if (seconds > (1 << 30)) return fail(Errno::inval, {}, "at most 1073741824 seconds");
  a.mount.gid_timeout_s = static_cast<decltype(a.mount.gid_timeout_s)>(seconds);
  return Void{};
}

Apply port(std::uint16_t Arguments::* member) {
  return [member](Arguments& a, const std::string& value) -> Result<Void> {
    TRY(const std::int64_t parsed, option_text::parse_int(value));
    if (parsed < 1 || parsed > 65535) return fail(Errno::inval, {}, "a port from 1 to 65535");
    a.*member = static_cast<std::uint16_t>(parsed);
    return Void{};
  };
}

Apply descriptor(int Arguments::* member) {
  return [member](Arguments& a, const std::string& value) -> Result<Void> {
    const Result<std::int64_t> parsed = option_text::parse_int(value);
    if (!parsed || *parsed < 0 || *parsed > std::numeric_limits<int>::max())
      return fail(Errno::inval, {}, "the number of an open file descriptor");
    a.*member = static_cast<int>(*parsed);
    return Void{};
  };
}

Apply answer(std::string text) {
  return [text = std::move(text)](Arguments& a, const std::string&) -> Result<Void> {
    a.answer = text + "\n";
    return Void{};
  };
}

/// Accepted because scripts pass it; the log says why it does nothing.
Apply no_effect(const char* name, const char* reason) {
  return [=](Arguments& a, const std::string&) -> Result<Void> {
    a.without_effect.push_back(fmt::format("--{}: {}", name, reason));
    return Void{};
  };
}

Apply refuse(const char* reason) {
  return [=](Arguments&, const std::string&) -> Result<Void> {
    return fail(Errno::opnotsupp, {}, reason);
  };
}

Result<Void> add_override(Arguments& a, const std::string& value) {
  const std::size_t equals = value.find('=');
  const std::size_t dot = value.find('.');
  if (equals == std::string::npos || dot == std::string::npos || dot > equals || dot == 0)
    return fail(Errno::inval, {}, "XLATOR-NAME.OPTION=VALUE");
  a.overrides.push_back({.pattern = value.substr(0, dot),
                         .key = value.substr(dot + 1, equals - dot - 1),
                         .value = value.substr(equals + 1)});
  return Void{};
}

/// For an option that is a boolean or "auto". Without a value, it is on.
template <class Mode>
Apply on_off_or_auto(Mode MountOptions::* member) {
  return [member](Arguments& a, const std::string& value) -> Result<Void> {
    if (value == "auto") {
      a.mount.*member = Mode::automatic;
      return Void{};
    }
    TRY(const bool on, value.empty() ? Result<bool>(true) : option_text::parse_bool(value));
    a.mount.*member = on ? Mode::on : Mode::off;
    return Void{};
  };
}

Result<Void> add_server(Arguments& a, const std::string& value) {
  a.volfile_servers.push_back(value);
  return Void{};
}

Result<Void> set_transport(Arguments& a, const std::string& value) {
  if (value != "socket" && value != "tcp" && value != "unix" && value != "rdma")
    return fail(Errno::inval, {}, "socket, tcp, unix or rdma");
  a.volfile_server_transport = value;
  return Void{};
}

Result<Void> set_brick_ports(Arguments& a, const std::string& value) {
  const std::size_t comma = value.find(',');
  const auto port_in = [](const std::string& text) -> Result<std::uint16_t> {
    const auto number = option_text::parse_int(text);
    if (!number || *number < 0 || *number > 65535) return fail(Errno::inval, {}, "a port number");
    return static_cast<std::uint16_t>(*number);
  };
  TRY(a.brick_port, port_in(value.substr(0, comma)));
  if (comma != std::string::npos) {
    TRY(a.brick_rdma_port, port_in(value.substr(comma + 1)));
  }
  return Void{};
}

Result<Void> set_log_level(Arguments& a, const std::string& value) {
  if (!parse_log_level(value, a.log_level))
    return fail(Errno::inval, {}, "one of DEBUG, WARNING, ERROR, INFO, CRITICAL, TRACE, NONE");
  return Void{};
}

Result<Void> set_logger(Arguments&, const std::string& value) {
  if (value != "gluster-log" && value != "syslog")
    return fail(Errno::inval, {}, "gluster-log or syslog");
  log_sink::set_uses_syslog(value == "syslog");
  return Void{};
}

Result<Void> set_local_time(Arguments&, const std::string& value) {
  TRY(const bool is_on, value.empty() ? Result<bool>(true) : option_text::parse_bool(value));
  log_sink::set_uses_local_time(is_on);
  return Void{};
}

Result<Void> set_debug(Arguments& a, const std::string&) {
  a.foreground = true;
  a.log_level = LogLevel::debug;
  a.log_file = "-";
  return Void{};
}

Result<Void> set_client_pid(Arguments& a, const std::string& value) {
  TRY(const std::int64_t pid, option_text::parse_int(value));
  a.mount.client_pid = static_cast<std::int32_t>(pid);
  return Void{};
}

// The file secure-access governs all of a host's connections to glusterd, including portmap
// queries, so this option can only confirm it.
Result<Void> check_secure_management(Arguments&, const std::string& value) {
  TRY(const bool is_wanted, value.empty() ? Result<bool>(true) : option_text::parse_bool(value));
  if (is_wanted == has_secure_access()) return Void{};
  return fail(Errno::opnotsupp, {},
              fmt::format("{} {}/secure-access instead, on every host",
                          is_wanted ? "make" : "remove", secure_access_directory));
}

Result<Void> accept_acl(Arguments& a, const std::string& value) {
  TRY(const bool is_on, value.empty() ? Result<bool>(true) : option_text::parse_bool(value));
  return is_on ? Void{} : no_effect("acl", "every mount honors ACLs")(a, value);
}

std::vector<Row> restart_rows() {
  constexpr int one = required_argument, maybe = optional_argument;
  return {
      {"supervise", 0, maybe, "BOOL", "Start a new client if the mount's client crashes",
       [](Arguments& a, const std::string& v) -> Result<Void> {
         TRY(a.is_supervised, v.empty() ? Result<bool>(true) : option_text::parse_bool(v));
         return Void{};
       }},
      {"restart", 0, one, "MOUNT-POINT", "Take a mount over from its client, without unmounting",
       text(&Arguments::restart)},
      {"resume", 0, one, "MAJOR:MINOR", "Take over a mount whose client has ended; for holders",
       text(&Arguments::resume)},
      {"device-fd", 0, one, "N", "With --resume: the holder's descriptor of /dev/fuse",
       descriptor(&Arguments::device_fd)},
      {"report-fd", 0, one, "N", "", descriptor(&Arguments::report_fd)},
      {"fuse-resend", 0, one, "BOOL", "", flag(&MountOptions::uses_resend)},
  };
}

const std::vector<Row>& rows() {
  constexpr int none = no_argument, one = required_argument, maybe = optional_argument;
  constexpr const char* own_threads = "one thread serves all requests, and none of them blocks it";
  static const std::vector<Row> table = {
      {"volfile", 'f', one, "VOLFILE", "File to use as VOLUME_FILE", text(&Arguments::volfile)},
      {"volfile-server", 's', one, "SERVER", "Server to get the volume file from; repeatable",
       add_server},
      {"volfile-server-port", 0, one, "PORT", "Listening port number of volfile server",
       port(&Arguments::volfile_server_port)},
      {"volfile-server-transport", 0, one, "TRANSPORT",
       "socket, tcp, unix or rdma; with rdma the volume file still comes over tcp", set_transport},
      {"volfile-id", 0, one, "KEY", "'key' of the volfile to be fetched from server",
       text(&Arguments::volfile_id)},
      {"credential", 0, one, "FILE", "Credential from 'gluster volume authorize'", set_credential},
      {"volume-name", 0, one, "XLATOR-NAME", "Root of the graph [default: the last volume]",
       text(&Arguments::volume_name)},
      {"xlator-option", 0, one, "XLATOR-NAME.OPTION=VALUE",
       "Add or override an option of the volumes that match", add_override},
      {"log-file", 'l', one, "LOGFILE", "File to use for logging", text(&Arguments::log_file)},
      {"log-level", 'L', one, "LOGLEVEL", "DEBUG, INFO, WARNING, ERROR, CRITICAL, TRACE or NONE",
       set_log_level},
      {"pid-file", 'p', one, "PIDFILE", "File to use as pid file", text(&Arguments::pid_file)},
      {"socket-file", 'S', one, "SOCKFILE", "Unix socket for glusterd",
       text(&Arguments::socket_file)},
      {"brick-name", 0, one, "BRICK-NAME", "Brick name to register with glusterd",
       text(&Arguments::brick_name)},
      {"brick-port", 0, one, "PORT[,RDMA-PORT]", "Ports to register with glusterd; 0: none for tcp",
       set_brick_ports},
      {"process-name", 0, one, "NAME", "Name shown to bricks", text(&Arguments::process_name)},
      {"no-daemon", 'N', none, "", "Run in foreground",
       [](Arguments& a, const std::string&) -> Result<Void> {
         a.foreground = true;
         return Void{};
       }},
      {"debug", 0, none, "", "Foreground, log level DEBUG, log to the console", set_debug},
      {"oom-score-adj", 0, one, "INTEGER", "Set oom_score_adj of the process",
       text(&Arguments::oom_score_adj)},
      {"acl", 0, maybe, "BOOL", "POSIX ACL support; it is always on", accept_acl},
      {"selinux", 0, maybe, "BOOL", "SELinux labels", flag(&MountOptions::selinux)},
      {"capability", 0, maybe, "BOOL", "File capabilities", flag(&MountOptions::capability)},
      {"aux-gfid-mount", 0, maybe, "BOOL", "Access by gfid through .gfid",
       flag(&MountOptions::aux_gfid_mount)},
      {"enable-ino32", 0, maybe, "BOOL", "32-bit inode numbers", flag(&MountOptions::enable_ino32)},
      {"fopen-keep-cache", 0, maybe, "BOOL|auto",
       "Keep the page cache when a file is opened; auto: unless the file may have changed",
       on_off_or_auto(&MountOptions::fopen_keep_cache)},
      {"kernel-writeback-cache", 0, maybe, "BOOL", "Let the kernel gather writes",
       flag(&MountOptions::kernel_writeback_cache)},
      {"auto-invalidation", 0, maybe, "BOOL", "Let the kernel drop pages of changed files",
       flag(&MountOptions::auto_invalidation)},
      {"read-only", 0, none, "", "Mount read-only", flag(&MountOptions::read_only)},
      {"immutable", 0, maybe, "BOOL", "Open the files of a read-only mount without a request",
       flag(&MountOptions::immutable)},
      {"idmap", 0, maybe, "BOOL", "Allow ID-mapped mounts", flag(&MountOptions::idmap)},
      {"nfs-export", 0, maybe, "BOOL", "File handles that last", flag(&MountOptions::nfs_export)},
      {"resolve-gids", 0, maybe, "BOOL", "Groups from the user database",
       flag(&MountOptions::resolve_gids)},
      {"use-readdirp", 0, maybe, "BOOL", "Read directories with attributes",
       flag(&MountOptions::use_readdirp)},
      {"fuse-flush-handle-interrupt", 0, maybe, "BOOL", "An interrupted close returns at once",
       flag(&MountOptions::flush_handle_interrupt)},
      {"direct-io-mode", 0, maybe, "BOOL|auto", "Bypass the page cache",
       on_off_or_auto(&MountOptions::direct_io)},
      {"subdir-mount", 0, one, "SUBDIR-PATH", "Mount a directory of the volume", set_subdir},
      {"fuse-mountopts", 0, one, "OPTIONS", "Further options for the kernel's mount",
       [](Arguments& a, const std::string& v) -> Result<Void> {
         a.mount.mount_flags = v;
         return Void{};
       }},
      {"attribute-timeout", 0, one, "SECONDS", "Kernel keeps attributes [default: 1]",
       timeout(&MountOptions::attribute_timeout_s)},
      {"entry-timeout", 0, one, "SECONDS", "Kernel keeps names [default: 1]",
       timeout(&MountOptions::entry_timeout_s)},
      {"negative-timeout", 0, one, "SECONDS", "Kernel keeps absent names [default: 0]",
       timeout(&MountOptions::negative_timeout_s)},
      {"gid-timeout", 0, one, "SECONDS", "Keep the groups of a process [default: 300]",
       set_gid_timeout},
      {"background-qlen", 0, one, "N", "The kernel's queue of background requests",
       number(&MountOptions::background_qlen, 16, 65536)},
      {"congestion-threshold", 0, one, "N", "Where the kernel calls it congested",
       number(&MountOptions::congestion_threshold, 12, 65536)},
      {"attr-times-granularity", 0, one, "NS", "Granularity of times",
       number(&MountOptions::attr_times_granularity_ns, 1, 1'000'000'000)},
      {"lru-limit", 0, one, "N", "Unused inodes that the kernel may keep; 0: no limit",
       number(&MountOptions::lru_limit, 0, 1ll << 40)},
      {"invalidate-limit", 0, one, "N", "Invalidations that may be due at a time; 0: no limit",
       number(&MountOptions::invalidate_limit, 0, 1ll << 40)},
      {"client-pid", 0, one, "PID", "Process id that stands in every call", set_client_pid},
      {"no-root-squash", 0, maybe, "BOOL", "Exempt from root squashing",
       [](Arguments& a, const std::string& v) -> Result<Void> {
         TRY(a.no_root_squash, v.empty() ? Result<bool>(true) : option_text::parse_bool(v));
         return Void{};
       }},
      {"reader-thread-count", 0, maybe, "INTEGER", "",
       no_effect("reader-thread-count", own_threads)},
      {"global-threading", 0, maybe, "BOOL", "", no_effect("global-threading", own_threads)},
      {"global-timer-wheel", 0, maybe, "BOOL", "", no_effect("global-timer-wheel", own_threads)},
      {"brick-mux", 0, none, "", "", refuse("several bricks in one process are not built yet")},
      {"io-engine", 0, maybe, "ENGINE", "", no_effect("io-engine", "chosen by measurement")},
      {"event-history", 0, maybe, "BOOL", "", no_effect("event-history", "not kept")},
      {"mac-compat", 0, maybe, "BOOL", "", no_effect("mac-compat", "Linux only")},
      {"localtime-logging", 0, maybe, "BOOL", "Log in local time instead of UTC", set_local_time},
      {"log-format", 0, one, "FORMAT", "", no_effect("log-format", "one format")},
      {"logger", 0, one, "LOGGER", "gluster-log (the log file) or syslog", set_logger},
      {"log-buf-size", 0, one, "N", "", no_effect("log-buf-size", "lines are written at once")},
      {"log-flush-timeout", 0, one, "T", "",
       no_effect("log-flush-timeout", "lines are written at once")},
      {"volfile-max-fetch-attempts", 0, one, "N", "",
       no_effect("volfile-max-fetch-attempts", "the servers are tried in turn for ten seconds")},
      {"fuse-dev-eperm-ratelimit-ns", 0, one, "NS", "",
       no_effect("fuse-dev-eperm-ratelimit-ns", "the kernel's refusals are not logged")},
      {"volfile-check", 0, maybe, "", "", no_effect("volfile-check", "every volfile is checked")},
      {"secure-mgmt", 0, maybe, "BOOL", "", check_secure_management},
      {"thin-client", 0, none, "", "", refuse("gfproxy is not built yet")},
      {"worm", 0, none, "", "", refuse("worm mounts are not built yet")},
      {"dump-fuse", 0, one, "PATH", "", refuse("FUSE traces are not built yet")},
      {"print-exports", 'e', one, "FILE", "", refuse("the NFS server is not part of this program")},
      {"print-netgroups", 'n', one, "FILE", "",
       refuse("the NFS server is not part of this program")},
      {"print-logdir", 0, none, "", "Print path of log directory", answer(places::log_dir)},
      {"print-statedumpdir", 0, none, "", "Print where statedumps go",
       answer(places::statedump_dir)},
      {"print-xlatordir", 0, none, "", "Print xlator directory", answer(places::xlator_dir)},
      {"print-libexecdir", 0, none, "", "Print libexec directory", answer(places::libexec_dir)},
      {"version", 'V', none, "", "Print program version", answer(places::version_text)},
  };
  return table;
}

const std::vector<Row>& all_rows() {
  static const std::vector<Row> table = [] {
    std::vector<Row> all = restart_rows();
    all.insert(all.begin(), rows().begin(), rows().end());
    return all;
  }();
  return table;
}

std::string help_text(const std::string& program) {
  std::string out = fmt::format(
      "Usage: {0} [OPTION...] --volfile-server=SERVER [MOUNT-POINT]\n"
      "  or:  {0} [OPTION...] --volfile=VOLFILE [MOUNT-POINT]\n"
      "  or:  {0} --restart MOUNT-POINT\n\n",
      program);
  for (const Row& row : all_rows()) {
    if (!*row.doc) continue;
    std::string form = row.letter ? fmt::format("  -{}, --{}", row.letter, row.name)
                                  : fmt::format("      --{}", row.name);
    if (row.argument == required_argument) form += fmt::format("={}", row.what);
    if (row.argument == optional_argument) form += fmt::format("[={}]", row.what);
    out += fmt::format("{:<40} {}\n", form, row.doc);
  }
  return out + "  -?, --help                               Give this help list\n";
}

Result<Void> apply(const Row& row, Arguments& arguments, const char* value) {
  const std::string given = value ? value : "";
  Result<Void> applied = row.apply(arguments, given);
  if (applied) return applied;
  const char* verb = applied.error() == Errno::opnotsupp ? "" : "expected ";
  return fail(applied.error().code, {},
              fmt::format("--{}{}{}: {}{}", row.name, given.empty() ? "" : "=", given, verb,
                          applied.error().detail));
}

/// Checks and completes the options of an immutable mount. A read-only mount of a snapshot is one,
/// unless an option says otherwise.
/// given  the names of the options on the command line
Result<Void> apply_immutable(Arguments& arguments, const std::set<std::string_view>& given) {
  constexpr double immutable_timeout_s = 60;
  MountOptions& mount = arguments.mount;
  const bool keeps_pages = mount.direct_io != MountOptions::DirectIo::on &&
                           mount.fopen_keep_cache != MountOptions::KeepCache::off &&
                           mount.auto_invalidation && !mount.kernel_writeback_cache;
  if (!given.contains("immutable"))
    mount.immutable = arguments.volfile_id.starts_with("/snaps/") && mount.read_only && keeps_pages;
  if (!mount.immutable) return Void{};
  if (!mount.read_only)
    return fail(Errno::inval, {},
                "an immutable mount must be read-only: add the mount option ro (--read-only), or "
                "remove the option immutable");
  if (!keeps_pages)
    return fail(Errno::inval, {},
                "an immutable mount always reads through the page cache: remove the options "
                "direct-io-mode, fopen-keep-cache, auto-invalidation and kernel-writeback-cache");
  if (!given.contains("attribute-timeout")) mount.attribute_timeout_s = immutable_timeout_s;
  if (!given.contains("entry-timeout")) mount.entry_timeout_s = immutable_timeout_s;
  return Void{};
}

Result<Void> apply_idmap(MountOptions& mount) {
  if (!mount.idmap) return Void{};
  if (mount.aux_gfid_mount)
    return fail(Errno::inval, {},
                "with the option idmap only the kernel checks permissions, and aux-gfid-mount "
                "bypasses the directories that it checks: remove one of the two options");
  return Void{};
}

Result<Void> apply_nfs_export(MountOptions& mount) {
  if (!mount.nfs_export) return Void{};
  if (mount.aux_gfid_mount)
    return fail(Errno::inval, {},
                "with the option nfs-export a directory must have one path, and aux-gfid-mount "
                "gives it another: remove one of the two options");
  if (mount.subdir.find_first_not_of('/') != std::string::npos)
    return fail(
        Errno::inval, {},
        "the option nfs-export cannot be used for a subdirectory, which would have the "
        "file handle of the volume's root: mount the whole volume, and export the directory");
  return Void{};
}

/// A process that takes a mount over has the options of the mount's first client.
Result<Void> check_takeover(const Arguments& arguments, std::set<std::string_view> given) {
  const bool resumes = given.erase("resume") > 0;
  if (resumes && given.erase("device-fd") == 0)
    return fail(Errno::inval, {}, "--resume needs a descriptor of /dev/fuse: give --device-fd=N");
  if (!resumes) given.erase("restart");
  given.erase("no-daemon");
  given.erase("report-fd");
  if (!given.empty())
    return fail(Errno::inval, {},
                fmt::format("--{} cannot be given here, because the mount keeps its options; "
                            "unmount it to change them",
                            *given.begin()));
  if (!arguments.mount_point.empty() || (arguments.restart + arguments.resume).empty())
    return fail(Errno::inval, {}, "name exactly one mount to take over");
  return Void{};
}

Result<Void> check_together(const Arguments& arguments, const std::set<std::string_view>& given) {
  if (!arguments.answer.empty()) return Void{};
  if (given.contains("restart") || given.contains("resume"))
    return check_takeover(arguments, given);
  if (given.contains("device-fd"))
    return fail(Errno::inval, {}, "--device-fd needs --resume=MAJOR:MINOR");
  if (arguments.is_supervised && arguments.mount_point.empty())
    return fail(Errno::inval, {}, "--supervise needs a mount point");
  if (arguments.volfile.empty() && arguments.volfile_servers.empty())
    return fail(Errno::inval, {}, "no volfile: give --volfile-server=SERVER or --volfile=FILE");
  if (!arguments.volfile_servers.empty() && arguments.volfile.empty() &&
      arguments.volfile_id.empty())
    return fail(Errno::inval, {}, "no volume: give --volfile-id=VOLUME");
  return Void{};
}

/// Calls `visit` for each option, with its value or null. It leaves `optind` at the first other
/// word. Returns false if the command line asks for help.
Result<bool> for_each_option(int argc, char** argv,
                             const std::function<Result<Void>(const Row&, const char*)>& visit) {
  std::vector<option> longs;
  std::string shorts = "?h";
  constexpr int long_only = 256;
  for (std::size_t i = 0; i < all_rows().size(); ++i) {
    const Row& row = all_rows()[i];
    longs.push_back({row.name, row.argument, nullptr, long_only + static_cast<int>(i)});
    if (row.letter) shorts += row.letter, shorts += row.argument == required_argument ? ":" : "";
  }
  longs.push_back({"help", no_argument, nullptr, 'h'});
  longs.push_back({});

  optind = 0;  // makes glibc reset its parser state
  for (int got; (got = getopt_long(argc, argv, shorts.c_str(), longs.data(), nullptr)) != -1;) {
    // getopt_long also returns '?' for an unknown option.
    if (got == 'h' || (got == '?' && std::string_view(argv[optind - 1]) == "-?")) return false;
    auto row = got >= long_only ? all_rows().begin() + (got - long_only)
                                : std::ranges::find_if(
                                      all_rows(), [&](const Row& r) { return r.letter == got; });
    if (got == '?' || row == all_rows().end())
      return fail(Errno::inval, {}, fmt::format("see {} --help for what it understands", argv[0]));
    TRY_VOID(visit(*row, optarg));
  }
  return true;
}

}  // namespace

Result<std::vector<GivenOption>> list_options(std::vector<std::string> words) {
  std::vector<char*> pointers;
  pointers.reserve(words.size() + 1);
  for (std::string& word : words) pointers.push_back(word.data());
  pointers.push_back(nullptr);
  std::vector<GivenOption> options;
  const auto add = [&](const Row& row, const char* given) -> Result<Void> {
    std::string value = given ? given : "";
    if (row.argument == optional_argument)
      if (const Result<bool> is_on = option_text::parse_bool(value.empty() ? "on" : value))
        value = *is_on ? "on" : "off";
    options.push_back({row.name, std::move(value)});
    return Void{};
  };
  TRY_VOID(for_each_option(static_cast<int>(words.size()), pointers.data(), add));
  return options;
}

Result<Arguments> parse_arguments(int argc, char** argv) {
  Arguments arguments;
  std::set<std::string_view> given;
  const auto use = [&](const Row& row, const char* value) {
    given.insert(row.name);
    return apply(row, arguments, value);
  };
  TRY(const bool wants_to_run, for_each_option(argc, argv, use));
  if (!wants_to_run) {
    arguments.answer = help_text(argv[0]);
    return arguments;
  }
  if (optind + 1 < argc)
    return fail(Errno::inval, {},
                fmt::format("\"{}\": one mount point at most is expected", argv[optind + 1]));
  if (optind < argc) arguments.mount_point = argv[optind];
  TRY_VOID(check_together(arguments, given));
  TRY_VOID(apply_immutable(arguments, given));
  TRY_VOID(apply_idmap(arguments.mount));
  if (!arguments.mount_point.empty()) find_default_credential(arguments);
  TRY_VOID(apply_nfs_export(arguments.mount));
  return arguments;
}

}  // namespace ashlar
