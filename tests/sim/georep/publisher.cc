// Writes versions of files, and recognizes those that are not whole.
#include "tests/sim/georep/publisher.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string_view>

#include "tests/sim/georep/as_user.h"

namespace ashlar::sim {
namespace {

constexpr int replaced_files = 3;
constexpr std::uint32_t piece_bytes = 50'000, versions_max = 255;

/// Each byte of a version is its number, which also decides its size. Most span several shards.
std::uint32_t size_of_version(std::uint8_t version) { return piece_bytes * (1 + version % 6); }

/// The inode is null if the name does not exist.
Result<Loc> resolve_name(Graph& client, const InodePtr& parent, const std::string& name) {
  Loc loc = Loc::of(parent, name);
  const Result<Lookup::Reply> found = send_as_user(client, Lookup{.loc = loc});
  if (!found && found.error() != Errno::noent) return std::unexpected(found.error());
  if (found) loc.inode = client.inodes().intern(found->stat);
  return loc;
}

Result<Void> rename_in_root(Graph& client, const std::string& from, const std::string& to) {
  TRY(const Loc source, resolve_name(client, client.inodes().root(), from));
  TRY(const Loc destination, resolve_name(client, client.inodes().root(), to));
  TRY_VOID(send_as_user(client, Rename{.from = source, .to = destination}));
  return Void{};
}

Result<Void> check_whole(Graph& client, const InodePtr& parent, const std::string& name,
                         bool must_exist) {
  TRY(const Loc loc, resolve_name(client, parent, name));
  if (!loc.inode)
    return must_exist ? Result<Void>(fail(Errno::noent, {}, name + " is missing")) : Void{};
  TRY(const Open::Reply opened, send_as_user(client, Open{.loc = Loc::of(loc.inode)}));
  TRY(const Read::Reply read, send_as_user(client, Read{.fd = opened.fd, .size = 8 * piece_bytes}));
  const std::string data = read.data.to_string();
  const char version = data.empty() ? '\0' : data.front();
  if (version != '\0' &&
      data == std::string(size_of_version(static_cast<std::uint8_t>(version)), version))
    return Void{};
  return fail(Errno::io, {},
              fmt::format("{} is not whole: {} of its {} bytes are like the first", name,
                          std::ranges::count(data, version), data.size()));
}

}  // namespace

/// The file gets its size first, so that its size does not show what is missing.
Result<Void> Publisher::write(Graph& client, const Loc& loc, bool is_slow) {
  const auto version = static_cast<std::uint8_t>(1 + versions_++ % versions_max);
  FdPtr fd;
  if (loc.inode) {
    TRY(Open::Reply opened, send_as_user(client, Open{.loc = Loc::of(loc.inode), .flags = O_RDWR}));
    fd = opened.fd;
  } else {
    TRY(Create::Reply made,
        send_as_user(client, Create{.loc = loc, .flags = O_CREAT | O_RDWR | O_EXCL, .mode = 0644}));
    fd = made.fd;
  }
  const std::uint32_t size = size_of_version(version);
  TRY_VOID(send_as_user(client, Ftruncate{.fd = fd, .offset = size}));
  const std::string piece(piece_bytes, static_cast<char>(version));
  for (std::uint32_t offset = 0; offset < size; offset += piece_bytes) {
    if (is_slow && random_.one_in(3))
      this_fiber::sleep_for(std::chrono::milliseconds(random_.below(1000)));
    TRY_VOID(send_as_user(
        client, Write{.fd = fd, .offset = offset, .data = Payload(IoBuf::copy_of(piece))}));
  }
  TRY_VOID(send_as_user(client, Flush{.fd = fd}));
  return Void{};
}

Result<Void> Publisher::publish_files(Graph& client, bool is_slow) {
  for (int i = 0; i <= replaced_files; ++i) {
    const std::string temporary = fmt::format("temporary{}", i);
    TRY_VOID(write(client, Loc::of(client.inodes().root(), temporary), is_slow));
    TRY_VOID(rename_in_root(
        client, temporary,
        i < replaced_files ? fmt::format("replaced{}", i) : fmt::format("added{}", added_++)));
  }
  return Void{};
}

Result<Void> Publisher::publish_directory(Graph& client) {
  const InodePtr root = client.inodes().root();
  TRY(const Mkdir::Reply made,
      send_as_user(client, Mkdir{.loc = Loc::of(root, "site.new"), .mode = 0755}));
  TRY_VOID(write(client, Loc::of(client.inodes().intern(made.stat), "page"), false));
  TRY(const Loc old, resolve_name(client, root, "site"));
  if (old.inode) {
    TRY(const Loc page, resolve_name(client, old.inode, "page"));
    TRY_VOID(send_as_user(client, Unlink{.loc = page}));
    TRY_VOID(send_as_user(client, Rmdir{.loc = old}));
  }
  return rename_in_root(client, "site.new", "site");
}

Result<Void> Publisher::edit(Graph& client) {
  TRY(const Loc loc, resolve_name(client, client.inodes().root(), "edited"));
  return write(client, loc, false);
}

Result<Void> Publisher::check(Graph& client, bool is_directory_parked) const {
  const InodePtr root = client.inodes().root();
  TRY_VOID(send_as_user(client, Lookup{.loc = Loc::of(root)}));
  for (int i = 0; i < replaced_files; ++i)
    TRY_VOID(check_whole(client, root, fmt::format("replaced{}", i), true));
  for (std::uint64_t i = 0; i < added_; ++i)
    TRY_VOID(check_whole(client, root, fmt::format("added{}", i), false));
  TRY(const Loc site, resolve_name(client, root, "site"));
  if (site.inode) return check_whole(client, site.inode, "page", true);
  if (is_directory_parked) return Void{};
  return fail(Errno::noent, {}, "the directory is missing");
}

Result<Void> Publisher::check_edited(Graph& client) {
  return check_whole(client, client.inodes().root(), "edited", true);
}

}  // namespace ashlar::sim
