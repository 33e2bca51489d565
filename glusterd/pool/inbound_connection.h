#pragma once

#include "glusterd/pool/pool.h"

namespace ashlar::glusterd {

struct Pool::InboundConnection {
  TlsTransport& transport;
  Frames& frames;
  bool was_accepted = false;  // by on_invite(): it may go on to join
  Gfid id = {};               // that was agreed on

  const std::string& name() const { return transport.peer().text; }
};

}  // namespace ashlar::glusterd
