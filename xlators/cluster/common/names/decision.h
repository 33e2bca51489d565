// Derives from the answers of the bricks whether to decide a change of names, and its outcome.
// Sends no requests.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <vector>

#include "protocol/names/name_votes.h"
#include "xlators/cluster/common/answers.h"

namespace ashlar::cluster {

/// One entry for each brick; empty if it has not answered.
using NameAnswers = std::vector<std::optional<name_votes::Answer>>;

/// The answers to one proposal.
struct NameTally {
  NameTally(const name_votes::Change& change, std::uint64_t ballot, const NameAnswers& answers) {
    is_sent_to_all = std::ranges::count(change.sessions, 0U, &name_votes::Session::log) == 0;
    for (std::size_t child = 0; child < answers.size(); ++child) {
      const std::optional<name_votes::Answer>& answer = answers[child];
      if (!answer) continue;
      answered.add(child);
      known = std::max(known, answer->outcome);
      highest_promise = std::max(highest_promise, answer->promised);
      if (answer->log == 0 || change.sessions.size() != answers.size()) continue;
      const std::uint64_t log = change.sessions[child].log;
      if (log != 0 && log != answer->log) continue;
      intact.add(child);
      if (answer->promised != ballot) continue;
      granted.add(child);
      if (answer->vote.ballot > latest.ballot) latest = answer->vote;
      if (!effect) effect = answer->done;
      if (answer->done && effect && answer->done->after == effect->after) done.add(child);
    }
  }

  /// The outcome that a client may propose once a quorum has granted its ballot. An owner needs no
  /// vote if all bricks have carried out its change, so a change is aborted only if one has not.
  name_votes::Outcome choose() const {
    using enum name_votes::Outcome;
    if (latest.outcome != undecided) return latest.outcome;
    return is_sent_to_all && done == granted ? committed : aborted;
  }

  ChildSet answered;
  ChildSet intact;   ///< They have lost no record since the change was sent.
  ChildSet granted;  ///< They are intact, and have promised the ballot or voted in it.
  ChildSet done;     ///< They have granted the ballot, and the change had `effect` on them.
  std::optional<name_votes::Effect> effect;
  name_votes::Outcome known = name_votes::Outcome::undecided;  ///< What a brick has learned.
  name_votes::Vote latest;
  std::uint64_t highest_promise = 0;
  bool is_sent_to_all = false;
};

/// What the bricks of a set report about their pending changes.
struct NameProgress {
  using ChangeId = name_votes::ChangeId;

  /// Whether all `bricks` have carried out the change, so that any client commits it.
  bool is_complete(ChangeId change, std::size_t bricks) const {
    const auto is_done = [&](const auto& one) { return one.id == change && one.is_done; };
    return static_cast<std::size_t>(std::ranges::count_if(pending, is_done)) == bricks;
  }
  bool is_blocked(ChangeId change) const {
    return std::ranges::any_of(pending,
                               [&](const auto& one) { return one.id == change && one.is_blocked; });
  }
  /// Whether `change` cannot end before `other`, directly or because of further changes.
  bool waits_for(ChangeId change, ChangeId other) const {
    std::set<ChangeId> found;
    for (std::vector<ChangeId> next = {other}; !next.empty();) {
      const ChangeId awaited = next.back();
      next.pop_back();
      for (const name_votes::Progress& one : pending)
        if (one.id == awaited)
          for (const ChangeId waiter : one.waiters)
            if (found.insert(waiter).second) next.push_back(waiter);
    }
    return found.contains(change);
  }

  std::vector<name_votes::Progress> pending;  ///< A change has one entry for each of its bricks.
};

}  // namespace ashlar::cluster
