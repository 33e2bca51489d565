// Has the kernel write a file's dirty pages before an unlock, or before a delegation is returned.
#include "xlators/mount/fuse/cache/mapped_writes.h"

#include <fcntl.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "core/graph/graph_walk.h"
#include "core/runtime/invariant.h"
#include "protocol/cluster/lock_delegation.h"
#include "protocol/mount/unwritten.h"
#include "xlators/mount/fuse/bridge.h"
#include "xlators/mount/fuse/restart/device.h"

namespace ashlar::fuse {
namespace {

bool ends_write_lock(const Node& node, const Flock& lock) {
  if (!node.locks || lock.type == Flock::write) return false;
  const auto changed = front::LockRecord::of(lock, 0);
  return std::ranges::any_of(node.locks->records(), [&](const front::LockRecord& held) {
    return held.type == Flock::write && held.owner == changed.owner && held.start <= changed.end &&
           changed.start <= held.end;
  });
}

void send_to_each(Graph& graph, std::string_view type, Ipc op) {
  Call call;
  for (Xlator* xlator : translators_of(graph))
    if (xlator->type() == type)
      invariant(xlator->fop(call, op).has_value(), "a request within the client cannot fail");
}

void tell_connections(Graph& graph, std::uint32_t request, const Gfid& file) {
  Ipc op{.op = request};
  op.xdata.set_gfid(mapped_writes::file_key, file);
  send_to_each(graph, "protocol/client", std::move(op));
}

}  // namespace

/// The kernel reports a failed write at the next msync, fsync or close.
std::uint64_t MappedWrites::begin_request(std::uint64_t id, const Flock& lock) {
  Node* const node = bridge_.nodes_.find(id);
  if (node == nullptr || !ends_write_lock(*node, lock)) return returns_;
  if (node->has_lock_delegation) {
    node->awaits_write_back = true;
  } else if (may_have_dirty_pages(*node)) {
    write_back(id, 0, 0);
  }
  return returns_;
}

void MappedWrites::write_back(std::uint64_t id, std::uint64_t offset, std::uint64_t bytes) {
  ++under_way_;
  bridge_.invalidator_.at_once(
      {{.node = id, .what = Invalidator::What::data, .offset = offset, .bytes = bytes}});
  --under_way_;
  ended_.notify_all();
}

bool MappedWrites::may_have_dirty_pages(const Node& node) const {
  if (bridge_.options_.kernel_writeback_cache) return true;
  return node.may_have_pages && bridge_.find_handle_of(node.id, O_RDWR | O_APPEND) != nullptr;
}

void MappedWrites::lock_granted(std::uint64_t id, const Lk::Reply& reply,
                                std::uint64_t returns_before) {
  if (Node* node = bridge_.nodes_.find(id))
    node->has_lock_delegation = reply.xdata.contains(lock_delegation::held_since) &&
                                returns_before == returns_ && !is_completing_ &&
                                !bridge_.pause_.is_active();
}

void MappedWrites::delegation_ends(const Gfid& file) {
  ++returns_;
  if (Node* node = bridge_.nodes_.find(file)) start_deferred(*node);
}

void MappedWrites::start_deferred(Node& node) {
  node.has_lock_delegation = false;
  if (!std::exchange(node.awaits_write_back, false) || !may_have_dirty_pages(node) ||
      bridge_.requests_.is_closing())
    return;
  GraphUse* const use = bridge_.graph_.get();
  tell_connections(*use->graph, mapped_writes::hold_ipc, node.inode->gfid());
  ++use->in_flight;
  ++deferred_under_way_;
  bridge_.requests_.spawn([this, use, id = node.id, file = node.inode->gfid()] {
    bridge_.invalidator_.at_once({{.node = id, .what = Invalidator::What::data}});
    Ipc await = unwritten::request(file);
    await.xdata.set_int(unwritten::await_key, 1);
    send_to_each(*use->graph, "performance/write-behind", std::move(await));
    bridge_.shared_mappings_.update(*use->graph, id);
    tell_connections(*use->graph, mapped_writes::release_ipc, file);
    --deferred_under_way_;
    ended_.notify_all();
    use->left();
  });
}

/// An invalidation also waits for the pages that other reads and writes have locked.
bool MappedWrites::may_wait_for(std::string_view request) const {
  return is_completing_ && is_read_or_write(request);
}

void MappedWrites::complete(Nanos deadline, Nanos deferred_deadline) {
  is_completing_ = true;
  bridge_.switched_.notify_all();
  bridge_.for_each_handle([this](const Handle& handle) {
    if (Node* node = bridge_.nodes_.find(handle.node)) start_deferred(*node);
  });
  ended_.wait_until([this] { return deferred_under_way_ == 0; }, deferred_deadline);
  ended_.wait_until([this] { return under_way_ == 0; }, deadline);
  ++returns_;
  is_completing_ = false;
}

}  // namespace ashlar::fuse
