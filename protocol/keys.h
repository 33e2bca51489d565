// Declares the keys of Ashlar from their table, which is in protocol/keys/.
#pragma once

#include "core/keys.h"

#define ASHLAR_KEY(space, name, text, value, direction, effect) \
  namespace ashlar::space {                                     \
  inline constexpr KeyName name{text};                          \
  }
#define ASHLAR_NAME(space, name, text, value, direction, effect) \
  namespace ashlar::space {                                      \
  inline constexpr const char* name = text;                      \
  }
#include "protocol/keys/table.inc"
#undef ASHLAR_KEY
#undef ASHLAR_NAME
