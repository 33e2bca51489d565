// The state and the counters of an S3 gateway.
//
// glusterd sends the action "s3" to the control socket of the gateway's process
// (glusterfsd/admin/brick_ops.cc). The process passes an Ipc with `status_ipc` to the top of its
// graph, and protocol/s3 answers with GatewayStatus::encode() as the xdata of the reply.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "core/dict.h"

namespace ashlar::s3 {

/// The --process-name of a gateway.
inline constexpr std::string_view daemon_name = "s3";
inline constexpr std::uint16_t default_port = 9000;
inline constexpr std::uint32_t status_ipc = 0x41533301;

/// The counters start at zero with each graph.
struct GatewayStatus {
  struct RequestKind {
    /// The name in the S3 API, such as "PutObject". It becomes the label of a metric, so it must
    /// come from a fixed list and never from the request.
    std::string operation;
    std::uint16_t http_status = 0;
    friend auto operator<=>(const RequestKind&, const RequestKind&) = default;
  };

  /// Why clients cannot connect, with the remedy; empty while they can. A gateway whose port is
  /// taken or whose certificate is unusable keeps running, reports that here, and tries again.
  std::string failure = {};
  std::uint64_t connections = 0;  ///< That are open now.
  std::uint64_t bytes_received = 0, bytes_sent = 0;
  std::map<RequestKind, std::uint64_t> requests = {};
  /// The versions, delete markers and unfinished uploads that lifecycle rules have removed.
  std::uint64_t lifecycle_deletions = 0;
  /// The first few buckets whose rules have had no complete pass for three days, with commas.
  std::string late_buckets = {};
  /// For the first few buckets whose stored policy has a statement that can never apply: why.
  std::map<std::string, std::string> faulty_policies = {};
  static constexpr std::size_t faulty_policies_max = 20;

  Dict encode() const;
  /// Ignores unknown keys, which a later release may add.
  static GatewayStatus decode(const Dict& fields);

  friend bool operator==(const GatewayStatus&, const GatewayStatus&) = default;
};

}  // namespace ashlar::s3
