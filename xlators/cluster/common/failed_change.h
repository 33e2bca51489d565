// Derives the error of a failed change from the children's answers. Sends no fops.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

#include "core/keys.h"
#include "core/runtime/invariant.h"
#include "xlators/cluster/common/answers.h"

namespace ashlar::cluster {

/// Whether the error says nothing about the outcome, because the request or its reply was lost.
inline bool is_unanswered(Errno code) {
  return code == Errno::notconn || code == Errno::timedout || code == Errno::canceled;
}

/// Whether the error describes a child or a descriptor, and so does not tell an application that
/// its change was refused.
inline bool leaves_outcome_open(Errno code) {
  return is_unanswered(code) || is_disk_error(code) || code == Errno::badfd;
}

struct FailedChange {
  enum class Outcome : std::uint8_t {
    unchanged,  ///< All children that were asked have failed in the same way.
    refused,    ///< `refusers` decide, and heal must undo the change on the other children.
    in_doubt,
  };
  Outcome outcome = Outcome::in_doubt;
  ChildSet refusers;
  Error error;
};

/// A quorum's common refusal is the answer, and any other failure leaves the change in doubt. The
/// error is then that of a failing disk or descriptor, ENOTCONN if no child has answered with an
/// error, and otherwise EIO.
/// decides  says whether the children that have refused alike are a quorum for this change
template <class Group, class A, class Decides>
FailedChange judge_failure(const Group& group, const A& answers, Decides decides) {
  using enum FailedChange::Outcome;
  const auto error_of = [&](std::size_t child) -> const Error& { return answers[child]->error(); };
  ChildSet common;
  for (const std::size_t child : failed(answers)) {
    const ChildSet alike = refused_as(answers, error_of(child).code);
    if (is_unanswered(error_of(child).code) || alike == common) continue;
    const bool wins_tie = alike.size() == common.size() && decides(alike) && !decides(common);
    if (alike.size() > common.size() || wins_tie) common = alike;
  }
  Error error = common.empty() ? most_relevant_error(answers) : error_of(common.front());
  if (!common.empty() && common == (succeeded(answers) | failed(answers)))
    return {.outcome = unchanged, .refusers = common, .error = std::move(error)};
  const bool is_refusal = !leaves_outcome_open(error.code) || error == Errno::dquot ||
                          error.xdata.contains(ashlar::keys::preop_check_failed);
  if (is_refusal && decides(common))
    return {.outcome = refused, .refusers = common, .error = std::move(error)};
  if (!leaves_outcome_open(error.code))
    error =
        group.raise(Errno::io, "the bricks disagree: " + describe_answers(group, answers)).error();
  invariant(leaves_outcome_open(error.code), "a change in doubt is not reported as refused");
  return {.outcome = in_doubt, .refusers = {}, .error = std::move(error)};
}

}  // namespace ashlar::cluster
