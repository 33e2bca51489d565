// Finds out what a delegation of a directory must cover, and whether the brick can grant it.
#pragma once

#include <cstdint>
#include <vector>

#include "core/xlator.h"
#include "protocol/cluster/attached_acquire.h"
#include "table.h"

namespace ashlar::delegation {

/// A client fills its cache from one replica, which is right only while all replicas agree. They
/// may differ if an object needs heal, or while another client has it locked. A client that reads
/// the GrantReport can cope with the first case.
class Inspector {
 public:
  struct Findings {
    Gfid parent;  ///< Null for the root.
    std::string name;
    std::vector<Gfid> objects;  ///< The directory and its entries.
    std::uint64_t began = 0;
    GrantReport report = {};
    bool accepts_heal = false;
  };

  /// self  the translator whose child is asked, and whose inode slots are used
  explicit Inspector(Xlator& self) : self_(self) {}

  /// Precedes a lock request. If another client has locked the inode last and no lock is left, it
  /// is forgotten, so that the sender's lock is not taken for that client's. Suspends then.
  void forget_earlier_lockers(const InodePtr& inode, HolderId sender);
  /// Called before and after each request for an inode lock or an entry lock.
  void record_lock_request(Inode& inode, HolderId sender);
  /// Lists the directory, unless it has more than `limit` entries. Suspends.
  /// accepts_heal  report a need for heal, instead of refusing
  /// errors  again, with the reason for the refusal · those of the child
  Result<Findings> inspect(const ClientPtr& client, HolderId sender, const InodePtr& directory,
                           std::size_t limit, bool accepts_heal);
  /// Whether another client has asked for a lock on one of the objects since inspect() began.
  bool was_locked_meanwhile(const Findings& findings, HolderId sender) const;
  /// Whether another client may hold an inode lock or an entry lock on the object. May suspend.
  bool is_locked_by_another(const Gfid& gfid, HolderId sender);
  /// Whether the brick has room for what clients may log until they learn of a recall. Suspends.
  bool has_room();

 private:
  /// The clients that have asked for locks on an inode since it was last seen without any.
  struct Lockers final : Slot {
    HolderId last = 0;
    bool are_several = false;
    std::uint64_t last_request = 0;

    bool is_only(HolderId holder) const { return last == holder && !are_several; }
  };

  Lockers* lockers_of(const Gfid& gfid) const;
  /// The inode had no lock at some time after lock request number `asked`.
  void forget_lockers(const Gfid& gfid, std::uint64_t asked);
  /// Forgets the lockers of an inode that has no lock.
  Result<bool> is_locked(Call& call, const Gfid& gfid);
  Result<bool> has_heal_backlog(Call& call);
  Result<Void> check_size(Call& call, const FdPtr& fd, std::size_t limit);
  /// xdata  the object's counters and lock counts, which were requested after the inspection began
  Result<Void> check_object(Call& call, HolderId sender, Findings& findings, const Gfid& gfid,
                            const Dict& xdata);
  Result<Void> find_name(Call& call, const InodePtr& directory, Findings& findings);

  Xlator& self_;
  std::uint64_t lock_requests_ = 0;
};

}  // namespace ashlar::delegation
