// The precompiled header of the tests. Sources still include what they use.
#include "core/pch/common.h"

#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <functional>
