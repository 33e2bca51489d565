// System calls of gluster-recycle, with Results.
#include "client/recycle/system.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/xattr.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <optional>
#include <ranges>
#include <system_error>

namespace ashlar::recycle {
namespace {

bool shows_progress() {
  static const bool is_terminal = ::isatty(STDERR_FILENO) == 1;
  return is_terminal;
}

}  // namespace

std::unexpected<Error> system_error(std::string_view what) {
  const int code = errno;
  return fail(static_cast<Errno>(code), {},
              fmt::format("{}{}{}", what, what.empty() ? "" : ": ", std::strerror(code)));
}

std::string printable(std::string_view text) {
  std::string shown(text);
  for (char& c : shown)
    if (static_cast<unsigned char>(c) < ' ' || c == '\x7f') c = '?';
  return shown;
}

Result<Directory> Directory::open(const std::string& path) {
  const int fd = ::open(path.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return system_error(path);
  return Directory(fd);
}

Result<Directory> Directory::open_or_create(const std::string& path) {
  std::error_code error;
  std::filesystem::create_directories(path, error);
  if (!error) return open(path);
  return fail(static_cast<Errno>(error.value()), {},
              fmt::format("cannot create the directory {}: {}", path, error.message()));
}

Result<Directory> Directory::child(std::string_view relative_path) const {
  Directory at(::fcntl(fd(), F_DUPFD_CLOEXEC, 0));
  for (const auto part : std::views::split(relative_path, '/')) {
    const std::string name(part.begin(), part.end());
    if (name.empty() || !at.fd_) continue;
    const int fd = ::openat(at.fd(), name.c_str(), O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) return system_error(name);
    at = Directory(fd);
  }
  if (!at.fd_) return system_error();
  return at;
}

Result<std::vector<std::string>> Directory::names() const {
  std::vector<std::string> all;
  std::error_code error;
  for (std::filesystem::directory_iterator at(path(), error), end; !error && at != end;
       at.increment(error))
    all.push_back(at->path().filename());
  if (error) return fail(static_cast<Errno>(error.value()), {}, error.message());
  return all;
}

Result<Gfid> Directory::gfid() const {
  TRY(const std::string text, read_xattr(path(), "glusterfs.gfid.string"));
  return Gfid::parse(text).value_or(Gfid::null());
}

Result<std::string> read_xattr(const std::string& path, const std::string& name) {
  for (std::string value(4096, '\0');; value.resize(65536)) {
    const ssize_t got = ::getxattr(path.c_str(), name.c_str(), value.data(), value.size());
    if (got >= 0) return value.substr(0, static_cast<std::size_t>(got));
    if (errno != ERANGE || value.size() > 4096) return system_error();
  }
}

void Progress::step() {
  if (++done_ % 64 != 0 || !shows_progress()) return;
  fmt::print(stderr, "\r{}: {}{}\033[K", activity_, done_,
             total_ == 0 ? "" : fmt::format(" of {}", total_));
}

void Progress::clear() {
  if (shows_progress()) fmt::print(stderr, "\r\033[K");
}

void complain(std::string_view subject, const Error& error) {
  Progress::clear();
  fmt::print(stderr, "gluster-recycle: {}: {}\n", printable(subject), printable(error.detail));
}

}  // namespace ashlar::recycle
