// Takes one lock on several children.
//
// A lock on one child cannot protect a change on another: the client may lose the lock while the
// change is on its way. A brick does finish a client's requests before it releases that client's
// locks. So a change precedes the work of the next holder if both clients lock the child that it
// goes to, and if Call::locks_since keeps it from being sent on a later connection.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "core/sync.h"
#include "core/xlator.h"
#include "protocol/keys.h"

namespace ashlar::cluster {

enum class LockStep : std::uint8_t { attempt, wait, release };

inline EntrylkCmd entry_command(LockStep step) {
  if (step == LockStep::release) return EntrylkCmd::unlock;
  return step == LockStep::wait ? EntrylkCmd::lock : EntrylkCmd::lock_nb;
}

/// Locks `children` and returns those that have granted the lock. After an error it holds none. It
/// waits for a child only while it holds none of the later ones, so clients cannot deadlock.
/// send      performs a LockStep on a child, and returns a Result
/// may_skip  given a child and its Error, says whether the caller can do without that child
/// Suspends; cost 1 round trip, and 3 more for each child on which it has to wait
template <class Send, class MaySkip>
Result<std::vector<std::size_t>> lock_on_all(std::vector<std::size_t> children, Send send,
                                             MaySkip may_skip) {
  std::vector<std::size_t> held;
  const auto release = [&](const std::vector<std::size_t>& granted) {
    const Shield shield;
    // A lock that cannot be released has gone with its connection.
    parallel(granted, [&](std::size_t child) { return send(child, LockStep::release); });
  };
  for (LockStep step = LockStep::attempt; !children.empty();) {
    std::vector<std::size_t> asked = std::exchange(children, {}), too_early;
    if (step == LockStep::wait) {
      children.assign(asked.begin() + 1, asked.end());
      asked.resize(1);
    }
    const auto answers = parallel(asked, [&](std::size_t child) { return send(child, step); });
    std::optional<Error> failure;
    bool is_contended = false;
    for (std::size_t i = 0; i < asked.size(); ++i) {
      const bool is_busy =
          !answers[i] && step == LockStep::attempt && answers[i].error() == Errno::again;
      is_contended = is_contended || is_busy;
      if (answers[i]) (is_contended ? too_early : held).push_back(asked[i]);
      if (is_contended && (answers[i] || is_busy)) children.push_back(asked[i]);
      if (!answers[i] && !is_busy && !may_skip(asked[i], answers[i].error()))
        failure = answers[i].error();
    }
    release(too_early);
    if (failure) {
      release(held);
      return std::unexpected(*std::move(failure));
    }
    step = is_contended ? LockStep::wait : LockStep::attempt;
  }
  return held;
}

/// Returns `call` for a change that relies on locks which were requested at `since`.
inline Call relying_on_locks(Call call, Nanos since) {
  call.locks_since = std::min(call.locks_since, since);
  return call;
}

}  // namespace ashlar::cluster
