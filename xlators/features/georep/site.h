// Site: the primary or the secondary volume, as geo-replication addresses it: by gfid, as root, and
// with a strict difference between "gone" and "cannot be reached".
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/xlator.h"
#include "protocol/fops/file_client.h"
#include "protocol/journal.h"
#include "protocol/names/reserved_names.h"

namespace ashlar::georep {

using journal::Name;
using journal::Ranges;

/// The gfids of /.georep and of its own entries have a fixed prefix. `number` becomes the inode
/// number, so it must not be small like that of the root.
constexpr Gfid own_gfid(std::uint64_t number) {
  Gfid gfid{.bytes = {'g', 'e', 'o', '-', 'r', 'e', 0x40, 'p'}};
  for (std::size_t i = 0; i < 8; ++i)
    gfid.bytes[15 - i] = static_cast<std::uint8_t>(number >> 8 * i);
  return gfid;
}
bool is_own(const Gfid& gfid);
inline constexpr const char* home_name = root_names::georep;
inline constexpr Gfid home_gfid = own_gfid(0x6765'6f72'6570'0001);
/// /.georep/parked has the objects that have no other name at the moment, named by their gfids.
inline constexpr Gfid parking_gfid = own_gfid(0x6765'6f72'6570'0002);
/// Ends the name of a parked object that has never had another name, and may lack data.
inline constexpr std::string_view incomplete_suffix = ".incomplete";
/// Follows the gfid of a parked file that has vanished from the primary without a record. Then come
/// the time until which the file is kept, in seconds since 1970, a hyphen, and its former name.
inline constexpr std::string_view vanished_suffix = ".vanished-";

/// Describes a new file for /.georep.
Iatt new_own_file();

/// All members that return a Result suspend.
class Site {
 public:
  using Found = std::optional<Iatt>;
  /// The gfid is null where the listing does not tell it.
  using Listing = std::map<std::string, Gfid>;

  /// The volume is that child of `owner`.
  Site(Xlator& owner, std::size_t child) : owner_(owner), child_(child) {}

  /// Sends further requests through another child. No request may be running.
  void use_child(std::size_t child) { child_ = child; }

  template <class F>
  Result<typename F::Reply> send(F op) {
    return client().send(std::move(op));
  }

  /// Returns nothing only if a quorum of bricks agrees that the object or the name does not exist.
  Result<Found> find(const Gfid& gfid);
  Result<Found> find(const Name& name);
  /// As find(), but fails with notconn if a brick that is down could bring the name back, because
  /// a change in its directory was interrupted. That lasts until self-heal visits the directory.
  Result<Found> find_for_certain(const Name& name);
  /// Returns all names or an error. A directory that is gone has none.
  Result<Listing> list(const Gfid& directory);
  /// Returns fewer bytes only at the end of the file.
  Result<std::string> read(const FdPtr& file, std::uint64_t offset, std::size_t size);
  Result<Void> write(const FdPtr& file, std::uint64_t offset, std::string_view bytes);

  /// Creates an empty object with the gfid and the type of `like`, which only root can access.
  /// target       of a symbolic link
  /// future_name  the name to which a file will be moved, which decides on its subvolume
  Result<Iatt> create(const Name& name, const Iatt& like, const std::string& target = {},
                      const Name* future_name = nullptr);
  Result<Void> link(const Iatt& object, const Name& name);
  /// replaced  the object that has the new name, if there is one
  Result<Void> rename(const Iatt& object, const Name& from, const Name& to,
                      const Iatt& replaced = {});
  Result<Void> remove(const Iatt& object, const Name& name);
  /// Syncs a regular file or a directory.
  Result<Void> sync(const Iatt& object);

  Loc loc(const Iatt& object) const { return Loc::of(owner_.inodes().intern(object)); }
  Loc loc(const Name& name, const Iatt& object = {}) const;
  /// An anonymous fd.
  FdPtr fd(const Iatt& object, std::int32_t flags) const {
    return Fd::anonymous(loc(object).inode, flags);
  }

 private:
  /// Each client has a lock owner of its own.
  FileClient client() {
    return {*owner_.children()[child_],
            {.pid = pids::gsyncd, .lk_owner = LkOwner::from_number(++last_lock_owner_)}};
  }
  Result<Found> look_up(Lookup lookup);

  Xlator& owner_;
  std::size_t child_;
  std::uint64_t last_lock_owner_ = 0;
};

inline Iatt directory_of(const Gfid& gfid) { return {.gfid = gfid, .mode = S_IFDIR}; }

}  // namespace ashlar::georep
