// Anchors the type information of ProfileSource.
#include "core/io_profile.h"

namespace ashlar {

// Defined here, so that every module shares one type identity and dynamic_cast works between them.
ProfileSource::~ProfileSource() = default;

}  // namespace ashlar
