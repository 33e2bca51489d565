// Encodes contacts and derives the peer list from the Raft membership.
#include "glusterd/pool/contact.h"

#include <strings.h>

#include <algorithm>

#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Contact, uuid, hostnames, port, key, pool, version)

std::string encode(const Contact& contact) { return text_of_value(contact); }

Contact contact_of(const raft::Member& member) {
  return value_of_text<Contact>(member.about, "contact").value_or(Contact{});
}

std::string name_of(const Contact& contact) {
  return contact.hostnames.empty() ? contact.uuid.text() : contact.hostnames.front();
}

bool is_same_name(const std::string& one, const std::string& other) {
  return ::strcasecmp(one.c_str(), other.c_str()) == 0;
}

bool has_name(const Contact& contact, const std::string& host) {
  return std::ranges::any_of(contact.hostnames,
                             [&](const std::string& name) { return is_same_name(name, host); });
}

std::vector<Peer> peers_of(const raft::Members& members, const Gfid& self) {
  constexpr std::uint32_t in_cluster = 3;
  std::vector<Peer> peers;
  for (const raft::Member& member : members.list) {
    if (member.role == raft::Role::removed || member.id == self) continue;
    Contact contact = contact_of(member);
    peers.push_back({.uuid = contact.uuid,
                     .state = in_cluster,
                     .hostnames = std::move(contact.hostnames),
                     .pool_version = contact.version});
  }
  return peers;
}

}  // namespace ashlar::glusterd
