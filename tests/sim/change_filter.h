// ChangeFilter: lets a test refuse the system calls that change a brick's directory.
#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace ashlar::sim {

/// A system call that changes data, attributes, xattrs or names.
struct DiskChange {
  std::string_view call, path;
  /// The call adds a name, adds or enlarges an xattr, or extends a file.
  bool needs_space = false;
};

/// While a filter exists, system_calls.cc consults it before each change in its directory.
class ChangeFilter {
 public:
  /// Returns 0, or the errno with which the call fails without any effect. It must not suspend.
  using Verdict = std::function<int(const DiskChange&)>;

  ChangeFilter(const std::string& directory, Verdict verdict);
  ~ChangeFilter();
  ChangeFilter(const ChangeFilter&) = delete;
  ChangeFilter& operator=(const ChangeFilter&) = delete;

  using NeedsSpace = std::function<bool(const std::string& path)>;
  /// Returns true, and sets errno, if a filter refuses the call. `fd` and `name` identify the
  /// object as in openat(2); an empty name stands for the descriptor itself.
  static bool refuses(std::string_view call, int fd, std::string_view name,
                      const NeedsSpace& needs_space = {});

 private:
  const std::string directory_;
  const Verdict verdict_;
  ChangeFilter* next_;  ///< In the list of all filters.
};

}  // namespace ashlar::sim
