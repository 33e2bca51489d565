// Maps the request log, assigns its rows to clients, and records requests in it.
#include "xlators/protocol/server/request_log.h"

#include <sys/mman.h>

#include <atomic>
#include <cstddef>

namespace ashlar::server {

using request_log::Outcome;

/// The layout of the file. Only rows below `rows_used` have space allocated.
struct RequestLog::Image {
  struct Owner {
    std::uint64_t identity;
    std::int64_t token;
    std::uint64_t last_use;
  };
  using Row = std::array<Entry, request_log::slots>;

  std::uint64_t origin;  ///< A hash of the boot id and of this layout.
  std::uint64_t rows_used;
  std::uint64_t uses;
  std::array<Owner, rows_max> owners;
  std::array<Row, rows_max> rows;

  Entry& entry(std::size_t row, std::int64_t number) {
    return rows[row][static_cast<std::uint64_t>(number) % request_log::slots];
  }
};

namespace {

/// The process can be killed between any two stores, so those before must not move after.
void order_stores() { std::atomic_signal_fence(std::memory_order_seq_cst); }

bool is_unresolved(const RequestLog::Entry& entry) { return entry.outcome >= Outcome::interrupted; }

}  // namespace

RequestLog::~RequestLog() {
  if (image_ != nullptr) ::munmap(image_, sizeof(Image));
}

/// A store into a hole of a full file system would raise SIGBUS.
Errno RequestLog::allocate(std::size_t offset, std::size_t bytes) const {
  if (!file_) return Errno::ok;
  return static_cast<Errno>(
      ::posix_fallocate(file_.get(), static_cast<off_t>(offset), static_cast<off_t>(bytes)));
}

Result<Void> RequestLog::open(const std::string& path, std::string_view boot_id) {
  file_ = Descriptor();
  if (!path.empty()) {
    file_ = Descriptor(::open(path.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
    if (!file_ || ::ftruncate(file_.get(), sizeof(Image)) != 0) return fail(last_errno());
    if (const Errno code = allocate(0, offsetof(Image, rows)); code != Errno::ok) return fail(code);
  }
  void* const memory = ::mmap(nullptr, sizeof(Image), PROT_READ | PROT_WRITE,
                              file_ ? MAP_SHARED : MAP_PRIVATE | MAP_ANONYMOUS, file_.get(), 0);
  if (memory == MAP_FAILED) return fail(last_errno());
  image_ = static_cast<Image*>(memory);
  sessions_.assign(rows_max, 0);
  const std::uint64_t origin = std::hash<std::string_view>()(boot_id) ^ sizeof(Image);
  if (image_->origin != origin || image_->rows_used > rows_max) image_->rows_used = 0;
  order_stores();
  image_->origin = origin;
  for (std::size_t row = 0; row < image_->rows_used; ++row)
    for (Entry& entry : image_->rows[row])
      if (is_unresolved(entry)) watch(entry);
  return Void{};
}

Result<std::size_t> RequestLog::attach(std::string_view identity, std::int64_t new_token) {
  const std::uint64_t wanted = std::hash<std::string_view>()(identity) | 1;
  auto& owners = image_->owners;
  std::size_t row = 0;
  std::optional<std::size_t> oldest;
  for (; row < image_->rows_used && owners[row].identity != wanted; ++row)
    if (sessions_[row] == 0 && (!oldest || owners[row].last_use < owners[*oldest].last_use))
      oldest = row;
  if (row == image_->rows_used) {
    if (row < rows_max) {
      const Errno code =
          allocate(offsetof(Image, rows) + row * sizeof(Image::Row), sizeof(Image::Row));
      if (code != Errno::ok) return fail(code);
    } else if (oldest) {
      row = *oldest;
    } else {
      return fail(Errno::nospc, "server", "too many clients are connected");
    }
    owners[row].identity = 0;
    order_stores();
    for (Entry& entry : image_->rows[row]) {
      unwatch(entry);
      entry = {};
    }
    owners[row].token = new_token;
    order_stores();
    owners[row].identity = wanted;
    image_->rows_used = std::max<std::uint64_t>(image_->rows_used, row + 1);
  }
  owners[row].last_use = ++image_->uses;
  ++sessions_[row];
  return row;
}

std::int64_t RequestLog::token(std::size_t row) const { return image_->owners[row].token; }

RequestLog::Entry RequestLog::find(std::size_t row, std::int64_t number) const {
  const Entry& entry = image_->entry(row, number);
  return entry.number == number && entry.outcome != Outcome::ineffective ? entry : Entry{};
}

std::uint32_t RequestLog::hash_of(const Loc& name) {
  const std::uint64_t hash = std::hash<std::string>()(name.name) ^ name.pargfid().ino();
  return static_cast<std::uint32_t>(hash ^ hash >> 32) | 1;
}

/// Two unresolved requests for one name contest each other.
void RequestLog::watch(Entry& entry) {
  for (const std::uint32_t name : entry.names) {
    if (name == 0) continue;
    for (auto [other, end] = unresolved_.equal_range(name); other != end; ++other)
      if (other->second != &entry) other->second->outcome = entry.outcome = Outcome::contested;
    unresolved_.emplace(name, &entry);
  }
}

void RequestLog::unwatch(const Entry& entry) {
  for (const std::uint32_t name : entry.names)
    for (auto [other, end] = unresolved_.equal_range(name); other != end;)
      other = other->second == &entry ? unresolved_.erase(other) : std::next(other);
}

RequestLog::Request::Request(RequestLog& log, std::optional<std::size_t> row,
                             std::optional<std::int64_t> number, const Names& names)
    : log_(log) {
  if (row && number) {
    log_.image_->owners[*row].last_use = ++log_.image_->uses;
    entry_ = &log_.image_->entry(*row, *number);
    log_.unwatch(*entry_);
    number_ = *number;
  }
  *entry_ = {.names = names, .outcome = Outcome::ineffective};
  order_stores();
  entry_->number = number_;
  log_.watch(*entry_);
}

RequestLog::Request::~Request() {
  if (entry_ == &unlogged_) log_.unwatch(unlogged_);
}

void RequestLog::Request::proceed() {
  if (entry_->number == number_ && entry_->outcome == Outcome::ineffective)
    entry_->outcome = Outcome::interrupted;
  order_stores();
}

void RequestLog::Request::finish(Errno result, std::uint64_t offset, std::uint32_t written) {
  // A client that has timed out may have used the slot again.
  if (entry_->number != number_ || !request_log::is_certain(result)) return;
  log_.unwatch(*entry_);
  entry_->offset = offset;
  entry_->written = written;
  order_stores();
  entry_->outcome = result == Errno::ok ? Outcome::applied : Outcome::not_applied;
}

}  // namespace ashlar::server
