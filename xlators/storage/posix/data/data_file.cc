// The system calls on file data, each with its effect on the block checksums.
#include "xlators/storage/posix/data/data_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <climits>
#include <flat_map>
#include <optional>
#include <utility>

#include "core/storage/file_read.h"
#include "xlators/storage/posix/checksums/block_reader.h"
#include "xlators/storage/posix/checksums/file_checksums.h"

namespace ashlar::posix {
namespace {

using bitrot::block_bytes;
using bitrot::Blocks;
using block_checksums::Sums;

ssize_t minus_errno_of(const Error& error) { return -static_cast<ssize_t>(error.code); }
Errno errno_of(ssize_t outcome) { return outcome < 0 ? static_cast<Errno>(-outcome) : Errno::ok; }

ssize_t write_fully(int fd, std::vector<iovec> parts, std::uint64_t offset) {
  std::size_t done = 0;
  std::size_t first = 0;
  while (first < parts.size()) {
    const int count = static_cast<int>(std::min<std::size_t>(parts.size() - first, IOV_MAX));
    const ssize_t put = ::pwritev(fd, &parts[first], count, static_cast<off_t>(offset + done));
    if (put < 0 && errno == EINTR) continue;
    if (put < 0) return done ? static_cast<ssize_t>(done) : -fold_device_error(errno);
    if (put == 0) break;
    auto left = static_cast<std::size_t>(put);
    done += left;
    while (first < parts.size() && left >= parts[first].iov_len) left -= parts[first++].iov_len;
    if (left > 0) {
      parts[first].iov_base = static_cast<char*>(parts[first].iov_base) + left;
      parts[first].iov_len -= left;
    }
  }
  return static_cast<ssize_t>(done);
}

/// The checksums of the blocks that the first `size` bytes of `parts` touch at `offset`, if those
/// blocks have zeros elsewhere.
Sums sums_of_write(const std::vector<iovec>& parts, std::uint64_t offset, std::uint64_t size) {
  Sums sums;
  sums.reserve(Blocks::of_bytes(offset, size).count());
  std::size_t filled = offset % block_bytes;
  std::uint32_t crc = 0;
  for (const iovec& part : parts) {
    std::span data(static_cast<const std::byte*>(part.iov_base), std::min(part.iov_len, size));
    size -= data.size();
    while (!data.empty()) {
      const std::size_t count = std::min(data.size(), block_bytes - filled);
      crc = crc32c(data.first(count), crc);
      data = data.subspan(count);
      filled = (filled + count) % block_bytes;
      if (filled == 0) sums.push_back(std::exchange(crc, 0));
    }
  }
  if (filled > 0) sums.push_back(block_checksums::padded(crc, filled));
  return sums;
}

/// The first and the last block of a change, if they keep some of their old data. Their new
/// checksums are off by as much as the old ones were, so that a bad block stays bad. An
/// unconfirmed block stays so too, if other bricks can confirm it.
class PartialBlocks {
 public:
  PartialBlocks(const Node& node, std::uint64_t offset, std::uint64_t file_bytes)
      : node_(node), reader_(node), offset_(offset), file_bytes_(file_bytes) {}

