// Allocation and reference counting of glfs_fd objects.
#include "client/libgfapi/instance/open_file.h"

namespace {

struct Unused {
  std::mutex mutex;
  std::vector<glfs_fd*> files;
};

Unused& unused() {
  static auto* instance = new Unused;  // never destroyed: files may be closed during exit
  return *instance;
}

}  // namespace

glfs_fd* glfs_fd::make(ashlar::gfapi::Instance& instance, ashlar::FdPtr opened, bool is_dir) {
  glfs_fd* file = nullptr;
  {
    std::lock_guard lock(unused().mutex);
    if (!unused().files.empty()) {
      file = unused().files.back();
      unused().files.pop_back();
    }
  }
  if (!file) file = new glfs_fd;
  file->instance = &instance;
  file->flags = opened->flags();
  file->fd = std::move(opened);
  file->broken = ashlar::Errno::ok;
  file->awaits_brick = false;
  file->has_lost_writes = false;
  file->last_attributes = {};
  file->is_dir = is_dir;
  file->offset = 0;
  file->lock_owner = {};
  file->listing.entries.clear();
  file->listing.next = 0;
  file->listing.position = file->listing.previous = 0;
  file->listing.has_read = file->listing.is_unfinished = false;
  file->listing.offsets = {};
  file->uses_ = 1;
  file->is_open_ = true;
  return file;
}

bool glfs_fd::use() {
  std::uint32_t count = uses_.load();
  do {
    if (count == 0) return false;
  } while (!uses_.compare_exchange_weak(count, count + 1));
  if (is_open_) return true;
  unuse();
  return false;
}

void glfs_fd::unuse() {
  if (uses_.fetch_sub(1) != 1) return;
  std::lock_guard lock(unused().mutex);
  unused().files.push_back(this);
}

bool glfs_fd::close() {
  if (!is_open_.exchange(false)) return false;
  unuse();
  return true;
}
