// The results of `gluster doctor`.
#pragma once

#include <nlohmann/json_fwd.hpp>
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
  void good(std::string topic, std::string text) {
    add({std::move(topic), Finding::State::good, std::move(text)});
  }
  /// Adds a "good" finding, unless the topic already has a finding.
  void otherwise_good(std::string topic, std::string text) {
    for (const Finding& one : list_)
      if (one.topic == topic) return;
    good(std::move(topic), std::move(text));
  }
  void add(Finding one) { list_.push_back(std::move(one)); }
  const std::vector<Finding>& list() const { return list_; }

 private:
  std::vector<Finding> list_;
};

/// The data of the reply that lists the findings.
nlohmann::json findings_json(const Findings& findings);

}  // namespace ashlar::glusterd
