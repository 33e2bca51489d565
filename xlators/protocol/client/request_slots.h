// The numbers under which a brick logs this client's requests (docs/internals/reconnect.md).
#pragma once

#include <bitset>
#include <optional>

#include "protocol/recovery/request_log_keys.h"

namespace ashlar::client {

/// Gives each request in flight a slot of its own in the brick's request log.
class RequestSlots {
 public:
  /// Holds a slot for all attempts of one request.
  class Claim {
   public:
    explicit Claim(RequestSlots& slots) : slots_(slots) {}
    ~Claim() {
      if (slot_) slots_.taken_.reset(*slot_);
    }
    Claim(const Claim&) = delete;
    Claim& operator=(const Claim&) = delete;

    /// Returns the number of the next attempt, or nothing if the brick has no log or no slot is
    /// free.
    std::optional<std::int64_t> begin_attempt() {
      number_.reset();
      if (!slots_.token_ || (!slot_ && slots_.taken_.all())) return std::nullopt;
      for (std::size_t slot = 0; !slot_; ++slot)
        if (!slots_.taken_[slot]) slot_ = slot;
      slots_.taken_.set(*slot_);
      logs_lost_ = slots_.logs_lost_;
      number_ = ++slots_.attempts_ * request_log::slots + static_cast<std::int64_t>(*slot_);
      return number_;
    }
    /// Returns the number of the last attempt, if the brick's log still covers it.
    std::optional<std::int64_t> logged_as() const {
      return logs_lost_ == slots_.logs_lost_ ? number_ : std::nullopt;
    }

   private:
    RequestSlots& slots_;
    std::optional<std::size_t> slot_;
    std::optional<std::int64_t> number_;
    std::uint64_t logs_lost_ = 0;
  };

  /// Takes request_log::token from a handshake.
  void connected(std::optional<std::int64_t> token) {
    if (token != token_) distrust_log();
    token_ = token;
  }
  /// The log no longer tells what became of the requests that were sent until now.
  void distrust_log() { ++logs_lost_; }

 private:
  std::optional<std::int64_t> token_;
  std::bitset<request_log::slots> taken_;
  std::int64_t attempts_ = 0;
  std::uint64_t logs_lost_ = 0;
};

}  // namespace ashlar::client
