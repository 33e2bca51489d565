// The program behind `gluster snapshot diff`: compares two snapshots of a volume through libgfapi.
// It lists both, and matches their objects by inode number, which snapshots keep.
//
// usage: snapshot-diff text|json tcp|unix SERVER OLD-VOLFILE-ID NEW-VOLFILE-ID
#include <dirent.h>
#include <fmt/format.h>
#include <glusterfs/api/glfs-handles.h>
#include <glusterfs/api/glfs.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <iterator>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "core/result.h"
#include "core/text/name_text.h"
#include "protocol/json/bytes.h"
#include "protocol/recycle.h"

namespace ashlar {
namespace {

struct Name {
  ino_t parent = 0;
  std::string text;
  friend auto operator<=>(const Name&, const Name&) = default;
};

struct Object {
  std::vector<Name> names;
  mode_t mode = 0;
  uid_t uid = 0;
  gid_t gid = 0;
  off_t size = 0;
  FileTime mtime, ctime;
};

using Tree = std::map<ino_t, Object>;
using Handle = std::unique_ptr<glfs_object_t, decltype(&glfs_h_close)>;

struct Change {
  std::string path;
  char kind = 0;
  std::string new_path = {};
  friend auto operator<=>(const Change&, const Change&) = default;
};

std::string path_of(const Tree& tree, const Name& name) {
  std::string path = "/" + name.text;
  for (const Object* at = &tree.at(name.parent); !at->names.empty();
       at = &tree.at(at->names.front().parent))
    path.insert(0, "/" + at->names.front().text);
  return path;
}

/// Returns false if the tree has the object already.
bool add(Tree& tree, const struct stat& stat) {
  const auto time = [](const timespec& of) {
    return FileTime{of.tv_sec, static_cast<std::uint32_t>(of.tv_nsec)};
  };
  return tree
      .try_emplace(stat.st_ino, Object{{},
                                       stat.st_mode,
                                       stat.st_uid,
                                       stat.st_gid,
                                       stat.st_size,
                                       time(stat.st_mtim),
                                       time(stat.st_ctim)})
      .second;
}

/// Adds the entries of a directory and all below them. Returns false with errno set on failure.
bool read_directory(glfs_t* fs, glfs_object_t* directory, ino_t number, Tree& tree) {
  std::unique_ptr<glfs_fd_t, decltype(&glfs_closedir)> listing(glfs_h_opendir(fs, directory),
                                                               &glfs_closedir);
  if (!listing) return false;
  std::vector<std::pair<Handle, ino_t>> subdirectories;
  for (;;) {
    struct stat stat{};
    dirent entry{};
    dirent* found = nullptr;
    if (glfs_readdirplus_r(listing.get(), &stat, &entry, &found) != 0) return false;
    if (found == nullptr) break;
    std::string name = entry.d_name;
    if (name == "." || name == ".." || (number == 1 && name == recycle::root_name)) continue;
    Handle handle(nullptr, &glfs_h_close);
    if (stat.st_mode == 0 || S_ISDIR(stat.st_mode)) {
      handle.reset(glfs_h_lookupat(fs, directory, name.c_str(), &stat, 0));
      if (!handle) return false;
    }
    if (add(tree, stat) && S_ISDIR(stat.st_mode))
      subdirectories.emplace_back(std::move(handle), stat.st_ino);
    tree.at(stat.st_ino).names.push_back({number, std::move(name)});
    if (tree.size() % 1024 == 0 && ::isatty(STDERR_FILENO) == 1)
      fmt::print(stderr, "\rRead {} files\033[K", tree.size());
  }
  listing.reset();
  return std::ranges::all_of(subdirectories, [&](const auto& one) {
    return read_directory(fs, one.first.get(), one.second, tree);
  });
}

Result<Tree> read_snapshot(const char* transport, const char* server, const char* volfile_id) {
  const std::unique_ptr<glfs_t, decltype(&glfs_fini)> fs(glfs_new(volfile_id), &glfs_fini);
  const auto failure = [&] {
    return fail(Errno::io, {},
                fmt::format("cannot read {}: {}; see 'gluster snapshot status'", volfile_id,
                            std::strerror(errno)));
  };
  if (!fs || glfs_set_volfile_server(fs.get(), transport, server, 0) != 0 ||
      glfs_set_logging(fs.get(), "/dev/null", 0) != 0 || glfs_init(fs.get()) != 0)
    return failure();
  struct stat stat{};
  const Handle root(glfs_h_lookupat(fs.get(), nullptr, "/", &stat, 0), &glfs_h_close);
  if (!root) return failure();
  Tree tree;
  add(tree, stat);
  if (!read_directory(fs.get(), root.get(), stat.st_ino, tree)) return failure();
  for (auto& [number, object] : tree) std::ranges::sort(object.names);
  return tree;
}

/// A change of names also changes the ctime, and the times and size of the directory.
bool is_modified(const Object& old, const Object& now) {
  if (std::tie(old.mode, old.uid, old.gid) != std::tie(now.mode, now.uid, now.gid)) return true;
  return !S_ISDIR(now.mode) && (old.size != now.size || old.mtime != now.mtime ||
                                (old.ctime != now.ctime && old.names == now.names));
}

std::vector<Change> compare(const Tree& before, const Tree& after) {
  std::vector<Change> changes;
  for (const auto& [number, old] : before)
    if (!after.contains(number))
      for (const Name& name : old.names) changes.push_back({path_of(before, name), '-'});
  for (const auto& [number, now] : after) {
    const auto found = before.find(number);
    const Object none;
    const Object& old = found == before.end() ? none : found->second;
    std::vector<Name> lost, gained;
    std::ranges::set_difference(old.names, now.names, std::back_inserter(lost));
    std::ranges::set_difference(now.names, old.names, std::back_inserter(gained));
    for (std::size_t i = 0; i < std::max(lost.size(), gained.size()); ++i) {
      if (i >= lost.size())
        changes.push_back({path_of(after, gained[i]), '+'});
      else if (i >= gained.size())
        changes.push_back({path_of(before, lost[i]), '-'});
      else
        changes.push_back({path_of(before, lost[i]), 'R', path_of(after, gained[i])});
    }
    if (found == before.end() || !is_modified(old, now)) continue;
    if (now.names.empty()) changes.push_back({"/", 'M'});
    for (const Name& name : now.names) changes.push_back({path_of(after, name), 'M'});
  }
  std::ranges::sort(changes);
  return changes;
}

void print_json(const Result<std::vector<Change>>& changes) {
  nlohmann::json document = {{"opRet", changes ? 0 : -1},
                             {"opErrno", changes ? 0 : EIO},
                             {"opErrstr", changes ? "" : changes.error().detail}};
  if (changes) {
    nlohmann::json& list = document["snapDiff"]["change"] = nlohmann::json::array();
    for (const Change& change : *changes) {
      list.push_back({{"kind", std::string(1, change.kind)}, {"path", change.path}});
      if (change.kind == 'R') list.back()["newPath"] = change.new_path;
    }
  }
  fmt::print("{}\n", json_bytes::print(document, 2));
}

int run(char** words) {
  const auto changes = [&]() -> Result<std::vector<Change>> {
    TRY(const Tree before, read_snapshot(words[2], words[3], words[4]));
    TRY(const Tree after, read_snapshot(words[2], words[3], words[5]));
    return compare(before, after);
  }();
  if (::isatty(STDERR_FILENO) == 1) fmt::print(stderr, "\r\033[K");
  if (std::strcmp(words[1], "json") == 0) {
    print_json(changes);
  } else if (!changes) {
    fmt::print(stderr, "snapshot diff: failed: {}\n", changes.error().detail);
  } else {
    for (const Change& change : *changes)
      fmt::print("{} {}{}{}\n", change.kind, name_text::for_terminal_reversibly(change.path),
                 change.kind == 'R' ? " -> " : "",
                 name_text::for_terminal_reversibly(change.new_path));
  }
  return changes && std::fflush(stdout) == 0 ? 0 : 1;
}

}  // namespace
}  // namespace ashlar

int main(int argc, char** argv) {
  try {
    if (argc == 6) return ashlar::run(argv);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "snapshot diff: failed: %s\n", error.what());
    return 1;
  }
  std::fputs("This program is for gluster; use 'gluster snapshot diff'.\n", stderr);
  return 2;
}
