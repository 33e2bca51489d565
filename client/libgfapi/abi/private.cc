// The GFAPI_PRIVATE_* symbols. Only GlusterFS's own programs use them, mostly with its internal
// types. They exist so that the list of symbol versions is complete.
#include "client/libgfapi/instance/instance.h"

namespace ashlar::gfapi {

int not_built(const char* function) {
  Log("gfapi").warning("{} is not implemented", function);
  return failed(ENOSYS);
}

}  // namespace ashlar::gfapi

using ashlar::gfapi::not_built;

#define GFAPI_INTERNAL(name) \
  int name() noexcept { return not_built(#name); }
#define GFAPI_INTERNAL_POINTER(name) \
  void* name() noexcept { return not_built(#name), nullptr; }

extern "C" {

GFAPI_INTERNAL(glfs_loc_touchup)
GFAPI_INTERNAL(glfs_subvol_done)
GFAPI_INTERNAL(glfs_init_done)
GFAPI_INTERNAL(glfs_resolve_at)
GFAPI_INTERNAL(glfs_resolve)
GFAPI_INTERNAL(glfs_free_from_ctx)
GFAPI_INTERNAL(glfs_process_upcall_event)
GFAPI_INTERNAL(glfs_ipc)
GFAPI_INTERNAL(glfs_iatt_from_statx)
GFAPI_INTERNAL_POINTER(glfs_active_subvol)
GFAPI_INTERNAL_POINTER(glfs_new_from_ctx)

int glfs_setfspid(glfs_t* fs, pid_t pid) noexcept {
  if (!fs) return ashlar::gfapi::failed(EINVAL);
  fs->set_client_pid(pid);
  return 0;
}

}  // extern "C"
