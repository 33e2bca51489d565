// Stores S3's codes in an Error, and translates the errors of fops.
#include "xlators/protocol/s3/errors.h"

#include <fmt/core.h>

namespace ashlar::s3 {
namespace {

constexpr KeyName code_key{"s3-code"};
constexpr KeyName status_key{"s3-status"};
constexpr KeyName headers_key{"s3-headers"};

/// Returns what the client can do about a failed fop.
std::string_view remedy_for(const Error& error) {
  const Code code = code_of(error);
  if (error == Errno::rofs) return " The volume is read-only, WORM or a secondary.";
  if (code == codes::access_denied)
    return " The owners, modes and ACLs of the files must admit the user of the access key, or the "
           "bucket's owner if a policy allows the request. Change them through a mount.";
  if (code == codes::quota_exceeded)
    return " Delete objects or unfinished uploads, or have the limit raised. An object that is "
           "being replaced counts until its upload ends.";
  if (code == codes::insufficient_storage) return " Delete objects, or have bricks added.";
  if (code == codes::service_unavailable)
    return " Try again. If the error persists, 'gluster health' on a server shows the cause.";
  if (code == codes::internal_error) return " The gateway's log has details under the RequestId.";
  return "";
}

}  // namespace

std::unexpected<Error> refuse(const Code& code, std::string_view message) {
  Error error(Errno::proto, "s3", std::string(message));
  error.xdata.set_text(code_key, std::string(code.name));
  error.xdata.set_int(status_key, code.status);
  return std::unexpected(std::move(error));
}

std::unexpected<Error> unsupported(std::string_view feature) {
  return refuse(codes::not_implemented, fmt::format("This gateway does not support {}.", feature));
}

bool is_refused(const Error& error) { return error.xdata.contains(code_key); }

void add_header(Error& error, std::string_view name, std::string_view value) {
  Fields headers = headers_of(error);
  headers.add(name, value);
  error.xdata.set_text(headers_key, headers.to_record());
}

Fields headers_of(const Error& error) {
  return Fields::parse_query(error.xdata.get_text(headers_key).value_or("")).value_or(Fields{});
}

Code code_of(const Error& error) {
  if (const auto name = error.xdata.get_text(code_key))
    return {*name, static_cast<int>(error.xdata.get_int(status_key).value_or(500))};
  switch (error.code) {
    case Errno::acces:
    case Errno::perm:
    case Errno::rofs:
      return codes::access_denied;
    case Errno::dquot:
      return codes::quota_exceeded;
    case Errno::nospc:
      return codes::insufficient_storage;
    case Errno::fbig:
      return codes::entity_too_large;
    case Errno::nametoolong:
      return codes::key_too_long;
    case Errno::notconn:
    case Errno::timedout:
    case Errno::canceled:
    case Errno::again:
    case Errno::busy:
    case Errno::noent:  // another client has removed what the request was using
    case Errno::stale:
      return codes::service_unavailable;
    default:
      return codes::internal_error;
  }
}

// The detail of a failed fop may name bricks and gfids, so it goes only to the log.
std::string message_of(const Error& error) {
  if (is_refused(error)) return error.detail;
  return fmt::format("The volume reports: {}.{}", describe(error.code), remedy_for(error));
}

}  // namespace ashlar::s3
