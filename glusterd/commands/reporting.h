// Helpers with which features collect and present what they report.
#pragma once

#include <chrono>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

/// How long Feature::collect() waits for a process.
inline constexpr Nanos collect_timeout = std::chrono::seconds(1);

bool has_option(const Services& services, const BrickFacts& brick, std::string_view key);
/// Suspends.
Result<nlohmann::json> ask_brick(Services& services, const BrickFacts& brick,
                                 msg::BrickOpProc procedure, const nlohmann::json& question,
                                 Nanos wait = collect_timeout);

/// What a feature has collected from this node's bricks.
template <class Facts>
class FactsByBrick {
 public:
  /// Replaces all entries by the results of `ask(const BrickFacts&)`, which returns an
  /// optional<Facts>. Suspends.
  template <class Ask>
  void collect(const NodeFacts& node, Ask ask) {
    std::map<std::string, Facts> found;
    parallel(node.bricks, [&](const BrickFacts& brick) {
      if (std::optional<Facts> facts = ask(brick)) found.emplace(brick.name, *std::move(facts));
      return Void{};
    });
    facts_ = std::move(found);
  }
  const Facts* find(const BrickFacts& brick) const {
    const auto found = facts_.find(brick.name);
    return found == facts_.end() ? nullptr : &found->second;
  }
  /// Adds a family with one sample for each brick.
  template <class Number>
  void add_metric(MetricsText& out, const NodeFacts& node, std::string_view name,
                  std::string_view help, Number Facts::* number) const {
    out.family(name, help);
    for (const BrickFacts& brick : node.bricks)
      if (const Facts* facts = find(brick))
        out.sample({{"volume", brick.volume}, {"brick", brick.name}},
                   static_cast<double>(facts->*number));
  }

 private:
  std::map<std::string, Facts> facts_;  // by "HOST:/path"
};

/// Calls a handler directly, so that a page that polls leaves nothing in cmd_history.log.
Outcome<nlohmann::json> listed_by(Services& services, std::string_view operation,
                                  const nlohmann::json& args);
/// Returns what `node` reports of its own service. If it does not answer, the result has the
/// members of `otherwise`, and the reason in "failure". Suspends.
nlohmann::json service_on(Services& services, const Pool::Node& node, std::string_view operation,
                          const nlohmann::json& args, nlohmann::json otherwise);
nlohmann::json with_members(const nlohmann::json& object, std::initializer_list<const char*> names);

}  // namespace ashlar::glusterd
