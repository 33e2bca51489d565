// Shared: a value whose copies use the same memory until one of them is changed.
#pragma once

#include <memory>
#include <utility>

namespace ashlar::glusterd {

/// Copying takes constant time, and so does comparing a copy with its original.
template <class T>
class Shared {
 public:
  Shared(T value = {}) : value_(std::make_shared<T>(std::move(value))) {}
  // There are no move operations, so that an object always has a value.
  Shared(const Shared&) = default;
  Shared& operator=(const Shared&) = default;

  const T& operator*() const { return *value_; }
  const T* operator->() const { return value_.get(); }
  operator const T&() const { return *value_; }

  /// Returns the value for a change that no copy sees. The reference is valid until this object is
  /// copied.
  T& edit() {
    if (value_.use_count() > 1) value_ = std::make_shared<T>(*value_);
    return *value_;
  }

  friend bool operator==(const Shared& a, const Shared& b) {
    return a.value_ == b.value_ || *a.value_ == *b.value_;
  }

 private:
  std::shared_ptr<T> value_;
};

}  // namespace ashlar::glusterd
