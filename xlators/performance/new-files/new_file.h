// What performance/new-files knows about a file that this client has created and not yet closed.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "core/call.h"
#include "core/fops.h"
#include "core/sync.h"
#include "protocol/mount/unwritten.h"

namespace ashlar::new_files {

struct NewFile;

/// The slot of an inode.
struct InodeState final : Slot {
  NewFile* file = nullptr;  ///< Null once the file is no longer new.
  bool was_locked = false;  ///< Closing the file may release a lock.
};

/// The slot of the fd that created the file. The file is new until a fop needs the bricks to be up
/// to date; until then `stat` is what they would report.
struct NewFile final : Slot {
  static constexpr std::size_t data_bytes_max = std::size_t{128} << 10;
  /// `stat` lacks the changes of other clients, so it is used no longer than any cached attributes.
  static constexpr Nanos age_max = std::chrono::seconds(1);

  NewFile(Fd& created, std::size_t slot_index) : fd(created), inode(fd.inode()), index(slot_index) {
    inode->slots().get_or_make<InodeState>(index).file = this;
  }
  ~NewFile() override { detach(); }

  bool is_new() const {
    const auto* state = inode->slots().get<InodeState>(index);
    return state && state->file == this;
  }
  void detach() {
    if (!is_new()) return;
    auto& state = *inode->slots().get<InodeState>(index);
    state.file = nullptr;
    if (!state.was_locked) inode->slots().drop(index);
  }
  bool has_changes() const { return !data.empty() || valid != 0; }

  /// Whether the write continues the held data, or is the first.
  bool can_hold(const Write& op) const {
    return !op.data.empty() && op.offset == data.size() &&
           data.size() + op.data.size() <= data_bytes_max;
  }
  void hold(const Write& op) {
    constexpr std::uint64_t block_bytes = 4096, sector_bytes = 512;
    data += op.data.to_string();
    stat.size = data.size();
    stat.blocks = (stat.size + block_bytes - 1) / block_bytes * (block_bytes / sector_bytes);
  }

  /// Whether the setattr belongs to a sequence that began by setting the modification time, and no
  /// brick would refuse it for lack of permission.
  bool can_hold(const Call& caller, const Iatt& wanted, std::uint32_t bits) const {
    namespace what = setattr_valid;
    constexpr std::uint32_t known =
        what::mode | what::uid | what::gid | what::atime | what::atime_now | what::mtime;
    if (((valid | bits) & what::mtime) == 0 || (bits & ~known) != 0) return false;
    if (caller.uid != call.uid || caller.gid != call.gid) return false;
    if ((bits & what::mode) && (wanted.mode & 07000) != 0) return false;
    if (caller.uid == 0) return true;
    return !((bits & what::uid) && wanted.uid != stat.uid) &&
           !((bits & what::gid) && wanted.gid != caller.gid);
  }
  void hold(const Iatt& wanted, std::uint32_t bits, FileTime now) {
    namespace what = setattr_valid;
    if (bits & what::mode) stat.mode = (stat.mode & ~07777u) | (wanted.mode & 07777);
    if (bits & what::uid) stat.uid = wanted.uid;
    if (bits & what::gid) stat.gid = wanted.gid;
    if (bits & what::atime) stat.atime = wanted.atime;
    if (bits & what::mtime) stat.mtime = wanted.mtime;
    stat.ctime = std::max(stat.ctime, now);
    valid |= bits & ~what::atime_now;
  }

  Fd& fd;
  const InodePtr inode;
  const std::size_t index;
  Call call;  ///< Of the creator, or of the latest change that is held.
  Iatt stat;
  Nanos created_at{0};
  std::uint64_t removals_before = 0;  ///< The client's removals of names before the creation.

  bool has_passed_data = false;   ///< A write was not held, so nothing is.
  std::string data;               ///< The held bytes, from offset 0.
  std::uint32_t valid = 0;        ///< The attributes of `stat` that are held.
  Mutex turn;                     ///< Held while the changes are sent.
  Condition sent;                 ///< Signaled when they have been.
  std::optional<Error> error;     ///< Why a held change was lost.
  unwritten::Losses::Token loss;  ///< Exists while `error` does.
};

}  // namespace ashlar::new_files
