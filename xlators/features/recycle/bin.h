// Bin: creates the directories and records of the recycle bin.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "core/xlator.h"
#include "protocol/fops/file_client.h"
#include "protocol/recycle.h"

namespace ashlar::recycle {

inline constexpr std::int64_t seconds_per_hour = 3600;

struct FullRecord {
  Record open;         ///< The user can read this part.
  Dict hidden_xattrs;  ///< Those of a directory that the user may be unable to read.
};

/// Sends its requests to the child of `owner`, exempt from permissions and from the bricks'
/// reserve. All functions but forget() may suspend.
class Bin {
 public:
  /// pid  of these requests
  Bin(Xlator& owner, std::int32_t pid) : owner_(owner), pid_(pid) {}

  /// Returns the user's directory, which is created if necessary.
  /// errors  perm: something else has the name of the bin · those of the child
  Result<InodePtr> user_directory(const Call& user);
  /// Returns the directory for what this client deletes for the caller in this hour.
  /// cost  0; once an hour 2 lookups and a mkdir
  Result<InodePtr> current_directory(const Call& caller);
  /// The caller's current directory may have been removed.
  void forget(const Call& caller) { current_.erase(caller.uid); }

  /// Adds a record to the caller's current directory, and returns its name.
  /// cost  1 round trip; 2 for a record that is too long for an xattr
  Result<Loc> add_record(const Call& caller, const Entry& entry, const FullRecord& record);
  /// errors  inval: the record is damaged
  Result<FullRecord> read_record(const Iatt& file);
  /// Removes a name from the bin.
  Result<Void> remove(const Loc& name, Dict xdata = {});

  Call own_call() const;
  FileClient files() const { return FileClient::below(owner_, own_call()); }

 private:
  struct Current {
    std::int64_t hour = 0;
    InodePtr directory;
  };
  Result<InodePtr> make_directory(Call call, const Loc& name, std::uint32_t mode);
  Result<Void> make_record(const Loc& name, const FullRecord& record);
  Result<Void> set_mode(const Iatt& stat, std::uint32_t mode);

  Xlator& owner_;
  const std::int32_t pid_;
  std::map<std::uint32_t, Current> current_;  ///< By uid.
  Mutex making_;
};

}  // namespace ashlar::recycle
