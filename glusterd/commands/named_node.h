// Finds the node that a command names.
#pragma once

#include <fmt/format.h>

#include <optional>
#include <string>

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

/// Returns the UUID of the node, possibly this one, that has the name or address. Suspends.
inline std::optional<Gfid> node_of_host(Services& services, const std::string& host) {
  if (host == "localhost" || services.own_names.includes(host))
    return services.cluster.state().node;
  if (const std::optional<Pool::Node> node = services.pool.find_host(host))
    return node->contact.uuid;
  return std::nullopt;
}

/// The same for the field `hostname`. Suspends.
inline Outcome<Gfid> named_node(Services& services, const Fields& fields) {
  TRY(const std::string host, fields.text("hostname"));
  if (const std::optional<Gfid> node = node_of_host(services, host)) return *node;
  return refuse(fmt::format("{} is not part of cluster; see 'gluster pool list'", host));
}

}  // namespace ashlar::glusterd
