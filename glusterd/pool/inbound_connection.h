#pragma once

#include "glusterd/pool/pool.h"

namespace ashlar::glusterd {

struct Pool::Visitor {
  TlsTransport& transport;
  Frames& frames;
  bool was_accepted = false;  // by invited(): it may go on to join
  Gfid id = {};               // that was agreed on

  const std::string& name() const { return transport.peer().text; }
};

}  // namespace ashlar::glusterd
