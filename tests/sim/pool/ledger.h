// What was asked of the pool and what it answered, and whether a configuration agrees with that.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "glusterd/store/cluster.h"

namespace ashlar::pool_sim {

/// uncertain  the answer said so, or never came
enum class Fate : std::uint8_t { done, refused, uncertain };

/// Marks are options `user.<number>` that are set once. Each change of a volume raises its version by one, so
/// that a command carried out twice shows.
class Ledger {
 public:
  void marked(const std::string& volume, const std::string& key, Fate fate);
  void created(const std::string& volume, Fate fate);
  void deleted(const std::string& volume, Fate fate);
  /// A volume that is started and stopped, and has no marks.
  void switched(const std::string& volume, Fate fate);
  void set_for_all(Fate fate);

  /// What is wrong with the configuration; empty: nothing.
  std::vector<std::string> compare(const glusterd::ClusterState& state) const;
  /// Volumes that are there for certain, to be deleted.
  std::vector<std::string> spare_volumes() const;

 private:
  struct Count {
    std::uint64_t certain = 0, possible = 0;
    void add(Fate fate) {
      certain += fate == Fate::done;
      possible += fate != Fate::refused;
    }
    bool allows(std::uint64_t seen) const { return certain <= seen && seen <= possible; }
  };
  struct Known {
    Fate made = Fate::done;
    bool may_be_gone = false, is_gone = false;
    std::map<std::string, Fate> marks;
    Count switches;
  };
  void compare(const std::string& name, const Known& known, const glusterd::VolumeRecord* record,
               std::vector<std::string>& problems) const;

  std::map<std::string, Known> volumes_;
  Count settings_;
};

}  // namespace ashlar::pool_sim
