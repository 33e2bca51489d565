// The invalidations that upcalls and the inode limit cause, and the mount's statedump.
#include "protocol/keys.h"
#include "xlators/mount/fuse/bridge.h"

namespace ashlar::fuse {
namespace {

/// The flags of a cache invalidation upcall, as GlusterFS defines them on the wire.
namespace upcall {
constexpr std::uint32_t nlink = 0x1, size = 0x8, rename = 0x80, forget = 0x100,
                        explicit_lookup = 0x1000;
}

}  // namespace

void Bridge::notify(const Event& event) {
  if (const auto* notice = std::get_if<InodelkContention>(&event);
      notice && notice->domain == mapped_writes::return_domain)
    return mapped_writes_.delegation_ends(notice->gfid);
  const auto* changed = std::get_if<CacheInvalidation>(&event);
  if (!changed || changed->flags == 0) return;
  const Node* node = nodes_.find(changed->gfid);
  if (!node) return;
  outdate(changed->gfid);
  constexpr std::uint32_t name_flags = upcall::nlink | upcall::rename | upcall::forget;
  constexpr std::uint32_t data_flags = upcall::size | upcall::forget | upcall::explicit_lookup;
  // A name that is dropped takes the mounts on it along, so a kernel that cannot merely expire it
  // drops it only if it is gone.
  const bool is_gone = (changed->flags & upcall::rename) ||
                       ((changed->flags & upcall::nlink) && changed->stat.nlink == 0);
  if ((changed->flags & name_flags) && node->parent != 0 && (invalidator_.can_expire() || is_gone))
    invalidator_.entry_timeout(node->parent, node->name);
  if (changed->flags & data_flags)
    invalidator_.data(node->id);
  else
    invalidator_.attributes(node->id);
}

void Bridge::forget_attributes() {
  nodes_.for_each([this](const Node& node) { invalidator_.attributes(node.id); });
}

void Bridge::trim_nodes() {
  if (options_.lru_limit == 0) return;
  // Up to two evictions for each new node: the table shrinks, and no single request pays for many.
  for (int tries = 0; tries < 2; ++tries) {
    // Evictions wait while the kernel lists their directory. Count them as done, or a fast listing
    // would queue more of them than there are nodes.
    if (nodes_.size() <= options_.lru_limit + invalidator_.pending()) return;
    if (options_.invalidate_limit > 0 && invalidator_.pending() >= options_.invalidate_limit)
      return;
    Node* node = nodes_.oldest();
    nodes_.touch(*node);
    // Directories stay: dropping the name of a process's working directory breaks getcwd(2).
    const bool may_go = node->parent != 0 && node->open_handles == 0 && node->inode &&
                        !node->inode->is_dir() && !node->locks;
    if (may_go && invalidator_.can_prune())
      invalidator_.add({.node = node->id, .what = Invalidator::What::unused_names});
    else if (may_go)
      invalidator_.entry(node->parent, node->name);
  }
}

void Bridge::dump(StateDump& out) const {
  out.section("xlator.mount.fuse.itable");
  std::size_t active = 0;  // the others are inodes that only the kernel's cache holds
  nodes_.for_each(
      [&](const Node& node) { active += node.open_handles > 0 || node.id == NodeTable::root_id; });
  out.value("lru_limit", options_.lru_limit);
  out.value("active_size", active);
  out.value("lru_size", nodes_.size() - active);
  out.section("xlator.mount.fuse.priv");
  out.value("mount_point", mount_point_);
  out.value("volfile_source", options_.source);
  out.value("nodes", nodes_.size());
  out.value("open_handles", handles_.size() - free_handles_.size());
  out.value("requests", requests_.size());
  out.value("requests_received", request_count_);
  out.value("waiting_locks", waiting_locks_.size());
  out.value("invalidations_pending", invalidator_.pending());
  out.value("use_readdirp", options_.use_readdirp ? 1 : 0);
  out.value("attribute_timeout", options_.attribute_timeout_s);
  out.value("entry_timeout", options_.entry_timeout_s);
  out.value("negative_timeout", options_.negative_timeout_s);
  out.value("lru-limit", options_.lru_limit);
  out.value("invalidate-limit", options_.invalidate_limit);
  out.value("acl", options_.acl ? 1 : 0);
  out.value("read_only", options_.read_only ? 1 : 0);
}

}  // namespace ashlar::fuse
