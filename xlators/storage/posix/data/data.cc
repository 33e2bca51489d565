// Fops on file data: read, write and rchecksum.
#include "xlators/storage/posix/data/data.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <openssl/evp.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <memory>

#include "core/runtime/reached.h"
#include "core/storage/file_read.h"
#include "protocol/cluster/migration.h"
#include "protocol/disperse/write_ranges.h"
#include "protocol/heal.h"
#include "protocol/streams/relay.h"
#include "xlators/storage/posix/data/migration_ends.h"
#include "xlators/storage/posix/fragments/last_change.h"
#include "xlators/storage/posix/metadata/xattrs.h"
#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {
namespace {

constexpr std::size_t transfer_bytes_max = 64 * 1024 * 1024;
constexpr std::size_t page_bytes = 4096;

/// Whether the request has failed only because the file was opened with O_DIRECT, which the program
/// has cleared since. dd does that for a short last block.
bool needs_page_cache(ssize_t outcome, const Target& target, std::uint32_t request_flags) {
  return outcome == -EINVAL && (target.open_flags() & O_DIRECT) != 0 &&
         (request_flags & O_DIRECT) == 0;
}

Descriptor reopen_buffered(const Target& target) {
  const int flags = target.open_flags() & (O_ACCMODE | O_APPEND | O_SYNC | O_NOATIME);
  return Descriptor(
      ::open(fmt::format("/proc/self/fd/{}", target.fd()).c_str(), flags | O_CLOEXEC));
}

/// True if all bytes are zero, or if there are none.
bool is_zero(std::span<const unsigned char> data) {
  return data.empty() ||
         (data[0] == 0 && std::memcmp(data.data(), data.data() + 1, data.size() - 1) == 0);
}

bool is_aligned(const std::vector<iovec>& parts) {
  return std::ranges::all_of(parts, [](const iovec& part) {
    return reinterpret_cast<std::uintptr_t>(part.iov_base) % page_bytes == 0 &&
           part.iov_len % 512 == 0;
  });
}

/// As DataFile::verify(), and names the unconfirmed blocks in the reply.
ssize_t verify_read(const Call& call, const Read& op, const DataFile& file,
                    std::span<std::byte> buffer, std::size_t got, Dict& reply) {
  bitrot::Unconfirmed unconfirmed;
  const ssize_t good = file.verify(buffer, got, op.offset, &unconfirmed);
  // Whoever writes the data again would give old damage new checksums.
  const bool is_for_copy = call.pid == pids::self_heal || call.pid == pids::rebalance ||
                           op.xdata.contains(bitrot::unconfirmed_key);
  if (is_for_copy && good > 0 && file.awaits_confirmation())
    unconfirmed.add(bitrot::whole_file_block);
  unconfirmed.add_to(reply);
  return good;
}

}  // namespace

Errno check_overwrite(const Node& node, const Dict& xdata) {
  if (xdata.contains(linkto_writes::from_migrator)) {
    const Result<bool> is_protected = node.has_xattr(names::protect_writes);
    if (!is_protected) return is_protected.error().code;
    if (*is_protected) return Errno::busy;
  }
  if (const DictValue* mark = xdata.find(names::protect_writes))
    return node.set_xattr(names::protect_writes, on_disk(*mark), 0);
  return Errno::ok;
}

bool is_within_allocated(const struct stat& st, std::uint64_t offset, std::uint64_t size) {
  const auto file_bytes = static_cast<std::uint64_t>(st.st_size);
  return offset + size <= file_bytes &&
         static_cast<std::uint64_t>(st.st_blocks) * 512 >= file_bytes;
}

// --- read ---------------------------------------------------------------------------------------

