// Builds, starts, reconfigures and stops a graph of translators.
#include "core/graph.h"

#include <fmt/format.h>

#include <algorithm>
#include <unordered_map>

#include "core/check.h"

namespace ashlar {

Graph::Graph(Lane& lane, std::uint32_t id, std::size_t lru_max)
    : lane_(lane), id_(id), inodes_(lru_max) {}

Graph::~Graph() { check(started_ == 0, "a graph is stopped before it goes away"); }

Result<std::unique_ptr<Graph>> Graph::build(const GraphSpec& spec, XlatorLoader& loader, Lane& lane,
                                            std::uint32_t id, std::size_t lru_max) {
  if (spec.empty()) return fail(Errno::inval, "graph", "the volfile defines no volume");
  std::unique_ptr<Graph> graph(new Graph(lane, id, lru_max));
  std::unordered_map<std::string_view, Xlator*> by_name;
  for (const XlatorSpec& one : spec) {
    if (by_name.contains(one.name))
      return fail(Errno::inval, "graph", fmt::format("two volumes have the name {}", one.name));
    Setup setup{.graph = graph.get(),
                .lane = &lane,
                .name = one.name,
                .type = one.type,
                .index = graph->xlators_.size()};
    for (const std::string& child : one.children) {
      const auto found = by_name.find(child);
      if (found == by_name.end())
        return fail(Errno::inval, "graph",
                    fmt::format("subvolume {} of {} is not defined before it", child, one.name));
      setup.children.push_back(found->second);
    }
    TRY(const XlatorModule* module, loader.find(one.type));
    TRY(std::unique_ptr<Xlator> made, module->make(std::move(setup), one.options));
    for (Xlator* child : made->children()) child->parents_.push_back(made.get());
    by_name.emplace(one.name, made.get());
    graph->xlators_.push_back(std::move(made));
  }
  graph->spec_ = spec;
  return graph;
}

Result<Void> Graph::start() {
  for (; started_ < xlators_.size(); ++started_) {
    if (Result<Void> up = xlators_[started_]->init(); !up) {
      ++started_;  // its fini runs too, to end what init has started
      stop();
      return up;
    }
  }
  return Void{};
}

void Graph::catch_up() {
  for (std::size_t left = started_; left > 0; --left) xlators_[left - 1]->catch_up();
}

void Graph::stop() {
  for (std::size_t left = started_; left > 0; --left) {
    xlators_[left - 1]->fini();
    xlators_[left - 1]->nursery_.close();
  }
  // A translator that stops can send an event to a stopped parent, which may start a fiber for it.
  const auto is_busy = [](const auto& xlator) { return xlator->nursery_.size() > 0; };
  while (std::ranges::any_of(xlators_, is_busy))
    for (const auto& xlator : xlators_) xlator->nursery_.close();
  started_ = 0;
  inodes_.drop_slots();
}

Result<bool> Graph::reconfigure(const GraphSpec& spec) {
  const bool same_tree = std::ranges::equal(spec, spec_, [](const auto& a, const auto& b) {
    return a.name == b.name && a.type == b.type && a.children == b.children;
  });
  if (!same_tree) return false;
  const NoSuspend here;
  for (std::size_t i = 0; i < spec.size(); ++i) {
    if (spec[i].options == spec_[i].options) continue;
    TRY_VOID(xlators_[i]->reconfigure(spec[i].options));
    spec_[i].options = spec[i].options;
  }
  return true;
}

Xlator* Graph::find(std::string_view name) const {
  auto found = std::ranges::find(xlators_, name, [](const auto& x) { return x->name(); });
  return found == xlators_.end() ? nullptr : found->get();
}

void Graph::notify_top(Xlator&, const Event& event) {
  const NoSuspend here;
  if (listener_) listener_(event);
}

void Graph::client_gone(Client& client) {
  const NoSuspend here;
  for (auto& xlator : xlators_) xlator->client_gone(client);
}

void Graph::dump(StateDump& out) const {
  const NoSuspend here;
  for (const auto& xlator : xlators_) xlator->dump(out);
}

}  // namespace ashlar
