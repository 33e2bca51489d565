// Orders the files of a sweep, and estimates its rate.
#include "xlators/cluster/common/heal/backlog.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <cmath>

namespace ashlar::cluster {
namespace {

/// The heal of an empty file takes about as long as copying this much data.
constexpr std::uint64_t file_cost_bytes = 256 << 10;

std::uint64_t rounded(double value) { return static_cast<std::uint64_t>(std::llround(value)); }

}  // namespace

// Sizes count only by their order of magnitude. Each daemon numbers the files from another one, and
// an exact order would make all daemons compete for the same file.
void Backlog::add(std::size_t file, const HealEstimate& estimate) {
  queue_.emplace(estimate.margin, std::bit_width(estimate.bytes / file_cost_bytes), file);
  count(estimate);
}

void Backlog::add_unqueued(const HealEstimate& estimate, Nanos now) {
  if (!began_) began_ = now;
  ++listed_;
  count(estimate);
}

void Backlog::count(const HealEstimate& estimate) {
  ++added_;
  added_bytes_ += estimate.bytes;
  at_risk_ += estimate.margin == 0;
}

std::size_t Backlog::take(Nanos now) {
  if (!began_) began_ = now;
  const std::size_t file = std::get<2>(queue_.top());
  queue_.pop();
  return file;
}

void Backlog::remove(const HealEstimate& estimate) {
  ++removed_;
  removed_bytes_ += estimate.bytes;
  at_risk_ -= estimate.margin == 0;
}

void Backlog::forget(const HealEstimate& estimate) {
  --listed_;
  --added_;
  added_bytes_ -= estimate.bytes;
  at_risk_ -= estimate.margin == 0;
}

void Backlog::restart(const std::vector<HealEstimate>& pending) {
  if (pending.empty()) *this = Backlog();
  listed_ = removed_ + pending.size();
  added_ = removed_;
  added_bytes_ = removed_bytes_;
  at_risk_ = 0;
  for (const HealEstimate& estimate : pending) count(estimate);
}

HealProgress Backlog::progress(std::uint64_t indexed, std::uint64_t copied, bool is_healing,
                               Nanos now) const {
  const std::uint64_t pending = listed_ - removed_;
  // The count of the index omits files that are only dirty.
  const std::uint64_t files = indexed == 0 && is_healing ? pending : indexed;
  if (files == 0) return {};
  // Other daemons have healed the rest of the pending files.
  const double part =
      files >= pending ? 1 : static_cast<double>(files) / static_cast<double>(pending);
  // Not every running heal is counted here.
  const std::uint64_t counted_bytes = added_bytes_ - removed_bytes_;
  const double bytes = part * static_cast<double>(counted_bytes - std::min(copied, counted_bytes));
  HealProgress progress{.files = files,
                        .bytes = rounded(bytes),
                        .at_risk = std::min<std::uint64_t>(at_risk_, files),
                        .is_healing = is_healing,
                        .is_lower_bound = added_ < listed_ || files > pending};
  if (!is_healing || !began_ || now == *began_) return progress;
  const double seconds = std::chrono::duration<double>(now - *began_).count();
  const double files_per_s = static_cast<double>(listed_ - std::min(files, pending)) / seconds;
  const double bytes_per_s = std::max(static_cast<double>(added_bytes_) - bytes, 0.0) / seconds;
  progress.files_per_s = rounded(files_per_s);
  progress.bytes_per_s = rounded(bytes_per_s);
  const auto cost = static_cast<double>(file_cost_bytes);
  // The files in later windows are assumed to be as large as those so far.
  const double later_bytes = static_cast<double>(files - std::min(files, pending)) *
                             static_cast<double>(added_bytes_) / static_cast<double>(added_);
  if (const double rate = files_per_s * cost + bytes_per_s; rate > 0)
    progress.seconds_left =
        rounded(std::ceil((static_cast<double>(files) * cost + bytes + later_bytes) / rate));
  return progress;
}

}  // namespace ashlar::cluster
