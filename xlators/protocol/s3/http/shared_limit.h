// Divides a limited resource, such as memory or connections, among the gateway's callers.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <utility>

#include "core/sync.h"

namespace ashlar::s3 {

/// A caller gets no more once it holds three times as much as would remain free. One caller can
/// therefore take three quarters of the resource, and each further one three quarters of the rest.
class SharedLimit {
 public:
  /// Returns its amount to the limit when it is destroyed.
  class Claim {
   public:
    Claim() = default;
    Claim(Claim&& other) noexcept { swap(other); }
    Claim& operator=(Claim other) noexcept {
      swap(other);
      return *this;
    }
    ~Claim();

    std::size_t amount() const { return amount_; }

   private:
    friend class SharedLimit;
    void swap(Claim& other) noexcept;

    SharedLimit* limit_ = nullptr;
    std::string caller_;
    std::size_t amount_ = 0;
  };

  explicit SharedLimit(std::size_t total) : total_(total) {}

  bool has_room(const std::string& caller, std::size_t amount) const;
  /// Takes the amount even if there is no room for it.
  Claim take(const std::string& caller, std::size_t amount);
  /// Suspends until has_room() is true, or until the lane time `deadline`.
  Wake wait_for_room(const std::string& caller, std::size_t amount, Nanos deadline);
  std::size_t used() const { return used_; }

 private:
  const std::size_t total_;
  std::size_t used_ = 0;
  std::map<std::string, std::size_t> used_by_;
  Condition released_;
};

}  // namespace ashlar::s3
