// Applies a bucket's policy to a request (docs/reference/s3-policies.md).
#pragma once

#include "xlators/protocol/s3/operations/exchange.h"

namespace ashlar::s3 {

/// What a request wants to do with one object, or with the bucket if the key is empty.
struct Intent {
  std::string_view action, key = {};
  std::optional<std::string_view> version_id = {};
};

/// Returns the bucket with the identity that the request has for this action: that of the bucket's
/// owner if the policy allows the action, and otherwise its own. All functions here that ask a
/// policy may suspend.
/// errors  AccessDenied: the policy denies it, or the request needs a signature
Result<Bucket> authorize(const Exchange& exchange, const Bucket& bucket, const Intent& intent);

/// Checks a further action that a part of the request needs, such as the tags of an upload.
/// bucket  as authorize() has returned it
/// errors  AccessDenied: the policy denies it, or allows only the main action
Result<Void> check_further_action(const Exchange& exchange, const Bucket& bucket,
                                  const Intent& intent);
/// As check_further_action, for a write whose condition tests a guess of the object's ETag.
Result<Void> check_may_compare(const Exchange& exchange, const Bucket& bucket, std::string_view key,
                               const WriteCondition& condition);
/// For an action that has the same effect as that of the request.
/// errors  AccessDenied: a statement names the action, and denies it
Result<Void> check_not_denied(const Exchange& exchange, const Bucket& bucket, const Intent& intent);

/// Returns "s3:ACTION on RESOURCE" if the modes decide for this view, and an Allow would give the
/// caller more rights. Otherwise the text is empty.
/// view  as authorize() has returned it
std::string missing_permission(const Bucket& view, const Intent& intent);
/// If the modes have caused the error, replaces it with one that names the missing permission.
Error with_missing_permission(const Error& error, std::string_view permission);

/// Whether the request asks to bypass the retention of the mode GOVERNANCE, and may do so.
bool bypasses_governance(const Exchange& exchange, const Bucket& bucket, std::string_view key,
                         std::optional<std::string_view> version_id);

/// Refuses an unsigned request that is certain to fail, before its body is read. It does not reveal
/// whether the bucket exists. Suspends.
Result<Void> check_unsigned(const Exchange& exchange);
std::unexpected<Error> needs_signature();

/// Returns whether the policy lets the caller list some part of the bucket, or none at all.
BucketPolicy::Verdict verdict_on_listing(const Exchange& exchange, const Bucket& bucket);
/// Returns what the policy says about a download of the key by anybody, or about a listing if the
/// key is empty.
BucketPolicy::Verdict verdict_on_public_read(const Bucket& bucket, std::string_view key);

}  // namespace ashlar::s3
