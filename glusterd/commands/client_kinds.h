#pragma once

#include <nlohmann/json.hpp>

namespace ashlar::glusterd {

/// Gives each of `nodes`, the processes of one volume with "processes" for their clients, the "client_kinds" that are
/// to be shown with it: how many clients of each kind, in order of first appearance. A client counts once, however
/// many bricks it uses, on whichever hosts.
void count_clients(nlohmann::json& nodes);

}  // namespace ashlar::glusterd
