// Reads a user's bin, and works out the paths from the live directories and the records.
#include "client/recycle/contents.h"

#include <algorithm>
#include <fstream>
#include <iterator>
#include <optional>
#include <tuple>
#include <utility>

namespace ashlar::recycle {

bool is_within(std::string_view path, std::string_view top) {
  return path.starts_with(top) && (path.size() == top.size() || path[top.size()] == '/');
}

Result<Contents> Contents::read(const Directory& mount, uid_t uid) {
  TRY(Directory bin, mount.child(std::string(root_name) + "/" + std::to_string(uid)));
  TRY(const Gfid gfid, bin.gfid());
  if (!is_bin(gfid)) return fail(Errno::noent);
  Contents contents(std::move(bin), uid);
  TRY(const std::vector<std::string> hours, contents.bin_.names());
  Progress progress("reading the bin");
  for (const std::string& hour : hours)
    if (const Result<Void> done = contents.read_hour(hour, progress);
        !done && done.error() != Errno::noent)  // it has just expired
      return std::unexpected(done.error());
  for (Item& item : contents.items_) {
    const auto found = contents.long_names_.find({item.entry.time_ns, item.entry.parent});
    if (found == contents.long_names_.end()) continue;
    item.entry.name = found->second.entry.name;
    item.long_name = found->second.hour + "/" + found->second.name;
  }
  std::ranges::sort(contents.items_, {},
                    [](const Item& item) { return std::tie(item.entry.time_ns, item.entry.kind); });
  for (const Item& item : contents.items_)
    if (item.is_directory()) contents.removals_[item.record.stat.gfid] = &item;
  Progress paths("finding paths", contents.items_.size());
  for (Item& item : contents.items_) {
    TRY(const Parent* parent, contents.resolve(item.entry.parent));
    item.path = parent->path + "/" + item.entry.name;
    item.is_orphan = parent->is_orphan;
    paths.step();
  }
  return contents;
}

Result<Void> Contents::read_hour(const std::string& hour, Progress& progress) {
  TRY(const Directory directory, bin_.child(hour));
  TRY(const Gfid gfid, directory.gfid());
  if (!is_bin(gfid)) return Void{};
  TRY(std::vector<std::string> names, directory.names());
  for (std::string& name : names) {
    progress.step();
    std::optional<Entry> entry = Entry::parse(name);
    if (!entry) continue;
    Item item{.entry = *std::move(entry), .hour = hour, .name = std::move(name)};
    if (item.entry.kind != Entry::Kind::file) {
      Result<Record> record = read_record(item);
      if (!record && record.error() != Errno::noent) {
        complain("the record of " + item.entry.name, record.error());
        ++unreadable_;
      }
      if (!record) continue;
      item.record = *std::move(record);
      item.entry.name = item.record.name;
    }
    if (item.entry.kind == Entry::Kind::name)
      long_names_[{item.entry.time_ns, item.entry.parent}] = std::move(item);
    else
      items_.push_back(std::move(item));
  }
  return Void{};
}

Result<Record> Contents::read_record(const Item& item) const {
  Result<std::string> bytes = read_xattr(entry_path(item), std::string(record_xattr.text));
  if (!bytes && bytes.error() == Errno::nodata) {
    std::ifstream file(entry_path(item), std::ios::binary);
    if (!file) return system_error();
    bytes = std::string(std::istreambuf_iterator<char>(file), {});
  }
  if (!bytes) return std::unexpected(bytes.error());
  std::optional<Record> record = Record::decode(*bytes);
  if (!record) return fail(Errno::io, {}, "it is damaged");
  return *std::move(record);
}

Result<std::string> Contents::paths_of(const Gfid& gfid) const {
  Result<std::string> paths = read_xattr(bin_.path(), std::string(path_xattr_prefix) + gfid.text());
  if (paths || (paths.error() != Errno::nodata && paths.error() != Errno::opnotsupp)) return paths;
  return fail(Errno::opnotsupp, {},
              "this mount has no recycle bin; it needs a current Ashlar client, and the volume "
              "option features.recycle-days");
}

/// A record precedes its rmdir, so the directory may exist all the same.
Result<const Parent*> Contents::resolve(const Gfid& directory) {
  const auto [place, is_new] = parents_.try_emplace(directory);
  Parent& parent = place->second;
  if (!is_new || directory.is_root()) return &parent;
  parent = {.path = "/?" + directory.text(), .is_orphan = true};  // also ends a cycle of records
  TRY(std::string path, paths_of(directory));
  if (!path.empty()) {
    if (path.ends_with('/')) path.pop_back();
    parent = {.path = std::move(path)};
  } else if (const auto found = removals_.find(directory); found != removals_.end()) {
    const Item& removal = *found->second;
    TRY(const Parent* above, resolve(removal.entry.parent));
    if (!is_within(above->path, parent.path))
      parent = {.path = above->path + "/" + removal.entry.name,
                .removal = &removal,
                .is_orphan = above->is_orphan};
  }
  return &parent;
}

}  // namespace ashlar::recycle
