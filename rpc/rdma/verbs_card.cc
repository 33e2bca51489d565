// The Card interface on top of libibverbs.
#include "rpc/rdma/verbs_card.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <array>

#include "core/check.h"

namespace ashlar::rdma {
namespace {

constexpr std::size_t memory_bytes = std::size_t{incoming_slots + outgoing_slots} * slot_bytes;

/// The kind of a work request, in the upper half of its wr_id. The slot is in the lower half.
enum class Order : std::uint64_t { receive, send, fetch };
std::uint64_t order_id(Order order, std::size_t slot) {
  return static_cast<std::uint64_t>(order) << 32 | slot;
}

std::unexpected<Error> refused(const char* what) {
  return fail(last_errno(), "rdma", fmt::format("the device refuses {}", what));
}

}  // namespace

Readable::Readable(const RealLane& lane, int fd, void (*handler)(VerbsCard&), VerbsCard& card)
    : handler_(handler),
      card_(card),
      event_(::event_new(
          lane.base(), fd, EV_READ | EV_PERSIST,
          [](evutil_socket_t, short, void* context) {
            auto* self = static_cast<Readable*>(context);
            self->handler_(self->card_);
          },
          this)) {
  check(event_ && ::event_add(event_, nullptr) == 0, "the descriptor can be watched");
}

// --- Life ---------------------------------------------------------------------------------------

Result<std::unique_ptr<VerbsCard>> VerbsCard::make(RealLane& lane, CmLink link) {
  TRY(Device * device, Device::of(link.id->verbs));
  std::unique_ptr<VerbsCard> card(new VerbsCard(lane, std::move(link), *device));
  TRY_VOID(card->set_up());
  return card;
}

Result<Void> VerbsCard::set_up() {
  constexpr std::size_t page = 4096;
  memory_.reset(static_cast<std::byte*>(std::aligned_alloc(page, memory_bytes)));
  if (!memory_) return fail(Errno::nomem, "rdma");
  TRY(region_, device_.add({memory_.get(), memory_bytes}, IBV_ACCESS_LOCAL_WRITE));
  completion_channel_ = ::ibv_create_comp_channel(id()->verbs);
  if (completion_channel_ == nullptr) return refused("a completion channel");
  ::fcntl(completion_channel_->fd, F_SETFL, ::fcntl(completion_channel_->fd, F_GETFL) | O_NONBLOCK);
  constexpr int orders = outgoing_slots + fetches_max;
  completions_ = ::ibv_create_cq(id()->verbs, orders + static_cast<int>(incoming_slots), nullptr,
                                 completion_channel_, 0);
  if (completions_ == nullptr) return refused("a completion queue");
  ibv_qp_init_attr wanted{};
  wanted.send_cq = wanted.recv_cq = completions_;
  wanted.qp_type = IBV_QPT_RC;
  wanted.sq_sig_all = 1;
  wanted.cap = {.max_send_wr = orders,
                .max_recv_wr = incoming_slots,
                .max_send_sge = 1,
                .max_recv_sge = 1,
                .max_inline_data = 0};
  if (::rdma_create_qp(id(), device_.domain(), &wanted) != 0) return refused("a queue pair");
  has_queues_ = true;
  for (std::size_t slot = 0; slot < incoming_slots; ++slot) TRY_VOID(receive(slot));
  if (::ibv_req_notify_cq(completions_, 0) != 0) return refused("completion notifications");
  return Void{};
}

void VerbsCard::cut() {
  if (!has_queues_) return;
  has_queues_ = false;
  on_completion_.reset();
  on_event_.reset();
  // The disconnect notifies the peer if it is reachable. Once the queue pair is destroyed, the
  // device accesses no memory for it.
  ::rdma_disconnect(id());
  ::rdma_destroy_qp(id());
  lent_.clear();
  fetching_.clear();
}

VerbsCard::~VerbsCard() {
  cut();
  if (completions_ != nullptr) ::ibv_destroy_cq(completions_);
  if (completion_channel_ != nullptr) ::ibv_destroy_comp_channel(completion_channel_);
}

// --- Orders -------------------------------------------------------------------------------------

std::span<const std::byte> VerbsCard::incoming(std::size_t slot) const {
  return {memory_.get() + slot * slot_bytes, slot_bytes};
}

std::span<std::byte> VerbsCard::outgoing(std::size_t slot) {
  return {memory_.get() + (incoming_slots + slot) * slot_bytes, slot_bytes};
}

Result<Void> VerbsCard::post(ibv_send_wr& order) {
  ibv_send_wr* bad = nullptr;
  if (!has_queues_) return fail(Errno::notconn, "rdma");
  const int failed = ::ibv_post_send(id()->qp, &order, &bad);
  if (failed == 0) return Void{};
  // Some devices give the number, others -1 and errno.
  if (failed > 0) errno = failed;
  return refused("a work request");
}

Result<Void> VerbsCard::send(std::size_t slot, std::size_t bytes) {
  ibv_sge piece{.addr = reinterpret_cast<std::uintptr_t>(outgoing(slot).data()),
                .length = static_cast<std::uint32_t>(bytes),
                .lkey = region_->lkey};
  ibv_send_wr order{};
  order.wr_id = order_id(Order::send, slot);
  order.sg_list = &piece;
  order.num_sge = 1;
  order.opcode = IBV_WR_SEND;
  return post(order);
}

Result<Void> VerbsCard::receive(std::size_t slot) {
  ibv_sge piece{.addr = reinterpret_cast<std::uintptr_t>(incoming(slot).data()),
                .length = slot_bytes,
                .lkey = region_->lkey};
  ibv_recv_wr order{
      .wr_id = order_id(Order::receive, slot), .next = nullptr, .sg_list = &piece, .num_sge = 1};
  ibv_recv_wr* bad = nullptr;
  if (!has_queues_) return fail(Errno::notconn, "rdma");
  if (::ibv_post_recv(id()->qp, &order, &bad) != 0) return refused("a receive buffer");
  return Void{};
}

/// iWARP requires that the peer may write to the target of an RDMA read. The peer gets that right
/// for this buffer only, and only during the read.
Result<Void> VerbsCard::fetch(const Loan& from, std::byte* into) {
  const std::span bytes(into, from.bytes);
  const ibv_mr* target = device_.is_iwarp() ? nullptr : device_.slab_of(bytes);
  Region own;
  if (target == nullptr) {
    const int access = IBV_ACCESS_LOCAL_WRITE | (device_.is_iwarp() ? IBV_ACCESS_REMOTE_WRITE : 0);
    TRY(own, device_.add(bytes, access));
    target = own.get();
  }
  ibv_sge piece{
      .addr = reinterpret_cast<std::uintptr_t>(into), .length = from.bytes, .lkey = target->lkey};
  ibv_send_wr order{};
  order.wr_id = order_id(Order::fetch, 0);
  order.sg_list = &piece;
  order.num_sge = 1;
  order.opcode = IBV_WR_RDMA_READ;
  order.wr.rdma.remote_addr = from.address;
  order.wr.rdma.rkey = from.key;
  TRY_VOID(post(order));
  fetching_.push_back(std::move(own));
  return Void{};
}

Result<Loan> VerbsCard::lend(std::span<const std::byte> bytes) {
  const ibv_mr* region = device_.slab_of(bytes);
  Region own;
  if (region == nullptr) {
    TRY(own, device_.add(bytes, IBV_ACCESS_REMOTE_READ));
    region = own.get();
  }
  lent_.push_back(std::move(own));
  return Loan{.address = reinterpret_cast<std::uintptr_t>(bytes.data()),
              .key = region->rkey,
              .bytes = static_cast<std::uint32_t>(bytes.size())};
}

void VerbsCard::end_loan() { lent_.pop_front(); }

// --- Reports ------------------------------------------------------------------------------------

void VerbsCard::report_to(CardEvents& events) {
  events_ = &events;
  on_completion_ = std::make_unique<Readable>(
      lane_, completion_channel_->fd, [](VerbsCard& card) { card.look_at_completions(); }, *this);
  on_event_ = std::make_unique<Readable>(
      lane_, channel().fd(), [](VerbsCard& card) { card.look_at_events(); }, *this);
}

/// Armed again before the queue is emptied, so that nothing that comes meanwhile is missed.
void VerbsCard::look_at_completions() {
  ibv_cq* queue = nullptr;
  void* context = nullptr;
  unsigned events = 0;
  while (::ibv_get_cq_event(completion_channel_, &queue, &context) == 0) ++events;
  if (events > 0) ::ibv_ack_cq_events(completions_, events);
  ::ibv_req_notify_cq(completions_, 0);
  std::array<ibv_wc, 16> done;
  while (has_queues_) {
    const int count = ::ibv_poll_cq(completions_, static_cast<int>(done.size()), done.data());
    if (count <= 0) return;
    for (int i = 0; i < count && has_queues_; ++i) report(done[static_cast<std::size_t>(i)]);
  }
}

void VerbsCard::report(const ibv_wc& done) {
  // Work requests that the end of the connection has flushed. The end itself arrives as an event.
  if (done.status == IBV_WC_WR_FLUSH_ERR) return;
  if (done.status != IBV_WC_SUCCESS)
    return events_->lost(
        Error(Errno::connreset, "rdma",
              fmt::format("the connection is dead: {}", ::ibv_wc_status_str(done.status))));
  const auto slot = static_cast<std::size_t>(done.wr_id & 0xffffffff);
  switch (static_cast<Order>(done.wr_id >> 32)) {
    case Order::receive:
      return events_->received(slot, done.byte_len);
    case Order::send:
      return events_->sent(slot);
    case Order::fetch:
      fetching_.pop_front();
      return events_->fetched();
  }
}

void VerbsCard::look_at_events() {
  while (has_queues_) {
    const std::optional<CmEvent> event = channel().take();
    if (!event) return;
    if (event->type == RDMA_CM_EVENT_ESTABLISHED || event->type == RDMA_CM_EVENT_TIMEWAIT_EXIT)
      continue;
    look_at_completions();  // deliver what the peer sent before it disconnected
    if (!has_queues_) return;
    if (event->type == RDMA_CM_EVENT_DISCONNECTED) return events_->lost(Errno::ok);
    return events_->lost(
        Error(Errno::connreset, "rdma",
              fmt::format("the connection has failed: {}", ::rdma_event_str(event->type))));
  }
}

}  // namespace ashlar::rdma
