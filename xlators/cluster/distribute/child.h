// How distribute refers to its subvolumes.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "core/xlator.h"

namespace ashlar::distribute {

/// The index of a subvolume in Xlator::children().
using Child = std::size_t;

/// The replies of several subvolumes, in the order in which they were asked.
template <class F>
using Answers = std::vector<Result<typename F::Reply>>;

inline std::optional<Child> child_named(const Xlator& parent, std::string_view name) {
  for (Child child = 0; child < parent.children().size(); ++child)
    if (parent.children()[child]->name() == name) return child;
  return std::nullopt;
}

}  // namespace ashlar::distribute
