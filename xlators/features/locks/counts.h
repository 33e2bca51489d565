// The requests for lock counts that any fop may carry.
#pragma once

#include <string>
#include <vector>

#include "core/dict.h"

namespace ashlar::locks {

/// The lock counts that a fop's xdata asks for.
struct CountRequest {
  bool inodelk = false, entrylk = false, posixlk = false, parent_entrylk = false;
  std::string domain;  ///< Count the inode locks of this domain; ignored if `inodelk` is set.
  /// Keys that each name a domain. The reply uses the same keys.
  std::vector<std::string> domain_keys;

  static constexpr std::string_view domain_prefix = "glusterfs.inodelk-dom-prefix:";

  static CountRequest in(const Dict& xdata);
  bool any() const {
    return inodelk || !domain.empty() || entrylk || posixlk || parent_entrylk ||
           !domain_keys.empty();
  }
};

}  // namespace ashlar::locks
