// The dates, the stored form and the documents of object lock.
#include "xlators/protocol/s3/model/object_lock.h"

#include <gtest/gtest.h>

#include "tests/unit/xlators/protocol/s3/text_source.h"
#include "xlators/protocol/s3/text/dates.h"

namespace ashlar::s3 {
namespace {

TEST(S3ObjectLock, ADateKeepsItsFraction) {
  EXPECT_EQ(exact_iso_date(parse_exact_iso_date("2030-01-31T12:00:00.1234+01:30").value()),
            "2030-01-31T10:30:00.123400Z");
  for (const char* text :
       {"", "2030-02-31T12:00:00Z", "2030-01-31T12:00:00", "2030-01-31T12:00:00.Z",
        "2030-01-31T12:00:00Z0", "2030-01-31T12:00:00+1", "2030-01-31Z"})
    EXPECT_FALSE(parse_exact_iso_date(text)) << text;
}

TEST(S3ObjectLock, ADamagedValueIsLocked) {
  const ObjectLock lock{Retention{RetentionMode::governance, {10, 5}}, false};
  const std::string xattr = lock.to_xattr().value();
  EXPECT_EQ(ObjectLock::from_xattr(xattr), lock);
  for (std::size_t bytes = 0; bytes < xattr.size(); ++bytes)
    EXPECT_EQ(code(ObjectLock::from_xattr(xattr.substr(0, bytes)).check_removal({99}, true)),
              "AccessDenied");
}

TEST(S3ObjectLock, OnlyARemovalAfterTheDateReliesOnTheClock) {
  const ObjectLock strict{Retention{RetentionMode::compliance, {10, 5}}};
  EXPECT_EQ(code(strict.check_removal({10, 4}, true)), "AccessDenied");
  EXPECT_EQ(strict.check_removal({10, 5}, false).value(), 10);
  EXPECT_FALSE(
      strict.check_retention(Retention{RetentionMode::compliance, {99}}, {50}, false).value());
  EXPECT_EQ(strict.check_retention(Retention{RetentionMode::governance, {99}}, {50}, false).value(),
            10);
}

TEST(S3ObjectLock, WrongRequestsGetAmazonsCodes) {
  const auto with_default = [](const std::string& text) {
    return code(DefaultRetention::from_xml(
        "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule>"
        "<DefaultRetention>" +
        text + "</DefaultRetention></Rule></ObjectLockConfiguration>"));
  };
  EXPECT_EQ(with_default("<Mode>COMPLIANCE</Mode><Years>100</Years>"), "ok");
  EXPECT_EQ(with_default("<Mode>COMPLIANCE</Mode><Years>101</Years>"), "InvalidRetentionPeriod");
  EXPECT_EQ(with_default("<Mode>COMPLIANCE</Mode><Days>-1</Days>"), "InvalidRetentionPeriod");
  EXPECT_EQ(with_default("<Mode>COMPLIANCE</Mode><Days>1</Days><Years>1</Years>"), "MalformedXML");
  EXPECT_EQ(with_default("<Mode>governance</Mode><Days>1</Days>"), "MalformedXML");
  EXPECT_EQ(code(Retention::from_xml("<Retention><Mode>a</Mode></Retention>", {})), "MalformedXML");
  EXPECT_EQ(code(legal_hold_from_xml("<LegalHold><Status>on</Status></LegalHold>")),
            "MalformedXML");
  EXPECT_EQ(code(ObjectLock::from_headers(fields({{"x-amz-object-lock-mode", "GOVERNANCE"}}), {})),
            "InvalidArgument");
}

}  // namespace
}  // namespace ashlar::s3
