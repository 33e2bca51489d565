// A byte stream over RDMA messages and RDMA reads (docs/internals/wire-protocol.md).
#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "core/sync.h"
#include "rpc/rdma/card.h"
#include "rpc/transport/transport.h"

namespace ashlar::rdma {

/// A stream of bytes over messages and loans.
///
/// Small buffers are copied into messages. For a large buffer only the address is sent: the peer
/// fetches it directly into its reader's buffer and reports when it is done. The sender needs one
/// credit for each message, so the peer always has a free slot. Credits return with the next
/// message in the other direction, or in a message of their own when half are used up.
///
/// cost  for each large payload: no copy, 1 message, 1 fetch, and the message that answers the call
class Stream final : public Transport, private CardEvents {
 public:
  /// Pieces from this size on are lent.
  static constexpr std::size_t lent_bytes_min = slot_bytes;
  /// Sending pauses while the peer has more than this to fetch, which bounds the memory it can pin.
  static constexpr std::size_t lent_bytes_max = 16 << 20;
  /// How long an idle connection waits before it reports finished loans to the peer.
  static constexpr Nanos return_after = std::chrono::milliseconds(1);
  /// Software iWARP can miss a first message that arrives while the connection is being accepted;
  /// another message makes the device notice it. A sender that has had no answer for this long
  /// therefore sends a few empty messages.
  static constexpr Nanos remind_after = std::chrono::milliseconds(200);
  static constexpr int reminders_max = 4;

  Stream(std::unique_ptr<Card> card, PeerAddress peer);
  ~Stream() override;

  Result<std::size_t> receive(std::span<const iovec> into) override;
  Result<std::size_t> try_send(std::span<const iovec> pieces) override {
    return put(pieces, false);
  }
  Result<std::size_t> try_lend(std::span<const iovec> pieces) override { return put(pieces, true); }
  void keep(IoBuf head, Payload payload) override;
  Wake wait_sendable() override;
  void shut_down() override;

 private:
  /// The unread part of a received message.
  struct Arrived {
    std::size_t slot;
    std::span<const std::byte> bytes;
    Loan loan;
  };
  struct Kept {
    std::uint64_t last_loan;
    IoBuf head;
    Payload payload;
  };

  void received(std::size_t slot, std::size_t bytes) override;
  void sent(std::size_t slot) override;
  void fetched() override;
  void lost(Error reason) override;

  Result<std::size_t> put(std::span<const iovec> pieces, bool may_lend);
  Result<Void> post(std::size_t slot, std::size_t bytes, const Loan& loan, bool is_counted);
  Result<std::size_t> take(std::span<const iovec> into);
  std::size_t copy_arrived(std::span<std::byte> into);
  Result<std::size_t> fetch_lent(std::span<std::byte> into);
  void free_slot(std::size_t slot, bool is_counted);
  void end_loans(std::uint32_t loans);
  void return_credits();
  void return_loans();
  void remind();
  /// Whether there is a slot for a message here and there; may_send_data(): and the peer keeps up.
  bool can_send() const { return credits_ > 0 && !free_slots_.empty(); }
  bool may_send_data() const { return can_send() && lent_bytes_ < lent_bytes_max; }
  std::unexpected<Error> over() const;

  const std::unique_ptr<Card> card_;
  std::optional<Error> lost_;

  std::deque<Arrived> arrived_;
  Condition readable_;
  std::size_t fetching_ = 0;
  Condition fetched_;
  std::uint32_t owed_credits_ = 0;
  std::uint32_t owed_loans_ = 0;  ///< Read, and not reported yet.
  std::size_t owed_bytes_ = 0;    ///< Of these.

  std::uint32_t credits_ = credits_max;
  std::vector<std::size_t> free_slots_;
  Condition writable_;
  std::deque<std::uint32_t> lent_;  ///< Bytes of each loan, the oldest first.
  std::size_t lent_bytes_ = 0;
  std::uint64_t loans_ended_ = 0;
  std::deque<Kept> kept_;

  bool has_heard_ = false;  ///< A message has arrived from the peer.
  int reminders_ = 0;
};

}  // namespace ashlar::rdma
