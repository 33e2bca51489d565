// Reads and writes the checksum xattr and the checksum file of one file.
#include "xlators/storage/posix/checksums/file_checksums.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <limits>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "xlators/storage/posix/checksums/block_reader.h"

namespace ashlar::posix {
namespace {

using block_checksums::blocks_in_xattr;
using block_checksums::write_sums;

/// Of GlusterFS's bitrot detection.
constexpr const char* bad_file_xattr = "trusted.bit-rot.bad-file";
constexpr const char* signature_xattr = "trusted.bit-rot.signature";

constexpr std::uint64_t sums_per_write = 16384;

Errno zero_sums(int fd, bitrot::Blocks blocks) {
  struct stat st{};
  if (::fstat(fd, &st) != 0) return last_errno();
  const auto begin = static_cast<off_t>(blocks.first * sum_bytes);
  if (begin >= st.st_size) return Errno::ok;
  if (blocks.end == bitrot::Blocks::infinity)
    return ::ftruncate(fd, begin) == 0 ? Errno::ok : last_errno();
  const off_t end = std::min(static_cast<off_t>(blocks.end * sum_bytes), st.st_size);
  return ::fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, begin, end - begin) == 0
             ? Errno::ok
             : last_errno();
}

Errno remove_if_present(const Node& node, const char* name) {
  return ignore_error(Errno::nodata, node.remove_xattr(name));
}

/// GlusterFS also lists its bad files in a directory.
Errno remove_bad_file_mark(const Brick& brick, const Gfid& gfid, const Node& node) {
  const std::string listed = "quarantine/" + gfid.text();
  if (::unlinkat(brick.private_dir(), listed.c_str(), 0) != 0 && errno != ENOENT)
    return last_errno();
  return remove_if_present(node, bad_file_xattr);
}

}  // namespace

/// The first blocks share a record, so that a kill can interrupt only one change of them.
FileChecksums::Lock::Lock(FileChecksums& file, Blocks blocks) : file_(file) {
  if (blocks.first < blocks_in_xattr) blocks = {0, std::max(blocks.end, blocks_in_xattr)};
  std::unique_lock lock(file_.locks_mutex_);
  place_ = file_.locks_.insert(file_.locks_.end(), blocks);
  file_.unlocked_.wait(lock, [&] {
    return std::none_of(file_.locks_.begin(), place_,
                        [&](Blocks earlier) { return earlier.overlaps(blocks); });
  });
}

FileChecksums::Lock::~Lock() {
  invariant(!is_changing_ || file_.changes_ > 0, "a change of checksums is counted until it ends");
  if (is_changing_) --file_.changes_;
  entry_.reset();
  const std::lock_guard lock(file_.locks_mutex_);
  file_.locks_.erase(place_);
  file_.unlocked_.notify_all();
}

// --- Reading ------------------------------------------------------------------------------------

Result<FileChecksums::Record> FileChecksums::read_record(const Node& node) {
  std::array<char, Record::stored_bytes_max> bytes{};
  const ssize_t got = node.get_xattr(checksums_xattr, bytes.data(), bytes.size());
  if (got < 0 && got != -ENODATA && got != -ERANGE) return fail(static_cast<Errno>(-got));
  return Record::decode({bytes.data(), bytes.size()});
}

Errno FileChecksums::load(const Node& node) {
  if (is_loaded_) return Errno::ok;
  const Result<Record> stored = read_record(node);
  record_ = stored.value_or(Record{});
  file_.reset();
  is_end_checked_ = false;
  if (!stored) return stored.error().code;
  is_stored_ = owner_.epochs().is_valid(record_.stamp);
  Errno outcome = Errno::ok;
  if (known_blocks() > 0 && record_.has_file) outcome = open_file(node);
  if (outcome == Errno::ok && !is_stored_) outcome = adopt_bad_file_mark(node);
  is_loaded_ = outcome == Errno::ok;
  return outcome;
}

