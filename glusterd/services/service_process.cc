// Starts, adopts and stops a managed process, and talks to its control socket.
#include "glusterd/services/service_process.h"

#include <fmt/format.h>
#include <signal.h>

#include <algorithm>
#include <filesystem>

#include "core/log/log_settings.h"
#include "core/process/exit_cause.h"
#include "core/reports/report.h"
#include "core/runtime/real_lane.h"
#include "core/text/name_text.h"
#include "glusterd/pool/longest_pause.h"
#include "glusterd/services/process.h"
#include "glusterd/state/json_text.h"
#include "glusterd/store/file_ops.h"
#include "protocol/cli_protocol.h"
#include "protocol/json/bytes.h"

namespace ashlar::glusterd {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Nanos start_wait = seconds(60);  // a brick may first have to repair its directory
constexpr Nanos connect_poll = seconds(1);
constexpr Nanos terminate_wait = seconds(2);
constexpr Nanos end_wait = seconds(5);
constexpr Nanos end_poll = milliseconds(10);

// FNV-1a. The socket name only has to be short and stable across restarts.
std::uint64_t hash_of(std::string_view text) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char c : text) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  return hash;
}

Result<Void> make_directory_of(const std::string& file) {
  const std::filesystem::path directory = std::filesystem::path(file).parent_path();
  std::error_code error;
  std::filesystem::create_directories(directory, error);
  if (!error) return Void{};
  return fail(static_cast<Errno>(error.value()), "glusterd",
              fmt::format("cannot make {}", directory.string()));
}

/// Runs the program until it has become a daemon. That occupies a thread of the pool, and the
/// program meanwhile asks for its volfile, for which glusterd needs such a thread too. The pool
/// belongs to the process, and so does the limit. Suspends.
Result<ProgramEnd> launch(const ServiceNames& names, const std::vector<std::string>& words) {
  static_assert(ServiceProcess::starts_max <= RealLane::threads_max / 2);
  static Semaphore turns(ServiceProcess::starts_max);
  if (turns.acquire() != Wake::signaled) return fail(Errno::canceled, "glusterd");
  Result<ProgramEnd> end = offload([&]() -> Result<ProgramEnd> {
    TRY_VOID(make_directory_of(names.pid_file));
    TRY_VOID(make_directory_of(names.socket));
    return run_for_errors(words, start_wait);
  });
  turns.release();
  return end;
}

/// Sends requests to a control socket. It stays valid if its ServiceProcess is destroyed meanwhile.
struct ControlChannel {
  ConnectionPtr connection;
  std::string name, label;
  Nanos deadline;

  Result<nlohmann::json> send(msg::BrickOpProc procedure, const nlohmann::json& question) const {
    msg::BrickOpRequest request{.name = name};
    request.input.dict.set_text(DictKey("question"), json_bytes::encode(question));
    TRY(auto reply,
        connection->ask<msg::BrickOpReply>(msg::programs::brick_op, procedure, request, deadline));
    if (reply.op_ret != 0)
      return fail(static_cast<Errno>(reply.op_errno), "brick", std::move(reply.op_errstr));
    const auto text = reply.output.dict.get_text("answer");
    nlohmann::json answer = cli_protocol::parse_json(text.value_or(""));
    if (answer.is_object()) return answer;
    return fail(Errno::proto, "glusterd",
                fmt::format("cannot parse the reply of {}; restart it with this release (volume "
                            "start force)",
                            label));
  }
};

}  // namespace

std::string service_socket(const std::string& run_directory, std::string_view pid_file) {
  return fmt::format("{}/{:016x}.socket", run_directory, hash_of(pid_file));
}

ServiceProcess::ServiceProcess(Lane& lane, ServiceNames names)
    : lane_(lane), service_(std::move(names)) {}

ServiceProcess::~ServiceProcess() = default;

std::optional<pid_t> ServiceProcess::find_pid() const {
  const std::optional<pid_t> pid = read_pid_file(service_.pid_file);
  if (!pid || !is_process_alive(*pid)) return std::nullopt;
  // After a reboot, the pid may belong to another program.
  const std::vector<std::string> arguments = process_arguments(*pid);
  const bool is_it = std::ranges::all_of(service_.identity, [&](const auto& option) {
    return argument_after(arguments, option.first) == option.second;
  });
  return is_it ? pid : std::nullopt;
}

bool ServiceProcess::adopt() {
  if (!offload([&] { return find_pid(); })) return false;
  if (client_ == nullptr) connect();
  if (wait_online()) {
    log_.info("{} is already running", service_.label);
    return true;
  }
  if (this_fiber::stopping()) return true;  // the next glusterd decides
  log_.error("{} does not respond on {}; stopping it", service_.label, service_.socket);
  stop();
  return false;
}

Result<Void> ServiceProcess::run(const std::vector<std::string>& command) {
  log_.info("starting {}", service_.label);
  // A predecessor that was killed may still hold the lock of the pid file.
  const std::optional<pid_t> previous = offload([&] { return read_pid_file(service_.pid_file); });
  const Nanos deadline = lane_.now() + longest_pause;
  while (previous && lane_.now() < deadline &&
         offload_brief([&] { return is_process_exiting(*previous); }))
    if (this_fiber::sleep_for(end_poll) == Wake::canceled) return fail(Errno::canceled, "glusterd");
  std::vector<std::string> words = command;
  if (log_sink::uses_local_time()) words.emplace_back("--localtime-logging");
  TRY(const ProgramEnd end, launch(service_, words));
  if (end.status != 0) {
    const std::string outcome = end.last_error.empty()
                                    ? fmt::format("ended with status {}", end.status)
                                    : "cannot start: " + name_text::for_terminal(end.last_error);
    return fail_to_start(Errno::io, fmt::format("the process of {} {}; see {}", service_.label,
                                                outcome, service_.log_file));
  }
  if (client_ == nullptr) connect();
  client_->retry_now();
  if (wait_online()) return Void{};
  return fail_to_start(Errno::timedout,
                       fmt::format("{} started but does not answer on {}; see {}", service_.label,
                                   service_.socket, service_.log_file));
}

