// What gluster-recycle needs of the operating system: descriptors, xattrs and a progress line.
#pragma once

#include <unistd.h>

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/gfid.h"
#include "core/result.h"
#include "core/storage/files.h"

namespace ashlar::recycle {

/// The error of the last system call.
std::unexpected<Error> system_error(std::string_view what = {});
/// Replaces control characters, because other users choose the names.
std::string printable(std::string_view text);

/// An open directory. It may be only searchable.
class Directory {
 public:
  static Result<Directory> open(const std::string& path);
  /// Creates the directory and its parents if they are missing.
  static Result<Directory> open_or_create(const std::string& path);

  int fd() const { return fd_.get(); }
  /// A path that leads to this directory whatever is renamed meanwhile.
  std::string path() const { return "/proc/self/fd/" + std::to_string(fd()); }
  /// Opens a descendant without following symbolic links.
  Result<Directory> child(std::string_view relative_path) const;
  Result<std::vector<std::string>> names() const;
  Result<Gfid> gfid() const;

 private:
  explicit Directory(int fd) : fd_(fd) {}
  Descriptor fd_;
};

Result<std::string> read_xattr(const std::string& path, const std::string& name);

/// Shows a count on the standard error, if that is a terminal.
class Progress {
 public:
  /// total  0 if it is not known
  explicit Progress(const char* activity, std::size_t total = 0)
      : activity_(activity), total_(total) {}
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;
  ~Progress() { clear(); }

  void step();
  /// Erases the line, before other output.
  static void clear();

 private:
  const char* activity_;
  std::size_t total_, done_ = 0;
};

/// Prints a message on the standard error.
void complain(std::string_view subject, const Error& error);

}  // namespace ashlar::recycle