/// A checksum file begins with the inode number of its file. A crash can lose a new one.
Errno FileChecksums::open_file(const Node& node) {
  Descriptor file(::openat(owner_.brick().private_dir(), Checksums::path_of(gfid_).c_str(),
                           O_RDWR | O_CLOEXEC | O_NOFOLLOW | O_NOATIME));
  std::uint64_t ino = 0;
  const bool is_read = file && ::pread(file.get(), &ino, sizeof ino, 0) >= 0;
  const Errno cause = is_read ? Errno::stale : last_errno();
  if (!is_read && (errno == EMFILE || errno == ENFILE || errno == ENOMEM)) return cause;
  if (ino == ino_) {
    file_ = std::make_shared<const Descriptor>(std::move(file));
    if (owner_.epochs().precedes_crash(record_.stamp))
      discard_after(node, drop_sums_of_lost_appends(node));
  } else if (covered_blocks() == 0) {
    enter_doubt();
    record_.has_file = false;
  } else {
    discard_after(node, cause);
  }
  return Errno::ok;
}

/// Recovers the checksums of the first blocks from their data. If several of them differ from what
/// was folded, nothing shows which ones, so all count as bad. No change of them is in progress.
Errno FileChecksums::unfold(const Node& node) {
  if (!record_.folded) return Errno::ok;
  const IoBuf buffer = IoBuf::allocate(blocks_in_xattr * bitrot::block_bytes);
  const std::uint64_t length = record_.length_plus_one - 1;  // the largest number if it is unknown
  BlockReader reader(node);
  HeadSums found{};
  const ssize_t got = reader.read(buffer.bytes(), 0);
  if (got < 0 && got != -EIO) return static_cast<Errno>(-got);
  const std::uint64_t bytes = got < 0 ? buffer.size() : static_cast<std::uint64_t>(got);
  const std::uint64_t blocks = std::min(
      Blocks::of_bytes(0, record_.length_plus_one != 0 ? length : bytes).end, blocks_in_xattr);
  if (got >= 0)
    std::ranges::copy(block_checksums::of_blocks(buffer.bytes().first(std::min(bytes, length))),
                      found.begin());
  else
    for (std::uint64_t block = 0; block < blocks; ++block)
      found[block] = reader.sum_of(block).value_or(missing_sum);
  const std::optional<HeadSums> sums = std::exchange(record_.folded, {})->unfold(found);
  if (sums && *sums != found) reached("brick: folded checksums locate a bad block");
  record_.sums = sums.value_or(HeadSums{});
  // A disk error may be temporary, and must not make a block bad for good.
  if (!sums) std::fill_n(record_.sums.begin(), blocks, got < 0 ? missing_sum : bad_sum);
  return Errno::ok;
}

/// GlusterFS does not know which part of a bad file is bad, so all blocks are. The mark stays until
/// they are repaired, in case these checksums become invalid.
Errno FileChecksums::adopt_bad_file_mark(const Node& node) {
  const Result<bool> is_marked = node.has_xattr(bad_file_xattr);
  if (!is_marked || !*is_marked) return is_marked ? Errno::ok : is_marked.error().code;
  struct stat st{};
  if (const Errno found = node.stat(st); found != Errno::ok) return found;
  if (st.st_size == 0) return remove_bad_file_mark(owner_.brick(), gfid_, node);
  const Epochs::Change change(owner_.epochs());
  const Blocks blocks = Blocks::of_bytes(0, static_cast<std::uint64_t>(st.st_size));
  restart(true);
  Errno outcome = Errno::ok;
  for (std::uint64_t at = 0; at < blocks.end && outcome == Errno::ok; at += sums_per_write)
    outcome = store_sums(node, at, Sums(std::min(sums_per_write, blocks.end - at), bad_sum), false);
  if (outcome == Errno::ok) report_bad(blocks, BlockFault::corrupt);
  if (outcome != Errno::ok) discard(node);  // the caller fails, and the next one tries again
  return outcome;
}

std::uint64_t FileChecksums::covered_blocks() const {
  if (!owner_.epochs().is_valid(record_.stamp)) return 0;
  return record_.renewed_up_to == 0 ? Blocks::infinity : record_.renewed_up_to - 1;
}

