// The file in which glusterd lists the names of its node that lead to none of the node's
// interfaces, as behind address translation. A process on the node that connects to such a name
// over TCP uses the local host instead. Each line has the form "NAME LOCAL-HOST".
#pragma once

namespace ashlar::own_names {

/// In glusterd's run directory.
inline constexpr char file_name[] = "own-names";
/// Where other processes look for it.
inline constexpr char usual_path[] = "/var/run/gluster/own-names";

}  // namespace ashlar::own_names
