// Determines the credentials of a call, and implements glfs_setfsuid and its siblings.
#include "client/libgfapi/request/caller.h"

#include <unistd.h>

#include <algorithm>
#include <cstring>

#include "client/libgfapi/abi/outcome.h"

namespace ashlar::gfapi {
namespace {

std::vector<std::uint32_t> groups_of_thread() {
  std::array<gid_t, 64> few;
  const int count = ::getgroups(few.size(), few.data());
  if (count >= 0) return {few.begin(), few.begin() + count};
  std::vector<gid_t> many(65536);
  const int all = ::getgroups(static_cast<int>(many.size()), many.data());
  many.resize(static_cast<std::size_t>(std::max(all, 0)));
  return many;
}

}  // namespace

ThreadIdentity& ThreadIdentity::of_this_thread() {
  thread_local ThreadIdentity identity;
  return identity;
}

Caller Caller::current() {
  const ThreadIdentity& identity = ThreadIdentity::of_this_thread();
  const uid_t user = ::geteuid();
  return {.uid = identity.uid ? *identity.uid : user,
          .gid = identity.gid ? *identity.gid : ::getegid(),
          .groups = identity.groups ? *identity.groups : groups_of_thread(),
          .lease = identity.lease,
          .thread_user = user};
}

Caller Caller::with_open_file() {
  const ThreadIdentity& identity = ThreadIdentity::of_this_thread();
  const bool is_root = !identity.uid && !identity.gid && !identity.groups && ::geteuid() == 0;
  return is_root ? Caller{.lease = identity.lease} : current();
}

Call Caller::call(std::int32_t pid) const {
  Call out;
  out.uid = uid;
  out.gid = gid;
  out.groups = groups;
  out.pid = pid;
  return out;
}

}  // namespace ashlar::gfapi

using ashlar::gfapi::ThreadIdentity;

extern "C" {

int glfs_setfsuid(uid_t fsuid) noexcept {
  ThreadIdentity::of_this_thread().uid = fsuid;
  return 0;
}

int glfs_setfsgid(gid_t fsgid) noexcept {
  ThreadIdentity::of_this_thread().gid = fsgid;
  return 0;
}

int glfs_setfsgroups(size_t size, const gid_t* list) noexcept {
  if (size > 0 && list == nullptr) return ashlar::gfapi::failed(EINVAL);
  ThreadIdentity::of_this_thread().groups.emplace(list, list + size);
  return 0;
}

int glfs_setfsleaseid(glfs_leaseid_t leaseid) noexcept {
  auto& lease = ThreadIdentity::of_this_thread().lease;
  lease.reset();
  if (leaseid) std::memcpy(lease.emplace().data(), leaseid, GLFS_LEASE_ID_SIZE);
  return 0;
}

}  // extern "C"
