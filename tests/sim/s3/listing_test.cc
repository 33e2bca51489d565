// Listings of random trees equal those of a sorted list of keys, however the directories are read.
#include <set>

#include "tests/sim/s3/simulated_gateway.h"
#include "xlators/protocol/s3/listing/walk.h"

namespace ashlar::sim {
namespace {

using Keys = std::vector<std::string>;

std::string random_text(RandomStream& random, std::size_t bytes_max) {
  constexpr std::string_view letters = "ab-0/";  // '-' and '0' are the neighbors of '/'
  std::string text(random.next() % (bytes_max + 1), ' ');
  for (char& letter : text) letter = letters[random.next() % letters.size()];
  return text;
}

/// Common prefixes are marked with a plus sign.
Keys expected_listing(const std::set<std::string>& keys, const s3::ListQuery& query) {
  Keys items;
  for (const std::string& key : keys) {
    if (!key.starts_with(query.prefix)) continue;
    const std::size_t at =
        query.delimiter.empty() ? key.npos : key.find(query.delimiter, query.prefix.size());
    const std::string name = at == key.npos ? key : key.substr(0, at + query.delimiter.size());
    const std::string item = at == key.npos ? name : name + "+";
    if (name > query.marker && (items.empty() || items.back() != item)) items.push_back(item);
  }
  return items;
}

Keys all_pages(const s3::Bucket& bucket, s3::DirectoryReader& reader, s3::ListQuery query) {
  Keys items;
  for (;;) {
    const s3::ListPage page = s3::list_page(bucket, reader, query).value();
    EXPECT_TRUE(page.is_truncated ? page.items.size() == query.items_max
                                  : items.empty() || !page.items.empty());
    for (const s3::ListItem& item : page.items)
      items.push_back(item.object ? item.key : item.key + "+");
    if (!page.is_truncated) return items;
    query.marker = page.items.back().key;
  }
}

s3::DirectoryReader::Limits without_windows(s3::DirectoryReader::Limits limits) {
  limits.window_bytes = 0;
  return limits;
}

TEST(S3Listing, EqualsThatOfASortedList) {
  SimulatedGateway::run("distribute", 1, [](SimulatedGateway& gateway) {
    RandomStream random(1);
    std::set<std::string> keys;
    for (int i = 0; i < 200; ++i) {
      const std::string key = random_text(random, 6);
      if (!key.empty() && gateway.request("PUT", "/bucket/" + key).status == 200) keys.insert(key);
    }
    ASSERT_GT(keys.size(), 50u);
    const Log log("test");
    GfidSequence gfids;
    const s3::Bucket bucket =
        s3::Bucket::find({gateway.site.client().top(), log, gfids, {.pid = 1}}, "bucket").value();
    // With attributes; names only; cached; cut into pieces of a few names; and in windows.
    for (const auto& limits :
         std::vector<s3::DirectoryReader::Limits>{{},
                                                  without_windows({0}),
                                                  without_windows({2, 3}),
                                                  without_windows({0, 0, 60, 200}),
                                                  {0},
                                                  {.small_entries_max = 0, .window_bytes = 500}}) {
      s3::DirectoryReader reader(gateway.lane, limits);
      for (int round = 0; round < 25; ++round) {
        const s3::ListQuery query{.prefix = random_text(random, round % 3),
                                  .delimiter = round % 2 == 0 ? "/" : random_text(random, 2),
                                  .marker = random_text(random, round % 5),
                                  .items_max = 1 + random.next() % 30,
                                  .began = gateway.lane.wall_time()};
        EXPECT_EQ(all_pages(bucket, reader, query), expected_listing(keys, query))
            << query.prefix << " " << query.delimiter << " " << query.marker << " "
            << limits.small_entries_max;
      }
    }
  });
}

TEST(S3Listing, OnlyALaterPageUsesTheNamesOfADirectoryThatHasChanged) {
  SimulatedGateway::run("distribute", 1, [](SimulatedGateway& gateway) {
    for (const char* key : {"a", "b", "d"})
      EXPECT_EQ(gateway.request("PUT", std::string("/bucket/") + key).status, 200);
    const Log log("test");
    GfidSequence gfids;
    const auto bucket = [&] {
      return s3::Bucket::find({gateway.site.client().top(), log, gfids, {.pid = 1}}, "bucket")
          .value();
    };
    s3::DirectoryReader reader(gateway.lane, without_windows({0, 0}));
    const FileTime began = gateway.lane.wall_time();
    EXPECT_EQ(all_pages(bucket(), reader, {.began = began}), (Keys{"a", "b", "d"}));
    EXPECT_EQ(gateway.request("PUT", "/bucket/c").status, 200);
    EXPECT_EQ(gateway.request("DELETE", "/bucket/b").status, 204);
    EXPECT_EQ(all_pages(bucket(), reader, {.marker = "a", .began = began}), Keys{"d"});
    EXPECT_EQ(all_pages(bucket(), reader, {.began = gateway.lane.wall_time()}),
              (Keys{"a", "c", "d"}));
  });
}

TEST(S3Listing, BricksKeepTheirSortedNamesCurrent) {
  for (const char* layout : {"distribute", "2x3", "disperse3", "stripe"})
    SimulatedGateway::run(layout, 1, [&](SimulatedGateway& gateway) {
      SCOPED_TRACE(layout);
      RandomStream random(2);
      const Log log("test");
      GfidSequence gfids;
      const s3::Bucket bucket =
          s3::Bucket::find({gateway.site.client().top(), log, gfids, {.pid = 1}}, "bucket").value();
      s3::DirectoryReader reader(
          gateway.lane, {.small_entries_max = 0, .uncached_entries_max = 0, .window_bytes = 500});
      std::set<std::string> keys;
      for (int round = 0; round < 60; ++round) {
        const std::string key = "k" + random_text(random, 2) + "x";
        if (keys.erase(key) > 0) {
          ASSERT_EQ(gateway.request("DELETE", "/bucket/" + key).status, 204);
        } else if (gateway.request("PUT", "/bucket/" + key).status == 200) {
          keys.insert(key);
        }
        if (round % 5 != 4) continue;
        const s3::ListQuery query{.delimiter = round % 2 == 0 ? "/" : "", .items_max = 7};
        ASSERT_EQ(all_pages(bucket, reader, query), expected_listing(keys, query));
      }
      EXPECT_EQ(reader.cached_bytes(), 0U) << "the gateway has read a whole directory";
    });
}

TEST(S3Listing, FailsInsteadOfLeavingOutASubvolume) {
  SimulatedGateway::run("distribute", 1, [](SimulatedGateway& gateway) {
    for (const char key : std::string("abcdefgh"))
      EXPECT_EQ(gateway.request("PUT", std::string("/bucket/") + key).status, 200);
    for (std::size_t brick = 0; brick < gateway.site.brick_count(); ++brick) {
      gateway.site.kill_brick(brick);
      EXPECT_EQ(gateway.request("GET", "/bucket").status, 503) << brick;
      EXPECT_EQ(gateway.request("GET", "/").status, 503) << brick;
      gateway.site.start_brick(brick);
      this_fiber::sleep_for(std::chrono::seconds(20));
      EXPECT_EQ(gateway.request("GET", "/bucket").status, 200) << brick;
    }
  });
}

}  // namespace
}  // namespace ashlar::sim
