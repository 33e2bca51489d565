// Turns nodes, handles and locks into records, and tracks which files have unwritten changes.
#include "xlators/mount/fuse/restart/recorder.h"

#include <cstring>

#include "core/graph/graph_walk.h"
#include "protocol/mount/unwritten.h"
#include "xlators/mount/front/handover.h"
#include "xlators/mount/front/lost_writes.h"
#include "xlators/mount/fuse/bridge.h"
#include "xlators/mount/fuse/restart/graph_options.h"

namespace ashlar::fuse {
namespace {

std::uint32_t flag_if(bool holds, std::uint32_t flag) { return holds ? flag : 0; }

TableFile::Place& place_of(std::vector<TableFile::Place>& places, std::uint64_t id) {
  if (id >= places.size()) places.resize(id + 1);
  return places[id];
}

/// Suspends until write-behind has no write of the file, or until `deadline`.
void await_written(Graph& graph, Gfid file, Nanos deadline) {
  Call call{.deadline = deadline};
  Ipc op = unwritten::request(file);
  op.xdata.set_int(unwritten::await_key, 1);
  for (Xlator* xlator : translators_of(graph))
    if (xlator->type() == "performance/write-behind")
      (void)xlator->fop(call, op);  // has_unwritten_changes() asks for the answer again
}

}  // namespace

Result<Void> Recorder::start(int directory) {
  TRY(std::unique_ptr<TableFile> table, TableFile::create(directory));
  std::swap(table_, table);
  Places places = std::exchange(places_, {});
  record_everything();
  Result<Void> published = table_->publish(directory);
  if (!published) {
    table_ = std::move(table);
    places_ = std::move(places);
    generation_ = 0;
  }
  bridge_.nodes_.set_observer(table_ ? this : nullptr);
  return published;
}

void Recorder::record_everything() {
  table_->set_flag(flags_, true);
  generation_ = bridge_.nodes_.generation();
  table_->set_generation(generation_);
  bridge_.nodes_.for_each([this](Node& node) {
    node_changed(node);
    locks_changed(node);
    if (node.open_handles > 0) update_dirty(*bridge_.graph_->graph, node);
  });
  bridge_.for_each_handle([this](const Handle& handle) { handle_changed(handle); });
}

void Recorder::set_flag(std::uint32_t flag, bool is_set) {
  flags_ = is_set ? flags_ | flag : flags_ & ~flag;
  if (table_) table_->set_flag(flag, is_set);
  warn_if_not_resumable();
}

void Recorder::close() {
  bridge_.nodes_.set_observer(nullptr);
  table_.reset();
  nursery_.close();
}

/// The flag stays when the options change again, because such changes may still be on their way.
void Recorder::follow_options(const Graph& graph) {
  has_strict_locks_ = has_strict_locks(graph.spec());
  if (fuse::may_lose_closed_files(graph.spec())) set_flag(TableHeader::may_lose_closed_files, true);
}

void Recorder::warn_if_not_resumable() {
  constexpr std::uint32_t both = TableHeader::is_held | TableHeader::may_lose_closed_files;
  if ((flags_ & both) == both && !std::exchange(has_warned_, true))
    bridge_.log_.warning(
        "this mount will not be resumed after a crash, because the volume has write delegations or "
        "performance.flush-behind. Switch them off, and run glusterfs --restart");
}

void Recorder::node_changed(const Node& node) {
  if (!table_) return;
  if (node.generation > generation_) {
    generation_ = node.generation;
    table_->set_generation(generation_);
  }
  const NodeRow row{.flags = flag_if(!node.inode, NodeRow::is_aux_dir) |
                             flag_if(bridge_.nodes_.is_root_alias(node), NodeRow::is_root_alias) |
                             flag_if(node.has_setid, NodeRow::has_setid) |
                             flag_if(node.is_dirty, NodeRow::is_dirty) |
                             flag_if(node.has_lost_writes, NodeRow::has_lost_writes),
                    .id = node.id,
                    .generation = node.generation,
                    .nlookup = node.nlookup,
                    .gfid = node.inode ? node.inode->gfid() : Gfid::null(),
                    .type = node.inode ? node.inode->type() : 0};
  table_->store(places_.nodes[node.id], row);
}

/// The kernel releases all handles before it forgets their node, so any that are left were leaked
/// in a crash. A graph switch holds pointers to them.
void Recorder::node_forgotten(const Node& node) {
  if (node.open_handles > 0 && !bridge_.switching_)
    bridge_.for_each_handle([&](const Handle& handle) {
      if (handle.node == node.id) bridge_.drop_handle(handle.id);
    });
  if (auto locks = places_.locks.extract(node.id))
    for (Place& place : locks.mapped()) table_->erase(place);
  if (auto place = places_.nodes.extract(node.id)) table_->erase(place.mapped());
}

void Recorder::handle_changed(const Handle& handle) {
  if (!table_ || handle.node == 0) return;  // the kernel does not know those of ImplicitOpens
  const HandleRow row{
      .flags = flag_if(handle.is_dir, HandleRow::is_dir) |
               flag_if(handle.was_flushed, HandleRow::was_flushed) |
               flag_if(handle.writes_directly, HandleRow::writes_directly) |
               flag_if(handle.has_lost_writes, HandleRow::has_lost_writes) |
               flag_if(handle.awaits_brick, HandleRow::awaits_brick),
      .id = handle.id,
      .node = handle.node,
      .open_flags = handle.fd->flags(),
      .pid = handle.fd->pid(),
      .broken = handle.broken,
      .write_error = handle.write_error == Errno::ok && front::has_lost_writes(*handle.fd)
                         ? Errno::io
                         : handle.write_error};
  table_->store(place_of(places_.handles, handle.id), row);
}

void Recorder::handle_dropped(std::uint64_t id) {
  if (table_) table_->erase(place_of(places_.handles, id));
}

/// The new records precede the removal of the old ones, so that a crash loses no unchanged lock.
void Recorder::locks_changed(const Node& node) {
  if (!table_) return;
  auto old = places_.locks.extract(node.id);
  if (node.locks) {
    std::vector<Place>& places = places_.locks[node.id];
    for (const front::LockRecord& lock : node.locks->records()) {
      LockRow row{.type = lock.type,
                  .node = node.id,
                  .handle = lock.handle,
                  .start = lock.start,
                  .end = lock.end,
                  .pid = lock.pid};
      std::memcpy(&row.owner, lock.owner.bytes.data(), sizeof row.owner);
      table_->store(places.emplace_back(), row);
    }
  }
  if (old)
    for (Place& place : old.mapped()) table_->erase(place);
}

void Recorder::update_dirty(Graph& graph, Node& node) {
  const bool is_dirty = node.inode && front::has_unwritten_changes(graph, node.inode->gfid());
  if (std::exchange(node.is_dirty, is_dirty) != is_dirty) node_changed(node);
  if (is_dirty && watched_.insert(node.id).second)
    nursery_.spawn([this, id = node.id] { clean_when_written(id); });
}

/// Clears the mark at the moment when write-behind gets the reply to the file's last write. The
/// rarer changes that other translators hold, and unreported errors, are polled. Suspends.
void Recorder::clean_when_written(std::uint64_t id) {
  constexpr Nanos interval = std::chrono::milliseconds(20);
  const auto dirty_node = [&] {
    Node* node = bridge_.nodes_.find(id);
    return table_ && node && node->is_dirty ? node : nullptr;
  };
  while (const Node* node = dirty_node()) {
    const Nanos next = bridge_.lane_.now() + interval;
    // During a graph switch, an earlier graph may have the changes.
    if (!bridge_.graph_change_.is_locked()) {
      GraphUse& use = *bridge_.graph_;
      ++use.in_flight;
      await_written(*use.graph, node->inode->gfid(), next);
      if (Node* still = dirty_node(); still && !bridge_.graph_change_.is_locked())
        update_dirty(*use.graph, *still);
      use.left();
    }
    if (!dirty_node() || this_fiber::stopping()) break;
    if (bridge_.lane_.now() < next) this_fiber::sleep_until(next);
  }
  watched_.erase(id);
}

}  // namespace ashlar::fuse
