#pragma once

#include <array>
#include <atomic>
#include <memory>
#include <span>
#include <vector>

#include "core/iobuf.h"
#include "core/result.h"
#include "rpc/codec/messages.h"
#include "rpc/transport/socket.h"

// Over a near link (rpc/shm/link.h), a client does not send large payloads: the brick reads them where they lie. That
// saves two copies of three.
//
//   1  the client's buffers lie in shared memory (core/io_slabs.h). It names its process and the descriptors of that
//      memory and of a ledger (msg::local_memory); the brick fetches and maps both
//   2  in place of a payload, a message has the places of its pieces, and its mark says so (onc::lent_payload)
//   3  the ledger says which pieces are lent. The brick strikes them out when it needs them no more; until then the client
//      leaves them as they are, whatever becomes of the call or of the connection
namespace ashlar {

/// What both sides write to: one page of shared memory.
struct ShmLedger {
  static constexpr std::size_t places_max = 1018;
  Gfid token;
  std::atomic<std::uint32_t> is_over;  ///< The brick reads nothing any more.
  std::array<std::atomic<std::uint32_t>, places_max> is_lent;
};
static_assert(std::atomic<std::uint32_t>::is_always_lock_free && sizeof(ShmLedger) <= 4096);

/// A file of no file system, all zeros, whose size nobody can change. errors  what memfd_create(2) and others give
Result<Socket> make_shared_file(const char* name, std::size_t bytes);

/// Mapped memory, until it goes away.
class MappedMemory {
 public:
  enum class Access : std::uint8_t { read, write };
  /// All of a sealed file of no file system. errors  badf: another kind of file · what mmap(2) gives
  static Result<MappedMemory> of(int descriptor, Access access);
  MappedMemory(MappedMemory&& other) noexcept : bytes_(std::exchange(other.bytes_, {})) {}
  MappedMemory& operator=(MappedMemory&& other) noexcept {
    std::swap(bytes_, other.bytes_);
    return *this;
  }
  ~MappedMemory();
  std::span<std::byte> bytes() const { return bytes_; }

 private:
  explicit MappedMemory(std::span<std::byte> bytes) : bytes_(bytes) {}
  std::span<std::byte> bytes_;
};

/// The client's side.
class ShmLender {
 public:
  /// At this size both ways cost the same.
  static constexpr std::size_t bytes_min = 16 * 1024;

  /// errors  opnotsupp: this process has no shared buffers · what memfd_create(2) and others give
  static Result<std::unique_ptr<ShmLender>> make(const Gfid& token, int pid_of_peer);
  ~ShmLender();
  ShmLender(const ShmLender&) = delete;
  ShmLender& operator=(const ShmLender&) = delete;

  msg::ShmMemory offer() const;
  /// Puts places in place of the payload of a message that is ready to be sent. Leaves the message as it is when the
  /// payload is short, or lies elsewhere, or too much is lent.
  void lend(IoBuf& head, Payload& payload);
  /// Lets go of what the brick has read.
  void settle();

 private:
  ShmLender(Socket ledger_file, MappedMemory ledger, Socket peer);
  ShmLedger& ledger() const { return *reinterpret_cast<ShmLedger*>(ledger_.bytes().data()); }

  Socket ledger_file_;
  MappedMemory ledger_;
  Socket peer_;  ///< The brick's process.
  std::vector<std::uint32_t> free_;
  std::vector<std::pair<std::uint32_t, IoBuf>> lent_;
};

/// The brick's side.
class ShmBorrower {
 public:
  /// errors  badf: the descriptors lead elsewhere · what pidfd_getfd(2) and mmap(2) give
  static Result<std::unique_ptr<ShmBorrower>> fetch(const msg::ShmMemory& offer);

  /// The payload whose places these are; its buffers can only be read, and go back when they are dropped.
  /// errors  badmsg: there are no such places
  Result<Payload> borrow(std::span<const std::byte> places) const;

 private:
  struct Memory;
  class Piece;
  explicit ShmBorrower(std::shared_ptr<Memory> memory) : memory_(std::move(memory)) {}
  std::shared_ptr<Memory> memory_;
};

}  // namespace ashlar
