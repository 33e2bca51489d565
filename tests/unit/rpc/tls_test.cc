#include "rpc/tls/tls.h"

#include <gtest/gtest.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <filesystem>
#include <fstream>
#include <thread>
#include <utility>

#include "core/runtime/real_lane.h"
#include "core/storage/files.h"
#include "core/sync.h"
#include "rpc/tls/key_update.h"
#include "rpc/tls/openssl.h"

namespace ashlar {
namespace {

/// Two sides on a unix socket of one lane.
class Tls : public testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = (std::filesystem::temp_directory_path() / "tls-XXXXXX").string();
    directory_ = ::mkdtemp(pattern.data());
  }
  void TearDown() override { std::filesystem::remove_all(directory_); }

  std::shared_ptr<const TlsContext> identity(const std::string& name) {
    const Result<TlsIdentity> made = make_tls_identity(name);
    const std::string base = directory_ + "/" + name;
    std::ofstream(base + ".pem") << made->certificate;
    std::ofstream(base + ".key") << made->key;
    const auto context =
        TlsContext::load({.certificate = base + ".pem", .key = base + ".key"}, rules_);
    EXPECT_TRUE(context) << context.error().detail;
    return *context;
  }

  using Side = TlsTransport::Side;
  using Body = std::function<void(TlsTransport&)>;
  void talk(const Body& server, const Body& client) {
    RealLane lane;
    lane.spawn([&] {
      const Endpoint endpoint = Endpoint::unix_socket(directory_ + "/socket");
      auto listener = listen_transport(lane, endpoint, {});
      ASSERT_TRUE(listener);
      Nursery nursery;
      nursery.spawn([&] {
        auto below = (*listener)->accept();
        auto transport = TlsTransport::start(Side::server, *std::move(below), identity("server"));
        ASSERT_TRUE(transport) << transport.error().detail;
        server(**transport);
      });
      auto below = connect_transport(lane, endpoint, {});
      auto transport = TlsTransport::start(Side::client, *std::move(below), identity("client"));
      ASSERT_TRUE(transport) << transport.error().detail;
      client(**transport);
      (*transport)->shut_down();
      nursery.join();
      lane.stop();
    });
    lane.run();
  }

  std::string directory_;
  TlsRules rules_;
};

TEST_F(Tls, CarriesMoreThanASocketHolds) {
  std::string sent(3 << 20, 'x'), received;
  for (std::size_t i = 0; i < sent.size(); i += 1000) sent[i] = static_cast<char>('a' + i % 26);
  talk(
      [&](TlsTransport& transport) {
        std::string chunk(10000, 0);
        const iovec piece{.iov_base = chunk.data(), .iov_len = chunk.size()};
        for (;;) {
          const Result<std::size_t> count = transport.receive({&piece, 1});
          if (!count || *count == 0) return;
          received.append(chunk, 0, *count);
        }
      },
      [&](TlsTransport& transport) {
        for (std::size_t at = 0; at < sent.size();) {
          const iovec pieces[] = {
              {.iov_base = sent.data() + at, .iov_len = 1},
              {.iov_base = sent.data() + at + 1, .iov_len = sent.size() - at - 1}};
          const Result<std::size_t> count = transport.try_send(pieces);
          ASSERT_TRUE(count) << count.error().detail;
          at += *count;
          if (at < sent.size() && *count == 0) transport.wait_sendable();
        }
      });
  EXPECT_TRUE(received == sent);
}

/// The peer is OpenSSL's own, which reports each message of the protocol that it receives.
class TlsKeyUpdate : public Tls {
 protected:
  void SetUp() override {
    Tls::SetUp();
    rules_.key_records_max = 10;
    identity("peer");
    SSL_CTX_use_certificate_chain_file(peer_.get(), (directory_ + "/peer.pem").c_str());
    SSL_CTX_use_PrivateKey_file(peer_.get(), (directory_ + "/peer.key").c_str(), SSL_FILETYPE_PEM);
    SSL_CTX_set_num_tickets(peer_.get(), 0);
    SSL_CTX_set_msg_callback(
        peer_.get(), [](int, int, int type, const void* message, std::size_t, SSL*, void* count) {
          if (type == SSL3_RT_HANDSHAKE && *static_cast<const char*>(message) == SSL3_MT_KEY_UPDATE)
            ++*static_cast<int*>(count);
        });
    SSL_CTX_set_msg_callback_arg(peer_.get(), &updates_);
  }

