// The extension behind short-circuit reads: a brick tells a client on the same host where it has a
// file open (docs/internals/local-transport.md).
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/fops.h"
#include "protocol/keys.h"

namespace ashlar {

/// Identifies a file that a brick has open: a descriptor of the brick's process, and the device and
/// inode number that the descriptor must lead to.
struct LocalFile {
  static constexpr KeyName key = local_file_keys::file;

  std::int32_t pid = 0;
  std::int32_t descriptor = -1;
  std::uint64_t device = 0, ino = 0;

  std::string text() const { return fmt::format("{} {} {} {}", pid, descriptor, device, ino); }
  static std::optional<LocalFile> parse(std::string_view text);

  /// Opens the file read-only; the caller closes the descriptor. Of `flags`, only O_DIRECT is used.
  /// This grants no new access, because the kernel requires ptrace access to the brick's process.
  /// errors  stale: the descriptor leads to another file · those of open(2)
  /// cost    2 system calls
  Result<int> open(int flags) const;
};

/// Whether the fop asks for a LocalFile.
template <class F>
bool asks_for_local_file(const F& op) {
  if constexpr (std::same_as<F, Fgetxattr>) return op.name_ == LocalFile::key.text;
  return false;
}

}  // namespace ashlar
