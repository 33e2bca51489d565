// What the client knows of the directories that are delegated to it, and of their entries.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "activity.h"
#include "core/statedump.h"
#include "protocol/names/internal_xattrs.h"
#include "protocol/names/reserved_names.h"

namespace ashlar::delegation {

/// The contents of larger files are not cached.
inline constexpr std::uint64_t file_bytes_max = 1 << 20;

/// The data of a file, or the target of a symbolic link.
struct Content {
  std::string bytes;
  bool is_unread = false;  ///< It was prefetched, and no application has read it yet.
  std::list<Gfid>::iterator place;
  std::uint64_t serial = 0;  ///< See content_keys::serial.
};

/// The reply to a request for all xattrs, which depends on the caller.
struct XattrListing {
  std::uint32_t uid = 0, privileges = 0;
  Dict xattrs;
};

/// What an open needs to know of a file with several links. Each change of it touches the file's
/// gfid, whichever name it uses.
struct LinkedFile {
  std::uint32_t mode = 0, uid = 0, gid = 0;
  std::uint64_t size = 0;
};

/// A file or directory that at least one delegation covers.
struct Object {
  enum class Xattrs : std::uint8_t { unknown, cached, too_large };

  /// Not valid if it is unknown. It stays unknown for a file with several links, because the
  /// removal of a link elsewhere recalls nothing.
  Iatt stat;
  std::optional<LinkedFile> linked;  ///< Set in place of `stat` for such a file.
  std::uint32_t type = 0;
  Xattrs xattr_state = Xattrs::unknown;
  /// Meaningful while the xattrs are cached.
  xattr_listing::Uncached uncached_xattrs = xattr_listing::Uncached::any;
  bool has_stored_times = false;  ///< The bricks have the mdata xattr.
  bool is_fetching = false;
  Dict xattrs;  ///< Those for which is_cached_xattr() holds.
  std::unique_ptr<XattrListing> xattr_listing;
  std::unique_ptr<Content> content;
  Gfid parent;  ///< A cached directory in which it has a name, or null.
  Tick covered_since = 0;
  /// When the client requested a delegation for which the bricks checked that the object needs no
  /// heal. They do not check an object that this client moves into a delegated directory.
  Nanos inspected_since = never;
  std::uint32_t covers = 0;  ///< Its cached names, plus its own delegation.
  std::uint32_t xattr_bytes = 0;
};

/// The entries of a directory in the bricks' order and with their offsets, which stay valid without
/// the delegation.
struct Listing {
  struct Entry {
    std::string name;
    Gfid gfid;  ///< Null for "." and "..".
    std::uint64_t d_off = 0, d_ino = 0;
    std::uint32_t d_type = 0;
  };
  std::vector<Entry> entries;
  /// The entries that this client has removed since. They stay in `entries` for their offsets.
  std::set<std::string, std::less<>> removed;
};

struct Directory {
  enum class State : std::uint8_t {
    requested,
    granted,
    complete,  ///< `names` has all entries.
  };

  Gfid gfid;
  Id id = 0;
  State state = State::requested;
  bool is_new = false;  ///< It was requested together with its mkdir.
  bool is_write = false;
  bool is_large = false;  ///< A listing has had more than Cache::ordinary_entries_max() entries.
  bool has_predicted_size = false;
  bool is_busy = false;  ///< An ACQUIRE or a listing is under way.
  Tick requested_at = 0, granted_at = 0;
  Nanos request_time{0}, expires = never;
  std::map<std::string, Gfid, std::less<>> names;
  /// Null after this client has added a name, whose offset it does not know.
  std::shared_ptr<Listing> listing;
  /// During a listing: the names that this client has changed since it began.
  std::optional<std::set<std::string, std::less<>>> changed_names;
  std::list<Directory*>::iterator place;

  // For the prefetcher.
  std::vector<Gfid> subdirectories, sorted_subdirectories;
  std::size_t next_subdirectory = 0, next_file = 0, next_link = 0;
  std::uint64_t reading_period = 0;
  Nanos visited_at = Nanos::min();
  bool is_listed_by_program = false;
};

/// Holds no inode references. Nothing here suspends, and a pointer is valid until a suspension.
class Cache {
 public:
  Activity activity;

