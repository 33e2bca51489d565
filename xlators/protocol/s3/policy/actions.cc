// source  Amazon's Service Authorization Reference, "Actions defined by Amazon S3"
#include "xlators/protocol/s3/policy/actions.h"

namespace ashlar::s3 {

std::span<const std::string_view> known_actions() {
  // clang-format off
  static constexpr std::string_view names[] = {
      "AbortMultipartUpload", "BypassGovernanceRetention", "CreateBucket",
      "CreateBucketMetadataTableConfiguration", "DeleteBucket",
      "DeleteBucketMetadataTableConfiguration", "DeleteBucketPolicy", "DeleteBucketWebsite",
      "DeleteObject", "DeleteObjectTagging", "DeleteObjectVersion", "DeleteObjectVersionTagging",
      "GetAccelerateConfiguration", "GetAnalyticsConfiguration", "GetBucketAcl", "GetBucketCORS",
      "GetBucketLocation", "GetBucketLogging", "GetBucketMetadataTableConfiguration",
      "GetBucketNotification", "GetBucketObjectLockConfiguration", "GetBucketOwnershipControls",
      "GetBucketPolicy", "GetBucketPolicyStatus", "GetBucketPublicAccessBlock",
      "GetBucketRequestPayment", "GetBucketTagging", "GetBucketVersioning", "GetBucketWebsite",
      "GetEncryptionConfiguration", "GetIntelligentTieringConfiguration",
      "GetInventoryConfiguration", "GetLifecycleConfiguration", "GetMetricsConfiguration",
      "GetObject", "GetObjectAcl", "GetObjectAttributes", "GetObjectLegalHold",
      "GetObjectRetention", "GetObjectTagging", "GetObjectTorrent", "GetObjectVersion",
      "GetObjectVersionAcl", "GetObjectVersionAttributes", "GetObjectVersionForReplication",
      "GetObjectVersionTagging", "GetObjectVersionTorrent", "GetReplicationConfiguration",
      "InitiateReplication", "ListAllMyBuckets", "ListBucket", "ListBucketMultipartUploads",
      "ListBucketVersions", "ListMultipartUploadParts", "ListTagsForResource",
      "ObjectOwnerOverrideToBucketOwner", "PauseReplication", "PutAccelerateConfiguration",
      "PutAnalyticsConfiguration", "PutBucketAcl", "PutBucketCORS", "PutBucketLogging",
      "PutBucketNotification", "PutBucketObjectLockConfiguration", "PutBucketOwnershipControls",
      "PutBucketPolicy", "PutBucketPublicAccessBlock", "PutBucketRequestPayment",
      "PutBucketTagging", "PutBucketVersioning", "PutBucketWebsite", "PutEncryptionConfiguration",
      "PutIntelligentTieringConfiguration", "PutInventoryConfiguration",
      "PutLifecycleConfiguration", "PutMetricsConfiguration", "PutObject", "PutObjectAcl",
      "PutObjectLegalHold", "PutObjectRetention", "PutObjectTagging", "PutObjectVersionAcl",
      "PutObjectVersionTagging", "PutReplicationConfiguration", "ReplicateDelete",
      "ReplicateObject", "ReplicateTags", "RestoreObject", "TagResource", "UntagResource",
  };
  // clang-format on
  return names;
}

}  // namespace ashlar::s3
