// The TLS transport: handshake, encryption and decryption through memory buffers.
#include "rpc/tls/tls.h"

#include <fmt/format.h>
#include <openssl/bio.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <array>
#include <cstring>

#include "core/check.h"
#include "core/sync.h"
#include "rpc/tls/diagnosis.h"
#include "rpc/tls/key_update.h"
#include "rpc/tls/openssl.h"

namespace ashlar {
namespace {

using tls::hex;

constexpr std::size_t record_bytes = 16 << 10;
/// Encrypted, or received, at a time.
constexpr std::size_t batch_bytes = 4 * record_bytes;
constexpr Nanos handshake_wait = std::chrono::seconds(10);
/// A client waits for a paused server as long as it does on an established connection.
constexpr Nanos server_pause_max = std::chrono::seconds(42);

// --- What OpenSSL reads from and writes to ------------------------------------------------------

int read_buffer(BIO* bio, char* into, int wanted) {
  auto& buffers = *static_cast<TlsBuffers*>(BIO_get_data(bio));
  BIO_clear_retry_flags(bio);
  const std::size_t count = std::min<std::size_t>(wanted, buffers.end - buffers.read);
  if (count == 0) {
    BIO_set_retry_read(bio);
    return -1;
  }
  std::memcpy(into, buffers.in.data() + buffers.read, count);
  buffers.read += count;
  return static_cast<int>(count);
}

int write_buffer(BIO* bio, const char* data, int size) {
  static_cast<TlsBuffers*>(BIO_get_data(bio))->out.append(data, static_cast<std::size_t>(size));
  return size;
}

long control_buffer(BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1 : 0; }

BIO* make_bio(TlsBuffers& buffers) {
  static BIO_METHOD* const method = [] {
    BIO_METHOD* const made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "ashlar");
    check(made != nullptr, "there is memory for a method");
    BIO_meth_set_read(made, read_buffer);
    BIO_meth_set_write(made, write_buffer);
    BIO_meth_set_ctrl(made, control_buffer);
    return made;
  }();
  BIO* const bio = BIO_new(method);
  check(bio != nullptr, "there is memory for a buffer");
  BIO_set_data(bio, &buffers);
  BIO_set_init(bio, 1);
  return bio;
}

}  // namespace

std::string credential_key_of(const Transport& transport) {
  const auto* secure = dynamic_cast<const TlsTransport*>(&transport);
  return secure != nullptr && secure->uses_credential() ? secure->peer_key() : "";
}

std::string make_secret() {
  std::array<unsigned char, 32> bytes{};
  check(RAND_bytes(bytes.data(), bytes.size()) == 1, "the system gives random bytes");
  return hex(bytes);
}

std::string keyed_digest(std::string_view key, std::string_view text) {
  std::array<unsigned char, 32> digest{};
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data(), nullptr);
  return hex(digest);
}

