// RecentChanges: the last changes of a fragment's brick before a pause, by which glusterd finds
// those that have reached only some bricks of a set. See docs/internals/snapshots.md.
#pragma once

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "core/fops.h"
#include "protocol/keys.h"

namespace ashlar::posix {

/// On the lane.
class RecentChanges {
 public:
  /// Describes a change in terms that are the same on every brick. Returns nothing for changes that
  /// a client need not send to all bricks, and for those that are harmless if some lack them.
  template <class F>
  static std::optional<std::string> describe(const Call& call, const F& op) {
    if (call.pid == pids::self_heal) return std::nullopt;
    std::string object;
    if constexpr (AnyOf<F, Rename, Link>) {
      object = op.to.pargfid().text() + op.to.name;
    } else if constexpr (EntryWrite<F> || std::same_as<F, Put>) {
      object = op.loc.pargfid().text() + op.loc.name;
    } else if constexpr (AnyOf<F, Write, Truncate, Ftruncate, Xattrop, Fxattrop>) {
      const Inode* const inode = target_inode(op);
      if (inode == nullptr) return std::nullopt;
      object = inode->gfid().text();
      if constexpr (AnyOf<F, Xattrop, Fxattrop>) {
        if (!op.xdata.contains(disperse_keys::write_targets)) return std::nullopt;
        object += op.dict.get_bytes(disperse_keys::version).value_or("");
      } else {
        object += std::to_string(op.offset);
      }
    } else if constexpr (std::same_as<F, CopyFileRange>) {
      if (!op.to) return std::nullopt;
      object = op.to->gfid().text() + std::to_string(op.off_out);
    } else {
      return std::nullopt;
    }
    return fmt::format("{} {}.{} {}", F::name, call.time.sec, call.time.nsec, object);
  }

  /// The first call starts the record. Only changes after the second call are late().
  void watch() { counts_late_ = std::exchange(is_watching_, true); }
  bool is_watching() const { return is_watching_; }
  /// Call this when a change begins.
  void add(std::string id) {
    ids_.push_back(std::move(id));
    if (ids_.size() > kept_max) ids_.pop_front();
    if (counts_late_) late_count_ = std::min(late_count_ + 1, late_max);
  }

  /// The ids, separated by blanks. A late change of one brick is among all() of any other brick
  /// that has made it, because their records reach further back.
  std::string all() const { return fmt::format("{}", fmt::join(ids_, " ")); }
  std::string late() const {
    return fmt::format(
        "{}", fmt::join(ids_.end() - static_cast<std::ptrdiff_t>(late_count_), ids_.end(), " "));
  }

  /// The changes that other bricks have made, and that may therefore pass the pause.
  std::multiset<std::string> owed;

 private:
  static constexpr std::size_t kept_max = 4096, late_max = 1024;

  std::deque<std::string> ids_;
  std::size_t late_count_ = 0;
  bool is_watching_ = false, counts_late_ = false;
};

}  // namespace ashlar::posix
