// Splits a byte stream into RPC records.
#include "rpc/codec/record.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <vector>

#include "core/runtime/network_transfers.h"
#include "protocol/crc32c.h"
#include "rpc/codec/onc.h"
#include "rpc/codec/record_checksum.h"
#include "rpc/shm/memory.h"
#include "rpc/transport/transfer_io.h"

namespace ashlar {
namespace {

/// A record is rejected if more bytes than this are needed to find its payload.
constexpr std::size_t look_bytes_max = RecordReader::buffer_bytes / 2;

std::unexpected<Error> bad_record(std::string detail) {
  return fail(Errno::badmsg, "rpc", std::move(detail));
}

std::unexpected<Error> damaged_record() {
  return bad_record(
      "a message has a wrong checksum: check the network equipment and the memory of both hosts");
}

std::unexpected<Error> long_record(std::size_t bytes, std::size_t limit) {
  return bad_record(fmt::format("a record of {} bytes, {} are allowed", bytes, limit));
}

struct Mark {
  std::size_t bytes;
  bool is_last;
  bool is_lent = false;
};

Mark read_mark(const std::byte* at) {
  XdrReader in({at, onc::mark_bytes});
  const std::uint32_t word = in.u32();
  return {.bytes = word & ~onc::last_fragment, .is_last = (word & onc::last_fragment) != 0};
}

/// If the peer lends payloads, the record mark has one more flag.
Mark read_mark_of_lender(const std::byte* at) {
  Mark mark = read_mark(at);
  mark.is_lent = mark.is_last && (mark.bytes & onc::lent_payload) != 0;
  if (mark.is_lent) mark.bytes &= ~std::size_t{onc::lent_payload};
  return mark;
}

}  // namespace

std::span<const std::byte> RecordReader::head(std::size_t limit) const {
  return {buffer_.data() + begin_, std::min(available(), limit)};
}

/// Makes room for `count` bytes from begin_ on, and for a receive of worthwhile size. Slices that
/// were handed out keep the old block alive.
void RecordReader::make_room(std::size_t count) {
  const std::size_t capacity = buffer_.size();
  if (begin_ + count <= capacity && capacity - end_ >= capacity / 4 && capacity > 0) return;
  IoBuf fresh = IoBuf::allocate(std::max(buffer_bytes, count));
  if (available() > 0) std::memcpy(fresh.data(), buffer_.data() + begin_, available());
  end_ -= begin_;
  begin_ = 0;
  buffer_ = std::move(fresh);
}

Result<Void> RecordReader::need(std::size_t count, bool is_within) {
  if (available() >= count) return Void{};
  make_room(count);
  while (available() < count) {
    const iovec room{buffer_.data() + end_, buffer_.size() - end_};
    TRY(const std::size_t got, transport_.receive({&room, 1}));
    if (got == 0) {
      if (is_within || available() > 0)
        return fail(Errno::connreset, "rpc",
                    "the peer closed the connection in the middle of a record");
      return fail(Errno::notconn, "rpc", "the peer closed the connection");
    }
    end_ += got;
    if (is_within) on_progress_();
  }
  return Void{};
}

/// Returns the number of bytes before the payload. The record mark has been consumed.
Result<std::size_t> RecordReader::find_payload(RecordSplitter& splitter, std::size_t record_bytes) {
  for (;;) {
    const std::span<const std::byte> seen = head(record_bytes);
    const Split split = splitter.split(seen);
    if (split.is_final) return std::min(split.bytes, record_bytes);
    if (split.bytes > record_bytes) return record_bytes;  // too short; its decoder will say so
    if (split.bytes > look_bytes_max || split.bytes <= seen.size())
      return bad_record("a record whose payload cannot be found");
    TRY_VOID(need(split.bytes, true));
  }
}

Result<IoBuf> RecordReader::take(std::size_t count) {
  if (count <= buffer_bytes) {
    TRY_VOID(need(count, true));
    IoBuf part = buffer_.slice(begin_, count);
    begin_ += count;
    return part;
  }
  IoBuf whole = IoBuf::allocate(count);
  TRY_VOID(read_into(whole.bytes(), false));
  return whole;
}

void RecordReader::add_to_checksum(std::span<const std::byte> bytes) {
  if (has_seen_checksums_) crc_ = crc32c(bytes, crc_);
}

/// What follows `target` in the stream goes into the buffer, which saves a system call.
std::array<iovec, 2> RecordReader::pieces_for(std::span<std::byte> target) const {
  return {{{target.data(), target.size()}, {buffer_.data() + end_, buffer_.size() - end_}}};
}

/// `count` bytes were received into pieces_for(target). Returns how many are in `target`.
std::size_t RecordReader::received(std::size_t count, std::span<std::byte> target) {
  const std::size_t mine = std::min(count, target.size());
  end_ += count - mine;
  return mine;
}

/// Fills `target` in the pool with what has arrived, and returns how much that was. Suspends.
Result<std::size_t> RecordReader::transfer(TransferIo& io, std::span<std::byte> target) {
  Result<std::size_t> last = 0;
  std::size_t filled = 0;
  network_transfers::note();
  io.transfer([&] {
    do {
      const std::span<std::byte> rest = target.subspan(filled);
      last = io.receive_now(pieces_for(rest));
      const std::size_t mine = received(last.value_or(0), rest);
      add_to_checksum(rest.first(mine));
      filled += mine;
    } while (last.value_or(0) > 0 && filled < target.size());
  });
  TRY_VOID(last);
  return filled;
}

// A transfer starts only when enough has arrived to repay it. A payload that trickles in is
// received on the lane, which then has time to spare.
Result<Void> RecordReader::read_into(std::span<std::byte> target, bool is_payload) {
  const auto advance = [&](std::size_t count) {
    if (is_payload) add_to_checksum(target.first(count));
    target = target.subspan(count);
  };
  const std::size_t early = std::min(available(), target.size());
  if (early > 0) std::memcpy(target.data(), buffer_.data() + begin_, early);
  begin_ += early;
  advance(early);
  while (!target.empty()) {
    make_room(1);
    const bool is_large = is_payload && target.size() > transfer_bytes_min;
    TransferIo* const io = is_large ? transport_.transfer_io() : nullptr;
    if (io && io->receivable_bytes() >= transfer_bytes_min) {
      TRY(const std::size_t filled, transfer(*io, target));
      target = target.subspan(filled);
      if (filled > 0) {
        on_progress_();
        continue;
      }
    }
    // If much arrives during this wait, most of it is left to the next transfer.
    const auto pieces = pieces_for(io ? target.first(transfer_bytes_min) : target);
    TRY(const std::size_t got, transport_.receive(std::span(pieces).first(io ? 1 : 2)));
    if (got == 0)
      return fail(Errno::connreset, "rpc",
                  "the peer closed the connection in the middle of a record");
    advance(received(got, target));
    on_progress_();
  }
  return Void{};
}

Result<Payload> RecordReader::read_payload(std::size_t count) {
  Payload payload;
  while (count > 0) {
    IoBuf piece = IoBuf::allocate(std::min(count, payload_piece_bytes));
    TRY_VOID(read_into(piece.bytes(), true));
    count -= piece.size();
    payload.append(std::move(piece));
  }
  return payload;
}

Result<RecordReader::Record> RecordReader::next(RecordSplitter& splitter) {
  TRY_VOID(need(onc::mark_bytes, false));
  const ShmBorrower* borrower = transport_.borrower();
  const std::byte* at = buffer_.data() + begin_;
  const Mark mark = borrower ? read_mark_of_lender(at) : read_mark(at);
  if (has_seen_checksums_ || (accepts_checksums_ && (mark.bytes & record_checksum::flag) != 0))
    return next_with_checksums(splitter);
  begin_ += onc::mark_bytes;
  if (mark.bytes > limit_) return long_record(mark.bytes, limit_);
  if (!mark.is_last) return next_of_fragments(splitter, mark.bytes);
  return read_record(splitter, mark.bytes, mark.is_lent);
}

Result<RecordReader::Record> RecordReader::next_with_checksums(RecordSplitter& splitter) {
  constexpr std::size_t header_bytes = onc::mark_bytes + record_checksum::extra_bytes;
  has_seen_checksums_ = true;
  TRY_VOID(need(header_bytes, true));
  XdrReader in(head(header_bytes));
  const std::size_t bytes = in.u32() & ~(onc::last_fragment | record_checksum::flag);
  if (in.u32() != record_checksum::of(head(onc::mark_bytes))) return damaged_record();
  const std::uint32_t expected = in.u32();
  begin_ += header_bytes;
  if (bytes > limit_) return long_record(bytes, limit_);
  crc_ = ~0u;
  TRY(Record record, read_record(splitter, bytes, false));
  if (~crc_ != expected) return damaged_record();
  return record;
}

/// The record mark has been consumed.
Result<RecordReader::Record> RecordReader::read_record(RecordSplitter& splitter, std::size_t bytes,
                                                       bool is_lent) {
  if (bytes > buffer_bytes) TRY_VOID(splitter.admit_large(bytes));
  TRY(const std::size_t body_bytes, find_payload(splitter, bytes));
  if (body_bytes > body_bytes_max)
    return bad_record(fmt::format("a message of {} bytes without its payload", body_bytes));
  Record record;
  TRY(record.body, take(body_bytes));
  add_to_checksum(record.body.bytes());
  if (is_lent) {
    TRY(const IoBuf places, take(bytes - body_bytes));
    TRY(record.payload, transport_.borrower()->borrow(places.bytes()));
  } else {
    TRY(record.payload, read_payload(bytes - body_bytes));
  }
  return record;
}

/// Reads a record of several fragments by copying them. They are legal, but no known peer sends
/// them.
Result<RecordReader::Record> RecordReader::next_of_fragments(RecordSplitter& splitter,
                                                             std::size_t first_bytes) {
  TRY_VOID(splitter.admit_large(limit_));  // the length is not known in advance
  std::vector<std::byte> whole;
  Mark mark{.bytes = first_bytes, .is_last = false};
  for (;;) {
    if (mark.bytes > limit_ - std::min(limit_, whole.size()))
      return bad_record(fmt::format("a record of more than {} bytes", limit_));
    while (mark.bytes > 0) {
      const std::size_t count = std::min(mark.bytes, buffer_bytes);
      TRY(const IoBuf part, take(count));
      whole.insert(whole.end(), part.bytes().begin(), part.bytes().end());
      mark.bytes -= count;
    }
    if (mark.is_last) break;
    TRY_VOID(need(onc::mark_bytes, true));
    mark = read_mark(buffer_.data() + begin_);
    begin_ += onc::mark_bytes;
    // A fragment without bytes that is not the last would let a peer keep us busy for nothing.
    if (mark.bytes == 0 && !mark.is_last) return bad_record("an empty fragment");
  }
  Split split = splitter.split(whole);
  const std::size_t body_bytes =
      split.is_final ? std::min(split.bytes, whole.size()) : whole.size();
  Record record;
  record.body = IoBuf::copy_of(std::span(whole).first(body_bytes));
  record.payload.append(IoBuf::copy_of(std::span(whole).subspan(body_bytes)));
  return record;
}

}  // namespace ashlar
