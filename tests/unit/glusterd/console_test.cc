// Who may use the console: tokens, sessions and the origin of requests.
#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>

#include "core/runtime/sim_lane.h"
#include "core/sync.h"
#include "fixtures.h"
#include "glusterd/console/access.h"

namespace ashlar::glusterd {
namespace {

class ConsoleAccessTest : public testing::Test {
 protected:
  /// Returns the role, "refused", or "error".
  std::string role(HttpChannel channel, const std::string& header, const std::string& value) {
    const auto user = access_.identify({.headers = {{header, value}}, .channel = channel});
    return !user ? "error" : *user ? console_role_name((*user)->is_operator) : "refused";
  }
  /// Returns the value of the Cookie header, or "" if the login fails.
  std::string log_in(const std::string& form) {
    const std::string line =
        access_.log_in({.body = form, .channel = HttpChannel::tls}).value_or(" ;");
    const std::size_t start = line.find(' ') + 1;
    return line.substr(start, line.find(';') - start);
  }
  void run(Task test) {
    lane_.spawn(std::move(test));
    lane_.run();
  }

  const TempDir directory_;
  const Settings settings_{.working_directory = directory_.path(), .monitoring_port = 9713};
  const std::string token_file_ = directory_.path() + "/dashboard.token";
  ConsoleSettings pool_{.tokens = {{"ann", console_token_digest("of ann"), true},
                                   {"bob", console_token_digest("of bob"), false}}};
  SimLane lane_{1};
  ConsoleAccess access_{lane_, settings_, pool_};
};

TEST_F(ConsoleAccessTest, TheTokenOfTheNodeIsReadOnlyAndTheOnlyOneWithoutTls) {
  run([&] {
    using enum HttpChannel;
    access_.create_node_token();
    EXPECT_EQ(role(plain, "host", "localhost"), "refused");
    EXPECT_EQ(role(unix_socket, "authorization", "Bearer of ann"), "read-only");
    EXPECT_EQ(role(plain, "authorization", "Bearer of ann"), "refused");
    EXPECT_EQ(role(tls, "authorization", "Bearer of ann"), "operator");
    EXPECT_EQ(role(tls, "authorization", "Bearer " + pool_.tokens[0].digest), "refused");
    std::ofstream(token_file_) << "0123456789abcdef\n";
    for (const HttpChannel channel : {plain, tls}) {
      for (const char* right :
           {"Bearer 0123456789abcdef", "bearer 0123456789abcdef", "Basic dTowMTIzNDU2Nzg5YWJjZGVm"})
        EXPECT_EQ(role(channel, "authorization", right), "read-only") << right;
      for (const char* wrong : {"Bearer 0123456789abcde", "Bearer", "Basic !", "Basic dTo=", ""})
        EXPECT_EQ(role(channel, "authorization", wrong), "refused") << wrong;
    }
    std::filesystem::permissions(token_file_, std::filesystem::perms::all);
    EXPECT_EQ(role(plain, "authorization", "Bearer 0123456789abcdef"), "error");
    EXPECT_EQ(role(tls, "authorization", "Bearer 0123456789abcdef"), "refused");
  });
}

TEST_F(ConsoleAccessTest, ASessionEndsWithLogoutItsTokenOrItsTime) {
  run([&] {
    using enum HttpChannel;
    for (const char* wrong : {"", "token=", "token=of", "other=of+ann"})
      EXPECT_EQ(log_in(wrong), "") << wrong;
    const std::string first = log_in("token=of+ann"), second = log_in("x=y&token=of%20ann"),
                      third = log_in("token=of+bob");
    EXPECT_EQ(role(tls, "cookie", "other=1; " + first), "operator");
    access_.log_out({.headers = {{"cookie", first}}});
    EXPECT_EQ(role(tls, "cookie", first), "refused");
    for (int i = 0; i < 100; ++i) log_in("token=of+bob");
    EXPECT_EQ(role(tls, "cookie", third), "refused") << "a token has a bounded number of sessions";
    EXPECT_EQ(role(tls, "cookie", second), "operator");
    pool_.tokens.erase(pool_.tokens.begin());
    EXPECT_EQ(role(tls, "cookie", second), "refused");
    const std::string last = log_in("token=of+bob");
    EXPECT_EQ(role(tls, "cookie", last), "read-only");
    this_fiber::sleep_for(std::chrono::hours(12));
    EXPECT_EQ(role(tls, "cookie", last), "refused");
  });
}

TEST(ConsoleOrigin, MustBeTheConsoleItself) {
  const auto is_foreign = [](const char* header, const char* value) {
    return is_cross_origin(
        {.headers = {{"host", "a:9714"}, {header, value}}, .channel = HttpChannel::tls});
  };
  EXPECT_FALSE(is_foreign("user-agent", "curl"));
  EXPECT_FALSE(is_foreign("origin", "https://a:9714"));
  EXPECT_FALSE(is_foreign("sec-fetch-site", "same-origin"));
  for (const char* origin : {"https://a:9000", "http://a:9714", "https://b:9714", "null"})
    EXPECT_TRUE(is_foreign("origin", origin)) << origin;
  for (const char* site : {"same-site", "cross-site"})
    EXPECT_TRUE(is_foreign("sec-fetch-site", site)) << site;
}

}  // namespace
}  // namespace ashlar::glusterd
