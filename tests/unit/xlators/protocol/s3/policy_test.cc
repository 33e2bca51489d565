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

/// A statement for everybody. An @ in its elements stands for the bucket's ARN.
std::string statement_text(std::string_view effect, std::string_view elements,
                           std::string_view condition = "{}") {
  std::string text = fmt::format(R"({{"Effect":"{}","Principal":"*",{},"Condition":{}}})", effect,
                                 elements, condition);
  for (std::size_t at = 0; (at = text.find('@')) != text.npos;)
    text.replace(at, 1, "arn:aws:s3:::bucket");
  return text;
}

Result<BucketPolicy> with_statement(const std::string& statement,
                                    std::optional<std::string_view> bucket = "bucket") {
  return BucketPolicy::parse(R"({"Statement":[)" + statement + "]}", bucket);
}

struct Asked {
  std::string_view action = "GetObject", object = "a", key_name = "anna", operation = "GetObject";
  std::string method = "GET";
  Fields headers = {}, query = {};
  std::string_view document = {}, address = "192.0.2.1";
};

PolicyVerdict verdict_of(const BucketPolicy& policy, const Asked& asked) {
  const Request request{.method = asked.method, .query = asked.query, .headers = asked.headers};
  const RequestFacts facts{.request = request,
                           .operation = asked.operation,
                           .document = asked.document,
                           .key_name = asked.key_name,
                           .address = asked.address,
                           .now = {1'900'000'000}};  // in March 2030
  return policy.decide({asked.key_name, asked.action, "bucket", asked.object,
                        condition_values(facts, asked.query.find("versionId"))});
}

/// Whether a statement for the request's action applies under the condition.
bool condition_holds(std::string_view condition, const Asked& asked,
                     std::string_view effect = "Allow") {
  const std::string elements = fmt::format(R"("Action":"s3:{}","Resource":"*")", asked.action);
  return verdict_of(with_statement(statement_text(effect, elements, condition)).value(), asked) !=
         PolicyVerdict::none;
}

Asked asked_upload(std::string_view operation, Fields headers = {}) {
  return {.action = "PutObject",
          .operation = operation,
          .method = "PUT",
          .headers = std::move(headers)};
}

TEST(S3Policy, AnythingThatIsNotUnderstoodRefusesTheWhole) {
  EXPECT_EQ(code(BucketPolicy::parse(policy_text(R"(,"Sid":"a:\":b")"), "bucket")), "ok");
  for (const std::string& text :
       {policy_text(R"(,"NotAction":"s3:*")"),
        policy_text(R"(,"Effect":"Deny")"),
        policy_text(R"(,"Condition":{"StringEquals":{"s3:other":"a"}})"),
        policy_text(R"(,"Condition":{"StringLike":{"aws:Referer":"${aws:usernam}"}})"),
        policy_text(R"(,"Condition":{"StringLike":{"aws:Referer":"${aws:username"}})"),
        policy_text(R"(,"Condition":{"StringEquals":{"aws:SourceIp":"10.0.0.0/8"}})"),
        policy_text(R"(,"Condition":{"NullIfExists":{"aws:Referer":true}})"),
        policy_text(R"(,"Condition":{"ArnLike":{"aws:Referer":"a"}})"),
        policy_text(R"(,"Condition":{"DateLessThan":{"aws:CurrentTime":"31.01.2030"}})"),
        policy_text(R"(,"Condition":{"NumericLessThan":{"aws:EpochTime":1.5}})"),
        policy_text(R"(,"Condition":{"StringLike":{"s3:prefix":[]}})"),
        policy_text(R"(,"Condition":{"Bool":{}})"),
        policy_text(R"(,"Condition":{"Bool":{"aws:SecureTransport":"yes"}})"),
        policy_text(R"(,"Condition":{"IpAddress":{"aws:SourceIp":"192.0.2.0/33"}})"),
        policy_text("", R"({"AWS":"arn:aws:iam::1:root"})"),
        policy_text("", R"({"Service":"*"})"),
        policy_text("", R"("*")", "s3:GetObjekt"),
        policy_text("", R"("*")", "GetObject"),
        policy_text("", R"("*")", "*", "arn:aws:s3:::bucket2/*"),
        policy_text("") + '\0',
        policy_text("") + std::string(BucketPolicy::bytes_max, ' '),
        std::string("{}"),
        std::string(R"({"Statement":[]})"),
        std::string(R"({"Statement":{"Effect":"Deny"}})")})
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
    Asked asked{.action = "ListBucket", .object = "", .key_name = name, .address = address};
    if (prefix) asked.query.add("prefix", *prefix);
    return verdict_of(policy, asked) == PolicyVerdict::allow;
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

TEST(S3Policy, AStatementThatCanNeverApplyIsRefusedButStillLoads) {
  const char* const like = R"({"StringLike":{"s3:prefix":"private/*"}})";
  const char* const unlike = R"({"StringNotLike":{"s3:prefix":"private/*"}})";
  for (const std::string& statement :
       {statement_text("Deny", R"("Action":"s3:DeleteObject","Resource":"@")"),
        statement_text("Deny", R"("Action":["s3:DeleteBucket","s3:*Object"],"Resource":"@")"),
        statement_text("Allow", R"("Action":"s3:ListBucket","Resource":"@/*")"),
        statement_text("Deny",
                       R"("Action":"s3:GetObject","Resource":"arn:aws:s3:::${aws:username}")"),
        statement_text("Deny", R"("Action":"s3:GetObject","NotResource":"@/*")"),
        statement_text("Deny", R"("NotAction":"s3:*","Resource":"*")"),
        statement_text("Deny", R"("Action":"s3:GetObject","Resource":"@/*")", like),
        statement_text("Deny", R"("Action":"s3:*","Resource":["@","@/*"])", like),
        statement_text("Allow", R"("Action":"s3:*","Resource":["@","@/*"])", unlike),
        statement_text("Allow", R"("Action":["s3:ListBucket","s3:GetObject"],"Resource":"*")",
                       like),
        statement_text("Deny", R"("Action":"s3:GetObject","Resource":"@/*")",
                       R"({"StringEquals":{"s3:x-amz-acl":"public-read"}})")}) {
    EXPECT_EQ(code(with_statement(statement)), "MalformedPolicy") << statement;
    const BucketPolicy stored = with_statement(statement, std::nullopt).value();
    EXPECT_EQ(code(stored.check_statements("bucket")), "MalformedPolicy") << statement;
  }
  for (const std::string& statement :
       {statement_text("Allow", R"("Action":"s3:*","Resource":"@/*")"),
        statement_text("Allow",
                       R"("Action":["s3:ListBucket","s3:GetObject"],"Resource":["@","@/*"])"),
        statement_text("Allow",
                       R"("Action":["s3:ListBucket","s3:GetBucketLocation"],"Resource":"@")", like),
        statement_text("Allow",
                       R"("Action":"s3:GetObject","Resource":"arn:aws:s3:::${aws:username}/*")"),
        statement_text("Deny",
                       R"("Action":["s3:UpdateObjectEncryption","s3:HeadBucket"],"Resource":"*")")})
    EXPECT_EQ(code(with_statement(statement)), "ok") << statement;
  const std::string second = statement_text("Allow", R"("Action":"*","Resource":"*")") + "," +
                             statement_text("Deny", R"("Action":"s3:PutObject","Resource":"@")");
  const std::string message = message_of(with_statement(second).error());
  EXPECT_TRUE(message.starts_with("Statement 2: 's3:PutObject'") && message.contains("bucket/*"))
      << message;
}

TEST(S3Policy, WhatAVariableInsertsIsNoWildcard) {
  const auto reaches = [](std::string_view folder, std::string_view name, std::string_view key) {
    const std::string elements =
        fmt::format(R"("Action":"s3:GetObject","Resource":"@/{}/*")", folder);
    return verdict_of(with_statement(statement_text("Allow", elements)).value(),
                      {.object = key, .key_name = name}) == PolicyVerdict::allow;
  };
  EXPECT_TRUE(reaches("${aws:username}", "anna", "anna/a"));
  EXPECT_FALSE(reaches("${aws:username}", "anna", "anna2/a"));
  EXPECT_FALSE(reaches("${aws:username}", "an*", "anna/a") ||
               reaches("${aws:userid}", "ann?", "anna/a"));
  for (const char* key : {"/a", "${aws:username}/a"})
    EXPECT_FALSE(reaches("${aws:username}", "", key));
  EXPECT_TRUE(reaches("${aws:username, 'g*'}", "", "g*/a"));
  EXPECT_FALSE(reaches("${aws:username, 'g*'}", "", "guest/a"));
  EXPECT_TRUE(reaches("${*}${?}${$}\\\\", "anna", "*?$\\/a"));
  EXPECT_FALSE(reaches("${*}", "anna", "b/a"));
}

TEST(S3Policy, EachOperatorHasAmazonsResultWithAndWithoutItsKey) {
  struct Row {
    const char* condition;
    bool with_key, without_key;
  };
  const Asked without{.action = "ListBucket", .object = ""};
  Asked with = without;
  with.query = fields({{"prefix", "anna/"}, {"max-keys", "010"}});
  for (const Row& row :
       {Row{R"({"StringEquals":{"s3:prefix":["x","${aws:username}/"]}})", true, false},
        {R"({"StringEquals":{"s3:prefix":"anna*"}})", false, false},
        {R"({"StringNotEquals":{"s3:prefix":["x","anna/"]}})", false, true},
        {R"({"StringEqualsIgnoreCase":{"s3:prefix":"ANNA/"}})", true, false},
        {R"({"StringLikeIfExists":{"s3:prefix":"ben/*"}})", false, true},
        {R"({"StringNotLikeIfExists":{"s3:prefix":"ben/*"}})", true, true},
        {R"({"ForAnyValue:StringNotLike":{"s3:prefix":"ben/*"}})", true, false},
        {R"({"ForAllValues:StringLike":{"s3:prefix":"ben/*"}})", false, true},
        {R"({"Null":{"s3:prefix":true}})", false, true},
        {R"({"Null":{"s3:prefix":"false"}})", true, false},
        {R"({"NumericLessThan":{"s3:max-keys":10}})", false, false},
        {R"({"NumericLessThanEquals":{"s3:max-keys":"10"}})", true, false},
        {R"({"NumericNotEquals":{"s3:max-keys":10}})", false, true},
        {R"({"StringEquals":{"s3:max-keys":"10"}})", true, false},
        {R"({"DateGreaterThan":{"aws:CurrentTime":"2030-01-01"}})", true, true},
        {R"({"DateLessThan":{"aws:CurrentTime":"2030-01-01T12:00:00+01:00"}})", false, false},
        {R"({"StringEquals":{"aws:SecureTransport":"False"}})", true, true}}) {
    EXPECT_EQ(condition_holds(row.condition, with), row.with_key) << row.condition;
    EXPECT_EQ(condition_holds(row.condition, without), row.without_key) << row.condition;
  }
}

TEST(S3Policy, TagsAreTestedWhereverTheRequestHasThem) {
  const char* const only_known =
      R"({"ForAllValues:StringEquals":{"s3:RequestObjectTagKeys":["a","b"]}})";
  EXPECT_TRUE(condition_holds(only_known,
                              asked_upload("PutObject", fields({{"x-amz-tagging", "a=1&b=2"}}))));
  EXPECT_FALSE(condition_holds(only_known,
                               asked_upload("PutObject", fields({{"x-amz-tagging", "a=1&c=2"}}))));
  Asked tagging = asked_upload("PutObjectTagging", fields({{"x-amz-tagging", "a=1"}}));
  tagging.action = "PutObjectTagging";
  tagging.document = "<Tagging><TagSet><Tag><Key>a</Key><Value>2</Value></Tag></TagSet></Tagging>";
  EXPECT_FALSE(condition_holds(R"({"StringEquals":{"s3:RequestObjectTag/a":"1"}})", tagging));
  EXPECT_TRUE(condition_holds(R"({"StringEquals":{"s3:RequestObjectTag/a":"2"}})", tagging));
}

TEST(S3Policy, AMultipartUploadIsTestedInTheRequestThatHasTheKey) {
  const char* const no_acl = R"({"Null":{"s3:x-amz-acl":true}})";
  const char* const overwrites = R"({"Null":{"s3:if-none-match":true}})";
  EXPECT_TRUE(condition_holds(no_acl, asked_upload("CreateMultipartUpload"), "Deny"));
  EXPECT_FALSE(condition_holds(no_acl, asked_upload("UploadPart"), "Deny"));
  EXPECT_FALSE(condition_holds(no_acl, asked_upload("CompleteMultipartUpload"), "Deny"));
  EXPECT_FALSE(condition_holds(overwrites, asked_upload("CreateMultipartUpload"), "Deny"));
  EXPECT_TRUE(condition_holds(overwrites, asked_upload("CompleteMultipartUpload"), "Deny"));
  EXPECT_TRUE(condition_holds(
      R"({"StringLike":{"s3:x-amz-copy-source":"old/private/*"}})",
      asked_upload("UploadPartCopy", fields({{"x-amz-copy-source", "/old%2F%70rivate/a"}})),
      "Deny"));
}

TEST(S3Policy, AParameterCountsOnlyForTheActionsThatUseIt) {
  const BucketPolicy policy =
      with_statement(statement_text("Allow", R"("Action":"s3:*","Resource":"*")",
                                    R"({"StringLike":{"s3:prefix":"anna/*"}})"))
          .value();
  const Fields query = fields({{"prefix", "anna/"}});
  EXPECT_EQ(verdict_of(policy, {.action = "ListBucket", .object = "", .query = query}),
            PolicyVerdict::allow);
  EXPECT_EQ(verdict_of(policy, {.query = query}), PolicyVerdict::none);
}

TEST(S3Policy, AConditionOnTheVersionCoversTheActionForVersions) {
  const BucketPolicy policy =
      with_statement(statement_text("Deny", R"("Action":"s3:DeleteObject","Resource":"@/*")",
                                    R"({"Null":{"s3:versionid":"false"}})"))
          .value();
  EXPECT_EQ(verdict_of(policy, {.action = "DeleteObject"}), PolicyVerdict::none);
  EXPECT_EQ(
      verdict_of(policy, {.action = "DeleteObjectVersion", .query = fields({{"versionId", "1"}})}),
      PolicyVerdict::deny);
}

TEST(S3Policy, TheNegatedElementsSelectEverythingElse) {
  const BucketPolicy policy =
      BucketPolicy::parse(
          R"({"Statement":{"Effect":"Deny","NotPrincipal":{"AWS":"arn:aws:iam:::user/boss"},
          "NotAction":["s3:Get*","s3:ListBucket"],"NotResource":"arn:aws:s3:::bucket/${aws:username}/*"}})",
          "bucket")
          .value();
  EXPECT_EQ(verdict_of(policy, {.action = "PutObject", .object = "ben/a"}), PolicyVerdict::deny);
  EXPECT_EQ(verdict_of(policy, {.action = "PutObject", .key_name = ""}), PolicyVerdict::deny);
  for (const Asked& asked : {Asked{.action = "PutObject", .object = "anna/a"},
                             {.action = "PutObject", .key_name = "boss"},
                             {.action = "GetObject"},
                             {.action = "HeadBucket", .object = ""}})
    EXPECT_EQ(verdict_of(policy, asked), PolicyVerdict::none) << asked.action;
  EXPECT_FALSE(policy.denies_by_name({"anna", "PutObject", "bucket", "ben/a"}));
  EXPECT_EQ(
      code(BucketPolicy::parse(
          R"({"Statement":{"Effect":"Allow","NotPrincipal":{"AWS":"arn:aws:iam:::user/a"},"Action":"*","Resource":"*"}})",
          "bucket")),
      "MalformedPolicy");
}

TEST(S3Policy, ASyntaxErrorHasItsPlaceAndItsCause) {
  using namespace std::string_view_literals;
  for (const auto& [text, expected] :
       {std::pair("{\r\n\"a\": [1,\r\n ]}"sv, "line 3, column 2: remove the comma"),
        {"{\n // why\n}", "line 2, column 2: JSON has no comments"},
        {"{\"\u00e9\": \u201cb\u201d}", "line 1, column 7: a string needs straight"},
        {"{\n\u00a0\"a\": 1}", "line 2, column 1: replace the non-breaking space"},
        {"{\"a\": 1\n\"b\": 2}", "line 2"},
        {"{\"a\": {\"b\": 1,\n\"b\": 2}}", "line 2, column 3: the object has a second member 'b'"},
        {"{\n\"a\": 1", "line 2, column 7: unexpected end of input"},
        {"{\n\"\xe9\": 1}", "not UTF-8, in line 2, column 2"},
        {"\xff\xfe{\0}\0"sv, "UTF-16"},
        {"", "line 1, column 1"}}) {
    const std::string message = message_of(BucketPolicy::parse(text, "bucket").error());
    EXPECT_TRUE(message.contains(expected)) << message;
  }
  EXPECT_EQ(code(BucketPolicy::parse("\xEF\xBB\xBF" + policy_text("") + "\r\n", "bucket")), "ok");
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
