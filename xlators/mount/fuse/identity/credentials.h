// The credentials of the processes that use a mount.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "core/fiber.h"

namespace ashlar::fuse {

/// The user or group ids that are mapped into a user namespace, as the mount sees them.
class IdMap {
 public:
  /// Parses /proc/PID/uid_map or gid_map.
  static IdMap parse(std::string_view text);
  bool contains(std::uint32_t id) const;

 private:
  struct Range {
    std::uint32_t first, count;
  };
  std::vector<Range> ranges_;
};

/// What the kernel knows about a process beyond the uid and gid that it sends with a request.
struct Credentials {
  struct UserNamespace {
    IdMap uids, gids;
  };

  /// False when /proc does not show the identity of the request: the process is gone or in another
  /// pid namespace, or the kernel acts for another user, as nfsd does.
  bool is_known = false;
  std::vector<std::uint32_t> groups;
  std::uint64_t capabilities = 0;  ///< The effective set.
  /// Set when the process is in another user namespace than the mount.
  std::optional<UserNamespace> user_namespace;

  /// Parses /proc/PID/status of a process that made a request with these ids.
  static Credentials parse(std::string_view status, std::uint32_t uid, std::uint32_t gid);

  /// True when uid, gid and groups are all that the kernel's permission checks go by.
  bool is_ordinary() const { return is_known && capabilities == 0 && !user_namespace; }
  /// True when the process has the capability (CAP_…) for all objects.
  bool has(int capability) const { return !user_namespace && has_in_own_namespace(capability); }
  /// True when the process has the capability for an object with this owner and group.
  bool has_over(int capability, std::uint32_t uid, std::uint32_t gid) const;
  bool has_in_own_namespace(int capability) const {
    return is_known && (capabilities >> capability & 1) != 0;
  }
};

struct FileSystemIds {
  std::uint32_t uid = 65534, gid = 65534;
};

/// Reads the ids with which a process accesses files. It returns those of nobody if /proc does not
/// show the process. Suspends.
FileSystemIds ids_of_process(std::int32_t pid);

using CredentialsPtr = std::shared_ptr<const Credentials>;

/// Reads the credentials of the processes that make requests, and caches them.
class CredentialCache {
 public:
  static constexpr std::size_t entries_max = 8192;

  /// timeout        how long credentials are cached; 0: not at all
  /// from_database  take groups from the user database instead of the process (--resolve-gids)
  CredentialCache(Nanos timeout, bool from_database)
      : timeout_(timeout), from_database_(from_database) {}

  /// Suspends unless the credentials are cached. cost  cached: one hash lookup; else as refresh
  CredentialsPtr get(std::int32_t pid, std::uint32_t uid, std::uint32_t gid);
  /// Reads the credentials from /proc again. Groups from the user database stay cached. Suspends.
  CredentialsPtr refresh(std::int32_t pid, std::uint32_t uid, std::uint32_t gid);

 private:
  struct Entry {
    std::uint32_t uid, gid;
    Nanos expires;
    CredentialsPtr credentials;
  };
  const Entry* find(std::int32_t pid, std::uint32_t uid, std::uint32_t gid) const;

  const Nanos timeout_;
  const bool from_database_;
  const CredentialsPtr unknown_ = std::make_shared<const Credentials>();
  std::unordered_map<std::int32_t, Entry> entries_;
};

}  // namespace ashlar::fuse