std::unexpected<Error> ServiceProcess::fail_to_start(Errno code, const std::string& reason) const {
  if (!service_.daemon_of.empty())
    post_event(lane_, "SVC_MANAGER_FAILED",
               {{"svc_name", service_.name}, {"volume", service_.daemon_of}, {"error", reason}});
  return fail(code, "glusterd", reason);
}

void ServiceProcess::announce(bool is_connected) {
  if (std::exchange(is_announced_, is_connected) == is_connected) return;
  if (!service_.daemon_of.empty())
    post_event(lane_, is_connected ? "SVC_CONNECTED" : "SVC_DISCONNECTED",
               {{"svc_name", service_.name}, {"volume", service_.daemon_of}});
  if (!service_.brick_fields.empty() && !service_.serves_snapshot)
    post_event(lane_, is_connected ? "BRICK_CONNECTED" : "BRICK_DISCONNECTED",
               service_.brick_fields);
}

void ServiceProcess::connect() {
  RpcClient::Hooks hooks;
  hooks.find = [this]() -> Result<Endpoint> { return Endpoint::unix_socket(service_.socket); };
  hooks.up = [this](Connection& connection) {
    connection.trust();  // answers may be long
    announce(true);
    changed_.notify_all();
  };
  hooks.down = [this](const Error& error) {
    log_.warning("{} is offline: {}", service_.label, describe(error));
    announce(false);
    changed_.notify_all();
    if (down_) down_();
  };
  client_ = std::make_unique<RpcClient>(lane_, "brick", std::move(hooks));
  client_->start({}, {});
}

// This and wait_gone() count their steps, so that a pause of glusterd itself does not end the wait.
bool ServiceProcess::wait_online() {
  for (Nanos waited{0}; waited < longest_pause; waited += connect_poll) {
    const Wake wake =
        changed_.wait_until([this] { return is_online(); }, lane_.now() + connect_poll);
    if (wake != Wake::timed_out || !offload([&] { return find_pid(); })) break;
  }
  return is_online();
}

bool ServiceProcess::wait_gone(pid_t pid, Nanos time) {
  const Shield shield;
  for (Nanos waited{0}; offload_brief([&] { return is_process_alive(pid); }); waited += end_poll) {
    if (waited >= time) return false;
    this_fiber::sleep_for(end_poll);
  }
  return true;
}

void ServiceProcess::set_paused(bool is_paused) {
  const std::optional<pid_t> pid = offload([&] { return find_pid(); });
  is_paused_ = is_paused && pid;
  if (pid) ::kill(*pid, is_paused ? SIGSTOP : SIGCONT);
}

void ServiceProcess::stop() {
  const bool was_paused = std::exchange(is_paused_, false);
  const std::optional<pid_t> pid = offload([&] { return find_pid(); });
  if (pid && is_online() && !was_paused) {
    msg::BrickOpRequest request{.name = service_.name};
    const ConnectionPtr connection = client_->connection();
    const auto reply = connection->ask<msg::BrickOpReply>(msg::programs::brick_op, msg::terminate,
                                                          request, lane_.now() + terminate_wait);
    if (!reply) log_.debug("terminate {}: {}", service_.name, describe(reply.error()));
  }
  announce(false);
  disconnect();
  if (pid && (was_paused || !wait_gone(*pid, terminate_wait))) {
    ::kill(*pid, SIGTERM);
    ::kill(*pid, SIGCONT);  // a suspended process could not handle it
    if (!wait_gone(*pid, service_.stop_wait)) {
      log_.error("{} did not exit after SIGTERM; killing process {}", service_.label, *pid);
      ::kill(*pid, SIGKILL);
      wait_gone(*pid, end_wait);
    }
  }
  offload([&] {
    std::error_code ignored;  // each may be gone already
    std::filesystem::remove(exit_cause::file_of(service_.pid_file), ignored);
    std::filesystem::remove(service_.pid_file, ignored);
    std::filesystem::remove(service_.socket, ignored);
  });
}

void ServiceProcess::disconnect() {
  if (client_ == nullptr) return;
  const std::unique_ptr<RpcClient> client = std::move(client_);
  is_announced_ = false;  // the process keeps running, so there is no event
  client->stop();
}

std::optional<std::string> ServiceProcess::take_exit_cause() {
  return offload([file = exit_cause::file_of(service_.pid_file)]() -> std::optional<std::string> {
    const Result<std::string> cause = read_file(file);
    if (!cause) return std::nullopt;
    std::error_code ignored;  // the next process removes it too
    std::filesystem::remove(file, ignored);
    return *cause;
  });
}

Result<nlohmann::json> ServiceProcess::ask(msg::BrickOpProc procedure,
                                           const nlohmann::json& question, Nanos wait) {
  if (!is_online()) {
    return fail(Errno::notconn, "glusterd", fmt::format("{} is offline", service_.label));
  }
  const ControlChannel channel{client_->connection(), service_.name, service_.label,
                               lane_.now() + wait};
  return channel.send(procedure, question);
}

}  // namespace ashlar::glusterd
