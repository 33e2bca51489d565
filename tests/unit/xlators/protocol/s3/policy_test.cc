// The parser and the verdicts of bucket policies.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include "tests/unit/xlators/protocol/s3/text_source.h"
#include "xlators/protocol/s3/model/bucket_settings.h"

namespace ashlar::s3 {
namespace {

using PolicyVerdict = BucketPolicy::Verdict;

std::string policy_text(std::string_view more, std::string_view principal = R"("*")",
                        std::string_view action = "s3:Get*",
                        std::string_view resource = "arn:aws:s3:::bucket*") {
  return fmt::format(
      R"({{"Statement":{{"Effect":"Allow","Principal":{},"Action":"{}","Resource":"{}"{}}}}})",
      principal, action, resource, more);
}

TEST(S3Policy, AnythingThatIsNotUnderstoodRefusesTheWhole) {
  EXPECT_EQ(code(BucketPolicy::parse(policy_text(R"(,"Sid":"a:\":b")"), "bucket")), "ok");
  for (const std::string& text :
       {policy_text(R"(,"NotAction":"s3:*")"), policy_text(R"(,"Effect":"Deny")"),
        policy_text(R"(,"Condition":{"StringEquals":{"s3:other":"a"}})"),
        policy_text(R"(,"Condition":{"StringLike":{"s3:prefix":"${aws:username}"}})"),
        policy_text(R"(,"Condition":{"StringLike":{"s3:prefix":[]}})"),
        policy_text(R"(,"Condition":{"Bool":{}})"),
        policy_text(R"(,"Condition":{"Bool":{"aws:SecureTransport":"yes"}})"),
        policy_text(R"(,"Condition":{"IpAddress":{"aws:SourceIp":"192.0.2.0/33"}})"),
        policy_text("", R"({"AWS":"arn:aws:iam::1:root"})"), policy_text("", R"({"Service":"*"})"),
        policy_text("", R"("*")", "s3:GetObjekt"), policy_text("", R"("*")", "GetObject"),
        policy_text("", R"("*")", "*", "arn:aws:s3:::bucket2/*"), policy_text("") + '\0',
        policy_text("") + std::string(BucketPolicy::bytes_max, ' '), std::string("{}"),
        std::string(R"({"Statement":[]})"), std::string(R"({"Statement":{"Effect":"Deny"}})")})
    EXPECT_EQ(code(BucketPolicy::parse(text, "bucket")), "MalformedPolicy") << text;
}

TEST(S3Policy, AllConditionsOfAStatementMustHold) {
  const BucketPolicy policy =
      BucketPolicy::parse(
          policy_text(R"(,"Condition":{"IpAddress":{"aws:sourceip":["192.0.2.128/25","fd00::/8"]},)"
                      R"("StringNotLike":{"s3:prefix":"se?ret*"}})",
                      R"({"AWS":["arn:aws:iam::123:user/anna"]})", "S3:listbucket"),
          "bucket")
          .value();
  const auto allows = [&](std::string_view name, std::string_view address,
                          std::optional<std::string_view> prefix = {}) {
    return policy.decide({name, "ListBucket", "bucket", "", false, address, prefix}) ==
           PolicyVerdict::allow;
  };
  for (const char* address : {"192.0.2.200", "::ffff:192.0.2.128", "fd12::1"})
    EXPECT_TRUE(allows("anna", address)) << address;
  for (const char* address : {"192.0.2.127", "fe80::1%eth0", ""})
    EXPECT_FALSE(allows("anna", address)) << address;
  EXPECT_FALSE(allows("", "fd12::1") || allows("ben", "fd12::1"));
  EXPECT_TRUE(allows("anna", "fd12::1", "public/"));
  EXPECT_FALSE(allows("anna", "fd12::1", "se\u00e7ret/a"));
  EXPECT_FALSE(policy.is_public());
}

TEST(S3Policy, AStarMatchesAnyText) {
  EXPECT_TRUE(matches_pattern("a*b*c", "a/b/b/c") && matches_pattern("**", ""));
  EXPECT_FALSE(matches_pattern("a*b", "a/b/c") || matches_pattern("a?", "a"));
  EXPECT_TRUE(matches_below("b?c/x", "bac/") && matches_below("b*z", "bac/"));
  EXPECT_FALSE(matches_below("bac/", "bac/") || matches_below("bad/*", "bac/"));
}

TEST(S3Settings, APolicyHasNoEffectInACopyAndUnknownSettingsAreRefused) {
  const Gfid own = Gfid::reserved(7);
  const BucketSettings settings{.policy = BucketPolicy::parse(policy_text(""), "bucket").value()};
  const std::string text = settings.encode(own);
  EXPECT_EQ(BucketSettings::decode(text, own).value().policy.value().text, policy_text(""));
  EXPECT_FALSE(BucketSettings::decode(text, Gfid::reserved(8)).value().policy);
  EXPECT_FALSE(BucketSettings::decode(text + "&later=1", own));
  EXPECT_FALSE(BucketSettings::decode(text.substr(0, text.size() - 1), own));
}

}  // namespace
}  // namespace ashlar::s3
