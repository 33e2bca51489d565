// Matches xattr names against the patterns that clients have registered.
#include "xattr_interest.h"

#include <fnmatch.h>

#include <algorithm>

namespace ashlar {

void XattrInterest::add(const Dict& wanted) {
  if (is_everything_) return;
  for (const auto& [key, value] : wanted) patterns_.emplace(key.text());
  if (patterns_.size() <= patterns_max) return;
  is_everything_ = true;
  patterns_.clear();
}

bool XattrInterest::includes(const std::string& name) const {
  return is_everything_ || patterns_.contains(name) ||
         std::ranges::any_of(patterns_, [&](const std::string& pattern) {
           return ::fnmatch(pattern.c_str(), name.c_str(), 0) == 0;
         });
}

Dict XattrInterest::filter(const Dict& changed) const {
  Dict kept;
  for (const auto& [key, value] : changed)
    if (includes(std::string(key.text()))) kept.set(key, value);
  return kept;
}

}  // namespace ashlar
