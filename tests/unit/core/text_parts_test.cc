// Splitting text, and reading the numbers in it.
#include "core/text/text_parts.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace ashlar {
namespace {

using TextParts = std::vector<std::string_view>;

TEST(TextSplitting, KeepsOrDropsEmptyParts) {
  EXPECT_EQ(split_at(",a,,b,", ','), (TextParts{"", "a", "", "b", ""}));
  EXPECT_EQ(nonempty_parts(",a,,b,", ','), (TextParts{"a", "b"}));
  EXPECT_EQ(split_at("", ','), TextParts{});
}

TEST(TextSplitting, TakesTheRestIfNoSeparatorIsLeft) {
  std::string_view text = "a:b";
  EXPECT_EQ(take_until(text, ':'), "a");
  EXPECT_EQ(take_until(text, ':'), "b");
  EXPECT_EQ(text, "");
}

TEST(TextSplitting, ANumberMustFitItsType) {
  std::uint8_t number = 0;
  for (const char* text : {"", "256", "-1", "+1", " 1", "1x"})
    EXPECT_FALSE(parse_whole(text, number)) << text;
  EXPECT_TRUE(parse_whole("ff", number, 16));
  EXPECT_EQ(number, 255);
  std::string_view text = "12,3";
  EXPECT_TRUE(take_number(text, number));
  EXPECT_FALSE(take_number(text, number));
  EXPECT_EQ(number, 12);
  EXPECT_EQ(text, ",3");
}

}  // namespace
}  // namespace ashlar
