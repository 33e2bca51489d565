// UndoSlots: makes a new undo log durable without a commit of the file system's journal.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <vector>

#include "core/gfid.h"
#include "core/result.h"

namespace ashlar::posix {

class Brick;

/// Keeps copies of new logs in a file whose blocks are written already, so a sync takes one flush.
///
/// Each copy has a serial number, which is also set as an xattr on the log and then on the file's
/// directory. The journal must be ordered, and these xattrs then show what a power loss has left:
/// - If the directory's number is lower, the journal has lost the creation of the log.
/// - Otherwise, if the log has that number, it exists but may lack its content.
/// - Otherwise the log was removed, and the copy is obsolete.
///
/// Any thread. Everything may block.
class UndoSlots {
 public:
  /// In .glusterfs/unlink, which GlusterFS and earlier releases empty before they change a file.
  static constexpr const char* file_name = "undo-slots";
  static constexpr std::size_t slot_bytes = 36 << 10, header_bytes = 40;
  static constexpr std::size_t log_bytes_max = slot_bytes - header_bytes;

  struct Copy {
    Gfid gfid;
    std::uint64_t serial = 0;
    bool is_ahead_of_journal = false;
    std::span<const std::byte> log;

    /// Whether this is a copy of the open log. errors  those of reading its xattr
    Result<bool> belongs_to(int log_fd) const;
  };
  /// Calls `recover` for each copy, which must make its log durable unless the copy is obsolete.
  /// `brick` must outlive this object. errors  those of `recover` and of the file system
  Result<Void> open(const Brick& brick, const std::function<Result<Void>(const Copy&)>& recover);

  struct Retire {
    std::size_t slot;
    void operator()(UndoSlots* slots) const { slots->retire(slot); }
  };
  /// Release it after the log was synced or removed. The copy stays until that is committed.
  using Hold = std::unique_ptr<UndoSlots, Retire>;

  /// Durably stores the content of the open log. Whatever the outcome, the log
  /// may afterwards only be extended or removed.
  /// errors  busy: all slots are in use · those of the file system
  /// cost  1 sync, and a commit if no slot is free
  Result<Hold> store(const Gfid& gfid, int log_fd, std::span<const std::byte> log);

 private:
  void retire(std::size_t slot);
  Result<Void> refill(int file);

  const Brick* brick_ = nullptr;
  std::mutex taking_;  ///< Protects the next three members, and keeps the numbers in order.
  std::uint64_t serial_ = 0;
  std::size_t count_ = 0;
  std::vector<std::size_t> free_;
  std::mutex retiring_;  ///< Is never held during a system call.
  std::vector<std::size_t> retired_;
};

}  // namespace ashlar::posix
