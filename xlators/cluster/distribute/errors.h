// How distribute classifies the errors of its subvolumes.
#pragma once

#include "core/result.h"
#include "protocol/fops/gone.h"
#include "protocol/keys.h"

namespace ashlar::distribute {

/// The subvolume does not have the object.
inline bool is_absent(Errno code) { return is_gone(code); }

/// The error can end when a brick reconnects or self-heal runs.
inline bool is_transient(Errno code) { return code == Errno::notconn || code == Errno::io; }

/// Fails with the first error among the answers, if there is one.
template <class Outcomes>
Result<Void> check_all(const Outcomes& answers) {
  for (const auto& answer : answers)
    if (!answer) return std::unexpected(answer.error());
  return Void{};
}

/// A brick refused a new name because the layout of the parent directory has changed.
inline bool is_stale_layout(const Error& error) {
  return error.xdata.contains(keys::preop_check_failed);
}

/// The request may have been carried out despite the error: its reply was lost, or the replicas
/// disagree about it.
inline bool may_have_happened(const Error& failure) {
  const bool is_unsure = failure == Errno::notconn || failure == Errno::io;
  return is_unsure && !failure.xdata.contains(rename_keys::not_sent);
}

}  // namespace ashlar::distribute
