// Lists a directory once, and follows its changes through inotify.
#include "xlators/storage/posix/entry/sorted_directories.h"

#include <fcntl.h>
#include <sys/inotify.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <mutex>

#include "protocol/cluster/listings.h"

namespace ashlar::posix {
namespace {

constexpr std::size_t sorted_bytes_max = std::size_t{256} << 20;
/// The memory of one element of Index::changes, with a name of usual length.
constexpr std::size_t sorted_change_bytes = 128;
/// The kernel queues 16,384 events by default. If more arrive, the directories are listed again.
constexpr Nanos sorted_events_interval = std::chrono::milliseconds(250);
constexpr Nanos sorted_idle_max = std::chrono::minutes(10);

/// DT_UNKNOWN if the name does not exist.
Result<std::uint32_t> current_type_of(int dirfd, const char* name) {
  struct stat status{};
  if (::fstatat(dirfd, name, &status, AT_SYMLINK_NOFOLLOW) == 0) return IFTODT(status.st_mode);
  if (const Errno code = last_errno(); code != Errno::noent) return fail(code);
  return DT_UNKNOWN;
}

}  // namespace

std::size_t SortedDirectories::Index::memory_bytes() const {
  return keys.size() + offsets.size() * sizeof(std::uint32_t) +
         changes.size() * sorted_change_bytes;
}

Result<Void> SortedDirectories::Index::list() {
  const OpenDir stream = open_dir_stream(".", directory.get(), O_NOATIME);
  if (!stream) return fail(last_errno());
  for (errno = 0; const dirent* entry = ::readdir(stream.get()); errno = 0) {
    const std::string_view name = entry->d_name;
    std::uint32_t type = entry->d_type;
    if (type == DT_UNKNOWN) {
      TRY(type, current_type_of(directory.get(), entry->d_name));
    }
    if ((type != DT_REG && type != DT_DIR) || name == "." || name == "..") continue;
    if (memory_bytes() > sorted_bytes_max) return fail(Errno::fbig);
    offsets.push_back(static_cast<std::uint32_t>(keys.size()));
    keys.append(name).append(type == DT_DIR ? "/" : "").push_back('\0');
  }
  if (errno != 0) return fail(last_errno());
  std::ranges::sort(offsets, [text = keys.c_str()](std::uint32_t a, std::uint32_t b) {
    return std::strcmp(text + a, text + b) < 0;
  });
  return Void{};
}

/// An event says only that the name has changed. Those of an exchange of two names, for example,
/// would suggest that one is gone.
Result<Void> SortedDirectories::Index::examine(const std::string& name) {
  TRY(const std::uint32_t type, current_type_of(directory.get(), name.c_str()));
  const auto record = [&](const std::string& key, bool exists) {
    const bool was_listed = std::ranges::binary_search(
        offsets, std::string_view(key), {}, [&](std::uint32_t offset) { return key_at(offset); });
    if (exists == was_listed)
      changes.erase(key);
    else
      changes[key] = exists;
  };
  record(name, type == DT_REG);
  record(name + '/', type == DT_DIR);
  return Void{};
}

SortedDirectories::Window SortedDirectories::Index::window(const std::string& from,
                                                           std::size_t count) const {
  Window result;
  auto listed = std::ranges::lower_bound(offsets, std::string_view(from), {},
                                         [&](std::uint32_t offset) { return key_at(offset); });
  for (auto changed = changes.lower_bound(from);
       listed != offsets.end() || changed != changes.end();) {
    if (result.entries.size() == count) {
      result.last = sorted_window::sort_key(result.entries.back());
      break;
    }
    const bool is_change =
        changed != changes.end() && (listed == offsets.end() || changed->first <= key_at(*listed));
    std::string_view key = is_change ? std::string_view(changed->first) : key_at(*listed);
    const bool exists = !is_change || changed->second;
    if (is_change) ++changed;
    while (listed != offsets.end() && key_at(*listed) == key) ++listed;
    if (!exists) continue;
    const std::uint32_t type = key.ends_with('/') ? DT_DIR : DT_REG;
    if (type == DT_DIR) key.remove_suffix(1);
    result.entries.push_back({.d_ino = 1, .d_off = 1, .d_type = type, .name = std::string(key)});
  }
  return result;
}

Result<SortedDirectories::Window> SortedDirectories::read(int dirfd, const std::string& from,
                                                          std::size_t count) {
  const std::lock_guard lock(busy_);
  if (nursery_.is_closing()) return fail(Errno::canceled);
  if (!std::exchange(is_following_, true)) nursery_.spawn([this] { follow_changes(); });
  return offload([&, now = lane_.now()] { return read_blocking(dirfd, from, count, now); });
}

Result<SortedDirectories::Window> SortedDirectories::read_blocking(int dirfd,
                                                                   const std::string& from,
                                                                   std::size_t count, Nanos now) {
  if (!events_) events_ = Descriptor(::inotify_init1(IN_NONBLOCK | IN_CLOEXEC));
  if (!events_) return fail(last_errno());
  apply_events();
  // The watch precedes the listing, so no change is missed. A directory has only one watch.
  const std::string path = "/proc/self/fd/" + std::to_string(dirfd);
  const int watch = ::inotify_add_watch(events_.get(), path.c_str(),
                                        IN_CREATE | IN_DELETE | IN_MOVE | IN_ONLYDIR);
  if (watch < 0) return fail(last_errno());
  const auto [place, is_new] = indexes_.try_emplace(watch);
  Index& index = place->second;
  index.used_at = now;
  if (is_new) {
    index.directory = Descriptor(::fcntl(dirfd, F_DUPFD_CLOEXEC, 0));
    const Result<Void> listed = index.directory ? index.list() : fail(last_errno());
    if (!listed) {
      drop(place);
      return std::unexpected(listed.error());
    }
  }
  Window result = index.window(from, std::max<std::size_t>(count, 1));
  make_room();
  return result;
}

/// Drops each index that may have missed a change.
void SortedDirectories::apply_events() {
  std::vector<char> buffer(std::size_t{16} << 10);
  // A request must not wait for ever while changes keep coming, so this reads what is queued now.
  int queued = 0;
  bool is_complete = ::ioctl(events_.get(), FIONREAD, &queued) == 0;
  for (ssize_t left = queued; is_complete && left > 0;) {
    const ssize_t got = ::read(events_.get(), buffer.data(), buffer.size());
    is_complete = got > 0;
    left -= got;
    for (ssize_t at = 0; is_complete && at < got;) {
      inotify_event event{};
      std::memcpy(&event, buffer.data() + at, sizeof event);
      const char* const name = buffer.data() + at + sizeof event;
      at += static_cast<ssize_t>(sizeof event + event.len);
      is_complete = (event.mask & IN_Q_OVERFLOW) == 0;
      const auto index = indexes_.find(event.wd);
      if (index != indexes_.end() && (event.len == 0 || !index->second.examine(name))) drop(index);
    }
  }
  while (!is_complete && !indexes_.empty()) drop(indexes_.begin());
}

void SortedDirectories::drop(Indexes::iterator index) {
  ::inotify_rm_watch(events_.get(), index->first);  // fails only if the watch has already ended
  indexes_.erase(index);
}

void SortedDirectories::make_room() {
  constexpr std::size_t indexes_max = 256;  // each has a descriptor
  std::size_t bytes = 0;
  for (const auto& [watch, index] : indexes_) bytes += index.memory_bytes();
  while (bytes > sorted_bytes_max || indexes_.size() > indexes_max) {
    const auto oldest =
        std::ranges::min_element(indexes_, {}, [](const auto& one) { return one.second.used_at; });
    bytes -= oldest->second.memory_bytes();
    drop(oldest);
  }
}

/// Empties the kernel's queue until no directory has been asked for in a while. Suspends.
void SortedDirectories::follow_changes() {
  while (this_fiber::sleep_for(sorted_events_interval) != Wake::canceled) {
    const std::lock_guard lock(busy_);
    offload([this, oldest = lane_.now() - sorted_idle_max] {
      apply_events();
      for (auto index = indexes_.begin(); index != indexes_.end();)
        if (const auto current = index++; current->second.used_at < oldest) drop(current);
      make_room();
      if (indexes_.empty()) events_ = Descriptor();
    });
    is_following_ = !indexes_.empty();
    if (!is_following_) return;
  }
}

}  // namespace ashlar::posix
