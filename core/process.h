// The identity that a process reports to its peers. On a simulated lane it is the same in every run
// and on every host, because even the length of a message changes what happens after it.
#pragma once

#include <cstdint>
#include <string>

#include "core/lane.h"

namespace ashlar {

std::int32_t process_number(const Lane& lane);  ///< Its pid.
std::string host_name(const Lane& lane);
/// The kernel's boot id, which differs for each boot of each host; empty if it is unknown.
std::string boot_id(const Lane& lane);

}  // namespace ashlar
