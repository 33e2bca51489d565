// Converts cache invalidations and lease recalls to glfs_upcall_t, and implements the upcall calls.
#include "client/libgfapi/instance/upcalls.h"

#include <cerrno>

#include "client/libgfapi/abi/memory.h"
#include "client/libgfapi/instance/held_objects.h"
#include "client/libgfapi/instance/instance.h"
#include "xlators/mount/front/posix_forms.h"

struct glfs_upcall_inode {
  glfs_object object, parent, old_parent;
  struct stat stat, parent_stat, old_parent_stat;
  std::uint64_t flags = 0;
  std::uint64_t expire_s = 0;
};

struct glfs_upcall_lease {
  glfs_object object;
  std::uint32_t type = 0;
};

struct glfs_upcall {
  glfs_t* fs = nullptr;
  glfs_upcall_reason_t reason = GLFS_UPCALL_EVENT_NULL;
  glfs_upcall_inode inode{};
  glfs_upcall_lease lease{};
};

namespace ashlar::gfapi {
namespace {

std::uint32_t kind_of(const Event& event) {
  if (std::holds_alternative<CacheInvalidation>(event)) return GLFS_EVENT_INODE_INVALIDATE;
  if (std::holds_alternative<RecallLease>(event)) return GLFS_EVENT_RECALL_LEASE;
  return 0;
}

constexpr std::uint32_t all_kinds = GLFS_EVENT_INODE_INVALIDATE | GLFS_EVENT_RECALL_LEASE;

/// Returns null if the upcall does not include this object.
glfs_object_t* object_or_null(glfs_object& object) {
  return object.gfid.is_null() ? nullptr : &object;
}

}  // namespace

Upcalls::~Upcalls() {
  for (glfs_upcall* left : queue_) free_freeable(left);
}

glfs_upcall* Upcalls::make(const Event& event) const {
  auto* upcall = make_freeable<glfs_upcall>(static_cast<glfs_t*>(&instance_));
  if (const auto* changed = std::get_if<CacheInvalidation>(&event)) {
    upcall->reason = GLFS_UPCALL_INODE_INVALIDATE;
    upcall->inode = {
        .object = {.gfid = changed->gfid, .type = changed->stat.type(), .fs = upcall->fs},
        .parent = glfs_object::of(upcall->fs, changed->parent_stat),
        .old_parent = glfs_object::of(upcall->fs, changed->oldparent_stat),
        .stat = front::to_stat(changed->stat),
        .parent_stat = front::to_stat(changed->parent_stat),
        .old_parent_stat = front::to_stat(changed->oldparent_stat),
        .flags = changed->flags,
        .expire_s = changed->expire_time_s};
  } else if (const auto* recalled = std::get_if<RecallLease>(&event)) {
    upcall->reason = GLFS_UPCALL_RECALL_LEASE;
    upcall->lease = {.object = {.gfid = recalled->gfid, .fs = upcall->fs},
                     .type = recalled->lease_type};
  }
  return upcall;
}

void Upcalls::handle_event(const Event& event, CallbackThread& callbacks) {
  const std::uint32_t kind = kind_of(event);
  std::lock_guard lock(mutex_);
  if (callback_ && (wanted_ & kind)) {
    callbacks.post(
        [callback = callback_, data = data_, upcall = make(event)] { callback(upcall, data); });
  } else if (is_polled_ && kind != 0 && queue_.size() < queue_max) {
    queue_.push_back(make(event));
  }
}

void Upcalls::invalidate_all(Graph& old, CallbackThread& callbacks) {
  constexpr std::uint32_t forget = 0x100;  // as from a brick that no longer watches the object
  std::set<Gfid> known = held_objects(static_cast<glfs_t*>(&instance_));
  old.inodes().for_each([&](const Inode& inode) { known.insert(inode.gfid()); });
  for (const Gfid& gfid : known)
    handle_event(CacheInvalidation{.gfid = gfid, .flags = forget}, callbacks);
}

/// A brick reports changes only of objects that the client has recently asked it for, so the cache
/// of delegations must either send upcalls itself or be off.
void Upcalls::set_delegation_option(std::atomic<bool>& is_set, const char* key, const char* value) {
  if (is_set.exchange(true)) return;
  const Result<Void> done = instance_.serve([&](Request& request) -> Result<Void> {
    request.volume().set_option({.pattern = "*-delegations", .key = key, .value = value});
    return Void{};
  });
  is_set = done.has_value();
}

void Upcalls::listen(std::uint32_t events, glfs_upcall_cbk callback, void* data) {
  if (events & GLFS_EVENT_INODE_INVALIDATE)
    set_delegation_option(has_delegation_upcalls_, "upcalls", "on");
  std::lock_guard lock(mutex_);
  wanted_ |= events;
  callback_ = callback;
  data_ = data;
}

std::uint32_t Upcalls::ignore(std::uint32_t events) {
  std::lock_guard lock(mutex_);
  const std::uint32_t ended = wanted_ & events;
  wanted_ &= ~events;
  if (wanted_ == 0) callback_ = nullptr;
  return ended;
}

glfs_upcall* Upcalls::next() {
  // The upcalls for a large cache would overflow the queue.
  set_delegation_option(has_disabled_delegations_, "mode", "off");
  std::lock_guard lock(mutex_);
  is_polled_ = true;
  if (queue_.empty()) return nullptr;
  glfs_upcall* first = queue_.front();
  queue_.pop_front();
  return first;
}

}  // namespace ashlar::gfapi

