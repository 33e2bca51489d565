// Counts a volume's clients by kind, for `volume status VOLUME client-list`.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

namespace ashlar::glusterd {

/// Adds the field "client_kinds" to each of `nodes`, the processes of one volume, from the client
/// list in its field "processes". Each client is counted once, at its first appearance, however
/// many bricks it is connected to.
void count_clients(nlohmann::json& nodes);

/// Describes the process of an element of "processes", as in "fuse (pid 4711 on client1)".
std::string describe_client(const nlohmann::json& process);

}  // namespace ashlar::glusterd
