// The queue of the files whose heal takes too long for a sweep to wait for it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <tuple>
#include <vector>

#include "core/gfid.h"
#include "xlators/cluster/common/heal/backlog.h"

namespace ashlar::cluster {

struct LargeFile {
  Gfid gfid;
  HealEstimate estimate;
  std::size_t child = 0;  ///< The child whose index or tree has the file.
  bool is_deleted = false;
};

/// Holds each file once, from its hand-over until its heal has ended.
class LargeFiles {
 public:
  static bool is_large(const HealEstimate& estimate) { return estimate.work_bytes > 16 << 20; }

  bool empty() const { return waiting_.empty() && running_.empty(); }
  std::size_t running() const { return running_.size(); }
  bool is_running(const Gfid& gfid) const { return running_.contains(gfid); }
  /// Files without a margin have some room of their own.
  bool has_room_for(const HealEstimate& estimate) const {
    return waiting_.size() < (estimate.margin == 0 ? 2 : 1) * waiting_max;
  }
  std::vector<HealEstimate> estimates() const;

  /// The file must be neither waiting nor running.
  void add(const LargeFile& file);
  /// Removes the file if it is waiting, and returns its estimate.
  std::optional<HealEstimate> withdraw(const Gfid& gfid);
  /// Records that the running heal of the file may have begun too early to succeed.
  void ask_again(const Gfid& gfid) { running_.at(gfid).is_asked_again = true; }
  /// Takes the file with the lowest margin, and among those one of the smallest, unless `slots`
  /// files are running. A file without a margin does not wait for files that have one.
  std::optional<LargeFile> begin_next(std::size_t slots);
  /// Returns whether ask_again() was called since the heal began.
  bool end(const Gfid& gfid);

 private:
  static constexpr std::size_t waiting_max = 10000;
  using Rank = std::tuple<std::size_t, int, std::uint64_t>;  ///< Margin, size class, arrival.
  struct Running {
    HealEstimate estimate;
    bool is_asked_again = false;
  };

  std::map<Rank, LargeFile> waiting_;
  std::map<Gfid, Rank> ranks_;  ///< Of the waiting files.
  std::map<Gfid, Running> running_;
  std::uint64_t arrivals_ = 0;
};

}  // namespace ashlar::cluster
