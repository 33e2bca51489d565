// Versioned writes of fragments, their rollback, and their recovery when the brick starts.
#include "xlators/storage/posix/fragments/last_change.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>

#include "core/lane.h"
#include "protocol/disperse_keys.h"
#include "protocol/recovery_keys.h"
#include "xlators/storage/posix/data/data_file.h"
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

std::string big_endian(std::uint64_t number) {
  std::string bytes(8, '\0');
  for (std::size_t i = 8; i > 0; --i, number >>= 8) bytes[i - 1] = static_cast<char>(number);
  return bytes;
}

Result<std::uint64_t> read_size(const Node& node) {
  unsigned char bytes[8];
  const ssize_t got = node.get_xattr(size_xattr, bytes, sizeof bytes);
  if (got < 0 && got != -ENODATA) return fail(static_cast<Errno>(-got));
  if (got != sizeof bytes) return 0;
  std::uint64_t size = 0;
  for (const unsigned char byte : bytes) size = size << 8 | byte;
  return size;
}

/// A fragment that has lost its end in a power loss is never extended, because that would hide the
/// loss.
Errno restore_data(const DataFile& file, const ChangeRecord& record,
                   std::span<const std::byte> saved) {
  struct stat st;
  if (::fstat(file.fd(), &st) != 0) return last_errno();
  const auto length = static_cast<std::uint64_t>(st.st_size);
  if (length < record.offset) saved = {};
  if (const Errno put = file.write_all(saved, record.offset); put != Errno::ok) return put;
  return length <= record.length ? Errno::ok : file.truncate(record.length);
}

/// Opens the object's file for reading and writing.
Descriptor open_file(const Brick& brick, const Gfid& gfid) {
  return Descriptor(::open(brick.handle_path(gfid).c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW));
}

}  // namespace

std::optional<VersionedWrite> VersionedWrite::of(const Dict& xdata) {
  if (xdata.empty()) return std::nullopt;
  const auto step = xdata.get_int(disperse_keys::write_step);
  const auto size = xdata.get_int(disperse_keys::write_size);
  if (!step || !size) return std::nullopt;
  const auto targets = xdata.get_int(disperse_keys::write_targets).value_or(0);
  const UnsyncedWrite unsynced{
      .base = SyncPoint::decode(xdata.get_bytes(disperse_keys::write_base)),
      .token = static_cast<std::uint64_t>(xdata.get_int(recovery_keys::token).value_or(0)),
      .now_s = static_cast<std::uint64_t>(Lane::current().wall_time().sec)};
  return VersionedWrite{.step = static_cast<std::uint64_t>(*step),
                        .size = static_cast<std::uint64_t>(*size),
                        .targets = static_cast<std::uint64_t>(targets),
                        .unsynced = unsynced};
}

Result<Void> write_versioned(const Brick& brick, const Gfid& gfid, const Node& file,
                             const struct stat& st, const VersionedWrite& wanted,
                             std::uint64_t offset, std::uint64_t bytes,
                             const std::function<ssize_t()>& write) {
  const auto length = static_cast<std::uint64_t>(st.st_size);
  TRY(const Version version, read_version(file));
  TRY(const std::uint64_t size, read_size(file));
  TRY_VOID(prepare_unsynced_write(brick, gfid, file, wanted.unsynced, offset, bytes));
  ChangeRecord record{.before = version,
                      .size_before = size,
                      .size_after = wanted.size,
                      .offset = offset,
                      .length = length,
                      .has_data = 1,
                      .targets = wanted.targets};
  record.after = advanced_version(record.before, big_endian(wanted.step) + std::string(8, '\0'));
  if (offset < length) record.saved_bytes = std::min(bytes, length - offset);
  const DataFile data(brick, gfid, file, st.st_ino);
  std::vector<std::byte> saved(record.saved_bytes);
  if (!saved.empty()) {
    const ssize_t got = data.read(saved, offset);
    if (got < 0) return brick.fail(static_cast<Errno>(-got));
    saved.resize(static_cast<std::size_t>(got));
    record.saved_bytes = saved.size();
  }
  if (const Errno recorded = brick.changes().write(gfid, record, saved); recorded != Errno::ok)
    return brick.fail(recorded, "cannot save the old data of a write in .glusterfs/last-changes");
  const ssize_t put = bytes > 0 ? write() : 0;
  Errno outcome = put < 0 ? static_cast<Errno>(-put) : Errno::ok;
  if (put >= 0 && static_cast<std::uint64_t>(put) != bytes) outcome = Errno::nospc;
  if (outcome == Errno::ok) outcome = file.set_xattr(version_xattr, text_of(record.after), 0);
  if (outcome == Errno::ok && record.size_before != record.size_after)
    outcome = file.set_xattr(size_xattr, big_endian(record.size_after), 0);
  if (outcome == Errno::ok) return Void{};
  const Errno restored = restore_data(data, record, saved);
  const Errno counted = file.set_xattr(version_xattr, text_of(record.before), 0);
  if (restored != Errno::ok || counted != Errno::ok)
    return brick.fail(Errno::io,
                      "a write failed, and the data that it replaced cannot be restored");
  return brick.fail(outcome);
}

