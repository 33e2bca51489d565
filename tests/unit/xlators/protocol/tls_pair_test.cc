// protocol/client and protocol/server with each other, over TLS.
#include <filesystem>
#include <fstream>

#include "rpc/tls/context.h"
#include "tests/unit/xlators/protocol/pair.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

class TlsPairTest : public PairTest {
 protected:
  void SetUp() override {
    std::string pattern = (std::filesystem::temp_directory_path() / "tls-pair-XXXXXX").string();
    directory_ = ::mkdtemp(pattern.data());
    for (const char* who : {"brick", "client"}) {
      give_certificate(who);
      trusted_ += read(std::string(who) + ".pem");
    }
    write("both.ca", trusted_);
    server_options = options_of("brick");
    client_options = options_of("client");
    script = [](FakeChild& child) {
      child.on<Stat>(
          [](Call&, Stat&) -> Result<Stat::Reply> { return Stat::Reply{.stat = file(20)}; });
    };
  }
  void TearDown() override { std::filesystem::remove_all(directory_); }

  void give_certificate(const std::string& who) {
    const Result<TlsIdentity> made = make_tls_identity(who + "1.example");
    ASSERT_TRUE(made);
    write(who + ".key", made->key);
    write(who + ".pem", made->certificate);
  }
  OptionMap options_of(const std::string& who) const {
    return {{"transport.socket.ssl-enabled", "on"},
            {"transport.socket.ssl-own-cert", path(who + ".pem")},
            {"transport.socket.ssl-private-key", path(who + ".key")},
            {"transport.socket.ssl-ca-list", path("both.ca")}};
  }
  std::string path(const std::string& name) const { return directory_ + "/" + name; }
  void write(const std::string& name, const std::string& text) const {
    std::ofstream(path(name)) << text;
  }
  std::string read(const std::string& name) const {
    std::ifstream file(path(name));
    return {std::istreambuf_iterator<char>(file), {}};
  }
  bool can_stat() { return send(Stat{.loc = Loc::of(inode(20))}).has_value(); }
  std::string refusal() const {
    for (const Event& event : events)
      if (const auto* refused = std::get_if<AuthFailed>(&event)) return refused->reason;
    return "";
  }
  /// Until the client has been let in or refused.
  void wait_for_news() {
    for (int i = 0; i < 1000 && events.empty(); ++i) this_fiber::sleep_for(10ms);
  }

  std::string directory_;
  std::string trusted_;
};

INSTANTIATE_TEST_SUITE_P(Seeds, TlsPairTest, testing::Range(1, 4));

TEST_P(TlsPairTest, CarriesFops) {
  with([&] {
    EXPECT_TRUE(can_stat());
    EXPECT_EQ(count<ChildUp>(), 1);
  });
}

TEST_P(TlsPairTest, LetsInWhoseNameIsAllowed) {
  server_options["auth.login./b1.ssl-allow"] = "other,client?.example";
  with([&] { EXPECT_TRUE(can_stat()); });
}

TEST_P(TlsPairTest, RefusesOtherNames) {
  server_options["auth.login./b1.ssl-allow"] = "other,client2.example";
  with([&] {
    wait_for_news();
    EXPECT_TRUE(refusal().contains("Authentication failed")) << refusal();
  });
}

TEST_P(TlsPairTest, NamesTheCertificateThatIsMissing) {
  client_options["transport.socket.ssl-own-cert"] = path("nowhere.pem");
  with([&] {
    wait_for_news();
    EXPECT_TRUE(refusal().contains("cannot read " + path("nowhere.pem"))) << refusal();
  });
}

TEST_P(TlsPairTest, SaysWhoseAuthorityIsMissing) {
  write("both.ca", read("brick.pem"));
  with([&] {
    wait_for_news();
    EXPECT_TRUE(refusal().contains("does not accept the certificate " + path("client.pem")))
        << refusal();
    // It is added: the client, which goes on trying, comes in.
    write("both.ca", trusted_);
    for (int i = 0; i < 1000 && count<ChildUp>() == 0; ++i) this_fiber::sleep_for(10ms);
    EXPECT_TRUE(can_stat());
  });
}

TEST_P(TlsPairTest, SaysThatOneSideSpeaksNoTls) {
  server_options["transport.socket.ssl-enabled"] = "off";
  with([&] {
    wait_for_news();
    const Result<Stat::Reply> reply = send(Stat{.loc = Loc::of(inode(20))});
    ASSERT_FALSE(reply);
    EXPECT_TRUE(reply.error().detail.contains("client.ssl and server.ssl")) << reply.error().detail;
  });
}

TEST_P(TlsPairTest, RenewedCertificatesNeedNoNewConnection) {
  with([&] {
    ASSERT_TRUE(can_stat());
    give_certificate("client");
    give_certificate("brick");
    write("both.ca", read("client.pem") + read("brick.pem"));
    EXPECT_TRUE(can_stat());
    EXPECT_EQ(count<ChildConnecting>() + count<ChildDown>(), 0);
    restart_brick();
    EXPECT_TRUE(can_stat());  // with the new ones, as the old ones are trusted no more
  });
}

TEST_P(TlsPairTest, SwitchingItOnTakesEffectAtOnce) {
  const OptionMap secure_server = server_options, secure_client = client_options;
  server_options["transport.socket.ssl-enabled"] = "off";
  client_options["transport.socket.ssl-enabled"] = "off";
  with([&] {
    ASSERT_TRUE(can_stat());
    const auto change = [](Graph& graph, const char* name, const OptionMap& tls) {
      GraphSpec spec = graph.spec();
      for (XlatorSpec& one : spec)
        if (one.name == name)
          for (const auto& [key, value] : tls) one.options[key] = value;
      const Result<bool> changed = graph.reconfigure(spec);
      EXPECT_TRUE(changed && *changed);
    };
    change(*brick, "server", secure_server);
    change(*client, "leaf", secure_client);
    EXPECT_TRUE(can_stat());
    EXPECT_EQ(count<ChildConnecting>(), 1);
  });
}

}  // namespace
}  // namespace ashlar