/// cost  from the page cache 2 syscalls (fstat, preadv2) on the lane's thread; else 1 more, in the
///       pool unless the disk is quick. The bytes go straight into the reply's buffer.
Result<Read::Reply> Posix::serve(Call& call, Read& op) {
  if (!op.fd) return raise(Errno::badf);
  if (op.size == 0) return raise(Errno::inval, "the size of a read must not be 0");
  const std::size_t size = std::min<std::size_t>(op.size, transfer_bytes_max);
  if (op.offset > static_cast<std::uint64_t>(INT64_MAX) - size) return raise(Errno::inval);
  Target target(*this, op.fd);
  const Settings& settings = *settings_;
  IoBuf buffer = IoBuf::allocate(size);
  Read::Reply reply;
  std::size_t done = 0;
  struct stat st{};
  auto verify = [&]() -> Result<Void> {
    const ssize_t good = verify_read(call, op, target.data(), buffer.bytes(), done, reply.xdata);
    if (good < 0) return fail(static_cast<Errno>(-good), name());
    done = static_cast<std::size_t>(good);
    return Void{};
  };
  auto read_rest = [&]() -> Result<Void> {
    ssize_t got =
        target.data().read_unverified({buffer.data() + done, size - done}, op.offset + done);
    if (needs_page_cache(got, target, op.flag)) {
      const Descriptor buffered = reopen_buffered(target);
      if (!buffered) return fail(last_errno(), name());
      const Node node = Node::of_fd(buffered.get());
      got =
          DataFile(*brick_, target.gfid(), node).read_unverified({buffer.data(), size}, op.offset);
    }
    if (got < 0) return fail(static_cast<Errno>(-got), name());
    done += static_cast<std::size_t>(got);
    TRY_VOID(verify());
    if (::fstat(target.fd(), &st) != 0) return fail(last_errno(), name());
    reply.stat = target.iatt(st);
    return Void{};
  };
  // True when everything there is has been read.
  TRY(const bool is_done, offload_brief([&]() -> Result<bool> {
        TRY_VOID(target.resolve_open());
        if (target.is_dir()) return fail(Errno::isdir, name());
        st = target.before();
        reply.stat = target.iatt();
        const bool waits = (target.open_flags() & O_DIRECT) != 0 || size > brief_bytes_max;
        if (waits) return false;
        const ssize_t got = read_cached(target.fd(), buffer.data(), size, op.offset);
        if (got == -EBADF || got == -EISDIR || got == -EINVAL)
          return fail(static_cast<Errno>(-got), name());
        if (got < 0) return false;
        done = static_cast<std::size_t>(got);
        if (done < size && op.offset + done < static_cast<std::uint64_t>(st.st_size)) return false;
        TRY_VOID(verify());
        // Without mdata the backend's atime counts, which the first read after a change advances.
        if (reply.stat.atime <= reply.stat.ctime && !target.object().times.value()) {
          TRY(reply.stat, target.iatt_now());
        }
        return true;
      }));
  if (!is_done && size <= brief_bytes_max)
    TRY_VOID(offload_paced(uncached_read_pace_, read_rest, call.priority));
  else if (!is_done)
    TRY_VOID(offload(read_rest, call.priority));
  const std::uint32_t stamped = call.time_flags & time_flags::atime;
  if (stamped && settings.options.ctime)
    offload_brief([&] {
      target.object().times.advance(target.node(), stamped, call.time);
      reply.stat = target.iatt(st);
    });
  reply.data = Payload(buffer.slice(0, done));
  reply.at_end = done < size || op.offset + done >= static_cast<std::uint64_t>(st.st_size);
  return reply;
}

// --- write --------------------------------------------------------------------------------------

