// Splits a byte stream into RPC records, with bulk data in buffers of its own.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <utility>

#include "core/iobuf.h"
#include "core/result.h"
#include "rpc/transport/transport.h"

namespace ashlar {

/// Where a record's payload begins, or how many bytes are needed to find that out.
struct Split {
  std::size_t bytes = 0;  ///< If final, the bytes before the payload; else the bytes needed.
  bool is_final = true;

  static constexpr Split at(std::size_t bytes) { return {bytes, true}; }
  static constexpr Split after_seeing(std::size_t bytes) { return {bytes, false}; }
  static constexpr Split no_payload() { return {static_cast<std::size_t>(-1), true}; }
};

/// Tells a RecordReader which part of a record is bulk data.
class RecordSplitter {
 public:
  virtual ~RecordSplitter() = default;
  /// `head`: the first bytes of the record, at least as many as the last answer asked for. An
  /// answer that is not final asks for more bytes than it was shown.
  virtual Split split(std::span<const std::byte> head) = 0;
  /// Called before memory is allocated for a record that does not fit into the reader's buffer. An
  /// error ends the stream. May suspend.
  virtual Result<Void> admit_large(std::size_t /*bytes*/) { return Void{}; }
};

/// Takes a stream apart into records. Memory is bounded by what has really
/// arrived: long payloads are allocated piece by piece.
/// cost  one system call gets many small records, or a payload with the head of the next record;
///       payload bytes go straight into their page-aligned buffer but for those (at most
///       buffer_bytes) that came along with the head; buffers come from pools; a large
///       payload is received and checked in the thread pool (docs/internals/many-cores.md)
class RecordReader {
 public:
  static constexpr std::size_t buffer_bytes = 16 * 1024;
  static constexpr std::size_t record_bytes_max = (1u << 30) - 1;
  static constexpr std::size_t payload_piece_bytes = 4 << 20;
  /// Of the part before the payload.
  static constexpr std::size_t body_bytes_max = 64 << 20;

  struct Record {
    IoBuf body;
    Payload payload;
  };

  /// `on_progress` is called when more of an incomplete record has arrived. It must not suspend.
  explicit RecordReader(
      Transport& transport, std::function<void()> on_progress = [] {})
      : transport_(transport), on_progress_(std::move(on_progress)) {}

  /// The longest record that is accepted from now on.
  void set_limit(std::size_t bytes) { limit_ = bytes; }
  /// Accepts records with checksums (record_checksum.h) from now on. After the first one, every
  /// record must have them.
  void accept_checksums() { accepts_checksums_ = true; }
  bool has_seen_checksums() const { return has_seen_checksums_; }

  /// The next record. Suspends.
  /// errors  notconn: the peer closed the stream between two records · connreset: within one ·
  ///         badmsg: a record that breaks the format or the limit or has a wrong checksum, after
  ///         which the stream is of no use · those of Transport::receive
  Result<Record> next(RecordSplitter& splitter);

 private:
  std::size_t available() const { return end_ - begin_; }
  std::span<const std::byte> head(std::size_t limit) const;
  /// `is_within`: a record has begun, so the end of the stream is an error.
  Result<Void> need(std::size_t count, bool is_within);
  void make_room(std::size_t count);
  Result<std::size_t> find_payload(RecordSplitter& splitter, std::size_t record_bytes);
  Result<IoBuf> take(std::size_t count);
  Result<Void> read_into(std::span<std::byte> target, bool is_payload);
  std::array<iovec, 2> pieces_for(std::span<std::byte> target) const;
  std::size_t received(std::size_t count, std::span<std::byte> target);
  Result<std::size_t> transfer(TransferIo& io, std::span<std::byte> target);
  void add_to_checksum(std::span<const std::byte> bytes);
  Result<Payload> read_payload(std::size_t count);
  Result<Record> next_with_checksums(RecordSplitter& splitter);
  Result<Record> read_record(RecordSplitter& splitter, std::size_t bytes, bool is_lent);
  Result<Record> next_of_fragments(RecordSplitter& splitter, std::size_t first_bytes);

  Transport& transport_;
  std::function<void()> on_progress_;
  std::size_t limit_ = record_bytes_max;
  bool accepts_checksums_ = false, has_seen_checksums_ = false;
  std::uint32_t crc_ = 0;  ///< Of what has been read of the current record, if it has a checksum.
  IoBuf buffer_;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
};

}  // namespace ashlar
