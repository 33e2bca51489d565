// Whose copy wins when nobody knows who is right: functions of values.
#include "xlators/cluster/replicate/split_brain.h"

namespace ashlar::replicate {
namespace {

/// The one copy whose `value` is larger than that of every other.
template <class Value>
std::optional<std::size_t> only_largest(const SeenByAll& seen, ChildSet copies, Value value) {
  std::optional<std::size_t> best;
  bool is_tie = false;
  for (const std::size_t child : copies) {
    if (!best || value(seen[child]->stat) > value(seen[*best]->stat)) {
      best = child;
      is_tie = false;
    } else if (value(seen[child]->stat) == value(seen[*best]->stat)) {
      is_tie = true;
    }
  }
  return is_tie ? std::nullopt : best;
}

/// The first copy that more than half of the group is like.
template <class IsAlike>
std::optional<std::size_t> majority(const SeenByAll& seen, ChildSet copies, IsAlike is_alike) {
  for (const std::size_t child : copies) {
    std::size_t count = 0;
    for (const std::size_t other : copies) count += is_alike(seen[child]->stat, seen[other]->stat);
    if (count * 2 > seen.size()) return child;
  }
  return std::nullopt;
}

std::optional<std::size_t> by_size(const SeenByAll& seen, ChildSet copies) {
  if (copies.empty() || seen[copies.front()]->stat.is_dir()) return std::nullopt;
  return only_largest(seen, copies, [](const Iatt& stat) { return stat.size; });
}
std::optional<std::size_t> by_mtime(const SeenByAll& seen, ChildSet copies) {
  return only_largest(seen, copies, [](const Iatt& stat) { return stat.mtime; });
}
std::optional<std::size_t> by_ctime(const SeenByAll& seen, ChildSet copies) {
  return only_largest(seen, copies, [](const Iatt& stat) { return stat.ctime; });
}

/// What both kinds have in common; `handled` false: ask further.
std::optional<std::size_t> pick(std::string_view policy, const HealRequest& request,
                                const SeenByAll& seen, ChildSet copies) {
  switch (request.op) {
    case HealOp::none:
      break;
    case HealOp::bigger_file:
      return by_size(seen, copies);
    case HealOp::latest_mtime:
      return by_mtime(seen, copies);
    case HealOp::source_brick:
      if (request.child && copies.contains(*request.child)) return request.child;
      return std::nullopt;
    default:
      return std::nullopt;
  }
  if (policy == "size") return by_size(seen, copies);
  if (policy == "mtime") return by_mtime(seen, copies);
  if (policy == "ctime") return by_ctime(seen, copies);
  return std::nullopt;
}

}  // namespace

HealRequest HealRequest::read(const Group& group, const Dict& xdata) {
  HealRequest request{.op = static_cast<HealOp>(xdata.get_int(heal_names::op).value_or(0)),
                      .child = {},
                      .gfid = xdata.get_gfid(keys::gfid_req)};
  if (const auto named = xdata.get_text(heal_names::child)) request.child = group.find(*named);
  return request;
}

std::optional<std::size_t> pick_winner(std::string_view policy, const HealRequest& request,
                                       const SeenByAll& seen, ChildSet copies,
                                       ChildSet unfinished) {
  if (request.op != HealOp::source_brick) copies -= unfinished;
  if (request.op != HealOp::none || policy != "majority")
    return pick(policy, request, seen, copies);
  return majority(seen, copies, [](const Iatt& a, const Iatt& b) {
    return a.mtime.sec == b.mtime.sec && a.size == b.size;
  });
}

std::optional<std::size_t> pick_object(std::string_view policy, const HealRequest& request,
                                       const SeenByAll& seen, ChildSet copies) {
  if (request.op != HealOp::none || policy != "majority")
    return pick(policy, request, seen, copies);
  if (seen.size() == 2) return std::nullopt;
  return majority(seen, copies, [](const Iatt& a, const Iatt& b) { return a.gfid == b.gfid; });
}

}  // namespace ashlar::replicate
