// Builds the command line of a rebalance process, starts the process and polls it.
#include "glusterd/rebalance/process.h"

#include <fmt/format.h>

#include "protocol/cli_protocol.h"

namespace ashlar::glusterd {
namespace {

ServiceNames names_of_rebalance(const Settings& settings, const RebalanceSpec& spec) {
  const std::string& volume = spec.volume;
  const bool is_for_classes = spec.is_for_classes();
  std::string stem = is_for_classes ? "class-run" : spec.node.text();
  if (spec.command == RebalanceCommand::class_directory) stem = "class-directory";
  if (spec.command == RebalanceCommand::examine) stem = "examine";
  const std::string pid_file =
      fmt::format("{}/vols/{}/rebalance/{}.pid", settings.working_directory, volume, stem);
  return {.label = fmt::format("the {} of volume {}", is_for_classes ? "class run" : "rebalance",
                               volume),
          .name = "rebalance",
          .pid_file = pid_file,
          .socket = service_socket(settings.run_directory, pid_file),
          .log_file = fmt::format("{}/{}-{}.log", settings.log_directory, volume,
                                  is_for_classes ? "classes" : "rebalance"),
          .identity = {{"--volfile-id", "rebalance/" + volume}, {"--process-name", "rebalance"}}};
}

/// A new commit hash in GlusterFS's form: the time in seconds, with one of the three low bits set.
std::uint32_t commit_hash_at(FileTime now) {
  const auto seconds_now = static_cast<std::uint32_t>(now.sec);
  return (seconds_now << 3) | (1u << ((static_cast<std::uint32_t>(now.nsec) / 1000 >> 10) % 3));
}

/// The commit hash of a task's jobs, which is the same on all nodes. Its three low bits are all
/// set, so it never equals a result of commit_hash_at().
std::uint32_t commit_hash_of_jobs(const Gfid& task) {
  std::uint32_t hash = 0;
  for (std::size_t i = 0; i < sizeof hash; ++i) hash = hash << 8 | task.bytes[i];
  return hash | 7;
}

}  // namespace

std::vector<std::string> rebalance_command_line(const Settings& settings,
                                                const ServiceNames& service,
                                                const RebalanceSpec& spec,
                                                std::uint32_t commit_hash) {
  std::vector<std::string> words = {
      settings.client_program, "-s",
      settings.bind_address.empty() ? "localhost" : settings.bind_address, "--volfile-id",
      "rebalance/" + spec.volume};
  const auto option = [&](std::string text) {
    words.push_back("--xlator-option");
    words.push_back("*dht." + std::move(text));
  };
  for (const char* text : {"use-readdirp=no", "lookup-unhashed=yes", "assert-no-child-down=yes",
                           "readdir-optimize=on"})
    option(text);
  words.insert(words.end(), {"--process-name", "rebalance"});
  option(fmt::format("rebalance-cmd={}", static_cast<int>(spec.command)));
  if (spec.part != RebalanceSpec::Part::whole) {
    option("node-uuid=" + spec.node.text());
    option(spec.part == RebalanceSpec::Part::coordinator_job ? "rebalance-share=first"
                                                             : "rebalance-share=other");
  }
  if (!spec.is_for_classes()) option(fmt::format("commit-hash={}", commit_hash));
  if (!spec.is_for_classes() && !spec.task.is_null()) {
    option("rebalance-task=" + spec.task.text());
    option(fmt::format("rebalance-checkpoint={}/vols/{}/rebalance/checkpoint",
                       settings.working_directory, spec.volume));
  }
  if (!spec.directory.is_null()) option("class-directory=" + spec.directory.text());
  words.insert(words.end(), {"--socket-file", service.socket, "--pid-file", service.pid_file, "-l",
                             service.log_file});
  if (settings.listen_port != cli_protocol::management_port)
    words.push_back(fmt::format("--volfile-server-port={}", settings.listen_port));
  return words;
}

RebalanceProcess::RebalanceProcess(Lane& lane, const Settings& settings, RebalanceSpec spec)
    : lane_(lane),
      settings_(settings),
      spec_(std::move(spec)),
      process_(lane, names_of_rebalance(settings, spec_)) {}

Result<Void> RebalanceProcess::run() {
  backoff_.count_start(lane_.now());
  // The process of a task reads its earlier counts from the disk, and a dry run that starts over
  // counts the same files again.
  if (spec_.command == RebalanceCommand::class_run) earlier_counts_ = progress_.counts;
  const std::uint32_t hash = spec_.part == RebalanceSpec::Part::whole
                                 ? commit_hash_at(lane_.wall_time())
                                 : commit_hash_of_jobs(spec_.task);
  return process_.run(rebalance_command_line(settings_, process_.service(), spec_, hash));
}

Result<Void> RebalanceProcess::start() {
  end();
  return run();
}

Result<Void> RebalanceProcess::run_to_end(const std::function<bool()>& is_abandoned) {
  const Nanos deadline = lane_.now() + std::chrono::seconds(540);
  TRY_VOID(start());
  while (ask() && progress_.is_running() && lane_.now() < deadline && !is_abandoned())
    this_fiber::sleep_for(std::chrono::milliseconds(20));
  end();
  return Void{};
}

void RebalanceProcess::ensure_running() {
  if (process_.is_online() || process_.adopt() || lane_.now() < backoff_.next_start()) return;
  log_.info("{} is in progress, but has no process", process_.service().label);
  if (const Result<Void> started = run(); !started)
    log_.error("{}; retrying with a backoff", started.error().detail);
}

bool RebalanceProcess::send(const char* op) {
  const auto answer = process_.ask(msg::xlator_op, {{"action", "rebalance"}, {"op", op}});
  if (!answer) return false;
  const Result<RebalanceProgress> reported = read_progress(*answer);
  if (!reported) {
    log_.error("{} sent an invalid status: {}", process_.service().label, reported.error().detail);
    return false;
  }
  progress_ = *reported;
  progress_.counts.add_earlier(earlier_counts_);
  return true;
}

}  // namespace ashlar::glusterd
