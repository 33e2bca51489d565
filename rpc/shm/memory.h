// Shared payload buffers. Over a local link (rpc/shm/link.h) the client does not send large
// payloads: the brick reads them from the client's memory, which saves two of three copies.
//
//   1  The client's buffers are in shared memory (core/runtime/io_slabs.h). It sends its pid and
//      the descriptors of that memory and of a ledger (msg::local_memory). The brick maps both.
//   2  A message carries references to its buffers instead of the payload, and its record mark has
//      the flag onc::lent_payload.
//   3  The ledger shows which buffers are lent. The brick clears an entry when it is done with the
//      buffer. Until then the client leaves the buffer unchanged, even if the call or the
//      connection fails.
#pragma once

#include <array>
#include <atomic>
#include <memory>
#include <span>
#include <vector>

#include "core/iobuf.h"
#include "core/result.h"
#include "core/storage/files.h"
#include "rpc/codec/messages.h"

namespace ashlar {

/// One page of shared memory that both sides write to.
struct ShmLedger {
  static constexpr std::size_t places_max = 1018;
  Gfid token;
  std::atomic<std::uint32_t> is_over;  ///< The brick reads nothing any more.
  std::array<std::atomic<std::uint32_t>, places_max> is_lent;
};
static_assert(std::atomic<std::uint32_t>::is_always_lock_free && sizeof(ShmLedger) <= 4096);

/// Creates a zero-filled memfd whose size is sealed.
/// errors  those of memfd_create(2), ftruncate(2) and fcntl(2)
Result<Descriptor> make_shared_file(const char* name, std::size_t bytes);

/// Owns a memory mapping.
class MappedMemory {
 public:
  enum class Access : std::uint8_t { read, write };
  /// Maps a whole sealed memfd.
  /// errors  badf: another kind of file · those of mmap(2)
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
  /// Smaller payloads are cheaper to copy.
  static constexpr std::size_t bytes_min = 16 * 1024;

  /// errors  opnotsupp: this process has no shared buffers · those of memfd_create(2) and others
  static Result<std::unique_ptr<ShmLender>> make(const Gfid& token, int pid_of_peer);
  ~ShmLender();
  ShmLender(const ShmLender&) = delete;
  ShmLender& operator=(const ShmLender&) = delete;

  msg::ShmMemory offer() const;
  /// Replaces the payload of a finished message with references to its buffers. The message is left
  /// unchanged if the payload is short or not in shared memory, or if the ledger is full.
  void lend(IoBuf& head, Payload& payload);
  /// Releases the buffers that the brick is done with.
  void reclaim();

 private:
  ShmLender(Descriptor ledger_file, MappedMemory ledger, Descriptor peer);
  ShmLedger& ledger() const { return *reinterpret_cast<ShmLedger*>(ledger_.bytes().data()); }

  Descriptor ledger_file_;
  MappedMemory ledger_;
  Descriptor peer_;  ///< The brick's process.
  std::vector<std::uint32_t> free_;
  std::vector<std::pair<std::uint32_t, IoBuf>> lent_;
};

/// The brick's side.
class ShmBorrower {
 public:
  /// errors  badf: not the offered descriptors · those of pidfd_getfd(2) and mmap(2)
  static Result<std::unique_ptr<ShmBorrower>> fetch(const msg::ShmMemory& offer);

  /// Returns the payload that the references name. Its buffers are read-only, and return to the
  /// lender when they are dropped.
  /// errors  badmsg: a reference is invalid
  Result<Payload> borrow(std::span<const std::byte> places) const;

 private:
  struct Memory;
  class Piece;
  explicit ShmBorrower(std::shared_ptr<Memory> memory) : memory_(std::move(memory)) {}
  std::shared_ptr<Memory> memory_;
};

}  // namespace ashlar
