// TLS 1.3 around any transport, with certificates on both sides. The caller decides whether to
// trust the peer, by the key that the peer has proved to own. TlsRules::serves_https selects the
// server side of HTTPS instead, where the client has no certificate.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/sync.h"
#include "rpc/tls/context.h"
#include "rpc/transport/transfer_io.h"
#include "rpc/transport/transport.h"

struct ssl_st;

namespace ashlar {

/// Encrypted bytes between the session and the transport below.
struct TlsBuffers {
  std::vector<char> in;  ///< What was received: from `read` to `end`.
  std::size_t read = 0, end = 0;
  std::string out;  ///< What is to be sent, from `sent` on.
  std::size_t sent = 0;
};

/// Both directions use the same OpenSSL session, which only one thread may use at a time. While a
/// transfer has it, the fibers of the other direction wait.
class TlsTransport final : public Transport, private TransferIo {
 public:
  enum class Side : std::uint8_t { client, server };

  /// Shakes hands over `below`. Suspends.
  /// errors  proto: the other side speaks no TLS 1.3 · acces: a certificate does not pass, here or
  ///         there, and what to
  ///         do about it · as `below`
  static Result<std::unique_ptr<TlsTransport>> start(Side side, std::unique_ptr<Transport> below,
                                                     std::shared_ptr<const TlsContext> context);
  ~TlsTransport() override;

  Result<std::size_t> receive(std::span<const iovec> into) override;
  Result<std::size_t> try_send(std::span<const iovec> pieces) override;
  Wake wait_sendable() override;
  void shut_down() override;
  TransferIo* transfer_io() override { return below_io_ ? this : nullptr; }

  /// SHA-256 of the peer's public key, in hexadecimal digits: it stays when the certificate is
  /// renewed.
  const std::string& peer_key() const { return peer_key_; }
  /// One of the authorities has signed the peer's certificate.
  bool is_certified() const { return is_certified_; }
  bool uses_credential() const { return context_->is_credential(); }
  /// A secret that only the two ends of this connection know (a TLS exporter).
  std::string channel_secret() const;

 private:
  TlsTransport(std::unique_ptr<Transport> below, std::shared_ptr<const TlsContext> context);
  Result<Void> shake_hands(Side side);
  Result<Void> agree(Side side);
  Result<Void> read_peer_certificate();
  /// The error of the OpenSSL call that has just failed on this thread.
  Error trouble() const;
  /// The error for a peer that closed the connection before it sent any data.
  Error broken_off() const;
  /// Waits until the peer has seen why it is refused, and ended the connection.
  void wait_for_close();
  /// Receives what comes next, for the session to read; false at the end of the stream. Suspends.
  Result<bool> pull();
  /// Sends what the session has produced; false when not all of it fits now.
  Result<bool> flush();
  /// Encrypts what comes after the first `skip` bytes, up to batch_bytes of it. Gives how much.
  Result<std::size_t> encrypt(std::span<const iovec> pieces, std::size_t skip);
  /// Counts the record that is about to be encrypted, and changes the key first if that is due.
  Result<Void> count_record();
  /// Decrypts what has been received, and returns how much. Sets broken_ or has_ended_ if the
  /// stream ends after that.
  std::size_t decrypt(std::span<const iovec> into);
  /// After this the caller may use the session until it suspends. Suspends during a transfer.
  void await_session();

  std::size_t receivable_bytes() const override;
  void transfer(Task work) override;
  Result<std::size_t> send_now(std::span<const iovec> pieces) override;
  Result<std::size_t> receive_now(std::span<const iovec> into) override;

  const std::unique_ptr<Transport> below_;
  TransferIo* const below_io_ = below_->transfer_io();
  Mutex turn_;  ///< Lets the two directions have the session in turn.
  bool is_transferring_ = false;
  const std::shared_ptr<const TlsContext> context_;
  ssl_st* const session_;
  TlsBuffers buffers_;
  std::size_t owed_ = 0;  // the caller's bytes that are encrypted, and not reported as sent yet
  std::uint32_t key_records_ = 0;  // sent under the current key
  std::string refused_;            // whose certificate did not pass
  std::optional<Error> broken_;
  bool has_heard_ = false, has_ended_ = false;
  std::string peer_key_;
  bool is_certified_ = false;
};

/// Returns the peer's key if it has shown a credential of the pool, and otherwise nothing.
std::string credential_key_of(const Transport& transport);

/// Returns 32 cryptographically random bytes as hexadecimal digits.
std::string make_secret();
/// HMAC-SHA-256, in hexadecimal digits.
std::string keyed_digest(std::string_view key, std::string_view text);
/// Compares in constant time.
bool is_same_secret(std::string_view a, std::string_view b);

}  // namespace ashlar
