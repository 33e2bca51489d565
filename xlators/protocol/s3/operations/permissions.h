// Applies a bucket's policy to a request (docs/reference/s3-policies.md).
#pragma once

#include "xlators/protocol/s3/operations/exchange.h"

namespace ashlar::s3 {

/// Returns the bucket with the identity that the request has for this action: that of the bucket's
/// owner if the policy allows the action, and otherwise its own.
/// key     empty for an action on the bucket
/// errors  AccessDenied: the policy denies it, or the request needs a signature
Result<Bucket> authorize(const Exchange& exchange, const Bucket& bucket, std::string_view action,
                         std::string_view key);

/// Checks a further action that a part of the request needs, such as the tags of an upload.
/// bucket  as authorize() has returned it
/// errors  AccessDenied: the policy denies it, or allows only the main action
Result<Void> check_further_action(const Exchange& exchange, const Bucket& bucket,
                                  std::string_view action, std::string_view key);

/// Whether the request asks to bypass the retention of the mode GOVERNANCE, and may do so.
bool bypasses_governance(const Exchange& exchange, const Bucket& bucket, std::string_view key);

/// Refuses an unsigned request that is certain to fail, before its body is read. It does not reveal
/// whether the bucket exists. Suspends.
Result<Void> check_unsigned(const Exchange& exchange);
std::unexpected<Error> needs_signature();

/// Returns what the policy says about a download of the key by anybody, or about a listing if the
/// key is empty.
BucketPolicy::Verdict verdict_on_public_read(const Bucket& bucket, std::string_view key);

}  // namespace ashlar::s3