namespace {

/// Returns a copy of the data that is aligned for O_DIRECT.
IoBuf aligned_copy(const Payload& data) {
  IoBuf copy = IoBuf::allocate(data.size());
  std::byte* to = copy.data();
  for (const IoBuf& part : data.buffers())
    to = std::copy(part.data(), part.data() + part.size(), to);
  return copy;
}

/// Writes to a file that is open with O_DIRECT. Returns as DataFile::write.
ssize_t write_direct(const Brick& brick, const Target& target, const Write& op,
                     std::vector<iovec> parts, std::uint64_t offset) {
  const ssize_t put = target.data().write(parts, offset);
  if (!needs_page_cache(put, target, op.flag)) return put;
  const Descriptor buffered = reopen_buffered(target);
  if (!buffered) return -errno;
  const bool appends = (target.open_flags() & O_APPEND) != 0;
  return DataFile(brick, target.gfid(), Node::of_fd(buffered.get()), 0, appends)
      .write(std::move(parts), offset);
}

/// GlusterFS's clients repeat an append on the destination of a migration, where the migrator may
/// have copied it already. So the data is written at its offset. If different bytes are there,
/// another client has appended, and the data is appended after them. Returns as DataFile::write.
ssize_t repeat_append(const Brick& brick, const Target& target, const Write& op,
                      std::vector<iovec> parts) {
  const Descriptor opened(
      ::open(fmt::format("/proc/self/fd/{}", target.fd()).c_str(), O_RDWR | O_CLOEXEC));
  if (!opened) return -errno;
  const DataFile anywhere(brick, target.gfid(), Node::of_fd(opened.get()));
  std::string there(op.data.size(), '\0');
  const ssize_t got = anywhere.read(std::as_writable_bytes(std::span(there)), op.offset);
  if (got < 0) return got;
  there.resize(static_cast<std::size_t>(got));
  return op.data.to_string().starts_with(there) ? anywhere.write(std::move(parts), op.offset)
                                                : target.data().write(std::move(parts), op.offset);
}

/// Writes one of the ranges of `op`. Returns as DataFile::write.
ssize_t write_range(const Brick& brick, const Target& target, const Write& op, bool is_direct,
                    std::uint64_t offset, const Payload& data) {
  std::vector<iovec> parts;
  data.append_iovecs(parts);
  if (!is_direct) return target.data().write(std::move(parts), offset);
  const IoBuf copy = is_aligned(parts) ? IoBuf() : aligned_copy(data);
  if (copy.size() > 0) parts = {{.iov_base = copy.data(), .iov_len = copy.size()}};
  return write_direct(brick, target, op, std::move(parts), offset);
}

/// Serves a group of overwrites of cluster/replicate, and stops at the first range that fails.
/// Returns as DataFile::write.
ssize_t write_listed_ranges(const Brick& brick, const Target& target, const Write& op,
                            bool is_direct) {
  std::size_t done = 0;
  for (const auto& [offset, size] : write_ranges::of(op)) {
    const ssize_t put =
        write_range(brick, target, op, is_direct, offset, op.data.slice(done, size));
    if (put < 0 && done == 0) return put;
    if (put > 0) done += static_cast<std::size_t>(put);
    if (std::cmp_not_equal(put, size)) break;
  }
  return static_cast<ssize_t>(done);
}

/// Serves any write but that of a fragment. Returns as DataFile::write.
ssize_t write_data(const Brick& brick, const Target& target, const Write& op, bool is_direct) {
  if (write_ranges::has_list(op)) return write_listed_ranges(brick, target, op, is_direct);
  if ((target.open_flags() & O_APPEND) == 0 || !op.xdata.contains(names::protect_writes))
    return write_range(brick, target, op, is_direct, op.offset, op.data);
  std::vector<iovec> parts;
  op.data.append_iovecs(parts);
  const IoBuf copy = is_direct && !is_aligned(parts) ? aligned_copy(op.data) : IoBuf();
  if (copy.size() > 0) parts = {{.iov_base = copy.data(), .iov_len = copy.size()}};
  return repeat_append(brick, target, op, std::move(parts));
}

/// Serves an atomic write of cluster/disperse. The caller holds the object's update lock.
Result<Void> write_fragment(const Brick& brick, Target& target, const Write& op,
                            const VersionedWrite& wanted, bool is_direct, Dict& reply) {
  const auto write = [&](std::uint64_t offset, const Payload& data) {
    return write_range(brick, target, op, is_direct, offset, data);
  };
  std::atomic<std::uint32_t>& sequence = target.object().versioned_writes;
  ++sequence;
  const Result<WriteState> done =
      write_versioned(brick, target.gfid(), target.node(), target.before(), wanted,
                      write_ranges::of(op), op.data, write);
  ++sequence;
  target.object().xattr_changes.record_change();
  if (!done) return std::unexpected(done.error());
  if (*done != WriteState::fresh)
    reply.set_uint(disperse_keys::write_state, std::to_underlying(*done));
  return Void{};
}

/// Heal names the checksums of blocks that it takes from a stale replica.
Result<Void> check_expected_checksums(const Brick& brick, const Write& op, const Target& target) {
  if (!op.xdata.contains(bitrot::sums_key) ||
      DataFile(brick, target.gfid(), target.node())
          .has_checksums(op.offset / bitrot::block_bytes, bitrot::sums_in(op.xdata)))
    return Void{};
  return brick.fail(Errno::again, "the block has another checksum");
}

/// The end of the last range that the write changes.
/// errors  inval: it has a list of ranges that the brick cannot apply
Result<std::uint64_t> end_of_write(const Brick& brick, const Write& op) {
  if (!write_ranges::has_list(op)) return op.offset + op.data.size();
  const std::vector<write_ranges::Range> ranges = write_ranges::of(op);
  if (ranges.empty() || (op.fd->flags() & O_APPEND) != 0)
    return brick.fail(Errno::inval,
                      "ashlar.write-ranges must list the payload's ranges in ascending order, and "
                      "needs a descriptor without O_APPEND");
  return ranges.back().end();
}

/// Refuses a write meant for a file that has migrated: a linkto file takes data only as an
/// end of a migration. The ends of GlusterFS's migrations have no role, but have the file's size.
/// cost  0, or 2 syscalls for a file with the mode of a linkto file
Result<Void> check_not_stray(const Brick& brick, const Call& call, const Write& op,
                             const Target& target) {
  if (!is_linkto(target.before()) || call.is_internal() ||
      op.xdata.contains(linkto_writes::from_migrator) ||
      op.xdata.contains(linkto_writes::from_client))
    return Void{};
  TRY(const bool has_linkto, target.node().has_xattr(names::linkto));
  if (!has_linkto) return Void{};
  const Result<std::string> role = target.node().get_xattr("trusted.glusterfs.dht.move");
  if (!role && role.error() != Errno::nodata) return std::unexpected(role.error());
  const bool is_stray =
      role ? role->starts_with('x') && op.xdata.contains(linkto_writes::not_if_disposable)
           : target.before().st_size == 0;
  if (!is_stray) return Void{};
  reached("a linkto file refuses a write");
  return brick.fail(linkto_writes::refused, "the file has migrated to another subvolume");
}

/// A failure does not stop the write. Posix::flush_times() meets the same error, and reports it.
void announce_write(const Target& target, const Settings& settings, const Call& call, bool grows) {
  if (settings.options.ctime && (call.time_flags & time_flags::mtime) != 0)
    target.object().times.announce_write(target.node(), call.time, grows);
}

}  // namespace

