// A byte stream over RDMA messages and RDMA reads, with credit-based flow control.
#include "rpc/rdma/stream.h"

#include <endian.h>

#include <algorithm>
#include <cstring>

namespace ashlar::rdma {
namespace {

/// The header of each message, in network byte order.
struct Header {
  std::uint32_t credits;  ///< Slots that the receiver of this message may use again.
  std::uint32_t loans;    ///< Loans of the receiver, the oldest first, that are over.
  std::uint32_t is_counted;
  std::uint32_t loan_bytes;  ///< 0: none. What is lent comes after the message's own bytes.
  std::uint64_t loan_address;
  std::uint32_t loan_key;
  std::uint32_t reserved;
};
constexpr std::size_t room_bytes = slot_bytes - sizeof(Header);

/// The pieces that are to be sent, from front to back.
class Rest {
 public:
  explicit Rest(std::span<const iovec> pieces) : pieces_(pieces) { skip(0); }
  bool is_empty() const { return pieces_.empty(); }
  std::span<const std::byte> first() const {
    return {static_cast<const std::byte*>(pieces_[0].iov_base) + done_, pieces_[0].iov_len - done_};
  }
  void skip(std::size_t bytes) {
    done_ += bytes;
    taken_ += bytes;
    while (!pieces_.empty() && done_ == pieces_[0].iov_len) {
      pieces_ = pieces_.subspan(1);
      done_ = 0;
    }
  }
  std::size_t taken() const { return taken_; }