  /// Call this before the change of `size` bytes. If a block cannot be read, the change must fail,
  /// as it does in a file system: the data that the block keeps could not be verified afterwards.
  Errno examine(FileChecksums& file, std::uint64_t size) {
    for (const std::uint64_t block : of(size)) {
      const Result<Sums> stored = file.get(node_, {block, block + 1});
      if (!stored) return stored.error().code;
      if (stored->empty()) continue;
      const IoBuf buffer = IoBuf::allocate(block_bytes);
      const std::uint64_t begin = block * block_bytes;
      const ssize_t got = reader_.read(buffer.bytes(), begin);
      if (got < 0) return errno_of(got);
      const std::span<std::byte> old = buffer.bytes().first(static_cast<std::size_t>(got));
      const bool is_missing = stored->front() == FileChecksums::missing_sum;
      Examined& found = examined_[block];
      found.stays_unconfirmed = is_missing && file.has_peers();
      if (!is_missing) found.error = block_checksums::of(old) ^ stored->front();
      // After a power loss, the change would explain the mismatch.
      if (found.error != 0 && block < file.covered(node_).value_or(0) &&
          file.known_bad({block, block + 1}).empty())
        file.report_mismatch({block, block + 1});
      const auto place = [&](std::uint64_t at) {
        return old.begin() +
               static_cast<std::ptrdiff_t>(std::clamp(at, begin, begin + old.size()) - begin);
      };
      std::fill(place(offset_), place(offset_ + size), std::byte{0});
      found.kept = block_checksums::of(old);
    }
    return Errno::ok;
  }
  /// Those blocks, if `size` bytes are changed.
  std::vector<std::uint64_t> of(std::uint64_t size) const {
    const Blocks blocks = Blocks::of_bytes(offset_, size);
    const std::uint64_t end = offset_ + size;
    std::vector<std::uint64_t> partial;
    if (offset_ % block_bytes != 0 && blocks.first * block_bytes < file_bytes_)
      partial.push_back(blocks.first);
    if (end % block_bytes != 0 && end < file_bytes_ && (partial.empty() || blocks.count() > 1))
      partial.push_back(blocks.end - 1);
    return partial;
  }
  /// Returns the checksum that the whole change gives the block. The checksum of two parts that do
  /// not overlap is the exclusive or of theirs.
  /// written  the checksum of the new bytes alone
  std::uint32_t new_sum(std::uint64_t block, std::uint32_t written) {
    const Examined& found = examined_[block];
    return found.stays_unconfirmed ? FileChecksums::missing_sum
                                   : found.kept ^ written ^ found.error;
  }
  /// The same after a write that has ended early. A block that cannot be read is unconfirmed.
  std::uint32_t sum_after_short_write(std::uint64_t block) {
    const std::optional<std::uint32_t> sum = reader_.sum_of(block);
    return sum ? new_sum(block, *sum ^ examined_[block].kept) : FileChecksums::missing_sum;
  }

 private:
  struct Examined {
    std::uint32_t kept = 0;   ///< The checksum of the bytes that stay.
    std::uint32_t error = 0;  ///< The difference between the old data and its checksum.
    bool stays_unconfirmed = false;
  };

