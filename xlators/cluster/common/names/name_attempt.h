// One attempt of this client to change names atomically.
#pragma once

#include "xlators/cluster/common/failed_change.h"
#include "xlators/cluster/common/names/name_agreement.h"

namespace ashlar::cluster {

/// The caller has locked the names. It sends the request, and passes the answers to observe(). If
/// that returns true, it calls commit() or abort(), and never undoes the change itself.
class NameAttempt {
 public:
  /// Makes the request ask for a record, unless one of the targets keeps none. May suspend.
  NameAttempt(NameAgreement& agreement, ChildSet targets, Dict& xdata);
  ~NameAttempt() { end(); }
  NameAttempt(const NameAttempt&) = delete;
  NameAttempt& operator=(const NameAttempt&) = delete;

  /// Returns whether the outcome needs a decision, because a brick may have a record.
  template <class A>
  bool observe(A& answers) {
    if (!is_active()) return false;
    for (const std::size_t child : succeeded(answers) | failed(answers)) {
      auto& answer = *answers[child];
      Dict& xdata = answer ? answer->xdata : answer.error().xdata;
      const std::optional<std::int64_t> mark = xdata.get_int(name_votes::verdict_key);
      xdata.erase(name_votes::verdict_key);
      if (mark == 1) recorded_.add(child);
      is_overruled_ |= mark == 0;
      needs_decision_ |= mark || (!answer && is_unanswered(answer.error().code));
      is_read_only_ |= !answer && answer.error() == Errno::rofs;
    }
    if (needs_decision_) agreement_.evaluating_.insert(change_.sequence);
    return needs_decision_;
  }
  /// `done` is a quorum that has carried out the change, and has blamed the other children.
  /// cost  0 if these are all children, else 1 round trip. May suspend.
  Result<Void> commit(ChildSet done);
  /// Returns `cause` if no name has changed, and otherwise ENOTCONN. cost  2 round trips. Suspends.
  Error abort(Error cause);

  /// Calls `change` again while other clients abort it, which they do if this client is silent
  /// or the change is in a deadlock.
  /// `xdata` is that of its request, and tells the constructor how often this has happened.
  template <class Work>
  static auto repeat_if_overruled(Dict& xdata, Work change) {
    constexpr int attempts_max = 32;
    for (int attempt = 1;; ++attempt) {
      auto reply = change();
      if (attempt > 1) xdata.erase(name_votes::repeats_key);
      if (reply || !reply.error().xdata.erase(name_votes::overruled_key) || attempt == attempts_max)
        return reply;
      xdata.set_int(name_votes::repeats_key, attempt);
    }
  }

 private:
  bool is_active() const { return !change_.sessions.empty(); }
  void decide(name_votes::Outcome wanted);
  void end();
  Error failure(Error cause) const;

  NameAgreement& agreement_;
  ChildGroup& group_;
  const ChildSet targets_;
  const Sessions connections_;
  name_votes::Change change_;
  name_votes::Outcome outcome_ = name_votes::Outcome::undecided;
  ChildSet recorded_;
  bool needs_decision_ = false, is_overruled_ = false;
  bool is_read_only_ = false;  ///< A brick has refused the change with EROFS.
};

}  // namespace ashlar::cluster
