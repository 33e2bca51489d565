// One FSYNCDIR that stands for the syncs of many directories.
#pragma once

#include "core/dict.h"
#include "core/keys.h"

namespace ashlar::whole_commit {

/// In an FSYNCDIR and in its reply. A brick confirms with it that all its earlier changes of names
/// and attributes are durable, and that it has lost none. A set confirms it if all its bricks have.
inline constexpr KeyName key{"ashlar.whole-commit"};

/// Whether each of the children's answers has the key.
template <class Answers>
bool is_confirmed_by_all(const Answers& answers) {
  for (const auto& answer : answers)
    if (!answer || !*answer || !(*answer)->xdata.contains(key)) return false;
  return true;
}

}  // namespace ashlar::whole_commit
