#pragma once

#include <event2/event.h>

#include <array>
#include <atomic>
#include <memory>
#include <span>

#include "core/real_lane.h"
#include "rpc/codec/messages.h"
#include "rpc/shm/memory.h"
#include "rpc/transport/socket.h"

// Over a near link (rpc/shm/link.h), small messages go through shared memory: as long as who receives them is awake, no
// system call is needed.
//
//   1  who has connected makes two rings and two bells, and names its process and their descriptors there (msg::local_rings)
//   2  the other one fetches them. After its answer both send through the rings
//   3  a ring has parts. What is too large for it goes over the link's socket, and a part says how much. So all comes in
//      the order in which it was sent
//   4  who receives looks into its ring after each turn of its lane. Before the lane sleeps it says so in the ring, and the
//      next part comes with a stroke of its bell
//
// The socket tells of the other one's end, as ever.
namespace ashlar {

/// One direction, in shared memory. A part is a word, its length and whether it goes over the socket, and what was sent,
/// filled up to full words.
struct ShmRing {
  static constexpr std::size_t data_bytes = 128 * 1024;
  static constexpr std::size_t cache_line = 64;
  alignas(cache_line)
      std::atomic<std::uint64_t> written;  ///< Bytes, since the beginning; by who sends.
  alignas(cache_line) std::atomic<std::uint64_t> read;       ///< The same of who receives.
  alignas(cache_line) std::atomic<std::uint32_t> is_asleep;  ///< Who receives waits for its bell.
  alignas(cache_line) std::array<std::byte, data_bytes> data;
};
static_assert(std::atomic<std::uint64_t>::is_always_lock_free);

class RingWriter {
 public:
  /// Longer parts go over the socket: there the system copies as fast, and takes more of them.
  static constexpr std::size_t part_bytes_max = 32 * 1024;

  explicit RingWriter(ShmRing& ring) : ring_(ring) {}
  /// False: they do not fit, at least not now.
  bool write(std::span<const iovec> pieces, std::size_t bytes);
  /// Tells of so many bytes that go over the socket. False: there is no room for it now.
  bool announce(std::size_t bytes);
  /// Whether the other one has to be woken for what was written. Says so once.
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
  /// Goes to the next part, when this one is read. errors  badmsg: the other one breaks the format
  Result<Void> advance();
  std::size_t bytes_left() const { return left_; }
  bool is_on_socket() const { return is_on_socket_; }
  /// Of this part.
  std::size_t read(std::span<const iovec> into);
  /// Of a part on the socket.
  void skip(std::size_t bytes) { left_ -= bytes; }

  bool has_more() const { return ring_.written.load(std::memory_order_acquire) != read_; }
  /// Whoever says that it sleeps looks once more before it does.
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
class ShmRings final : private Lookout {
 public:
  /// errors  what memfd_create(2) and eventfd(2) give
  static Result<std::unique_ptr<ShmRings>> make(RealLane& lane);
  /// The other side. errors  badf: the descriptors lead elsewhere · what pidfd_getfd(2) and mmap(2) give
  static Result<std::unique_ptr<ShmRings>> fetch(RealLane& lane, const msg::ShmRings& offer);
  ~ShmRings() override;
  ShmRings(const ShmRings&) = delete;
  ShmRings& operator=(const ShmRings&) = delete;

  msg::ShmRings offer() const;
  /// Before anything else; both outlive this.
  void begin(const Socket& link, FdWatch& watch);

  // As those of Transport.
  Result<std::size_t> receive(std::span<const iovec> into);
  Result<std::size_t> try_send(std::span<const iovec> pieces);
  Wake wait_sendable();

 private:
  struct Shared;
  enum class Side : std::uint8_t { client, server };
  ShmRings(RealLane& lane, Side side, Socket file, MappedMemory memory, Socket bell_of_client,
           Socket bell_of_server);
  Shared& shared() const;
  bool look() override;
  void rest() override { in_.set_asleep(true); }
  void stay_awake();
  bool has_ended() const;
  void ring() const;

  RealLane& lane_;
  const Side side_;
  Socket file_;
  MappedMemory memory_;
  Socket bell_of_client_, bell_of_server_;
  RingReader in_;
  RingWriter out_;
  event* bell_;
  const Socket* link_ = nullptr;
  FdWatch* watch_ = nullptr;
  bool is_receiving_ = false;    ///< Somebody waits for the next part.
  bool is_over_ = false;         ///< The other one will send no more than is in the ring.
  bool has_read_socket_ = true;  ///< Since the last check for the end of the stream.
  bool is_full_ = false;         ///< The ring out takes no more.
  std::size_t on_socket_ = 0;    ///< Bytes that were announced, and have yet to go over it.
};

}  // namespace ashlar
