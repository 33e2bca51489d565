// The versions of a key follow from its file and from the names in its history.
#include "xlators/protocol/s3/model/history.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

namespace ashlar::s3 {
namespace {

Iatt version_file(std::uint8_t number, std::uint32_t mtime_ns = 1) {
  return {.gfid = Gfid::reserved(number), .mtime = {0, mtime_ns}, .mode = S_IFREG};
}

Version history_entry(std::string_view name, std::uint8_t file, bool is_null = false) {
  const ObjectMetadata metadata{
      .mtime = {0, 1}, .etag = std::string(32, '0'), .is_versioned = !is_null};
  return Version::of_entry(name, version_file(file), metadata.encode()).value();
}

std::string orders_of(const History& history) {
  std::string text;
  for (const Version& one : history.versions())
    text.append(std::to_string(one.order_ns)).append(one.is_marker ? "m " : " ");
  return text;
}

TEST(S3History, ASecondNameOfAFileIsSurplus) {
  const History history(Version::of_file(version_file(9), {}),
                        {history_entry("3-4", 8), history_entry("7-8", 9), history_entry("5-6", 8),
                         history_entry("5-6", 8), history_entry("2-marker", 7)},
                        100);
  EXPECT_EQ(orders_of(history), "6 5 2m ");
  EXPECT_EQ(history.surplus(), (std::vector<std::string>{"7-8", "3-4"}));
}

TEST(S3History, AVersionWithoutACurrentFileImpliesTheMarkerThatADeletionWouldMake) {
  History history(std::nullopt, {history_entry("5-9", 8)}, 100);
  EXPECT_EQ(orders_of(history), "9m 5 ");
  const std::string implied = history.versions().front().digest;
  history.add_entry(Version::marker(9, false));
  EXPECT_EQ(history.find(implied), &history.versions().front());
  history.set_current(Version::of_file(version_file(9, 500), {}));
  EXPECT_EQ(orders_of(history), "100 9m 5 ");  // a future mtime is limited to the present
}

TEST(S3History, OnlyTheNewestNullVersionHasThatId) {
  History history(
      Version::of_file(version_file(9), {}),
      {history_entry("1-2", 6, true), history_entry("3-null", 7), history_entry("4-5", 8)}, 100);
  EXPECT_EQ(history.find("null")->name, "3-null");
  EXPECT_TRUE(is_digest_id(history.id_of(history.versions().back())));
  history.remove_entry("3-null");
  EXPECT_EQ(history.id_of(history.versions().back()), "null");
}

TEST(S3History, OtherNamesAreNoEntries) {
  for (const char* name : {"5", "5-5", "6-5", "-5", "5-", "5-6-7", "a-6", "5-Marker"})
    EXPECT_FALSE(Version::of_entry(name, version_file(1), {})) << name;
}

}  // namespace
}  // namespace ashlar::s3
