// The results of `gluster doctor`.
#pragma once

#include <string>
#include <utility>
#include <vector>

namespace ashlar::glusterd {

struct Finding {
  enum class State { good, warning, problem };
  std::string topic;  // "bricks", "names", …
  State state = State::good;
  std::string text;
  std::string remedy = {};
};

class Findings {
 public:
  void problem(std::string topic, std::string text, std::string remedy) {
    add({std::move(topic), Finding::State::problem, std::move(text), std::move(remedy)});
  }
  void warning(std::string topic, std::string text, std::string remedy) {
    add({std::move(topic), Finding::State::warning, std::move(text), std::move(remedy)});
  }
  /// Adds a "good" finding, unless the topic already has a finding.
  void otherwise_good(std::string topic, std::string text) {
    for (const Finding& one : list_)
      if (one.topic == topic) return;
    add({std::move(topic), Finding::State::good, std::move(text)});
  }
  const std::vector<Finding>& list() const { return list_; }

 private:
  void add(Finding one) { list_.push_back(std::move(one)); }
  std::vector<Finding> list_;
};

}  // namespace ashlar::glusterd
