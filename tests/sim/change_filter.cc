// Finds the filters that a system call concerns.
#include "tests/sim/change_filter.h"

#include <fcntl.h>

#include <cerrno>
#include <filesystem>
#include <utility>

namespace ashlar::sim {
namespace {

// A plain pointer, because system calls are also made while static objects are destroyed.
ChangeFilter* first_filter = nullptr;

constexpr std::string_view descriptors = "/proc/self/fd/";

std::string path_at(int fd, std::string_view name) {
  if (fd == AT_FDCWD || name.starts_with('/')) return std::string(name);
  const std::string base = std::string(descriptors) + std::to_string(fd);
  return name.empty() ? base : base + "/" + std::string(name);
}

/// Replaces a leading descriptor with the path of its file.
std::string resolved(const std::string& path) {
  if (!path.starts_with(descriptors)) return path;
  const std::string link = path.substr(0, path.find('/', descriptors.size()));
  std::error_code is_closed;  // The system call itself reports a bad descriptor.
  return std::filesystem::read_symlink(link, is_closed).native() + path.substr(link.size());
}

}  // namespace

ChangeFilter::ChangeFilter(const std::string& directory, Verdict verdict)
    : directory_(std::filesystem::canonical(directory)),
      verdict_(std::move(verdict)),
      next_(std::exchange(first_filter, this)) {}

ChangeFilter::~ChangeFilter() {
  ChangeFilter** link = &first_filter;
  while (*link != this) link = &(*link)->next_;
  *link = next_;
}

bool ChangeFilter::refuses(std::string_view call, int fd, std::string_view name,
                           const NeedsSpace& needs_space) {
  if (first_filter == nullptr) return false;
  const std::string given = path_at(fd, name), path = resolved(given);
  for (const ChangeFilter* filter = first_filter; filter != nullptr; filter = filter->next_) {
    if (!path.starts_with(filter->directory_)) continue;
    const std::string_view below = std::string_view(path).substr(filter->directory_.size());
    if (!below.empty() && !below.starts_with('/')) continue;
    if (const int error = filter->verdict_({call, below, needs_space && needs_space(given)})) {
      errno = error;
      return true;
    }
  }
  return false;
}

}  // namespace ashlar::sim
