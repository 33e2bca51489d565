// The parser of lifecycle rules, and the times at which they remove something.
#include <gtest/gtest.h>

#include "core/text/units.h"
#include "tests/unit/xlators/protocol/s3/text_source.h"
#include "xlators/protocol/s3/lifecycle/rules.h"

namespace ashlar::s3 {
namespace {

using units::day_s;

constexpr const char* after_a_day = "<Expiration><Days>1</Days></Expiration>";

Result<Lifecycle> with_rule(const std::string& filter, const std::string& actions = after_a_day) {
  return Lifecycle::parse("<LifecycleConfiguration><Rule><Status>Enabled</Status>" + filter +
                          actions + "</Rule></LifecycleConfiguration>");
}

TEST(S3Lifecycle, AFilterThatIsNotFullyUnderstoodIsRefused) {
  for (const char* filter :
       {"", "<Filter/><Prefix/>", "<Filter/><Filter/>", "<Filter>logs/</Filter>",
        "<Filter><Prefx>a</Prefx></Filter>", "<Filter><Prefix><Prefix>a</Prefix></Prefix></Filter>",
        "<Filter><Prefix/><Prefix>a</Prefix></Filter>", "<Filter><And><And/></And></Filter>",
        "<Filter><And/></Filter>", "<Filter><Prefix value='a'/></Filter>",
        "<Filter><Tag><Key>a</Key></Tag></Filter>", "<Filter/><Status>Disabled</Status>",
        "<Filter><ObjectSizeLessThan>1k</ObjectSizeLessThan></Filter>"})
    EXPECT_EQ(code(with_rule(filter)), "MalformedXML") << filter;
}

TEST(S3Lifecycle, WrongActionsGetAmazonsCodes) {
  for (const auto& [actions, expected] :
       {std::pair("<Expiration><Days>0</Days></Expiration>", "InvalidArgument"),
        {"<Expiration><Date>2030-01-01T01:00:00Z</Date></Expiration>", "InvalidArgument"},
        {"<Expiration><Days>1</Days><Date>2030-01-01T00:00:00Z</Date></Expiration>",
         "MalformedXML"},
        {"<NoncurrentVersionExpiration/>", "MalformedXML"},
        {"<Transition><Days>1</Days></Transition>", "NotImplemented"},
        {"", "InvalidRequest"}})
    EXPECT_EQ(code(with_rule("<Filter/>", actions)), expected) << actions;
  EXPECT_EQ(code(with_rule("<Filter/><ID>" + std::string(256, 'a') + "</ID>")), "InvalidArgument");
  const std::string twice = std::string("<Filter/><ID>a</ID>") + after_a_day +
                            "</Rule><Rule><Status>Disabled</Status><Filter/><ID>a</ID>";
  EXPECT_EQ(code(with_rule(twice)), "InvalidArgument");
}

TEST(S3Lifecycle, AllConditionsMustHoldAndTheTimeIsRoundedUp) {
  const Lifecycle rules =
      with_rule(
          "<Filter><Prefix>a</Prefix><ObjectSizeLessThan>9</ObjectSizeLessThan><And>"
          "<Prefix>ab</Prefix><Tag><Key>k</Key><Value/></Tag></And></Filter>")
          .value();
  const Fields tagged = fields({{"k", ""}}), other = fields({{"k", "v"}}), none;
  EXPECT_EQ(rules.of_current({"abc", 8, &tagged}, day_s + 5, {}).value().due_s, 3 * day_s);
  for (const RuleSubject& subject :
       {RuleSubject{"ac", 8, &tagged}, {"abc", 9, &tagged}, {"abc", 8, &other}, {"abc", 8, &none}})
    EXPECT_FALSE(rules.of_current(subject, 0, {})) << subject.key;
  EXPECT_FALSE(rules.of_old({"abc", 8, &tagged}, 0, 5, {}));
  EXPECT_FALSE(rules.of_marker("abc", 0, true, false, {}));
  EXPECT_EQ(rules.prefixes_to_walk(), std::vector<std::string>{"ab"});
  EXPECT_EQ(Lifecycle::parse(rules.xml).value().xml, rules.xml);
}

TEST(S3Lifecycle, ANumberOfVersionsToKeepNeedsNoDays) {
  const auto with_old = [](const std::string& inner) {
    return with_rule("<Filter/>",
                     "<NoncurrentVersionExpiration>" + inner + "</NoncurrentVersionExpiration>");
  };
  const std::string none = "<NewerNoncurrentVersions>0</NewerNoncurrentVersions>";
  const Lifecycle two = with_old("<NewerNoncurrentVersions>2</NewerNoncurrentVersions>").value();
  EXPECT_FALSE(two.of_old({"a"}, 5, 1, {}));
  EXPECT_EQ(two.of_old({"a"}, 5, 2, {}).value().due_s, day_s);
  EXPECT_EQ(with_old(none + "<NoncurrentDays>3</NoncurrentDays>")
                .value()
                .of_old({"a"}, 5, 0, {})
                .value()
                .due_s,
            4 * day_s);
  EXPECT_EQ(code(with_old(none)), "MalformedXML");
  EXPECT_EQ(code(with_old(none + "<NoncurrentDays>0</NoncurrentDays>")), "InvalidArgument");
}

TEST(S3Lifecycle, AllVersionsExpireOnlyWithDays) {
  const auto with_all = [](const std::string& other, const std::string& value) {
    return with_rule("<Filter/>", "<Expiration>" + other + "<ExpiredObjectAllVersions>" + value +
                                      "</ExpiredObjectAllVersions></Expiration>");
  };
  EXPECT_EQ(with_all("<Days>1</Days>", "true").value().of_all_versions({"a"}, 5, {}).value().due_s,
            2 * day_s);
  EXPECT_FALSE(with_all("<Days>1</Days>", "false").value().of_all_versions({"a"}, 5, {}));
  EXPECT_EQ(code(with_all("", "true")), "MalformedXML");
  EXPECT_EQ(code(with_all("<Days>1</Days>", "yes")), "MalformedXML");
}

TEST(S3Lifecycle, AnErrorHasItsLineAndItsCause) {
  using namespace std::string_view_literals;
  for (const auto& [text, line, cause] :
       {std::tuple("<LifecycleConfiguration>\r\n<Days>1</Day></LifecycleConfiguration>"sv, "line 2",
                   "Days"),
        {"<LifecycleConfiguration>\n<ID>a & b</ID></LifecycleConfiguration>", "line 2", "&amp;"},
        {"<LifecycleConfiguration>\n<ID>a&b c;</ID></LifecycleConfiguration>", "line 2", "&amp;"},
        {"<LifecycleConfiguration>\n<Rule>\n", "line 2", "Rule"},
        {"\n<?xml version='1.0'?><LifecycleConfiguration/>", "line 2", "empty line"},
        {"\n<!DOCTYPE a><LifecycleConfiguration/>", "line 2", "DOCTYPE"},
        {"<LifecycleConfiguration>\n\n<Rules/></LifecycleConfiguration>", "line 3", "Rules"},
        {"<LifecycleConfiguration>\n<Rule/></LifecycleConfiguration>", "line 2", "Status"},
        {"<a>\n\xe9</a>", "line 2", "UTF-8"},
        {"\xff\xfe<\0"sv, "", "UTF-16"}}) {
    const std::string message = message_of(Lifecycle::parse(text).error());
    EXPECT_TRUE(message.contains(line) && message.contains(cause)) << message;
  }
}

}  // namespace
}  // namespace ashlar::s3
