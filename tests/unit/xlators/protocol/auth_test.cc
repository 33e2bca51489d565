// Who is let in: addresses, names and passwords, certificates.
#include "xlators/protocol/server/auth.h"

#include <gtest/gtest.h>

namespace ashlar::server {
namespace {

const NameCheck knows_alice = [](const std::string& name, const std::string& address) {
  return name == "alice" && address == "10.0.0.7";
};

Applicant from(const std::string& host, const std::string& subdir = "/") {
  return {.host = host, .port = 1000, .subdir = subdir, .username = {}, .password = {}};
}

Verdict by_lists(const std::string& allow, const std::string& reject, const Applicant& who) {
  OptionMap options;
  if (!allow.empty()) options["auth.addr./b.allow"] = allow;
  if (!reject.empty()) options["auth.addr./b.reject"] = reject;
  return judge_address(options, "/b", who, false, knows_alice);
}

TEST(AuthTest, AnEntryMeansAnAddressARangeAPatternOrAName) {
  const auto matches = [](std::string_view entry, const std::string& address) {
    return address_list::entry_matches(entry, address, knows_alice);
  };
  EXPECT_TRUE(matches("*", "10.0.0.7"));
  EXPECT_TRUE(matches("10.0.0.7", "10.0.0.7"));
  EXPECT_FALSE(matches("10.0.0.7", "10.0.0.8"));
  EXPECT_TRUE(matches("10.0.*", "10.0.0.7"));
  EXPECT_TRUE(matches("10.0.0.0/29", "10.0.0.7"));
  EXPECT_FALSE(matches("10.0.0.0/29", "10.0.0.8"));
  EXPECT_FALSE(matches("10.0.0.0/33", "10.0.0.0")) << "no range";
  EXPECT_TRUE(matches("fd00::/8", "fdff::1"));
  EXPECT_FALSE(matches("fd00::/8", "10.0.0.7"));
  EXPECT_TRUE(matches("fd00:0:0::1", "fd00::1")) << "written in another way";
  EXPECT_TRUE(matches("alice", "10.0.0.7"));
  EXPECT_FALSE(matches("alice", "10.0.0.8"));
  EXPECT_FALSE(matches("!alice", "10.0.0.7"));
  EXPECT_TRUE(matches("!alice", "10.0.0.8"));
}

TEST(AuthTest, TheOptionsMayChangeWhileANameIsResolved) {
  OptionMap options = {{"auth.addr./b.allow", "alice,10.0.0.8"}};
  const NameCheck reconfigures = [&](const std::string&, const std::string&) {
    options.begin()->second = "alice,10.0.0.9";
    return false;
  };
  EXPECT_EQ(judge_address(options, "/b", from("10.0.0.8"), false, reconfigures), Verdict::accept);
}

TEST(AuthTest, ARejectionWinsOverTheListOfThoseAllowed) {
  EXPECT_EQ(by_lists("10.0.0.7, 10.0.0.8", "", from("10.0.0.8")), Verdict::accept);
  EXPECT_EQ(by_lists("10.0.0.7", "", from("10.0.0.8")), Verdict::dont_care);
  EXPECT_EQ(by_lists("*", "10.0.0.8", from("10.0.0.8")), Verdict::reject);
  EXPECT_EQ(by_lists("", "", from("10.0.0.8")), Verdict::dont_care);
  EXPECT_FALSE(is_let_in({Verdict::accept, Verdict::reject}));
  EXPECT_TRUE(is_let_in({Verdict::accept, Verdict::dont_care}));
  EXPECT_FALSE(is_let_in({Verdict::dont_care, Verdict::dont_care}));
}

TEST(AuthTest, ADirectoryMayHaveAddressesOfItsOwn) {
  const std::string allow = "/home(10.0.0.7|10.0.0.8),/open";
  EXPECT_EQ(by_lists(allow, "", from("10.0.0.8", "/home")), Verdict::accept);
  EXPECT_EQ(by_lists(allow, "", from("10.0.0.9", "/home")), Verdict::dont_care);
  EXPECT_EQ(by_lists(allow, "", from("10.0.0.9", "/open")), Verdict::accept);
  EXPECT_EQ(by_lists(allow, "", from("10.0.0.8", "/")), Verdict::dont_care);
}

TEST(AuthTest, AnyUserCanSendFromAHighPort) {
  Applicant who = from("10.0.0.7");
  who.port = 40000;
  EXPECT_EQ(by_lists("*", "", who), Verdict::needs_privileged_port);
  EXPECT_FALSE(is_let_in({Verdict::needs_privileged_port, Verdict::dont_care}));
  EXPECT_EQ(judge_address({{"auth.addr./b.allow", "*"}}, "/b", who, true, knows_alice),
            Verdict::accept);
  who.key = "of a credential";
  EXPECT_EQ(by_lists("*", "", who), Verdict::accept);
}

TEST(AuthTest, TheKeywordAdmitsCredentialsAndTheOwnHost) {
  Applicant holder = from("10.0.0.7");
  EXPECT_EQ(by_lists("pool", "", holder), Verdict::dont_care);
  EXPECT_EQ(by_lists("pool", "", from("127.0.0.1")), Verdict::accept);
  holder.key = "of a credential";
  EXPECT_EQ(by_lists("10.0.0.8,pool", "", holder), Verdict::accept);
  EXPECT_EQ(by_lists("10.0.0.8", "", holder), Verdict::dont_care);
  EXPECT_EQ(by_lists("pool", "10.0.0.7", holder), Verdict::reject);
}

TEST(AuthTest, AHostThatHasNamedNoDirectoryMayWantAnyOfThem) {
  Applicant who = from("10.0.0.7");
  who.subdir.reset();
  EXPECT_EQ(by_lists("/home(10.0.0.7)", "/tmp(10.0.0.7)", who), Verdict::accept);
  EXPECT_EQ(by_lists("/home(10.0.0.8)", "", who), Verdict::dont_care);
  EXPECT_EQ(by_lists("/home(10.0.0.7)", "10.0.0.7", who), Verdict::reject);
}

TEST(AuthTest, AUserNeedsHerPassword) {
  const OptionMap options{{"auth.login./b.allow", "alice,bob"},
                          {"auth.login.alice.password", "open sesame"}};
  const auto verdict = [&](const std::string& user, const std::string& password, bool strict) {
    Applicant who = from("10.0.0.7");
    who.username = user;
    who.password = password;
    return judge_login(options, "/b", who, strict);
  };
  EXPECT_EQ(verdict("alice", "open sesame", true), Verdict::accept);
  for (const char* wrong : {"open sesam", "open sesame!", "Open sesame", "x"})
    EXPECT_EQ(verdict("alice", wrong, false), Verdict::reject) << wrong;
  EXPECT_EQ(verdict("bob", "open sesame", false), Verdict::reject) << "he has none";
  EXPECT_EQ(verdict("carol", "open sesame", false), Verdict::dont_care);
  EXPECT_EQ(verdict("carol", "open sesame", true), Verdict::reject);
  EXPECT_EQ(verdict("alice", "", false), Verdict::dont_care);
}

TEST(AuthTest, ACertificateMustHaveAListedName) {
  const OptionMap options{{"auth.login./b.ssl-allow", "alice, *.example.org"}};
  const auto verdict = [&](std::optional<std::string> name) {
    Applicant who = from("10.0.0.7");
    who.certified_name = std::move(name);
    return judge_certificate(options, "/b", who);
  };
  EXPECT_EQ(verdict("alice"), Verdict::accept);
  EXPECT_EQ(verdict("host.example.org"), Verdict::accept);
  EXPECT_EQ(verdict("mallory"), Verdict::reject);
  EXPECT_EQ(verdict(std::nullopt), Verdict::dont_care) << "without TLS, others decide";
}

TEST(AuthTest, BlanksSeparateAddressesButNotTheNameOfADirectory) {
  EXPECT_EQ(by_lists("*", "10.0.0.7 10.0.0.8", from("10.0.0.8")), Verdict::reject);
  EXPECT_EQ(by_lists("/a b (10.0.0.7 10.0.0.8)", "", from("10.0.0.8", "/a b")), Verdict::accept);
  EXPECT_EQ(by_lists("/a b(10.0.0.8)", "", from("10.0.0.8", "/a")), Verdict::dont_care);
}

TEST(AuthTest, ADirectoryHasOneSpelling) {
  EXPECT_EQ(address_list::normal_path(""), "/");
  EXPECT_EQ(address_list::normal_path("//"), "/");
  EXPECT_EQ(address_list::normal_path("a//b/"), "/a/b");
  EXPECT_EQ(by_lists("*", "/home/(10.0.0.8)", from("10.0.0.8", "/home")), Verdict::reject);
}

}  // namespace
}  // namespace ashlar::server
