// The precompiled header of the tests. Sources still include what they use.
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <functional>

#include "core/pch/common.h"
