// The precompiled header: what nearly every source includes. Sources still include what they use.
//
// Add a header only if most of the tree needs it. GCC instantiates the templates that a
// precompiled header uses again in every unit: nlohmann/json.hpp would cost each unit a second.
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <deque>
#include <list>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <unordered_set>
#include <vector>

#include "core/graph.h"
#include "core/xlator.h"

// Classes, unlike functions, are stored instantiated. Most units need the result types of all fops.
#define ASHLAR_INSTANTIATE_RESULT(F) \
  static_assert(std::is_move_constructible_v<ashlar::Result<ashlar::F::Reply>>);
ASHLAR_EACH_FOP(ASHLAR_INSTANTIATE_RESULT)
#undef ASHLAR_INSTANTIATE_RESULT
