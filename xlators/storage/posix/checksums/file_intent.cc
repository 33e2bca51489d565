// Lists the changes of a file before they begin, and completes their checksums after a kill.
// See docs/internals/checksums.md.
#include <sys/xattr.h>

#include <algorithm>
#include <string_view>

#include "core/runtime/reached.h"
#include "xlators/storage/posix/checksums/block_reader.h"
#include "xlators/storage/posix/checksums/file_checksums.h"

namespace ashlar::posix {
namespace {

Errno restore_xattr(const Node& node, const IntendedChange& rename) {
  const std::string_view bytes(reinterpret_cast<const char*>(rename.sums.data()),
                               std::min(rename.header.length, rename.sums.size() * sum_bytes));
  return ignore_error(Errno::exist, node.set_xattr(checksums_xattr, bytes, XATTR_CREATE));
}

}  // namespace

/// A full disk must not refuse an overwrite.
void FileChecksums::announce(const Node& node, Lock& lock, IntendedChange& change) {
  change.header.gfid = gfid_;
  change.header.ino = ino_;
  {
    const std::lock_guard guard(mutex_);
    change.header.head = record_.sums;
  }
  const Errno listed = lock.entry_.emplace(owner_.running_changes(), change).outcome();
  if (listed != Errno::ok) doubt_after(node, listed);
}

/// After an error the xattr stays, which costs only time. If a power loss keeps its removal alone,
/// the scrubber computes the checksums again.
void FileChecksums::make_room_for(const Node& node, const std::function<void()>& rename) {
  Lock whole(*this, {});
  const std::lock_guard lock(mutex_);
  IntendedChange change{.kind = IntendedChange::Kind::rename,
                        .header = {.gfid = gfid_, .ino = ino_},
                        .sums = Sums(Record::stored_bytes_max / sum_bytes)};
  const ssize_t got = node.get_xattr(checksums_xattr, reinterpret_cast<char*>(change.sums.data()),
                                     Record::stored_bytes_max);
  if (got <= 0) return rename();
  change.header.length = static_cast<std::uint64_t>(got);
  const bool is_removed =
      whole.entry_.emplace(owner_.running_changes(), change).outcome() == Errno::ok &&
      node.remove_xattr(checksums_xattr) == Errno::ok;
  rename();
  if (is_removed) discard_after(node, ignore_error(Errno::noent, restore_xattr(node, change)));
}

/// The kernel writes each block as a whole. A block therefore has its old checksum or the announced
/// one, or it is damaged.
Errno FileChecksums::complete(const Node& node, const IntendedChange& change) {
  using Kind = IntendedChange::Kind;
  const IntendedChange::Header& header = change.header;
  const Lock whole(*this, {});
  if (change.kind == Kind::rename) {
    reached("brick: a start restores the checksums of a file that was being renamed");
    return restore_xattr(node, change);
  }
  if (change.kind != Kind::write && change.kind != Kind::truncation) return doubt(node);
  {
    const std::lock_guard lock(mutex_);
    if (const Errno loaded = load(node); loaded != Errno::ok) return loaded;
    // The data may no longer show which checksums were folded.
    if (record_.folded == FoldedSums::of(header.head) && header.first < header.head.size()) {
      record_.sums = header.head;
      record_.folded.reset();
    }
  }
  const Result<Sums> stored = get(node, {header.first, header.first + change.sums.size()});
  if (!stored) return stored.error().code;
  struct stat st{};
  if (const Errno found = node.stat(st); found != Errno::ok) return found;
  const auto size = static_cast<std::uint64_t>(st.st_size);
  const bool is_truncation = change.kind == Kind::truncation;
  if (is_truncation && size != header.length) return Errno::ok;  // it has not begun
  Sums sums = *stored;
  BlockReader reader(node);
  for (std::size_t i = 0; i < sums.size(); ++i) {
    if (sums[i] == change.sums[i] || sums[i] == missing_sum) continue;
    const std::optional<std::uint32_t> found = reader.sum_of(header.first + i);
    if (!found) return last_errno();
    if (*found == change.sums[i]) sums[i] = *found;
  }
  if (sums != *stored) reached("brick: a start completes the checksums of an interrupted change");
  if (size <= header.length) set_length(size, is_truncation);
  put(node, header.first, sums);
  clear(node, {0, 0});  // stores the length of a change that has no checksums
  return Errno::ok;
}

}  // namespace ashlar::posix
