// Who a member of the pool is and how to reach it: what the consensus core keeps with each member.
#pragma once

#include <string>
#include <vector>

#include "glusterd/raft/types.h"
#include "glusterd/state/state.h"

namespace ashlar::glusterd {

/// uuid       of the node, in glusterd.info
/// hostnames  names and addresses under which others know it, the one given first in front
/// key        the public key that it proves to own, as TlsTransport::peer_key
/// pool       a secret of all members: by it a node that was away for long believes one that came
///            meanwhile
struct Contact {
  Gfid uuid;
  std::vector<std::string> hostnames;
  std::uint16_t port = 0;
  std::string key;
  std::string pool;
};

std::string encode(const Contact& contact);
/// Of a member that the core knows; empty fields where `about` is damaged.
Contact contact_of(const raft::Member& member);

/// The members but `self`, as `peer status` and the directory peers/ list them.
std::vector<Peer> peers_of(const raft::Members& members, const Gfid& self);

}  // namespace ashlar::glusterd
