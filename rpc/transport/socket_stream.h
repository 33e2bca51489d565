// The transport over a connected TCP or unix socket.
#pragma once

#include <cerrno>
#include <memory>

#include "core/runtime/real_lane.h"
#include "core/storage/files.h"
#include "rpc/shm/rings.h"
#include "rpc/transport/transfer_io.h"
#include "rpc/transport/transport.h"

namespace ashlar {

/// Returns errno. It is never inlined: a fiber may resume on another thread, but the compiler
/// assumes that errno has one address throughout a function.
[[gnu::noinline]] inline int errno_now() {
  asm volatile("");  // keeps the compiler from treating the function as pure
  return errno;
}

/// A connected socket, tcp or unix: non-blocking, edge-triggered.
class SocketStream final : public Transport, private TransferIo {
 public:
  enum class Side : std::uint8_t { connecting, accepting };
  SocketStream(RealLane& lane, Descriptor socket, PeerAddress peer, Side side);
  ~SocketStream() override;

  Result<std::size_t> receive(std::span<const iovec> into) override;
  Result<std::size_t> try_send(std::span<const iovec> pieces) override;
  Wake wait_sendable() override;
  void shut_down() override;
  /// A local link has none, because it passes large payloads in shared memory.
  TransferIo* transfer_io() override { return has_local_link() ? nullptr : this; }

  /// Waits for the first bytes of the stream, and returns them without consuming them. They are
  /// empty if the stream has ended or failed, which receive() then reports. Suspends.
  Result<std::string> peek();

  bool is_same_host() const override;
  Result<msg::LocalLink> offer_local_link() override;
  Result<Void> fetch_local_link(const msg::LocalLink& link) override;
  void use_local_link() override;
  bool has_local_link() const override { return first_ != nullptr; }
  int peer_process() const override { return peer_process_; }
  Result<msg::ShmRings> offer_rings() override;
  Result<Void> fetch_rings(const msg::ShmRings& offer) override;
  void use_rings() override;
  bool has_rings() const override { return rings_ != nullptr; }

 private:
  struct Line {
    Line(RealLane& lane, Descriptor connected)
        : socket(std::move(connected)), watch(lane, socket.get()) {}
    Descriptor socket;
    FdWatch watch;
  };

  bool is_outgoing_tcp() const { return side_ == Side::connecting && !peer_.host.empty(); }
  std::size_t receivable_bytes() const override;
  Result<std::size_t> send_now(std::span<const iovec> pieces) override;
  Result<std::size_t> receive_now(std::span<const iovec> into) override;

  RealLane& lane_;
  const Side side_;
  /// The original socket, which stays open as long as this object. Transfers use nothing else.
  const int first_fd_;
  std::unique_ptr<Line> line_;   ///< In use.
  std::unique_ptr<Line> first_;  ///< The original TCP socket, after a switch to a local link.
  Descriptor link_end_;          ///< This side's end of the local link, until it is used.
  Descriptor link_end_of_peer_;
  int peer_process_ = 0;
  bool was_read_short_ = false;
  std::unique_ptr<ShmRings> rings_;         ///< In use, with line_.
  std::unique_ptr<ShmRings> coming_rings_;  ///< Until they are used.
};

}  // namespace ashlar
