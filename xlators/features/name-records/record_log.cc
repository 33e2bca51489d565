// The format of the log: a header, and entries that each follow their length and their checksum.
#include "xlators/features/name-records/record_log.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <mutex>
#include <span>

#include "core/lane.h"
#include "core/runtime/reached.h"
#include "protocol/crc32c.h"
#include "protocol/encoding/fields.h"

namespace ashlar::name_votes {
namespace {

constexpr std::size_t reserved_bytes = std::size_t{128} << 10;
/// This is room for about 100,000 records. A brick seldom has more than a few hundred.
constexpr std::size_t file_bytes_max = std::size_t{32} << 20;
constexpr std::size_t page_bytes = 4096;
constexpr Nanos recreate_interval = std::chrono::seconds(30);

std::uint32_t checksum_of(std::string_view bytes) {
  return crc32c(std::as_bytes(std::span(bytes)), 0);
}

}  // namespace

Result<RecordLog::Entries> RecordLog::open(const std::string& path_prefix,
                                           const std::string& cache_epoch, std::uint64_t new_id) {
  header_ = {.id = new_id, .epoch_digest = std::hash<std::string>()(cache_epoch)};
  paths_ = {path_prefix + "0", path_prefix + "1"};
  Entries entries;
  bool has_header = false;
  for (std::size_t i = 0; i < files_.size(); ++i) {
    TRY(const std::vector<std::byte> content, open_file(i));
    Header found;
    std::memcpy(&found, content.data(), sizeof found);
    has_header |= found.generation != 0;
    if (found.epoch_digest != header_.epoch_digest || found.generation <= header_.generation)
      continue;
    header_ = found;
    entries = parse({reinterpret_cast<const char*>(content.data()) + sizeof found,
                     content.size() - sizeof found});
  }
  is_first_ = !has_header;
  return entries;
}

Result<std::vector<std::byte>> RecordLog::open_file(std::size_t number) {
  return offload_brief([&]() -> Result<std::vector<std::byte>> {
    const char* path = paths_.at(number).c_str();
    struct stat st{};
    const auto size = static_cast<std::size_t>(::stat(path, &st) == 0 ? st.st_size : 0);
    if (size > file_bytes_max)
      return fail(Errno::fbig, {},
                  fmt::format("{} has more than {} MiB, so it counts as damaged", path,
                              file_bytes_max >> 20));
    return files_.at(number).emplace().open(AT_FDCWD, path, std::max(size, reserved_bytes), true);
  });
}

/// The older file goes first, so that a crash cannot leave it in force.
Result<Void> RecordLog::remove_files() {
  TRY_VOID(offload_brief([&]() -> Result<Void> {
    for (const std::uint64_t generation : {header_.generation + 1, header_.generation}) {
      const std::string& path = paths_.at(generation % files_.size());
      if (::unlink(path.c_str()) != 0 && errno != ENOENT)
        return fail(last_errno(), {}, "cannot remove " + path + "; repair the file system");
      files_.at(generation % files_.size()).reset();
    }
    return Void{};
  }));
  reached("name records: the log is removed");
  state_ = State::absent;
  recreate_at_ = Lane::current().now() + recreate_interval;
  return Void{};
}

std::string RecordLog::frame(const Entries& entries, std::uint64_t generation) const {
  std::string bytes;
  bytes.reserve(page_bytes / 4);
  for (const std::string& entry : entries)
    encoding::Encoder{bytes}(entry, checksum_of(entry) + header_.id + generation);
  return bytes;
}

/// The log ends at an entry that is incomplete, or that is left from an earlier generation.
RecordLog::Entries RecordLog::parse(std::string_view bytes) const {
  Entries entries;
  for (encoding::Decoder decoder(bytes);;) {
    std::string entry;
    std::uint64_t checksum = 0;
    decoder(entry, checksum);
    if (!decoder.is_valid() || checksum != checksum_of(entry) + header_.id + header_.generation)
      return entries;
    entries.push_back(std::move(entry));
  }
}

Errno RecordLog::write(std::uint64_t generation, std::size_t offset, std::string_view bytes) const {
  const std::optional<RecordFile>& file = files_.at(generation % files_.size());
  return offload_brief(
      [&] { return file ? file->write(offset, std::as_bytes(std::span(bytes))) : Errno::badf; });
}

/// The header comes last, so a crash leaves the previous file in force. Each write ends with an
/// empty entry, which hides what an interrupted rewrite has left behind it.
Errno RecordLog::rewrite() {
  Header next = header_;
  ++next.generation;
  const std::string bytes = frame(snapshot_(), next.generation);
  Errno code = write(next.generation, sizeof next, bytes + '\0');
  if (code == Errno::ok)
    code = write(next.generation, 0, {reinterpret_cast<const char*>(&next), sizeof next});
  if (code != Errno::ok) return code;
  header_ = next;
  end_ = sizeof next + bytes.size();
  limit_ = std::max(reserved_bytes, 2 * end_);
  return Errno::ok;
}

Errno RecordLog::store(const Entries& added) {
  if (state_ == State::absent)
    for (std::size_t i = 0; i < files_.size(); ++i)
      if (const auto opened = open_file(i); !opened) return opened.error().code;
  std::string bytes = frame(added, header_.generation);
  const std::size_t offset = std::exchange(end_, end_ + bytes.size());
  if (state_ != State::complete || end_ >= limit_) return rewrite();
  // The kernel would read a page from the disk before it changed a part of it.
  const bool begins_page = end_ / page_bytes != offset / page_bytes;
  bytes.append(begins_page ? page_bytes - (end_ % page_bytes) : 1, '\0');
  return write(header_.generation, offset, bytes);
}

Result<Void> RecordLog::flush() {
  const std::lock_guard lock(writing_);
  const Entries added = std::exchange(unwritten_, {});
  if (state_ == State::complete && added.empty()) return Void{};
  if (state_ == State::absent && Lane::current().now() < recreate_at_) return Void{};
  if (state_ == State::incomplete) return remove_files();
  const Errno code = store(added);
  if (code != Errno::ok && state_ != State::absent)
    log_.warning("cannot write {}: {}; the brick keeps its records in memory until it can",
                 paths_.front(), describe(code));
  state_ = code == Errno::ok ? State::complete : State::incomplete;
  return code == Errno::ok ? Void{} : remove_files();
}

}  // namespace ashlar::name_votes
