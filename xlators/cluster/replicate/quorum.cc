// Implements the quorum types none, auto and fixed, and the quorums with a vote.
#include "xlators/cluster/replicate/quorum.h"

#include <fmt/format.h>

namespace ashlar::replicate {

Result<Quorum> Quorum::make(std::string_view type, std::size_t count, std::size_t children) {
  if (type.empty()) type = children > 2 ? "auto" : "none";
  if (type == "none") return Quorum(Type::none, 0, children);
  if (type == "auto") return Quorum(Type::automatic, 0, children);
  if (type != "fixed")
    return fail(Errno::inval, {},
                fmt::format("option quorum-type is {}: it must be none, auto or fixed", type));
  if (count < 1 || count > children)
    return fail(
        Errno::inval, {},
        fmt::format("option quorum-type is fixed and quorum-count {}: set quorum-count to a "
                    "number from 1 to {}, the number of bricks",
                    count, children));
  return Quorum(Type::fixed, count, children);
}

Quorum Quorum::arbitrated(std::function<Vote()> vote) {
  Quorum quorum(Type::arbitrated, 2, 2);
  quorum.vote_ = std::move(vote);
  return quorum;
}

Quorum Quorum::with_lead(std::function<Vote()> vote) {
  Quorum quorum(Type::lead, 0, 2);
  quorum.vote_ = std::move(vote);
  return quorum;
}

bool Quorum::may_be_met(ChildSet children) const {
  if (type_ == Type::lead || is_met(children)) return true;
  return is_arbitrated() && !children.empty() && vote_().leader.empty() && !vote_().is_clean;
}

bool Quorum::breaks_tie(ChildSet children) const {
  return is_needed(children) ||
         (is_arbitrated() && vote_().leader.empty() && children.contains(std::size_t{0}));
}

bool Quorum::is_met(ChildSet children) const {
  switch (type_) {
    case Type::none:
      return true;
    case Type::fixed:
      return children.size() >= count_;
    case Type::lead:
      if (vote_().is_unpaired) return true;
      [[fallthrough]];
    case Type::arbitrated:
      return children.size() == 2 || (!children.empty() && children == vote_().leader);
    case Type::automatic:
      break;
  }
  return is_majority(children);
}

bool Quorum::is_majority(ChildSet children) const {
  const std::size_t twice = children.size() * 2;
  return twice > children_ || (twice == children_ && children.contains(std::size_t{0}));
}

bool Quorum::may_heal(ChildSet present) const {
  return others(present).empty() || (present.size() > 1 && is_needed(present));
}

std::size_t Quorum::majority() const {
  if (type_ == Type::automatic) return children_ / 2 + 1;
  return count_;
}

}  // namespace ashlar::replicate
