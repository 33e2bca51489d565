// Runs histories of simulated clusters, one for each seed. CONTRIBUTING.md describes the simulator.
// ASHLAR_XLATOR_PATH names modules that take the place of those built here.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>
#include <sys/time.h>

#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <nlohmann/json.hpp>
#include <optional>
#include <sstream>

#include "tests/lib/places.h"
#include "tests/sim/run.h"
#include "tests/sim/sweep/trial.h"

namespace {

using namespace ashlar;

constexpr int skipped = 77;  // as meson understands it
constexpr const char* usage = R"(usage: cluster_sim [OPTION...]
  --seeds FIRST[-LAST]  the default is 1-20
  --volume NAME         a configuration such as 2x3+redundancy,read,bin; by default each seed draws one
  --layout NAME         draws only the guarantee and the features
  --with TEXT           skips the seeds whose configuration lacks this text; + stands for disk faults
  --add FEATURE         adds a feature to each configuration, and skips those that cannot have it
  --layouts             lists the layouts
  --sweep SETUP:OPERATION:FAULT[+heal][:POINT]
                        runs one operation on --volume, with the fault at that point or at each
                        point in turn; may be repeated (see tests/sim/sweep.py)
  --trace               prints all messages of a failed history, and logs to standard error
  --timeout SECONDS     stops a history at this virtual time, and prints it as one that hangs
  --schedule N          another interleaving of the same operations and faults
  --skip PART,...       leaves out these workers, bursts and faults
  --expect MARK         fails unless a history reaches this mark; may be repeated
  --until-failure       ends after the first failure
  --times N             runs each seed N times
  --records             prints a line of JSON before and after each history, and nothing else
)";

struct Request {
  std::optional<std::string> volume, layout, added;
  std::string text;
  std::vector<std::string> sweeps;
  unsigned long long first = 1, last = 20, times = 1, schedule = 0;
  unsigned long long timeout_s = sim::Plan().timeout_s;
  std::set<std::string> skipped, expected;
  bool wants_trace = false, wants_records = false, wants_layouts = false, ends_at_failure = false;
};

bool parse_value(const std::string& word, const char* value, Request& request) {
  if (word == "--times") return std::sscanf(value, "%llu", &request.times) == 1;
  if (word == "--schedule") return std::sscanf(value, "%llu", &request.schedule) == 1;
  if (word == "--timeout") return std::sscanf(value, "%llu", &request.timeout_s) == 1;
  if (word == "--seeds") {
    const int numbers = std::sscanf(value, "%llu-%llu", &request.first, &request.last);
    if (numbers == 1) request.last = request.first;
    return numbers > 0;
  }
  if (word == "--volume") {
    request.volume = value;
  } else if (word == "--layout") {
    request.layout = value;
  } else if (word == "--add") {
    request.added = value;
  } else if (word == "--with") {
    request.text = value;
  } else if (word == "--sweep") {
    request.sweeps.emplace_back(value);
  } else if (word == "--expect") {
    request.expected.insert(value);
  } else if (word == "--skip") {
    std::istringstream parts(value);
    for (std::string part; std::getline(parts, part, ',');) request.skipped.insert(part);
  } else {
    return false;
  }
  return true;
}

bool parse(int count, char** words, Request& request) {
  const std::map<std::string, bool*> flags = {{"--trace", &request.wants_trace},
                                              {"--records", &request.wants_records},
                                              {"--layouts", &request.wants_layouts},
                                              {"--until-failure", &request.ends_at_failure}};
  for (int i = 1; i < count; ++i) {
    const std::string word = words[i];
    if (const auto flag = flags.find(word); flag != flags.end()) {
      *flag->second = true;
    } else if (++i == count || !parse_value(word, words[i], request)) {
      fmt::print(stderr, "cluster_sim: {} is unknown, or lacks a valid value\n{}", word, usage);
      return false;
    }
  }
  return true;
}

