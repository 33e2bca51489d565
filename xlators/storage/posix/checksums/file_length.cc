// Compares the length of a file with the one that is recorded with its checksums, and restores it.
// See docs/internals/checksums.md.
#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <limits>
#include <string>
#include <vector>

#include "core/runtime/reached.h"
#include "xlators/storage/posix/checksums/file_checksums.h"

namespace ashlar::posix {
namespace {

/// Copies the data of `file` from `begin` on to a new file at `path`, at the same offsets.
Errno save_surplus(const Checksums& checksums, const std::string& path, int file, off_t begin) {
  if (const Errno made = checksums.make_directories(path); made != Errno::ok) return made;
  const Descriptor copy(::openat(checksums.brick().private_dir(), path.c_str(),
                                 O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!copy) return last_errno();
  for (off_t from = begin; (from = ::lseek(file, from, SEEK_DATA)) >= 0;) {
    const off_t end = ::lseek(file, from, SEEK_HOLE);
    if (end < 0) return last_errno();
    off_t to = from;
    errno = EIO;  // if nothing is copied, the file is changing
    if (::copy_file_range(file, &from, copy.get(), &to, static_cast<size_t>(end - from), 0) <= 0)
      return last_errno();
  }
  return errno == ENXIO ? Errno::ok : last_errno();
}

/// Some programs do not read a file that has no allocated blocks. A failure is harmless otherwise.
void allocate_lost_blocks(const Node& node, const std::vector<bitrot::Blocks>& lost) {
  const Descriptor file(
      ::open(fmt::format("/proc/self/fd/{}", node.fd()).c_str(), O_WRONLY | O_CLOEXEC));
  for (const bitrot::Blocks range : lost)
    if (::fallocate(file.get(), FALLOC_FL_KEEP_SIZE,
                    static_cast<off_t>(range.first * bitrot::block_bytes),
                    static_cast<off_t>(range.count() * bitrot::block_bytes)) != 0)
      return;
}

/// A power loss can undo the growth of a file and keep the record of it. The opposite leaves only
/// bytes that no sync has covered, and these cannot be told from bytes that a fault has added.
/// That needs an ordered journal: ZFS can keep a synced append without its xattr.
bool allows_in_doubt(Checksums& checksums, const ChecksumRecord& record, std::uint64_t size) {
  return !checksums.brick().file_system().has_ordered_journal ||
         !checksums.epochs().is_of_generation(record.stamp) || !record.has_surplus(size);
}

}  // namespace

bool FileChecksums::allows(std::uint64_t size) const {
  if (!is_loaded_) return false;
  if (covered_blocks() != Blocks::infinity) return allows_in_doubt(owner_, record_, size);
  return record_.length_plus_one == 0 ? is_end_checked_ : record_.length_plus_one == size + 1;
}

bool FileChecksums::is_known_to_have(std::uint64_t size) {
  const std::unique_lock lock(mutex_, std::try_to_lock);
  return lock.owns_lock() && allows(size);
}

Result<bool> FileChecksums::xattr_allows(Checksums& checksums, const Node& node,
                                         std::uint64_t size) {
  TRY(const Record record, read_record(node));
  if (!checksums.epochs().is_valid(record.stamp)) return allows_in_doubt(checksums, record, size);
  return record.length_plus_one == size + 1 || record.renewed_up_to != 0;
}

Result<std::vector<bitrot::Blocks>> FileChecksums::find_data(const Node& node, Blocks blocks,
                                                             std::size_t ranges_max) {
  constexpr std::uint64_t blocks_per_read = 1024, in_xattr = block_checksums::blocks_in_xattr;
  constexpr std::uint64_t bytes_per_sum = sizeof(Sums::value_type);
  std::vector<Blocks> found;
  for (std::uint64_t at = blocks.first; at < blocks.end && found.size() < ranges_max;) {
    if (at >= in_xattr) {
      std::unique_lock lock(mutex_);
      TRY_VOID(as_result(load(node)));
      const SharedFd file = at < known_blocks() ? file_ : nullptr;
      lock.unlock();
      if (!file) break;
      const off_t data = ::lseek(file->get(), static_cast<off_t>(at * bytes_per_sum), SEEK_DATA);
      if (data < 0 && errno == ENXIO) break;
      if (data < 0) return fail(last_errno());
      at = static_cast<std::uint64_t>(data) / bytes_per_sum;
    }
    const std::uint64_t end = at < in_xattr ? in_xattr : at + blocks_per_read;
    TRY(const Sums sums, get(node, {at, std::min(end, blocks.end)}));
    for (const std::uint32_t sum : sums) {
      if (sum != 0 && (found.empty() || found.back().end != at)) found.push_back({at, at});
      if (sum != 0) ++found.back().end;
      ++at;
    }
    at = end;
  }
  return found;
}

/// No sync has covered the data beyond `length`, but it is saved before it is cut off.
Errno FileChecksums::change_length(const Node& node, std::uint64_t size,
                                   std::uint64_t length) const {
  const Descriptor file(
      ::open(fmt::format("/proc/self/fd/{}", node.fd()).c_str(), O_RDWR | O_CLOEXEC));
  Errno outcome = file ? Errno::ok : last_errno();
  std::string remedy = "the blocks that it has lost are bad";
  if (outcome == Errno::ok && size > length) {
    const std::string path =
        fmt::format("{}/surplus/{}.{}", Checksums::directory, gfid_.text(), size);
    outcome = save_surplus(owner_, path, file.get(), static_cast<off_t>(length));
    remedy = "the surplus is in .glusterfs/" + path;
  }
  if (outcome == Errno::ok && ::ftruncate(file.get(), static_cast<off_t>(length)) != 0)
    outcome = last_errno();
  owner_.log().error("<gfid:{}> has {} bytes on {} instead of {}; {}", gfid_.text(), size,
                     owner_.brick().path(), length,
                     outcome == Errno::ok
                         ? "the length is restored, and " + remedy
                         : fmt::format("cannot restore the length: {}", describe(outcome)));
  return outcome;
}

/// The first comparison took no lock, so only this one can tell damage from a change.
Errno FileChecksums::restore_length(const Node& node, struct stat& st) {
  const Lock whole(*this, {});
  if (const Errno found = node.stat(st); found != Errno::ok) return found;
  const auto size = static_cast<std::uint64_t>(st.st_size);
  std::unique_lock lock(mutex_);
  if (allows(size)) return Errno::ok;
  is_loaded_ = false;  // the record may be that of an earlier file with this gfid and inode number
  if (const Errno loaded = load(node); loaded != Errno::ok) return loaded;
  if (allows(size)) return Errno::ok;
  const bool has_length = record_.length_plus_one != 0;
  const bool may_be_interrupted = covered_blocks() != Blocks::infinity;
  std::uint64_t length = has_length ? record_.length_plus_one - 1 : size;
  lock.unlock();
  const std::uint64_t first =
      has_length ? size / bitrot::block_bytes : Blocks::of_bytes(0, size).end;
  const Result<std::vector<Blocks>> lost =
      find_data(node, {first, size > length ? first : Blocks::infinity},
                std::numeric_limits<std::size_t>::max());
  if (!lost) return lost.error().code;
  // Without a recorded length, the file is known to reach into its last block that has a checksum.
  if (!has_length && !lost->empty()) length = (lost->back().end - 1) * bitrot::block_bytes + 1;
  if (length != size) {
    for (const Blocks range : *lost) report_mismatch(range);
    if (change_length(node, size, length) != Errno::ok) {
      report_mismatch({first, first + 1});
      return Errno::io;
    }
    allocate_lost_blocks(node, *lost);
    if (may_be_interrupted) {
      reached("brick: bytes beyond the recorded length are cut off after a power loss");
    } else if (lost->empty()) {
      owner_.damage().count_repair();
      owner_.on_corrupt(gfid_);
    }
  }
  lock.lock();
  is_end_checked_ = true;
  return node.stat(st);
}

/// No stamp is needed, because the data does not change. A damaged file may still lack its end.
Errno FileChecksums::add_missing_length(const Node& node) {
  const auto is_missing = [&] {
    const std::lock_guard lock(mutex_);
    return covered_blocks() == Blocks::infinity && record_.length_plus_one == 0;
  };
  if (!is_missing()) return Errno::ok;
  const Lock whole(*this, {});
  if (!is_missing() || !known_bad({}).empty()) return Errno::ok;
  struct stat st{};
  if (const Errno found = node.stat(st); found != Errno::ok) return found;
  set_length(static_cast<std::uint64_t>(st.st_size), true);
  clear(node, {0, 0});
  return Errno::ok;
}

}  // namespace ashlar::posix
