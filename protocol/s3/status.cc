// Converts the status of a gateway to and from a flat dictionary.
#include "protocol/s3/status.h"

#include <fmt/format.h>

#include <charconv>

namespace ashlar::s3 {
namespace {

/// Followed by STATUS.OPERATION.
constexpr std::string_view requests_prefix = "requests.";
/// Followed by the name of a bucket.
constexpr std::string_view policy_prefix = "faulty_policy.";

}  // namespace

Dict GatewayStatus::encode() const {
  Dict fields;
  fields.set_text(DictKey("failure"), failure);
  fields.set_uint(DictKey("connections"), connections);
  fields.set_uint(DictKey("bytes_received"), bytes_received);
  fields.set_uint(DictKey("bytes_sent"), bytes_sent);
  fields.set_uint(DictKey("lifecycle_deletions"), lifecycle_deletions);
  fields.set_text(DictKey("late_buckets"), late_buckets);
  for (const auto& [bucket, fault] : faulty_policies)
    fields.set_text(DictKey(fmt::format("{}{}", policy_prefix, bucket)), fault);
  for (const auto& [kind, count] : requests) {
    const std::string key =
        fmt::format("{}{}.{}", requests_prefix, kind.http_status, kind.operation);
    fields.set_uint(DictKey(key), count);
  }
  return fields;
}

GatewayStatus GatewayStatus::decode(const Dict& fields) {
  const auto number = [&](std::string_view key) {
    return static_cast<std::uint64_t>(fields.get_int(key).value_or(0));
  };
  GatewayStatus status{.failure = std::string(fields.get_text("failure").value_or("")),
                       .connections = number("connections"),
                       .bytes_received = number("bytes_received"),
                       .bytes_sent = number("bytes_sent"),
                       .lifecycle_deletions = number("lifecycle_deletions"),
                       .late_buckets = std::string(fields.get_text("late_buckets").value_or(""))};
  for (const auto& [key, value] : fields) {
    const std::string_view text = key.text();
    if (text.starts_with(policy_prefix))
      status.faulty_policies.emplace(text.substr(policy_prefix.size()),
                                     fields.get_text(text).value_or(""));
    if (!text.starts_with(requests_prefix)) continue;
    const char* const end = text.data() + text.size();
    RequestKind kind;
    const auto [dot, error] =
        std::from_chars(text.data() + requests_prefix.size(), end, kind.http_status);
    if (error != std::errc{} || dot == end || *dot != '.') continue;
    kind.operation.assign(dot + 1, end);
    status.requests[kind] = number(text);
  }
  return status;
}

}  // namespace ashlar::s3
