// A power loss of which the clients of a SimGroup learn.
#pragma once

#include <sys/xattr.h>

#include <cstddef>
#include <string>

#include "protocol/keys.h"
#include "tests/unit/xlators/cluster/common/sim_group.h"

namespace ashlar {

/// As SimGroup::cut_power(), but the brick also starts with a new cache epoch.
inline void lose_cache(SimGroup& group, std::size_t brick) {
  using cache_epoch_keys::epoch_xattr;
  group.cut_power(brick);
  const std::string path = group.path(brick) + "/.glusterfs";
  std::string record(256, '\0');
  const ssize_t size = ::getxattr(path.c_str(), epoch_xattr, record.data(), record.size());
  ASSERT_GT(size, 0);
  record = "new-" + record.substr(0, static_cast<std::size_t>(size));
  ASSERT_EQ(::setxattr(path.c_str(), epoch_xattr, record.data(), record.size(), 0), 0);
}

}  // namespace ashlar
