#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/fops.h"

namespace ashlar {

/// Tells a client on a brick's own host where to find the file that the brick has open: a descriptor of
/// the brick's process, and which file that must be.
struct LocalFile {
  /// FGETXATTR with this name asks for it. An xlator that has to see reads refuses it with opnotsupp.
  static constexpr KeyName key{"ashlar.near-file"};

  std::int32_t pid = 0;
  std::int32_t descriptor = -1;
  std::uint64_t device = 0, ino = 0;

  std::string text() const { return fmt::format("{} {} {} {}", pid, descriptor, device, ino); }
  static std::optional<LocalFile> parse(std::string_view text);

  /// A descriptor of our own, for reading only; the caller closes it. O_DIRECT is all that counts of
  /// `flags`. Nothing is gained by it that this process may not do anyway: the kernel asks for the
  /// rights to look into the brick's process.
  /// errors  stale: another file is there · those of open(2)      cost  2 system calls
  Result<int> open(int flags) const;
};

/// Whether the fop asks for a LocalFile.
template <class F>
bool asks_for_local_file(const F& op) {
  if constexpr (std::same_as<F, Fgetxattr>) return op.name_ == LocalFile::key.text;
  return false;
}

}  // namespace ashlar