  const Node& node_;
  BlockReader reader_;
  const std::uint64_t offset_, file_bytes_;
  std::flat_map<std::uint64_t, Examined> examined_;
};

/// Takes the blocks that a change has replaced off the damage list of a file without checksums.
void report_replaced(const FileChecksums& file, const Node& node, std::uint64_t offset,
                     std::uint64_t size, bool is_repair) {
  const std::uint64_t end = offset + size;
  struct stat st{};
  const bool fills_last_block = size > 0 && end % block_bytes != 0 && node.stat(st) == Errno::ok &&
                                end >= static_cast<std::uint64_t>(st.st_size);
  file.report_good(
      node, {Blocks::of_bytes(0, offset).end, end / block_bytes + (fills_last_block ? 1 : 0)},
      is_repair);
}

/// A change that was to extend the file to `length` has failed, possibly after a part of its work.
void record_partial_growth(FileChecksums& file, const Node& node, std::uint64_t length) {
  struct stat st{};
  if (node.stat(st) != Errno::ok) return;  // the caller reports the first error
  file.set_length(std::min(length, static_cast<std::uint64_t>(st.st_size)), false);
  file.clear(node, {0, 0});
}

/// Takes the result of sync_file_range(2).
Errno write_back_error(int result) {
  if (result == 0) return Errno::ok;
  const auto error = static_cast<Errno>(fold_device_error(errno));
  // A sandbox may not offer the call.
  return error == Errno::nosys || error == Errno::perm ? Errno::ok : error;
}

/// The sync of the file then flushes its checksums too. Without them, damage in a synced file would
/// look like a write that only one disk has kept through a power loss.
void write_back_checksums(FileChecksums& sums, const Node& node) {
  constexpr unsigned write_and_wait =
      SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
  const SharedFd file = sums.checksum_file(node);
  if (!file) return;
  const Errno error = write_back_error(::sync_file_range(file->get(), 0, 0, write_and_wait));
  if (error == Errno::ok) return;
  const FileChecksums::Lock whole(sums, {});
  sums.doubt_after(node, error);
}

}  // namespace

Result<std::shared_ptr<FileChecksums>> DataFile::checksums() const {
  struct stat st{};
  st.st_ino = ino_;
  TRY_VOID(as_result(ino_ == 0 ? node_.stat(st) : Errno::ok));
  return brick_.checksums().of(gfid_, st.st_ino);
}

// --- Reading ------------------------------------------------------------------------------------

ssize_t DataFile::read_unverified(std::span<std::byte> buffer, std::uint64_t offset) const {
  const ssize_t got = read_fully(fd(), buffer.data(), buffer.size(), offset);
  if (got == -EIO || got == -EBADMSG || got == -EUCLEAN) brick_.on_disk_failure(gfid_, false);
  return got;
}

ssize_t DataFile::read(std::span<std::byte> buffer, std::uint64_t offset,
                       bitrot::Unconfirmed* unconfirmed) const {
  const ssize_t got = read_unverified(buffer, offset);
  return got < 0 ? got : verify(buffer, static_cast<std::size_t>(got), offset, unconfirmed);
}

/// The first comparison takes no lock, so only the second one can tell damage from a change.
ssize_t DataFile::verify(std::span<std::byte> buffer, std::size_t got, std::uint64_t offset,
                         bitrot::Unconfirmed* unconfirmed) const {
  if (got == 0 || !brick_.checksums().epochs().is_enabled()) return static_cast<ssize_t>(got);
  const auto found = checksums();
  if (!found) return minus_errno_of(found.error());
  FileChecksums& file = **found;
  Sums sums;
  const auto compare = [&]() -> Result<std::vector<std::uint64_t>> {
    const Blocks blocks = Blocks::of_bytes(offset, got);
    TRY(sums, file.get(node_, blocks));
    std::vector<std::uint64_t> differing =
        block_checksums::mismatches(fd(), buffer.first(got), offset, got < buffer.size(), sums);
    differing.append_range(file.known_bad({blocks.first + sums.size(), blocks.end}));
    return differing;
  };
  if (const auto first = compare(); first && first->empty()) return static_cast<ssize_t>(got);
  const FileChecksums::Lock lock(file, Blocks::of_bytes(offset, buffer.size()));
  ssize_t outcome = read_unverified(buffer, offset);
  if (outcome <= 0) return outcome;
  got = static_cast<std::size_t>(outcome);
  const auto differing = compare();
  const Result<std::uint64_t> covered = file.covered(node_);
  if (!differing || !covered)
    return minus_errno_of(differing ? covered.error() : differing.error());
  for (const std::uint64_t block : *differing) {
    const Blocks one{block, block + 1};
    const std::size_t index = block - offset / block_bytes;
    if (index >= sums.size() || (block >= *covered && !file.known_bad(one).empty())) {
      outcome = -EIO;
    } else if (block >= *covered || sums[index] == FileChecksums::missing_sum) {
      file.report_unconfirmed(one);
      if (unconfirmed != nullptr && brick_.checksums().has_peers) unconfirmed->add(one);
    } else {
      outcome = -EIO;
      // A block whose other sectors cannot be read is not known to be corrupt, and may recover.
      if (block_checksums::of_block(fd(), block).value_or(sums[index]) != sums[index])
        file.report_mismatch(one);
    }
  }
  return outcome;
}

bool DataFile::awaits_confirmation() const {
  if (!brick_.checksums().epochs().is_enabled()) return false;
  const auto file = checksums();
  return !file || (*file)->awaits_confirmation(node_);
}

bool DataFile::has_checksums(std::uint64_t first, const Sums& sums) const {
  if (!brick_.checksums().epochs().is_enabled()) return false;
  const auto file = checksums();
  return file && (*file)->get(node_, {first, first + sums.size()}) == sums;
}

off_t DataFile::seek(std::uint64_t offset, int whence) const {
  const off_t at = ::lseek(fd(), static_cast<off_t>(offset), whence);
  const off_t found = at < 0 ? -errno : at;
  if (!brick_.checksums().epochs().is_enabled() || (at < 0 && found != -ENXIO)) return found;
  struct stat st{};
  if (::fstat(fd(), &st) != 0) return -errno;
  if (!S_ISREG(st.st_mode) || std::cmp_greater_equal(offset, st.st_size)) return found;
  if (whence == SEEK_HOLE && (at < 0 || at >= st.st_size)) return found;
  const std::uint64_t block = static_cast<std::uint64_t>(at) / block_bytes;
  // The blocks that the answer declares to be a hole.
  const Blocks hole = whence == SEEK_HOLE
                          ? Blocks{block, block + 1}
                          : Blocks{offset / block_bytes, at < 0 ? bitrot::name_block.first : block};
  const std::shared_ptr<FileChecksums> file = brick_.checksums().of(gfid_, st.st_ino);
  const Result<std::vector<Blocks>> data = file->find_data(node_, hole, 1);
  if (!data) return minus_errno_of(data.error());
  const std::vector<std::uint64_t> bad =
      file->known_bad({hole.first, data->empty() ? hole.end : data->front().first});
  if (data->empty() && bad.empty()) return found;
  if (whence == SEEK_HOLE) return st.st_size;
  const std::uint64_t lost = bad.empty() ? data->front().first : bad.front();
  return static_cast<off_t>(std::max(offset, lost * block_bytes));
}

// --- Changing -----------------------------------------------------------------------------------

/// The bytes that a system call replaces: by `data`, or else by zeros.
struct DataFile::Edit {
  std::uint64_t offset = 0, size = 0;
  const std::vector<iovec>* data = nullptr;
  std::uint64_t length_min = 0;  ///< An allocation extends the file to this length.
  bool truncates = false;        ///< The file ends at `offset` afterwards.

