// JoinToken: the secret with which a node authorizes a probe. Only a prober that knows the token
// can add the node to a pool.
//
// `gluster peer accept` creates a token that is valid for one probe within ten minutes. For
// scripted setups, the file pool/token in the working directory holds a permanent token, the same
// on all nodes. No token is needed if a CA in pool/authorities.pem has signed the nodes'
// certificates.
#pragma once

#include <string>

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
  /// Invalidates the one-time token after its use.
  void drop_token() { token_.clear(); }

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
  Nanos token_until_{};
};

}  // namespace ashlar::glusterd
