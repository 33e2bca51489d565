// The text of the gateway's access keys, and the dictionary of its status.
#include <gtest/gtest.h>

#include "protocol/s3/access_key.h"
#include "protocol/s3/status.h"

namespace ashlar::s3 {
namespace {

TEST(S3AccessKeys, SurviveFormattingAndParsing) {
  const std::vector<AccessKey> keys = {
      {.name = "alice",
       .id = "AK1",
       .secret = "a+b/C",
       .uid = 1000,
       .gid = 4294967294,
       .groups = {20, 30},
       .may_create_buckets = true},
      {.name = "bob@example.org", .id = "AK2", .secret = "s", .is_read_only = true},
      {.name = "0", .id = "AK3", .secret = "t"}};
  const std::string text = format_access_keys(keys);
  EXPECT_EQ(text,
            "alice:AK1:a+b/C:1000:4294967294:20+30:create-buckets,"
            "bob@example.org:AK2:s:0:0::read-only,0:AK3:t:0:0::");
  EXPECT_TRUE(parse_access_keys(text).value() == keys);
  EXPECT_TRUE(parse_access_keys("").value().empty());
}

TEST(S3AccessKeys, AnImportedSecretIsEscaped) {
  const std::vector<AccessKey> keys = {{.name = "a", .id = "old-user", .secret = " #:,%41"}};
  EXPECT_EQ(format_access_keys(keys), "a:old-user:%20%23%3A%2C%2541:0:0::");
  EXPECT_TRUE(parse_access_keys(format_access_keys(keys)).value() == keys);
  for (const char* text : {"a:A:%:1:1::", "a:A:%2:1:1::", "a:A:%2x:1:1::", "a:A:%0A:1:1::"})
    EXPECT_FALSE(parse_access_keys(text)) << text;
}

TEST(S3AccessKeys, AMalformedKeyIsRefusedWithoutQuotingItsSecret) {
  for (const char* text :
       {"a:A:hidden:1:1:", "a:A:hidden:1:1:::", "-a:A:hidden:1:1::", "a::hidden:1:1::",
        "a:A::1:1::", "a:A:hidden:-1:1::", "a:A:hidden:1:4294967296::", "a:A:hidden:1:1:2+:",
        "a:A:hidden:1:1::admin", "a:A:hidden:1:1::,",
        "a:A:hidden:1:1::,a:B:hidden:1:1::", "a:A:hidden:1:1::,b:A:hidden:1:1::"}) {
    const auto keys = parse_access_keys(text);
    ASSERT_FALSE(keys) << text;
    EXPECT_EQ(keys.error().code, Errno::inval);
    EXPECT_FALSE(keys.error().detail.contains("hidden")) << text;
  }
}

TEST(S3GatewayStatus, SurvivesEncodingAndIgnoresUnknownFields) {
  const GatewayStatus status{
      .failure = "port 9000 is in use",
      .connections = 2,
      .bytes_received = 1ULL << 40,
      .bytes_sent = 4,
      .requests = {{{"GetObject", 200}, 5}, {{"GetObject", 404}, 6}, {{"PutObject", 200}, 7}},
      .faulty_policies = {{"a.bucket", "Statement 1: why"}}};
  Dict fields = status.encode();
  for (const char* key : {"later", "requests.", "requests.200", "requests.x.GetObject"})
    fields.set_uint(DictKey(key), 1);
  EXPECT_TRUE(GatewayStatus::decode(fields) == status);
}

}  // namespace
}  // namespace ashlar::s3