/// cost  3 syscalls (fstat, pwritev, fstat; see also write_versioned). They run on the lane's
///       thread unless the write is large, or direct on a slow disk. The data is copied only if
///       O_DIRECT needs it aligned. mdata is written once for a series; see MdataCache.
Result<Write::Reply> Posix::serve(Call& call, Write& op) {
  if (!op.fd) return raise(Errno::badf);
  if (op.offset > static_cast<std::uint64_t>(INT64_MAX) - op.data.size()) return raise(Errno::fbig);
  Target target(*this, op.fd);
  const Settings& settings = *settings_;
  const bool lacks_space = !check_space(call, op.xdata);
  const bool wants_append = op.xdata.contains(keys::write_is_append);
  const std::optional<VersionedWrite> counted = VersionedWrite::of(op.xdata);
  TRY(const std::uint64_t end, end_of_write(*brick_, op));
  const bool is_group = !counted && write_ranges::has_list(op);
  const std::int32_t open_flags = target.open_flags();
  const bool is_direct = (open_flags & O_DIRECT) != 0 || settings.options.o_direct;
  // Direct writes wait for the disk, so they must not take turns merely to tell whether they
  // append. Without the lock they deny it, and replicate then syncs the file as after an overwrite.
  const bool is_atomic =
      (wants_append && !is_direct) || counted || op.xdata.contains(keys::write_update_atomic);
  Write::Reply reply;
  auto write = [&]() -> Result<Void> {
    std::unique_lock<std::mutex> lock;
    if (is_atomic) lock = std::unique_lock(target.object().update);
    TRY_VOID(target.resolve_open());
    TRY_VOID(check_not_stray(*brick_, call, op, target));
    TRY_VOID(check_not_migrating(*brick_, op.xdata, target));
    if (lacks_space && !is_within_allocated(target.before(), op.offset, end - op.offset) &&
        !(counted && counted->shrinks(target.node())))
      return fail(Errno::nospc, name());
    reply.prestat = target.iatt();
    if (op.offset > reply.prestat.size && op.xdata.contains(stream_keys::follows))
      return fail(stream_keys::refused, name());
    if (is_group && end > reply.prestat.size)
      return fail(Errno::range, name(), "a group of writes must not extend the file");
    TRY_VOID(check_expected_checksums(*brick_, op, target));
    const Errno allowed = check_overwrite(target.node(), op.xdata);
    if (allowed != Errno::ok) return fail(allowed, name());
    const bool grows = end > reply.prestat.size || (open_flags & O_APPEND) != 0;
    announce_write(target, settings, call, grows);
    if (counted) {
      TRY_VOID(write_fragment(*brick_, target, op, *counted, is_direct, reply.xdata));
      reply.written = static_cast<std::uint32_t>(op.data.size());
    } else {
      const ssize_t put = write_data(*brick_, target, op, is_direct);
      if (put < 0) return fail(static_cast<Errno>(-put), name());
      reply.written = static_cast<std::uint32_t>(put);
    }
    announce_write(target, settings, call, grows);  // a flush may have undone the first one
    TRY(reply.poststat, target.iatt_after_io(call, call.time_flags));
    if (wants_append) {
      const bool is_append =
          (is_atomic && reply.prestat.size == op.offset) || (open_flags & O_APPEND) != 0;
      reply.xdata.set_uint(keys::write_is_append, is_append ? 1 : 0);
    }
    return Void{};
  };
  if (op.data.size() > brief_bytes_max)
    TRY_VOID(offload(write, call.priority));
  else if (is_direct)
    TRY_VOID(offload_paced(direct_write_pace_, write, call.priority,
                           is_group ? write_ranges::count(op) : 1));
  else
    TRY_VOID(offload_brief(write));
  add_fd_counts(op.xdata, op.fd->inode().get(), reply.xdata);
  // A slower disk needs many requests at a time, which separate writes in the pool give it.
  if (wants_append && (!is_direct || direct_write_pace_.is_quick()))
    reply.xdata.set_int(write_ranges::invited, 1);
  if (op.xdata.contains(stream_keys::stream)) reply.xdata.set_int(stream_keys::stream, 1);
  return reply;
}