  /// Names and attributes may use a quarter of it, or three quarters while a large directory is
  /// cached. Contents may use the rest.
  void set_capacity(std::uint64_t bytes);
  /// The number of entries that fit into a quarter.
  std::size_t entry_capacity() const;
  /// The most entries that a directory should have, and that a large one should have.
  std::size_t ordinary_entries_max() const { return entry_capacity() / 2; }
  std::size_t large_entries_max() const { return entry_capacity() * 5 / 2; }
  std::uint64_t content_capacity() const;
  std::uint64_t unread_bytes() const { return unread_bytes_; }

  // Directories

  Directory* directory(const Gfid& gfid);
  Directory* complete_directory(const Gfid& gfid);
  Directory* by_id(Id id);
  const std::map<Id, Directory*>& directories() const { return by_id_; }
  /// The directory that was requested first, or null.
  Directory* oldest() { return by_id_.empty() ? nullptr : by_id_.begin()->second; }
  /// The least recently used directory if the cache is over its capacity, or null.
  Directory* surplus();
  Directory& add_directory(const Gfid& gfid, Nanos expires);
  void granted(Directory& directory);
  void touch(Directory& directory) { used_.splice(used_.end(), used_, directory.place); }
  void remove_directory(Directory& directory);

  /// Replaces the names with a listing that was requested at `sent`. Entries that have a gfid but
  /// no type keep their cached attributes.
  void set_entries(Directory& directory, const std::vector<DirEntry>& entries, Tick sent);
  /// Follows the first set_entries() after the grant. See Object::inspected_since.
  void set_inspected(const Directory& directory);
  /// These three record a change by this client.
  Object& add_name(Directory& directory, const std::string& name, const Iatt& object);
  void remove_name(Directory& directory, const std::string& name);
  /// The file keeps all that is cached of it. `from` must exist.
  void move_name(Directory& directory, const std::string& from, const std::string& to);
  /// The gfid to which the name leads; null if it is absent or the directory is not cached.
  Gfid find_name(const Loc& loc);

  // Objects

  Object* object(const Gfid& gfid);
  /// Null unless its attributes are known and this client is not changing it.
  Object* stable_object(const Gfid& gfid);
  /// The object, if the reply to a request that was sent at `sent` may be cached for it.
  Object* fillable(const Gfid& gfid, Tick sent);
  void set_stat(Object& object, const Iatt& stat);
  /// xdata  of a lookup or a listed entry for which xattrs_key and the mdata xattr were requested
  void set_xattrs(Object& object, const Dict& xdata);
  /// For an object that was created in `parent` without xattrs. A file system that gives it some of
  /// its own accord, such as a security label, has given them to the parent too.
  static void set_no_xattrs(Object& object, const Object& parent);
  void set_xattr_listing(Object& object, XattrListing listing);
  void forget_xattrs(Object& object);
  void set_content(Object& object, const Gfid& gfid, std::string bytes);
  void set_unread(Content& content);
  /// Returns true for the first read of a prefetched content.
  bool record_read(Content& content);
  void forget_content(Object& object);
  /// Prefetched contents that nobody has read so far no longer count as unread.
  void forget_unread();

  void dump(StateDump& out) const;

 private:
  Object& cover(const Gfid& gfid, std::uint32_t type);
  void uncover(const Gfid& gfid);
  Object& set_name(Directory& directory, const std::string& name, const Iatt& object);
  void erase_name(Directory& directory, std::string_view name);
  void count_xattr_bytes(Object& object, const Dict& xattrs);
  std::uint64_t metadata_capacity() const { return capacity_ / 4 * (large_count_ > 0 ? 3 : 1); }
  void trim_contents();

  std::unordered_map<Gfid, Object, GfidHash> objects_;
  std::unordered_map<Gfid, Directory, GfidHash> directories_;
  std::map<Id, Directory*> by_id_;
  std::list<Directory*> used_;  ///< Least recently used first, as in contents_.
  std::list<Gfid> contents_;
  Id last_id_ = 0;
  std::size_t large_count_ = 0;  ///< Of directories with `is_large`.
  std::uint64_t capacity_ = 0, metadata_bytes_ = 0, content_bytes_ = 0, unread_bytes_ = 0;
};

}  // namespace ashlar::delegation
