// The leases of one file, and the rules for their conflicts.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/call.h"
#include "core/fops/lease.h"
#include "core/inode.h"
#include "core/sync.h"

namespace ashlar::leases {

/// How a fop uses a file. `read` conflicts with a read-write lease, whose holder may have cached
/// writes; `change` conflicts with any lease.
enum class Access : std::uint8_t { read, change };
enum class LeaseType : std::uint32_t {
  none = lease_type::none,
  read = lease_type::read,
  read_write = lease_type::read_write
};

/// The party that sends a request, has a file open or holds a lease.
struct Owner {
  ClientPtr client;
  std::optional<LeaseId> id;  ///< Only programs that use leases send one.

  /// A lease id is one owner, whichever client sends it. A request without an id belongs to its
  /// client, because a client's caches write on behalf of any of its programs.
  bool is_other(const Owner& from) const {
    return id && from.id ? *id != *from.id : client != from.client;
  }
  /// True if the file that `opener` has open may belong to this owner.
  bool may_have(const Owner& opener) const { return client == opener.client && !is_other(opener); }
};

/// The leases of one file, and the uses of the file that prevent new ones.
class FileLeases final : public Slot {
 public:
  struct Grant {
    Owner owner;
    std::uint32_t reads = 0,
                  read_writes = 0;  ///< A lease that was taken twice must be released twice.
  };
  /// An open file, or a fop under way.
  struct Use {
    std::uint64_t number = 0;
    Owner owner;
    Access access = Access::read;
    bool is_open_file = false;
  };

  std::vector<Grant> grants;
  std::vector<Use> uses;
  bool is_recalled = false;
  Condition changed;

  /// True if another owner has a lease that forbids this access.
  bool forbids(const Owner& owner, Access access) const {
    return std::ranges::any_of(grants, [&](const Grant& grant) {
      return owner.is_other(grant.owner) && (access == Access::change || grant.read_writes > 0);
    });
  }
  /// True if another owner uses the file in a way that the wanted lease would forbid.
  bool is_used_by_other(const Owner& owner, LeaseType wanted) const {
    return std::ranges::any_of(uses, [&](const Use& use) {
      return owner.is_other(use.owner) &&
             (wanted == LeaseType::read_write || use.access == Access::change);
    });
  }
  std::size_t open_files() const {
    return static_cast<std::size_t>(std::ranges::count_if(uses, &Use::is_open_file));
  }

  void grant(const Owner& owner, LeaseType type) {
    auto found = find(owner);
    if (found == grants.end()) found = grants.insert(found, Grant{.owner = owner});
    ++count_of(*found, type);
  }
  /// Returns false if the owner holds no such lease.
  bool release(const Owner& owner, LeaseType type) {
    const auto found = find(owner);
    if (found == grants.end() || count_of(*found, type) == 0) return false;
    --count_of(*found, type);
    if (found->reads + found->read_writes == 0) grants.erase(found);
    return true;
  }
  /// Returns the kinds of leases on the file, as bits of lease_type.
  std::uint32_t types() const {
    std::uint32_t bits = lease_type::none;
    for (const Grant& grant : grants) {
      if (grant.reads > 0) bits |= lease_type::read;
      if (grant.read_writes > 0) bits |= lease_type::read_write;
    }
    return bits;
  }

 private:
  std::vector<Grant>::iterator find(const Owner& owner) {
    return std::ranges::find_if(grants, [&](const Grant& grant) {
      return grant.owner.client == owner.client && grant.owner.id == owner.id;
    });
  }
  static std::uint32_t& count_of(Grant& grant, LeaseType type) {
    return type == LeaseType::read_write ? grant.read_writes : grant.reads;
  }
};

}  // namespace ashlar::leases
