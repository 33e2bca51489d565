// Chooses the winning replica in a split brain. Sends no fops.
#include "xlators/cluster/replicate/heal/split_brain.h"

namespace ashlar::replicate {
namespace {

/// The replicas with the largest `value`.
template <class Value>
ChildSet largest(const ReplicaStates& seen, ChildSet replicas, Value value) {
  return with_highest(replicas, [&](std::size_t child) { return value(seen[child]->stat); });
}

/// The first of `replicas` with which more than half of the set agrees, counting only `voters`.
template <class IsAlike>
std::optional<std::size_t> majority(const ReplicaStates& seen, ChildSet replicas, ChildSet voters,
                                    IsAlike is_alike) {
  for (const std::size_t child : replicas) {
    std::size_t count = 0;
    for (const std::size_t other : voters) count += is_alike(child, other);
    if (count * 2 > seen.size()) return child;
  }
  return std::nullopt;
}

/// The replicas that the request, or else the policy, ranks first. There are several on a tie.
ChildSet rank_first(std::string_view policy, const HealRequest& request, const ReplicaStates& seen,
                    ChildSet replicas) {
  if (replicas.empty()) return {};
  if (request.op == HealOp::source_brick)
    return request.child ? replicas & ChildSet::of(*request.child) : ChildSet();
  const auto wants = [&](HealOp op, std::string_view name) {
    return request.op == HealOp::none ? policy == name : request.op == op;
  };
  if (wants(HealOp::bigger_file, "size") && !seen[replicas.front()]->stat.is_dir())
    return largest(seen, replicas, [](const Iatt& stat) { return stat.size; });
  if (wants(HealOp::latest_mtime, "mtime"))
    return largest(seen, replicas, [](const Iatt& stat) { return stat.mtime; });
  if (wants(HealOp::none, "ctime"))
    return largest(seen, replicas, [](const Iatt& stat) { return stat.ctime; });
  return {};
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
                                       const ReplicaStates& seen, ChildSet replicas,
                                       ChildSet unfinished, ChangeType type) {
  if (request.op != HealOp::source_brick) replicas -= unfinished;
  const auto blames = [&](std::size_t a, std::size_t b) {
    return a != b && seen[a]->witness.pending[b][type] != 0;
  };
  if (request.op == HealOp::none && policy == "majority") {
    const auto agree = [&](std::size_t a, std::size_t b) { return !blames(a, b) && !blames(b, a); };
    if (const auto side = majority(seen, replicas, answered(seen) - unfinished, agree)) return side;
    return majority(seen, replicas, replicas, [&](std::size_t a, std::size_t b) {
      return seen[a]->stat.mtime.sec == seen[b]->stat.mtime.sec &&
             seen[a]->stat.size == seen[b]->stat.size;
    });
  }
  // Replicas that took the same changes rank alike. Only replicas that blame each other make a tie.
  const ChildSet first = rank_first(policy, request, seen, replicas);
  for (const std::size_t child : first) {
    bool is_blamed = false;
    for (const std::size_t other : first) is_blamed = is_blamed || blames(other, child);
    if (!is_blamed) return child;
  }
  return std::nullopt;
}

std::optional<std::size_t> pick_object(std::string_view policy, const HealRequest& request,
                                       const ReplicaStates& seen, ChildSet replicas) {
  const auto is_same = [&](std::size_t a, std::size_t b) {
    return seen[a]->stat.gfid == seen[b]->stat.gfid;
  };
  if (request.op == HealOp::none && policy == "majority")
    return majority(seen, replicas, answered(seen), is_same);
  // If the operator names the arbiter, a replica with the same object wins.
  if (request.op == HealOp::source_brick && request.child && seen[*request.child])
    for (const std::size_t child : replicas)
      if (is_same(child, *request.child)) return child;
  const ChildSet first = rank_first(policy, request, seen, replicas);
  for (const std::size_t child : first)
    if (!is_same(child, first.front())) return std::nullopt;
  return first.empty() ? std::nullopt : std::optional(first.front());
}

ChildSet contesting(const Witnesses& witnesses, ChildSet sources) {
  const auto blames = [&](std::size_t a, std::size_t b) {
    return witnesses[a]->pending[b][ChangeType::entry] != 0;
  };
  const ChildSet present = present_in(witnesses);
  ChildSet children;
  if (present.size() != witnesses.size() || has_dirty(witnesses, ChangeType::entry))
    return children;
  for (const std::size_t child : present - sources) {
    ChildSet accusers, blamed;
    for (const std::size_t other : present - ChildSet::of(child)) {
      if (blames(other, child)) accusers.add(other);
      if (blames(child, other)) blamed.add(other);
    }
    if (!accusers.empty() && blamed.contains(accusers) && accusers.size() * 2 <= witnesses.size())
      children.add(child);
  }
  return children;
}

}  // namespace ashlar::replicate
