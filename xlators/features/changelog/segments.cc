// Writes, finds, reads and removes the blocks of the change journal. The format is described in
// docs/internals/change-journal.md.
#include "xlators/features/changelog/segments.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstddef>
#include <cstring>
#include <set>
#include <span>
#include <string_view>

#include "core/storage/files.h"
#include "protocol/crc32c.h"

namespace ashlar::journal {
namespace {

constexpr std::uint64_t segment_magic = 0x314a4c485341;  // "ASHLJ1"
constexpr std::size_t block_bytes_max = 4 << 20, reply_bytes = 512 << 10;

struct BlockHeader {
  std::uint32_t crc = 0, size = 0;
  std::int64_t time_s = 0, checkpoint_s = 0;
};
/// The content of a segment's first block.
struct SegmentHeader {
  std::uint64_t magic = segment_magic, journal = 0, id = 0, follows_gap = 0;
};
constexpr std::uint64_t first_offset = sizeof(BlockHeader) + sizeof(SegmentHeader);

std::uint32_t crc_of(BlockHeader header, std::string_view content) {
  header.crc = 0;
  return crc32c(std::as_bytes(std::span(content)),
                crc32c(std::as_bytes(std::span(&header, 1)), ~0u));
}

void append_block(std::string& out, const Block& block) {
  BlockHeader header{.size = static_cast<std::uint32_t>(block.records.size()),
                     .time_s = block.time_s,
                     .checkpoint_s = block.checkpoint_s};
  header.crc = crc_of(header, block.records);
  out.append(reinterpret_cast<const char*>(&header), sizeof header).append(block.records);
}

/// Each use opens a segment by its path, so that the brick notices when it has been deleted.
class File {
 public:
  File(std::string path, int flags)
      : path_(std::move(path)),
        fd_(::open(path_.c_str(), flags | O_CLOEXEC | O_NOFOLLOW, 0600)),
        open_error_(fd_ ? Errno::ok : last_errno()) {}

  /// Returns the block at `offset` and advances that, unless the block is unreadable or damaged.
  std::optional<Block> read_block(std::uint64_t& offset) const {
    BlockHeader header;
    if (!read(&header, sizeof header, offset) || header.size > block_bytes_max) return {};
    Block block{.time_s = header.time_s,
                .checkpoint_s = header.checkpoint_s,
                .records = std::string(header.size, '\0')};
    if (!read(block.records.data(), header.size, offset + sizeof header) ||
        crc_of(header, block.records) != header.crc)
      return {};
    offset += sizeof header + header.size;
    return block;
  }

  /// Writes and syncs `bytes` as the end of the file.
  Result<Void> write_end(std::string_view bytes, std::uint64_t offset) const {
    if (!fd_) return fail(open_error_, {}, "cannot open " + path_);
    errno = ENOSPC;  // the cause of a short write
    if (::pwrite(fd_.get(), bytes.data(), bytes.size(), static_cast<off_t>(offset)) ==
            std::ssize(bytes) &&
        ::fdatasync(fd_.get()) == 0)
      return Void{};
    const Errno code = last_errno();
    cut(offset);
    return fail(code, {}, "cannot write " + path_);
  }

  /// If this fails, readers take the torn block for a gap.
  void cut(std::uint64_t size) const {
    [[maybe_unused]] const int outcome = ::ftruncate(fd_.get(), static_cast<off_t>(size));
  }

  Result<Void> sync() const {
    if (fd_ && ::fsync(fd_.get()) == 0) return Void{};
    const Errno code = fd_ ? last_errno() : open_error_;
    return fail(code, {}, "cannot sync " + path_);
  }

  std::optional<std::uint64_t> size() const {
    struct stat st{};
    if (::fstat(fd_.get(), &st) != 0) return {};
    return st.st_size;
  }

 private:
  bool read(void* into, std::size_t size, std::uint64_t offset) const {
    return ::pread(fd_.get(), into, size, static_cast<off_t>(offset)) == static_cast<ssize_t>(size);
  }

