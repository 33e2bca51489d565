// Finds what the features provide, and closes the parts of glusterd.
#include "glusterd/commands/services.h"

namespace ashlar::glusterd {
namespace {

/// A standalone node has no name but that in its bricks.
std::string own_node_name(const Services& services) {
  const Contact contact = services.pool.own_contact();
  if (!contact.hostnames.empty()) return Pool::Node{.contact = contact}.name();
  for (const auto& [name, record] : services.cluster.state().volumes)
    for (const Brick& brick : services.bricks.local_bricks(record.volume)) return brick.host;
  return "localhost";
}

// In the order in which they close: a component comes before those that it starts processes with.
std::vector<Component*> shared_components(Services& services) {
  return {
      &services.quorum, &services.self_heal, &services.rebalances, &services.rebalances.class_runs,
      &services.bricks, &services.access,    &services.own_names};
}

}  // namespace

const Operation* Services::find_operation(std::string_view name) const {
  for (const std::unique_ptr<Feature>& one : features)
    for (const std::span<const Operation> group : one->operations())
      for (const Operation& operation : group)
        if (operation.name == name) return &operation;
  return nullptr;
}

std::vector<Component*> Services::components() {
  std::vector<Component*> all = shared_components(*this);
  for (const std::unique_ptr<Feature>& one : features)
    for (Component* component : one->components()) all.push_back(component);
  return all;
}

void Services::close() {
  for (const std::unique_ptr<Feature>& one : features)
    for (Component* component : one->components()) component->close();
  orphan_rollback.close();
  for (Component* component : shared_components(*this)) component->close();
  webhooks.close();
  reports.close();
}

Outcome<Volume> volume_named(const Services& services, const std::string& name) {
  TRY(const VolumeRecord* record, services.cluster.state().get(name));
  return record->volume;
}

Outcome<Volume> volume_of(const Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("volname"));
  return volume_named(services, name);
}

std::vector<Pool::Node> all_nodes(const Services& services) {
  std::vector<Pool::Node> nodes = services.pool.others();
  nodes.push_back(
      {.contact = {.uuid = services.cluster.state().node, .hostnames = {own_node_name(services)}},
       .is_connected = true});
  return nodes;
}

}  // namespace ashlar::glusterd
