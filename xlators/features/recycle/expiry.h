// Expiry: removes entries from the recycle bin by age, and when a brick is short of space.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "bin.h"
#include "core/xlator.h"
#include "subvolumes.h"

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
  /// Bounds the memory. A search for space lists larger hours several times.
  static constexpr std::size_t candidates_max = 100'000;
  /// The number of entries that are examined or removed in parallel.
  static constexpr std::size_t batch_size = 16;

  struct Hour {
    std::int64_t number = 0;
    Loc directory;
  };
  /// Gets a batch of entries, and returns whether it wants more.
  using Visit = std::function<Result<bool>(std::span<const Loc>)>;

  /// The bytes or the inodes of one subvolume, and what is known about their present shortage.
  struct Supply {
    Subvolume subvolume;
    Resource resource = Resource::bytes;
    /// The lack after a round that has freed nothing, and when that was; 0 if there was none.
    std::int64_t futile_lack = 0;
    Nanos futile_at{0};
    Nanos next_search{0};
    bool is_reported = false;
  };
  struct Shortage {
    /// What the fullest brick lacks of its minimum; negative if it has more.
    std::int64_t lack = 0;
    /// Entries now expire even if the bin is too small to end the shortage.
    bool is_almost_full = false;
  };
  struct Share {
    std::uint64_t bytes = 0, inodes = 0;
  };
  struct Victim {
    Loc name;
    std::int64_t amount = 0;  ///< Of the supply.
    Gfid directory;           ///< If the entry is the record of one.
  };
  struct Selection {
    std::vector<Victim> victims;  ///< The oldest first, and at most `candidates_max`.
    std::int64_t total = 0;
  };

  // expiry.cc
  Result<Void> pass();
  Result<Void> expire_by_age(std::uint32_t days);
  Result<Void> remove_bin();
  Result<Void> list(const InodePtr& directory, const std::function<void(DirEntry&)>& visit);
  Result<std::vector<Loc>> subdirectories(const InodePtr& directory,
                                          const std::function<bool(const std::string&)>& is_wanted);
  Result<std::vector<Loc>> users();
  Result<std::vector<Hour>> hours(std::int64_t before = INT64_MAX);
  Result<Void> visit_oldest_first(std::span<const Hour> hours, const Visit& visit);
  Result<Void> remove_entries(const Hour& hour);
  Result<Void> remove_directory(const Loc& name);

  // expiry_for_space.cc
  Result<Void> make_room();
  Result<bool> relieve(Supply& supply, bool is_probe);
  Shortage measure(const Supply& supply);
  std::int64_t lack_when_settled(const Supply& supply);
  Result<Selection> select(const Supply& supply, std::int64_t lack);
  Result<Victim> weigh(const Supply& supply, const Loc& name);
  Result<Share> share_of_shards(const Subvolume& subvolume, const Loc& name);
  Result<Iatt> stat_at(Xlator& xlator, const Loc& name);
  Result<std::int64_t> remove_oldest(std::span<const Victim> victims, std::int64_t wanted);

  Xlator& owner_;
  const Log& log_;
  Bin bin_{owner_, pids::translator};
  std::optional<std::uint32_t> days_;
  double min_free_percent_ = 0;
  Nanos next_by_age_{0};
  std::vector<Supply> supplies_;
  std::uint64_t removed_by_age_ = 0, removed_for_space_ = 0;
  std::int64_t last_shortage_s_ = 0;
  std::string error_;
};

}  // namespace ashlar::recycle
