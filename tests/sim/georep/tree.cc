// The workload of the geo-replication simulator: few names, so that renames and links meet.
#include "tests/sim/georep/tree.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <functional>
#include <utility>
#include <vector>

#include "tests/sim/georep/as_user.h"

namespace ashlar::sim {
namespace {

constexpr std::uint32_t file_bytes_max = 300'000;

/// A name at a random depth, with its inode if it exists.
Result<Loc> draw_name(Graph& client, RandomStream& random) {
  for (InodePtr parent = client.inodes().root();;) {
    Loc loc = Loc::of(parent, std::string(1, static_cast<char>('a' + random.below(4))));
    const Result<Lookup::Reply> found = send_as_user(client, Lookup{.loc = loc});
    if (!found && found.error() != Errno::noent) return std::unexpected(found.error());
    if (found) loc.inode = client.inodes().intern(found->stat);
    if (!found || !found->stat.is_dir() || random.one_in(3)) return loc;
    parent = loc.inode;
  }
}

Result<Void> change_data(Graph& client, RandomStream& random, const Loc& file) {
  TRY(const Open::Reply opened, send_as_user(client, Open{.loc = file, .flags = O_RDWR}));
  const std::uint64_t offset = random.below(random.one_in(4) ? file_bytes_max - 5000 : 5000);
  const std::string bytes(1 + random.below(5000), static_cast<char>(random.below(4)));
  if (random.one_in(4))
    TRY_VOID(send_as_user(client, Ftruncate{.fd = opened.fd, .offset = offset}));
  else
    TRY_VOID(send_as_user(
        client, Write{.fd = opened.fd, .offset = offset, .data = Payload(IoBuf::copy_of(bytes))}));
  TRY_VOID(send_as_user(client, Flush{.fd = opened.fd}));
  return Void{};
}

Result<Void> change_attributes(Graph& client, RandomStream& random, const Loc& object) {
  Setxattr set{.loc = object};
  set.dict.set_bytes(DictKey("user.sim"), std::to_string(random.below(100)));
  const Iatt wanted{.uid = static_cast<std::uint32_t>(random.below(3)),
                    .mode = static_cast<std::uint32_t>(0700 + random.below(0100))};
  if (random.one_in(2))
    TRY_VOID(send_as_user(client, Setattr{.loc = object,
                                          .stbuf = wanted,
                                          .valid = setattr_valid::mode | setattr_valid::uid}));
  else if (random.one_in(3))
    TRY_VOID(send_as_user(client, Removexattr{.loc = object, .name_ = "user.sim"}));
  else
    TRY_VOID(send_as_user(client, std::move(set)));
  return Void{};
}

Result<Void> try_change(Graph& client, RandomStream& random) {
  TRY(const Loc loc, draw_name(client, random));
  const std::uint64_t kind = random.below(10);
  if (!loc.inode) {
    if (kind < 4)
      TRY_VOID(send_as_user(client, Mkdir{.loc = loc, .mode = 0755}));
    else if (kind < 5)
      TRY_VOID(
          send_as_user(client, Symlink{.loc = loc, .linkname = std::to_string(random.next())}));
    else
      TRY_VOID(send_as_user(client,
                            Create{.loc = loc, .flags = O_CREAT | O_RDWR | O_EXCL, .mode = 0644}));
    return Void{};
  }
  if (kind < 4) {
    TRY(const Loc to, draw_name(client, random));
    if (kind == 0 && !loc.inode->is_dir() && !to.inode)
      TRY_VOID(send_as_user(client, Link{.from = Loc::of(loc.inode), .to = to}));
    else if (to.inode != loc.inode)
      TRY_VOID(send_as_user(client, Rename{.from = loc, .to = to}));
  } else if (kind == 4 && loc.inode->is_dir()) {
    TRY_VOID(send_as_user(client, Rmdir{.loc = loc}));
  } else if (kind == 4) {
    TRY_VOID(send_as_user(client, Unlink{.loc = loc}));
  } else if (kind > 5 && loc.inode->type() == S_IFREG) {
    return change_data(client, random, Loc::of(loc.inode));
  } else {
    return change_attributes(client, random, Loc::of(loc.inode));
  }
  return Void{};
}

Result<std::string> describe_object(Graph& client, const Iatt& stat) {
  const Loc loc = Loc::of(client.inodes().intern(stat));
  std::string text = fmt::format("{} mode {:o} uid {}", stat.gfid.text(), stat.mode, stat.uid);
  const Result<Getxattr::Reply> xattr =
      send_as_user(client, Getxattr{.loc = loc, .name_ = "user.sim"});
  if (xattr) text += fmt::format(" xattr {}", xattr->dict.get_text("user.sim").value_or(""));
  if (stat.is_link()) {
    TRY(const Readlink::Reply link, send_as_user(client, Readlink{.loc = loc, .size = 100}));
    text += " to " + link.path;
  } else if (stat.is_regular()) {
    TRY(const Open::Reply opened, send_as_user(client, Open{.loc = loc}));
    TRY(const Read::Reply read,
        send_as_user(client, Read{.fd = opened.fd, .size = file_bytes_max}));
    text += fmt::format(" size {} data {:x}", stat.size,
                        std::hash<std::string>()(read.data.to_string()));
  }
  return text;
}

}  // namespace

void change_tree(Graph& client, RandomStream& random) {
  [[maybe_unused]] const Result<Void> changed = try_change(client, random);
}

Result<std::map<std::string, std::string>> describe_tree(Graph& client) {
  std::map<std::string, std::string> tree;
  TRY_VOID(send_as_user(client, Lookup{.loc = Loc::of(client.inodes().root())}));
  std::vector<std::pair<std::string, InodePtr>> directories = {{"", client.inodes().root()}};
  while (!directories.empty()) {
    const auto [path, directory] = directories.back();
    directories.pop_back();
    for (const char* name : {"a", "b", "c", "d"}) {
      const Result<Lookup::Reply> found =
          send_as_user(client, Lookup{.loc = Loc::of(directory, name)});
      if (!found && found.error() == Errno::noent) continue;
      Result<std::string> text =
          found ? describe_object(client, found->stat) : std::unexpected(found.error());
      if (!text)
        return fail(text.error().code, {}, path + '/' + name + ": " + describe(text.error()));
      tree[path + '/' + name] = *std::move(text);
      if (found->stat.is_dir())
        directories.emplace_back(path + '/' + name, client.inodes().intern(found->stat));
    }
  }
  return tree;
}

}  // namespace ashlar::sim
