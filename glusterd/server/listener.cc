// Accepts management connections, detects their protocol and enforces secure-access.
#include "glusterd/server/listener.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <string_view>

#include "glusterd/pool/links.h"
#include "protocol/provisioner/login.h"
#include "rpc/server.h"
#include "rpc/tls/secure_access.h"

namespace ashlar::glusterd {
namespace {

constexpr unsigned char rpc_record_bit = 0x80;
constexpr unsigned char tls_handshake = 0x16;

/// A transport that first returns the bytes that protocol detection has already read.
class PrefixedTransport final : public Transport {
 public:
  PrefixedTransport(std::unique_ptr<Transport> below, std::span<const std::byte> first)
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
  while (std::unique_ptr<Transport> accepted = next_connection(listener, log_)) {
    const bool is_unix_socket = accepted->peer().host.empty();
    nursery_.spawn([this, is_unix_socket, transport = std::move(accepted)]() mutable {
      is_unix_socket ? serve(std::move(transport), nullptr) : serve_remote(std::move(transport));
    });
  }
}

// The limit on network connections reserves descriptors and memory for this node's own work.
void ManagementListener::serve_remote(std::unique_ptr<Transport> transport) {
  if (remote_count_ >= remote_max_) {
    return log_.warning(
        "rejected the connection from {}: the limit of {} network connections is reached",
        transport->peer().text, remote_count_);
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
  auto prefixed =
      std::make_unique<PrefixedTransport>(std::move(transport), std::span(first).first(*count));
  if (is_tls && head.contains(pool_protocol))
    return serve_node_(std::move(prefixed), std::move(ticket));
  if (is_tls && head.contains(provisioner::tls_protocol))
    return serve_provisioner_(std::move(prefixed), std::move(ticket));
  const bool is_unix_socket = prefixed->peer().host.empty();
  const std::shared_ptr<TlsCredentials> credentials =
      is_unix_socket ? nullptr : management_credentials(working_directory_);
  if (!is_unix_socket && asks_for_credential(head, credentials != nullptr))
    if (std::shared_ptr<TlsCredentials> own = access_.credential())
      return serve_secure(std::move(prefixed), std::move(ticket), std::move(own));
  if (asks_for_credential(head, true))
    return log_.warning("{} has a credential, but this pool has issued none",
                        prefixed->peer().text);
  if (credentials) {
    if (is_tls) return serve_secure(std::move(prefixed), std::move(ticket), credentials);
    return log_.warning(
        "{} speaks no TLS, which {}/secure-access requires: create that file on the client's host "
        "too",
        prefixed->peer().text, working_directory_);
  }
  if (is_tls)
    return log_.warning(
        "{} speaks TLS, and this node does not: create {}/secure-access on this node too",
        prefixed->peer().text, working_directory_);
  if (!is_rpc) return serve_cli_(*prefixed, std::move(ticket));
  serve_rpc(std::move(prefixed), std::move(ticket));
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
      new Connection(lane_, std::move(transport), programs_, {.budget = budget_}, name));
  connection->set_pending(std::move(ticket), Connection::KnownBy::message);
  const Error reason = connection->run();
  log_.debug("connection of {} ended: {}", connection->peer().text, describe(reason));
}

}  // namespace ashlar::glusterd
