// Copies blocks between two files of a brick together with their checksums.
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <tuple>

#include "core/runtime/reached.h"
#include "xlators/storage/posix/checksums/file_checksums.h"
#include "xlators/storage/posix/data/data_file.h"

namespace ashlar::posix {
namespace {

Result<std::uint64_t> copy_in_kernel(int from, std::uint64_t from_offset, int to,
                                     std::uint64_t to_offset, std::uint64_t size) {
  auto offset_in = static_cast<off64_t>(from_offset), offset_out = static_cast<off64_t>(to_offset);
  std::uint64_t done = 0;
  while (done < size) {
    const ssize_t copied = ::copy_file_range(from, &offset_in, to, &offset_out, size - done, 0);
    if (copied < 0) return fail(last_errno());
    if (copied == 0) break;
    done += static_cast<std::uint64_t>(copied);
  }
  return done;
}

/// Locks both ranges of a clone, in an order that all clones share.
class CloneLocks {
 public:
  CloneLocks(FileChecksums& from, bitrot::Blocks read, FileChecksums& to, bitrot::Blocks written) {
    if (&from == &to) {
      to_.emplace(
          to, bitrot::Blocks{std::min(read.first, written.first), std::max(read.end, written.end)});
      return;
    }
    if (std::tuple(from.gfid(), from.ino()) < std::tuple(to.gfid(), to.ino()))
      from_.emplace(from, read);
    to_.emplace(to, written);
    if (!from_) from_.emplace(from, read);
  }
  FileChecksums::Lock& of_destination() { return *to_; }

 private:
  std::optional<FileChecksums::Lock> from_, to_;
};

/// Stores the checksums of the blocks from `first` on, and lists those that need attention.
void store_cloned_sums(FileChecksums& file, const Node& node, std::uint64_t first,
                       const FileChecksums::Sums& sums) {
  file.put(node, first, sums);
  file.report_good(node, {first, first + sums.size()}, false);
  for (auto begin = sums.begin();
       (begin = std::find(begin, sums.end(), FileChecksums::missing_sum)) != sums.end();) {
    const auto end = std::find_if(begin, sums.end(), [&](auto sum) { return sum != *begin; });
    file.report_unconfirmed({first + static_cast<std::uint64_t>(begin - sums.begin()),
                             first + static_cast<std::uint64_t>(end - sums.begin())});
    begin = end;
  }
}

}  // namespace

/// After an error, the destination may have any part of the range, so all of it is unconfirmed.
Result<std::uint64_t> DataFile::clone(const DataFile& source, std::uint64_t source_offset,
                                      std::uint64_t offset, std::uint64_t size) const {
  const auto copy = [&] { return copy_in_kernel(source.fd(), source_offset, fd(), offset, size); };
  const Epochs::Change running(brick_.checksums().epochs());
  if (!running.keeps_checksums()) return copy();
  TRY(const std::shared_ptr<FileChecksums> from, source.checksums());
  TRY(const std::shared_ptr<FileChecksums> to, checksums());
  const auto read = bitrot::Blocks::of_bytes(source_offset, size);
  const auto written = bitrot::Blocks::of_bytes(offset, size);
  CloneLocks locks(*from, read, *to, written);
  TRY(FileChecksums::Sums sums, from->get_for_clone(source.node_, read));
  TRY_VOID(to->begin_change(node_, locks.of_destination(), {}));
  if (from->awaits_confirmation(source.node_)) to->require_confirmation(node_);
  IntendedChange intended;
  to->announce(node_, locks.of_destination(), intended);
  const Result<std::uint64_t> copied = copy();
  std::uint64_t end = offset + size;
  if (copied != size) {
    struct stat st{};
    if (node_.stat(st) == Errno::ok) end = std::min(end, static_cast<std::uint64_t>(st.st_size));
    sums.assign(bitrot::Blocks{written.first, bitrot::Blocks::of_bytes(0, end).end}.count(),
                FileChecksums::missing_sum);
  }
  to->set_length(end, false);
  store_cloned_sums(*to, node_, written.first, sums);
  for (const std::uint64_t bad : from->known_bad({read.first, read.first + sums.size()})) {
    const std::uint64_t block = bad - read.first + written.first;
    to->report_bad({block, block + 1}, BlockFault::corrupt);
  }
  reached("brick: a clone takes over the checksums of its source");
  return copied;
}

Errno DataFile::unconfirm(const DataFile& source, bitrot::Blocks blocks) const {
  const Epochs::Change running(brick_.checksums().epochs());
  if (!running.keeps_checksums()) return Errno::ok;
  const auto file = checksums();
  if (!file) return file.error().code;
  FileChecksums::Lock lock(**file, blocks);
  if (const auto begun = (*file)->begin_change(node_, lock, {}); !begun) return begun.error().code;
  if (source.awaits_confirmation()) (*file)->require_confirmation(node_);
  store_cloned_sums(**file, node_, blocks.first,
                    FileChecksums::Sums(blocks.count(), FileChecksums::missing_sum));
  return Errno::ok;
}

}  // namespace ashlar::posix