void print_record(const nlohmann::json& record) {
  fmt::print("{}\n", record.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
  std::fflush(stdout);
}

/// A history that computes for longer is ended by SIGPROF.
sim::Outcome run_recorded(const sim::Plan& plan, XlatorLoader& loader,
                          nlohmann::json heading = {}) {
  constexpr time_t cpu_max_s = 60;
  heading["volume"] = plan.shape.name;
  heading["seed"] = plan.seed;
  print_record(heading);
  const itimerval limit{.it_value = {.tv_sec = cpu_max_s}};
  ::setitimer(ITIMER_PROF, &limit, nullptr);
  const std::clock_t began = std::clock();
  sim::Outcome outcome = sim::run(plan, loader);
  if (outcome.can_run)
    print_record({{"cpu_s", static_cast<double>(std::clock() - began) / CLOCKS_PER_SEC},
                  {"virtual_s", outcome.virtual_s},
                  {"requests", outcome.requests},
                  {"hash", fmt::format("{:016x}", outcome.hash)},
                  {"problem", outcome.problems.empty() ? "" : outcome.problems.front()},
                  {"problems", outcome.problems},
                  {"marks", outcome.marks},
                  {"parts", outcome.problems.empty() ? std::set<std::string>() : outcome.parts}});
  return outcome;
}

int reject(std::string_view reason) {
  fmt::print(stderr, "cluster_sim: {}\n", reason);
  return 2;
}

int skip() {
  std::puts("skipped: needs root and a file system with trusted.* and user.* xattrs");
  return skipped;
}

int conclude(const Request& request, std::size_t runs, std::size_t failures) {
  for (const std::string& mark : request.expected)
    fmt::print(stderr, "no history has reached the mark \"{}\"\n", mark);
  if (!request.wants_records) fmt::print("{} histories, {} failed\n", runs, failures);
  return failures == 0 && runs > 0 && request.expected.empty() ? 0 : 1;
}

/// A sweep ends with the first trial that does not reach its point, and so runs without a fault.
int run_sweeps(Request request) {
  if (!request.volume) return reject("--sweep needs --volume");
  const Result<sim::Shape> shape = sim::parse_shape(*request.volume);
  if (!shape) return reject(shape.error().detail);
  XlatorLoader loader(places::built_xlators());
  sim::Plan plan{*shape, request.first,    request.schedule, {}, request.wants_trace,
                 {},     request.timeout_s};
  std::size_t runs = 0, failures = 0;
  for (const std::string& sweep : request.sweeps) {
    Result<sim::Trial> trial = sim::Trial::parse(sweep);
    if (!trial) return reject(trial.error().detail);
    plan.course = [&](sim::Cluster& cluster) { sim::run_trial(cluster, *trial); };
    const bool is_single = trial->point > 0;
    for (bool goes_on = true; goes_on; ++runs) {
      const std::string name = is_single ? sweep : fmt::format("{}:{}", sweep, ++trial->point);
      const sim::Outcome outcome = request.wants_records
                                       ? run_recorded(plan, loader, {{"trial", name}})
                                       : sim::run(plan, loader);
      if (!outcome.can_run) return skip();
      for (const auto& [mark, visits] : outcome.marks) request.expected.erase(mark);
      goes_on = !is_single && outcome.marks.contains(sim::Trial::fault_mark);
      if (outcome.problems.empty()) continue;
      ++failures;
      if (!request.wants_records) fmt::print("{}--sweep '{}' failed\n\n", outcome.report, name);
      if (request.ends_at_failure) return conclude(request, runs + 1, failures);
    }
  }
  return conclude(request, runs, failures);
}

int run_all(Request request, const char* program) {
  XlatorLoader loader(places::built_xlators());
  std::size_t runs = 0, failures = 0;
  for (std::uint64_t step = 0; request.first + step / request.times <= request.last; ++step) {
    const std::uint64_t seed = request.first + step / request.times;
    Result<sim::Shape> shape =
        request.volume ? sim::parse_shape(*request.volume) : sim::draw_shape(seed, request.layout);
    if (!shape) return reject(shape.error().detail);
    if (request.added) shape = sim::parse_shape(shape->name + "," + *request.added);
    if (!shape || shape->name.find(request.text) == std::string::npos) continue;
    const sim::Plan plan{*std::move(shape),   seed, request.schedule, request.skipped,
                         request.wants_trace, {},   request.timeout_s};
    const sim::Outcome outcome =
        request.wants_records ? run_recorded(plan, loader) : sim::run(plan, loader);
    if (!outcome.can_run) return skip();
    ++runs;
    for (const auto& [mark, visits] : outcome.marks) request.expected.erase(mark);
    if (outcome.problems.empty()) continue;
    ++failures;
    if (!request.wants_records)
      fmt::print("{}seed {} failed; again: {} --volume {} --seeds {} --trace\n\n", outcome.report,
                 seed, program, plan.shape.name, seed);
    std::fflush(stdout);
    if (request.ends_at_failure) break;
  }
  return conclude(request, runs, failures);
}

}  // namespace

int main(int count, char** words) {
  ::umask(0);  // as the programs do: bricks make what they are told
  ::setenv("ASHLAR_STRICT_INVARIANTS", "1", 1);
  Request request;
  if (!parse(count, words, request) || request.times == 0) return 2;
  if (!request.sweeps.empty()) return run_sweeps(std::move(request));
  if (!request.wants_layouts) return run_all(std::move(request), words[0]);
  fmt::print("{}\n", fmt::join(sim::layout_names(), "\n"));
  return 0;
}
