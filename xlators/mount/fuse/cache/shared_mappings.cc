// Takes and releases the mapping lock of a file.
#include "xlators/mount/fuse/cache/shared_mappings.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "protocol/caller_flags.h"
#include "protocol/cluster/mapping_lock.h"
#include "protocol/keys.h"
#include "xlators/mount/fuse/bridge.h"

namespace ashlar::fuse {
namespace {

/// What the locks of a node say about its mapping lock.
struct MappingState {
  std::uint64_t holder = 0;   ///< The handle through which the mount holds it, or 0.
  std::uint64_t reader = 0;   ///< A handle with a read lock that stays open, or 0.
  bool is_displaced = false;  ///< A write lock of the mount includes its byte.

  static MappingState of(const Node& node, std::uint64_t closing) {
    MappingState state{.is_displaced = node.displacing_requests > 0};
    if (!node.locks) return state;
    for (const front::LockRecord& lock : node.locks->records())
      if (lock.owner == mapping_lock::owner())
        state.holder = lock.handle;
      else if (lock.type == Flock::write)
        state.is_displaced |= lock.end >= mapping_lock::offset;
      else if (lock.handle != closing)
        state.reader = lock.handle;
    return state;
  }
};

/// Returns the handle through which the mount must hold the lock, or 0.
std::uint64_t wanted_holder(Node& node, const MappingState& state, std::uint64_t closing) {
  node.is_shared_memory |= state.holder != 0;  // an earlier client of the mount has taken it
  if (state.reader == 0 && node.read_lock_requests == 0) node.is_shared_memory = false;
  if (!node.is_shared_memory || state.reader == 0 || state.is_displaced) return 0;
  return state.holder != 0 && state.holder != closing ? state.holder : state.reader;
}

}  // namespace

/// With the kernel's write-back cache, every write looks like that of a mapping.
void SharedMappings::pages_written(Graph& graph, Node& node) {
  const bool has_read_lock = MappingState::of(node, 0).reader != 0 || node.read_lock_requests > 0;
  if (!has_read_lock || bridge_.options_.kernel_writeback_cache) return;
  GraphUse* const use = bridge_.graph_.get();
  if (std::exchange(node.is_shared_memory, true) || use->graph != &graph ||
      bridge_.requests_.is_closing())
    return;
  ++use->in_flight;
  bridge_.requests_.spawn([this, use, id = node.id] {
    update(*use->graph, id);
    use->left();
  });
}

/// A failure is no reason to fail the program's request, and the next one tries again. If another
/// mount has the lock, the bricks refuse this mount's further locks.
void SharedMappings::update(Graph& graph, std::uint64_t id, std::uint64_t closing) {
  const auto plan = [&]() -> std::pair<std::uint64_t, std::uint64_t> {
    Node* const node = bridge_.nodes_.find(id);
    if (node == nullptr) return {};
    const MappingState state = MappingState::of(*node, closing);
    return {state.holder, wanted_holder(*node, state, closing)};
  };
  if (const auto [holder, wanted] = plan(); holder == wanted && !updating_.is_locked()) return;
  const Shield shield;
  const std::lock_guard turn(updating_);
  const auto [holder, wanted] = plan();
  if (holder == wanted) return;
  const Result<Void> sent = bridge_.lock_requests_.run(
      [&] { return send(graph, id, wanted != 0 ? wanted : holder, wanted != 0); });
  Node* const node = bridge_.nodes_.find(id);
  if (!sent && node != nullptr && !std::exchange(node->has_mapping_failure, true))
    bridge_.log_.warning(
        "<gfid:{}> serves as shared memory, which works on only one mount at a time: {}",
        node->inode->gfid().text(),
        sent.error() == Errno::again ? "another mount uses it" : describe(sent.error()));
}

Result<Void> SharedMappings::send(Graph& graph, std::uint64_t id, std::uint64_t handle,
                                  bool is_held) {
  const Flock lock = mapping_lock::request(is_held);
  const auto record = [&] {
    if (Node* node = bridge_.nodes_.find(id)) bridge_.record_lock(*node, handle, lock);
  };
  if (!is_held) record();  // a released lock must not be reclaimed
  const Handle* const open = bridge_.find_handle(handle);
  if (open == nullptr || open->broken != Errno::ok ||
      &open->fd->inode()->table() != &graph.inodes())
    return fail(Errno::badfd);
  Call call = caller_flags::for_housekeeping({.lk_owner = lock.lk_owner});
  Lk op{.fd = open->fd, .cmd = LockCmd::setlk, .flock = lock, .xdata = bridge_.lock_xdata()};
  TRY_VOID(graph.top().fop(call, op));
  if (is_held && bridge_.find_handle(handle) == open) record();
  return Void{};
}

SharedMappings::Change::Change(SharedMappings& mappings, std::uint64_t id, const Flock& lock)
    : mappings_(mappings),
      id_(id),
      is_read_(lock.type == Flock::read),
      displaces_(lock.type == Flock::write &&
                 front::LockRecord::of(lock, 0).end >= mapping_lock::offset) {
  if (Node* const changed = node()) {
    if (is_read_) ++changed->read_lock_requests;
    if (displaces_) ++changed->displacing_requests;
  }
}

SharedMappings::Change::~Change() {
  if (Node* const changed = node()) {
    if (is_read_) --changed->read_lock_requests;
    if (displaces_) --changed->displacing_requests;
  }
}

/// The kernel keeps the node while it has a request for it.
Node* SharedMappings::Change::node() const { return mappings_.bridge_.nodes_.find(id_); }

Flock SharedMappings::without_own_lock(std::uint64_t id, Flock tested) const {
  const Node* const node = bridge_.nodes_.find(id);
  const front::LockRecord range = front::LockRecord::of(tested, 0);
  if (node == nullptr || MappingState::of(*node, 0).holder == 0 ||
      range.end < mapping_lock::offset || range.start >= mapping_lock::offset)
    return tested;
  tested.start = range.start;
  tested.len = mapping_lock::offset - range.start;
  return tested;
}

}  // namespace ashlar::fuse