  const std::string path_;
  const Descriptor fd_;
  const Errno open_error_;
};

ReadReply gap_reply(const Cursor& from, Cursor to, Cursor after_scan) {
  to.reported_segment = std::max(to.reported_segment, from.reported_segment);
  after_scan.reported_segment = std::max(after_scan.reported_segment, to.reported_segment);
  return {.cursor = to,
          .gap = ReadReply::Gap{.since_s = std::max<std::int64_t>(from.time_s, 1),
                                .until_s = to.time_s,
                                .rewound = after_scan}};
}

}  // namespace

std::string Segments::path_of(std::uint64_t number) const {
  return directory_ + '/' + std::to_string(number);
}

bool Segments::last_has_records() const { return list_.back().bytes > first_offset; }

std::uint64_t Segments::bytes() const {
  std::uint64_t sum = 0;
  for (const Segment& segment : list_) sum += segment.bytes;
  return sum;
}

// --- Writing ------------------------------------------------------------------------------------

/// Removes a file that is no segment of this journal, such as one that a crash has left empty.
std::optional<Segment> Segments::load_header(std::uint64_t number) {
  const File file(path_of(number), O_RDONLY);
  const std::optional<std::uint64_t> size = file.size();
  if (!size) return {};
  std::uint64_t offset = 0;
  const Block block = file.read_block(offset).value_or(Block{});
  SegmentHeader header{.magic = 0};
  if (offset == first_offset) std::memcpy(&header, block.records.data(), sizeof header);
  if (header.magic != segment_magic || (journal_ != 0 && header.journal != journal_)) {
    ::unlink(path_of(number).c_str());  // if it stays, the next start tries again
    return {};
  }
  journal_ = header.journal;
  return Segment{.number = number,
                 .id = header.id,
                 .bytes = *size,
                 .start_s = block.time_s,
                 .checkpoint_s = block.checkpoint_s,
                 .follows_gap = header.follows_gap != 0};
}

Result<std::optional<std::int64_t>> Segments::load() {
  std::set<std::uint64_t> numbers;
  TRY(const std::vector<std::string> names, list_directory(directory_));
  for (const std::string& name : names) {
    std::uint64_t number = 0;
    std::from_chars(name.data(), name.data() + name.size(), number);
    if (number != 0 && name == std::to_string(number)) numbers.insert(number);
  }
  for (const std::uint64_t number : numbers)
    if (const std::optional<Segment> segment = load_header(number)) list_.push_back(*segment);
  if (list_.empty()) return std::nullopt;

  Segment& last = list_.back();
  const File file(path_of(last.number), O_RDWR);
  std::int64_t checkpoint_s = last.checkpoint_s;
  std::uint64_t end = first_offset;
  while (const std::optional<Block> block = file.read_block(end))
    checkpoint_s = block->checkpoint_s;
  if (end < last.bytes) file.cut(end);
  last.bytes = end;
  return checkpoint_s;
}

Result<Void> Segments::begin(Segment segment) {
  if (::mkdir(directory_.c_str(), 0700) == 0) {
    TRY_VOID(File(directory_ + "/..", O_RDONLY).sync());
  } else if (const Errno code = last_errno(); code != Errno::exist) {
    return fail(code, {}, "cannot create " + directory_);
  }
  if (list_.empty()) journal_ = segment.id;
  segment.number = list_.empty() ? 1 : list_.back().number + 1;
  segment.bytes = first_offset;
  const SegmentHeader header{
      .journal = journal_, .id = segment.id, .follows_gap = segment.follows_gap};
  std::string bytes;
  append_block(bytes, {.time_s = segment.start_s,
                       .checkpoint_s = segment.checkpoint_s,
                       .records = {reinterpret_cast<const char*>(&header), sizeof header}});
  TRY_VOID(File(path_of(segment.number), O_WRONLY | O_CREAT | O_TRUNC).write_end(bytes, 0));
  TRY_VOID(File(directory_, O_RDONLY).sync());
  list_.push_back(segment);
  return Void{};
}

Result<Void> Segments::append(const std::deque<Block>& blocks) {
  std::string bytes;
  for (const Block& block : blocks) append_block(bytes, block);
  Segment& last = list_.back();
  TRY_VOID(File(path_of(last.number), O_WRONLY).write_end(bytes, last.bytes));
  last.bytes += bytes.size();
  return Void{};
}

Result<Void> Segments::expire(std::int64_t oldest_s, std::uint64_t bytes_max) {
  while (list_.size() > 1 && (list_[1].start_s < oldest_s || bytes() > bytes_max)) {
    const std::string path = path_of(list_.front().number);
    if (::unlink(path.c_str()) != 0)
      if (const Errno code = last_errno(); code != Errno::noent)
        return fail(code, {}, "cannot remove " + path);
    list_.pop_front();
  }
  return Void{};
}

// --- Reading ------------------------------------------------------------------------------------

const Segment* Segments::first_from(std::uint64_t number) const {
  const auto found = std::ranges::lower_bound(list_, number, {}, &Segment::number);
  return found == list_.end() ? nullptr : &*found;
}

/// Whether the cursor is from another journal, or from a future that the brick has lost because it
/// was restored together with its journal.
bool Segments::is_foreign(const Cursor& cursor) const {
  const Segment* segment = first_from(cursor.segment);
  return cursor.journal != journal_ || segment == nullptr ||
         (segment->number == cursor.segment && cursor.offset > 0 &&
          (segment->id != cursor.segment_id || cursor.offset > segment->bytes));
}

Cursor Segments::cursor_at(const Segment& segment, std::uint64_t offset,
                           std::int64_t time_s) const {
  return {.time_s = time_s,
          .journal = journal_,
          .segment = segment.number,
          .segment_id = segment.id,
          .offset = offset,
          .reported_segment = segment.number};
}

/// Returns a cursor before the records of all changes from `time_s` on. It may be in a segment that
/// has expired.
Cursor Segments::seek(std::int64_t time_s) const {
  const auto later = std::ranges::find_if(
      list_, [&](const Segment& segment) { return segment.start_s >= time_s; });
  if (later == list_.begin()) return {.time_s = time_s, .journal = journal_, .segment = 1};
  const Segment& segment = *std::prev(later);
  const File file(path_of(segment.number), O_RDONLY);
  std::uint64_t offset = first_offset;
  for (std::uint64_t next = offset; offset < segment.bytes; offset = next) {
    const std::optional<Block> block = file.read_block(next);
    if (!block || block->time_s >= time_s) break;
  }
  return cursor_at(segment, offset, time_s);
}

/// A scan cannot find a change that a power loss has undone, because the object has its old ctime
/// again. The reader therefore repeats the records since the checkpoint.
ReadReply Segments::gap_before(const Segment& segment, const Cursor& cursor) const {
  Cursor rewound = seek(std::min(segment.checkpoint_s, segment.start_s));
  rewound.segment = std::max(rewound.segment, list_.front().number);
  return gap_reply(cursor, cursor_at(segment, first_offset, segment.start_s), rewound);
}

ReadReply Segments::damage_in(const Segment& segment, const Cursor& cursor,
                              std::int64_t now_s) const {
  const Segment* next = first_from(segment.number + 1);
  const Cursor behind = cursor_at(segment, segment.bytes, next ? next->start_s : now_s);
  return gap_reply(cursor, behind, behind);
}

ReadReply Segments::read(const ReadRequest& request, std::int64_t now_s) const {
  const Cursor end = cursor_at(list_.back(), list_.back().bytes, now_s);
  const Cursor& asked = request.cursor;
  if (asked.journal == 0 && asked.time_s == Cursor::latest_s)
    return {.cursor = end, .at_end = true};
  if (asked.journal == 0 ? asked.time_s <= 0 : is_foreign(asked))
    return {.cursor = end, .gap = ReadReply::Gap{.until_s = now_s, .rewound = end}};

  ReadReply reply{.cursor = asked.journal == 0 ? seek(asked.time_s) : asked};
  Cursor& at = reply.cursor;
  // The reader gets the records before a gap first, and the gap with its next request.
  const auto before = [&](const ReadReply& gap) { return reply.records.empty() ? gap : reply; };
  while (at.time_s <= request.until_s) {
    const Segment& segment = *first_from(at.segment);
    if (segment.number != at.segment) {
      // The scan covers the remaining records too, and the oldest could expire while it runs.
      const Cursor oldest = cursor_at(segment, first_offset, segment.start_s);
      return before(gap_reply(at, oldest, at.segment < list_.front().number ? end : oldest));
    }
    if (at.offset == 0) {
      if (segment.follows_gap && segment.number > at.reported_segment)
        return before(gap_before(segment, at));
      at.segment_id = segment.id;
      at.offset = first_offset;
    }
    const File file(path_of(segment.number), O_RDONLY);
    while (at.offset < segment.bytes && at.time_s <= request.until_s) {
      if (reply.records.size() >= reply_bytes) return reply;
      std::uint64_t next = at.offset;
      const std::optional<Block> block = file.read_block(next);
      if (!block) return before(damage_in(segment, at, now_s));
      if (block->time_s - Block::span_s <= request.until_s) reply.records += block->records;
      at.offset = next;
      at.time_s = block->time_s;
    }
    if (at.offset < segment.bytes) break;
    if (&segment == &list_.back()) {
      at.time_s = now_s;
      break;
    }
    ++at.segment;
    at.offset = 0;
  }
  reply.at_end = true;
  return reply;
}

}  // namespace ashlar::journal
