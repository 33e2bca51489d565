// A depth-first walk with an explicit stack, which enters only the directories that the prefix and
// the marker allow.
#include "xlators/protocol/s3/listing/walk.h"

#include <algorithm>

#include "core/text/name_text.h"
#include "core/text/units.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/model/history.h"
#include "xlators/protocol/s3/store/clocks.h"
#include "xlators/protocol/s3/store/visibility.h"

namespace ashlar::s3 {
namespace {

/// Whether the listing leaves out what it failed to read, instead of failing.
bool is_skipped(const Error& error) { return is_gone(error) || error == Errno::acces; }

bool has_key_name(const SortedNames& names) {
  for (std::size_t i = 0; i < names.size(); ++i)
    if (temporary_kind(names[i]) == Temporary::none) return true;
  return names.is_cut();
}

class Walk {
 public:
  Walk(const Bucket& bucket, DirectoryReader& reader, const ListQuery& query)
      : bucket_(bucket), files_(bucket.files()), reader_(reader), query_(query) {}

  Result<ListPage> run() {
    TRY_VOID(files_.check_readable(bucket_.node().inode));
    if (query_.items_max == 0) return ListPage{};
    TRY_VOID(enter_base());
    // One item more than the page holds shows that the listing is truncated.
    while (!stack_.empty() && items_.size() <= query_.items_max) {
      while (!stack_.empty() && items_.size() <= query_.items_max) TRY_VOID(step());
      TRY_VOID(look_up_pending());
    }
    const bool is_truncated = items_.size() > query_.items_max;
    if (is_truncated) items_.pop_back();
    // If this node's clock is ahead, the files may belong to uploads that are running.
    if (!abandoned_.empty() && confirm_time(files_.housekeeping(), abandoned_since_s_))
      for (const Leftover& file : abandoned_) remove_abandoned(file);
    return ListPage{std::move(items_), is_truncated};
  }

 private:
  struct Cursor {
    Node directory;
    std::string path;  ///< Empty for the bucket. Otherwise it ends with a slash.
    DirectoryEntries entries;
    std::size_t index = 0;
  };
  /// An item whose attributes are not known yet.
  struct Pending {
    std::size_t item = 0;
    Loc loc;
  };
  struct Leftover {
    std::string directory_path;
    Loc loc;
  };

  /// Enters the deepest directory that contains all keys with the prefix.
  Result<Void> enter_base() {
    const std::string path = query_.prefix.substr(0, query_.prefix.rfind('/') + 1);
    if (path.empty()) return enter(bucket_.node(), path);
    const Result<Key> key = Key::parse(path);
    if (!key || (query_.marker > path && !query_.marker.starts_with(path))) return Void{};
    const Result<std::optional<Node>> directory = bucket_.find_directory(full_path(*key));
    if (!directory && !is_skipped(directory.error())) return std::unexpected(directory.error());
    return directory && *directory ? enter(**directory, path) : Void{};
  }

  Result<Void> enter(const Node& directory, const std::string& path) {
    const std::size_t depth = stack_.size();
    TRY_VOID(push(directory, path, first_name(query_, path)));
    if (path.empty() || !path.starts_with(query_.prefix) || path <= query_.marker) return Void{};
    const bool has_keys = stack_.size() > depth && has_key_name(*stack_.back().entries.names);
    TRY(std::optional<ObjectMetadata> metadata,
        has_keys ? metadata_of(directory) : directory_object(files_, directory));
    if (metadata && admit(path)) items_.push_back({path, std::move(metadata), directory.stat.uid});
    return Void{};
  }

  Result<Void> push(const Node& directory, const std::string& path, const std::string& from) {
    Result<DirectoryEntries> entries = reader_.read(files_, directory, from, query_.began);
    if (!entries && !path.empty() && is_skipped(entries.error())) return Void{};
    if (!entries) return std::unexpected(entries.error());
    const std::size_t index = entries->names->lower_bound(from);
    stack_.push_back({directory, path, *std::move(entries), index});
    return Void{};
  }

  /// Handles the next name. It adds at most one item.
  Result<Void> step() {
    Cursor& cursor = stack_.back();
    const SortedNames& names = *cursor.entries.names;
    if (cursor.index == names.size()) {
      const Cursor ended = std::move(cursor);
      stack_.pop_back();
      if (!names.is_cut()) return Void{};
      return push(ended.directory, ended.path, names.next());
    }
    const std::string name(names[cursor.index++]);
    const std::string key = cursor.path + name;
    if (!key.starts_with(query_.prefix) || is_in_last_prefix(cursor.path)) {
      stack_.pop_back();
    } else if (temporary_kind(name) == Temporary::put) {
      return note_if_abandoned(cursor, name);
    } else if (key.size() > key_bytes_max || is_in_last_prefix(key)) {
      return Void{};
    } else if (name.ends_with('/')) {
      return visit_directory(cursor.directory.inode, name, key);
    } else if (admit(key)) {
      add_file(cursor, name, key);
    }
    return Void{};
  }

