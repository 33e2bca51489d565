// The set of xattrs whose changes clients want to be notified of.
#pragma once

#include <set>
#include <string>

#include "core/dict.h"

namespace ashlar {

/// The xattrs that clients cache, as fnmatch(3) patterns. Only changes of those cause an upcall.
/// The set only grows, because clients never unregister a pattern. Beyond patterns_max, every xattr
/// matches.
class XattrInterest {
 public:
  static constexpr std::size_t patterns_max = 1024;

  /// The keys of `wanted` are the patterns.
  void add(const Dict& wanted);
  bool includes(const std::string& name) const;
  /// The entries of `changed` that are of interest.
  Dict filter(const Dict& changed) const;

  const std::set<std::string>& patterns() const { return patterns_; }
  bool is_everything() const { return is_everything_; }

 private:
  std::set<std::string> patterns_;
  bool is_everything_ = false;
};

}  // namespace ashlar
