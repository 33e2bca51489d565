// A brick's part in relayed writes (docs/internals/stream-writes.md).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "core/fops.h"
#include "core/statedump.h"
#include "protocol/streams/relay.h"
#include "xlators/protocol/server/auth.h"
#include "xlators/protocol/server/relay/part_buffer.h"
#include "xlators/protocol/server/relay/peer_link.h"

namespace ashlar::server {

/// Completes the payloads of relayed writes, and serves this brick's parts to the other bricks.
class Relay final : public Program {
 public:
  struct Settings {
    PeerBricks peers;
    PeerLink::Settings links;
    bool is_arbiter = false;
  };
  /// Whether the applicant has the volume's credentials and no auth option rejects it. May suspend.
  using BrickCheck = std::function<bool(const Applicant&)>;
  /// Fails if the login is meant for another brick.
  using IdCheck = std::function<Result<Void>(const Dict& login)>;
  /// Serves the procedures from relay_blame on. May suspend.
  using LeadHandler =
      std::function<Result<std::string>(Connection&, std::uint32_t procedure, std::string_view)>;

  Relay(Lane& lane, std::string name, BrickCheck is_brick, IdCheck check_id,
        LeadHandler answer_partner);

  /// Keeps the links that the new settings do not affect.
  void configure(Settings settings);
  /// Disconnects the bricks that the current auth options no longer admit. May suspend.
  void check_bricks_again();
  /// Closes the links. No call may be in progress. Suspends.
  void stop();

  /// Whether this brick takes part in the relayed writes of the client on `connection`.
  bool is_offered_to(Connection& connection) const;
  /// Replaces the part in a relayed write with the whole payload. Suspends.
  /// errors  relay::failed: a part is missing · inval: the request is malformed
  /// cost    1 round trip between bricks
  Result<Void> complete(Write& op);
  void dump(StateDump& out) const;

  void serve(IncomingCall& call) override;
  void connection_ended(Connection& connection) override;

 private:
  using LinkPtr = std::shared_ptr<PeerLink>;
  struct Admitted {
    ConnectionPtr connection;
    Applicant applicant;
  };

  Result<Payload> gather(const relay::Request& request, const Write& op);
  Result<Payload> fetch(const PartId& id, std::size_t size);
  void serve_login(IncomingCall& call);
  void serve_fetch(IncomingCall& call);
  void serve_partner(IncomingCall& call);
  bool is_admitted(const Connection& connection) const;

  Lane& lane_;
  const std::string name_;
  const Log log_;
  const BrickCheck is_brick_;
  const IdCheck check_id_;
  const LeadHandler answer_partner_;
  Settings settings_;
  std::map<std::size_t, LinkPtr> links_;  ///< By position; made on first use.
  std::vector<Admitted> admitted_;
  PartBuffer parts_;
  std::uint64_t completed_ = 0, failed_ = 0;
  Nursery closing_;
};

}  // namespace ashlar::server
