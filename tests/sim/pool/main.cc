// Runs histories of pools, one for each seed:
//   pool_sim [--seeds FIRST-LAST] [--commands N] [--hosts N] [--hashes] [--first-probe]
// With --first-probe it disturbs each step of the probe that creates a pool instead.
// ASHLAR_SEED=N in the environment asks for one seed only, so that a failure is looked at again; its
// logs go to the standard error output.
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>

#include "core/log.h"
#include "tests/sim/pool/first_probe.h"
#include "tests/sim/pool/history.h"

namespace {

using namespace ashlar;

struct Arguments {
  unsigned long long first = 1, last = 1;
  pool_sim::Plan plan;
  bool wants_hashes = false, is_first_probe = false;
};

bool parse(int count, char** words, Arguments& arguments) {
  for (int i = 1; i < count; ++i) {
    const std::string word = words[i];
    const char* value = i + 1 < count ? words[i + 1] : "";
    bool is_understood = false;
    if (word == "--hashes" || word == "--first-probe") {
      (word == "--hashes" ? arguments.wants_hashes : arguments.is_first_probe) = true;
      continue;
    }
    if (word == "--seeds")
      is_understood = std::sscanf(value, "%llu-%llu", &arguments.first, &arguments.last) == 2;
    else if (word == "--commands")
      is_understood = std::sscanf(value, "%zu", &arguments.plan.commands) == 1;
    else if (word == "--hosts")
      is_understood =
          std::sscanf(value, "%zu", &arguments.plan.hosts) == 1 && arguments.plan.hosts > 1;
    if (!is_understood) {
      std::fprintf(stderr, "\"%s %s\" is not understood; the head of main.cc tells what is\n",
                   word.c_str(), value);
      return false;
    }
    ++i;
  }
  if (const char* seed = std::getenv("ASHLAR_SEED"))
    arguments.first = arguments.last = std::strtoull(seed, nullptr, 10);
  return true;
}

/// In memory where possible: every change is synced.
std::string make_directory() {
  const bool has_memory = std::filesystem::is_directory("/dev/shm");
  const std::filesystem::path base =
      has_memory ? "/dev/shm" : std::filesystem::temp_directory_path();
  std::string pattern = (base / "ashlar-pool-XXXXXX").string();
  return ::mkdtemp(pattern.data()) != nullptr ? pattern : "";
}

bool report(const pool_sim::Plan& plan, const pool_sim::Outcome& outcome, bool wants_hashes,
            const char* program) {
  std::printf(
      "seed %llu: %zu commands, %zu carried out, %zu refused, %zu uncertain; %zu deaths; the "
      "longest "
      "answer took %.1f s",
      static_cast<unsigned long long>(plan.seed), outcome.commands, outcome.carried_out,
      outcome.refused, outcome.uncertain, outcome.deaths,
      std::chrono::duration<double>(outcome.longest).count());
  if (wants_hashes) std::printf(" %016llx", static_cast<unsigned long long>(outcome.hash));
  std::puts("");
  for (const std::string& problem : outcome.problems) std::printf("  %s\n", problem.c_str());
  if (!outcome.problems.empty())
    std::printf("seed %llu failed; again: ASHLAR_SEED=%llu %s --commands %zu --hosts %zu\n",
                static_cast<unsigned long long>(plan.seed),
                static_cast<unsigned long long>(plan.seed), program, plan.commands, plan.hosts);
  std::fflush(stdout);
  return outcome.problems.empty();
}

bool run_one(const Arguments& arguments, const char* program) {
  const pool_sim::Plan& plan = arguments.plan;
  const std::string directory = make_directory();
  if (directory.empty()) {
    std::perror("pool_sim: no place for the hosts' files");
    return false;
  }
  const auto finish = [&](const pool_sim::Outcome& outcome) {
    std::filesystem::remove_all(directory);
    return report(plan, outcome, arguments.wants_hashes, program);
  };
  if (arguments.is_first_probe) {
    const std::vector<std::string> problems = pool_sim::disturb_first_probes(plan.seed, directory);
    std::filesystem::remove_all(directory);
    for (const std::string& problem : problems)
      std::printf("seed %llu: %s\n", static_cast<unsigned long long>(plan.seed), problem.c_str());
    return problems.empty();
  }
  return finish(pool_sim::run(plan, directory, [&](const pool_sim::Outcome& so_far) {
    finish(so_far);
    std::_Exit(1);
  }));
}

}  // namespace

int main(int count, char** words) {
  Arguments arguments;
  if (!parse(count, words, arguments)) return 2;
  log_sink::set_level(std::getenv("ASHLAR_SEED") != nullptr ? LogLevel::info : LogLevel::none);
  std::size_t failures = 0;
  for (unsigned long long seed = arguments.first; seed <= arguments.last; ++seed) {
    arguments.plan.seed = seed;
    failures += !run_one(arguments, words[0]);
  }
  return failures == 0 ? 0 : 1;
}
