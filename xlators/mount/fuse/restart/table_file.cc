// Maps, grows and reads the table of a mount.
#include "xlators/mount/fuse/restart/table_file.h"

#include <fmt/format.h>
#include <sys/mman.h>

#include <atomic>
#include <cstdio>
#include <cstring>
#include <limits>
#include <set>

#include "core/log.h"
#include "protocol/mount/state_directory.h"
#include "protocol/mount/successor.h"
#include "protocol/names/short_gfid.h"

namespace ashlar::fuse {
namespace {

constexpr char new_table_file[] = "table.new";
constexpr std::size_t row_bytes = 64, rows_min = 1024;
/// Nodeids and handles index vectors, so a damaged table must not name huge ones.
constexpr std::uint64_t row_id_max = std::uint64_t{1} << 28;

template <class Row>
Row row_at(std::string_view bytes) {
  static_assert(sizeof(Row) == row_bytes);
  Row row;
  std::memcpy(static_cast<void*>(&row), bytes.data(), row_bytes);
  return row;
}

bool is_in_range(const HandleRow& row) { return row.id <= row_id_max; }
bool is_in_range(const NodeRow& row) {
  return row.id <= row_id_max || (!row.gfid.is_null() && row.id == short_gfid::of(row.gfid));
}

template <class Row>
bool have_valid_ids(const std::vector<Row>& rows) {
  std::set<std::uint64_t> seen;
  for (const Row& row : rows)
    if (row.id == 0 || !is_in_range(row) || !seen.insert(row.id).second) return false;
  return true;
}

std::unexpected<Error> unusable_table(std::string_view why) {
  return fail(mount_control::not_resumable, "fuse",
              fmt::format("the table of the mount's open files {}; unmount the volume and mount it "
                          "again",
                          why));
}

}  // namespace

Result<std::unique_ptr<TableFile>> TableFile::create(int directory) {
  Descriptor file(
      ::openat(directory, new_table_file, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  Errno code = file ? Errno::ok : last_errno();
  std::unique_ptr<TableFile> table(new TableFile(std::move(file)));
  if (code == Errno::ok) code = table->grow();
  if (code != Errno::ok)
    return fail(code, "fuse",
                fmt::format("cannot create a table in {}", mount_control::mounts_directory));
  table->set_generation(0);
  return table;
}

TableFile::~TableFile() {
  if (records_) ::munmap(records_, capacity_ * row_bytes);
}

Result<Void> TableFile::publish(int directory) const {
  Errno code = (header_.flags & TableHeader::is_incomplete) != 0 ? Errno::nospc : Errno::ok;
  if (code == Errno::ok &&
      ::renameat(directory, new_table_file, directory, mount_control::table_file) != 0)
    code = last_errno();
  if (code == Errno::ok) return Void{};
  ::unlinkat(directory, new_table_file, 0);
  return fail(code, "fuse",
              fmt::format("cannot write a table in {}", mount_control::mounts_directory));
}

/// The space is allocated first, because a store into a hole of a full file system raises SIGBUS.
Errno TableFile::grow() {
  const std::size_t capacity = std::max(rows_min, 2 * capacity_), bytes = capacity * row_bytes;
  if (const int error = ::posix_fallocate(file_.get(), 0, static_cast<off_t>(bytes)))
    return static_cast<Errno>(error);
  void* mapped = records_
                     ? ::mremap(records_, capacity_ * row_bytes, bytes, MREMAP_MAYMOVE)
                     : ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, file_.get(), 0);
  if (mapped == MAP_FAILED) return last_errno();
  records_ = static_cast<Words*>(mapped);
  capacity_ = capacity;
  return Errno::ok;
}

TableFile::Place TableFile::allocate() {
  if ((header_.flags & TableHeader::is_incomplete) != 0) return 0;
  if (!free_.empty()) {
    const Place place = free_.back();
    free_.pop_back();
    return place;
  }
  const Errno code = used_ < capacity_ ? Errno::ok : grow();
  if (code == Errno::ok) return used_++;
  set_flag(TableHeader::is_incomplete, true);
  Log("fuse").error(
      "the mount cannot be resumed after a crash, because its table in {} cannot grow: {}. Make "
      "room there, and run glusterfs --restart",
      mount_control::mounts_directory, describe(code));
  return 0;
}

void TableFile::write(Place place, const Words& words) {
  for (std::size_t left = words.size(); left > 0; --left)
    std::atomic_ref(records_[place][left - 1]).store(words[left - 1], std::memory_order_release);
}

void TableFile::erase(Place& place) {
  if (place == 0) return;
  std::atomic_ref(records_[place][0]).store(0, std::memory_order_release);
  free_.push_back(std::exchange(place, 0));
}

void TableFile::set_flag(std::uint32_t flag, bool is_set) {
  header_.flags = is_set ? header_.flags | flag : header_.flags & ~flag;
  write(0, std::bit_cast<Words>(header_));
}

void TableFile::set_generation(std::uint64_t generation) {
  header_.generation = generation;
  write(0, std::bit_cast<Words>(header_));
}

Result<std::string> read_state_file(int directory, const char* name) {
  return read_file(fmt::format("/proc/self/fd/{}/{}", directory, name),
                   std::numeric_limits<std::ptrdiff_t>::max());
}

Result<TableContents> read_table(int directory) {
  const Result<std::string> bytes = read_state_file(directory, mount_control::table_file);
  if (!bytes && bytes.error() == Errno::noent) return unusable_table("is missing");
  if (!bytes) return std::unexpected(bytes.error());
  if (bytes->empty() || bytes->size() % row_bytes != 0) return unusable_table("is damaged");
  TableContents table{.header = row_at<TableHeader>(*bytes)};
  if (table.header.format > table_format)
    return fail(Errno::proto, "fuse",
                "the mount's client is of a later release; install that release again, or unmount "
                "the volume and mount it again");
  if ((table.header.flags & TableHeader::is_incomplete) != 0)
    return unusable_table("is incomplete, because its file system was full");
  bool is_valid = table.header.format == table_format;
  for (std::size_t at = row_bytes; at < bytes->size(); at += row_bytes) {
    const std::string_view row = std::string_view(*bytes).substr(at, row_bytes);
    const std::uint32_t kind = row_at<NodeRow>(row).kind;
    if (kind == NodeRow::own_kind) table.nodes.push_back(row_at<NodeRow>(row));
    if (kind == HandleRow::own_kind) table.handles.push_back(row_at<HandleRow>(row));
    if (kind == LockRow::own_kind) table.locks.push_back(row_at<LockRow>(row));
    is_valid = is_valid && kind <= LockRow::own_kind;
  }
  for (const NodeRow& node : table.nodes)
    is_valid = is_valid && node.gfid.is_null() == ((node.flags & NodeRow::is_aux_dir) != 0);
  if (!is_valid || !have_valid_ids(table.nodes) || !have_valid_ids(table.handles))
    return unusable_table("is damaged");
  return table;
}

}  // namespace ashlar::fuse
