// Forwards the FuseBridge interface to fuse::Bridge.
#include "xlators/mount/fuse/fuse_bridge.h"

#include "xlators/mount/fuse/bridge.h"

namespace ashlar {

FuseBridge::FuseBridge(RealLane& lane, MountOptions options)
    : impl_(std::make_unique<fuse::Bridge>(lane, std::move(options))) {}
FuseBridge::~FuseBridge() = default;

void FuseBridge::forget_attributes() { impl_->forget_attributes(); }
Result<Void> FuseBridge::use(Graph& graph) { return impl_->use(graph); }
Result<Void> FuseBridge::mount(const std::string& mount_point) { return impl_->mount(mount_point); }
Result<Void> FuseBridge::attach(int fd) { return impl_->attach(fd); }
Result<Void> FuseBridge::switch_to(Graph& next) { return impl_->switch_to(next); }
void FuseBridge::notify(const Event& event) { impl_->notify(event); }
void FuseBridge::wait_unmounted() { impl_->wait_unmounted(); }
void FuseBridge::unmount(Nanos grace) { impl_->unmount(grace); }
void FuseBridge::close() { impl_->close(); }
void FuseBridge::dump(StateDump& out) const { impl_->dump(out); }

}  // namespace ashlar
