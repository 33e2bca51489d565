// What a peer may send over RDMA: any message ends in bytes, in a fetch of what was lent, or in the connection's end.
#include <array>
#include <cstdlib>
#include <cstring>
#include <memory>

#include "core/runtime/sim_lane.h"
#include "rpc/rdma/stream.h"

using namespace ashlar;

namespace {

/// Takes every order, and fetches zeros.
class Nowhere final : public rdma::Card {
 public:
  explicit Nowhere(rdma::CardEvents*& events) : events_(events) {}
  void report_to(rdma::CardEvents& events) override { events_ = &events; }
  std::span<std::byte> outgoing(std::size_t) override { return out_; }
  std::span<const std::byte> incoming(std::size_t) const override { return in; }
  Result<Void> send(std::size_t slot, std::size_t) override {
    return later([this, slot] { events_->sent(slot); });
  }
  Result<Void> receive(std::size_t) override { return Void{}; }
  Result<Void> fetch(const rdma::Loan& from, std::byte* into) override {
    std::memset(into, 0, from.bytes);
    return later([this] { events_->fetched(); });
  }
  Result<rdma::Loan> lend(std::span<const std::byte> bytes) override {
    ++loans;
    return rdma::Loan{.address = 1, .key = 1, .bytes = static_cast<std::uint32_t>(bytes.size())};
  }
  void end_loan() override {
    if (loans-- == 0) std::abort();
  }
  void cut() override { is_cut_ = true; }

  std::array<std::byte, rdma::slot_bytes> in{};
  int loans = 0;

 private:
  Result<Void> later(std::move_only_function<void()> report) {
    Lane::current().spawn([this, report = std::move(report)]() mutable {
      if (!is_cut_) report();
    });
    return Void{};
  }
  rdma::CardEvents*& events_;
  std::array<std::byte, rdma::slot_bytes> out_{};
  bool is_cut_ = false;
};

/// Each message begins with a byte that tells its length, in units of four bytes.
void converse(std::span<const std::byte> input) {
  rdma::CardEvents* events = nullptr;
  auto owned = std::make_unique<Nowhere>(events);
  Nowhere& card = *owned;
  rdma::Stream stream(std::move(owned), PeerAddress{});
  std::array<std::byte, 20'000> room{};
  const iovec piece{room.data(), room.size()};
  if (!stream.try_lend({&piece, 1})) std::abort();
  while (!input.empty()) {
    const std::size_t size = std::min(static_cast<std::size_t>(input[0]) * 4, input.size() - 1);
    if (size > 0) std::memcpy(card.in.data(), input.data() + 1, size);
    input = input.subspan(1 + size);
    events->received(0, size);
    std::array<std::byte, 3'000> into{};
    const iovec target{into.data(), into.size()};
    Nursery reader;
    reader.spawn([&] { (void)stream.receive({&target, 1}); });
    this_fiber::yield();
    reader.close();
    if (!stream.try_send({})) break;  // it has ended the connection
  }
  stream.shut_down();
  this_fiber::sleep_for(std::chrono::seconds(1));  // what was to be reported later is dropped
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  SimLane lane(1);
  lane.spawn([&] { converse(std::as_bytes(std::span(data, size))); });
  lane.run();
  return 0;
}
