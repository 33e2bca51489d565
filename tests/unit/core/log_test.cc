#include "core/log.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace ashlar {
namespace {

TEST(Log, EscapesControlCharactersAndKeepsOtherBytes) {
  static std::string logged;
  log_sink::set_observer([](LogLevel, std::string_view line) { logged = line; });
  Log("na\nme").warning("cannot open {}", "/caf\xc3\xa9\n[2024] E forged\r\x1b[2J\x7f");
  log_sink::set_observer(nullptr);
  EXPECT_EQ(std::ranges::count(logged, '\n'), 1);
  EXPECT_TRUE(logged.ends_with(
      "0-na\\x0ame: cannot open /caf\xc3\xa9\\x0a[2024] E forged\\x0d\\x1b[2J\\x7f\n"))
      << logged;
}

}  // namespace
}  // namespace ashlar
