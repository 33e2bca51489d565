// Walks the tree below .ashlar-s3/old in the order of keys, and merges that with the bucket's walk.
#include "xlators/protocol/s3/listing/history_walk.h"

#include <algorithm>
#include <deque>
#include <map>

#include "xlators/protocol/s3/versions/history_directory.h"

namespace ashlar::s3 {
namespace {

/// The subdirectories of one directory in ascending order, of which one window is in memory.
class Subdirectories {
 public:
  /// are_histories  the names stand for keys, so they are returned and sorted without a slash
  Subdirectories(std::optional<Node> directory, std::string from, bool are_histories)
      : directory_(std::move(directory)), from_(std::move(from)), are_histories_(are_histories) {}

  /// Returns the next name, or an empty text at the end. Suspends.
  Result<std::string> peek(const Files& own, DirectoryReader& reader, FileTime began) {
    while (window_.empty() && directory_) {
      const Result<DirectoryEntries> entries = reader.read(own, *directory_, from_, began);
      if (!entries && !is_gone(entries)) return std::unexpected(entries.error());
      if (entries)
        take_window(*entries->names);
      else
        directory_.reset();
    }
    return window_.empty() ? std::string() : window_.front();
  }
  void pop() { window_.pop_front(); }

 private:
  void take_window(const SortedNames& names) {
    constexpr std::size_t window_names_max = 4096;
    const std::size_t begin = names.lower_bound(from_);
    const std::size_t end = std::min(names.size(), begin + window_names_max);
    std::string last;  // the window is complete up to this name, or to the end if it is empty
    if (end < names.size())
      last = names[end - 1];
    else if (names.is_cut())
      last = names.last();
    for (std::size_t i = begin; i < end; ++i)
      if (names[i].ends_with('/'))
        window_.emplace_back(names[i].substr(0, names[i].size() - (are_histories_ ? 1 : 0)));
    if (are_histories_) sort_as_keys(last);
    if (last.empty()) directory_.reset();
    from_ = last + '\x01';
  }

  /// "a/" comes after "a-b/", but the key "a" before "a-b". Each key that belongs to this window
  /// although its directory comes later is the beginning of the window's last name. It is added
  /// without a lookup, because the caller finds out that it has no versions.
  void sort_as_keys(const std::string& last) {
    for (std::size_t bytes = 1; bytes <= last.size(); ++bytes)
      if (static_cast<unsigned char>(last[bytes]) < '/' &&
          is_key_component(last.substr(0, bytes)) && last[bytes - 1] != '/')
        window_.push_back(last.substr(0, bytes));
    std::erase_if(window_, [&](const std::string& name) { return name < from_; });
    std::ranges::sort(window_);
  }

  std::optional<Node> directory_;  ///< Missing after the last window.
  std::string from_;
  bool are_histories_;
  std::deque<std::string> window_;
};

class HistoryWalk {
 public:
  HistoryWalk(const Bucket& bucket, DirectoryReader& reader, const ListQuery& query)
      : own_(bucket.housekeeping()), reader_(reader), query_(query) {}

  Result<ListPage> run() {
    TRY_VOID(enter_base());
    while (!stack_.empty() && items_.size() <= query_.items_max) TRY_VOID(step());
    const bool is_truncated = items_.size() > query_.items_max;
    if (is_truncated) items_.pop_back();
    return ListPage{std::move(items_), is_truncated};
  }

 private:
  struct Cursor {
    InodePtr directory;
    std::string path;  ///< Of its keys. It is empty or ends with a slash.
    Subdirectories below, histories;
  };

  /// Enters the deepest directory that contains all keys with the prefix.
  Result<Void> enter_base() {
    const std::string path = query_.prefix.substr(0, query_.prefix.rfind('/') + 1);
    std::vector<std::string> directories;
    if (!path.empty()) {
      const Result<Key> key = Key::parse(path);
      if (!key || (query_.marker > path && !query_.marker.starts_with(path))) return Void{};
      directories = full_path(*key);
    }
    TRY(const std::optional<Node> directory, own_.find_directory(old_path(directories)));
    return enter(directory, path);
  }

  Result<Void> enter(const std::optional<Node>& directory, const std::string& path) {
    if (!directory || !directory->stat.is_dir()) return Void{};
    TRY(std::optional<Node> histories, own_.files().find(directory->inode, own_directory_name));
    if (histories && !histories->stat.is_dir()) histories.reset();
    const std::string from = first_name(query_, path);
    stack_.push_back(
        {directory->inode, path, {directory, from, false}, {std::move(histories), from, true}});
    return Void{};
  }

  /// Handles the next name. It adds at most one item.
  Result<Void> step() {
    Cursor& cursor = stack_.back();
    TRY(const std::string below, cursor.below.peek(own_.files(), reader_, query_.began));
    TRY(const std::string history, cursor.histories.peek(own_.files(), reader_, query_.began));
    const bool is_history = below.empty() || (!history.empty() && history < below);
    const std::string key = cursor.path + (is_history ? history : below);
    if (key == cursor.path || !key.starts_with(query_.prefix) || is_in_last_prefix(cursor.path)) {
      stack_.pop_back();
      return Void{};
    }
    (is_history ? cursor.histories : cursor.below).pop();
    if (key.size() > key_bytes_max || is_in_last_prefix(key)) return Void{};
    if (is_history || query_.delimiter == "/") {
      add(key);
      return Void{};
    }
    TRY(const std::optional<Node> directory,
        own_.files().find(cursor.directory, below.substr(0, below.size() - 1)));
    return enter(directory, key);
  }

  bool is_in_last_prefix(std::string_view key) const {
    return !last_prefix_.empty() && key.starts_with(last_prefix_);
  }

  /// Adds the key or its common prefix, if that comes after the marker.
  void add(const std::string& key) {
    if (key <= query_.marker) return;
    const std::string_view prefix = common_prefix(key, query_.prefix, query_.delimiter);
    if (prefix.empty()) return items_.push_back({.key = key, .has_history = true});
    last_prefix_ = prefix;
    if (prefix > query_.marker) items_.push_back({.key = last_prefix_});
  }

  const Bucket own_;
  DirectoryReader& reader_;
  const ListQuery& query_;
  std::vector<Cursor> stack_;
  std::vector<ListItem> items_;
  std::string last_prefix_;  ///< No further key that begins with it matters.
};

}  // namespace

// A deletion moves a key from the bucket to its history, so the histories must be read second, and
// from names that were not cached before.
Result<ListPage> list_keys(const Bucket& bucket, DirectoryReader& reader, const ListQuery& query) {
  TRY(ListPage live, list_page(bucket, reader, query));
  if (!bucket.settings().has_versions() || query.items_max == 0) return live;
  ListQuery afterwards = query;
  afterwards.began = bucket.files().lane().wall_time();
  TRY(const ListPage old, HistoryWalk(bucket, reader, afterwards).run());

  std::optional<std::string> last;  // beyond it, one of the two pages is incomplete
  if (live.is_truncated) last = live.items.back().key;
  if (old.is_truncated && (!last || old.items.back().key < *last)) last = old.items.back().key;
  std::map<std::string, ListItem> merged;
  for (ListItem& item : live.items) {
    ListItem& place = merged[item.key];
    place = std::move(item);
  }
  for (const ListItem& item : old.items)
    merged.try_emplace(item.key, item).first->second.has_history = item.has_history;
  ListPage page{.is_truncated = last.has_value()};
  for (auto& [key, item] : merged)
    if (!last || key <= *last) page.items.push_back(std::move(item));
  return page;
}

}  // namespace ashlar::s3
