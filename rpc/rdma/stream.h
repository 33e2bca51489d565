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
/// What is small is copied into messages. Of what is large only the address is sent: the peer fetches it right into the
/// buffer that its reader offers, and tells when it is done. Who sends needs a credit for each message, so that the
/// peer always has a slot for it; used slots come back as credits with whatever is sent next, or with a message of
/// their own when half of them are used up.
///
/// cost  of 1 MiB of data in pieces of 128 KiB, each the payload of one call: no copy, and for each piece 1 message, 1
///       fetch, and the message that answers the call
class Stream final : public Transport, private CardEvents {
 public:
  /// Pieces from this size on are lent.
  static constexpr std::size_t lent_bytes_min = slot_bytes;
  /// Nothing is sent while the peer has more than this to fetch: it would keep that much memory from us.
  static constexpr std::size_t lent_bytes_max = 16 << 20;
  /// How long an idle connection keeps what it was lent before it says that it is done with it.
  static constexpr Nanos return_after = std::chrono::milliseconds(1);
  /// With software iWARP the first message was seen to go unnoticed, as one may that comes while the connection is
  /// accepted; another one makes the device look. So who has sent something, and has heard nothing for so long, sends
  /// empty messages, a few at most.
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
  /// What a message has brought and nobody has read yet.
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

  bool has_heard_ = false;  ///< Of the peer, anything.
  int reminders_ = 0;
};

}  // namespace ashlar::rdma
