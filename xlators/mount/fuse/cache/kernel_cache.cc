// Grants, records and revokes the timeouts of the kernel's cached names and attributes.
#include "xlators/mount/fuse/cache/kernel_cache.h"

#include <algorithm>

#include "protocol/fops/server_clock.h"

namespace ashlar::fuse {

/// The kernel starts a timeout only when the calling thread runs again, hence the margin.
Nanos KernelCache::end_of(double timeout_s) const {
  constexpr double margin_s = 2, timeout_max_s = 1e9;
  const std::chrono::duration<double> length(std::min(timeout_s, timeout_max_s) + margin_s);
  return lane_.now() + std::chrono::duration_cast<Nanos>(length);
}

double KernelCache::grant_name(Node& node, EntryName name, Nanos asked) {
  const double timeout_s = options_.entry_timeout_s;
  if (timeout_s <= 0 || asked <= locked_at_ || node.pins > 0) return 0;
  if (!node.is_dir()) {
    if (options_.nfs_export) return 0;  // the open cannot verify the name, see ops/open.cc
    // A revocation misses a reply that the kernel has received but not yet applied. The name of a
    // lock file must be right in spite of that, and a new file may be the next lock file.
    const bool is_new = !node.pages.is_stable(server_time(node.inode->table(), lane_));
    if (node.was_locked || (is_new && are_locks_in_use())) return 0;
    if (node.cached_name != name && has_name(node)) return 0;
    if (lane_.now() < withholds_file_names_until_) return 0;
    file_names_end_ = end_of(std::min(timeout_s, 1.0));
  }
  sweep();
  node.cached_name = name;
  names_[std::move(name)] = {.until = end_of(timeout_s), .node = node.id, .is_dir = node.is_dir()};
  return timeout_s;
}

double KernelCache::grant_absence(EntryName name, Nanos asked) {
  const double timeout_s = options_.negative_timeout_s;
  // A record of the name stays: it may come from a lookup that has overtaken this one.
  if (timeout_s <= 0 || asked <= locked_at_) return 0;
  sweep();
  names_[std::move(name)] = {.until = end_of(timeout_s)};
  return timeout_s;
}

double KernelCache::grant_attributes(Node& node, const Iatt& stat, Nanos asked) {
  const double timeout_s = options_.attribute_timeout_s;
  node.has_new_size |= node.stat.is_regular() && node.stat.size != stat.size;
  node.may_seem_shorter |= node.has_new_size;
  if (timeout_s <= 0 || asked <= locked_at_) return 0;
  // The kernel discards a reply if the inode is invalidated before it applies the reply, and the
  // caller then continues with the old size. A reply that is not cached needs no invalidation.
  if (std::exchange(node.has_new_size, false) && are_locks_in_use()) return 0;
  sweep();
  AttributeGrant& grant = attributes_[node.id];
  if (grant.until <= lane_.now()) grant = {.version = FileVersion::of(stat)};
  grant.has_other_versions |= grant.version != FileVersion::of(stat);
  grant.until = end_of(timeout_s);
  return timeout_s;
}

bool KernelCache::take_outdated_attributes(const Node& node) {
  const auto is_outdated = [&](const AttributeGrants& grants) {
    const auto found = grants.find(node.id);
    return found != grants.end() && found->second.until > lane_.now() &&
           (found->second.has_other_versions || found->second.version != node.pages.version());
  };
  if (!is_outdated(attributes_) && !is_outdated(being_revoked_)) return false;
  attributes_.erase(node.id);
  being_revoked_.erase(node.id);
  return true;
}

bool KernelCache::has_name(const Node& node) const {
  const auto found = names_.find(node.cached_name);
  return found != names_.end() && found->second.node == node.id &&
         found->second.until > lane_.now();
}

void KernelCache::renamed(NodeTable& nodes, const EntryName& from, const EntryName& to) {
  const auto moved = names_.extract(from);
  names_.erase(to);
  if (!moved) return;
  names_[to] = moved.mapped();
  if (Node* node = nodes.find(moved.mapped().node); node && node->cached_name == from)
    node->cached_name = to;
}

/// Programs that lock at intervals would otherwise wait each time.
Nanos KernelCache::end_names_of_files() {
  if (can_expire_) return Nanos::min();
  withholds_file_names_until_ = lane_.now() + std::chrono::hours(2);
  return file_names_end_;
}

std::deque<Invalidator::Item> KernelCache::begin_revocation() {
  using What = Invalidator::What;
  const Nanos now = lane_.now();
  std::deque<Invalidator::Item> items;
  for (const auto& [name, grant] : std::exchange(names_, {}))
    if (grant.until > now)
      items.push_back({.node = name.parent,
                       .what = grant.is_dir ? What::directory_timeout : What::entry_timeout,
                       .name = name.name});
  being_revoked_ = std::exchange(attributes_, {});
  for (const auto& [node, grant] : being_revoked_)
    if (grant.until > now) items.push_back({.node = node, .what = What::attributes});
  sweep_at_ = 0;
  return items;
}

std::vector<KernelCache::SavedName> KernelCache::save() const {
  const Nanos now = lane_.now();
  std::vector<SavedName> saved;
  for (const auto& [name, grant] : names_)
    if (grant.until > now)
      saved.push_back({name, (grant.until - now).count(), grant.node, grant.is_dir});
  return saved;
}

void KernelCache::restore(NodeTable& nodes, const std::vector<SavedName>& names) {
  const Nanos now = lane_.now();
  for (const SavedName& one : names) {
    names_[one.name] = {.until = now + Nanos(one.left_ns), .node = one.node, .is_dir = one.is_dir};
    if (Node* node = nodes.find(one.node)) node->cached_name = one.name;
  }
  if (options_.attribute_timeout_s <= 0) return;
  const AttributeGrant unknown{.until = end_of(options_.attribute_timeout_s),
                               .has_other_versions = true};
  nodes.for_each([&](const Node& node) { attributes_[node.id] = unknown; });
}

/// The timeouts may be infinite, and a lock must be granted in the end.
void KernelCache::assume_unknown_names() {
  constexpr double timeout_max_s = 60;
  const double timeout_s = std::max(options_.entry_timeout_s, options_.negative_timeout_s);
  if (timeout_s > 0) unknown_names_end_ = end_of(std::min(timeout_s, timeout_max_s));
}

/// Drops expired records whenever their number has doubled.
void KernelCache::sweep() {
  constexpr std::size_t records_min = 1024;
  if (names_.size() + attributes_.size() < std::max(sweep_at_, records_min)) return;
  const Nanos now = lane_.now();
  std::erase_if(names_, [&](const auto& record) { return record.second.until <= now; });
  std::erase_if(attributes_, [&](const auto& record) { return record.second.until <= now; });
  sweep_at_ = 2 * (names_.size() + attributes_.size());
}

}  // namespace ashlar::fuse
