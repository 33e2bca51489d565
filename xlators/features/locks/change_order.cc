// Decides which changes conflict, and lets the later one wait.
#include "xlators/features/locks/change_order.h"

#include <algorithm>

#include "core/runtime/reached.h"

namespace ashlar::locks {
namespace {

bool share_a_name(const Effects& one, const Effects& other) {
  for (const Loc* left : {one.added, one.removed})
    for (const Loc* right : {other.added, other.removed})
      if (left != nullptr && right != nullptr && left->parent == right->parent &&
          left->name == right->name)
        return true;
  return false;
}

bool depend_on_order(const Effects& one, const Effects& other) {
  if (one.object == nullptr || one.object != other.object) return share_a_name(one, other);
  if (one.data && other.data)
    return one.data->begin < other.data->end && other.data->begin < one.data->end;
  // An ACL is an xattr that also sets the mode.
  return !one.data && !other.data;
}

}  // namespace

ChangeOrder::Place::Place(ChangeOrder& order, const Client& client, const Effects& effects)
    : order_(order),
      own_(order.changes_.insert(order.changes_.end(), {.client = &client, .effects = effects})) {}

ChangeOrder::Place::~Place() {
  if (own_->is_awaited) order_.ended_.notify_all();
  order_.changes_.erase(own_);
}

Wake ChangeOrder::Place::wait_for_earlier_changes() {
  const auto conflicts = [this](const Change& other) {
    return other.client != own_->client && depend_on_order(other.effects, own_->effects);
  };
  for (;;) {
    const auto earlier = std::find_if(order_.changes_.begin(), own_, conflicts);
    if (earlier == own_) return Wake::signaled;
    reached("locks: a change waits for an earlier change of another client");
    earlier->is_awaited = true;
    if (order_.ended_.wait() == Wake::canceled) return Wake::canceled;
  }
}

Wake ChangeOrder::wait_for_removal(const Loc& name) {
  const auto removes = [&](const Change& change) {
    return share_a_name({.removed = change.effects.removed}, {.removed = &name});
  };
  for (;;) {
    const auto removal = std::ranges::find_if(changes_, removes);
    if (removal == changes_.end()) return Wake::signaled;
    reached("locks: a lookup waits for the removal of its name");
    removal->is_awaited = true;
    if (ended_.wait() == Wake::canceled) return Wake::canceled;
  }
}

}  // namespace ashlar::locks