  /// Sends 45 records to the peer, and returns how often the key has changed meanwhile.
  int count_updates(Side own_side) {
    const std::string path = directory_ + "/socket";
    std::filesystem::remove(path);
    sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
    path.copy(address.sun_path, sizeof address.sun_path - 1);
    const Descriptor listener(::socket(AF_UNIX, SOCK_STREAM, 0));
    EXPECT_EQ(::bind(listener.get(), reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
    EXPECT_EQ(::listen(listener.get(), 1), 0);
    std::string sent, received;
    std::thread peer([&] {
      const Descriptor socket(::accept(listener.get(), nullptr, nullptr));
      const std::unique_ptr<SSL, tls::Freed<SSL, SSL_free>> session(SSL_new(peer_.get()));
      SSL_set_fd(session.get(), socket.get());
      (own_side == Side::client ? SSL_set_accept_state : SSL_set_connect_state)(session.get());
      for (char byte = 0; SSL_read(session.get(), &byte, 1) == 1;) received += byte;
    });
    RealLane lane;
    lane.spawn([&] {
      auto below = connect_transport(lane, Endpoint::unix_socket(path), {});
      auto transport = TlsTransport::start(own_side, *std::move(below), identity("own"));
      for (char byte = 1; transport && byte <= 45; ++byte) {
        const iovec piece{.iov_base = &byte, .iov_len = 1};
        EXPECT_EQ((*transport)->try_send({&piece, 1}).value_or(0), 1u);
        sent += byte;
      }
      if (transport) (*transport)->shut_down();
      lane.stop();
    });
    lane.run();
    peer.join();
    EXPECT_EQ(received.size(), 45u);
    EXPECT_EQ(received, sent);
    return std::exchange(updates_, 0);
  }

  const std::unique_ptr<SSL_CTX, tls::Freed<SSL_CTX, SSL_CTX_free>> peer_{
      SSL_CTX_new(TLS_method())};
  int updates_ = 0;
};

TEST_F(TlsKeyUpdate, ChangesTheKeyAfterTheLimitOfRecords) {
  ASSERT_TRUE(tls::announce_key_updates(peer_.get()));
  EXPECT_EQ(count_updates(Side::client), 4);
  EXPECT_EQ(count_updates(Side::server), 4);
}

TEST_F(TlsKeyUpdate, KeepsTheKeyForAPeerThatHasNotAnnouncedSupport) {
  EXPECT_EQ(count_updates(Side::client), 0);
  EXPECT_EQ(count_updates(Side::server), 0);
}

TEST_F(TlsKeyUpdate, HttpsNeedsNoAnnouncement) {
  rules_.serves_https = true;
  EXPECT_EQ(count_updates(Side::server), 4);
}

TEST_F(Tls, BothSidesChangeTheirKeysWhileTheyTalk) {
  rules_.key_records_max = 2;
  const auto bounce = [](TlsTransport& transport, bool begins) {
    for (int round = 0; round < 20; ++round) {
      int number = round;
      const iovec piece{.iov_base = &number, .iov_len = sizeof number};
      if ((round % 2 == 0) == begins) {
        ASSERT_EQ(transport.try_send({&piece, 1}).value_or(0), sizeof number);
        continue;
      }
      number = -1;
      ASSERT_EQ(transport.receive({&piece, 1}).value_or(0), sizeof number);
      EXPECT_EQ(number, round);
    }
  };
  talk([&](TlsTransport& transport) { bounce(transport, false); },
       [&](TlsTransport& transport) { bounce(transport, true); });
}

TEST_F(Tls, EachSideKnowsTheOthersKeyAndOneSecret) {
  std::string server_secret, seen_by_server;
  talk(
      [&](TlsTransport& transport) {
        server_secret = transport.channel_secret();
        seen_by_server = transport.peer_key();
        EXPECT_FALSE(transport.is_certified());
      },
      [&](TlsTransport& transport) {
        EXPECT_EQ(transport.peer_key().size(), 64u);
        EXPECT_NE(transport.peer_key(), seen_by_server);
        EXPECT_EQ(transport.channel_secret().size(), 64u);
      });
  EXPECT_EQ(server_secret.size(), 64u);
  EXPECT_EQ(seen_by_server.size(), 64u);
}

/// The same certificate, which has ended in 2001.
std::string expired(const TlsIdentity& identity) {
  const auto memory = [](const std::string& text) {
    return tls::BioPtr(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
  };
  const tls::CertificatePtr certificate(
      PEM_read_bio_X509(memory(identity.certificate).get(), nullptr, nullptr, nullptr));
  const tls::KeyPtr key(
      PEM_read_bio_PrivateKey(memory(identity.key).get(), nullptr, nullptr, nullptr));
  ASN1_TIME_set_string(X509_getm_notAfter(certificate.get()), "20010101000000Z");
  X509_sign(certificate.get(), key.get(), EVP_sha256());
  const tls::BioPtr text(BIO_new(BIO_s_mem()));
  PEM_write_bio_X509(text.get(), certificate.get());
  char* data = nullptr;
  const long size = BIO_get_mem_data(text.get(), &data);
  return {data, static_cast<std::size_t>(size)};
}

TEST_F(Tls, CredentialsFollowTheirFiles) {
  const std::string base = directory_ + "/host";
  const auto write = [&](const std::string& ending, const std::string& text) {
    std::ofstream(base + ending) << text;
  };
  const TlsIdentity first = *make_tls_identity("host"), second = *make_tls_identity("host");
  RealLane lane;
  lane.spawn([&] {
    TlsCredentials credentials(
        {.certificate = base + ".pem", .key = base + ".key", .authorities = base + ".pem"},
        {.needs_authority = true});
    auto context = credentials.current();
    ASSERT_FALSE(context);
    EXPECT_TRUE(context.error().detail.contains("cannot read " + base + ".pem: No such file"))
        << context.error().detail;

    write(".pem", first.certificate);
    write(".key", first.key);
    context = credentials.current();
    ASSERT_TRUE(context) << context.error().detail;
    const std::string first_key = (*context)->own_key();

    write(".pem", second.certificate);  // half of a renewal
    context = credentials.current();
    ASSERT_TRUE(context);
    EXPECT_EQ((*context)->own_key(), first_key);
    write(".key", second.key);
    context = credentials.current();
    ASSERT_TRUE(context);
    EXPECT_NE((*context)->own_key(), first_key);

    write(".pem", expired(second));
    context = credentials.current();
    ASSERT_FALSE(context);
    EXPECT_TRUE(context.error().detail.contains(base + ".pem has expired: renew it"))
        << context.error().detail;
    lane.stop();
  });
  lane.run();
}

TEST_F(Tls, RulesNameWhatOpenSslDoesNotKnow) {
  identity("host");
  const std::string base = directory_ + "/host";
  const TlsFiles files{
      .certificate = base + ".pem", .key = base + ".key", .authorities = base + ".pem"};
  const auto refusal = [&](const TlsRules& rules) {
    const auto context = TlsContext::load(files, rules);
    return context ? "" : context.error().detail;
  };
  EXPECT_EQ(refusal({.needs_authority = true, .ciphers = "HIGH:!aNULL", .curves = "P-256"}), "");
  EXPECT_TRUE(
      refusal({.needs_authority = true, .ciphers = "TLS_NONE"}).contains("ssl.cipher-list"));
  EXPECT_TRUE(refusal({.needs_authority = true, .curves = "flat"}).contains("ssl.ec-curve"));
}

TEST_F(Tls, NamesTheFileThatCannotBeUsed) {
  std::ofstream(directory_ + "/bad.pem") << "no certificate";
  const auto context = TlsContext::load(
      {.certificate = directory_ + "/bad.pem", .key = directory_ + "/bad.pem", .authorities = ""});
  ASSERT_FALSE(context);
  EXPECT_TRUE(context.error().detail.contains("bad.pem")) << context.error().detail;
}

}  // namespace
}  // namespace ashlar
