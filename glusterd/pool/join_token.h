// JoinToken: the secret with which a node authorizes a probe. Only a prober that knows the token
// can add the node to a pool.
//
// `gluster peer accept` creates a token that is valid for one probe within ten minutes. For
// scripted setups, the file pool/token in the working directory holds a permanent token, the same
// on all nodes. No token is needed if a CA in pool/authorities.pem has signed the nodes'
// certificates. `gluster peer accept HOST` consents by address instead; docs/guide/security.md
// compares the methods.
#pragma once

#include <string>
#include <vector>

#include "core/lane.h"
#include "glusterd/state/command_error.h"
#include "rpc/tls/tls.h"

namespace ashlar::glusterd {

class JoinToken {
 public:
  /// `directory` is pool/ in the working directory.
  JoinToken(Lane& lane, std::string directory) : lane_(lane), directory_(std::move(directory)) {}

  /// Creates a one-time token, which replaces any earlier one.
  std::string make_token();
  /// Accepts one probe from these numeric addresses, in place of a one-time token.
  void accept_addresses(std::vector<std::string> addresses);
  bool accepts_address(const std::string& address) const;
  /// Withdraws the one-time token or the accepted addresses after their use.
  void drop_token() {
    token_.clear();
    addresses_.clear();
  }
  /// Whether the administrator has installed a token file or a CA on this node. Suspends.
  bool has_credentials() const;

  /// Returns a proof of the token `typed`, or of the token file if `typed` is empty, bound to this
  /// TLS connection. `role` prevents one side from replaying the other's proof. Suspends.
  /// errors  the token file is unreadable, too short, or accessible to other users
  Outcome<std::string> prove(const std::string& typed, const TlsTransport& transport,
                             std::string_view role) const;
  /// Whether the proof was made from a token that is valid on this node. Suspends.
  bool is_proved(const std::string& proof, const TlsTransport& transport,
                 std::string_view role) const {
    return !token_behind(proof, transport, role).empty();
  }
  /// Returns this node's proof of the same token, or an empty string if `proof` is invalid.
  /// Suspends.
  std::string answer(const std::string& proof, const TlsTransport& transport) const;

 private:
  /// Returns the valid token from which the proof was made, or an empty string.
  std::string token_behind(const std::string& proof, const TlsTransport& transport,
                           std::string_view role) const;
  Outcome<std::string> token_of_file() const;

  Lane& lane_;
  const std::string directory_;
  std::string token_;
  std::vector<std::string> addresses_;
  Nanos token_until_{};
};

}  // namespace ashlar::glusterd
