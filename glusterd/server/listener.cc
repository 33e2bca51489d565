#include "glusterd/server/listener.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <string_view>

#include "glusterd/pool/links.h"
#include "rpc/tls/secure_access.h"

namespace ashlar::glusterd {
namespace {

constexpr unsigned char rpc_record_bit = 0x80;
constexpr unsigned char tls_handshake = 0x16;

/// A transport whose first bytes were read already.
class Replayed final : public Transport {
 public:
  Replayed(std::unique_ptr<Transport> below, std::span<const std::byte> first)
      : below_(std::move(below)), first_(first.begin(), first.end()) {
    peer_ = below_->peer();
  }

  Result<std::size_t> receive(std::span<const iovec> into) override {
    if (first_.empty()) return below_->receive(into);
    std::size_t done = 0;
    for (const iovec& piece : into) {
      const std::size_t count = std::min(piece.iov_len, first_.size() - done);
      std::memcpy(piece.iov_base, first_.data() + done, count);
      done += count;
    }
    first_.erase(first_.begin(), first_.begin() + static_cast<std::ptrdiff_t>(done));
    return done;
  }
  Result<std::size_t> try_send(std::span<const iovec> pieces) override {
    return below_->try_send(pieces);
  }
  Wake wait_sendable() override { return below_->wait_sendable(); }
  void shut_down() override { below_->shut_down(); }

 private:
  const std::unique_ptr<Transport> below_;
  std::vector<std::byte> first_;
};

}  // namespace

Result<Void> ManagementListener::listen(const Endpoint& endpoint) {
  if (nursery_.size() == 0) nursery_.spawn([this] { pending_connections_.watch(); });
  TRY(std::unique_ptr<Listener> listener, listen_transport(lane_, endpoint, options_));
  nursery_.spawn([this, listener = std::move(listener)]() mutable { accept_all(*listener); });
  return Void{};
}

void ManagementListener::accept_all(Listener& listener) {
  for (;;) {
    Result<std::unique_ptr<Transport>> accepted = listener.accept();
    if (accepted) {
      const bool is_near =
          (*accepted)->peer().host.empty();  // over the unix socket, which is root's
      nursery_.spawn([this, is_near, transport = std::move(*accepted)]() mutable {
        is_near ? serve(std::move(transport), nullptr) : serve_remote(std::move(transport));
      });
      continue;
    }
    if (accepted.error() == Errno::canceled) return;
    // Out of descriptors, most likely: others will end.
    log_.error("{}; trying again in a second", describe(accepted.error()));
    if (this_fiber::sleep_for(std::chrono::seconds(1)) == Wake::canceled) return;
  }
}

// Whatever comes over the network leaves descriptors and memory for this node's own business.
void ManagementListener::serve_remote(std::unique_ptr<Transport> transport) {
  if (remote_count_ >= remote_max_) {
    return log_.warning("{} is sent away: {} connections are open already", transport->peer().text,
                        remote_count_);
  }
  ++remote_count_;
  PendingConnections::TicketPtr ticket = pending_connections_.admit(*transport);
  serve(std::move(transport), std::move(ticket));
  --remote_count_;
}

void ManagementListener::serve(std::unique_ptr<Transport> transport,
                               PendingConnections::TicketPtr ticket) {
  std::array<std::byte, 4096> first;
  const iovec piece{.iov_base = first.data(), .iov_len = first.size()};
  const Result<std::size_t> count = transport->receive({&piece, 1});
  if (!count || *count == 0) return;
  const std::string_view head(reinterpret_cast<const char*>(first.data()), *count);
  const bool is_tls = static_cast<unsigned char>(head[0]) == tls_handshake;
  const bool is_rpc = (static_cast<unsigned char>(head[0]) & rpc_record_bit) != 0;
  auto replayed = std::make_unique<Replayed>(std::move(transport), std::span(first).first(*count));
  if (is_tls && head.contains(pool_protocol))
    return serve_node_(std::move(replayed), std::move(ticket));
  const bool is_near = replayed->peer().host.empty();
  const std::shared_ptr<TlsCredentials> credentials =
      is_near ? nullptr : management_credentials(working_directory_);
  if (credentials) {
    if (is_tls) return serve_secure(std::move(replayed), std::move(ticket), credentials);
    return log_.warning(
        "{} speaks no TLS, which {}/secure-access demands: make that file there, too",
        replayed->peer().text, working_directory_);
  }
  if (is_tls)
    return log_.warning("{} speaks TLS, and this node does not: make {}/secure-access here, too",
                        replayed->peer().text, working_directory_);
  if (!is_rpc) return serve_cli_(*replayed, std::move(ticket));
  serve_rpc(std::move(replayed), std::move(ticket));
}

void ManagementListener::serve_secure(std::unique_ptr<Transport> transport,
                                      PendingConnections::TicketPtr ticket,
                                      std::shared_ptr<TlsCredentials> credentials) {
  TransportOptions options = options_;
  options.tls = std::move(credentials);
  Result<std::unique_ptr<Transport>> greeted = greet_accepted(std::move(transport), options);
  if (greeted) return serve_rpc(*std::move(greeted), std::move(ticket));
  if (greeted.error() != Errno::canceled) log_.warning("{}", describe(greeted.error()));
}

void ManagementListener::serve_rpc(std::unique_ptr<Transport> transport,
                                   PendingConnections::TicketPtr ticket) {
  const std::string name = "management:" + transport->peer().text;
  const ConnectionPtr connection(
      new Connection(lane_, std::move(transport), programs_, ConnectionOptions{}, name));
  connection->set_pending(std::move(ticket), Connection::KnownBy::message);
  const Error reason = connection->run();
  log_.debug("connection of {} ended: {}", connection->peer().text, describe(reason));
}

}  // namespace ashlar::glusterd
