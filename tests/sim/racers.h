// Racers: applications on all clients that use the same names and files at the same time.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/name_race.h"
#include "tests/sim/session.h"

namespace ashlar::sim {

inline constexpr std::string_view race_directory = "race";

/// They rely on what Ashlar promises to applications that race: they update counters under POSIX
/// locks, append records to one log, and create, remove and replace a few names. All members suspend.
class Racers {
 public:
  explicit Racers(Cluster& cluster) : cluster_(cluster), plan_(cluster.streams().races.fork()) {}

  /// Creates the directory, the counters and the log. Nothing may fail meanwhile.
  void prepare();
  /// Returns when each racer has made so many attempts.
  void run(int attempts);
  /// After the final heal. Adds the paths that the client sees to `seen`.
  void verify(std::size_t client, std::set<std::string>& seen);

 private:
  /// All clients use the last counter alike. Each of the others is mostly used by one client, which
  /// therefore gets delegations of its locks.
  static constexpr std::array counters = {"counter0", "counter1", "counter"};

  /// A value of a counter. Each is written once, by the holder of the lock.
  struct Value {
    std::uint64_t previous = 0;  ///< What that holder had read.
    bool is_acknowledged = false;
  };
  struct Record {
    std::uint64_t began = 0;
    std::uint64_t acknowledged = 0;  ///< 0 if it is in doubt. Both count events.
  };

  void attempt(std::size_t client, std::uint64_t owner, RandomStream random);
  Result<Void> count(Session& session, std::size_t client, RandomStream& random);
  Result<Void> lock_counter(Session& session, OpenFile& file, RandomStream& random);
  Result<Void> update_counter(Session& session, OpenFile& file, std::size_t counter);
  Result<Void> append(Session& session);
  Result<Void> change_name(Session& session, RandomStream& random);
  Result<Void> create(Session& session, const Loc& loc, const Gfid& gfid);
  Result<OpenFilePtr> open(Session& session, const char* name, std::int32_t flags);
  Result<std::vector<std::uint64_t>> read_words(Session& session, const char* name);
  Result<Void> verify_counter(Session& session, std::size_t counter);
  Result<Void> verify_log(Session& session);
  Result<Void> verify_names(Session& session, std::set<std::string>& seen);
  std::uint8_t number_of(const std::optional<Iatt>& stat) const;

  Cluster& cluster_;
  RandomStream plan_;
  std::array<std::map<std::uint64_t, Value>, counters.size()> values_;
  std::map<std::uint64_t, Record> records_;
  NameRace names_;
  std::vector<Gfid> files_;  ///< That were created under those names.
  std::uint64_t events_ = 0, attempts_ = 0;
};

}  // namespace ashlar::sim
