// How a node agrees to be taken into a pool: only who knows its token can do it.
//
// A token is made for one probe and is good for ten minutes. For pools that are set up by scripts,
// the file pool/token of glusterd's directory holds one that stays, the same on all nodes; or
// pool/authorities.pem names who signs the nodes' certificates, and no token is needed.
#pragma once

#include <string>

#include "core/lane.h"
#include "glusterd/state/command_error.h"
#include "rpc/tls/tls.h"

namespace ashlar::glusterd {

class JoinToken {
 public:
  /// `directory`: pool/ of the working directory.
  JoinToken(Lane& lane, std::string directory) : lane_(lane), directory_(std::move(directory)) {}

  /// A new token, in the place of an earlier one.
  std::string make_token();
  /// It was used.
  void drop_token() { token_.clear(); }

  /// What `typed`, or else the file, proves on this connection. `role` keeps one side's proof from
  /// being the other's. Suspends. errors  the file, which must not be readable by others
  Outcome<std::string> prove(const std::string& typed, const TlsTransport& transport,
                             std::string_view role) const;
  /// Whether the proof shows knowledge of a token that is good here. Suspends.
  bool is_proved(const std::string& proof, const TlsTransport& transport,
                 std::string_view role) const {
    return !token_behind(proof, transport, role).empty();
  }
  /// What shows the prober that this node knows the same token; empty when there is none. Suspends.
  std::string answer(const std::string& proof, const TlsTransport& transport) const;

 private:
  /// The token that the proof was made of, or nothing.
  std::string token_behind(const std::string& proof, const TlsTransport& transport,
                           std::string_view role) const;
  Outcome<std::string> token_of_file() const;

  Lane& lane_;
  const std::string directory_;
  std::string token_;
  Nanos token_until_{};
};

}  // namespace ashlar::glusterd
