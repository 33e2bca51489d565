// Promise: the values that one property of a file may have, now and after a power loss.
#pragma once

#include <set>
#include <string_view>

namespace ashlar::sim {

/// The property is a mode, a size, a record of data, the target of a name, or the like.
template <class T>
class Promise {
 public:
  /// The values that a client may see now.
  const std::set<T>& values() const { return values_; }
  bool allows(const T& value) const { return values_.contains(value); }
  /// Whether a client may see the value after a power loss of all bricks.
  bool allows_after_loss(const T& value) const { return after_loss_.contains(value); }
  const std::set<T>& values_after_loss() const { return after_loss_; }
  /// Says why no earlier value is allowed.
  std::string_view reason() const { return reason_; }

  /// Records a change. One that was not acknowledged may or may not have taken effect.
  template <class Function>
  void change(bool is_acknowledged, Function new_value_for) {
    std::set<T> changed;
    for (const T& value : values_) changed.insert(new_value_for(value));
    after_loss_.insert(changed.begin(), changed.end());
    if (is_acknowledged) {
      values_.clear();
      reason_ = "was acknowledged";
    }
    values_.merge(changed);
  }
  void set(bool is_acknowledged, const T& value) {
    change(is_acknowledged, [&](const T&) { return value; });
  }
  /// A client has seen the value after its repair, so only a power loss can bring back another one.
  void settle(const T& value) {
    if (values_.size() == 1) return;
    set(true, value);
    reason_ = "was seen after its repair";
  }
  /// `reason` must outlive this object.
  void make_durable(std::string_view reason) {
    if (after_loss_ == values_) return;
    after_loss_ = values_;
    reason_ = durable_reason_ = reason;
  }
  /// Not even a power loss can bring back this value.
  void rule_out(const T& value, std::string_view reason) {
    values_.erase(value);
    if (after_loss_.erase(value) > 0) reason_ = durable_reason_ = reason;
  }
  void lose_unsynced() {
    values_ = after_loss_;
    reason_ = durable_reason_;
  }

 private:
  std::set<T> values_ = {T{}}, after_loss_ = {T{}};
  std::string_view reason_ = "was written", durable_reason_ = reason_;
};

}  // namespace ashlar::sim