bool is_same_secret(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

// --- Handshake ----------------------------------------------------------------------------------

TlsTransport::TlsTransport(std::unique_ptr<Transport> below,
                           std::shared_ptr<const TlsContext> context)
    : below_(std::move(below)),
      context_(std::move(context)),
      session_(SSL_new(context_->context_)) {
  check(session_ != nullptr, "there is memory for a TLS session");
  peer_ = below_->peer();
  buffers_.in.resize(batch_bytes);
  BIO* const bio = make_bio(buffers_);
  SSL_set_bio(session_, bio, bio);
  SSL_set_app_data(session_, &refused_);
}

TlsTransport::~TlsTransport() { SSL_free(session_); }

Result<std::unique_ptr<TlsTransport>> TlsTransport::start(
    Side side, std::unique_ptr<Transport> below, std::shared_ptr<const TlsContext> context) {
  std::unique_ptr<TlsTransport> made(new TlsTransport(std::move(below), std::move(context)));
  TRY_VOID(made->shake_hands(side));
  if (!made->context_->serves_https()) TRY_VOID(made->read_peer_certificate());
  return made;
}

// A timer ends the handshake with a silent peer.
Result<Void> TlsTransport::shake_hands(Side side) {
  Nursery timer;
  timer.spawn([this, wait = side == Side::server ? handshake_wait : server_pause_max] {
    if (this_fiber::sleep_for(wait) == Wake::timed_out) below_->shut_down();
  });
  Result<Void> done = agree(side);
  // A client that speaks plain HTTP to an HTTPS server gets no alert, and would wait for a reply.
  if (!done && done.error().origin == "tls" && side == Side::server && !context_->serves_https())
    wait_for_close();
  timer.close();
  return done;
}

Result<Void> TlsTransport::agree(Side side) {
  if (side == Side::client) {
    SSL_set_connect_state(session_);
  } else {
    SSL_set_accept_state(session_);
  }
  for (;;) {
    // Signatures take a millisecond, and more stack than a fiber has.
    const auto step = offload([this]() -> Result<int> {
      ERR_clear_error();
      const int done = SSL_do_handshake(session_);
      const int state = done == 1 ? SSL_ERROR_NONE : SSL_get_error(session_, done);
      if (state == SSL_ERROR_NONE || state == SSL_ERROR_WANT_READ) return state;
      return std::unexpected(trouble());
    });
    for (;;) {
      const Result<bool> is_sent = flush();
      if (!is_sent) return std::unexpected(step ? is_sent.error() : step.error());
      if (*is_sent) break;
      if (wait_sendable() == Wake::canceled) return fail(Errno::canceled, "tls");
    }
    if (!step) return std::unexpected(step.error());
    if (*step == SSL_ERROR_NONE) return Void{};
    const Result<bool> goes_on = pull();
    if (!goes_on && goes_on.error() == Errno::canceled) return std::unexpected(goes_on.error());
    if (!goes_on || !*goes_on) return std::unexpected(broken_off());
  }
}

Error TlsTransport::trouble() const {
  if (uses_credential()) return tls::credential_trouble(session_, peer_.text, context_->files());
  if (context_->needs_authority())
    return tls::trouble(session_, peer_.text, refused_, context_->files());
  return {Errno::proto, "tls", fmt::format("no TLS with {}: {}", peer_.text, tls::take_error())};
}

Error TlsTransport::broken_off() const {
  if (uses_credential() && SSL_is_server(session_) == 0)
    return {Errno::connreset, "tls",
            fmt::format("{} ended the connection; check that its pool has issued the credential {}",
                        peer_.text, context_->files().certificate)};
  if (context_->needs_authority() && !uses_credential()) return tls::broken_off(peer_.text);
  return {Errno::connreset, "tls", peer_.text + " ended the connection"};
}

// Closing a socket with unread data makes the kernel reset the connection, and the alert that
// explains the failure may be lost.
void TlsTransport::wait_for_close() {
  for (;;) {
    buffers_.read = buffers_.end;
    const Result<bool> goes_on = pull();
    if (!goes_on || !*goes_on) return;
  }
}

Result<Void> TlsTransport::read_peer_certificate() {
  const tls::CertificatePtr certificate(SSL_get1_peer_certificate(session_));
  if (certificate != nullptr) peer_key_ = tls::digest_of_key(certificate.get());
  if (peer_key_.empty()) return fail(Errno::proto, "tls", peer_.text + " has shown no certificate");
  is_certified_ = SSL_get_verify_result(session_) == X509_V_OK;
  peer_.certified_name = tls::common_name(certificate.get());
  return Void{};
}

std::string TlsTransport::channel_secret() const {
  std::array<unsigned char, 32> secret{};
  constexpr std::string_view label = "EXPORTER-ashlar-channel";
  const int done = SSL_export_keying_material(session_, secret.data(), secret.size(), label.data(),
                                              label.size(), nullptr, 0, 0);
  check(done == 1, "a session in TLS 1.3 has a secret to export");
  return hex(secret);
}

// --- Data ---------------------------------------------------------------------------------------

Result<bool> TlsTransport::pull() {
  check(buffers_.read == buffers_.end, "the session has read all there was");
  const iovec piece{.iov_base = buffers_.in.data(), .iov_len = buffers_.in.size()};
  TRY(const std::size_t count, below_->receive({&piece, 1}));
  await_session();
  buffers_.read = 0;
  buffers_.end = count;
  return count > 0;
}

Result<bool> TlsTransport::flush() {
  while (buffers_.sent < buffers_.out.size()) {
    const iovec piece{.iov_base = buffers_.out.data() + buffers_.sent,
                      .iov_len = buffers_.out.size() - buffers_.sent};
    TRY(const std::size_t count,
        below_io_ ? below_io_->send_now({&piece, 1}) : below_->try_send({&piece, 1}));
    if (count == 0) return false;
    buffers_.sent += count;
  }
  buffers_.out.clear();
  buffers_.sent = 0;
  return true;
}

std::size_t TlsTransport::decrypt(std::span<const iovec> into) {
  std::size_t done = 0;
  for (const iovec& piece : into) {
    for (std::size_t at = 0; at < piece.iov_len && !broken_;) {
      ERR_clear_error();
      std::size_t count = 0;
      if (SSL_read_ex(session_, static_cast<char*>(piece.iov_base) + at, piece.iov_len - at,
                      &count) == 1) {
        has_heard_ = true;
        at += count;
        done += count;
        continue;
      }
      const int state = SSL_get_error(session_, 0);
      has_ended_ = state == SSL_ERROR_ZERO_RETURN;
      if (state != SSL_ERROR_WANT_READ && !has_ended_) broken_ = trouble();
      return done;
    }
  }
  return done;
}

Result<std::size_t> TlsTransport::receive(std::span<const iovec> into) {
  if (std::ranges::all_of(into, [](const iovec& piece) { return piece.iov_len == 0; })) return 0;
  await_session();
  for (;;) {
    // If there is data, the next call reports the error or the end.
    if (const std::size_t done = decrypt(into); done > 0) return done;
    if (broken_) return std::unexpected(*broken_);
    if (has_ended_) return std::size_t{0};
    TRY_VOID(flush());  // an answer of the session's own, if any
    const Result<bool> goes_on = pull();
    if (goes_on && *goes_on) continue;
    await_session();
    // In TLS 1.3 a client learns only now that its certificate did not pass.
    const bool is_cut = goes_on || goes_on.error() == Errno::connreset;
    if (is_cut && !has_heard_ && SSL_is_server(session_) == 0) return std::unexpected(broken_off());
    if (!goes_on) return std::unexpected(goes_on.error());
    return std::size_t{0};
  }
}

Result<std::size_t> TlsTransport::try_send(std::span<const iovec> pieces) {
  return is_transferring_ ? 0 : send_now(pieces);
}

Wake TlsTransport::wait_sendable() {
  if (!is_transferring_) return below_->wait_sendable();
  await_session();
  return Wake::signaled;
}

// Data must not be encrypted twice. Ciphertext that does not fit into the socket is kept, and its
// plaintext bytes are reported as sent once it has left.
Result<std::size_t> TlsTransport::send_now(std::span<const iovec> pieces) {
  TRY(bool is_sent, flush());
  if (!is_sent) return std::size_t{0};
  const std::size_t before = std::exchange(owed_, 0);
  TRY(const std::size_t fresh, encrypt(pieces, before));
  TRY(is_sent, flush());
  if (is_sent) return before + fresh;
  owed_ = fresh;
  return before;
}

// Each piece gets records of its own. GlusterFS waits for the socket after each message: one that
// came in the same record as the last would lie in its TLS session until something else arrives.
Result<std::size_t> TlsTransport::encrypt(std::span<const iovec> pieces, std::size_t skip) {
  std::size_t done = 0;
  for (const iovec& piece : pieces) {
    std::size_t at = std::min(skip, piece.iov_len);
    skip -= at;
    while (at < piece.iov_len && done < batch_bytes) {
      ERR_clear_error();
      TRY_VOID(count_record());
      std::size_t written = 0;
      if (SSL_write_ex(session_, static_cast<const char*>(piece.iov_base) + at,
                       std::min(piece.iov_len - at, record_bytes), &written) != 1)
        return std::unexpected(trouble());
      at += written;
      done += written;
    }
  }
  return done;
}

// Each side limits the use of its own key, so the peer is not asked to change its key too. OpenSSL
// sends the message with the next write. TLS 1.2, which only HTTPS accepts, has no such message.
Result<Void> TlsTransport::count_record() {
  if (!context_->serves_https() && !tls::peer_accepts_key_updates(session_)) return Void{};
  if (key_records_ >= context_->key_records_max_ && SSL_version(session_) == TLS1_3_VERSION &&
      SSL_is_init_finished(session_) == 1) {
    if (SSL_key_update(session_, SSL_KEY_UPDATE_NOT_REQUESTED) != 1)
      return std::unexpected(trouble());
    key_records_ = 0;
  }
  ++key_records_;
  return Void{};
}

void TlsTransport::shut_down() {
  // The close_notify alert is best effort.
  if (!is_transferring_) {
    ERR_clear_error();
    SSL_shutdown(session_);
    (void)flush();
  }
  below_->shut_down();
}

// --- Transfers ----------------------------------------------------------------------------------

void TlsTransport::await_session() {
  if (!is_transferring_) return;
  turn_.lock();
  turn_.unlock();
}

std::size_t TlsTransport::receivable_bytes() const {
  return below_io_->receivable_bytes() + (is_transferring_ ? 0 : buffers_.end - buffers_.read);
}

void TlsTransport::transfer(Task work) {
  turn_.lock();
  is_transferring_ = true;
  below_io_->transfer(std::move(work));
  is_transferring_ = false;
  turn_.unlock();
}

Result<std::size_t> TlsTransport::receive_now(std::span<const iovec> into) {
  for (;;) {
    if (const std::size_t done = decrypt(into); done > 0 || broken_ || has_ended_) return done;
    check(buffers_.read == buffers_.end, "the session has read all there was");
    const iovec piece{.iov_base = buffers_.in.data(), .iov_len = buffers_.in.size()};
    TRY(const std::size_t count, below_io_->receive_now({&piece, 1}));
    if (count == 0) return count;
    buffers_.read = 0;
    buffers_.end = count;
  }
}

}  // namespace ashlar
