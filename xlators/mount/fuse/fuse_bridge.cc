// Forwards the FuseBridge interface to fuse::Bridge.
#include "xlators/mount/fuse/fuse_bridge.h"

#include <mutex>

#include "xlators/mount/front/volume_sync.h"
#include "xlators/mount/fuse/bridge.h"
#include "xlators/mount/fuse/restart/device.h"

namespace ashlar {

FuseBridge::FuseBridge(RealLane& lane, MountOptions options)
    : impl_(std::make_unique<fuse::Bridge>(lane, std::move(options))) {}
FuseBridge::~FuseBridge() = default;

void FuseBridge::hold_requests(Nanos until) {
  impl_->held_until_ = until;
  impl_->switched_.notify_all();
}
void FuseBridge::reconfigured() {
  if (impl_->graph_) impl_->recorder_.follow_options(*impl_->graph_->graph);
  impl_->forget_attributes();
}
Result<Void> FuseBridge::use(Graph& graph) { return impl_->use(graph); }
Result<Void> FuseBridge::mount(const std::string& mount_point) { return impl_->mount(mount_point); }
Result<Void> FuseBridge::attach(int fd) { return impl_->attach(fd); }
Result<Void> FuseBridge::switch_to(Graph& next) { return impl_->switch_to(next); }
void FuseBridge::notify(const Event& event) { impl_->notify(event); }
void FuseBridge::wait_unmounted() { impl_->wait_unmounted(); }
void FuseBridge::unmount(Nanos grace) { impl_->unmount(grace); }
void FuseBridge::close() { impl_->close(); }
const FuseHandshake& FuseBridge::handshake() const { return impl_->handshake(); }
int FuseBridge::device() const { return impl_->device(); }

Result<Void> FuseBridge::drain() {
  const Shield shield;
  const std::lock_guard turn(impl_->graph_change_);
  if (!impl_->graph_) return Void{};
  const Result<Void> synced =
      front::sync_volume(*impl_->graph_->graph, impl_->sync_errors_, impl_->log_);
  if (!std::exchange(impl_->has_failed_before_unmount_, false) && synced) return Void{};
  return fail(Errno::io, "fuse", "recent changes may not be on the disks of the bricks");
}

Result<Descriptor> FuseBridge::hold(int directory) {
  impl_->recorder_.set_flag(fuse::TableHeader::is_held, true);
  if (!impl_->recorder_.is_recording()) TRY_VOID(impl_->recorder_.start(directory));
  // If the kernel cannot resend requests, it must fail them when the client's descriptor closes.
  if (!impl_->uses_resend()) return fuse::clone_device(device());
  Descriptor copy(::fcntl(device(), F_DUPFD_CLOEXEC, 0));
  if (copy) return copy;
  return fail(last_errno(), "fuse", "cannot copy the descriptor of /dev/fuse");
}

Result<Void> FuseBridge::pause(int directory) { return impl_->pause_.begin(directory); }
void FuseBridge::end_pause() { impl_->pause_.end(); }
void FuseBridge::hand_over() { impl_->pause_.hand_over(); }
Result<Void> FuseBridge::prepare_takeover(const Inheritance& inheritance) {
  return impl_->takeover_.prepare(inheritance);
}
Result<Void> FuseBridge::complete_takeover() { return impl_->takeover_.complete(); }
void FuseBridge::dump(StateDump& out) const { impl_->dump(out); }

}  // namespace ashlar