/// The blocks that have checksums or hints.
std::uint64_t FileChecksums::known_blocks() const {
  const bool has_all = record_.renewed_up_to == 0 || record_.has_hints;
  return has_all && owner_.epochs().is_of_generation(record_.stamp) ? Blocks::infinity
                                                                    : covered_blocks();
}

Result<std::uint64_t> FileChecksums::covered(const Node& node) {
  const std::lock_guard lock(mutex_);
  if (const Errno loaded = load(node); loaded != Errno::ok) return fail(loaded);
  return covered_blocks();
}

Result<FileChecksums::Sums> FileChecksums::get(const Node& node, Blocks blocks) {
  std::unique_lock lock(mutex_);
  if (const Errno loaded = load(node); loaded != Errno::ok) return fail(loaded);
  blocks.end = std::min(blocks.end, known_blocks());
  if (blocks.overlaps({0, blocks_in_xattr})) TRY_VOID(as_result(unfold(node)));
  Sums sums(blocks.count());
  std::size_t done = 0;
  for (; done < sums.size() && blocks.first + done < blocks_in_xattr; ++done)
    sums[done] = record_.sums[blocks.first + done];
  const SharedFd file = file_;
  lock.unlock();
  if (!file ||
      block_checksums::read_sums(file->get(), blocks.first + done, std::span(sums).subspan(done)))
    return sums;
  const Errno cause = last_errno();
  lock.lock();
  if (file == file_) discard_after(node, cause);
  return Sums();
}

SharedFd FileChecksums::checksum_file(const Node& node) {
  const std::lock_guard lock(mutex_);
  return load(node) == Errno::ok && covered_blocks() == Blocks::infinity ? file_ : nullptr;
}

// --- Changing -----------------------------------------------------------------------------------

/// Begins anew without checksums. A valid stamp stays, because the xattr on the disk has it.
void FileChecksums::restart(bool is_complete) {
  const bool is_valid = owner_.epochs().is_valid(record_.stamp);
  record_ = {.stamp = is_valid ? record_.stamp : owner_.epochs().current(),
             .renewed_up_to = is_complete ? 0u : 1u,
             .is_confirmed = is_complete};
  file_.reset();
  is_stored_ = false;
}

/// The index has no durable entry for an append, so the record must be able to undo its checksums.
bool FileChecksums::may_rely_on_index() const {
  const bool knows_end =
      record_.length_plus_one != 0 && (record_.tail_sum || !record_.tail_block());
  return owner_.has_index && knows_end;
}

/// An overwritten block can reach the disk before any xattr does. So the disk must already have a
/// stamp that a power loss would invalidate. The checkpoints ensure that for a file that is
/// changed in every epoch. For any other file, its entry in the index of recent changes stands in
/// for the stamp, or else it waits for the journal here.
Errno FileChecksums::update_stamp(const Node& node, bool changes_data) {
  const Epochs& epochs = owner_.epochs();
  for (;;) {
    const Stamp now = epochs.current(), old = record_.stamp;
    if (old.epoch == now.epoch || !epochs.is_of_generation(old)) return Errno::ok;
    const bool was_valid = epochs.is_valid(old);
    if (!was_valid) enter_doubt();
    record_.stamp = now;
    Errno outcome = store(node);
    const bool needs_commit = was_valid && old.epoch + 1 < epochs.current().epoch;
    // An fsync of the file would take the report of a write-back error away from its writer.
    if (outcome == Errno::ok && needs_commit && !(changes_data && may_rely_on_index()))
      outcome = owner_.brick().commit_metadata();
    if (outcome == Errno::ok) continue;
    record_.stamp = old;
    return outcome;
  }
}

