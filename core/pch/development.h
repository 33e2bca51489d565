// The precompiled header of the development build. Sources still include what they use.
//
// clang reads only those parts of a precompiled header that a source needs, so one large header
// serves the product and the tests.
#include <fmt/ranges.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <functional>
#include <nlohmann/json.hpp>
#include <ranges>
#include <sstream>

#include "core/pch/common.h"

#if __has_include(<gtest/gtest.h>)
#include <gtest/gtest.h>
#endif

// Every unit that uses JSON needs these templates.
inline void ashlar_instantiate_json(nlohmann::json& json) { json["key"] = json.dump(); }
