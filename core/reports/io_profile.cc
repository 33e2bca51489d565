// Anchors the type information of ProfileSource and TrafficSource.
#include "core/io_profile.h"

#include "core/reports/traffic.h"

namespace ashlar {

// Defined here, so that every module shares one type identity and dynamic_cast works between them.
ProfileSource::~ProfileSource() = default;
TrafficSource::~TrafficSource() = default;

}  // namespace ashlar
