#include "tests/sim/pool/disk.h"

#include <algorithm>
#include <filesystem>

#include "core/check.h"

namespace ashlar::pool_sim {
namespace {

void must(const Result<Void>& done) { check(done.has_value(), "the simulated disk has room"); }

}  // namespace

void Disk::die() {
  if (std::exchange(is_dead_, true)) return;
  for (const auto& [path, certain_bytes] : loose_)
    if (draw(4) == 0) spoil(path, certain_bytes);
  // File systems keep the order of such changes: the last ones may be missing.
  for (std::uint64_t lost = draw(unsynced_.size() + 1); lost > 0; --lost) {
    take_back(unsynced_.back());
    unsynced_.pop_back();
  }
  on_death_();
}

void Disk::spoil(const std::string& path, std::size_t certain_bytes) {
  const Result<std::string> text = read_file(path);
  check(text.has_value(), "a file that was written is there");
  certain_bytes = std::min(certain_bytes, text->size());
  const std::size_t left_bytes = certain_bytes + draw(text->size() - certain_bytes + 1);
  must(files_.write_unsynced(path, text->substr(0, left_bytes), 0600));
}

// Of a file, or of a directory with all that is in it.
void Disk::follow_rename(const std::string& from, const std::string& to) {
  loose_.erase(to);
  std::map<std::string, std::size_t> moved;
  std::erase_if(loose_, [&](const auto& file) {
    const auto& [path, certain_bytes] = file;
    if (path != from && !path.starts_with(from + "/")) return false;
    moved.emplace(to + path.substr(from.size()), certain_bytes);
    return true;
  });
  loose_.merge(moved);
}

void Disk::take_back(const Renamed& one) {
  must(files_.rename(one.to, one.from));
  if (one.replaced) must(files_.write_file(one.to, *one.replaced, 0600));
}

Result<Void> Disk::step(const std::function<void()>& dying) {
  if (is_dead_) return fail(Errno::io, "pool-sim", "the process is dead");
  if (steps_to_error_ && (*steps_to_error_)-- == 0) {
    steps_to_error_.reset();
    has_failed_ = true;
    return fail(Errno::io, "pool-sim", "the disk has failed");
  }
  if (!steps_left_ || (*steps_left_)-- > 0) return Void{};
  dying();
  die();
  return fail(Errno::io, "pool-sim", "the process died");
}

Result<Void> Disk::make_directory(const std::string& path, mode_t mode) {
  TRY_VOID(step([] {}));
  return files_.make_directory(path, mode);
}

Result<Void> Disk::write_file(const std::string& path, std::string_view bytes, mode_t mode) {
  TRY_VOID(
      step([&] { must(files_.write_file(path, bytes.substr(0, draw(bytes.size() + 1)), mode)); }));
  loose_.erase(path);
  return files_.write_file(path, bytes, mode);
}

Result<Void> Disk::write_unsynced(const std::string& path, std::string_view bytes, mode_t mode) {
  TRY_VOID(step(
      [&] { must(files_.write_unsynced(path, bytes.substr(0, draw(bytes.size() + 1)), mode)); }));
  loose_[path] = 0;
  return files_.write_unsynced(path, bytes, mode);
}

Result<Void> Disk::append_file(const std::string& path, std::string_view bytes) {
  TRY_VOID(step([&] { must(files_.append_file(path, bytes.substr(0, draw(bytes.size() + 1)))); }));
  loose_.erase(path);
  return files_.append_file(path, bytes);
}

Result<Void> Disk::append_unsynced(const std::string& path, std::string_view bytes) {
  TRY_VOID(
      step([&] { must(files_.append_unsynced(path, bytes.substr(0, draw(bytes.size() + 1)))); }));
  loose_.emplace(path, std::filesystem::file_size(path));
  return files_.append_unsynced(path, bytes);
}

Result<Void> Disk::truncate_file(const std::string& path, std::size_t bytes) {
  TRY_VOID(step([] {}));
  loose_.erase(path);
  return files_.truncate_file(path, bytes);
}

Result<Void> Disk::rename(const std::string& from, const std::string& to) {
  TRY_VOID(step([] {}));
  Renamed renamed{.from = from, .to = to, .replaced = std::nullopt};
  if (Result<std::string> text = read_file(to)) renamed.replaced = *std::move(text);
  TRY_VOID(files_.rename(from, to));
  follow_rename(from, to);
  unsynced_.push_back(std::move(renamed));
  return Void{};
}

Result<Void> Disk::sync_directory(const std::string& path) {
  TRY_VOID(step([] {}));
  unsynced_.clear();
  return files_.sync_directory(path);
}

// A removal is taken to be on the disk at once, with all that was before it.
Result<Void> Disk::remove_file(const std::string& path) {
  TRY_VOID(step([] {}));
  unsynced_.clear();
  loose_.erase(path);
  return files_.remove_file(path);
}

Result<Void> Disk::remove_directory(const std::string& path) {
  TRY_VOID(step([] {}));
  unsynced_.clear();
  return files_.remove_directory(path);
}

Result<Void> Disk::sync_all(const std::string& path) {
  TRY_VOID(step([] {}));
  unsynced_.clear();
  loose_.clear();
  return files_.sync_all(path);
}

}  // namespace ashlar::pool_sim
