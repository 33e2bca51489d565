// The format of the file `stop`. Its version is `table_format`.
#include "xlators/mount/fuse/restart/stop_state.h"

#include <fmt/format.h>

#include "protocol/encoding/fields.h"
#include "protocol/mount/state_directory.h"
#include "protocol/mount/successor.h"
#include "xlators/mount/fuse/restart/table_file.h"

namespace ashlar::encoding {

template <class Pair>
  requires requires(Pair pair) { pair.second; }
void fields(auto& io, Pair& pair) {
  io(pair.first, pair.second);
}
void fields(auto& io, Is<fuse::EntryName> auto& entry) { io(entry.parent, entry.name); }
void fields(auto& io, Is<fuse::StopState::NodeDetails> auto& node) {
  auto& stat = node.stat;
  io(node.id, node.name, node.was_locked, stat.gfid, stat.flags, stat.ino, stat.rdev, stat.size,
     stat.blocks, stat.atime, stat.mtime, stat.ctime, stat.nlink, stat.uid, stat.gid, stat.blksize,
     stat.mode);
}
void fields(auto& io, Is<fuse::KernelCache::SavedName> auto& one) {
  io(one.name, one.left_ns, one.node, one.is_dir);
}
void fields(auto& io, Is<fuse::Invalidator::Item> auto& one) {
  io(one.node, one.what, one.name, one.offset, one.bytes);
}
void fields(auto& io, Is<fuse::PathRetries::Saved> auto& one) {
  io(one.thread, one.flags, one.refused_node, one.pinned_node, one.handle);
}
void fields(auto& io, Is<fuse::MetaNodes::Saved> auto& meta) {
  io(meta.first_id, meta.last_handle, meta.paths, meta.contents);
}
void fields(auto& io, Is<fuse::StopState> auto& state) {
  io(state.nodes, state.lockinfo, state.sync_errors, state.cached_names, state.invalidations,
     state.retries, state.meta, state.requests);
}

}  // namespace ashlar::encoding

namespace ashlar::fuse {

Result<Void> write_stop_state(int directory, const StopState& state) {
  std::string bytes;
  encoding::Encoder out(bytes);
  out(state);
  const Errno code = replace_file(mount_control::stop_file, bytes, SyncPolicy::none, directory);
  if (code == Errno::ok) return Void{};
  return fail(code, "fuse",
              fmt::format("cannot save the mount's state in {}", mount_control::mounts_directory));
}

Result<StopState> read_stop_state(int directory) {
  TRY(const std::string bytes, read_state_file(directory, mount_control::stop_file));
  encoding::Decoder in(bytes);
  StopState state;
  in(state);
  if (in.is_valid() && !in.has_more()) return state;
  return fail(mount_control::not_resumable, "fuse",
              "the saved state of the mount is damaged; unmount the volume and mount it again");
}

}  // namespace ashlar::fuse
