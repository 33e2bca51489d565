// The state of a connection that another node, member or not, has opened to this one.
#pragma once

#include "glusterd/pool/pool.h"

namespace ashlar::glusterd {

struct Pool::InboundConnection {
  TlsTransport& transport;
  Frames& frames;
  bool was_accepted = false;  // on_invite() accepted the peer, which may now send a join
  Gfid id = {};               // the member id with which this node has joined on this connection
  Gfid replaces = {};         // the UUID that this node takes when it joins, or null

  const std::string& name() const { return transport.peer().text; }
};

}  // namespace ashlar::glusterd
