// Follows a program through a tree, and keeps a window of directories and files ahead of it.
#include "prefetcher.h"

#include <dirent.h>

#include <algorithm>
#include <utility>

namespace ashlar::delegation {
namespace {

constexpr std::size_t window_directories = 64, directories_running_max = 32, files_running_max = 64;
constexpr std::uint64_t window_bytes = 32 << 20, bytes_running_max = 4 << 20;
constexpr std::uint64_t files_read_min = 3;
/// The credit, in files: at first, for the use of a prefetched file, and for a further miss in the
/// same directory.
constexpr std::uint64_t first_credit = 32, credit_per_hit = 4, credit_per_miss = 2,
                        credit_max = 1024;
/// A program that pauses for longer has ended its walk, or its reading.
constexpr Nanos walk_timeout = std::chrono::seconds(5);

}  // namespace

Directory* Prefetcher::visited_parent(const Directory& directory) {
  const Object* object = cache_.object(directory.gfid);
  Directory* parent = object ? cache_.complete_directory(object->parent) : nullptr;
  return parent && parent->visited_at > lane_.now() - walk_timeout ? parent : nullptr;
}

std::size_t Prefetcher::position_in(const Directory& parent, const Gfid& gfid) const {
  const std::vector<Gfid>& all = subdirectories(parent);
  for (const std::size_t likely : {parent.next_subdirectory, parent.next_subdirectory - 1})
    if (likely < all.size() && all[likely] == gfid) return likely;
  return static_cast<std::size_t>(std::ranges::find(all, gfid) - all.begin());
}

/// A program follows the other order if it moves backward, or begins where the other order does.
void Prefetcher::choose_order(const Directory& parent) {
  const std::size_t position = position_in(parent, current_);
  if (position + 1 < parent.next_subdirectory) {
    is_sorted_ = !is_sorted_;
  } else if (position > 0 && parent.next_subdirectory == 0) {
    is_sorted_ = !is_sorted_;
    if (position_in(parent, current_) > 0) is_sorted_ = !is_sorted_;
  }
}

/// Records the program's position in the directory and all above it.
void Prefetcher::visit(Directory& directory) {
  constexpr int depth_max = 256;
  current_ = directory.gfid;
  if (const Directory* parent = visited_parent(directory)) {
    if (descended_at_ < lane_.now() - walk_timeout) tried_.clear();
    descended_at_ = lane_.now();
    choose_order(*parent);
    if (position_in(*parent, current_) + 1 != parent->next_subdirectory)
      directory.next_subdirectory = 0;
  }
  Directory* at = &directory;
  for (int depth = 0; at && depth < depth_max; ++depth) {
    Directory* parent = visited_parent(*at);
    if (parent) parent->next_subdirectory = position_in(*parent, at->gfid) + 1;
    at->visited_at = lane_.now();
    cache_.touch(*at);
    at = parent;
  }
  schedule();
}

void Prefetcher::listed(Directory& directory) {
  if (directory.visited_at == Nanos::min()) directories_.acquire_ancestors(directory.gfid);
  directory.is_listed_by_program = true;
  listed_at_ = lane_.now();
  directory.next_subdirectory = 0;
  typical_entries_ = std::max(directory.names.size(), typical_entries_ * 3 / 4);
  visit(directory);
}

void Prefetcher::file_read(const Gfid& directory, const Gfid& file, bool was_prefetched) {
  if (std::exchange(read_at_, lane_.now()) < lane_.now() - walk_timeout) {
    ++reading_period_;
    files_read_ = reads_there_ = 0;
    credit_.reset();
    cache_.forget_unread();
  }
  ++files_read_;
  reads_there_ = std::exchange(read_in_, directory) == directory ? reads_there_ + 1 : 1;
  if (reads_there_ == 1 || last_found_.gfid != file) series_ = {};
  const std::size_t steps_before = series_.steps();
  if (last_found_.gfid == file) series_.add(last_found_.name);
  if (series_.steps() != steps_before)
    series_ahead_ = is_in_series() && series_ahead_ > 0 ? series_ahead_ - 1 : 0;
  if (is_in_series())
    credit_.reset();
  else if (was_prefetched)
    credit_ = std::min(credit_.value_or(0) + credit_per_hit, credit_max);
  else if (reads_there_ >= files_read_min)
    credit_ = credit_ ? std::min(*credit_ + credit_per_miss, credit_max) : first_credit;
  if (Directory* parent = cache_.complete_directory(directory)) visit(*parent);
}

// A program that only follows a link has not listed its directory, and needs no other link.
void Prefetcher::link_read(const Gfid& directory) {
  const Directory* parent = cache_.complete_directory(directory);
  if (!parent || parent->visited_at < lane_.now() - walk_timeout) return;
  link_read_at_ = lane_.now();
  schedule();
}

/// Adds the subdirectories from `first` on and all below them. Returns false if the window is full.
bool Prefetcher::extend(Window& window, const Directory& directory, std::size_t first) {
  const std::vector<Gfid>& all = subdirectories(directory);
  for (std::size_t at = first; at < all.size(); ++at) {
    if (!cache_.object(all[at])) continue;
    const Directory* child = cache_.complete_directory(all[at]);
    window.entries += child ? child->names.size() : typical_entries_;
    if (window.directories.size() >= window_directories ||
        window.entries > cache_.entry_capacity() / 4)
      return false;
    window.directories.push_back(all[at]);
    if (child && !extend(window, *child, 0)) return false;
  }
  return true;
}

void Prefetcher::schedule() {
  if (!nursery_.is_closing() && !std::exchange(is_scheduled_, true))
    nursery_.spawn([this] { run(); });
}

void Prefetcher::run() {
  is_scheduled_ = false;
  const Nanos recently = lane_.now() - walk_timeout;
  Directory* current = cache_.complete_directory(current_);
  if (!current) return;
  Window window;
  const Directory* at = descended_at_ > recently ? current : nullptr;
  for (std::size_t depth = 0; at && depth < window_directories; ++depth)
    at = extend(window, *at, at->next_subdirectory) ? visited_parent(*at) : nullptr;
  const bool is_reading = read_at_ > recently && files_read_ >= files_read_min;
  const bool is_walking = current->is_listed_by_program && listed_at_ > recently;
  const auto fetch_contents = [&](Directory& directory) {
    if (link_read_at_ > recently) fetch_links(directory);
    if (is_reading) fetch_files(directory, is_walking || directory.is_listed_by_program);
  };
  if (is_reading && is_in_series() && current_ == read_in_) fetch_series(*current);
  fetch_contents(*current);
  for (const Gfid& gfid : window.directories) {
    Directory* directory = cache_.complete_directory(gfid);
    if (!directory || !directory->listing || directories_.may_upgrade(*directory))
      fetch_directory(gfid);
    else
      fetch_contents(*directory);
  }
}

void Prefetcher::fetch_directory(const Gfid& gfid) {
  constexpr std::size_t tried_max = 4096;
  if (directories_running_ >= directories_running_max) return;
  if (tried_.size() >= tried_max) tried_.clear();
  if (!tried_.insert(gfid).second) return;
  ++directories_running_;
  nursery_.spawn([this, gfid] {
    directories_.acquire(gfid);
    directories_.upgrade(gfid);
    const Directory* directory = cache_.complete_directory(gfid);
    if (directory && !directory->listing) directories_.list_again(gfid);
    directory = cache_.complete_directory(gfid);
    if (directory && directory->listing && !directories_.may_upgrade(*directory)) {
      tried_.erase(gfid);
      typical_entries_ = std::max(directory->names.size(), typical_entries_ * 3 / 4);
    }
    --directories_running_;
    schedule();
  });
}

bool Prefetcher::is_in_series() const { return series_.steps() + 1 >= files_read_min; }

bool Prefetcher::has_room_for_file() const {
  const std::uint64_t budget = std::min(window_bytes, cache_.content_capacity() / 3);
  return files_running_ < files_running_max && bytes_running_ < bytes_running_max &&
         cache_.unread_bytes() + bytes_running_ < budget;
}

/// Returns false if the object has no content that the cache lacks and could hold.
bool Prefetcher::fetch_file(const Gfid& gfid, const std::string& name) {
  const Object* file = cache_.stable_object(gfid);
  if (!file || !file->stat.is_regular() || file->content || file->stat.size == 0 ||
      file->stat.size > file_bytes_max)
    return false;
  ++files_running_;
  bytes_running_ += file->stat.size;
  nursery_.spawn([this, gfid, name, size = file->stat.size] {
    fetcher_.fetch_content(gfid, name, true);
    --files_running_;
    bytes_running_ -= size;
    schedule();
  });
  return true;
}

void Prefetcher::fetch_series(const Directory& directory) {
  constexpr std::size_t ahead_per_step = 16;
  const std::size_t window = std::min(ahead_per_step * series_.steps(), 2 * files_running_max);
  while (series_ahead_ < window && has_room_for_file()) {
    const auto entry = directory.names.find(series_.predict(++series_ahead_));
    if (entry != directory.names.end()) fetch_file(entry->second, entry->first);
  }
}

void Prefetcher::fetch_files(Directory& directory, bool is_walked) {
  if (std::exchange(directory.reading_period, reading_period_) != reading_period_)
    directory.next_file = 0;
  while (directory.listing && directory.next_file < directory.listing->entries.size()) {
    if (!has_room_for_file() || (!is_walked && credit_.value_or(0) == 0)) return;
    const Listing::Entry& entry = directory.listing->entries[directory.next_file++];
    if (fetch_file(entry.gfid, entry.name) && !is_walked) --*credit_;
  }
}

void Prefetcher::fetch_links(Directory& directory) {
  while (directory.listing && directory.next_link < directory.listing->entries.size() &&
         files_running_ < files_running_max) {
    const Listing::Entry& entry = directory.listing->entries[directory.next_link++];
    const Object* link = entry.d_type == DT_LNK ? cache_.stable_object(entry.gfid) : nullptr;
    if (!link || link->content) continue;
    ++files_running_;
    nursery_.spawn([this, gfid = entry.gfid] {
      fetcher_.fetch_target(gfid);
      --files_running_;
      schedule();
    });
  }
}

}  // namespace ashlar::delegation