 private:
  std::span<const iovec> pieces_;
  std::size_t done_ = 0;
  std::size_t taken_ = 0;
};

}  // namespace

Stream::Stream(std::unique_ptr<Card> card, PeerAddress peer) : card_(std::move(card)) {
  peer_ = std::move(peer);
  for (std::size_t slot = outgoing_slots; slot > 0; --slot) free_slots_.push_back(slot - 1);
  card_->report_to(*this);
}

Stream::~Stream() { shut_down(); }

std::unexpected<Error> Stream::over() const { return std::unexpected(*lost_); }

// --- Sending ------------------------------------------------------------------------------------

Result<std::size_t> Stream::put(std::span<const iovec> pieces, bool may_lend) {
  if (lost_) return fail(Errno::pipe, "rdma", lost_->detail);
  Rest rest(pieces);
  while (!rest.is_empty() && may_send_data()) {
    const std::size_t slot = free_slots_.back();
    const std::span<std::byte> room = card_->outgoing(slot).subspan(sizeof(Header));
    std::size_t used = 0;
    Loan loan;
    while (!rest.is_empty() && used < room_bytes) {
      const std::span<const std::byte> piece = rest.first();
      if (may_lend && piece.size() >= lent_bytes_min) {
        // Memory that cannot be lent is copied.
        if (const Result<Loan> lent = card_->lend(piece)) {
          loan = *lent;
          rest.skip(loan.bytes);
          lent_.push_back(loan.bytes);
          lent_bytes_ += loan.bytes;
          break;
        }
      }
      const std::size_t count = std::min(piece.size(), room_bytes - used);
      std::memcpy(room.data() + used, piece.data(), count);
      used += count;
      rest.skip(count);
    }
    free_slots_.pop_back();
    TRY_VOID(post(slot, used, loan, true));
  }
  return rest.taken();
}

/// Sends a message with `bytes` after its header. The header returns all pending credits and loans.
Result<Void> Stream::post(std::size_t slot, std::size_t bytes, const Loan& loan, bool is_counted) {
  const Header header{.credits = htobe32(owed_credits_),
                      .loans = htobe32(owed_loans_),
                      .is_counted = htobe32(is_counted ? 1 : 0),
                      .loan_bytes = htobe32(loan.bytes),
                      .loan_address = htobe64(loan.address),
                      .loan_key = htobe32(loan.key),
                      .reserved = 0};
  std::memcpy(card_->outgoing(slot).data(), &header, sizeof header);
  owed_credits_ = owed_loans_ = 0;
  owed_bytes_ = 0;
  if (is_counted) --credits_;
  return card_->send(slot, sizeof header + bytes);
}

void Stream::keep(IoBuf head, Payload payload) {
  if (lost_ || lent_.empty()) return;
  kept_.push_back({loans_ended_ + lent_.size(), std::move(head), std::move(payload)});
}

void Stream::end_loans(std::uint32_t loans) {
  for (; loans > 0; --loans, ++loans_ended_) {
    card_->end_loan();
    lent_bytes_ -= lent_.front();
    lent_.pop_front();
  }
  while (!kept_.empty() && kept_.front().last_loan <= loans_ended_) kept_.pop_front();
}

Wake Stream::wait_sendable() {
  return writable_.wait_until([this] { return lost_ || may_send_data(); });
}

void Stream::sent(std::size_t slot) {
  free_slots_.push_back(slot);
  return_credits();
  if (may_send_data()) writable_.notify_all();
}

// --- Receiving ----------------------------------------------------------------------------------

void Stream::received(std::size_t slot, std::size_t bytes) {
  const std::span<const std::byte> message = card_->incoming(slot).first(bytes);
  Header header{};
  if (bytes >= sizeof header) std::memcpy(&header, message.data(), sizeof header);
  const std::uint32_t credits = be32toh(header.credits), loans = be32toh(header.loans);
  if (bytes < sizeof header || credits > credits_max - credits_ || loans > lent_.size())
    return lost(
        Error(Errno::badmsg, "rdma", peer_.text + " sent a message that breaks the format"));
  has_heard_ = true;
  credits_ += credits;
  end_loans(loans);
  const Loan loan{.address = be64toh(header.loan_address),
                  .key = be32toh(header.loan_key),
                  .bytes = be32toh(header.loan_bytes)};
  const std::span<const std::byte> data = message.subspan(sizeof header);
  if (!data.empty() || loan.bytes > 0) {
    arrived_.push_back({slot, data, loan});
    readable_.notify_all();
  }
  if (data.empty()) free_slot(slot, header.is_counted != 0);
  if (may_send_data()) writable_.notify_all();
}

void Stream::free_slot(std::size_t slot, bool is_counted) {
  if (lost_) return;
  if (Result<Void> posted = card_->receive(slot); !posted) return lost(std::move(posted).error());
  if (is_counted) ++owed_credits_;
  return_credits();
}

Result<std::size_t> Stream::receive(std::span<const iovec> into) {
  while (arrived_.empty()) {
    if (lost_ && *lost_ == Errno::ok) return 0;
    if (lost_) return over();
    Nanos until = never;
    if (!has_heard_ && reminders_ < reminders_max) until = Lane::current().now() + remind_after;
    if (owed_loans_ > 0) until = Lane::current().now() + return_after;
    const Wake wake = readable_.wait(until);
    if (wake == Wake::canceled) return fail(Errno::canceled, "rdma");
    if (wake == Wake::timed_out) return_loans();
    if (wake == Wake::timed_out) remind();
  }
  return take(into);
}

/// Lent data is fetched only into the first buffer, and never after copied bytes. A reader that
/// looks for the start of a record offers all its room, and would have to move a payload that came
/// along.
Result<std::size_t> Stream::take(std::span<const iovec> into) {
  std::size_t total = 0;
  for (std::size_t i = 0; i < into.size(); ++i) {
    std::span room(static_cast<std::byte*>(into[i].iov_base), into[i].iov_len);
    if (total == 0 && !room.empty() && arrived_.front().bytes.empty()) {
      TRY(total, fetch_lent(room));
      room = room.subspan(total);
    }
    total += copy_arrived(room);
  }
  return total;
}

std::size_t Stream::copy_arrived(std::span<std::byte> into) {
  std::size_t total = 0;
  while (total < into.size() && !arrived_.empty() && !arrived_.front().bytes.empty()) {
    Arrived& next = arrived_.front();
    const std::size_t count = std::min(next.bytes.size(), into.size() - total);
    std::memcpy(into.data() + total, next.bytes.data(), count);
    next.bytes = next.bytes.subspan(count);
    total += count;
    if (!next.bytes.empty()) break;
    free_slot(next.slot, true);
    if (next.loan.bytes == 0) arrived_.pop_front();
  }
  return total;
}

/// Fetches loans, one after the other, while they fit. Suspends until all have arrived: the card
/// writes into the caller's memory meanwhile.
Result<std::size_t> Stream::fetch_lent(std::span<std::byte> into) {
  std::size_t total = 0;
  std::uint32_t loans = 0;
  while (total < into.size() && fetching_ < fetches_max && !arrived_.empty()) {
    Arrived& next = arrived_.front();
    if (lost_ || !next.bytes.empty()) break;
    Loan part = next.loan;
    part.bytes = static_cast<std::uint32_t>(std::min<std::size_t>(part.bytes, into.size() - total));
    if (Result<Void> posted = card_->fetch(part, into.data() + total); !posted) {
      lost(std::move(posted).error());
      break;
    }
    ++fetching_;
    total += part.bytes;
    next.loan.address += part.bytes;
    next.loan.bytes -= part.bytes;
    if (next.loan.bytes > 0) break;
    ++loans;
    arrived_.pop_front();
  }
  {
    Shield shield;
    fetched_.wait_until([this] { return lost_ || fetching_ == 0; });
  }
  if (lost_)
    return fail(Errno::connreset, "rdma", "the peer disconnected before its data was fetched");
  owed_loans_ += loans;
  owed_bytes_ += total;
  if (owed_bytes_ >= lent_bytes_max / 2) return_loans();
  return total;
}

void Stream::fetched() {
  if (--fetching_ == 0) fetched_.notify_all();
}

// --- What the peer is owed ----------------------------------------------------------------------

/// Returns credits before the peer runs out. This message needs no credit, or two ends without
/// credits would deadlock. It uses one of the spare slots.
void Stream::return_credits() {
  if (lost_ || owed_credits_ < credits_max / 2 || free_slots_.empty()) return;
  const std::size_t slot = free_slots_.back();
  free_slots_.pop_back();
  if (Result<Void> posted = post(slot, 0, {}, false); !posted) lost(std::move(posted).error());
}

/// Reports to the peer that its buffers are free, unless another message has done so or will.
void Stream::return_loans() {
  if (lost_ || owed_loans_ == 0 || !can_send()) return;
  const std::size_t slot = free_slots_.back();
  free_slots_.pop_back();
  if (Result<Void> posted = post(slot, 0, {}, true); !posted) lost(std::move(posted).error());
}

/// The peer's spare slots are for messages like this one.
void Stream::remind() {
  const bool has_sent = credits_ < credits_max;
  if (lost_ || has_heard_ || !has_sent || free_slots_.empty()) return;
  ++reminders_;
  const std::size_t slot = free_slots_.back();
  free_slots_.pop_back();
  if (Result<Void> posted = post(slot, 0, {}, false); !posted) lost(std::move(posted).error());
}

// --- The end ------------------------------------------------------------------------------------

/// Data that has arrived can still be read, except data that would have to be fetched.
void Stream::lost(Error reason) {
  if (lost_) return;
  lost_ = std::move(reason);
  card_->cut();
  kept_.clear();
  readable_.notify_all();
  fetched_.notify_all();
  writable_.notify_all();
}

void Stream::shut_down() {
  lost(Error(Errno::ok, "rdma", "the connection was closed here"));
  arrived_.clear();
}

}  // namespace ashlar::rdma
