// The text of a statedump.
#pragma once

#include <fmt/core.h>

#include <string>
#include <string_view>

namespace ashlar {

/// Text of a statedump as it grows: sections of `key=value` lines.
class StateDump {
 public:
  void section(std::string_view name) { text_ += fmt::format("\n[{}]\n", name); }
  template <class T>
  void value(std::string_view key, const T& value) {
    text_ += fmt::format("{}={}\n", key, value);
  }
  void line(std::string_view text) { text_ += fmt::format("{}\n", text); }
  const std::string& text() const { return text_; }

 private:
  std::string text_;
};

}  // namespace ashlar
