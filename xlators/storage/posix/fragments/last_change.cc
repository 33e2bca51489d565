// Versioned writes of fragments, their rollback, and their recovery when the brick starts.
#include "xlators/storage/posix/fragments/last_change.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "protocol/disperse/write_state.h"
#include "protocol/encoding/big_endian.h"
#include "protocol/keys.h"
#include "xlators/storage/posix/data/data_file.h"
#include "xlators/storage/posix/fragments/tail_checksum.h"
#include "xlators/storage/posix/metadata/xattrop.h"

namespace ashlar::posix {
namespace {

constexpr const char* version_xattr = disperse_keys::version.text.data();
constexpr const char* size_xattr = disperse_keys::size.text.data();

using Version = ChangeRecord::Version;

std::string_view text_of(const Version& version) { return {version.data(), version.size()}; }

Result<Version> read_version(const Node& node) {
  Version version{};
  const ssize_t got = node.get_xattr(version_xattr, version.data(), version.size());
  if (got < 0 && got != -ENODATA) return fail(static_cast<Errno>(-got));
  return version;
}

Version advanced_version(const Version& version, std::string_view step) {
  const std::string result = xattrop_result(XattropFlags::add64, text_of(version), step);
  Version up{};
  std::copy_n(result.begin(), std::min(result.size(), up.size()), up.begin());
  return up;
}

Result<std::uint64_t> read_size(const Node& node) {
  char bytes[8];
  const ssize_t got = node.get_xattr(size_xattr, bytes, sizeof bytes);
  if (got < 0 && got != -ENODATA) return fail(static_cast<Errno>(-got));
  return got == sizeof bytes ? from_big_endian({bytes, sizeof bytes}) : 0;
}

/// Reads the bytes that `ranges` replace, and describes them in `record`, which has the fragment's
/// length. Earlier releases can read the record unless several ranges replace bytes.
Result<std::vector<std::byte>> save_old_data(const DataFile& file,
                                             std::span<const write_ranges::Range> ranges,
                                             ChangeRecord& record) {
  std::vector<write_ranges::Range> old;
  for (const auto& [offset, size] : ranges)
    if (offset < record.length) old.push_back({offset, std::min(size, record.length - offset)});
  const std::string list = old.size() > 1 ? write_ranges::encode(old) : std::string();
  record.magic = list.empty() ? ChangeRecord::format : ChangeRecord::format_with_ranges;
  record.offset = list.empty() ? ranges.front().offset : list.size();
  record.saved_bytes = list.size() + write_ranges::total_size(old);
  std::vector<std::byte> saved(record.saved_bytes);
  std::ranges::copy(std::as_bytes(std::span(list)), saved.begin());
  std::span<std::byte> rest = std::span(saved).subspan(list.size());
  for (const auto& [offset, size] : old) {
    const ssize_t got = size == 0 ? 0 : file.read(rest.first(size), offset);
    if (got < 0) return fail(static_cast<Errno>(-got));
    if (std::cmp_not_equal(got, size)) return fail(Errno::io);
    rest = rest.subspan(size);
  }
  return saved;
}

/// `saved` is the result of save_old_data(). A write that shrinks the file ends at its new end, and
/// takes the rest out of the checksum.
void add_checksum_change(UnsyncedWrite& write, const DataFile& file, const ChangeRecord& record,
                         std::span<const write_ranges::Range> ranges, const Payload& data,
                         std::span<const std::byte> saved) {
  const auto term_of = [](const Version& version, std::uint64_t size) {
    return tail_checksum::of_state(from_big_endian(text_of(version)), size);
  };
  const auto is_in_base = [&](const write_ranges::Range& range) {
    return range.offset < write.base->length &&
           (range.size > 0 || record.size_after < record.size_before);
  };
  if (!write.base || std::ranges::any_of(ranges, is_in_base)) return;
  write.state_before = term_of(record.before, record.size_before);
  std::uint32_t change =
      term_of(record.after, record.size_after) + tail_checksum::of_write(ranges, data);
  if (record.magic == ChangeRecord::format_with_ranges) saved = saved.subspan(record.offset);
  for (const auto& [offset, size] : ranges) {
    const std::size_t replaced = std::min(size, record.length - std::min(offset, record.length));
    change -= tail_checksum::of_bytes(offset, saved.first(replaced));
    saved = saved.subspan(replaced);
  }
  if (record.size_after < record.size_before) {
    // The next write to an emptied file has a new base. After an error, the writes count as lost.
    if (record.size_after == 0) return;
    const Result<std::uint32_t> cut =
        tail_checksum::of_file(file.fd(), ranges.back().end(), record.length);
    if (!cut) return;
    change -= *cut;
  }
  write.checksum_change = change;
}

/// An empty write that extends the file takes in what copy_file_range has put behind its end.
void add_copied_bytes(UnsyncedWrite& write, const DataFile& file, const Node& node,
                      const ChangeRecord& record) {
  if (!write.checksum_change || record.size_after <= record.size_before) return;
  const Result<std::uint32_t> copied = read_current_point(node).and_then([&](const SyncPoint& old) {
    return tail_checksum::of_file(file.fd(), old.length, record.length, checksummed_copy_bytes_max);
  });
  write.checksum_change = copied ? std::optional(*write.checksum_change + *copied) : std::nullopt;
}

/// Writes only if the file has other bytes there: a full disk refuses to write zeros into a hole
/// that the failed write has not filled either.
Errno restore_range(const DataFile& file, std::uint64_t offset, std::span<const std::byte> old) {
  std::vector<std::byte> now(old.size());
  const auto is_restored = [&] {
    return file.read(now, offset) == std::ssize(now) && std::ranges::equal(now, old);
  };
  if (old.empty() || is_restored()) return Errno::ok;
  const Errno put = file.write_all(old, offset);
  return put == Errno::ok || is_restored() ? Errno::ok : put;
}

/// Restores as much as possible, and returns the first error. A fragment that has lost its end in a
/// power loss is never extended, because that would hide the loss.
Errno restore_data(const DataFile& file, const ChangeRecord& record,
                   std::span<const std::byte> saved) {
  std::vector<write_ranges::Range> ranges = {{.offset = record.offset, .size = saved.size()}};
  if (record.magic == ChangeRecord::format_with_ranges) {
    if (record.offset > saved.size()) return Errno::io;
    ranges = write_ranges::decode({reinterpret_cast<const char*>(saved.data()), record.offset});
    saved = saved.subspan(record.offset);
    if (ranges.empty() || write_ranges::total_size(ranges) != saved.size()) return Errno::io;
  }
  struct stat st;
  if (::fstat(file.fd(), &st) != 0) return last_errno();
  const auto length = static_cast<std::uint64_t>(st.st_size);
  Errno outcome = Errno::ok;
  for (const auto& [offset, size] : ranges) {
    if (length < offset) break;
    const Errno put = restore_range(file, offset, saved.first(size));
    if (outcome == Errno::ok) outcome = put;
    saved = saved.subspan(size);
  }
  const Errno cut = length <= record.length ? Errno::ok : file.truncate(record.length);
  return outcome == Errno::ok ? cut : outcome;
}

/// The version comes before the data, so that the next start finishes this if the brick is killed.
Errno roll_back_data(const DataFile& file, const Node& node, const ChangeRecord& record,
                     std::span<const std::byte> saved) {
  Errno outcome = node.set_xattr(size_xattr, to_big_endian(record.size_before), 0);
  if (outcome == Errno::ok) outcome = node.set_xattr(version_xattr, text_of(record.before), 0);
  if (outcome != Errno::ok || restore_data(file, record, saved) == Errno::ok) return outcome;
  const Result<Void> marked = mark_fragment_failed(node);
  return marked ? Errno::io : marked.error().code;
}

Errno write_each_range(std::span<const write_ranges::Range> ranges, const Payload& data,
                       const RangeWriter& write) {
  std::uint64_t position = 0;
  for (const auto& [offset, size] : ranges) {
    const ssize_t put = size == 0 ? 0 : write(offset, data.slice(position, size));
    if (put < 0) return static_cast<Errno>(-put);
    if (std::cmp_not_equal(put, size)) return Errno::nospc;
    position += size;
  }
  return Errno::ok;
}

/// Opens the object's file for reading and writing, even if it has no name any more.
Descriptor open_file(const Brick& brick, const Gfid& gfid) {
  return brick.open_file(gfid, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
}

}  // namespace

bool VersionedWrite::shrinks(const Node& file) const { return size < read_size(file).value_or(0); }

std::optional<VersionedWrite> VersionedWrite::of(const Dict& xdata) {
  if (xdata.empty()) return std::nullopt;
  const auto step = xdata.get_int(disperse_keys::write_step);
  const auto size = xdata.get_int(disperse_keys::write_size);
  if (!step || !size) return std::nullopt;
  return VersionedWrite{.step = static_cast<std::uint64_t>(*step),
                        .size = static_cast<std::uint64_t>(*size),
                        .targets = targets_in(xdata),
                        .unsynced = UnsyncedWrite::of(xdata)};
}

Result<WriteState> write_versioned(const Brick& brick, const Gfid& gfid, const Node& file,
                                   const struct stat& st, const VersionedWrite& wanted,
                                   std::span<const write_ranges::Range> ranges, const Payload& data,
                                   const RangeWriter& write) {
  TRY(const Version version, read_version(file));
  TRY(const std::uint64_t size, read_size(file));
  ChangeRecord record{.before = version,
                      .size_before = size,
                      .size_after = wanted.size,
                      .length = static_cast<std::uint64_t>(st.st_size),
                      .has_data = 1,
                      .targets = wanted.targets};
  record.after = advanced_version(record.before, to_big_endian(wanted.step) + std::string(8, '\0'));
  const DataFile fragment(brick, gfid, file, st.st_ino);
  const Result<std::vector<std::byte>> saved = save_old_data(fragment, ranges, record);
  if (!saved) return brick.fail(saved.error().code);
  UnsyncedWrite unsynced = wanted.unsynced;
  add_checksum_change(unsynced, fragment, record, ranges, data, *saved);
  if (data.empty()) add_copied_bytes(unsynced, fragment, file, record);
  TRY(const WriteState state, prepare_unsynced_write(brick, gfid, file, unsynced, ranges));
  if (const Errno recorded = brick.changes().write(gfid, record, *saved); recorded != Errno::ok)
    return brick.fail(recorded, "cannot save the old data of a write in .glusterfs/last-changes");
  Errno outcome = write_each_range(ranges, data, write);
  if (outcome == Errno::ok) outcome = file.set_xattr(version_xattr, text_of(record.after), 0);
  const bool has_new_version = outcome == Errno::ok;
  if (outcome == Errno::ok && record.size_before != record.size_after)
    outcome = file.set_xattr(size_xattr, to_big_endian(record.size_after), 0);
  if (outcome == Errno::ok) return state;
  // The version comes first, so that the next start finishes this if the brick is killed now.
  const Errno counted =
      has_new_version ? file.set_xattr(version_xattr, text_of(record.before), 0) : Errno::ok;
  if (restore_data(fragment, record, *saved) == Errno::ok && counted == Errno::ok)
    return brick.fail(outcome);
  Error torn =
      brick.fail(Errno::io, "a write failed, and the data that it replaced cannot be restored")
          .error();
  if (!mark_fragment_failed(file)) torn.detail += "; the fragment cannot be marked for heal";
  torn.xdata.set_int(write_ranges::not_restored, 1);
  return std::unexpected(std::move(torn));
}

std::uint64_t targets_in(const Dict& xdata) {
  const auto targets =
      static_cast<std::uint32_t>(xdata.get_int(disperse_keys::write_targets).value_or(0));
  return targets != 0 && left_behind_in(xdata) ? targets | disperse_keys::needs_all_targets
                                               : targets;
}

Result<SyncPoint> read_current_point(const Node& file) {
  constexpr std::uint64_t chunk_bytes = 512;
  TRY(const Version version, read_version(file));
  TRY(const std::uint64_t size, read_size(file));
  // The fragment itself may be short, or have a stale tail.
  TRY(const std::string config, file.get_xattr(disperse_keys::config.text.data()));
  const std::uint64_t geometry = from_big_endian(config);
  const std::uint64_t bricks = geometry >> 32 & 0xff, redundancy = geometry >> 24 & 0xff;
  if (bricks <= redundancy) return fail(Errno::io, {}, "trusted.ec.config is invalid");
  const std::uint64_t stripe_bytes = (bricks - redundancy) * chunk_bytes;
  return SyncPoint{.version = from_big_endian(text_of(version)),
                   .size = size,
                   .length = (size + stripe_bytes - 1) / stripe_bytes * chunk_bytes};
}

Result<Void> set_data_version(const Node& file, std::uint64_t version, std::uint64_t size) {
  TRY(Version counters, read_version(file));
  std::ranges::copy(to_big_endian(version), counters.begin());
  Errno outcome = file.set_xattr(size_xattr, to_big_endian(size), 0);
  if (outcome == Errno::ok) outcome = file.set_xattr(version_xattr, text_of(counters), 0);
  return as_result(outcome);
}

void record_version_change(const Brick& brick, const Gfid& gfid, const Node& node,
                           std::string_view step, std::uint64_t targets) {
  const Result<Version> version = read_version(node);
  ChangeRecord record{.before = version.value_or(Version{}), .targets = targets};
  record.after = advanced_version(record.before, step);
  // Without a record the client cannot roll the version back, and relies on heal instead.
  if (!version || brick.changes().write(gfid, record, {}) != Errno::ok)
    remove_change_record(brick, gfid);
}

std::optional<std::uint64_t> last_targets(const Brick& brick, const Gfid& gfid, const Node& node) {
  std::vector<std::byte> saved;
  const std::optional<ChangeRecord> record = brick.changes().read(gfid, saved);
  if (!record || read_version(node) != record->after) return std::nullopt;
  return record->targets;
}

Errno roll_back_change(const Brick& brick, const Gfid& gfid, const Node& node,
                       std::string_view version) {
  std::vector<std::byte> saved;
  const Result<std::optional<ChangeRecord>> loaded = brick.changes().load(gfid, saved);
  if (!loaded) return loaded.error().code;
  const std::optional<ChangeRecord>& record = *loaded;
  if (!record || text_of(record->after) != version || read_version(node) != record->after)
    return Errno::nodata;
  Errno outcome = Errno::ok;
  if (record->has_data != 0) {
    // A power loss can bring back the record of a write that was later synced and committed.
    const Result<std::optional<SyncMark>> mark = read_sync_mark(node);
    if (!mark) return mark.error().code;
    if (*mark && (*mark)->synced) return Errno::nodata;
    // A truncation that has followed the write has removed bytes that the record does not hold.
    struct stat st{};
    if (const Errno found = node.stat(st); found != Errno::ok) return found;
    if (std::cmp_less(st.st_size, record->length)) return Errno::nodata;
    if (const Result<Void> stamped = renew_stamp(brick, gfid, node); !stamped)
      return stamped.error().code;
    const Descriptor file = open_file(brick, gfid);
    outcome = file ? roll_back_data({brick, gfid, Node::of_fd(file.get())}, node, *record, saved)
                   : last_errno();
  } else {
    outcome = node.set_xattr(version_xattr, text_of(record->before), 0);
  }
  if (outcome == Errno::ok) remove_change_record(brick, gfid);
  return outcome;
}

void remove_change_record(const Brick& brick, const Gfid& gfid) { brick.changes().remove(gfid); }

namespace {

/// After an error, the fragment may have new bytes under its old version.
Errno recover_change(const Brick& brick, const Gfid& gfid, const Log& log) {
  std::vector<std::byte> saved;
  const Result<std::optional<ChangeRecord>> loaded = brick.changes().load(gfid, saved);
  if (!loaded) return loaded.error().code;
  const std::optional<ChangeRecord>& record = *loaded;
  if (record && record->has_data == 0) return Errno::ok;
  const Descriptor file = open_file(brick, gfid);
  const Errno opened = file ? Errno::ok : last_errno();
  if (!record || opened == Errno::noent) {
    remove_change_record(brick, gfid);  // the write had not begun, or the file is gone
    return Errno::ok;
  }
  if (!file) return opened;
  const Node node = Node::of_fd(file.get());
  const Result<Version> version = read_version(node);
  if (!version) return version.error().code;
  if (version == record->before) {
    Errno restored = restore_data({brick, gfid, node}, *record, saved);
    if (restored == Errno::ok) restored = node.sync(true);  // no write epoch covers this change
    if (restored == Errno::ok) remove_change_record(brick, gfid);
    return restored;
  }
  if (version != record->after) return Errno::ok;
  // Clients notice a size that differs from that of the other fragments.
  if (const Errno set = node.set_xattr(size_xattr, to_big_endian(record->size_after), 0);
      set != Errno::ok)
    log.error("{}: cannot set the size of <gfid:{}>: {}", brick.path(), gfid.text(), describe(set));
  return Errno::ok;
}

}  // namespace

Result<Void> recover_changes(const Brick& brick, const Log& log) {
  for (const Gfid& gfid : brick.changes().all()) {
    const Errno recovered = recover_change(brick, gfid, log);
    if (recovered == Errno::ok) continue;
    const std::string problem = fmt::format("{}: cannot roll back the last write to <gfid:{}>: {}",
                                            brick.path(), gfid.text(), describe(recovered));
    const Result<Void> marked = mark_fragment_failed(brick.file(gfid));
    if (!marked && marked.error() != Errno::noent)
      return brick.fail(recovered,
                        problem + "; free some space, repair the file system or replace the brick");
    log.error("{}; the fragment is marked for heal", problem);
  }
  return Void{};
}

}  // namespace ashlar::posix
