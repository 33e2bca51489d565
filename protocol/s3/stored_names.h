// The xattrs and the lock domain that all S3 gateways of a volume share (docs/internals/s3.md).
#pragma once

#include "core/keys.h"

namespace ashlar::s3 {

namespace xattrs {
inline constexpr KeyName metadata{"user.ashlar.s3"};
inline constexpr KeyName tags{"user.ashlar.s3.tags"};
inline constexpr KeyName cors{"user.ashlar.s3.cors"};
/// The retention and the legal hold of a version. It counts only in a bucket with object lock.
inline constexpr KeyName lock{"user.ashlar.s3.lock"};
/// On a directory that the gateway removes when it becomes empty.
inline constexpr KeyName implicit{"user.ashlar.s3.implicit"};
/// On a bucket that may have settings. Requests for other buckets do not look for them.
inline constexpr KeyName configured{"user.ashlar.s3.configured"};
/// On the gateway's own directory in a bucket: the last complete pass of its lifecycle rules.
inline constexpr KeyName lifecycle_pass{"user.ashlar.s3.pass"};
}  // namespace xattrs

/// The gateway's own directory in a bucket. No key has this name as a component.
inline constexpr std::string_view own_directory_name = ".ashlar-s3";

/// The domain of the entry locks on keys and on multipart uploads.
inline constexpr const char* lock_domain = "ashlar.s3";

}  // namespace ashlar::s3