using namespace ashlar;
using namespace ashlar::gfapi;

extern "C" {

int glfs_upcall_register(glfs_t* fs, uint32_t event_list, glfs_upcall_cbk cbk,
                         void* data) noexcept {
  const std::uint32_t events = event_list == GLFS_EVENT_ANY ? all_kinds : event_list;
  if (!fs || (events & ~all_kinds) != 0) return failed(EINVAL);
  if (!cbk) {
    errno = EINVAL;
    return 0;
  }
  if (!fs->is_usable()) return failed(EIO);
  fs->upcalls().listen(events, cbk, data);
  return static_cast<int>(events);
}

int glfs_upcall_unregister(glfs_t* fs, uint32_t event_list) noexcept {
  const std::uint32_t events = event_list == GLFS_EVENT_ANY ? all_kinds : event_list;
  if (!fs || (events & ~all_kinds) != 0) return failed(EINVAL);
  return static_cast<int>(fs->upcalls().ignore(events));
}

int glfs_h_poll_upcall(glfs_t* fs, glfs_upcall_t** up_arg) noexcept {
  if (!fs || !up_arg) return failed(EINVAL);
  if (!fs->is_usable()) return failed(EIO);
  *up_arg = fs->upcalls().next();
  if (!*up_arg) errno = ENOENT;
  return 0;
}

glfs_t* glfs_upcall_get_fs(glfs_upcall_t* arg) noexcept { return arg ? arg->fs : nullptr; }

glfs_upcall_reason_t glfs_upcall_get_reason(glfs_upcall_t* arg) noexcept {
  return arg ? arg->reason : GLFS_UPCALL_EVENT_NULL;
}

void* glfs_upcall_get_event(glfs_upcall_t* arg) noexcept {
  if (!arg) return nullptr;
  if (arg->reason == GLFS_UPCALL_INODE_INVALIDATE) return &arg->inode;
  return arg->reason == GLFS_UPCALL_RECALL_LEASE ? &arg->lease : nullptr;
}

glfs_object_t* glfs_upcall_inode_get_object(glfs_upcall_inode_t* arg) noexcept {
  return object_or_null(arg->object);
}
uint64_t glfs_upcall_inode_get_flags(glfs_upcall_inode_t* arg) noexcept { return arg->flags; }
struct stat* glfs_upcall_inode_get_stat(glfs_upcall_inode_t* arg) noexcept { return &arg->stat; }
uint64_t glfs_upcall_inode_get_expire(glfs_upcall_inode_t* arg) noexcept { return arg->expire_s; }
glfs_object_t* glfs_upcall_inode_get_pobject(glfs_upcall_inode_t* arg) noexcept {
  return object_or_null(arg->parent);
}
struct stat* glfs_upcall_inode_get_pstat(glfs_upcall_inode_t* arg) noexcept {
  return &arg->parent_stat;
}
glfs_object_t* glfs_upcall_inode_get_oldpobject(glfs_upcall_inode_t* arg) noexcept {
  return object_or_null(arg->old_parent);
}
struct stat* glfs_upcall_inode_get_oldpstat(glfs_upcall_inode_t* arg) noexcept {
  return &arg->old_parent_stat;
}

glfs_object_t* glfs_upcall_lease_get_object(glfs_upcall_lease_t* arg) noexcept {
  return object_or_null(arg->object);
}
uint32_t glfs_upcall_lease_get_lease_type(glfs_upcall_lease_t* arg) noexcept { return arg->type; }

}  // extern "C"
