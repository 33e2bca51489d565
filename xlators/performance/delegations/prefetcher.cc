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

void Prefetcher::file_read(const Gfid& directory, bool was_prefetched) {
  if (std::exchange(read_at_, lane_.now()) < lane_.now() - walk_timeout) {
    ++reading_period_;
    files_read_ = reads_there_ = 0;
    credit_.reset();
    cache_.forget_unread();
  }
  ++files_read_;
  reads_there_ = std::exchange(read_in_, directory) == directory ? reads_there_ + 1 : 1;
  if (was_prefetched)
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

void Prefetcher::fetch_files(Directory& directory, bool is_walked) {
  if (std::exchange(directory.reading_period, reading_period_) != reading_period_)
    directory.next_file = 0;
  const std::uint64_t budget = std::min(window_bytes, cache_.content_capacity() / 3);
  while (directory.listing && directory.next_file < directory.listing->entries.size()) {
    if (files_running_ >= files_running_max || bytes_running_ >= bytes_running_max ||
        cache_.unread_bytes() + bytes_running_ >= budget ||
        (!is_walked && credit_.value_or(0) == 0))
      return;
    const Listing::Entry& entry = directory.listing->entries[directory.next_file++];
    const Object* file = entry.d_type == DT_REG ? cache_.stable_object(entry.gfid) : nullptr;
    if (!file || file->content || file->stat.size == 0 || file->stat.size > file_bytes_max)
      continue;
    if (!is_walked) --*credit_;
    ++files_running_;
    bytes_running_ += file->stat.size;
    nursery_.spawn([this, gfid = entry.gfid, name = entry.name, size = file->stat.size] {
      fetcher_.fetch_content(gfid, name, true);
      --files_running_;
      bytes_running_ -= size;
      schedule();
    });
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
