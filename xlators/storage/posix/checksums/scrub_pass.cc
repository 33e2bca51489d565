// Walks the gfid handles, computes missing checksums, and compares the others with the disk.
#include "xlators/storage/posix/checksums/scrub_pass.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "core/storage/file_read.h"
#include "xlators/storage/posix/checksums/file_checksums.h"

namespace ashlar::posix {
namespace {

using bitrot::block_bytes;
using bitrot::Blocks;
using block_checksums::Sums;

constexpr std::uint64_t step_blocks = 256, step_hole_blocks = 16384, step_files = 32;
/// A batch of this size takes 24 MiB.
constexpr std::size_t scrub_batch_handles = (1 << 20) - 8192;

/// The checksums of what the disk has in some blocks.
struct DiskSums {
  Sums sums;
  std::vector<std::uint64_t> unreadable;
  bool is_end_of_file = false;
  std::uint64_t file_bytes = 0;
  std::uint64_t hole_end = 0;  ///< Of a hole that these blocks begin; before the file's last block.
};

/// Covers one step from the block `first` on. A hole is not read.
Result<DiskSums> sums_on_disk(const Node& file, std::uint64_t first) {
  struct stat st{};
  if (const Errno found = file.stat(st); found != Errno::ok) return fail(found);
  const std::uint64_t left =
      Blocks{first, Blocks::of_bytes(0, static_cast<std::uint64_t>(st.st_size)).end}.count();
  const std::uint64_t offset = first * block_bytes;
  const off_t data = left > step_blocks ? ::lseek(file.fd(), static_cast<off_t>(offset), SEEK_DATA)
                                        : static_cast<off_t>(offset);
  std::uint64_t hole = data < 0 ? 0 : (static_cast<std::uint64_t>(data) - offset) / block_bytes;
  if (data < 0 && errno == ENXIO) hole = left;
  DiskSums disk;
  disk.file_bytes = static_cast<std::uint64_t>(st.st_size);
  disk.sums.resize(std::min({left, std::max(hole, step_blocks), step_hole_blocks}));
  disk.is_end_of_file = disk.sums.size() == left;
  if (hole > 0) disk.hole_end = first + std::min(hole, left - 1);
  if (disk.sums.size() <= hole) return disk;
  const IoBuf buffer = IoBuf::allocate(disk.sums.size() * block_bytes);
  const ssize_t got = read_fully(file.fd(), buffer.data(), buffer.size(), offset);
  if (got >= 0) std::fill(buffer.data() + got, buffer.data() + buffer.size(), std::byte{0});
  for (std::size_t i = 0; i < disk.sums.size(); ++i) {
    const std::optional<std::uint32_t> sum =
        got >= 0 ? block_checksums::of(buffer.bytes().subspan(i * block_bytes, block_bytes))
                 : block_checksums::of_block(file.fd(), first + i);
    if (!sum && errno != EIO) return fail(last_errno());
    if (!sum) disk.unreadable.push_back(first + i);
    disk.sums[i] = sum.value_or(FileChecksums::missing_sum);
  }
  return disk;
}

/// Returns the block at which a pass goes on, after a step has ended at `next`. It leaves out the
/// rest of a hole, up to the first block in which the checksums or the damage list expect data.
Result<std::uint64_t> skip_hole(FileChecksums& file, const Node& node, std::uint64_t next,
                                const DiskSums& disk) {
  if (disk.hole_end <= next) return next;
  TRY(const std::vector<Blocks> expected, file.find_data(node, {next, disk.hole_end}, 1));
  const std::uint64_t end = expected.empty() ? disk.hole_end : expected.front().first;
  const std::vector<std::uint64_t> bad = file.known_bad({next, end});
  return bad.empty() ? end : bad.front();
}

/// Returns the checksum that a block gets, of which the disk has `found`. A block that differs from
/// its hint was being written at a crash, or is corrupt. Only other bricks can tell which.
std::uint32_t renewed_sum(const Checksums& checksums, std::uint32_t found,
                          std::optional<std::uint32_t> hint, bool is_known_bad) {
  if (is_known_bad) return hint.value_or(FileChecksums::bad_sum);
  return hint && *hint != found && checksums.has_peers ? FileChecksums::missing_sum : found;
}

/// Extends the part of the file that has checksums.
Result<DiskSums> renew_step(Checksums& checksums, FileChecksums& file, const Node& node) {
  const Epochs::Change running(checksums.epochs());
  const FileChecksums::Lock lock(file, {});
  TRY(const std::uint64_t first, file.begin_renewal(node));
  if (first == Blocks::infinity) return DiskSums{};
  TRY(DiskSums disk, sums_on_disk(node, first));
  const Blocks blocks{first, first + disk.sums.size()};
  TRY(const Sums hints, file.get(node, blocks));
  const std::vector<std::uint64_t> bad = file.known_bad(blocks);
  Sums sums(disk.sums.size());
  for (std::size_t i = 0; i < sums.size(); ++i) {
    const std::optional hint = i < hints.size() ? std::optional(hints[i]) : std::nullopt;
    sums[i] =
        renewed_sum(checksums, disk.sums[i], hint, std::ranges::binary_search(bad, first + i));
    if (sums[i] == FileChecksums::missing_sum && sums[i] != disk.sums[i])
      file.report_unconfirmed({first + i, first + i + 1});
  }
  file.extend(node, sums, hints,
              disk.is_end_of_file ? std::optional(disk.file_bytes) : std::nullopt);
  for (const std::uint64_t block : disk.unreadable)
    file.report_bad({block, block + 1}, BlockFault::unreadable);
  TRY(const std::uint64_t next, skip_hole(file, node, blocks.end, disk));
  file.extend_over_hole(node, next);
  if (file.covered(node).value_or(0) == 0) return fail(Errno::io, {}, "cannot store its checksums");
  return disk;
}

/// Updates the lists for each block from `first` on. A brick without peers stores the checksums
/// that were missing. The caller has locked the blocks.
void record_faults(const Checksums& checksums, FileChecksums& file, const Node& node,
                   std::uint64_t first, const Sums& stored, const DiskSums& disk) {
  for (std::size_t i = 0; i < stored.size(); ++i) {
    const Blocks block{first + i, first + i + 1};
    if (std::ranges::binary_search(disk.unreadable, block.first)) {
      file.report_bad(block, BlockFault::unreadable);
    } else if (stored[i] == disk.sums[i] || stored[i] == FileChecksums::missing_sum) {
      file.report_good(node, block, false);
      if (stored[i] == disk.sums[i]) continue;
      if (checksums.has_peers)
        file.report_unconfirmed(block);
      else
        file.put(node, block.first, {disk.sums[i]});
    } else {
      file.report_mismatch(block);
    }
  }
}

/// Compares one step from the block `first` on. Writers are locked out only to confirm a mismatch.
Result<DiskSums> verify_step(const Checksums& checksums, FileChecksums& file, const Node& node,
                             std::uint64_t first) {
  std::optional<FileChecksums::Lock> lock;
  for (;; lock.emplace(file, Blocks{first, first + step_hole_blocks})) {
    TRY(DiskSums disk, sums_on_disk(node, first));
    const std::uint64_t end = first + disk.sums.size();
    TRY(const Sums stored, file.get(node, {first, end}));
    // The file may have lost its checksums meanwhile, and then nothing is known to be good.
    if (stored.size() < disk.sums.size() || file.covered(node) != Blocks::infinity) return disk;
    if (stored == disk.sums && disk.unreadable.empty()) {
      file.report_good(node, {first, disk.is_end_of_file ? Blocks::infinity : end}, false);
      return disk;
    }
    if (!lock) continue;
    record_faults(checksums, file, node, first, stored, disk);
    // The page cache may still have the good data, and would hide the damage from other readers.
    ::posix_fadvise(node.fd(), 0, 0, POSIX_FADV_DONTNEED);
    return disk;
  }
}

/// O_DIRECT reads the disk and not the page cache, and evicts nothing from that.
Descriptor open_for_scrub(const Node& handle) {
  constexpr int flags = O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NOATIME;
  Descriptor file(::openat(handle.dirfd(), handle.name(), flags | O_DIRECT));
  if (!file && errno == EINVAL) file = Descriptor(::openat(handle.dirfd(), handle.name(), flags));
  return file;
}

}  // namespace

void ScrubPass::rewind() {
  walk_.reset();
  batch_ = std::vector<HandleWalk::Handle>();
  next_.reset();
}

/// Removes the checksum files, in the directory for `prefix`, whose files are gone.
void ScrubPass::remove_orphans(const Gfid& prefix) const {
  const Brick& brick = checksums_.brick();
  const std::string path = Checksums::path_of(prefix);
  const auto names = list_directory(path.substr(0, path.rfind('/')), brick.private_dir());
  if (!names) return;  // the next pass tries again
  for (const std::string& name : *names) {
    const std::optional<Gfid> gfid = Gfid::parse(name);
    struct stat st{};
    if (gfid && !checksums_.is_reserved(*gfid) && brick.handle(*gfid).stat(st) == Errno::noent &&
        brick.unlinked(*gfid).stat(st) == Errno::noent)
      checksums_.remove(*gfid);
  }
}

/// Lists one more directory of handles, and sorts the batch when it is complete.
void ScrubPass::list_next_files(ScrubProgress& progress) {
  if (!walk_)
    walk_.emplace(checksums_.brick().path() + "/.glusterfs", progress.first,
                  progress.end != 0 ? progress.end : HandleWalk::positions);
  const Gfid prefix{.bytes = {static_cast<std::uint8_t>(walk_->cursor() / HandleWalk::fan_out)}};
  if (const Result<Void> listed = walk_->append_next(batch_); !listed) {
    ++progress.skipped;
    checksums_.log().error("the scrubber skips a directory: {}", describe(listed.error()));
  }
  if (walk_->cursor() % HandleWalk::fan_out == 0) remove_orphans(prefix);
  if (!walk_->is_done() && (progress.end != 0 || batch_.size() < scrub_batch_handles)) return;
  progress.end = walk_->cursor();
  std::ranges::sort(batch_);
  next_ = static_cast<std::size_t>(
      std::ranges::lower_bound(batch_, progress.ino, {}, &HandleWalk::Handle::ino) -
      batch_.begin());
}

/// Does one step in the file at `progress`. Returns true when the file is done.
Result<bool> ScrubPass::scrub_part(const Gfid& gfid, ScrubProgress& progress,
                                   std::uint64_t& blocks_read) const {
  const Node handle = checksums_.brick().handle(gfid);
  struct stat st{};
  if (const Errno found = handle.stat(st); found != Errno::ok) return fail(found);
  if (!S_ISREG(st.st_mode) || is_linkto(st)) return true;
  const bool is_nameless = st.st_nlink == 1;
  const Descriptor opened = open_for_scrub(handle);
  if (!opened || ::fstat(opened.get(), &st) != 0) return fail(last_errno());
  const Node node = Node::of_fd(opened.get());
  TRY_VOID(as_result(checksums_.check_length(gfid, node, st)));
  const std::shared_ptr<FileChecksums> file = checksums_.of(gfid, st.st_ino);
  TRY(const std::uint64_t covered, file->covered(node));
  // The brick removes a handle before the last name. A nameless file without checksums is a
  // leftover of GlusterFS, or its loss was accepted.
  if (is_nameless && verifies_ && covered > 0) checksums_.report_nameless(gfid);
  if (is_nameless) return true;
  checksums_.recheck_name(gfid);
  bool is_done = true;
  if (covered != Blocks::infinity) {
    TRY(const DiskSums disk, renew_step(checksums_, *file, node));
    blocks_read += disk.sums.size();
    is_done = disk.is_end_of_file;
  } else if (verifies_) {
    TRY(const DiskSums disk, verify_step(checksums_, *file, node, progress.block));
    blocks_read += disk.sums.size();
    const std::uint64_t end = progress.block + disk.sums.size();
    TRY(progress.block, skip_hole(*file, node, end, disk));
    if (progress.block > end) file->report_good(node, {end, progress.block}, false);
    is_done = disk.is_end_of_file;
  }
  if (!is_done) return false;
  if (const Errno added = file->add_missing_length(node); added != Errno::ok) return fail(added);
  if (file->awaits_confirmation(node)) file->report_unconfirmed(bitrot::whole_file_block);
  ++progress.files;
  return true;
}

ScrubProgress ScrubPass::step(ScrubProgress progress) {
  std::uint64_t blocks_read = 0;
  for (std::uint64_t turn = 0; turn < step_files && blocks_read < step_blocks; ++turn) {
    if (!next_) {
      list_next_files(progress);
      continue;
    }
    if (*next_ == batch_.size()) {
      rewind();
      progress.first = std::exchange(progress.end, 0);
      progress.ino = progress.block = 0;
      progress.is_running = progress.first < HandleWalk::positions;
      if (!progress.is_running) break;
      continue;
    }
    const HandleWalk::Handle& file = batch_[*next_];
    if (std::exchange(progress.ino, file.ino) != file.ino) progress.block = 0;
    const Result<bool> is_done = scrub_part(file.gfid, progress, blocks_read);
    if (!is_done && is_done.error() != Errno::noent) {
      ++progress.skipped;
      checksums_.log().warning("the scrubber skips <gfid:{}>: {}", file.gfid.text(),
                               describe(is_done.error()));
    }
    if (!is_done.value_or(true)) continue;
    progress.block = 0;
    ++progress.ino;
    const double of_batch = static_cast<double>(++*next_) / static_cast<double>(batch_.size());
    progress.fraction_done =
        (progress.first + of_batch * (progress.end - progress.first)) / HandleWalk::positions;
  }
  return progress;
}

}  // namespace ashlar::posix