  static Edit truncation(std::uint64_t length) {
    return {.offset = length, .size = Blocks::infinity * block_bytes - length, .truncates = true};
  }
  /// The end of the range that the change replaces or allocates.
  std::uint64_t end() const { return std::max(offset + size, length_min); }
  /// The length of the file afterwards, unless it was longer and is not truncated.
  std::uint64_t length() const { return truncates ? offset : data != nullptr ? end() : length_min; }

  /// Has the checksums of the new bytes alone, and none for the zeros beyond the end of the file.
  IntendedChange intention(std::uint64_t file_bytes) const {
    using Kind = IntendedChange::Kind;
    IntendedChange change{
        .kind = truncates ? Kind::truncation : Kind::write,
        .header = {.gfid = {}, .first = offset / block_bytes, .length = length()}};
    const std::uint64_t zeros = std::min(size, file_bytes - std::min(offset, file_bytes));
    if (data != nullptr)
      change.sums = sums_of_write(*data, offset, size);
    else if (const Blocks zeroed = Blocks::of_bytes(offset, zeros);
             zeroed.count() <= IntendedChange::sums_max)
      change.sums.resize(zeroed.count());
    else
      change.kind = Kind::other;
    return change;
  }
};

/// `apply` returns minus errno, or for a write the number of bytes.
template <class Apply>
ssize_t DataFile::change(Edit edit, Apply apply) const {
  const Epochs::Change running(brick_.checksums().epochs());
  if (!running.keeps_checksums()) return apply();
  const auto found = checksums();
  if (!found) return minus_errno_of(found.error());
  FileChecksums& file = **found;
  const bool is_append = edit.data != nullptr && appends_;
  FileChecksums::Lock lock(
      file, is_append ? Blocks{} : Blocks::of_bytes(edit.offset, edit.end() - edit.offset));
  const bool writes_whole_blocks = edit.data != nullptr && !is_append &&
                                   edit.offset % block_bytes == 0 && edit.size % block_bytes == 0;
  const Result<std::optional<std::uint64_t>> begun =
      file.begin_change(node_, lock,
                        {.needs_size = !had_data_ || !writes_whole_blocks,
                         .appends = is_append,
                         .empties_file = edit.truncates && edit.offset == 0});
  if (!begun) return minus_errno_of(begun.error());
  const std::optional<std::uint64_t> file_bytes = *begun;
  if (!file_bytes) {
    const ssize_t done = apply();
    if (done < 0 || is_append) return done;
    const std::uint64_t size = edit.data != nullptr ? static_cast<std::uint64_t>(done) : edit.size;
    report_replaced(file, node_, edit.offset, size, edit.data != nullptr);
    return done;
  }
  if (is_append) edit.offset = *file_bytes;
  if (edit.size > 0 && !(edit.truncates && edit.offset == 0))
    file.prepare_overwrite(node_, edit.offset);
  PartialBlocks partial(node_, edit.offset, *file_bytes);
  if (const Errno read = edit.size > 0 ? partial.examine(file, edit.size) : Errno::ok;
      read != Errno::ok)
    return -static_cast<ssize_t>(read);
  // After a wait for the disk, the data would no longer be in the processor's cache.
  IntendedChange intended = edit.intention(*file_bytes);
  const std::uint64_t first = intended.header.first;
  for (const std::uint64_t block : partial.of(edit.size))
    if (block - first < intended.sums.size())
      intended.sums[block - first] = partial.new_sum(block, intended.sums[block - first]);
  if (*file_bytes > 0 || edit.length() > 0) file.announce(node_, lock, intended);
  Sums& sums = intended.sums;
  const ssize_t done = apply();
  if (done < 0 && !edit.truncates) record_partial_growth(file, node_, edit.length());
  if (done < 0 || (edit.data != nullptr && done == 0)) return done;
  if (edit.data != nullptr && std::cmp_not_equal(done, edit.size)) {
    edit.size = static_cast<std::uint64_t>(done);
    sums = sums_of_write(*edit.data, edit.offset, edit.size);
    for (const std::uint64_t block : partial.of(edit.size))
      sums[block - first] = partial.sum_after_short_write(block);
  }
  file.set_length(edit.length(), edit.truncates);
  const Blocks blocks = Blocks::of_bytes(edit.offset, edit.size);
  if (edit.data == nullptr) file.clear(node_, blocks);
  if (edit.size == 0) return done;
  Blocks replaced = blocks;
  for (const std::uint64_t block : partial.of(edit.size)) {
    if (edit.data == nullptr) file.put(node_, block, {partial.new_sum(block, 0)});
    if (block == blocks.first)
      ++replaced.first;
    else
      --replaced.end;
  }
  if (edit.data != nullptr) file.put(node_, blocks.first, sums);
  file.report_good(node_, replaced, edit.data != nullptr);
  return done;
}

Errno DataFile::initialize() const {
  return errno_of(change(Edit::truncation(0), []() -> ssize_t { return 0; }));
}

ssize_t DataFile::write(std::vector<iovec> parts, std::uint64_t offset) const {
  std::uint64_t size = 0;
  for (const iovec& part : parts) size += part.iov_len;
  return change({offset, size, &parts}, [&] { return write_fully(fd(), parts, offset); });
}

Errno DataFile::write_all(std::span<const std::byte> data, std::uint64_t offset) const {
  while (!data.empty()) {
    const ssize_t put = write({{const_cast<std::byte*>(data.data()), data.size()}}, offset);
    if (put <= 0) return put < 0 ? errno_of(put) : Errno::nospc;
    data = data.subspan(static_cast<std::size_t>(put));
    offset += static_cast<std::uint64_t>(put);
  }
  return Errno::ok;
}

Errno DataFile::write_zeros(std::uint64_t offset, std::uint64_t size) const {
  constexpr std::uint64_t chunk_bytes = 64 << 10;
  const std::vector<std::byte> zeros(std::min(size, chunk_bytes));
  for (const std::uint64_t end = offset + size; offset < end;) {
    // The chunks end at block boundaries, so that they replace bad blocks completely.
    const std::uint64_t count = std::min(end - offset, chunk_bytes - offset % chunk_bytes);
    if (const Errno put = write_all(std::span(zeros).first(count), offset); put != Errno::ok)
      return put;
    offset += count;
  }
  return Errno::ok;
}

Errno DataFile::truncate(std::uint64_t size) const {
  const auto length = static_cast<off_t>(size);
  return errno_of(change(Edit::truncation(size), [&]() -> ssize_t {
    const int outcome = node_.is_open() ? ::ftruncate(fd(), length)
                                        : ::truncate(brick_.handle_path(gfid_).c_str(), length);
    return outcome == 0 ? 0 : -errno;
  }));
}

Errno DataFile::allocate(int mode, std::uint64_t offset, std::uint64_t size) const {
  const bool zeroes = (mode & (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE)) != 0;
  const Edit edit{.offset = offset,
                  .size = zeroes ? size : 0,
                  .length_min = (mode & FALLOC_FL_KEEP_SIZE) != 0 ? 0 : offset + size};
  return errno_of(change(edit, [&]() -> ssize_t {
    const int outcome =
        ::fallocate(fd(), mode, static_cast<off_t>(offset), static_cast<off_t>(size));
    return outcome == 0 ? 0 : -errno;
  }));
}

Errno DataFile::sync(bool is_data_only, const std::function<void(Errno)>& on_failure) const {
  if (brick_.checksums().epochs().is_enabled())
    if (const auto file = checksums().value_or(nullptr)) write_back_checksums(*file, node_);
  const Errno synced = node_.sync(is_data_only);
  if (synced == Errno::ok) return synced;
  on_failure(synced);
  drop_unwritten(synced);
  return synced;
}

void DataFile::start_write_back(const std::function<void(Errno)>& on_failure) const {
  report_write_back(
      ::sync_file_range(fd(), 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE),
      on_failure);
}

/// The kernel reports the error of the whole file, whichever range the caller waits for.
void DataFile::check_write_back(const std::function<void(Errno)>& on_failure) const {
  constexpr off64_t beyond_end = off64_t{1} << 62;
  report_write_back(::sync_file_range(fd(), beyond_end, 1, SYNC_FILE_RANGE_WAIT_BEFORE),
                    on_failure);
}

void DataFile::report_write_back(int result, const std::function<void(Errno)>& on_failure) const {
  const Errno error = write_back_error(result);
  if (error == Errno::ok) return;
  on_failure(error);
  drop_unwritten(error);
}

void DataFile::drop_unwritten(Errno error) const {
  brick_.on_disk_failure(gfid_, true);
  // The lock keeps the scrubber from computing new checksums until the cached pages are gone.
  std::shared_ptr<FileChecksums> file;
  std::optional<FileChecksums::Lock> whole;
  if (brick_.checksums().epochs().is_enabled()) file = checksums().value_or(nullptr);
  if (file) {
    whole.emplace(*file, Blocks{});
    file->doubt_after(node_, error);
    brick_.checksums().damage().remove_suspects(gfid_);
  }
  ::posix_fadvise(fd(), 0, 0, POSIX_FADV_DONTNEED);
}

}  // namespace ashlar::posix
