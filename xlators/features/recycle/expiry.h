// Expiry: removes entries from the recycle bin by age, and when a brick is short of space.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "bin.h"
#include "core/xlator.h"

namespace ashlar::recycle {

/// Runs in the daemon, as root. It works by gfid and enters only the bin's own directories, so
/// nothing in the bin can lead it elsewhere. Two instances on one volume do no harm.
class Expiry {
 public:
  Expiry(Xlator& owner, const Log& log) : owner_(owner), log_(log) {}

  /// days  0 removes the whole bin. Without a value, entries expire only for lack of space.
  void configure(std::optional<std::uint32_t> days, double min_free_percent);
  /// Works until the fiber is canceled.
  void run();
  /// The counters, and the error of the last pass if there was one.
  Dict status() const;

 private:
  /// What a brick lacks of its minimum, at most.
  struct Shortage {
    std::int64_t bytes = 0, inodes = 0;
    bool exists() const { return bytes > 0 || inodes > 0; }
  };
  struct Hour {
    std::int64_t number = 0;
    Loc directory;
  };
  struct Candidate {
    std::uint64_t order = 0;
    Loc name;
    Iatt stat;
  };

  Result<Void> pass();
  Result<Void> expire_by_age(std::uint32_t days);
  Result<Void> make_room();
  Result<Void> remove_bin();
  Shortage measure();
  Shortage measure_when_settled();

  Result<Void> list(const InodePtr& directory, const std::function<void(DirEntry&)>& visit);
  Result<std::vector<Loc>> subdirectories(const InodePtr& directory);
  Result<std::vector<Loc>> users();
  Result<std::vector<Hour>> hours();
  Result<std::vector<Candidate>> oldest_entries(std::span<const Hour> hours);
  Result<Void> remove_entries(std::span<const Hour> hours, Shortage* wanted);
  Result<Void> remove_directory(const Loc& name);

  Xlator& owner_;
  const Log& log_;
  Bin bin_{owner_, pids::translator};
  std::optional<std::uint32_t> days_;
  double min_free_percent_ = 0;
  Nanos next_by_age_{0};
  std::uint64_t removed_by_age_ = 0, removed_for_space_ = 0;
  std::int64_t last_shortage_s_ = 0;
  std::string error_;
};

}  // namespace ashlar::recycle
