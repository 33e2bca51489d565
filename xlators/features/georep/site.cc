// The fops that geo-replication sends to a volume.
#include "xlators/features/georep/site.h"

#include <fcntl.h>

#include <algorithm>

#include "protocol/keys.h"

namespace ashlar::georep {
namespace {

constexpr std::size_t transfer_bytes_max = std::size_t{1} << 20;

}  // namespace

/// The bit keeps the gfid apart from the fixed ones.
Iatt new_own_file() {
  return {.gfid = own_gfid(Lane::current().random() | std::uint64_t{1} << 63), .mode = S_IFREG};
}

bool is_own(const Gfid& gfid) {
  return std::equal(gfid.bytes.begin(), gfid.bytes.begin() + 8, home_gfid.bytes.begin());
}

Loc Site::loc(const Name& name, const Iatt& object) const {
  return Loc::of(owner_.inodes().intern(name.parent, S_IFDIR), name.name,
                 object.is_valid() ? owner_.inodes().intern(object) : InodePtr());
}

Result<Site::Found> Site::look_up(Lookup lookup) {
  TRY(const auto reply, client().find(std::move(lookup)));
  return reply ? Found(reply->stat) : std::nullopt;
}

Result<Site::Found> Site::find(const Gfid& gfid) {
  return look_up({.loc = Loc::of(owner_.inodes().intern(gfid))});
}

Result<Site::Found> Site::find(const Name& name) { return look_up({.loc = loc(name)}); }

Result<Site::Found> Site::find_for_certain(const Name& name) {
  Lookup lookup{.loc = loc(name)};
  lookup.xdata.set_int(lookup_keys::for_certain, 1);
  return look_up(std::move(lookup));
}

Result<Site::Listing> Site::list(const Gfid& directory) {
  Listing listing;
  TRY(const Found found, find(directory));
  if (!found) return listing;
  const auto add = [&](const DirEntry& entry) { listing[entry.name] = entry.stat.gfid; };
  TRY_VOID(client().read_directory(loc(*found).inode, Readdirp{.size = listing_bytes}, add));
  return listing;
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
  for (std::size_t at = 0; at < bytes.size(); at += transfer_bytes_max) {
    const Payload data(IoBuf::copy_of(bytes.substr(at, transfer_bytes_max)));
    TRY_VOID(client().write(file, offset + at, data));
  }
  return Void{};
}

Result<Iatt> Site::create(const Name& name, const Iatt& like, const std::string& target,
                          const Name* future_name) {
  Dict xdata;
  xdata.set_gfid(ashlar::keys::gfid_req, like.gfid);
  if (future_name != nullptr) {
    xdata.set_gfid(keys::future_parent, future_name->parent);
    xdata.set_bytes(keys::future_name, future_name->name);
  }
  const Loc place = loc(name);
  const Result<EntryReply> made =
      like.is_dir() ? send(Mkdir{.loc = place, .mode = 0700, .xdata = xdata})
      : like.is_link()
          ? send(Symlink{.loc = place, .linkname = target, .xdata = xdata})
          : send(Mknod{
                .loc = place, .dev = like.device(), .mode = like.type() | 0600, .xdata = xdata});
  if (made) return made->stat;
  if (made.error() != Errno::perm || like.is_dir() || like.type() == S_IFREG)
    return std::unexpected(made.error());
  return fail(Errno::perm, "georep",
              "the secondary refuses this symbolic link or special file, as a volume with user.* "
              "xattrs does; remove it from the primary");
}

Result<Void> Site::link(const Iatt& object, const Name& name) {
  return client().perform(Link{.from = loc(object), .to = loc(name)});
}

Result<Void> Site::rename(const Iatt& object, const Name& from, const Name& to,
                          const Iatt& replaced) {
  return client().perform(Rename{.from = loc(from, object), .to = loc(to, replaced)});
}

Result<Void> Site::remove(const Iatt& object, const Name& name) {
  if (object.is_dir()) return client().perform(Rmdir{.loc = loc(name, object)});
  return client().perform(Unlink{.loc = loc(name, object)});
}

Result<Void> Site::sync(const Iatt& object) {
  if (object.is_dir()) return client().perform(Fsyncdir{.fd = fd(object, O_RDONLY)});
  return client().perform(Fsync{.fd = fd(object, O_RDWR)});
}

}  // namespace ashlar::georep
