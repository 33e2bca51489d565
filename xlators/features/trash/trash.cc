// features/trash: moves deleted files into the trash, and copies files there before a truncation.
#include "trash.h"

#include <fcntl.h>

#include <algorithm>
#include <array>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "core/text/text_parts.h"
#include "names.h"
#include "protocol/cluster/lost_writes.h"
#include "protocol/encoding/big_endian.h"
#include "protocol/fops/gone.h"
#include "protocol/names/replace_condition.h"
#include "protocol/names/reserved_names.h"
#include "protocol/recycle.h"

namespace ashlar {
namespace {

/// Whether a directory of the trash may admit users whom the original now keeps out.
bool may_admit_more(const Lookup::Reply& mirror, const Lookup::Reply& original) {
  constexpr std::uint32_t searchable = S_IXGRP | S_IXOTH;
  const Iatt& stat = original.stat;
  if (mirror.xdata.get_bytes(keys::acl_access) != original.xdata.get_bytes(keys::acl_access))
    return true;
  if ((stat.mode & searchable) == searchable) return false;
  return mirror.stat.uid != stat.uid || mirror.stat.gid != stat.gid ||
         (mirror.stat.mode & ~stat.mode & searchable) != 0;
}

/// The first needs storage.gfid2path. The second does not know the files that are older than the
/// trash, because only that makes the brick record their parents.
constexpr std::array<std::string_view, 2> path_keys = {"glusterfs.gfidtopath",
                                                       "glusterfs.ancestry.path"};
constexpr std::uint64_t copy_step = 1u << 20;
constexpr unsigned attempts_max = 20;

/// Returns the brick's own identity with the user's time, so that all replicas get the same name.
Call own_call(const Call& call) {
  Call own = call;
  own.uid = own.gid = 0;
  own.groups.clear();
  own.pid = pids::trash;
  return own;
}

/// features/name-records removes this key from the requests of clients, and adds it to its own.
bool is_rollback(const Call& call, const Dict& xdata) {
  return call.pid == pids::self_heal && xdata.get_int(name_votes::rollback_key) == 0;
}

}  // namespace

Trash::Trash(Setup setup, Options options)
    : Xlator(std::move(setup)),
      options_(std::move(options)),
      is_arbiter_(!children().empty() && children().front()->type() == "features/arbiter") {}

Result<Void> Trash::init() { return options_.trash ? prepare() : Void{}; }

Result<Void> Trash::reconfigure(const OptionMap& map) {
  TRY(options_, load_options<Options>(map, name()));
  if (!options_.trash) return Void{};
  nursery_.spawn([this] {
    if (const Result<Void> ready = prepare(); !ready)
      log_.error("cannot prepare the trash directory, so deleted files are not kept: {}",
                 describe(ready.error()));
  });
  return Void{};
}

Result<Void> Trash::prepare() {
  Call own{.pid = pids::trash};
  const InodePtr folder = inodes().intern(trash::folder_gfid, S_IFDIR);
  const Loc wanted = Loc::of(inodes().root(), options_.folder.text, folder);
  Lookup look{.loc = Loc::of(folder)};
  if (const auto known = next(own, look)) {
    TRY(const std::string path, path_of(own, folder));
    if (path == "/" + options_.folder.text) return Void{};
    Rename move{.from = Loc::of(inodes().root(), std::string_view(path).substr(1), folder),
                .to = wanted};
    move.to.inode = {};
    TRY_VOID(next(own, move));
    report_change(Gfid::root());
    report_change(trash::folder_gfid);
    return Void{};
  }
  Mkdir make{.loc = wanted, .mode = trash::folder_mode};
  make.loc.inode = {};
  make.xdata.set_gfid(keys::gfid_req, trash::folder_gfid);
  TRY_VOID(next(own, make));
  report_change(Gfid::root());
  return Void{};
}

bool Trash::is_trash_folder(const Call& call, const Loc& loc) const {
  return concerns(call) && loc.parent && loc.parent->is_root() && loc.name == options_.folder.text;
}

std::optional<Iatt> Trash::worth_keeping(const Call& call, Iatt stat, const Dict& xdata) const {
  if (is_arbiter_) {
    // Without the size, the arbiter leaves it to heal to bring the name that the other bricks keep.
    const Iatt* const with_data = xdata.get_iatt(trash::file_key);
    if (with_data == nullptr || with_data->gfid != stat.gfid) return std::nullopt;
    stat.size = with_data->size;
  }
  // Distribute's linkto files have no right but the sticky bit. They are empty, except for the one
  // that a migration makes of its source, which clients could neither see nor restore.
  const bool is_linkto = (stat.size == 0 || call.is_internal()) && (stat.mode & 07777) == S_ISVTX;
  if (!stat.is_regular() || stat.nlink != 1 || stat.size > options_.max_size.bytes || is_linkto)
    return std::nullopt;
  return stat;
}

// Locations in the trash

Result<std::string> Trash::path_of(Call& own, const InodePtr& inode) {
  for (const std::string_view key : path_keys) {
    Getxattr ask{.loc = Loc::of(inode), .name_ = std::string(key)};
    const Result<Getxattr::Reply> reply = next(own, ask);
    if (!reply && key == path_keys.back()) return std::unexpected(reply.error());
    const std::string_view path = reply ? reply->dict.get_text(key).value_or("") : "";
    if (path.starts_with('/')) return std::string(path);
  }
  return raise(Errno::nodata, "the object's path is not known");
}

Result<Trash::Place> Trash::trash_directory_for(Call& own, std::string_view path) {
  if (trash::is_within(path, options_.folder.text) ||
      trash::is_within_any(path, options_.eliminated))
    return Place{};
  InodePtr original = inodes().root(), place = inodes().intern(trash::folder_gfid, S_IFDIR);
  std::string seed;
  bool is_exposed = false;
  for (const std::string_view name : nonempty_parts(path, '/')) {
    seed.append("/").append(name);
    Lookup look{.loc = Loc::of(original, name)};
    look.xdata.set_int(keys::acl_access, 0);
    TRY(const Lookup::Reply found, next(own, look));
    // Shards and removal markers are not a user's files. A file in the trash keeps its shards where
    // they are.
    if (found.stat.gfid == shard::directory_gfid) return Place{};
    original = inodes().intern(found.stat);
    TRY(const Lookup::Reply mirror, enter(own, place, name, found, seed));
    place = inodes().intern(mirror.stat);
    is_exposed = is_exposed || may_admit_more(mirror, found);
    // The subdirectories of a directory that was moved away may exist only on other bricks, so
    // those of its successor must not compete for their gfids.
    if (place->gfid() != trash::gfid_of(seed)) seed = place->gfid().text();
  }
  return Place{place, is_exposed};
}

Result<Gfid> Trash::unused_gfid(Call& own, std::string seed) {
  for (;; seed += '/') {
    const InodePtr candidate = inodes().intern(trash::gfid_of(seed), S_IFDIR);
    Lookup look{.loc = Loc::of(candidate)};
    if (const auto found = next(own, look); !found) {
      if (found.error() == Errno::noent || found.error() == Errno::stale) return candidate->gfid();
      return std::unexpected(found.error());
    }
    // The other bricks of the set have removed a directory that self-heal has set aside here.
    TRY(const std::string path, path_of(own, candidate));
    if (path.substr(1).starts_with(root_names::anonymous_prefix)) return candidate->gfid();
  }
}

Result<Dict> Trash::blame_for_all_names(Call& own, const InodePtr& directory) {
  // Replicate's counters of data, metadata and entries. Data in a directory stands for all names.
  constexpr std::string_view all_names("\0\0\0\1\0\0\0\0\0\0\0\1", 12);
  Getxattr list{.loc = Loc::of(directory)};
  TRY(const Getxattr::Reply xattrs, next(own, list));
  Dict blame;
  for (const auto& [key, value] : xattrs.dict) {
    if (!key.text().starts_with("trusted.afr.") || key.text() == keys::afr_dirty.text) continue;
    const std::string_view counters = xattrs.dict.get_bytes(key.text()).value_or("");
    if (counters.find_first_not_of('\0') != std::string_view::npos)
      blame.set_bytes(key, std::string(all_names));
  }
  return blame;
}

Result<Lookup::Reply> Trash::enter(Call& own, const InodePtr& parent, std::string_view name,
                                   const Lookup::Reply& original, const std::string& seed) {
  Lookup look{.loc = Loc::of(parent, name)};
  look.xdata.set_int(keys::acl_access, 0);
  if (auto found = next(own, look)) return found;
  Call maker = own;
  maker.uid = original.stat.uid;
  maker.gid = original.stat.gid;
  Mkdir make{.loc = Loc::of(parent, name), .mode = original.stat.mode & 07777};
  TRY(const Gfid gfid, unused_gfid(own, seed));
  // A stale replica may still have a removed directory with this gfid. Without the blame, heal
  // would bring its files back.
  TRY(make.xdata, blame_for_all_names(own, parent));
  make.xdata.set_gfid(keys::gfid_req, gfid);
  if (const auto acl = original.xdata.get_bytes(keys::acl_access))
    make.xdata.set_bytes(keys::acl_access, std::string(*acl));
  if (next(maker, make)) report_change(parent->gfid());
  return next(own, look);  // a concurrent request may have created it
}

Result<Loc> Trash::free_name(Call& own, const InodePtr& place, std::string_view name, FileTime when,
                             std::size_t skipped) {
  for (unsigned attempt = 0; attempt < attempts_max; ++attempt) {
    Loc loc = Loc::of(place, trash::kept_name(name, when, attempt));
    Lookup look{.loc = loc};
    const auto found = next(own, look);
    if (!found && found.error() != Errno::noent) return std::unexpected(found.error());
    if (!found && skipped-- == 0) return loc;
  }
  return raise(Errno::exist, "too many files of this name were deleted in one second");
}

// Deleting

Result<std::optional<Unlink::Reply>> Trash::move_to_trash(const Call& call, const Unlink& op) {
  const Loc& loc = op.loc;
  Call own = own_call(call);
  Lookup look{.loc = Loc::of(loc.parent, loc.name)};
  look.xdata.set_int(keys::dht_linkto, 0);
  TRY(const Lookup::Reply file, next(own, look));
  // The brick refuses the unlink if its condition is false.
  const auto has_condition = [&](auto key) { return op.xdata.get_int(key).value_or(0) != 0; };
  if (has_condition(unlink_keys::only_linkto) || has_condition(unlink_keys::keeps_last) ||
      (has_condition(unlink_keys::no_linkto) && file.xdata.contains(keys::dht_linkto)))
    return std::nullopt;
  if (replace_condition::expected_in(op.xdata).value_or(file.stat.gfid) != file.stat.gfid)
    return std::nullopt;
  if (!worth_keeping(call, file.stat, op.xdata)) return std::nullopt;
  TRY(const std::string path, path_of(own, loc.parent));
  const FileTime when = time_of(call);
  const auto keeping = missed_.begin(path + (path.ends_with('/') ? "" : "/") + loc.name, when);
  TRY(const Place place, trash_directory_for(own, path));
  if (!place.directory) {
    missed_.succeeded(keeping);  // no brick keeps files of this path
    return std::nullopt;
  }
  TRY(Loc target, free_name(own, place.directory, loc.name, when, keeping.names_to_skip));
  Rename move{.from = Loc::of(loc.parent, loc.name, inodes().intern(file.stat)),
              .to = std::move(target)};
  const auto set_mode = [&](std::uint32_t mode) -> Result<Void> {
    Setattr change{
        .loc = Loc::of(move.from.inode), .stbuf = {.mode = mode}, .valid = setattr_valid::mode};
    if (place.is_exposed) TRY_VOID(next(own, change));
    return Void{};
  };
  TRY_VOID(set_mode(file.stat.mode & ~077U));
  Rename attempt = move;
  Result<Rename::Reply> renamed = next(own, attempt);
  if (!renamed) TRY_VOID(set_mode(file.stat.mode));  // the unlink may fail too
  TRY(const Rename::Reply moved, std::move(renamed));
  missed_.succeeded(keeping);
  reached("trash: a deleted file is kept");
  report_change(place.directory->gfid());
  Unlink::Reply reply{.preparent = moved.preoldparent, .postparent = moved.postoldparent};
  if (op.xdata.contains(trash::report_key)) {
    reply.xdata.set_gfid(trash::directory_key, move.to.pargfid());
    reply.xdata.set_text(trash::name_key, move.to.name);
  }
  return reply;
}

Result<Unlink::Reply> Trash::delete_piece(Call& call, Unlink& op) {
  Call own = own_call(call);
  Lookup look{.loc = Loc::of(op.loc.parent, op.loc.name)};
  const Result<Lookup::Reply> piece = next(own, look);
  TRY(Unlink::Reply reply, next(call, op));
  // A piece that cannot be examined must still be removable, and may have had data.
  if (!piece || (piece->stat.is_regular() && piece->stat.nlink == 1 && piece->stat.size > 0))
    reply.xdata.set_int(trash::not_kept_key, 1);
  return reply;
}

Result<Unlink::Reply> Trash::fop(Call& call, Unlink& op) {
  if (concerns(call) && op.loc.parent && op.loc.is_named() && !recycle::is_bin(op.loc.pargfid()) &&
      !is_rollback(call, op.xdata)) {
    Result<std::optional<Unlink::Reply>> moved = move_to_trash(call, op);
    if (moved && *moved) return std::move(**moved);
    if (!moved && moved.error() != Errno::noent)
      log_.warning("cannot move \"{}\" to the trash, so it is deleted: {}", op.loc.name,
                   describe(moved.error()));
    if (op.xdata.contains(trash::report_key)) return delete_piece(call, op);
  }
  return next(call, op);
}

Result<std::optional<Loc>> Trash::name_in_trash(Call& own, const InodePtr& file) {
  Stat ask{.loc = Loc::of(file)};
  TRY(const auto found, unless_gone(next(own, ask)));
  if (!found || found->stat.nlink != 1) return std::nullopt;
  const Result<std::string> path = path_of(own, file);
  if (!path && path.error() == Errno::nodata) return std::nullopt;
  if (!path) return std::unexpected(path.error());
  if (!trash::is_within(*path, options_.folder.text)) return std::nullopt;
  Loc loc = Loc::of(inodes().root());
  for (const std::string_view name : nonempty_parts(*path, '/')) {
    Lookup look{.loc = Loc::of(loc.inode, name)};
    TRY(const auto entry, unless_gone(next(own, look)));
    if (!entry) return std::nullopt;
    loc = Loc::of(loc.inode, name, inodes().intern(entry->stat));
  }
  return loc.gfid() == file->gfid() ? std::optional(std::move(loc)) : std::nullopt;
}

/// The rollback of an unlink takes the file out of the trash, even if that is switched off by now.
Result<Link::Reply> Trash::fop(Call& call, Link& op) {
  if (!is_rollback(call, op.xdata)) return next(call, op);
  Call own = own_call(call);
  TRY(const std::optional<Loc> kept, name_in_trash(own, op.from.inode));
  if (!kept) return next(call, op);
  Rename move{.from = *kept, .to = op.to};
  TRY(const Rename::Reply moved, next(own, move));
  invariant(moved.stat.nlink == 1, "a rollback leaves no name of the file in the trash");
  reached("trash: a rollback takes a file out of the trash");
  report_change(kept->pargfid());
  return Link::Reply{
      .stat = moved.stat, .preparent = moved.prenewparent, .postparent = moved.postnewparent};
}

// Truncating

namespace {

/// Whether the brick has only a fragment, a stripe's piece or the first shard of the file. A copy
/// of that would be unreadable, or would pass for the whole file.
bool is_part_of_file(const Iatt& stat, const Dict& xattrs) {
  const std::string_view sizes = xattrs.get_bytes(shard::sizes_key).value_or("");
  const std::uint64_t length = from_big_endian(sizes);
  return length > stat.size || std::ranges::any_of(xattrs, [](const Dict::Entry& xattr) {
           const std::string_view name = xattr.first.text();
           return name == disperse_keys::size.text ||
                  (name.starts_with("trusted.") && name.ends_with(".stripe-count"));
         });
}

/// Returns the mode for the copy of a file, without the state of a migration. Returns nothing for a
/// linkto file, whose data is incomplete or outdated; the other end of the migration has the file.
std::optional<std::uint32_t> mode_of_copy(const Iatt& stat, const Dict& xattrs) {
  constexpr std::uint32_t migration_bits = S_ISVTX | S_ISGID;
  const std::uint32_t mode = stat.mode & 07777;
  if (!xattrs.contains(keys::dht_linkto)) return mode;
  if (mode == S_ISVTX) return std::nullopt;
  return (mode & migration_bits) == migration_bits ? mode & ~migration_bits : mode;
}

}  // namespace

Result<Void> Trash::keep_copy(const Call& call, const InodePtr& inode, std::uint64_t new_size,
                              const Dict& xdata) {
  Call own = own_call(call);
  Stat ask{.loc = Loc::of(inode)};
  TRY(const Stat::Reply found, next(own, ask));
  const std::optional<Iatt> file = worth_keeping(call, found.stat, xdata);
  if (!file || file->size <= new_size) return Void{};
  Getxattr list{.loc = Loc::of(inode)};
  TRY(const Getxattr::Reply xattrs, next(own, list));
  const std::optional<std::uint32_t> mode = mode_of_copy(*file, xattrs.dict);
  if (!mode || is_part_of_file(*file, xattrs.dict)) return Void{};
  TRY(const std::string path, path_of(own, inode));
  const std::size_t slash = path.rfind('/');
  const FileTime when = time_of(call);
  const auto keeping = missed_.begin(path, when);
  TRY(const Place place, trash_directory_for(own, std::string_view(path).substr(0, slash)));
  if (!place.directory) {
    missed_.succeeded(keeping);  // no brick keeps files of this path
    return Void{};
  }
  TRY(const Loc target, free_name(own, place.directory, std::string_view(path).substr(slash + 1),
                                  when, keeping.names_to_skip));

  Call maker = own;
  maker.uid = file->uid;
  maker.gid = file->gid;
  Create make{.loc = target, .flags = O_CREAT | O_EXCL | O_WRONLY, .mode = *mode};
  // Without its ACL, the group would get the rights of the mask.
  if (place.is_exposed || xattrs.dict.contains(keys::acl_access)) make.mode &= ~077U;
  make.xdata.set_gfid(keys::gfid_req, trash::gfid_of(path + '/' + target.name));
  TRY(const Create::Reply made, next(maker, make));
  Result<Void> copied = is_arbiter_ ? Void{} : copy_data(own, inode, made.fd, file->size);
  if (!copied) {
    Unlink half{.loc = target};
    static_cast<void>(next(own, half));  // the error of the copy is reported
  }
  if (copied) missed_.succeeded(keeping);
  if (copied) reached("trash: a truncated file is kept");
  report_change(place.directory->gfid());
  return copied;
}

Result<Void> Trash::copy_data(Call& own, const InodePtr& from, const FdPtr& to,
                              std::uint64_t size) {
  const FdPtr source = Fd::anonymous(from, O_RDONLY);
  for (std::uint64_t offset = 0; offset < size; offset += copy_step) {
    Read read{.fd = source, .offset = offset, .size = copy_step};
    TRY(Read::Reply part, next(own, read));
    // Nothing would blame this brick for a wrong copy. Heal brings that of another replica.
    if (lost_writes::loss_in(part.xdata) != 0)
      return raise(Errno::io, "a write-back of the file has failed on this brick");
    if (part.data.empty()) break;
    Write write{.fd = to, .offset = offset, .data = part.data};
    TRY(const Write::Reply put, next(own, write));
    if (put.written < part.data.size()) return raise(Errno::nospc);
  }
  return Void{};
}

void Trash::before_truncate(const Call& call, const InodePtr& inode, std::uint64_t new_size,
                            const Dict& xdata) {
  if (!concerns(call) || !inode || xdata.contains(trash::stale_key)) return;
  if (const Result<Void> kept = keep_copy(call, inode, new_size, xdata); !kept)
    log_.warning("<gfid:{}> is truncated without a copy in the trash: {}", inode->gfid().text(),
                 describe(kept.error()));
}

Result<Truncate::Reply> Trash::fop(Call& call, Truncate& op) {
  before_truncate(call, op.loc.inode, op.offset, op.xdata);
  return next(call, op);
}
Result<Ftruncate::Reply> Trash::fop(Call& call, Ftruncate& op) {
  if (op.fd) before_truncate(call, op.fd->inode(), op.offset, op.xdata);
  return next(call, op);
}
Result<Open::Reply> Trash::fop(Call& call, Open& op) {
  if (op.flags & O_TRUNC) before_truncate(call, op.loc.inode, 0, op.xdata);
  return next(call, op);
}

// Restoring

// Replicate has already blamed the absent replicas for this change, but not for the names.
Result<Setattr::Reply> Trash::fop(Call& call, Setattr& op) {
  if (op.xdata.contains(trash::restore_key) && op.loc.inode) {
    Call own = own_call(call);
    Xattrop count{.loc = Loc::of(op.loc.inode), .flags = XattropFlags::add32};
    TRY(count.dict, blame_for_all_names(own, op.loc.inode));
    if (!count.dict.empty()) TRY_VOID(next(own, count));
  }
  return next(call, op);
}

// The trash directory itself

Result<Mkdir::Reply> Trash::fop(Call& call, Mkdir& op) {
  if (is_trash_folder(call, op.loc))
    return raise(Errno::perm, "the name is reserved for the trash directory");
  return next(call, op);
}
Result<Rmdir::Reply> Trash::fop(Call& call, Rmdir& op) {
  if (is_trash_folder(call, op.loc))
    return raise(Errno::perm, "cannot remove the trash directory; switch features.trash off first");
  return next(call, op);
}
Result<Rename::Reply> Trash::fop(Call& call, Rename& op) {
  if (is_trash_folder(call, op.from) || is_trash_folder(call, op.to))
    return raise(Errno::perm, "the volume option features.trash-dir renames the trash folder");
  return next(call, op);
}

}  // namespace ashlar