  Result<Void> visit_directory(const InodePtr& parent, std::string_view name,
                               const std::string& key) {
    if (query_.delimiter == "/") {
      admit(key);
      return Void{};
    }
    name.remove_suffix(1);
    const Result<std::optional<Node>> node =
        files_.find(parent, name, {xattrs::metadata, xattrs::implicit});
    if (!node && !is_skipped(node.error())) return std::unexpected(node.error());
    return node && *node && (*node)->stat.is_dir() ? enter(**node, key) : Void{};
  }

  bool is_in_last_prefix(std::string_view key) const {
    return !last_prefix_.empty() && key.starts_with(last_prefix_);
  }

  /// Returns true if the key is to be listed itself. Otherwise it may add its common prefix.
  bool admit(const std::string& key) {
    if (key <= query_.marker) return false;
    const std::string_view prefix = common_prefix(key, query_.prefix, query_.delimiter);
    if (prefix.empty()) return true;
    last_prefix_ = prefix;
    if (prefix > query_.marker) items_.push_back({.key = last_prefix_});
    return false;
  }

  std::string version_id_of(const Node& file) const {
    if (!bucket_.settings().has_versions()) return {};
    return current_version_id(file.stat, file.xattrs.get_bytes(xattrs::metadata));
  }

  void add_file(const Cursor& cursor, const std::string& name, const std::string& key) {
    const auto known = cursor.entries.files.find(name);
    if (known != cursor.entries.files.end() && is_surely_readable(files_, known->second)) {
      items_.push_back(
          {key, metadata_of(known->second), known->second.stat.uid, version_id_of(known->second)});
      return;
    }
    pending_.push_back({items_.size(), Loc::of(cursor.directory.inode, name)});
    items_.push_back({.key = key});
  }

  Result<Void> look_up_pending() {
    TRY_VOID(for_each_in_parallel(pending_.size(), [&](std::size_t i) -> Result<Void> {
      ListItem& item = items_[pending_[i].item];
      const auto node = files_.find(pending_[i].loc.parent, pending_[i].loc.name,
                                    {xattrs::metadata, keys::acl_access});
      if (!node && !is_skipped(node.error())) return std::unexpected(node.error());
      if (!node || !*node || !(*node)->stat.is_regular()) {
        item.key.clear();
        return Void{};
      }
      TRY(item.object, visible_metadata(files_, **node));
      item.uid = (*node)->stat.uid;
      item.version_id = version_id_of(**node);
      return Void{};
    }));
    pending_.clear();
    std::erase_if(items_, [](const ListItem& item) { return item.key.empty(); });
    return Void{};
  }

  Result<Void> note_if_abandoned(const Cursor& cursor, const std::string& name) {
    constexpr std::size_t removals_max = 100;  // bounds the delay of one page
    if (abandoned_.size() == removals_max) return Void{};
    const auto known = cursor.entries.files.find(name);
    std::optional<Node> node;
    if (known != cursor.entries.files.end()) {
      node = known->second;
    } else {
      TRY(node, files_.housekeeping().find(cursor.directory.inode, name));
    }
    if (!node || node->stat.mtime.sec >= files_.lane().wall_time().sec - units::day_s)
      return Void{};
    abandoned_.push_back({cursor.path, Loc::of(cursor.directory.inode, name)});
    abandoned_since_s_ = std::max(abandoned_since_s_, node->stat.mtime.sec + units::day_s);
    return Void{};
  }

  void remove_abandoned(const Leftover& file) const {
    const Bucket own = bucket_.housekeeping();
    if (const Result<Void> removed = own.files().remove_own(file.loc.parent, file.loc.name);
        !removed)
      return files_.log().warning("cannot remove the abandoned temporary file {}: {}",
                                  name_text::for_terminal(describe(file.loc)),
                                  describe(removed.error()));
    if (const Result<Key> key = Key::parse(file.directory_path)) own.prune(full_path(*key));
  }

  const Bucket& bucket_;
  const Files& files_;
  DirectoryReader& reader_;
  const ListQuery& query_;
  std::vector<Cursor> stack_;
  std::vector<ListItem> items_;
  std::vector<Pending> pending_;
  std::vector<Leftover> abandoned_;
  std::int64_t abandoned_since_s_ = 0;  ///< When the last of them became due.
  std::string last_prefix_;             ///< No further key that begins with it matters.
};

}  // namespace

std::string first_name(const ListQuery& query, const std::string& path) {
  std::string name = query.prefix.starts_with(path) ? query.prefix.substr(path.size()) : "";
  if (!query.marker.starts_with(path)) return name;
  const std::string rest = query.marker.substr(path.size());
  const std::size_t slash = rest.find('/');
  return std::max(name, slash == std::string::npos ? rest : rest.substr(0, slash + 1));
}

std::string_view common_prefix(std::string_view key, std::string_view prefix,
                               std::string_view delimiter) {
  const std::size_t at = delimiter.empty() ? key.npos : key.find(delimiter, prefix.size());
  return at == key.npos ? "" : key.substr(0, at + delimiter.size());
}

Result<ListPage> list_page(const Bucket& bucket, DirectoryReader& reader, const ListQuery& query) {
  return Walk(bucket, reader, query).run();
}

}  // namespace ashlar::s3
