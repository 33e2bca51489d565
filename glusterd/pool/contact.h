// Contact: the identity and addresses of a pool member, stored in raft::Member::about.
#pragma once

#include <string>
#include <vector>

#include "glusterd/raft/types.h"
#include "glusterd/state/state.h"

namespace ashlar::glusterd {

/// The member names are JSON field names in journals. Do not rename them.
/// uuid       the node's UUID from glusterd.info
/// hostnames  the names and addresses under which peers know the node, oldest first
/// key        the node's TLS public key, as TlsTransport::peer_key returns it
/// pool       a secret that all members share. With it, a node that was down can authenticate a
///            member that joined in the meantime.
/// version    the node's pool version; nodes of version 1 do not publish it
struct Contact {
  Gfid uuid;
  std::vector<std::string> hostnames;
  std::uint16_t port = 0;
  std::string key;
  std::string pool;
  std::uint32_t version = 1;
};

std::string encode(const Contact& contact);
/// Decodes the member's contact. All fields are empty if `about` is damaged.
Contact contact_of(const raft::Member& member);

/// The first host name, or the UUID if there is none.
std::string name_of(const Contact& contact);

/// Compares two host names without regard to letter case.
bool is_same_name(const std::string& one, const std::string& other);
/// Whether `host` is one of the contact's host names.
bool has_name(const Contact& contact, const std::string& host);

/// Returns the current members except `self`, as `peer status` and the directory peers/ list them.
std::vector<Peer> peers_of(const raft::Members& members, const Gfid& self);

}  // namespace ashlar::glusterd
