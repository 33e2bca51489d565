// Maps a caller's uid, gid and groups on the brick: root-squash, all-squash and manage-gids.
#pragma once

#include <unordered_map>
#include <vector>

#include "core/call.h"
#include "xlators/protocol/server/options.h"

namespace ashlar::server {

/// Whether the caller's ids must be squashed. Internal callers of a trusted client are exempt.
/// `is_trusted`: the client has logged in with the volume's user name and password.
bool must_squash(const Options& options, bool is_trusted, std::int32_t pid);
/// Maps the caller's ids to the anonymous ones.
void squash(const Options& options, Call& call);

/// Supplementary groups of users as this host knows them, kept for a while.
class GroupCache {
 public:
  /// Replaces the caller's groups by those of its uid. A user that the host does not know has none.
  /// Suspends when they must be looked up.
  void set_groups(Call& call, Seconds timeout);
  void clear() { known_.clear(); }

 private:
  struct Entry {
    std::vector<std::uint32_t> groups;
    Nanos expires{0};
  };
  static constexpr std::size_t users_max = 4096;
  std::unordered_map<std::uint32_t, Entry> known_;
};

}  // namespace ashlar::server
