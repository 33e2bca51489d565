// The interface of an RDMA adapter, as one connection uses it. Tests substitute a simulated one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "core/result.h"

namespace ashlar::rdma {

/// Sizes that both ends of a connection must share. They are compared when it is set up.
inline constexpr std::uint32_t slot_bytes = 8192;  ///< Longest message.
inline constexpr std::uint32_t credits_max = 64;   ///< Messages that the peer has room for.
inline constexpr std::uint32_t spare_slots = 8;    ///< For messages that only return credits.
inline constexpr std::uint32_t incoming_slots = credits_max + spare_slots;
inline constexpr std::uint32_t outgoing_slots = 32;
inline constexpr std::uint32_t fetches_max = 32;  ///< Concurrent RDMA reads.

/// Memory that the other end of the connection may read.
struct Loan {
  std::uint64_t address = 0;
  std::uint32_t key = 0;
  std::uint32_t bytes = 0;
};

/// The completions of a card, in the order of the requests. These are called from the lane's event
/// loop and must not suspend.
class CardEvents {
 public:
  virtual ~CardEvents() = default;
  /// A message has arrived in the slot. The stream owns the slot until it calls Card::receive.
  virtual void received(std::size_t slot, std::size_t bytes) = 0;
  /// The slot may be written to again.
  virtual void sent(std::size_t slot) = 0;
  /// The oldest fetch is done.
  virtual void fetched() = 0;
  /// The connection is over. Errno::ok: the peer has ended it.
  virtual void lost(Error reason) = 0;
};

/// One connection as a network card sees it: messages between slots of fixed size, and reading of
/// the peer's memory. Both are reliable and stay in order.
class Card {
 public:
  virtual ~Card() = default;

  /// Reports to `events` from now on, also what has happened already.
  virtual void report_to(CardEvents& events) = 0;
  virtual std::span<std::byte> outgoing(std::size_t slot) = 0;
  virtual std::span<const std::byte> incoming(std::size_t slot) const = 0;

  /// Sends the first `bytes` of an outgoing slot.
  virtual Result<Void> send(std::size_t slot, std::size_t bytes) = 0;
  /// Lets the incoming slot take another message.
  virtual Result<Void> receive(std::size_t slot) = 0;
  /// Reads the memory that the peer has lent into `into` (RDMA read).
  virtual Result<Void> fetch(const Loan& from, std::byte* into) = 0;
  /// Lets the peer read the bytes until end_loan().
  /// cost  nothing for IoBufs that lie in slabs (core/runtime/io_slabs.h); as much as copying it
  /// for other memory
  virtual Result<Loan> lend(std::span<const std::byte> bytes) = 0;
  /// Ends the oldest loan.
  virtual void end_loan() = 0;
  /// Ends the connection. From its return on, neither end reads or writes memory of the other, and
  /// nothing is reported.
  virtual void cut() = 0;
};

}  // namespace ashlar::rdma
