// The fops that geo-replication sends to a volume.
#include "xlators/features/georep/site.h"

#include <fcntl.h>

#include <algorithm>

#include "protocol/lookup_keys.h"

namespace ashlar::georep {
namespace {

constexpr std::size_t transfer_bytes_max = std::size_t{1} << 20;

bool means_gone(const Error& error) { return error == Errno::noent || error == Errno::stale; }

}  // namespace

bool is_own(const Gfid& gfid) {
  return std::equal(gfid.bytes.begin(), gfid.bytes.begin() + 8, home_gfid.bytes.begin());
}

Loc Site::loc(const Name& name, const Iatt& object) const {
  return Loc::of(owner_.inodes().intern(name.parent, S_IFDIR), name.name,
                 object.is_valid() ? owner_.inodes().intern(object) : InodePtr());
}

Result<Site::Found> Site::look_up(const Loc& loc) {
  Lookup lookup{.loc = loc};
  lookup.xdata.set_int(lookup_keys::for_certain, 1);
  Result<Lookup::Reply> reply = send(std::move(lookup));
  if (reply) return reply->stat;
  if (means_gone(reply.error())) return std::nullopt;
  return std::unexpected(std::move(reply).error());
}

Result<Site::Found> Site::find(const Gfid& gfid) {
  return look_up(Loc::of(owner_.inodes().intern(gfid)));
}

Result<Site::Found> Site::find(const Name& name) { return look_up(loc(name)); }

Result<Site::Listing> Site::list(const Gfid& directory) {
  Listing listing;
  TRY(const Found found, find(directory));
  if (!found) return listing;
  TRY(const Opendir::Reply opened, send(Opendir{.loc = loc(*found)}));
  for (std::uint64_t offset = 0;;) {
    TRY(const Readdirp::Reply batch,
        send(Readdirp{.fd = opened.fd, .offset = offset, .size = 128 << 10}));
    for (const DirEntry& entry : batch.entries) {
      if (entry.name != "." && entry.name != "..") listing[entry.name] = entry.stat.gfid;
      offset = entry.d_off;
    }
    if (batch.at_end || batch.entries.empty()) return listing;
  }
}

Result<std::string> Site::read(const FdPtr& file, std::uint64_t offset, std::size_t size) {
  std::string bytes;
  while (bytes.size() < size) {
    const auto wanted =
        static_cast<std::uint32_t>(std::min(size - bytes.size(), transfer_bytes_max));
    TRY(const Read::Reply reply,
        send(Read{.fd = file, .offset = offset + bytes.size(), .size = wanted}));
    for (const IoBuf& buffer : reply.data.buffers()) bytes += buffer.text();
    if (reply.data.empty() || reply.at_end) break;
  }
  return bytes;
}

Result<Void> Site::write(const FdPtr& file, std::uint64_t offset, std::string_view bytes) {
  while (!bytes.empty()) {
    const Payload data(IoBuf::copy_of(bytes.substr(0, transfer_bytes_max)));
    TRY(const Write::Reply reply, send(Write{.fd = file, .offset = offset, .data = data}));
    if (reply.written == 0 || reply.written > data.size()) return fail(Errno::io, "georep");
    offset += reply.written;
    bytes.remove_prefix(reply.written);
  }
  return Void{};
}

Result<Void> Site::create(const Name& name, const Iatt& like, const std::string& target) {
  Dict xdata;
  xdata.set_gfid(ashlar::keys::gfid_req, like.gfid);
  if (like.is_dir())
    TRY_VOID(send(Mkdir{.loc = loc(name), .mode = 0700, .xdata = xdata}));
  else if (like.is_link())
    TRY_VOID(send(Symlink{.loc = loc(name), .linkname = target, .xdata = xdata}));
  else
    TRY_VOID(send(
        Mknod{.loc = loc(name), .dev = like.device(), .mode = like.type() | 0600, .xdata = xdata}));
  return Void{};
}

Result<Void> Site::link(const Iatt& object, const Name& name) {
  TRY_VOID(send(Link{.from = loc(object), .to = loc(name)}));
  return Void{};
}

Result<Void> Site::rename(const Iatt& object, const Name& from, const Name& to) {
  TRY_VOID(send(Rename{.from = loc(from, object), .to = loc(to)}));
  return Void{};
}

Result<Void> Site::remove(const Iatt& object, const Name& name) {
  if (object.is_dir())
    TRY_VOID(send(Rmdir{.loc = loc(name, object)}));
  else
    TRY_VOID(send(Unlink{.loc = loc(name, object)}));
  return Void{};
}

Result<Void> Site::sync(const Iatt& object) {
  if (object.is_dir())
    TRY_VOID(send(Fsyncdir{.fd = fd(object, O_RDONLY)}));
  else
    TRY_VOID(send(Fsync{.fd = fd(object, O_RDWR)}));
  return Void{};
}

}  // namespace ashlar::georep
