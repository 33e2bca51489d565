// The results of `gluster doctor`.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <utility>
#include <vector>

#include "glusterd/report/problem_kinds.h"

namespace ashlar::glusterd {

struct Finding {
  enum class State { good, warning, problem, note };
  std::string topic;  // "bricks", "names", …
  State state = State::good;
  std::string text;
  std::string remedy = {};
  std::string volume = {};  // empty if the finding is not about one volume
  std::string code = {};    // of its ProblemKind; `gluster health` uses the topic if it is empty
};

class Findings {
 public:
  /// Returns a view that adds its findings to this object, as findings about `volume`. The view
  /// must not outlive this object.
  Findings about(std::string volume) {
    Findings view;
    view.owner_ = owner_ == nullptr ? this : owner_;
    view.volume_ = std::move(volume);
    return view;
  }

  void problem(const ProblemKind& kind, std::string text, std::string remedy) {
    add({std::string(kind.topic), Finding::State::problem, std::move(text), std::move(remedy), "",
         std::string(kind.code)});
  }
  void warning(const ProblemKind& kind, std::string text, std::string remedy) {
    add({std::string(kind.topic), Finding::State::warning, std::move(text), std::move(remedy), "",
         std::string(kind.code)});
  }
  /// The forms with a topic are for checks that `gluster health` does not repeat.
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
    for (const Finding& one : list())
      if (one.topic == topic) return;
    good(std::move(topic), std::move(text));
  }
  void add(Finding one) {
    if (one.volume.empty()) one.volume = volume_;
    (owner_ == nullptr ? list_ : owner_->list_).push_back(std::move(one));
  }
  const std::vector<Finding>& list() const { return owner_ == nullptr ? list_ : owner_->list_; }

 private:
  Findings* owner_ = nullptr;  // set in a view
  std::string volume_;
  std::vector<Finding> list_;
};

/// The data of the reply that lists the findings.
nlohmann::json findings_json(const Findings& findings);

}  // namespace ashlar::glusterd