Result<Void> set_data_version(const Node& file, std::uint64_t version, std::uint64_t size) {
  TRY(Version counters, read_version(file));
  std::ranges::copy(big_endian(version), counters.begin());
  Errno outcome = file.set_xattr(size_xattr, big_endian(size), 0);
  if (outcome == Errno::ok) outcome = file.set_xattr(version_xattr, text_of(counters), 0);
  if (outcome != Errno::ok) return fail(outcome);
  return Void{};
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
    const Descriptor file = open_file(brick, gfid);
    outcome =
        file ? restore_data({brick, gfid, Node::of_fd(file.get())}, *record, saved) : last_errno();
    if (outcome == Errno::ok)
      outcome = node.set_xattr(size_xattr, big_endian(record->size_before), 0);
  }
  if (outcome == Errno::ok) outcome = node.set_xattr(version_xattr, text_of(record->before), 0);
  if (outcome == Errno::ok) remove_change_record(brick, gfid);
  return outcome;
}

void remove_change_record(const Brick& brick, const Gfid& gfid) { brick.changes().remove(gfid); }

void recover_changes(const Brick& brick, const Log& log) {
  for (const Gfid& gfid : brick.changes().all()) {
    std::vector<std::byte> saved;
    const Result<std::optional<ChangeRecord>> loaded = brick.changes().load(gfid, saved);
    if (!loaded) {
      log.error("{}: the record of the last write to <gfid:{}> cannot be read: {}", brick.path(),
                gfid.text(), describe(loaded.error()));
      continue;
    }
    const std::optional<ChangeRecord>& record = *loaded;
    if (record && record->has_data == 0) continue;
    const Descriptor file = open_file(brick, gfid);
    const Errno opened = file ? Errno::ok : last_errno();
    if (!record || opened == Errno::noent) {
      remove_change_record(brick, gfid);  // the write had not begun, or the file is gone
      continue;
    }
    if (!file) {
      log.error(
          "{}: cannot open <gfid:{}> to check its last write: {}; the brick tries again at its "
          "next start",
          brick.path(), gfid.text(), describe(opened));
      continue;
    }
    const Node node = Node::of_fd(file.get());
    const Result<Version> version = read_version(node);
    Errno recovered = Errno::ok;
    if (!version) {
      recovered = version.error().code;
    } else if (version == record->before) {
      recovered = restore_data({brick, gfid, node}, *record, saved);
      if (recovered == Errno::ok) remove_change_record(brick, gfid);
    } else if (version == record->after) {
      recovered = node.set_xattr(size_xattr, big_endian(record->size_after), 0);
    }
    if (recovered != Errno::ok)
      log.error(
          "{}: cannot roll back the write to <gfid:{}> that was in progress when the brick "
          "stopped: {}",
          brick.path(), gfid.text(), describe(recovered));
  }
}

}  // namespace ashlar::posix
