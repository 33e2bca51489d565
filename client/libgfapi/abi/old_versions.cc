// Older symbol versions of the functions whose arguments have changed. Programs that were linked
// against an older libgfapi use these.
#include <climits>
#include <cstdlib>
#include <cstring>

#include "client/libgfapi/instance/instance.h"
#include "client/libgfapi/instance/upcalls.h"

/// Exports `function` as this version of `name`. The linker script, exports.map, does not list it.
#define GFAPI_OLD(function, name, version) \
  __asm__(".symver " #function ", " #name "@GFAPI_" #version)

namespace {

using OldCallback = void (*)(glfs_fd_t* fd, ssize_t ret, void* data);

struct OldCall {
  OldCallback callback;
  void* data;
};

void call_back(glfs_fd_t* fd, ssize_t ret, struct glfs_stat*, struct glfs_stat*, void* data) {
  const OldCall call = *static_cast<OldCall*>(data);
  delete static_cast<OldCall*>(data);
  call.callback(fd, ret, call.data);
}

/// Runs `begin(callback, data)` with an adapter from the current callback type to the old one.
template <class F>
int start(OldCallback callback, void* data, F begin) {
  if (!callback) return ashlar::gfapi::failed(EINVAL);
  auto* call = new OldCall{.callback = callback, .data = data};
  const int status = begin(&call_back, call);
  if (status != 0) delete call;
  return status;
}

}  // namespace

extern "C" {

ssize_t glfs_pread_34(glfs_fd_t* fd, void* buf, size_t count, off_t offset, int flags) noexcept {
  return glfs_pread(fd, buf, count, offset, flags, nullptr);
}
GFAPI_OLD(glfs_pread_34, glfs_pread, 3.4.0);

ssize_t glfs_pwrite_34(glfs_fd_t* fd, const void* buf, size_t count, off_t offset,
                       int flags) noexcept {
  return glfs_pwrite(fd, buf, count, offset, flags, nullptr, nullptr);
}
GFAPI_OLD(glfs_pwrite_34, glfs_pwrite, 3.4.0);

int glfs_fsync_34(glfs_fd_t* fd) noexcept { return glfs_fsync(fd, nullptr, nullptr); }
GFAPI_OLD(glfs_fsync_34, glfs_fsync, 3.4.0);

int glfs_fdatasync_34(glfs_fd_t* fd) noexcept { return glfs_fdatasync(fd, nullptr, nullptr); }
GFAPI_OLD(glfs_fdatasync_34, glfs_fdatasync, 3.4.0);

int glfs_ftruncate_34(glfs_fd_t* fd, off_t length) noexcept {
  return glfs_ftruncate(fd, length, nullptr, nullptr);
}
GFAPI_OLD(glfs_ftruncate_34, glfs_ftruncate, 3.4.0);

int glfs_read_async_34(glfs_fd_t* fd, void* buf, size_t count, int flags, OldCallback fn,
                       void* data) noexcept {
  return start(fn, data, [&](glfs_io_cbk callback, void* call) {
    return glfs_read_async(fd, buf, count, flags, callback, call);
  });
}
GFAPI_OLD(glfs_read_async_34, glfs_read_async, 3.4.0);

int glfs_write_async_34(glfs_fd_t* fd, const void* buf, size_t count, int flags, OldCallback fn,
                        void* data) noexcept {
  return start(fn, data, [&](glfs_io_cbk callback, void* call) {
    return glfs_write_async(fd, buf, count, flags, callback, call);
  });
}
GFAPI_OLD(glfs_write_async_34, glfs_write_async, 3.4.0);

int glfs_readv_async_34(glfs_fd_t* fd, const struct iovec* iov, int count, int flags,
                        OldCallback fn, void* data) noexcept {
  return start(fn, data, [&](glfs_io_cbk callback, void* call) {
    return glfs_readv_async(fd, iov, count, flags, callback, call);
  });
}
GFAPI_OLD(glfs_readv_async_34, glfs_readv_async, 3.4.0);

int glfs_writev_async_34(glfs_fd_t* fd, const struct iovec* iov, int count, int flags,
                         OldCallback fn, void* data) noexcept {
  return start(fn, data, [&](glfs_io_cbk callback, void* call) {
    return glfs_writev_async(fd, iov, count, flags, callback, call);
  });
}
GFAPI_OLD(glfs_writev_async_34, glfs_writev_async, 3.4.0);

int glfs_pread_async_34(glfs_fd_t* fd, void* buf, size_t count, off_t offset, int flags,
                        OldCallback fn, void* data) noexcept {
  return start(fn, data, [&](glfs_io_cbk callback, void* call) {
    return glfs_pread_async(fd, buf, count, offset, flags, callback, call);
  });
}
GFAPI_OLD(glfs_pread_async_34, glfs_pread_async, 3.4.0);

int glfs_pwrite_async_34(glfs_fd_t* fd, const void* buf, int count, off_t offset, int flags,
                         OldCallback fn, void* data) noexcept {
  return start(fn, data, [&](glfs_io_cbk callback, void* call) {
    return glfs_pwrite_async(fd, buf, count, offset, flags, callback, call);
  });
}
GFAPI_OLD(glfs_pwrite_async_34, glfs_pwrite_async, 3.4.0);

int glfs_preadv_async_34(glfs_fd_t* fd, const struct iovec* iov, int count, off_t offset, int flags,
                         OldCallback fn, void* data) noexcept {
  return start(fn, data, [&](glfs_io_cbk callback, void* call) {
    return glfs_preadv_async(fd, iov, count, offset, flags, callback, call);
  });
}
GFAPI_OLD(glfs_preadv_async_34, glfs_preadv_async, 3.4.0);

int glfs_pwritev_async_34(glfs_fd_t* fd, const struct iovec* iov, int count, off_t offset,
                          int flags, OldCallback fn, void* data) noexcept {
  return start(fn, data, [&](glfs_io_cbk callback, void* call) {
    return glfs_pwritev_async(fd, iov, count, offset, flags, callback, call);
  });
}
GFAPI_OLD(glfs_pwritev_async_34, glfs_pwritev_async, 3.4.0);

int glfs_fsync_async_34(glfs_fd_t* fd, OldCallback fn, void* data) noexcept {
  return start(fn, data, [&](glfs_io_cbk callback, void* call) {
    return glfs_fsync_async(fd, callback, call);
  });
}
GFAPI_OLD(glfs_fsync_async_34, glfs_fsync_async, 3.4.0);

int glfs_fdatasync_async_34(glfs_fd_t* fd, OldCallback fn, void* data) noexcept {
  return start(fn, data, [&](glfs_io_cbk callback, void* call) {
    return glfs_fdatasync_async(fd, callback, call);
  });
}
GFAPI_OLD(glfs_fdatasync_async_34, glfs_fdatasync_async, 3.4.0);

int glfs_ftruncate_async_34(glfs_fd_t* fd, off_t length, OldCallback fn, void* data) noexcept {
  return start(fn, data, [&](glfs_io_cbk callback, void* call) {
    return glfs_ftruncate_async(fd, length, callback, call);
  });
}
GFAPI_OLD(glfs_ftruncate_async_34, glfs_ftruncate_async, 3.4.0);

int glfs_discard_async_35(glfs_fd_t* fd, off_t offset, size_t len, OldCallback fn,
                          void* data) noexcept {
  return start(fn, data, [&](glfs_io_cbk callback, void* call) {
    return glfs_discard_async(fd, offset, len, callback, call);
  });
}
GFAPI_OLD(glfs_discard_async_35, glfs_discard_async, 3.5.0);

int glfs_zerofill_async_35(glfs_fd_t* fd, off_t offset, off_t len, OldCallback fn,
                           void* data) noexcept {
  return start(fn, data, [&](glfs_io_cbk callback, void* call) {
    return glfs_zerofill_async(fd, offset, len, callback, call);
  });
}
GFAPI_OLD(glfs_zerofill_async_35, glfs_zerofill_async, 3.5.0);

/// The caller releases the result with free(3).
char* glfs_realpath_34(glfs_t* fs, const char* path, char* resolved_path) noexcept {
  if (resolved_path) return glfs_realpath(fs, path, resolved_path);
  char* found = glfs_realpath(fs, path, nullptr);
  char* copy = found ? ::strdup(found) : nullptr;
  glfs_free(found);
  return copy;
}
GFAPI_OLD(glfs_realpath_34, glfs_realpath, 3.4.0);

glfs_object_t* glfs_h_lookupat_342(glfs_t* fs, glfs_object_t* parent, const char* path,
                                   struct stat* stat) noexcept {
  return glfs_h_lookupat(fs, parent, path, stat, 0);
}
GFAPI_OLD(glfs_h_lookupat_342, glfs_h_lookupat, 3.4.2);

/// Not implemented: no known program calls it, and its events have a different structure.
int glfs_h_poll_upcall_370(glfs_t* fs, void*) noexcept {
  if (!fs) return ashlar::gfapi::failed(EINVAL);
  return ashlar::gfapi::not_built("glfs_h_poll_upcall of version 3.7.0");
}
GFAPI_OLD(glfs_h_poll_upcall_370, glfs_h_poll_upcall, 3.7.0);

}  // extern "C"
