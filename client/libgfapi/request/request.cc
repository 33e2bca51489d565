// Attaches a call to the current graph, and maps open files onto that graph.
#include "client/libgfapi/request/request.h"

#include <unistd.h>

namespace ashlar::gfapi {

Request::Request(Volume& volume, const Caller& caller)
    : volume_(volume), use_(&volume.join()), call_(caller.call(volume.client_pid())) {
  call_.lk_owner = volume.lock_owner();
  if (volume.has_leases) lease_id_ = caller.lease;
  volume.began(this_fiber::get());
}

Request::~Request() {
  volume_.ended(this_fiber::get());
  use_->left();
}

void Request::change_graph() {
  use_->left();
  use_ = &volume_.join();
}

Result<FdPtr> Request::use(const glfs_fd& file) {
  if (file.lock_owner.size > 0) call_.lk_owner = file.lock_owner;
  if (file.awaits_brick) volume_.reopen(graph(), file);
  if (file.broken != Errno::ok) return fail(file.awaits_brick ? Errno::notconn : Errno::badfd);
  if (!file.fd) return fail(Errno::badf);
  const Inode& inode = *file.fd->inode();
  // A graph switch has moved the file, but this call completes on the old graph.
  if (&inode.table() != &graph().inodes())
    return Fd::anonymous(graph().inodes().intern(inode.gfid(), inode.type()), file.flags);
  return file.fd;
}

Dict Request::new_gfid_xdata() const {
  Dict xdata;
  xdata.set_gfid(keys::gfid_req, volume_.lane().new_gfid());
  return xdata;
}

}  // namespace ashlar::gfapi
