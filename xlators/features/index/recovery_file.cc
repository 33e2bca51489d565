// Reads and writes the file "recovery". See docs/internals/on-disk-format.md.
#include "recovery_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <sstream>

namespace ashlar {
namespace {

constexpr const char* recovery_file_name = "recovery";
constexpr std::size_t record_bytes = 512;
constexpr int record_version = 1;

std::string encode_record(const RecoveryRecord& record) {
  std::string text =
      fmt::format("version {}\ncheckpoint {}\nunverified {:d}\ntoken {}\nstopped {:d}\nmount {}\n",
                  record_version, record.checkpoint_s, record.is_unverified, record.token,
                  record.is_stopped, record.mount.empty() ? "-" : record.mount);
  text.resize(record_bytes - 1, ' ');
  return text + '\n';
}

std::optional<RecoveryRecord> decode_record(const std::string& text) {
  std::istringstream words(text);
  const auto field = [&words](std::string_view name, auto& value) {
    std::string key;
    return (words >> key >> value) && key == name;
  };
  RecoveryRecord record;
  int version = 0;
  const bool is_valid = field("version", version) && version == record_version &&
                        field("checkpoint", record.checkpoint_s) && record.checkpoint_s >= 0 &&
                        field("unverified", record.is_unverified) && field("token", record.token) &&
                        field("stopped", record.is_stopped) && field("mount", record.mount);
  return is_valid ? std::optional(record) : std::nullopt;
}

/// Closes the descriptor, and returns the errno of the call before if that did not succeed.
Errno close_after(int fd, bool has_succeeded) {
  const Errno code = has_succeeded ? Errno::ok : last_errno();
  ::close(fd);
  return code;
}

}  // namespace

RecoveryFile::~RecoveryFile() {
  if (directory_ >= 0) ::close(directory_);
}

Errno RecoveryFile::open(const std::string& directory) {
  directory_ = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  return directory_ < 0 ? last_errno() : Errno::ok;
}

std::optional<RecoveryRecord> RecoveryFile::read() const {
  const RecoveryRecord damaged{.is_unverified = true};
  const int fd = ::openat(directory_, recovery_file_name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
  if (fd < 0) return errno == ENOENT ? std::nullopt : std::optional(damaged);
  std::string text(record_bytes, '\0');
  const bool is_whole = ::pread(fd, text.data(), text.size(), 0) == std::ssize(text);
  ::close(fd);
  return is_whole ? decode_record(text).value_or(damaged) : damaged;
}

Errno RecoveryFile::write(const RecoveryRecord& record) const {
  const int fd =
      ::openat(directory_, recovery_file_name, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
  if (fd < 0) return last_errno();
  const std::string text = encode_record(record);
  errno = ENOSPC;  // the cause of a short write
  const bool is_written = ::pwrite(fd, text.data(), text.size(), 0) == std::ssize(text);
  return close_after(fd, is_written && ::fsync(fd) == 0 && ::fsync(directory_) == 0);
}

Errno RecoveryFile::invalidate() const {
  const int fd = ::openat(directory_, recovery_file_name,
                          O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
  if (fd < 0) return last_errno();
  return close_after(fd, ::fsync(fd) == 0);
}

Errno RecoveryFile::sync_file_system() const {
  return ::syncfs(directory_) == 0 ? Errno::ok : last_errno();
}

}  // namespace ashlar
