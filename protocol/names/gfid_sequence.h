// The gfids that a client gives to new objects.
#pragma once

#include <algorithm>

#include "core/gfid.h"
#include "core/lane.h"

namespace ashlar {

/// Bricks create a directory on demand for the first two bytes of each gfid, so a hundred
/// consecutive gfids share those bytes.
class GfidSequence {
 public:
  Gfid next(Lane& lane) {
    constexpr unsigned with_one_prefix = 100;
    Gfid gfid = lane.new_gfid();
    if (left_ == 0)
      left_ = with_one_prefix;
    else
      std::copy_n(last_.bytes.begin(), 2, gfid.bytes.begin());
    --left_;
    return last_ = gfid;
  }

 private:
  Gfid last_;
  unsigned left_ = 0;  ///< How many more gfids get the prefix of last_.
};

}  // namespace ashlar
