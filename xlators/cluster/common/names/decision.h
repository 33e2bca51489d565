// Derives the outcome of a change of names from the answers of the bricks. Sends no requests.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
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

}  // namespace ashlar::cluster
