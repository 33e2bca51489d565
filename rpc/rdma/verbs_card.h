// The Card interface on top of libibverbs.
#pragma once

#include <deque>
#include <memory>

#include "rpc/rdma/card.h"
#include "rpc/rdma/cm_id.h"
#include "rpc/rdma/device.h"

namespace ashlar::rdma {

class VerbsCard;

/// Calls a function on the lane's loop while a descriptor is readable. The function may destroy
/// this.
class Readable {
 public:
  Readable(const RealLane& lane, int fd, void (*handler)(VerbsCard&), VerbsCard& card);
  ~Readable() { ::event_free(event_); }
  Readable(const Readable&) = delete;
  Readable& operator=(const Readable&) = delete;

 private:
  void (*const handler_)(VerbsCard&);
  VerbsCard& card_;
  event* event_;
};

/// A real Card: a queue pair, and 0.8 MiB of locked memory for the slots of its messages.
class VerbsCard final : public Card {
 public:
  /// For an id that knows its device. The card can take messages from now on.
  /// errors  nomem: as Device::add · whatever the device gives
  static Result<std::unique_ptr<VerbsCard>> make(RealLane& lane, CmLink link);
  ~VerbsCard() override;

  rdma_cm_id* id() const { return link_.id.get(); }
  const CmChannel& channel() const { return link_.channel; }
  const Device& device() const { return device_; }

  void report_to(CardEvents& events) override;
  std::span<std::byte> outgoing(std::size_t slot) override;
  std::span<const std::byte> incoming(std::size_t slot) const override;
  Result<Void> send(std::size_t slot, std::size_t bytes) override;
  Result<Void> receive(std::size_t slot) override;
  Result<Void> fetch(const Loan& from, std::byte* into) override;
  Result<Loan> lend(std::span<const std::byte> bytes) override;
  void end_loan() override;
  void cut() override;

 private:
  struct Free {
    void operator()(std::byte* memory) const { std::free(memory); }
  };

  VerbsCard(RealLane& lane, CmLink link, Device& device)
      : lane_(lane), link_(std::move(link)), device_(device) {}
  Result<Void> set_up();
  Result<Void> post(ibv_send_wr& order);
  void look_at_completions();
  void report(const ibv_wc& done);
  void look_at_events();

  RealLane& lane_;
  CmLink link_;
  Device& device_;
  std::unique_ptr<std::byte, Free> memory_;  ///< Incoming slots, then outgoing ones.
  Region region_;
  ibv_comp_channel* completion_channel_ = nullptr;
  ibv_cq* completions_ = nullptr;
  bool has_queues_ = false;
  CardEvents* events_ = nullptr;
  std::unique_ptr<Readable> on_completion_, on_event_;
  /// Of loans and fetches, the oldest first; null where the memory lies in a slab.
  std::deque<Region> lent_, fetching_;
};

}  // namespace ashlar::rdma
