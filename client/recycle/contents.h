// Contents: one user's recycle bin as a mount shows it, with the path of each entry.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "client/recycle/system.h"
#include "protocol/recycle.h"

namespace ashlar::recycle {

/// Something that was deleted.
struct Item {
  Entry entry;            ///< With the whole name.
  Record record;          ///< Of a directory or a hard link.
  std::string hour;       ///< The directory in the user's bin.
  std::string name;       ///< The name there.
  std::string long_name;  ///< HOUR/NAME of the record that has a file's long name, if any.
  /// Where it belongs, from the volume's root. Begins with "/?GFID" if that directory is unknown.
  std::string path;
  bool is_orphan = false;  ///< The path begins like that.

  bool is_directory() const { return entry.kind == Entry::Kind::directory; }
  /// Tells the processes apart that have made deletions. Those that a client has not recorded count
  /// as one.
  std::uint64_t deleter() const {
    return hour.contains(deleters_mark) ? entry.deleter() : Entry::deleter_mask + 1;
  }
};

/// A directory from which something was deleted.
struct Parent {
  std::string path;               ///< Empty for the root.
  const Item* removal = nullptr;  ///< Null if the directory exists or is unknown.
  bool is_orphan = false;
};

/// Whether `path` is `top` or below it.
bool is_within(std::string_view path, std::string_view top);

class Contents {
 public:
  /// mount  the root of the volume
  /// errors  noent: the user has no bin · those of the mount
  static Result<Contents> read(const Directory& mount, uid_t uid);

  /// The oldest first.
  const std::deque<Item>& items() const { return items_; }
  const Parent& parent_of(const Item& item) const { return parents_.at(item.entry.parent); }
  const Directory& bin() const { return bin_; }
  /// The number of entries that could not be read. Each has been reported.
  std::size_t unreadable() const { return unreadable_; }
  /// A path of the object; empty if it does not exist or is out of the caller's reach.
  Result<std::string> paths_of(const Gfid& gfid) const;
  /// The path of the item's entry, for system calls.
  std::string entry_path(const Item& item) const {
    return bin_.path() + "/" + item.hour + "/" + item.name;
  }
  /// The same path from the top of the bin.
  std::string path_in_bin(const Item& item) const {
    return std::to_string(uid_) + "/" + item.hour + "/" + item.name;
  }

 private:
  Contents(Directory bin, uid_t uid) : bin_(std::move(bin)), uid_(uid) {}
  Result<Void> read_hour(const std::string& hour, Progress& progress);
  Result<Record> read_record(const Item& item) const;
  Result<const Parent*> resolve(const Gfid& directory);

  Directory bin_;
  uid_t uid_;
  std::deque<Item> items_;
  /// By time and parent. Such a record can be in another hour than its file.
  std::map<std::pair<std::uint64_t, Gfid>, Item> long_names_;
  std::map<Gfid, const Item*> removals_;
  std::map<Gfid, Parent> parents_;
  std::size_t unreadable_ = 0;
};

}  // namespace ashlar::recycle
