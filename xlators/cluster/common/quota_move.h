// Collects what the children report about a move into a directory with a quota.
#pragma once

#include <cstddef>
#include <string>
#include <utility>

#include "protocol/keys.h"
#include "protocol/quota/move.h"
#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

template <class F>
bool is_quota_move_question(const F& op) {
  return op.name_ == quota_keys::move_xattr.text;
}

/// Joins the values of quota_keys::move_xattr from `children` with `separator`.
/// errors  notconn: no child answers · that of a child that is up. Suspends; cost 1 round trip
template <class F>
Result<DictReply> gather_quota_move(ChildGroup& group, Call& call, const F& op, ChildSet children,
                                    char separator) {
  const Answers<F> answers = group.wind_all(children, call, op);
  std::string reports;
  for (const std::size_t child : children) {
    const Result<DictReply>& answer = *answers[child];
    if (!answer && answer.error() == Errno::notconn) continue;
    if (!answer) return answer;
    if (!reports.empty()) reports += separator;
    reports += answer->dict.get_text(quota_keys::move_xattr).value_or("");
  }
  if (reports.empty()) return group.raise(Errno::notconn);
  DictReply reply;
  reply.dict.set_text(quota_keys::move_xattr, std::move(reports));
  return reply;
}

/// The same for children that hold copies or fragments of the same files.
template <class F>
Result<DictReply> gather_quota_move(ChildGroup& group, Call& call, const F& op) {
  return gather_quota_move(group, call, op, group.up() & group.quota_deciders(),
                           quota::between_copies);
}

}  // namespace ashlar::cluster
