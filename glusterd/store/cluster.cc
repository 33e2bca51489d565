// Commits commands on a standalone node, and installs the states that a pool has committed.
#include "glusterd/store/cluster.h"

#include <mutex>
#include <utility>

#include "glusterd/state/pool_version.h"
#include "glusterd/state/state_text.h"

namespace ashlar::glusterd {

Result<Void> Cluster::load() {
  const Gfid fresh = Lane::current().new_gfid();
  const std::lock_guard lock(changing_);
  TRY(state_, offload([&] { return store_.load(fresh); }));
  copy_from_store();
  return Void{};
}

void Cluster::copy_from_store() {
  ports_ = store_.ports();
  std::erase_if(signed_in_ports_, [this](const auto& one) { return !ports_.contains(one.first); });
  stale_volfiles_ = store_.stale_volfiles();
}

void Cluster::set_committer(Committer committer) {
  committer_ = std::move(committer);
  store_.set_is_journaled(static_cast<bool>(committer_));
}

Result<Void> Cluster::sync_files() {
  const std::lock_guard lock(changing_);
  return offload([this] { return store_.sync(); });
}

Result<Void> Cluster::set_aside_all_but(const ClusterState& rest) {
  const std::lock_guard lock(changing_);
  std::vector<std::string> volumes;
  for (const auto& [name, record] : state_.volumes)
    if (rest.find(name) == nullptr) volumes.push_back(name);
  if (volumes.empty()) return Void{};
  const std::int64_t now_s = Lane::current().wall_time().sec;
  return offload([&] { return store_.set_aside(state_, volumes, now_s); });
}

Outcome<Change> Cluster::commit(const Command& command) {
  TRY_VOID(check_pool_version(state_, command));
  if (committer_) return committer_(command);
  const std::lock_guard lock(changing_);
  ClusterState next = state_;
  TRY(Change change, next.apply(command));
  if (Result<Void> saved = offload([&] { return store_.save(next, change); }); !saved)
    return refuse(saved.error());
  state_ = std::move(next);
  copy_from_store();
  for (const Listener& listener : listeners_) listener(change);
  return change;
}

Change Cluster::difference_to(const ClusterState& next) const {
  return {.volumes = differing_volumes(state_, next),
          .cluster_options =
              state_.options != next.options || state_.options_version != next.options_version,
          .identity = state_.op_version != next.op_version || state_.node != next.node,
          .peers = state_.peers != next.peers,
          .snapshots = state_.deleted_snapshots != next.deleted_snapshots ||
                       state_.snapshot_catalog != next.snapshot_catalog,
          .settings = state_.settings != next.settings,
          .is_from_pool = true};
}

void Cluster::adopt(ClusterState next) {
  const std::lock_guard lock(changing_);
  const Change change = difference_to(next);
  save(next, change);
  state_ = std::move(next);
  copy_from_store();
  if (change.is_empty()) return;
  for (const Listener& listener : listeners_) listener(change);
}

// Saves each part separately, so that a failure in one volume's files does not block the others.
void Cluster::save(const ClusterState& next, Change change) {
  change.add(std::exchange(unsaved_, {}));
  const auto write = [&](const Change& one) {
    const Result<Void> saved = offload([&] { return store_.save(next, one); });
    if (saved) return;
    log_.error("cannot update the configuration files: {}; retrying with the next change",
               describe(saved.error()));
    unsaved_.add(one);
  };
  if (change.identity) write({.identity = true});
  if (change.cluster_options) write({.cluster_options = true});
  if (change.peers) write({.peers = true});
  if (change.snapshots) write({.snapshots = true});
  for (const std::string& name : change.volumes) write({.volumes = {name}});
  if (change.settings) write({.settings = true});
}

Outcome<ClusterState> Cluster::preview(const Command& command) const {
  TRY_VOID(check_pool_version(state_, command));
  ClusterState next = state_;
  TRY_VOID(next.apply(command));
  return next;
}

std::uint16_t Cluster::port_of(const std::string& volume, const Brick& brick) const {
  const auto found = signed_in_ports_.find({volume, brick_name(brick)});
  return found == signed_in_ports_.end() ? kept_port_of(volume, brick) : found->second;
}

void Cluster::record_sign_in(const std::string& volume, const Brick& brick, std::uint16_t port) {
  signed_in_ports_[{volume, brick_name(brick)}] = port;
}

std::uint16_t Cluster::kept_port_of(const std::string& volume, const Brick& brick) const {
  const auto found = ports_.find({volume, brick_name(brick)});
  return found == ports_.end() ? 0 : found->second;
}

void Cluster::keep_port(const std::string& volume, const Brick& brick, std::uint16_t port) {
  const std::lock_guard lock(changing_);
  offload([&] { store_.save_port(state_, volume, brick, port); });
  copy_from_store();
}

Result<Void> Cluster::rewrite_volfiles() {
  const std::lock_guard lock(changing_);
  return offload([&] { return store_.rewrite_volfiles(state_); });
}

Result<Void> Cluster::upgrade_volfiles(const std::string& release) {
  const std::lock_guard lock(changing_);
  Result<Void> upgraded = offload([&] { return store_.upgrade_volfiles(state_, release); });
  copy_from_store();
  return upgraded;
}

Result<Void> Cluster::export_to(const ClusterState& state, const std::string& target) {
  const std::lock_guard lock(changing_);
  return offload([&] { return store_.export_to(state, target); });
}

}  // namespace ashlar::glusterd