// --- rchecksum ----------------------------------------------------------------------------------

std::uint32_t weak_checksum(const unsigned char* data, std::size_t size) {
  constexpr std::uint32_t modulus = 65521;
  constexpr std::size_t run = 5552;  // sums of so many bytes stay below 2^32
  std::uint32_t low = 0, high = 0;
  while (size > 0) {
    const std::size_t count = std::min(size, run);
    for (std::size_t i = 0; i < count; ++i) high += low += data[i];
    low %= modulus;
    high %= modulus;
    data += count;
    size -= count;
  }
  return high << 16 | low;
}

std::string strong_checksum(const unsigned char* data, std::size_t size, bool is_sha256) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned int length = 0;
  if (EVP_Digest(data, size, digest.data(), &length, is_sha256 ? EVP_sha256() : EVP_md5(),
                 nullptr) != 1)
    return {};
  return std::string(reinterpret_cast<const char*>(digest.data()), 32);
}

std::string piece_checksums(std::span<const unsigned char> data, std::string_view key) {
  using checksum_keys::key_bytes, checksum_keys::piece_bytes, checksum_keys::sum_bytes;
  const std::unique_ptr<EVP_MAC, decltype(&EVP_MAC_free)> mac(
      EVP_MAC_fetch(nullptr, "POLY1305", nullptr), EVP_MAC_free);
  const std::unique_ptr<EVP_MAC_CTX, decltype(&EVP_MAC_CTX_free)> context(
      mac ? EVP_MAC_CTX_new(mac.get()) : nullptr, EVP_MAC_CTX_free);
  if (!context || key.size() != key_bytes) return {};
  std::string sums((data.size() + piece_bytes - 1) / piece_bytes * sum_bytes, '\0');
  auto* sum = reinterpret_cast<unsigned char*>(sums.data());
  for (; !data.empty(); sum += sum_bytes) {
    const auto piece = data.first(std::min<std::size_t>(piece_bytes, data.size()));
    data = data.subspan(piece.size());
    if (is_zero(piece)) continue;
    const bool is_done =
        EVP_MAC_init(context.get(), reinterpret_cast<const unsigned char*>(key.data()), key.size(),
                     nullptr) == 1 &&
        EVP_MAC_update(context.get(), piece.data(), piece.size()) == 1 &&
        EVP_MAC_final(context.get(), sum, nullptr, sum_bytes) == 1;
    if (!is_done) return {};
  }
  return sums;
}

