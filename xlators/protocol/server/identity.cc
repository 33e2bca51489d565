// Maps a caller's uid, gid and groups on the brick.
#include "xlators/protocol/server/identity.h"

#include <grp.h>
#include <pwd.h>
#include <unistd.h>

#include <algorithm>

namespace ashlar::server {
namespace {

constexpr std::int32_t pid_nfs = 1;
constexpr std::int32_t exempt_pids[] = {pids::no_root_squash, pids::gsyncd,      pids::rebalance,
                                        pids::self_heal,      pids::quota_mount, pids::translator};

std::vector<std::uint32_t> look_up(std::uint32_t uid) {
  return offload([&] {
    std::vector<char> text(16 * 1024);
    passwd user{};
    passwd* found = nullptr;
    std::vector<gid_t> groups(64);
    int count = static_cast<int>(groups.size());
    if (::getpwuid_r(uid, &user, text.data(), text.size(), &found) != 0 || !found)
      return std::vector<std::uint32_t>{};
    if (::getgrouplist(user.pw_name, user.pw_gid, groups.data(), &count) < 0) {
      groups.resize(static_cast<std::size_t>(count));
      if (::getgrouplist(user.pw_name, user.pw_gid, groups.data(), &count) < 0) count = 0;
    }
    return std::vector<std::uint32_t>(groups.begin(), groups.begin() + count);
  });
}

}  // namespace

bool must_squash(const Options& options, bool is_trusted, std::int32_t pid) {
  if (!options.root_squash && !options.all_squash) return false;
  if (!is_trusted || pid == pid_nfs) return true;
  return std::ranges::find(exempt_pids, pid) == std::end(exempt_pids);
}

void squash(const Options& options, Call& call) {
  if (call.uid == 0 || options.all_squash) call.uid = options.anonuid;
  if (call.gid == 0 || options.all_squash) call.gid = options.anongid;
  std::ranges::replace(call.groups, 0u, options.anongid);
}

void GroupCache::set_groups(Call& call, Seconds timeout) {
  const Nanos now = Lane::current().now();
  if (auto found = known_.find(call.uid); found != known_.end() && found->second.expires > now) {
    call.groups = found->second.groups;
    return;
  }
  call.groups = look_up(call.uid);
  if (known_.size() >= users_max) known_.clear();
  known_[call.uid] = {.groups = call.groups, .expires = now + std::chrono::seconds(timeout.count)};
}

}  // namespace ashlar::server