Result<std::optional<std::uint64_t>> FileChecksums::begin_change(const Node& node, Lock& lock,
                                                                 ChangeKind kind) {
  const std::lock_guard guard(mutex_);
  const bool is_alone = changes_++ == 0 && !owner_.epochs().has_unchecked_changes();
  lock.is_changing_ = true;
  struct stat st{};
  st.st_size = std::numeric_limits<off_t>::max();
  if (kind.needs_size) {
    if (const Errno found = node.stat(st); found != Errno::ok) return fail(found);
    if (!S_ISREG(st.st_mode)) return std::nullopt;
  }
  if (const Errno loaded = load(node); loaded != Errno::ok) return fail(loaded);
  // GlusterFS would take the file for corrupt if it served the brick again.
  if (may_be_signed_ && st.st_size > 0)
    TRY_VOID(as_result(remove_if_present(node, signature_xattr)));
  may_be_signed_ = false;
  if (st.st_size == 0 && is_alone) {
    restart(true);
    record_.length_plus_one = 1;
  }
  const std::uint64_t first = kind.appends
                                  ? static_cast<std::uint64_t>(st.st_size) / bitrot::block_bytes
                                  : lock.place_->first;
  if (known_blocks() > 0 && !kind.empties_file && first < blocks_in_xattr)
    TRY_VOID(as_result(unfold(node)));
  TRY_VOID(as_result(update_stamp(node, !kind.is_only_of_checksums)));
  if (known_blocks() == 0) return std::nullopt;
  return static_cast<std::uint64_t>(st.st_size);
}

/// Folded checksums locate only one differing block. If a power loss interrupts an overwrite, they
/// say nothing about the other blocks either, and the replicas may then tie about damage in these.
void FileChecksums::prepare_overwrite(const Node& node, std::uint64_t offset) {
  const std::lock_guard lock(mutex_);
  const bool has_several_blocks = record_.length_plus_one > bitrot::block_bytes + 1;
  if (!owner_.has_peers || record_.stays_unfolded || record_.folded || !has_several_blocks ||
      offset + 1 >= record_.length_plus_one || offset >= blocks_in_xattr * bitrot::block_bytes)
    return;
  record_.stays_unfolded = true;
  // A full disk must not refuse an overwrite. The record stays folded, and the change stores it
  // again, which handles any other error.
  if (store(node) != Errno::ok) record_.stays_unfolded = false;
}

Result<std::uint64_t> FileChecksums::begin_renewal(const Node& node) {
  const std::lock_guard lock(mutex_);
  const auto has_record = [&] { return owner_.epochs().is_of_generation(record_.stamp); };
  if (!has_record()) is_loaded_ = false;  // to look for GlusterFS's mark again
  if (const Errno loaded = load(node); loaded != Errno::ok) return fail(loaded);
  if (!has_record()) restart(false);
  TRY_VOID(as_result(update_stamp(node, false)));
  return covered_blocks();
}

/// Only checksums that match the data can be recovered from it.
Errno FileChecksums::store(const Node& node) {
  const bool may_fold = !std::ranges::contains(record_.sums, bad_sum) &&
                        !std::ranges::contains(record_.sums, missing_sum) &&
                        known_bad({0, blocks_in_xattr}).empty();
  const Errno stored = node.set_xattr(checksums_xattr, record_.encode(may_fold), 0);
  is_stored_ = stored == Errno::ok;
  return stored;
}

/// An existing file is replaced and not reused, because an unlinked file with this gfid may have it
/// open.
Errno FileChecksums::create_file() {
  const std::string path = Checksums::path_of(gfid_);
  const int directory = owner_.brick().private_dir();
  const auto create = [&] {
    return Descriptor(
        ::openat(directory, path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC | O_NOATIME, 0600));
  };
  Descriptor file = create();
  if (!file && errno == EEXIST && ::unlinkat(directory, path.c_str(), 0) == 0) file = create();
  if (!file && errno == ENOENT && owner_.make_directories(path) == Errno::ok) file = create();
  if (!file) return last_errno();
  const Errno written =
      write_sums(file.get(), 0, std::bit_cast<std::array<std::uint32_t, 2>>(std::uint64_t{ino_}));
  if (written != Errno::ok) return written;
  file_ = std::make_shared<const Descriptor>(std::move(file));
  record_.has_file = true;
  return Errno::ok;
}

