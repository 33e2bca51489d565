// ashlar-csi: the driver for the Container Storage Interface. See docs/man/ashlar-csi.8.
#include <fmt/format.h>
#include <malloc.h>
#include <sys/stat.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <span>

#include "core/log.h"
#include "core/process/daemon.h"
#include "csi/grpc_server.h"
#include "csi/node/mounter.h"

namespace ashlar::csi {
namespace {

constexpr char usage_text[] =
    "Usage: ashlar-csi controller --endpoint unix://PATH --config FILE\n"
    "       ashlar-csi node --endpoint unix://PATH --config FILE --node-id NAME --state-dir DIR\n"
    "                       [--registration-dir DIR] [--ready-file FILE]\n"
    "       ashlar-csi mounter --state-dir DIR [--ready-file FILE]\n"
    "       ashlar-csi probe --endpoint unix://PATH\n";

using Options = std::map<std::string, std::string>;

struct Role {
  std::string_view name;
  std::vector<std::string> required, optional;
  Outcome<Void> (*run)(Options&);
};

sigset_t ending_signals() {
  sigset_t signals;
  ::sigemptyset(&signals);
  ::sigaddset(&signals, SIGTERM);
  ::sigaddset(&signals, SIGINT);
  return signals;
}

/// Returns whether the process is to end.
bool wait_for_signal(std::chrono::milliseconds timeout) {
  const sigset_t signals = ending_signals();
  const timespec wait{.tv_sec = timeout.count() / 1000,
                      .tv_nsec = timeout.count() % 1000 * 1'000'000};
  return ::sigtimedwait(&signals, nullptr, &wait) > 0;
}

Outcome<Void> create_parent(const std::string& path) {
  std::error_code error;
  std::filesystem::create_directories(std::filesystem::absolute(path).parent_path(), error);
  if (error) return cannot("create the directory of", path, error.value());
  return Void{};
}

Outcome<std::string> socket_of(const std::string& endpoint) {
  constexpr std::string_view scheme = "unix://";
  if (!endpoint.starts_with("unix:///"))
    return refuse(Code::invalid_argument, "--endpoint must be unix:// and an absolute path");
  return endpoint.substr(scheme.size());
}

Outcome<std::string> prepare_socket(const std::string& endpoint) {
  TRY(std::string path, socket_of(endpoint));
  TRY_VOID(create_parent(path));
  return path;
}

Outcome<Void> report_ready(const std::string& file) {
  Log("csi").info("ready");
  if (file.empty()) return Void{};
  TRY_VOID(create_parent(file));
  if (Descriptor(::open(file.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600))) return Void{};
  return cannot("create", file);
}

Outcome<Void> run_controller_role(Options& options) {
  static ConfigFile config(options["config"]);
  TRY_VOID(config.read());
  TRY(const std::string socket, prepare_socket(options["endpoint"]));
  static Controller controller(config);
  TRY_VOID(serve_controller(socket, controller));
  TRY_VOID(report_ready(""));
  while (!wait_for_signal(std::chrono::hours(1))) continue;
  return Void{};
}

Outcome<Void> run_node_role(Options& options) {
  static ConfigFile config(options["config"]);
  TRY_VOID(config.read());
  TRY(const std::string socket, prepare_socket(options["endpoint"]));
  TRY(const StateDirectory state, StateDirectory::open(options["state-dir"]));
  static Node node(config, state);
  TRY_VOID(serve_node(socket, node, options["node-id"]));
  const std::string directory = options["registration-dir"];
  const std::string registration = fmt::format("{}/{}-reg.sock", directory, driver_name);
  if (!directory.empty())
    TRY_VOID(serve_registration(registration, socket, [](const std::string& reason) {
      Log("csi").error("the kubelet has rejected the node plugin: {}", reason);
      std::_Exit(1);
    }));
  bool is_ready = false;
  while (!wait_for_signal(std::chrono::milliseconds(is_ready ? 60'000 : 50)))
    if (node.is_ready() && !std::exchange(is_ready, true))
      TRY_VOID(report_ready(options["ready-file"]));
  // The kubelet then knows that the plugin has gone.
  if (!directory.empty() && ::unlink(registration.c_str()) != 0 && errno != ENOENT)
    return cannot("remove", registration);
  return Void{};
}

Outcome<Void> run_mounter_role(Options& options) {
  // Clients log to the standard output that they inherit.
  if (::dup2(STDERR_FILENO, STDOUT_FILENO) < 0) return cannot("duplicate", "standard error");
  TRY(const StateDirectory state, StateDirectory::open(options["state-dir"]));
  return run_mounter(
      state, [] { return wait_for_signal({}); },
      [&] { return report_ready(options["ready-file"]); });
}

Outcome<Void> run_probe_role(Options& options) {
  TRY(const std::string socket, socket_of(options["endpoint"]));
  return probe(socket);
}

/// Accepts "--NAME VALUE" and "--NAME=VALUE".
Outcome<Options> parse_options(const Role& role, std::span<const std::string> words) {
  Options options;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::size_t equals = words[i].find('=');
    const std::string name = words[i].starts_with("--") ? words[i].substr(2, equals - 2) : "";
    if (std::ranges::count(role.required, name) + std::ranges::count(role.optional, name) == 0)
      return refuse(Code::invalid_argument, fmt::format("unknown option '{}'", words[i]));
    if (equals == std::string::npos && i + 1 == words.size())
      return refuse(Code::invalid_argument, fmt::format("--{} needs a value", name));
    options[name] = equals == std::string::npos ? words[++i] : words[i].substr(equals + 1);
  }
  for (const std::string& name : role.required)
    if (options[name].empty())
      return refuse(Code::invalid_argument, fmt::format("--{} is missing", name));
  return options;
}

Outcome<Void> run_role(std::span<const std::string> words) {
  const Role roles[] = {
      {"controller", {"endpoint", "config"}, {}, run_controller_role},
      {"node",
       {"endpoint", "config", "node-id", "state-dir"},
       {"registration-dir", "ready-file"},
       run_node_role},
      {"mounter", {"state-dir"}, {"ready-file"}, run_mounter_role},
      {"probe", {"endpoint"}, {}, run_probe_role},
  };
  const auto* const role = std::ranges::find(roles, words.empty() ? "" : words[0], &Role::name);
  if (role == std::end(roles))
    return refuse(Code::invalid_argument,
                  "the first word must be controller, node, mounter or probe");
  TRY(Options options, parse_options(*role, words.subspan(1)));
  const std::string ready_file = options["ready-file"];
  if (!ready_file.empty() && ::unlink(ready_file.c_str()) != 0 && errno != ENOENT)
    return cannot("remove", ready_file);
  // All threads inherit the mask, so that only wait_for_signal gets these signals.
  const sigset_t signals = ending_signals();
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  ::signal(SIGPIPE, SIG_IGN);
  ::umask(022);
  raise_descriptor_limit();
  Log("csi").info("{} started, version {}", role->name, ASHLAR_VERSION);
  return role->run(options);
}

}  // namespace
}  // namespace ashlar::csi

int main(int argc, char** argv) {
  using namespace ashlar::csi;
  // With an arena for each thread, the buffers of a finished copy would stay in memory.
  ::mallopt(M_ARENA_MAX, 1);
  const std::vector<std::string> words(argv + 1, argv + argc);
  if (words.size() == 1 && (words[0] == "--help" || words[0] == "--version")) {
    std::fputs(words[0] == "--help" ? usage_text : "ashlar-csi " ASHLAR_VERSION "\n", stdout);
    return 0;
  }
  const Outcome<ashlar::Void> ended = run_role(words);
  const bool is_misuse = !ended && ended.error() == Code::invalid_argument;
  if (!ended)
    std::fprintf(stderr, "ashlar-csi: %s\n%s", ended.error().message.c_str(),
                 is_misuse ? usage_text : "");
  // Operations may still be running, and the next process continues them.
  std::_Exit(ended ? 0 : is_misuse ? 2 : 1);
}
