// Marks: named places in the code whose visits the simulator counts, to show which rare paths its
// histories reach.
#pragma once

#include <string_view>

namespace ashlar {

/// Counts a visit of this place. Outside the simulator it does nothing. `mark` must be a string
/// literal, because tests/sim/campaign.py finds the marks in the sources.
void reached(std::string_view mark);

/// Sets the function that reached() calls, or none. Only one thread may be running.
void set_mark_observer(void (*observer)(std::string_view mark));

}  // namespace ashlar
