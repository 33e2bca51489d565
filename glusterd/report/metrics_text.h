// The text format of Prometheus, version 0.0.4.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace ashlar::glusterd {

class MetricsText {
 public:
  using Labels = std::span<const std::pair<std::string_view, std::string>>;

  /// Lines that would exceed `bytes_max` are dropped.
  explicit MetricsText(std::size_t bytes_max = std::size_t{8} << 20) : bytes_max_(bytes_max) {}

  /// Begins a family; its samples follow. `type`: gauge, counter or histogram.
  void family(std::string_view name, std::string_view type, std::string_view help);
  /// Begins a counter if the name ends in "_total", and otherwise a gauge.
  void family(std::string_view name, std::string_view help) {
    family(name, name.ends_with("_total") ? "counter" : "gauge", help);
  }
  /// `suffix` follows the family's name: "_bucket", "_sum" or "_count" in a histogram.
  void sample(double value, Labels labels = {}, std::string_view suffix = {});
  void sample(std::initializer_list<std::pair<std::string_view, std::string>> labels,
              double value) {
    sample(value, Labels(labels.begin(), labels.size()));
  }

  bool is_complete() const { return is_complete_; }
  std::string take() && { return std::move(text_); }

 private:
  void add(std::string_view lines);

  const std::size_t bytes_max_;
  bool is_complete_ = true;
  std::string family_;
  std::string text_;
};

}  // namespace ashlar::glusterd
