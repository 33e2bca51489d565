#include "tests/sim/copies.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>

#include "tests/sim/brick_directory.h"
#include "tests/sim/tree_image.h"

namespace ashlar::sim {
namespace {

namespace fs = std::filesystem;

std::string hex(std::string_view bytes) {
  std::string text;
  for (const char c : bytes) text += fmt::format("{:02x}", static_cast<unsigned char>(c));
  return text;
}

Copy copy_at(const std::string& path) {
  struct stat st{};
  ::lstat(path.c_str(), &st);
  Copy copy{.is_dir = S_ISDIR(st.st_mode), .is_regular = S_ISREG(st.st_mode)};
  if (!copy.is_dir) copy.links = st.st_nlink;
  copy.looks = fmt::format("{:o} {}:{} links {}", st.st_mode, st.st_uid, st.st_gid, copy.links);
  for (const auto& [name, value] : xattrs_of(path)) {
    // Counters of zero are as good as none.
    const bool is_counter = name.starts_with("trusted.afr.") || name == "trusted.ec.dirty" ||
                            name == "trusted.ec.version";
    if (is_counter && value.find_first_not_of('\0') == std::string::npos) continue;
    if (name == "trusted.glusterfs.mdata" || name == "trusted.glusterfs.volume-id" ||
        name == "trusted.ashlar.posix-locks" || name == "trusted.ec.synced" ||
        name == "trusted.ec.left-behind" || name == "trusted.glusterfs.sums.stime" ||
        name.starts_with("trusted.pgfid."))
      continue;  // each brick's own
    if (name == "trusted.gfid") copy.gfid = hex(value);
    // A file that has moved may keep the xattr, when who moved it died at the end.
    const bool is_empty_of_rights = S_ISREG(st.st_mode) && (st.st_mode & 07777) == S_ISVTX;
    if (name == "trusted.glusterfs.dht.linkto" && is_empty_of_rights) copy.linkto = value.c_str();
    if (name == "trusted.glusterfs.shard.file-size")
      copy.sharded_bytes = std::stoull(hex(value.substr(0, 8)), nullptr, 16);
    if (name == "trusted.glusterfs.dht.move" && value.starts_with("t "))
      copy.is_complete_target = (st.st_mode & (S_ISVTX | S_ISGID)) == (S_ISVTX | S_ISGID);
    if (name == "trusted.glusterfs.dht") copy.layout = value;
    copy.looks += fmt::format(" {}={}", name, hex(value));
  }
  if (S_ISREG(st.st_mode)) {
    std::ifstream in(path, std::ios::binary);
    copy.data.assign(std::istreambuf_iterator<char>(in), {});
  }
  return copy;
}

}  // namespace

std::optional<Gfid> gfid_of(const Copy& copy) {
  std::string text = copy.gfid;
  if (text.size() != 32) return std::nullopt;
  for (const std::size_t dash : {20u, 16u, 12u, 8u}) text.insert(dash, "-");
  return Gfid::parse(text);
}

Copies copies_on(const std::string& brick) {
  Copies copies;
  copies[""] = copy_at(brick);
  for (auto it = fs::recursive_directory_iterator(brick); it != fs::recursive_directory_iterator();
       ++it) {
    const std::string path = it->path().string().substr(brick.size() + 1);
    if (path == ".glusterfs")
      it.disable_recursion_pending();
    else
      copies[path] = copy_at(it->path());
  }
  return copies;
}

void drop_surplus_back_references(Copies& copies) {
  std::map<std::string, std::set<std::string>> names;  // by gfid, as values of the xattr
  for (const auto& [path, copy] : copies) {
    const fs::path name(path);
    if (const std::optional<Gfid> parent = gfid_of(copies.at(name.parent_path())))
      names[copy.gfid].insert(hex(parent->text() + "/" + name.filename().string()));
  }
  constexpr std::string_view prefix = " trusted.gfid2path.";
  for (auto& [path, copy] : copies) {
    std::string& looks = copy.looks;
    for (std::size_t at = looks.find(prefix); at != looks.npos; at = looks.find(prefix, at)) {
      const std::size_t value = looks.find('=', at) + 1;
      const std::size_t end = std::min(looks.find(' ', value), looks.size());
      if (names[copy.gfid].contains(looks.substr(value, end - value)))
        at = end;
      else
        looks.erase(at, end - at);
    }
  }
}

std::set<std::string> handles_on(const std::string& brick) {
  std::set<std::string> gfids;
  for (const auto& first : fs::directory_iterator(brick + "/.glusterfs")) {
    if (first.path().filename().string().size() != 2 || has_no_directories(first.path())) continue;
    for (const auto& second : fs::directory_iterator(first.path()))
      for (const auto& handle : fs::directory_iterator(second.path())) {
        std::string gfid = handle.path().filename();
        std::erase(gfid, '-');
        gfids.insert(gfid);
      }
  }
  return gfids;
}

std::vector<std::string> index_of(const std::string& brick) {
  std::vector<std::string> entries;
  for (const std::string kind : {"xattrop", "dirty", "entry-changes"}) {
    const std::string directory = brick + "/.glusterfs/indices/" + kind;
    if (!fs::exists(directory)) continue;
    for (const auto& entry : fs::directory_iterator(directory)) {
      const std::string name = entry.path().filename();
      if (!name.starts_with(kind + "-")) entries.push_back(kind + "/" + name);
    }
  }
  return entries;
}

}  // namespace ashlar::sim
