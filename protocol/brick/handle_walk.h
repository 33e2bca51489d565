// The walk over the gfid handles of a brick (docs/internals/on-disk-format.md).
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/gfid.h"
#include "core/storage/files.h"

namespace ashlar {

/// Lists the handles in the order of their gfids, one directory .glusterfs/AA/BB at a time. The
/// number 0xAABB is the position of that directory. A rename does not move a handle, so the walk
/// finds every object that exists from its beginning to its end.
class HandleWalk {
 public:
  static constexpr std::uint32_t fan_out = 256, positions = fan_out * fan_out;
  static std::uint32_t position_of(const Gfid& gfid) {
    return gfid.bytes[0] * fan_out + gfid.bytes[1];
  }

  /// Handles sort by inode number, which is the order in which XFS and ext4 store inodes.
  struct Handle {
    ino_t ino = 0;
    Gfid gfid;
    auto operator<=>(const Handle&) const = default;
  };

  /// Walks the positions from `first` to `end` - 1 in `handles`, the brick's directory .glusterfs.
  explicit HandleWalk(std::string handles, std::uint32_t first = 0, std::uint32_t end = positions)
      : handles_(std::move(handles)), cursor_(first), end_(end) {}

  bool is_done() const { return cursor_ >= end_; }
  /// The positions before this one are done. A new walk can resume from it.
  std::uint32_t cursor() const { return cursor_; }
  /// The number of handles that the walk has passed, including those that it has skipped.
  std::size_t passed() const { return passed_; }
  /// Makes the walk leave out the handles that the listing shows to be regular files.
  void skip_regular_files() { skips_regular_files_ = true; }

  /// Returns the gfids of the next directory, which may be none. Blocks.
  /// errors  A directory cannot be read, or AA is missing although the brick creates it when it
  ///         starts. The cursor has passed that directory, so the caller may report it and go on.
  Result<std::vector<Gfid>> next() {
    std::vector<Handle> handles;
    TRY_VOID(append_next(handles));
    std::vector<Gfid> gfids(handles.size());
    std::ranges::transform(handles, gfids.begin(), &Handle::gfid);
    std::ranges::sort(gfids);
    return gfids;
  }

  /// Returns the handles of the next directories, in the order of the disk, until the walk has
  /// passed `count` more or is done. Blocks.
  /// errors  as next(); the handles before that directory are lost
  Result<std::vector<Handle>> next_batch(std::size_t count) {
    std::vector<Handle> handles;
    const std::size_t before = passed_;
    while (!is_done() && passed_ - before < count) TRY_VOID(append_next(handles));
    std::ranges::sort(handles);
    return handles;
  }

  /// As next(), but appends the handles in no particular order.
  Result<Void> append_next(std::vector<Handle>& handles) {
    const std::uint32_t upper = cursor_ / fan_out, first = cursor_;
    const std::string parent = fmt::format("{}/{:02x}", handles_, upper);
    cursor_ = std::min((upper + 1) * fan_out, end_);
    if (pending_.empty()) {
      if (::access(parent.c_str(), F_OK) != 0 && errno == ENOENT)
        return fail(Errno::io, {}, parent + " is missing; restart the brick");
      TRY(const std::vector<std::string> names, list_directory(parent));
      for (const std::string& name : names) {
        std::uint8_t lower = 0;
        std::from_chars(name.data(), name.data() + name.size(), lower, 16);
        const std::uint32_t position = upper * fan_out + lower;
        if (name == fmt::format("{:02x}", lower) && position >= first && position < end_)
          pending_.push_back(position);
      }
    }
    if (pending_.empty()) return Void{};
    const std::uint32_t position = pending_.front();
    pending_.pop_front();
    if (!pending_.empty()) cursor_ = position + 1;
    const std::string path = fmt::format("{}/{:02x}", parent, position % fan_out);
    const OpenDir stream = open_dir_stream(path.c_str());
    if (stream)
      for (errno = 0; const dirent* entry = ::readdir(stream.get()); errno = 0) {
        const std::optional<Gfid> gfid = Gfid::parse(entry->d_name);
        if (!gfid || position_of(*gfid) != position) continue;
        ++passed_;
        if (!skips_regular_files_ || entry->d_type != DT_REG)
          handles.push_back({entry->d_ino, *gfid});
      }
    if (errno == 0 || errno == ENOENT) return Void{};
    const Errno code = last_errno();
    return fail(code, {}, "cannot list " + path);
  }

 private:
  std::string handles_;
  std::uint32_t cursor_, end_;
  std::size_t passed_ = 0;
  bool skips_regular_files_ = false;
  std::deque<std::uint32_t> pending_;  ///< The positions that are left in the current AA.
};

}  // namespace ashlar
