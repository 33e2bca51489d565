// A compact encoding for records and messages that only Ashlar reads.
//
// Numbers are encoded with seven bits in each byte, lowest first. Text and lists follow their
// length. Any other type has a function `fields(io, value)` in its own namespace, which lists its
// members once, for both directions.
#pragma once

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "core/gfid.h"
#include "core/iatt.h"

namespace ashlar::encoding {

template <class T, class Wanted>
concept Is = std::same_as<std::remove_const_t<T>, Wanted>;
template <class T>
concept Number = std::is_integral_v<T> || std::is_enum_v<T>;

void fields(auto& io, Is<FileTime> auto& time) { io(time.sec, time.nsec); }

/// Appends values to a string.
class Encoder {
 public:
  explicit Encoder(std::string& out) : out_(out) {}
  void operator()(const auto&... values) { (put(values), ...); }

 private:
  template <class T>
  void put(const T& value) {
    if constexpr (Number<T>) {
      auto rest = static_cast<std::uint64_t>(value);
      for (; rest >= 0x80; rest >>= 7) out_.push_back(static_cast<char>(rest | 0x80));
      out_.push_back(static_cast<char>(rest));
    } else {
      fields(*this, value);
    }
  }
  void put(const Gfid& gfid) {
    out_.append(reinterpret_cast<const char*>(gfid.bytes.data()), gfid.bytes.size());
  }
  void put(const std::string& text) {
    put(text.size());
    out_ += text;
  }
  template <class T>
  void put(const std::vector<T>& values) {
    put(values.size());
    for (const T& value : values) put(value);
  }
  template <class T>
  void put(const std::optional<T>& value) {
    put(value.has_value());
    if (value) put(*value);
  }

  std::string& out_;
};

/// Reads values from any bytes. After an error, all further values are zero or empty.
class Decoder {
 public:
  explicit Decoder(std::string_view bytes) : rest_(bytes) {}
  void operator()(auto&... values) { (get(values), ...); }
  bool has_more() const { return !rest_.empty(); }
  bool is_valid() const { return is_valid_; }
  void reject() {
    is_valid_ = false;
    rest_ = {};
  }
  std::uint64_t number() {
    std::uint64_t value = 0;
    for (unsigned shift = 0; shift < 64 && has_more(); shift += 7) {
      const auto byte = static_cast<std::uint8_t>(take(1).front());
      value |= std::uint64_t{byte & 0x7fu} << shift;
      if (byte < 0x80) return value;
    }
    reject();
    return 0;
  }

 private:
  std::string_view take(std::uint64_t count) {
    if (count > rest_.size()) reject();
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  template <class T>
  void get(T& value) {
    if constexpr (Number<T>)
      value = static_cast<T>(number());
    else
      fields(*this, value);
  }
  void get(Gfid& gfid) { std::ranges::copy(take(gfid.bytes.size()), gfid.bytes.begin()); }
  void get(std::string& text) { text = take(number()); }
  template <class T>
  void get(std::vector<T>& values) {
    for (std::uint64_t count = number(); count > 0 && is_valid_; --count)
      get(values.emplace_back());
  }
  template <class T>
  void get(std::optional<T>& value) {
    if (number() != 0) get(value.emplace(T{}));
  }

  std::string_view rest_;
  bool is_valid_ = true;
};

}  // namespace ashlar::encoding
