// Opens an object of the primary, and reads its xattrs.
#include "xlators/features/georep/source.h"

#include <fcntl.h>

#include <algorithm>
#include <array>
#include <climits>
#include <utility>

#include "protocol/names/internal_xattrs.h"
#include "xlators/features/georep/shards.h"

namespace ashlar::georep {
namespace {

constexpr std::array<std::string_view, 6> essential_xattrs = {
    "system.posix_acl_access",  "system.posix_acl_default", "trusted.glusterfs.selinux",
    shard::block_size_key.text, shard::sizes_key.text,      shard_keys::reach_key.text};

Result<Source> read_source(Site& primary, const Iatt& stat) {
  Source source{.stat = stat};
  const Loc loc = primary.loc(stat);
  if (stat.is_regular()) {
    TRY(Open::Reply opened, primary.send(Open{.loc = loc, .flags = O_RDONLY}));
    source.file = std::move(opened.fd);
    // One replica can journal a write that the replica which serves the reads does not have yet.
    Fstat settled{.fd = source.file};
    settled.xdata.set_int(cluster::await_changes_key, 1);
    TRY(const Fstat::Reply now, primary.send(std::move(settled)));
    source.stat = now.stat;
    // A stale replica answers a lookup with its own size, but refuses a read.
    TRY_VOID(primary.read(source.file, 0, 1));
  } else if (stat.is_link()) {
    TRY(Readlink::Reply link, primary.send(Readlink{.loc = loc, .size = PATH_MAX}));
    source.link_target = std::move(link.path);
  }
  TRY(source.xattrs, Xattrs::read(primary, stat));
  return source;
}

}  // namespace

bool is_copied_xattr(std::string_view name) {
  if (name.starts_with("user.") || name.starts_with("system.posix_acl_") ||
      name.starts_with("trusted.glusterfs.shard."))
    return true;
  if (name.starts_with("security.")) return name != "security.selinux";  // the brick's own label
  // A replicated secondary would refuse any name that begins with trusted.afr.
  return name.starts_with("trusted.") && !is_internal_xattr(name) &&
         !name.starts_with("trusted.afr");
}

bool is_essential_xattr(std::string_view name) {
  return std::ranges::find(essential_xattrs, name) != essential_xattrs.end();
}

Result<Xattrs> Xattrs::read(Site& site, const Iatt& object) {
  const auto get = [&](std::string_view name) -> Result<Dict> {
    Result<Getxattr::Reply> reply =
        site.send(Getxattr{.loc = site.loc(object), .name_ = std::string(name)});
    if (reply) return std::move(reply->dict);
    if (reply.error() == Errno::nodata) return Dict();
    return std::unexpected(std::move(reply).error());
  };
  Result<Dict> all = get("");
  if (all) return Xattrs{.values = *std::move(all)};
  if (all.error() != Errno::toobig) return std::unexpected(std::move(all).error());
  Xattrs some{.values = {}, .is_complete = false};
  for (const std::string_view name : essential_xattrs) {
    if (object.is_link() && name.starts_with("system.")) continue;  // it cannot have an ACL
    TRY(Dict one, get(name));
    some.values.merge(std::move(one));
  }
  return some;
}

Result<std::optional<Source>> Source::open(Site& primary, const Iatt& stat) {
  Result<Source> source = read_source(primary, stat);
  if (source) return *std::move(source);
  if (!is_gone(source.error())) return std::unexpected(std::move(source).error());
  // A file that migrates to another subvolume can cause the same errors.
  TRY(const Site::Found found, primary.find(stat.gfid));
  if (found) return std::unexpected(std::move(source).error());
  return std::nullopt;
}

}  // namespace ashlar::georep
