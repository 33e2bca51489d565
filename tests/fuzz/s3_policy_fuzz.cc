// Bucket policies, and the file of settings in which they are stored.
#include "core/check.h"
#include "xlators/protocol/s3/model/bucket_settings.h"

using namespace ashlar;
using namespace ashlar::s3;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const Gfid gfid = Gfid::reserved(7);
  std::optional<BucketSettings> settings = BucketSettings::decode(text, gfid);
  if (Result<BucketPolicy> policy = BucketPolicy::parse(text, "bucket"))
    settings = BucketSettings{.policy = *std::move(policy)};
  if (!settings) return 0;
  const std::string stored = settings->encode(gfid);
  const std::optional<BucketSettings> again = BucketSettings::decode(stored, gfid);
  check(again && again->encode(gfid) == stored, "settings survive encoding");
  const PolicyRequest request{
      "anna",
      "ListBucket",
      "bucket",
      "a/b",
      {*Fields::parse_query(
          "aws:username=anna&aws:sourceip=192.0.2.1&s3:prefix=a/&s3:max-keys=5")}};
  if (settings->policy && settings->policy->decide(request) == BucketPolicy::Verdict::allow)
    check(settings->policy->allows_somewhere(request), "an Allow comes from a statement");
  return 0;
}
