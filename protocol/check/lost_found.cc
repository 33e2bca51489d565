// Creates /lost+found, chooses names in it, and copies data there.
#include "protocol/check/lost_found.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>

#include "protocol/encoding/zeros.h"

namespace ashlar::fsck {
namespace {

constexpr std::uint64_t block_bytes = 1 << 20;

/// Reads the block of the range that begins at `offset`. It is short only if the file ends there.
Result<std::string> read_block(const Call& call, const FileRange& range, std::uint64_t offset) {
  const std::uint64_t wanted = std::min(block_bytes, range.end - offset);
  std::string bytes;
  while (bytes.size() < wanted) {
    const Read read{.fd = Fd::anonymous(range.inode, O_RDONLY),
                    .offset = offset + bytes.size(),
                    .size = static_cast<std::uint32_t>(wanted - bytes.size())};
    TRY(const Read::Reply reply, send(range.xlator, call, read));
    if (reply.data.empty()) break;
    bytes += reply.data.to_string();
  }
  return bytes;
}

}  // namespace

Result<bool> has_data(const Call& call, const FileRange& range) {
  for (std::uint64_t offset = range.begin; offset < range.end; offset += block_bytes) {
    TRY(const std::string bytes, read_block(call, range, offset));
    if (!has_only_zeros(bytes)) return true;
  }
  return false;
}

Result<bool> is_copy_of(const Call& call, const FileRange& range, Xlator& xlator,
                        const Iatt& other) {
  if (!other.is_regular() || other.size != range.end) return false;
  const FileRange copy{xlator, xlator.inodes().intern(other), range.begin, range.end};
  for (std::uint64_t offset = range.begin; offset < range.end; offset += block_bytes) {
    TRY(const std::string original, read_block(call, range, offset));
    TRY(const std::string copied, read_block(call, copy, offset));
    if (original != copied) return false;
  }
  return true;
}

Result<Void> label(const Call& call, Xlator& xlator, const InodePtr& object,
                   const Finding& finding) {
  constexpr std::size_t path_bytes_max = 1024;  // ext4 has one block for all xattrs of a file
  const std::size_t skipped = finding.path.size() - std::min(finding.path.size(), path_bytes_max);
  Setxattr set{.loc = Loc::of(object)};
  set.dict.set_bytes(found_as_xattr,
                     fmt::format("{} {}{}: {}", name_of(finding.kind), skipped > 0 ? "..." : "",
                                 finding.path.substr(skipped), finding.condition));
  TRY_VOID(send(xlator, call, std::move(set)));
  return Void{};
}

Result<LostFound> LostFound::open(Xlator& volume, const Call& call) {
  // A brick at the root of an ext4 file system has the directory already, but without a gfid.
  Lookup look{.loc = Loc::of(volume.inodes().root(), lost_found_name)};
  look.xdata.set_gfid(keys::gfid_req, volume.lane().new_gfid());
  Result<Lookup::Reply> found = send(volume, call, look);
  if (!found && is_gone(found.error())) {
    const auto made = send(volume, call, Mkdir{.loc = look.loc, .mode = 0700, .xdata = look.xdata});
    if (!made && made.error() != Errno::exist) return std::unexpected(made.error());
    found = send(volume, call, look);
  }
  if (!found) return std::unexpected(found.error());
  if (!found->stat.is_dir() || found->stat.uid != 0 || (found->stat.mode & 077) != 0)
    return fail(Errno::notdir, {},
                "/lost+found must be a directory that belongs to root and has the mode 700; "
                "change or rename it");
  const InodePtr directory = volume.inodes().intern(found->stat);
  // Every subvolume must keep the directory before an object depends on it.
  TRY_VOID(send(volume, call, Fsyncdir{.fd = Fd::anonymous(directory, O_RDONLY)}));
  return LostFound(volume, call, directory);
}

Loc LostFound::numbered(const std::string& wanted, unsigned number) const {
  return Loc::of(directory_, number == 0 ? wanted : fmt::format("{}-{}", wanted, number));
}

Result<std::optional<Iatt>> LostFound::find(const Loc& name) const {
  TRY(const auto found, unless_gone(send(volume_, call_, Lookup{.loc = name})));
  return found ? std::optional(found->stat) : std::nullopt;
}

Result<Loc> LostFound::free_name(const std::string& wanted) const {
  for (unsigned number = 0;; ++number) {
    Loc name = numbered(wanted, number);
    TRY(const std::optional<Iatt> taken, find(name));
    if (!taken) return name;
  }
}

Result<std::string> LostFound::save(const FileRange& range, const std::string& wanted,
                                    const Finding& finding) const {
  for (unsigned number = 0;; ++number) {
    const Loc name = numbered(wanted, number);
    TRY(const std::optional<Iatt> taken, find(name));
    if (taken && taken->gfid == range.inode->gfid()) continue;
    if (taken) {
      TRY(const bool is_saved, is_copy_of(call_, range, volume_, *taken));
      if (!is_saved) continue;
    } else {
      TRY_VOID(write_copy(range, name, finding));
    }
    TRY_VOID(send(volume_, call_, Fsyncdir{.fd = Fd::anonymous(directory_, O_RDONLY)}));
    return path_of(name);
  }
}

/// The copy gets its name when it is complete. The next attempt replaces an incomplete one.
Result<Void> LostFound::write_copy(const FileRange& range, const Loc& name,
                                   const Finding& finding) const {
  const Loc partial = Loc::of(directory_, name.name + ".partial");
  TRY_VOID(unless_gone(send(volume_, call_, Unlink{.loc = partial})));
  Create create{.loc = partial, .flags = O_RDWR | O_CREAT | O_EXCL, .mode = S_IFREG | 0600};
  create.xdata.set_gfid(keys::gfid_req, volume_.lane().new_gfid());
  TRY(const Create::Reply copy, send(volume_, call_, std::move(create)));
  // An internal request would also use the space that the bricks reserve.
  Call writer = call_;
  writer.pid = pids::no_root_squash;
  const auto fill = [&]() -> Result<Void> {
    for (std::uint64_t offset = range.begin; offset < range.end; offset += block_bytes) {
      TRY(const std::string bytes, read_block(call_, range, offset));
      if (has_only_zeros(bytes)) continue;
      const Write write{.fd = copy.fd, .offset = offset, .data = Payload(IoBuf::copy_of(bytes))};
      TRY(const Write::Reply reply, send(volume_, writer, write));
      if (reply.written != bytes.size()) return fail(Errno::nospc);
    }
    TRY_VOID(send(volume_, call_, Ftruncate{.fd = copy.fd, .offset = range.end}));
    TRY_VOID(label(call_, volume_, copy.fd->inode(), finding));
    TRY_VOID(send(volume_, call_, Fsync{.fd = copy.fd}));
    return Void{};
  };
  if (const Result<Void> filled = fill(); !filled) {
    (void)send(volume_, call_, Unlink{.loc = partial});  // or else the next attempt removes it
    return fail(filled.error().code, {}, "cannot copy the data to " + path_of(name));
  }
  TRY_VOID(send(volume_, call_,
                Rename{.from = Loc::of(directory_, partial.name, copy.fd->inode()), .to = name}));
  return Void{};
}

Result<Void> LostFound::complete(const Loc& name) const {
  const Suspect suspect{.parent = name.pargfid(), .name = name.name, .path = path_of(name)};
  TRY_VOID(ask<Verdict>(volume_, call_, examine_name_ipc, Examination{suspect, Mode::repair}));
  return Void{};
}

}  // namespace ashlar::fsck
