#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "tests/sim/session.h"
#include "xlators/performance/write-behind/write_queue.h"

namespace ashlar::sim {

/// Writes a file block by block through write-behind's queue, which takes one block for a stream.
/// The clients' graphs have no write-behind, because the model needs the outcome of each write.
class Stream final : private write_behind::Outlet {
 public:
  Stream(Session& session, Lane& lane, std::size_t block_bytes)
      : session_(session),
        lane_(lane),
        policy_{.window = 1 << 20, .aggregate_size = block_bytes, .stream_bytes = block_bytes} {}

  /// Fills all blocks with `number`. After a failure, no further write is sent. Suspends.
  Result<Void> write(const FdPtr& fd, std::uint64_t number) {
    fd_ = &fd;
    write_behind::WriteQueue queue(*this, policy_, *fd->inode());
    for (std::size_t block = 0; block < Object::blocks_max; ++block)
      queue.add({}, session_.write_request(fd, block, number));
    Result<Void> outcome = queue.drain();
    writes_.join();
    return outcome;
  }

 private:
  Result<Write::Reply> write_through(Call&, Write& op) override {
    if (loss_) return std::unexpected(*loss_);
    op.fd = *fd_;
    return session_.send(op);
  }
  void spawn(Task task) override { writes_.spawn(std::move(task)); }
  std::uint64_t count_ended() override { return 0; }
  void data_lost(Fd&, std::int32_t, const Error& error) override { loss_ = error; }
  void register_queue(write_behind::WriteQueue&) override {}
  void unregister_queue(write_behind::WriteQueue&) override {}
  Lane& queue_lane() const override { return lane_; }
  const Log& log() const override { return log_; }

  Session& session_;
  Lane& lane_;
  const write_behind::Policy policy_;
  const Log log_{"stream"};
  const FdPtr* fd_ = nullptr;  ///< The caller's fd, which Process::usable() may replace.
  std::optional<Error> loss_;
  Nursery writes_;
};

}  // namespace ashlar::sim
