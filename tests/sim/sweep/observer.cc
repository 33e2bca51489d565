// Compares what a client sees with the states before and after an operation.
#include "tests/sim/sweep/observer.h"

#include <algorithm>
#include <ranges>

namespace ashlar::sim {

std::optional<std::set<std::string>> OutcomeObserver::observe(std::size_t client,
                                                              std::string_view when) {
  Trace& trace = cluster_.trace();
  const Using process(cluster_.client(client));
  Session session(cluster_, *process, 100 + client);
  const Result<State> found = read(session, when);
  if (!found) {
    trace.wrong("{} {} cannot look at the result: {}", when, process->name,
                describe(found.error()));
    return std::nullopt;
  }
  trace.add(Trace::operation, "{} {} sees{}", when, process->name, found->text());
  if (const std::string_view objection = objection_to(*found); !objection.empty())
    trace.wrong("{} {}\n    {} sees{}\n    old state:{}\n    new state:{}", when, objection,
                process->name, found->text(), states_.front().text(), states_.back().text());
  else if (!first_)
    first_ = *found;
  const auto paths = found->names | std::views::keys;
  return std::set<std::string>(paths.begin(), paths.end());
}

/// Also looks up the names that are not listed, and checks the link counts.
Result<State> OutcomeObserver::read(Session& session, std::string_view when) const {
  TRY(State found, session.look_at_all("d"));
  std::set<std::string> paths;
  for (const State& state : states_)
    for (const auto& [path, gfid] : state.names) paths.insert(path);
  for (const std::string& path : paths) {
    const Result<Session::Place> place = session.find(path);
    if (!place && place.error().code != Errno::noent) return std::unexpected(place.error());
    const bool exists = place && place->stat;
    if (exists != found.names.contains(path))
      return fail(Errno::proto, "sim",
                  path + (exists ? " is found but not listed" : " is listed but not found"));
    if (exists && !place->stat->is_dir() && place->stat->nlink != found.links(place->stat->gfid))
      cluster_.trace().wrong("{} the link count of {} is {}, not {}", when, path,
                             place->stat->nlink, found.links(place->stat->gfid));
  }
  return found;
}

std::string_view OutcomeObserver::objection_to(const State& found) const {
  if (is_acknowledged_ && found != states_.back()) return "an acknowledged operation is incomplete";
  if (std::ranges::count(states_, found) == 0) return kind_of_mixture(found);
  if (first_ && found != *first_) return "the outcome is not the one that a client has seen";
  return {};
}

std::string_view OutcomeObserver::kind_of_mixture(const State& found) const {
  const auto always = [&](const auto& holds) { return std::ranges::all_of(states_, holds); };
  for (const Gfid& gfid : states_.front().objects | std::views::keys)
    if (found.links(gfid) == 0 && always([&](const State& one) { return one.links(gfid) > 0; }))
      return "an object has lost all its names";
  for (const Gfid& gfid : found.objects | std::views::keys) {
    if (always([&](const State& one) { return one.links(gfid) == 0; }))
      return "an object has a gfid that its creator did not choose";
    if (always([&](const State& one) { return one.links(gfid) < found.links(gfid); }))
      return "an object has both names";
  }
  if (always([&](const State& one) { return one.names != found.names; }))
    return "the names are neither the old nor the new ones";
  return "an object is changed in part";
}

}  // namespace ashlar::sim