Errno FileChecksums::store_sums(const Node& node, std::uint64_t first,
                                std::span<const std::uint32_t> sums, bool is_record_changed) {
  invariant(!record_.folded || first >= blocks_in_xattr || sums.empty(),
            "the first checksums are unfolded before they change");
  if (const auto tail = record_.tail_block(); tail && *tail >= first && *tail - first < sums.size())
    is_record_changed |=
        std::exchange(record_.tail_sum, sums[*tail - first]) != sums[*tail - first];
  for (; first < blocks_in_xattr && !sums.empty(); ++first, sums = sums.subspan(1))
    is_record_changed |= std::exchange(record_.sums[first], sums.front()) != sums.front();
  Errno outcome = Errno::ok;
  if (!file_ && std::ranges::any_of(sums, [](std::uint32_t sum) { return sum != 0; })) {
    outcome = create_file();
    is_record_changed = true;
  }
  if (file_ && !sums.empty()) outcome = write_sums(file_->get(), first, sums);
  return outcome == Errno::ok && (is_record_changed || !is_stored_) ? store(node) : outcome;
}

void FileChecksums::put(const Node& node, std::uint64_t first, const Sums& sums) {
  std::unique_lock lock(mutex_);
  const auto covered =
      std::span(sums).first(Blocks{first, std::min(first + sums.size(), known_blocks())}.count());
  if (covered.empty()) return;
  const bool has_tail = record_.tail_block().value_or(Blocks::infinity) < first + sums.size();
  if (first < blocks_in_xattr || has_tail || !file_ || !is_stored_)
    return discard_after(node, store_sums(node, first, covered, false));
  // The record stays as it is, so changes of other blocks need not wait for this write.
  const SharedFd file = file_;
  lock.unlock();
  const Errno written = write_sums(file->get(), first, covered);
  if (written == Errno::ok) return;
  lock.lock();
  if (file == file_) discard_after(node, written);
}

void FileChecksums::clear(const Node& node, Blocks blocks) {
  const std::lock_guard lock(mutex_);
  if (known_blocks() > 0) discard_after(node, store_zeros(node, blocks));
}

Errno FileChecksums::store_zeros(const Node& node, Blocks blocks) {
  const Blocks in_xattr{blocks.first, std::min(blocks.end, blocks_in_xattr)};
  const Blocks in_file{std::max(blocks.first, blocks_in_xattr), blocks.end};
  bool is_record_changed = false;
  if (in_xattr.count() == blocks_in_xattr)
    is_record_changed = std::exchange(record_.folded, {}).has_value();
  if (const auto tail = record_.tail_block(); tail && blocks.overlaps({*tail, *tail + 1}))
    is_record_changed |= std::exchange(record_.tail_sum, 0u) != 0u;
  const Errno stored = store_sums(node, in_xattr.first, Sums(in_xattr.count()), is_record_changed);
  return stored == Errno::ok && file_ && in_file.count() > 0 ? zero_sums(file_->get(), in_file)
                                                             : stored;
}

/// A new last block has zeros until put() says otherwise. The length also follows a change whose
/// stamp a failed checkpoint has just invalidated, because the brick cuts off what lies beyond it.
void FileChecksums::set_length(std::uint64_t length, bool is_truncation) {
  const std::lock_guard lock(mutex_);
  const bool grows = record_.length_plus_one != 0 && length >= record_.length_plus_one;
  const bool keeps_length =
      record_.renewed_up_to == 0 && owner_.epochs().is_of_generation(record_.stamp);
  if (!keeps_length || !(grows || is_truncation)) return;
  const std::optional<std::uint64_t> tail = record_.tail_block();
  const bool had_length = record_.length_plus_one != 0;
  if (std::exchange(record_.length_plus_one, length + 1) != length + 1) is_stored_ = false;
  if (record_.tail_block() != tail)
    record_.tail_sum = had_length ? std::optional(0u) : std::nullopt;
}

void FileChecksums::extend(const Node& node, const Sums& sums, const Sums& hints,
                           std::optional<std::uint64_t> length) {
  const std::lock_guard lock(mutex_);
  if (record_.renewed_up_to == 0 || !owner_.epochs().is_valid(record_.stamp)) return;
  const std::uint64_t first = record_.renewed_up_to - 1;
  // A hole stays one in the checksum file.
  const bool has_them =
      hints.empty() ? std::ranges::all_of(sums, [](auto sum) { return sum == 0; }) : sums == hints;
  Errno outcome = first < blocks_in_xattr ? unfold(node) : Errno::ok;
  if (outcome == Errno::ok && length && record_.has_hints)
    outcome = store_zeros(node, {first + sums.size(), Blocks::infinity});
  record_.renewed_up_to = length ? 0 : record_.renewed_up_to + sums.size();
  if (length) {
    record_.length_plus_one = *length + 1;
    record_.has_hints = false;
    record_.tail_sum = sums.empty() ? std::nullopt : std::optional(sums.back());
  }
  if (outcome == Errno::ok) outcome = has_them ? store(node) : store_sums(node, first, sums, true);
  discard_after(node, outcome);
}

