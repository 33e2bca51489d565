#include "core/text/units.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <ctime>
#include <utility>

namespace ashlar::units {
namespace {

TEST(Units, ReadSizesAsPeopleTypeThemAndCommandsPrintThem) {
  for (const char* text : {"1610612736", "1.5G", "1.5gb", "1.5 GiB", " 1.5Gi\r", "1536MB", "+1536m",
                           "1610612736Bytes", "0x60000000", "1.536e3MB", "01536MB"})
    EXPECT_EQ(parse_size(text), std::uint64_t{3} << 29) << text;
  EXPECT_EQ(parse_size("18446744073709551615"), UINT64_MAX);
  EXPECT_EQ(parse_rate("50.0MB/s"), std::uint64_t{50} << 20);
  for (const char* text : {"", "MB", "-1", "1,5GB", "1,000", "1 000", "1.2.3", "1Gbit", "1iB", "1e",
                           "inf", "nan", ".", "0x", "50MB/s", "16384PB", "1e99999"})
    EXPECT_FALSE(parse_size(text)) << text;
}

TEST(Units, ReadDurations) {
  for (const char* text : {"5400", "90m", "90M", "90 min", "1.5h", "1h30m", "1 hour 30 minutes"})
    EXPECT_EQ(parse_whole_seconds(text), 5400) << text;
  EXPECT_EQ(parse_whole_seconds("0.1h"), 360);
  EXPECT_EQ(parse_whole_seconds("2w"), 14 * day_s);
  EXPECT_EQ(parse_whole_seconds("7", day_s), 7 * day_s);
  EXPECT_EQ(parse_duration("0.25"), 0.25);
  EXPECT_FALSE(parse_whole_seconds("0.25"));
  EXPECT_FALSE(parse_duration("7", 0));
  for (const char* text : {"", "h", "-1", "10ms", "1mo", "1 month", "1y", "1h30", "30m1h", "1h1h",
                           "1h-5m", "1:30", "99999999999999w"})
    EXPECT_FALSE(parse_duration(text)) << text;
}

TEST(Units, ReadPercentages) {
  for (const char* text : {"80", "80%", "80 %", "80.0%"})
    EXPECT_EQ(parse_whole_percent(text), 80) << text;
  EXPECT_EQ(parse_percent("2.5%"), 2.5);
  for (const char* text : {"", "%", "2.5%", "101", "-1", "5%%", "8,5"})
    EXPECT_FALSE(parse_whole_percent(text)) << text;
}

TEST(Units, PrintValuesExactly) {
  EXPECT_EQ(size_text(0), "0B");
  EXPECT_EQ(size_text(1025), "1025B");
  EXPECT_EQ(size_text(std::uint64_t{3} << 29), "1536MB");
  EXPECT_EQ(duration_text(0), "0s");
  EXPECT_EQ(duration_text(5400), "90m");
  EXPECT_EQ(duration_text(7 * day_s), "7d");
}

/// The local zone is UTC+1, and UTC+2 from 29 March to 25 October 2026.
class PointsInTime : public testing::Test {
 protected:
  static constexpr std::int64_t march_1 = 1'772'319'600;  // at local midnight
  static constexpr std::int64_t ten_fifteen = march_1 + 36'900, now = march_1 + 43'200;

  PointsInTime() { ::setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1); }
  ~PointsInTime() override {
    ::unsetenv("TZ");
    ::tzset();
  }

  using StartAndLength = std::pair<std::int64_t, std::int64_t>;
  static StartAndLength period(const char* text) {
    const Period found = parse_time(text, now).value_or(Period{});
    return {found.first_s, found.last_s + 1 - found.first_s};
  }
};

TEST_F(PointsInTime, CoverTheDayOrMinuteThatTheyName) {
  for (const char* text : {"2026-03-01", "2026-3-1", "2026/03/01", "Today"})
    EXPECT_EQ(period(text), StartAndLength(march_1, day_s)) << text;
  EXPECT_EQ(period("yesterday"), StartAndLength(march_1 - day_s, day_s));
  for (const char* text : {"2026-03-01 10:15", "2026-03-01T10:15", "2026-03-01 04:15 -05"})
    EXPECT_EQ(period(text), StartAndLength(ten_fifteen, 60)) << text;
  for (const char* text :
       {"2026-03-01 10:15:00", "2026-03-01 09:15:00 +0000", "2026-03-01T09:15:00.000Z",
        "2026-03-01T14:45:00+05:30", "@1772356500", "1772356500", "105min", "1H 45M", "1.75h ago"})
    EXPECT_EQ(period(text), StartAndLength(ten_fifteen, 1)) << text;
}

TEST_F(PointsInTime, RefuseWhatIsImpossibleOrUnclear) {
  for (const char* text : {"",
                           "soon",
                           "26-12-29",
                           "29-12-26",
                           "0026-12-29",
                           "29-12-2026",
                           "01/02/2026",
                           "20261229",
                           "2026",
                           "2026-12",
                           "12026-01-01",
                           "2026-02-29",
                           "2026-02-30",
                           "2026-13-01",
                           "2026-00-10",
                           "2026-03-01T",
                           "2026-03-01 10",
                           "2026-03-01 24:00",
                           "2026-03-01 10:60",
                           "2026-03-01 3:00 pm",
                           "2026-03-01 10:15 +25:00",
                           "2026-03-01 10:15 CET",
                           "+2h",
                           "-2h",
                           "@-1",
                           "@99999999999999999999",
                           "9999999999999d"})
    EXPECT_FALSE(parse_time(text, now)) << text;
  EXPECT_TRUE(parse_time("2028-02-29", now));
}

TEST_F(PointsInTime, FollowDaylightSavingTime) {
  EXPECT_EQ(period("2026-03-29").second, day_s - 3600);
  EXPECT_EQ(period("2026-10-25").second, day_s + 3600);
  EXPECT_FALSE(parse_time("2026-03-29 02:30", now));
  EXPECT_EQ(period("2026-10-25 02:30").second, 3660);
}

TEST_F(PointsInTime, SayWhenAnotherTimeMayBeMeant) {
  for (const char* text : {"1M", "2026122910", "2026-10-25 02:30", "2026-03-01 10:15:00.5"})
    EXPECT_NE(parse_time(text, now).value().ambiguity, "") << text;
  for (const char* text : {"1m", "1MIN", "@2026122910", "2026-10-25", "2026-10-25 02:30 +01:00"})
    EXPECT_EQ(parse_time(text, now).value().ambiguity, "") << text;
}

}  // namespace
}  // namespace ashlar::units
