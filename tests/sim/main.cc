// Runs histories of simulated clusters, one for each seed:
//   cluster_sim [--volume NAME] [--seeds FIRST-LAST] [--times N] [--hashes] [--until-failure]
//   cluster_sim --kept FILE
// NAME may be a shell pattern: '*+*' selects all kinds with disk faults.
// FILE has a volume and a seed in each line, and what was wrong there once; # begins a comment line.
// --times N runs each seed N times; --hashes tells the hash of each history.
// ASHLAR_SEED=N in the environment asks for one seed only, so that a failure is looked at again; its
// logs go to the standard error output.
// ASHLAR_XLATOR_PATH names modules that take the place of those built here.
#include <fnmatch.h>
#include <sys/stat.h>

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <sstream>

#include "tests/lib/places.h"
#include "tests/sim/run.h"

namespace {

using namespace ashlar;

constexpr int skipped = 77;  // as meson understands it

struct Arguments {
  std::string volume = "*", kept;
  unsigned long long first = 1, last = 20, times = 1;
  bool wants_hashes = false, ends_at_failure = false;
};

bool parse(int count, char** words, Arguments& arguments) {
  for (int i = 1; i < count; ++i) {
    const std::string word = words[i];
    const char* value = i + 1 < count ? words[i + 1] : "";
    bool is_understood = true, has_value = true;
    if (word == "--volume")
      arguments.volume = value;
    else if (word == "--kept")
      arguments.kept = value;
    else if (word == "--seeds")
      is_understood = std::sscanf(value, "%llu-%llu", &arguments.first, &arguments.last) == 2;
    else if (word == "--times")
      is_understood = std::sscanf(value, "%llu", &arguments.times) == 1;
    else
      has_value = false;
    if (word == "--hashes")
      arguments.wants_hashes = true;
    else if (word == "--until-failure")
      arguments.ends_at_failure = true;
    else
      is_understood = is_understood && has_value;
    if (!is_understood) {
      std::fprintf(stderr, "\"%s %s\" is not understood; the head of main.cc tells what is\n",
                   word.c_str(), value);
      return false;
    }
    i += has_value;
  }
  if (const char* seed = std::getenv("ASHLAR_SEED"))
    arguments.first = arguments.last = std::strtoull(seed, nullptr, 10);
  return true;
}

class Runs {
 public:
  explicit Runs(Arguments arguments) : arguments_(std::move(arguments)) {}

  /// The exit status.
  int all(const char* program) {
    if (!arguments_.kept.empty()) return kept(program);
    for (const sim::Shape& shape : sim::shapes()) {
      if (::fnmatch(arguments_.volume.c_str(), shape.name.c_str(), 0) != 0) continue;
      for (unsigned long long seed = arguments_.first; seed <= arguments_.last; ++seed)
        for (unsigned long long time = 0; time < arguments_.times; ++time)
          if (!one(shape, seed, program)) return skipped;
    }
    return verdict();
  }

 private:
  int kept(const char* program) {
    std::ifstream file(arguments_.kept);
    for (std::string line; std::getline(file, line);) {
      if (line.empty() || line.starts_with('#')) continue;
      std::string volume;
      unsigned long long seed = 0;
      const bool has_seed = static_cast<bool>(std::istringstream(line) >> volume >> seed);
      const auto shape = std::ranges::find(sim::shapes(), volume, &sim::Shape::name);
      if (!has_seed || shape == sim::shapes().end()) {
        std::fprintf(stderr, "%s: this line does not begin with a kind of volume and a seed: %s\n",
                     arguments_.kept.c_str(), line.c_str());
        return 2;
      }
      if (!one(*shape, seed, program)) return skipped;
    }
    return verdict();
  }
  int verdict() const {
    if (puts_ > 0 && !arguments_.wants_hashes)
      std::printf("bricks have carried out %zu PUTs\n", puts_);
    if (copies_ > 0 && !arguments_.wants_hashes)
      std::printf("bricks have copied %zu ranges\n", copies_);
    std::printf("%zu histories, %zu failed\n", runs_, failures_);
    if (runs_ == 0) std::fprintf(stderr, "no volume has the name %s\n", arguments_.volume.c_str());
    return failures_ == 0 && runs_ > 0 ? 0 : 1;
  }
  bool one(const sim::Shape& shape, unsigned long long seed, const char* program) {
    if (arguments_.ends_at_failure && failures_ > 0) return true;
    const sim::Outcome outcome = sim::run(shape, seed, loader_);
    if (!outcome.can_run) {
      std::puts("skipped: needs root and a file system with trusted.* and user.* xattrs");
      return false;
    }
    ++runs_;
    puts_ += outcome.puts;
    copies_ += outcome.copies;
    if (arguments_.wants_hashes)
      std::printf("%s %llu %016llx\n", shape.name.c_str(), seed,
                  static_cast<unsigned long long>(outcome.hash));
    if (outcome.report.empty()) return true;
    ++failures_;
    std::printf("%s%s, seed %llu failed; again: ASHLAR_SEED=%llu %s --volume %s\n\n",
                outcome.report.c_str(), shape.name.c_str(), seed, seed, program,
                shape.name.c_str());
    std::fflush(stdout);
    return true;
  }

  const Arguments arguments_;
  XlatorLoader loader_{places::built_xlators()};
  std::size_t runs_ = 0, failures_ = 0, puts_ = 0, copies_ = 0;
};

}  // namespace

int main(int count, char** words) {
  ::umask(0);  // as the programs do: bricks make what they are told
  Arguments arguments;
  if (!parse(count, words, arguments)) return 2;
  return Runs(std::move(arguments)).all(words[0]);
}