void FileChecksums::extend_over_hole(const Node& node, std::uint64_t end) {
  const std::lock_guard lock(mutex_);
  if (covered_blocks() < blocks_in_xattr || covered_blocks() >= end) return;
  record_.renewed_up_to = end + 1;
  discard_after(node, store(node));
}

/// The removal is durable before the file is changed without a stamp.
Errno FileChecksums::discard(const Node& node) {
  record_ = {};
  file_.reset();
  const Errno removed = remove_if_present(node, checksums_xattr);
  return removed == Errno::ok ? owner_.brick().commit_metadata() : removed;
}

/// Does nothing if `cause` is ok.
void FileChecksums::discard_after(const Node& node, Errno cause) {
  if (cause == Errno::ok) return;
  ++owner_.unprotected_files;
  owner_.log().warning("<gfid:{}> has no checksums until the next scrub: cannot use them: {}",
                       gfid_.text(), describe(cause));
  const Errno removed = discard(node);
  if (removed != Errno::ok && removed != Errno::noent)
    owner_.log().error(
        "cannot remove the outdated checksums of <gfid:{}>: {}; check the disk, then disable and "
        "enable bitrot",
        gfid_.text(), describe(removed));
}

// --- Damage -------------------------------------------------------------------------------------

void FileChecksums::report_bad(Blocks blocks, BlockFault fault) const {
  if (!owner_.damage().add(gfid_, blocks, fault)) return;
  owner_.on_corrupt(gfid_);
  owner_.log().error(
      "<gfid:{}> is {} at offset {} on {}; \"gluster volume bitrot VOLNAME scrub status\" "
      "lists it until it is repaired",
      gfid_.text(), fault == BlockFault::unreadable ? "unreadable" : "corrupt",
      blocks.first * bitrot::block_bytes, owner_.brick().path());
}

/// Only the current epoch and the two before it can have unsynced changes.
void FileChecksums::report_mismatch(Blocks blocks) {
  std::unique_lock lock(mutex_);
  const bool is_synced =
      covered_blocks() > 0 && record_.stamp.epoch + 2 < owner_.epochs().current().epoch;
  lock.unlock();
  report_bad(blocks, is_synced ? BlockFault::corrupt : BlockFault::suspect);
}

void FileChecksums::report_good(const Node& node, Blocks blocks, bool is_repair) const {
  owner_.unconfirmed().remove(
      gfid_, {blocks.first, std::min(blocks.end, bitrot::whole_file_block.first)}, false);
  if (!owner_.damage().remove(gfid_, blocks, is_repair)) return;
  owner_.log().info("<gfid:{}> has no bad blocks any more", gfid_.text());
  if (const Errno removed = remove_bad_file_mark(owner_.brick(), gfid_, node); removed != Errno::ok)
    owner_.log().warning("cannot remove {} of <gfid:{}>: {}", bad_file_xattr, gfid_.text(),
                         describe(removed));
}

Errno FileChecksums::accept(const Node& node) {
  const Lock whole(*this, {});
  const std::lock_guard lock(mutex_);
  Errno outcome = remove_bad_file_mark(owner_.brick(), gfid_, node);
  if (outcome == Errno::ok) outcome = discard(node);
  if (outcome == Errno::ok) {
    const Epochs::Change running(owner_.epochs());
    restart(false);
    record_.is_confirmed = is_loaded_ = true;
    outcome = store(node);
  }
  if (outcome == Errno::ok) owner_.damage().remove(gfid_, {}, false);
  return outcome;
}

}  // namespace ashlar::posix
