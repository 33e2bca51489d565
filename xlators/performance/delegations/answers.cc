// Lookups, attributes, xattrs, opens, reads and listings from the cache.
#include "answers.h"

#include <dirent.h>
#include <fcntl.h>
#include <strings.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "protocol/caller_flags.h"
#include "protocol/names/reserved_names.h"
#include "protocol/permissions.h"
#include "requested_xattrs.h"

namespace ashlar::delegation {
namespace {

constexpr std::size_t name_bytes_max = 255;
/// Samba asks a directory for the entry whose name differs from this one only in case.
constexpr std::string_view real_filename_prefix = "glusterfs.get_real_filename:";

/// As permits(), with other attributes than the object's cached ones.
bool permits_with(const Iatt& stat, const Call& call, const Object& object, std::uint32_t rights) {
  if (call.uid == 0 || rights == 0 || caller_flags::has(call, caller_flags::acls_checked))
    return true;
  if (!stat.is_valid() || object.xattr_state != Object::Xattrs::cached) return false;
  acl::Permissions permissions(stat);
  if (const auto bytes = object.xattrs.get_bytes(keys::acl_access)) {
    Result<Acl> parsed = Acl::parse(*bytes);
    if (!parsed) return false;
    permissions.access = *std::move(parsed);
  }
  if (caller_flags::has(call, caller_flags::modes_checked) && !permissions.has_extended_acl())
    return true;
  return permissions.permits(call, rights);
}

/// The attributes that decide on an open. They are not valid if they are unknown.
Iatt attributes_for_open(const Object& file, const Gfid& gfid) {
  if (!file.linked) return file.stat;
  Iatt stat{.gfid = gfid, .mode = file.linked->mode};
  stat.uid = file.linked->uid;
  stat.gid = file.linked->gid;
  stat.size = file.linked->size;
  return stat;
}

}  // namespace

bool permits(const Call& call, const Object& object, std::uint32_t rights) {
  return permits_with(object.stat, call, object, rights);
}

bool is_ordinary_name(const Loc& loc) {
  if (!loc.parent || !loc.is_named() || loc.name.size() > name_bytes_max || is_dot(loc.name) ||
      loc.name.contains('/'))
    return false;
  return !loc.parent->is_root() || find_reserved_name(loc.name) == nullptr;
}

Object* Answers::current(const Gfid& gfid) {
  if (!cache_.stable_object(gfid) || !directories_.leases().use()) return nullptr;
  return cache_.stable_object(gfid);
}

Object* Answers::permitted(const Call& call, const Gfid& gfid, std::uint32_t rights) {
  fetcher_.fetch_attributes(gfid);
  Object* object = current(gfid);
  return object && permits(call, *object, rights) ? object : nullptr;
}

// --- Names and attributes -----------------------------------------------------------------------

Answers::Answer<Lookup> Answers::answer(const Call& call, const Lookup& op) {
  Gfid gfid = op.loc.gfid();
  if (op.loc.is_named()) {
    const Gfid parent = op.loc.pargfid();
    if (!is_ordinary_name(op.loc)) return {};
    directories_.wait_for_short_listing(parent);
    if (!cache_.complete_directory(parent)) {
      directories_.count_miss(parent);
      return {};
    }
    if (call.uid != 0) fetcher_.fetch_attributes(parent);
    Directory* directory =
        directories_.leases().use() ? cache_.complete_directory(parent) : nullptr;
    if (!directory || !permits(call, *cache_.object(parent), acl::execute)) return {};
    if (cache_.activity.is_changing(name_key(parent, op.loc.name))) return {};
    cache_.touch(*directory);
    gfid = cache_.find_name(op.loc);
    if (gfid.is_null()) return fail(Errno::noent, self_.name());
    if (op.loc.inode && op.loc.gfid() != gfid) return {};
  }
  const Object* object = op.loc.is_named() ? cache_.stable_object(gfid) : current(gfid);
  // features/utime has to learn of an object without stored times.
  if (!object || !object->has_stored_times || !knows_requested_xattrs(op.xdata, *object)) return {};
  if (op.loc.is_named() && object->stat.is_regular()) prefetcher_.file_found(gfid, op.loc.name);
  Lookup::Reply reply{.stat = object->stat};
  add_requested_xattrs(op.xdata, *object, reply.xdata);
  if (op.xdata.contains(keys::mdata)) reply.xdata.set_int(keys::mdata, 1);
  if (object->content) reply.xdata.set_uint(content_keys::serial, object->content->serial);
  return reply;
}

Answers::Answer<Stat> Answers::stat(const Gfid& gfid) {
  const Object* object = current(gfid);
  if (!object) return {};
  return Stat::Reply{.stat = object->stat};
}

/// Only the bricks know whether they are read-only, and whether root may execute a file.
Answers::Answer<Access> Answers::answer(const Call& call, const Access& op) {
  const std::uint32_t known = call.uid == 0 ? R_OK : R_OK | X_OK;
  if ((op.mask & ~known) != 0 || !permitted(call, op.loc.gfid(), op.mask)) return {};
  return Access::Reply{};
}

Answers::Answer<Readlink> Answers::answer(const Call&, const Readlink& op) {
  Object* link = current(op.loc.gfid());
  if (!link || !link->stat.is_link()) return {};
  prefetcher_.link_read(link->parent);
  if (!link->content || link->content->bytes.size() > op.size) return {};
  cache_.record_read(*link->content);
  return Readlink::Reply{.path = link->content->bytes, .stat = link->stat};
}

// --- Xattrs -------------------------------------------------------------------------------------

Answers::Answer<Getxattr> Answers::xattr(const Call& call, const Gfid& gfid,
                                         const std::string& name) {
  if (name.starts_with(real_filename_prefix)) return real_filename(call, gfid, name);
  if (name.empty()) return all_xattrs(call, gfid);
  if (!is_cached_xattr(name) || name.size() > name_bytes_max) return {};
  const Object* object = permitted(call, gfid, name.starts_with("user.") ? acl::read : 0);
  if (!object || object->xattr_state != Object::Xattrs::cached) return {};
  if (object->stat.is_link() && name.starts_with("system.")) return {};
  const DictValue* value = object->xattrs.find(name);
  if (!value) return fail(Errno::nodata, self_.name());
  DictReply reply;
  reply.dict.set(DictKey(name), *value);
  return reply;
}

/// Unlike a brick's reply, this may lack the xattrs that are hidden from applications.
Answers::Answer<Getxattr> Answers::all_xattrs(const Call& call, const Gfid& gfid) {
  using xattr_listing::Uncached;
  const Object* object = current(gfid);
  if (!object) return {};
  const XattrListing* listing = object->xattr_listing.get();
  if (listing && listing->uid == call.uid &&
      listing->privileges == (call.time_flags & caller_flags::privileges))
    return DictReply{.dict = listing->xattrs};
  const bool sees_trusted = call.uid == 0 || caller_flags::has(call, caller_flags::sees_trusted);
  if (object->xattr_state != Object::Xattrs::cached ||
      object->uncached_xattrs < (sees_trusted ? Uncached::none : Uncached::only_trusted))
    return {};
  const bool has_user_xattrs = std::ranges::any_of(
      object->xattrs, [](const Dict::Entry& one) { return one.first.text().starts_with("user."); });
  if (has_user_xattrs && !permits(call, *object, acl::read)) return {};
  return DictReply{.dict = object->xattrs};
}

Answers::Answer<Getxattr> Answers::real_filename(const Call& call, const Gfid& gfid,
                                                 const std::string& name) {
  if (!cache_.complete_directory(gfid) || !permitted(call, gfid, acl::read)) return {};
  const Directory* directory = cache_.complete_directory(gfid);
  const char* wanted = name.c_str() + real_filename_prefix.size();
  if (!directory || is_dot(wanted)) return {};
  for (const auto& [entry, object] : directory->names) {
    if (::strcasecmp(entry.c_str(), wanted) != 0) continue;
    DictReply reply;
    reply.dict.set_text(DictKey(name), entry);
    return reply;
  }
  return fail(Errno::nodata, self_.name());
}

// --- Files --------------------------------------------------------------------------------------

Answers::Answer<Open> Answers::answer(const Call& call, const Open& op) {
  constexpr std::int32_t to_execute = 0x20;  // the kernel's FMODE_EXEC
  if ((op.flags & (O_ACCMODE | O_TRUNC | O_DIRECT)) != O_RDONLY) return {};
  const Gfid gfid = op.loc.gfid();
  const auto known_file = [&]() -> const Object* {
    const Object* const found = cache_.object(gfid);
    if (!found || !found->linked) return cache_.stable_object(gfid);
    return cache_.activity.is_changing(object_key(gfid)) ? nullptr : found;
  };
  fetcher_.fetch_attributes(gfid);
  const Object* file = known_file() && directories_.leases().use() ? known_file() : nullptr;
  if (!file || file->parent.is_null()) return {};
  const Iatt stat = attributes_for_open(*file, gfid);
  if (!stat.is_regular() || stat.size > file_bytes_max ||
      !permits_with(stat, call, *file, op.flags & to_execute ? acl::execute : acl::read))
    return {};
  // No lookup has been cacheable, so the file may have no good copy.
  if (file->xattr_state == Object::Xattrs::unknown) return {};
  if ((op.flags & O_NOATIME) != 0 && call.uid != 0 && call.uid != stat.uid) return {};
  return Open::Reply{.fd = opens_.open_file(op.loc.inode, op.flags, call.pid, file->parent)};
}

Answers::Answer<Read> Answers::answer(const Call&, const Read& op) {
  const std::int32_t flags = op.fd->flags() | static_cast<std::int32_t>(op.flag);
  if ((flags & O_DIRECT) != 0 || (op.fd->flags() & O_ACCMODE) == O_WRONLY) return {};
  const Gfid& gfid = op.fd->gfid();
  Object* file = cache_.stable_object(gfid);
  if (!file || !file->stat.is_regular() || file->stat.size > file_bytes_max) return {};
  if (!file->content && file->stat.size > 0) {
    // Samba tests for locks before it reads, which opens each file on the bricks.
    const bool is_unopened = opens_.is_unopened(op.fd);
    if (is_unopened || (op.offset == 0 && opens_.find(op.fd)))
      prefetcher_.file_read(file->parent, gfid, false);
    if (!is_unopened) return {};
    fetcher_.fetch_content(gfid, {}, false);
  }
  file = current(gfid);
  if (!file || (!file->content && file->stat.size > 0)) return {};
  Read::Reply reply{.stat = file->stat, .at_end = true};
  if (!file->content) return reply;
  if (cache_.record_read(*file->content)) prefetcher_.file_read(file->parent, gfid, true);
  std::string_view rest = file->content->bytes;
  rest.remove_prefix(std::min<std::uint64_t>(op.offset, rest.size()));
  reply.at_end = rest.size() <= op.size;
  if (!rest.empty()) reply.data.append(IoBuf::copy_of(rest.substr(0, op.size)));
  return reply;
}

// --- Directories --------------------------------------------------------------------------------

Answers::Answer<Opendir> Answers::answer(const Call& call, const Opendir& op) {
  const Object* directory = permitted(call, op.loc.gfid(), acl::read);
  if (!directory || !directory->stat.is_dir()) return {};
  return Opendir::Reply{.fd = opens_.open_directory(op.loc.inode, call.pid, {})};
}

/// Returns null if the listing is better read from the bricks: an entry without attributes costs
/// the caller a lookup.
/// request  the xdata of the READDIRP
std::shared_ptr<const Listing> Answers::begin_listing(const Gfid& gfid, const Dict& request) {
  constexpr std::size_t bare_max = 2;
  directories_.acquire_for_listing(gfid);
  for (bool is_fresh = false;; is_fresh = true) {
    Directory* directory = cache_.complete_directory(gfid);
    if (directory)
      directory = directories_.leases().use() ? cache_.complete_directory(gfid) : nullptr;
    if (!directory || cache_.activity.is_changing(object_key(gfid))) return {};
    if (!is_fresh) prefetcher_.listed(*directory);
    std::size_t uncacheable = 0, unknown = 0;
    for (const auto& [name, entry] : directory->names) {
      const Object& object = *cache_.object(entry);
      if (!object.stat.is_valid())
        ++(object.linked ? uncacheable : unknown);
      else if (!knows_requested_xattrs(request, object))
        ++(object.xattr_state == Object::Xattrs::unknown ? unknown : uncacheable);
    }
    if (uncacheable > bare_max) return {};
    if (is_fresh || (directory->listing && unknown <= bare_max)) return directory->listing;
    directories_.list_again(gfid);
  }
}

/// An fd reads to the end of the listing with which it began, even if the delegation ends. It then
/// returns names only. An entry has attributes only together with the requested xattrs.
Answers::Answer<Readdirp> Answers::answer(const Call&, const Readdirp& op) {
  constexpr std::size_t entry_bytes = 209;  // as the bricks count
  DeferredFd* open = opens_.find(op.fd);
  const Gfid& gfid = op.fd->gfid();
  if (!open || !op.fd->inode()->is_dir()) return {};
  // An NFS server opens the directory anew for each batch.
  if (op.offset == 0 || (!open->listing && !open->real && cache_.complete_directory(gfid)))
    open->listing = begin_listing(gfid, op.xdata);
  const bool is_current = open->listing && cache_.directory(gfid) && directories_.leases().use();
  if (!open->listing) return {};
  const std::vector<Listing::Entry>& entries = open->listing->entries;
  std::size_t at = op.offset == 0 ? 0 : open->next_entry;
  if (op.offset != 0 && (at == 0 || at > entries.size() || entries[at - 1].d_off != op.offset)) {
    const auto last = std::ranges::find(entries, op.offset, &Listing::Entry::d_off);
    if (last == entries.end()) return {};
    at = static_cast<std::size_t>(last - entries.begin()) + 1;
  }
  const Directory* directory = is_current ? cache_.complete_directory(gfid) : nullptr;
  Readdirp::Reply reply;
  for (std::size_t used = 0; at < entries.size(); ++at) {
    const Listing::Entry& entry = entries[at];
    if (open->listing->removed.contains(entry.name)) continue;
    DirEntry shown{
        .d_ino = entry.d_ino, .d_off = entry.d_off, .d_type = entry.d_type, .name = entry.name};
    if (directory && !entry.gfid.is_null()) {
      // The entry may be gone or replaced, if the directory has a newer listing.
      const auto name = directory->names.find(entry.name);
      if (name == directory->names.end()) continue;
      shown.d_ino = name->second.ino();
      shown.d_type = IFTODT(cache_.object(name->second)->type);
      const Object* object = cache_.stable_object(name->second);
      if (object && knows_requested_xattrs(op.xdata, *object)) {
        shown.stat = object->stat;
        add_requested_xattrs(op.xdata, *object, shown.dict);
      }
    }
    used += entry_bytes + entry.name.size();
    if (op.size != 0 && used > op.size && !reply.entries.empty()) break;
    reply.entries.push_back(std::move(shown));
  }
  open->next_entry = at;
  reply.at_end = at == entries.size();
  return reply;
}

}  // namespace ashlar::delegation