/// Runs in the thread pool. cost  2 syscalls and the digest
Result<Rchecksum::Reply> Posix::serve(Call& call, Rchecksum& op) {
  if (!op.fd) return raise(Errno::badf);
  const std::size_t size = op.len;
  if (size > transfer_bytes_max || op.offset > static_cast<std::uint64_t>(INT64_MAX) - size)
    return raise(Errno::inval, "rchecksum: the range exceeds 64 MiB or the largest file offset");
  Target target(*this, op.fd);
  const bool is_sha256 = settings_->options.fips_mode_rchecksum;
  IoBuf buffer = IoBuf::allocate(std::max<std::size_t>(size, 1));
  return offload(
      [&]() -> Result<Rchecksum::Reply> {
        TRY_VOID(target.resolve_open());
        const ssize_t got = target.data().read(buffer.bytes().first(size), op.offset);
        if (got < 0) return fail(static_cast<Errno>(-got), name());
        const auto bytes = static_cast<std::size_t>(got);
        const auto* data = reinterpret_cast<const unsigned char*>(buffer.data());
        if (const auto key = op.xdata.get_bytes(checksum_keys::pieces)) {
          if (std::string sums = piece_checksums({data, bytes}, *key); !sums.empty()) {
            Rchecksum::Reply pieces;
            pieces.xdata.set_bytes(checksum_keys::pieces, std::move(sums));
            return pieces;
          }
        }
        Rchecksum::Reply reply{.flags = is_sha256 ? 1u : 0u,
                               .weak_checksum = weak_checksum(data, bytes),
                               .strong_checksum = strong_checksum(data, bytes, is_sha256)};
        if (reply.strong_checksum.empty())
          return fail(Errno::opnotsupp, name(),
                      "OpenSSL refuses MD5; set storage.fips-mode-rchecksum on");
        if (is_sha256) reply.xdata.set_int(DictKey("fips-mode-rchecksum"), 1);
        if (op.xdata.contains("check-zero-filled")) {
          reply.xdata.set_uint(DictKey("buf-has-zeroes"), is_zero({data, bytes}) ? 1 : 0);
        }
        const std::uint32_t stamped = call.time_flags & time_flags::atime;
        if (stamped) TRY_VOID(target.iatt_after(call, stamped));
        return reply;
      },
      call.priority);
}

}  // namespace ashlar::posix
