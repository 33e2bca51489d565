// Shared-memory rings. Over a local link (rpc/shm/link.h) small messages go through shared memory,
// and need no system call while the receiver is awake.
//
//   1  The client creates two rings and two eventfds (the bells), and sends its pid and their
//      descriptors (msg::local_rings).
//   2  The server fetches them. After its reply both sides send through the rings.
//   3  A ring holds parts. Data that is too large goes over the link's socket, and a part gives its
//      length, so that all bytes arrive in order.
//   4  The receiver polls its ring after each turn of its lane. Before the lane sleeps it sets a
//      flag in the ring, and the sender of the next part then rings the bell.
//
// The socket still signals the end of the connection.
#pragma once

#include <event2/event.h>

#include <array>
#include <atomic>
#include <memory>
#include <span>

#include "core/runtime/real_lane.h"
#include "core/storage/files.h"
#include "rpc/codec/messages.h"
#include "rpc/shm/memory.h"

namespace ashlar {

/// One direction, in shared memory. A part begins with a word that holds its length and whether its
/// data goes over the socket. Inline data follows, padded to whole words.
struct ShmRing {
  static constexpr std::size_t data_bytes = 128 * 1024;
  static constexpr std::size_t cache_line = 64;
  alignas(cache_line) std::atomic<std::uint64_t> written;    ///< Total bytes written by the sender.
  alignas(cache_line) std::atomic<std::uint64_t> read;       ///< Total bytes read.
  alignas(cache_line) std::atomic<std::uint32_t> is_asleep;  ///< The receiver waits for its bell.
  alignas(cache_line) std::array<std::byte, data_bytes> data;
};
static_assert(std::atomic<std::uint64_t>::is_always_lock_free);

class RingWriter {
 public:
  /// Longer parts go over the socket, which copies them as fast and has a larger buffer.
  static constexpr std::size_t part_bytes_max = 32 * 1024;

  explicit RingWriter(ShmRing& ring) : ring_(ring) {}
  /// Returns false if the bytes do not fit now.
  bool write(std::span<const iovec> pieces, std::size_t bytes);
  /// Announces bytes that go over the socket. Returns false if the ring is full.
  bool announce(std::size_t bytes);
  /// Whether the reader must be woken for what was written. True only once for each sleep.
  bool has_to_ring();

 private:
  std::size_t room() const;
  void put(const void* from, std::size_t bytes);

  ShmRing& ring_;
  std::uint64_t written_ = 0;
};

class RingReader {
 public:
  explicit RingReader(ShmRing& ring) : ring_(ring) {}
  /// Goes to the next part, when this one is read. errors  badmsg: the peer breaks the format
  Result<Void> advance();
  std::size_t bytes_left() const { return left_; }
  bool is_on_socket() const { return is_on_socket_; }
  /// Of this part.
  std::size_t read(std::span<const iovec> into);
  /// Of a part on the socket.
  void skip(std::size_t bytes) { left_ -= bytes; }

  bool has_more() const { return ring_.written.load(std::memory_order_acquire) != read_; }
  /// After setting the flag, the reader must check the ring once more before it sleeps.
  void set_asleep(bool is_asleep);

 private:
  void get(void* to, std::size_t bytes);
  void release();

  ShmRing& ring_;
  std::uint64_t read_ = 0;
  std::size_t left_ = 0;
  bool is_on_socket_ = false;
};

/// Both rings, for one side of a link, with what goes over its socket. On one lane.
class ShmRings final : private PolledSource {
 public:
  /// errors  those of memfd_create(2) and eventfd(2)
  static Result<std::unique_ptr<ShmRings>> make(RealLane& lane);
  /// The other side.
  /// errors  badf: not the offered descriptors · those of pidfd_getfd(2) and mmap(2)
  static Result<std::unique_ptr<ShmRings>> fetch(RealLane& lane, const msg::ShmRings& offer);
  ~ShmRings() override;
  ShmRings(const ShmRings&) = delete;
  ShmRings& operator=(const ShmRings&) = delete;

  msg::ShmRings offer() const;
  /// Before anything else; both outlive this.
  void begin(const Descriptor& link, FdWatch& watch);

  // As those of Transport.
  Result<std::size_t> receive(std::span<const iovec> into);
  Result<std::size_t> try_send(std::span<const iovec> pieces);
  Wake wait_sendable();

 private:
  struct Shared;
  enum class Side : std::uint8_t { client, server };
  ShmRings(RealLane& lane, Side side, Descriptor file, MappedMemory memory,
           Descriptor bell_of_client, Descriptor bell_of_server);
  Shared& shared() const;
  bool poll_once() override;
  void prepare_to_sleep() override { in_.set_asleep(true); }
  void stay_awake();
  bool has_ended() const;
  void ring() const;

  RealLane& lane_;
  const Side side_;
  Descriptor file_;
  MappedMemory memory_;
  Descriptor bell_of_client_, bell_of_server_;
  RingReader in_;
  RingWriter out_;
  event* bell_;
  const Descriptor* link_ = nullptr;
  FdWatch* watch_ = nullptr;
  bool is_receiving_ = false;    ///< A fiber waits for the next part.
  bool is_over_ = false;         ///< The peer sends nothing beyond what is in the ring.
  bool has_read_socket_ = true;  ///< Since the last check for the end of the stream.
  bool is_full_ = false;         ///< The outgoing ring is full.
  std::size_t on_socket_ = 0;    ///< Bytes that were announced, and have yet to go over it.
};

}  // namespace ashlar
