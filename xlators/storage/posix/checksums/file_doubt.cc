// The checksums of a file that a crash may have outdated, or that no other brick has confirmed.
// See docs/internals/checksums.md.
#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <span>

#include "core/runtime/reached.h"
#include "xlators/storage/posix/checksums/block_reader.h"
#include "xlators/storage/posix/checksums/file_checksums.h"

namespace ashlar::posix {

/// Checksums that the scrubber had only begun to compute are of no use as hints.
void FileChecksums::enter_doubt() {
  if (record_.renewed_up_to != 0 && !record_.has_hints) {
    record_ = {.stamp = record_.stamp, .is_confirmed = record_.is_confirmed};
    file_.reset();
  } else {
    record_.has_hints = true;
  }
  record_.renewed_up_to = 1;
  record_.length_plus_one = 0;
  is_stored_ = false;
}

Errno FileChecksums::doubt(const Node& node) {
  const std::lock_guard lock(mutex_);
  if (const Errno loaded = load(node); loaded != Errno::ok) return loaded;
  if (!owner_.epochs().is_of_generation(record_.stamp)) return Errno::ok;
  enter_doubt();
  return store(node);
}

void FileChecksums::doubt_after(const Node& node, Errno cause) {
  Errno stored = doubt(node);
  if (stored == Errno::ok) stored = owner_.brick().commit_metadata();
  const std::lock_guard lock(mutex_);
  if (stored != Errno::ok) return discard_after(node, cause);
  if (!record_.has_hints) return;
  ++owner_.unprotected_files;
  owner_.log().warning("the checksums of <gfid:{}> are in doubt until the next scrub: {}",
                       gfid_.text(), describe(cause));
}

/// An append waits for no commit of the journal. A power loss can therefore undo it together with
/// its stamp, and leave its checksums in the checksum file.
Errno FileChecksums::drop_sums_of_lost_appends(const Node& node) {
  if (!file_ || record_.length_plus_one == 0) return Errno::ok;
  const std::uint64_t blocks = Blocks::of_bytes(0, record_.length_plus_one - 1).end;
  const auto end =
      static_cast<off_t>(std::max(blocks, block_checksums::blocks_in_xattr) * sum_bytes);
  struct stat st{};
  if (::fstat(file_->get(), &st) != 0 || (st.st_size > end && ::ftruncate(file_->get(), end) != 0))
    return last_errno();
  const std::optional<std::uint64_t> tail = record_.tail_block();
  if (!tail || !record_.tail_sum) return Errno::ok;
  std::uint32_t in_file = 0;
  if (!block_checksums::read_sums(file_->get(), *tail, {&in_file, 1})) return last_errno();
  if (in_file == *record_.tail_sum || BlockReader(node).sum_of(*tail) == in_file) return Errno::ok;
  reached("brick: the checksum of an append that a power loss has undone is dropped");
  return block_checksums::write_sums(file_->get(), *tail, {&*record_.tail_sum, 1});
}

bool FileChecksums::awaits_confirmation(const Node& node) {
  if (!owner_.has_peers) return false;
  const std::lock_guard lock(mutex_);
  return load(node) != Errno::ok || known_blocks() != Blocks::infinity || !record_.is_confirmed;
}

Result<FileChecksums::Sums> FileChecksums::get_for_clone(const Node& node, Blocks blocks) {
  TRY(Sums sums, get(node, blocks));
  TRY(std::uint64_t certain_end, covered(node));
  if (awaits_confirmation(node)) certain_end = 0;
  sums.resize(std::min(sums.size(), Blocks{blocks.first, certain_end}.count()));
  const Blocks uncertain{blocks.first + sums.size(), blocks.end};
  sums.resize(blocks.count(), missing_sum);
  for (const std::uint64_t block : known_bad(uncertain)) sums[block - blocks.first] = bad_sum;
  return sums;
}

void FileChecksums::report_unconfirmed(Blocks blocks) const {
  if (owner_.has_peers) owner_.unconfirmed().add(gfid_, blocks, BlockFault::corrupt);
}

/// The brick takes a checksum only if its own data has it, so a late request does no harm.
Errno FileChecksums::confirm(const Node& node, std::uint64_t first, const Sums& sums) {
  const Blocks blocks{first, first + sums.size()};
  const Epochs::Change running(owner_.epochs());
  Lock lock(*this, blocks);
  if (const auto begun = begin_change(node, lock, {.is_only_of_checksums = true}); !begun)
    return begun.error().code;
  Result<Sums> stored = get(node, blocks);
  if (!stored) return stored.error().code;
  const Sums before = *stored;
  BlockReader reader(node);
  for (std::size_t i = 0; i < before.size(); ++i)
    if (sums[i] == bad_sum || (before[i] != sums[i] && reader.sum_of(first + i) == sums[i]))
      (*stored)[i] = sums[i];
  if (*stored != before) put(node, first, *stored);
  for (std::size_t i = 0; i < sums.size(); ++i) {
    const Blocks block{first + i, first + i + 1};
    if (sums[i] == bad_sum) report_bad(block, BlockFault::corrupt);
  }
  owner_.unconfirmed().remove(gfid_, blocks, false);
  return Errno::ok;
}

Errno FileChecksums::keep_outvoted(const Node& node, std::uint64_t block) {
  const IoBuf buffer = IoBuf::allocate(bitrot::block_bytes);
  const std::uint64_t offset = block * bitrot::block_bytes;
  const ssize_t got = BlockReader(node).read(buffer.bytes(), offset);
  if (got <= 0) return Errno::ok;  // there is nothing to keep
  const std::string path = fmt::format("{}/outvoted/{}", Checksums::directory, gfid_.text());
  if (const Errno made = owner_.make_directories(path); made != Errno::ok) return made;
  const Descriptor copy(::openat(owner_.brick().private_dir(), path.c_str(),
                                 O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
  errno = ENOSPC;  // the cause of a short write
  if (!copy || ::pwrite(copy.get(), buffer.data(), static_cast<std::size_t>(got),
                        static_cast<off_t>(offset)) != got)
    return last_errno();
  owner_.log().warning(
      "<gfid:{}> differs from the other bricks at offset {} on {}, and is rewritten from them; "
      ".glusterfs/{} has the old bytes",
      gfid_.text(), offset, owner_.brick().path(), path);
  // After a crash, an interrupted write is the likely cause, and the disk is not to blame.
  if (awaits_confirmation(node)) owner_.damage().count_repair();
  return Errno::ok;
}

void FileChecksums::require_confirmation(const Node& node) {
  const std::lock_guard lock(mutex_);
  if (known_blocks() > 0 && std::exchange(record_.is_confirmed, false))
    discard_after(node, store(node));
  report_unconfirmed(bitrot::whole_file_block);
}

Errno FileChecksums::confirm_all(const Node& node) {
  const std::lock_guard lock(mutex_);
  if (const Errno loaded = load(node); loaded != Errno::ok) return loaded;
  if (known_blocks() != Blocks::infinity || std::exchange(record_.is_confirmed, true))
    return Errno::ok;
  return store(node);
}

}  // namespace ashlar::posix
