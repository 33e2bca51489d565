// lookup by name or by gfid, which also repairs missing gfids and handles.
#include <fcntl.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "protocol/cluster/shard_directory.h"
#include "xlators/storage/posix/backend/back_refs.h"
#include "xlators/storage/posix/metadata/xattr_room.h"
#include "xlators/storage/posix/metadata/xattrs.h"
#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {
namespace {

/// The arguments of the offloaded part of one lookup by name.
struct NamedLookup {
  const Brick& brick;
  const Settings& settings;
  const Log& log;
  const Lookup& op;
  FileTime now;

  std::string_view name() const { return op.loc.name; }
  Gfid parent() const { return op.loc.pargfid(); }
};

bool can_open(const struct stat& st) { return S_ISREG(st.st_mode) || S_ISDIR(st.st_mode); }

/// True if the object is less than a second old: its creation may be about to set the gfid.
bool is_being_created(const FileTime& ctime, const FileTime& now) {
  if (ctime > now) return false;
  const std::int64_t age_s = now.sec - ctime.sec;
  return age_s == 0 || (age_s == 1 && now.nsec < ctime.nsec);
}

/// Removes a linkto file whose creation was interrupted. It may lack the linkto xattr, so with a
/// gfid it would be an empty file that hides the real file on another subvolume.
/// errors  noent if it is removed
Error remove_unfinished_linkto(const NamedLookup& lookup, int dirfd) {
  if (::unlinkat(dirfd, lookup.op.loc.name.c_str(), 0) != 0) return Error(last_errno());
  lookup.log.info("removed the unfinished linkto file {}", describe(lookup.op.loc));
  return Error(Errno::noent);
}

/// Assigns the request's gfid-req to an object that has no gfid.
Result<Gfid> heal_gfid(const NamedLookup& lookup, int dirfd, const Node& node, const Found& found) {
  FileTime ctime = attributes_of(found.st, {}).ctime;
  if (found.mdata) ctime = found.mdata->ctime;
  if (is_being_created(ctime, lookup.now)) return fail(Errno::noent);
  if (is_linkto(found.st) && found.st.st_size == 0 && found.st.st_nlink == 1)
    return std::unexpected(remove_unfinished_linkto(lookup, dirfd));
  const auto wanted = lookup.op.xdata.get_gfid(keys::gfid_req);
  if (!wanted || wanted->is_null()) {
    if (lookup.op.xdata.get_int(keys::gfidless_lookup).value_or(0) != 0) return Gfid::null();
    return fail(Errno::nodata);
  }
  const std::string_view bytes(reinterpret_cast<const char*>(wanted->bytes.data()), 16);
  const Errno set = node.set_xattr(names::gfid, bytes, XATTR_CREATE);
  if (set == Errno::exist) return read_gfid(node);
  if (set != Errno::ok) return fail(set);
  lookup.log.info("assigned gfid {} to {}, which had none", wanted->text(),
                  describe(lookup.op.loc));
  if (lookup.settings.options.gfid2path && !S_ISDIR(found.st.st_mode)) {
    const Errno recorded = add_gfid2path(lookup.brick, node, lookup.parent(), lookup.name());
    if (recorded != Errno::ok)
      lookup.log.warning("cannot record the name of <gfid:{}> in trusted.gfid2path: {}",
                         wanted->text(), describe(recorded));
  }
  return *wanted;
}

/// Makes the handle of a file that an interrupted creation or removal left without one. No removal
/// of the file is under way, but one may have ended since it was found.
Result<Void> heal_file_handle(const NamedLookup& lookup, int dirfd, Found& found) {
  const Node node = Node::of_name(dirfd, lookup.name());
  struct stat st{};
  Errno outcome = node.stat(st);
  if (outcome == Errno::ok && st.st_ino == found.st.st_ino && lacks_handle(st)) {
    TRY(const Gfid gfid, read_gfid(node));  // the inode number may have been reused
    if (gfid != found.gfid) return Void{};
    TRY_VOID(
        lookup.brick.link_handle(dirfd, lookup.op.loc.name.c_str(), gfid, st.st_dev, st.st_ino));
    ++lookup.brick.repairs();
    outcome = node.stat(st);  // the new link has changed the link count and the ctime
    if (outcome == Errno::ok && st.st_ino == found.st.st_ino) found.st = st;
  }
  return as_result(outcome);
}

/// Heal has recreated a file under another name, because a crash had left it without a handle. The
/// earlier copy gives up the gfid, so that heal can treat it like any object without one.
Result<Void> give_up_gfid(const NamedLookup& lookup, int dirfd, Found& found) {
  const Errno removed = Node::of_name(dirfd, lookup.name()).remove_xattr(names::gfid);
  if (removed != Errno::ok && removed != Errno::nodata) return fail(removed);
  lookup.log.warning("{} loses gfid {}, which another file on this brick has too",
                     describe(lookup.op.loc), found.gfid.text());
  ++lookup.brick.repairs();
  found = {.st = found.st};
  return Void{};
}

/// An earlier release could create a second shard directory through a subdirectory mount, which
/// hid the shards of the first. Moves the entries of the one that was looked up into `current`, to
/// which the handle leads. Both have one gfid, so the entries keep their parent. The emptied
/// directory stays, because heal would restore it.
Result<Void> join_shard_directories(const NamedLookup& lookup, int dirfd, int current) {
  TRY(const std::vector<std::string> shards, list_directory(lookup.op.loc.name, dirfd));
  for (const std::string& name : shards) {
    const std::string hidden = lookup.op.loc.name + '/' + name;
    if (::renameat2(dirfd, hidden.c_str(), current, name.c_str(), RENAME_NOREPLACE) == 0) continue;
    const Errno code = last_errno();
    if (code == Errno::noent) continue;  // another lookup has moved it
    if (code != Errno::exist) return fail(code, "cannot move a hidden shard into place");
    lookup.log.error("{}/{} is an older version of a shard, and is not used; check that file",
                     describe(lookup.op.loc), name);
  }
  return Void{};
}

/// As heal_file_handle, for a directory, whose rename may have been interrupted too.
Result<Void> heal_directory_handle(const NamedLookup& lookup, int dirfd, const Found& found) {
  const Brick& brick = lookup.brick;
  Result<EntryLocation> place = brick.directory_location(found.gfid);
  if (!place && is_storage_error(place.error().code)) return std::unexpected(place.error());
  if (place && place->parent == lookup.parent() && place->name == lookup.name()) return Void{};
  const Result<SharedFd> other = place ? brick.open_directory(found.gfid) : fail(Errno::noent);
  if (!other && is_storage_error(other.error().code)) return std::unexpected(other.error());
  if (other && found.gfid == shard::directory_gfid)
    return join_shard_directories(lookup, dirfd, (*other)->get());
  if (other) {
    lookup.log.error("directories {}/{} and {} carry gfid {}; remove trusted.gfid of the copy",
                     place->parent.text(), place->name, describe(lookup.op.loc), found.gfid.text());
    return Void{};
  }
  TRY_VOID(brick.link_directory_handle(found.gfid, lookup.parent(), lookup.name()));
  ++brick.repairs();
  return Void{};
}

/// Builds the ENOENT for a missing name. Distribute needs to know whether the parent still has the
/// layout that led it here. It sends the xattr's name, a NUL and the expected value in
/// glusterfs.preop.parent.key, and finds 0 or 1 in glusterfs.preop.check.failed of the error's
/// xdata.
Error miss(const Node& parent, const Dict& xdata, std::string_view origin) {
  Error error(Errno::noent, origin);
  const auto expected = xdata.get_bytes(keys::preop_parent_key);
  if (!expected) return error;
  const std::size_t zero = expected->find('\0');
  if (zero == std::string_view::npos) return error;
  const Result<std::string> present =
      parent.get_xattr(std::string(expected->substr(0, zero)).c_str());
  const bool is_as_expected = present && *present == expected->substr(zero + 1);
  error.xdata.set_int(keys::preop_check_failed, is_as_expected ? 0 : 1);
  return error;
}

/// Reads what the lane has not cached about the object, and answers the request's keys.
/// cost  an unknown file: open, fstat, 2 xattrs, close; a known one: only what the keys need
Result<Void> identify(const NamedLookup& lookup, int dirfd, Found& found) {
  Node node = Node::of_name(dirfd, lookup.name());
  const ino_t seen_ino = found.st.st_ino;
  if (can_open(found.st))
    if (const Errno opened = node.open_and_stat(found.st); opened != Errno::ok) return fail(opened);
  if (found.st.st_ino != seen_ino) {
    // A rename has given the name to another object meanwhile, so the cached facts do not apply.
    found.gfid = {};
    found.mdata.reset();
    found.is_mdata_known = false;
  }
  const bool is_unknown = found.gfid.is_null();
  if (lookup.settings.options.ctime && !found.is_mdata_known) {
    TRY(found.mdata, read_mdata(node));
    found.is_mdata_known = true;
  }
  if (is_unknown) {
    Result<Gfid> gfid = read_gfid(node);
    if (!gfid && gfid.error().code == Errno::nodata) gfid = heal_gfid(lookup, dirfd, node, found);
    if (!gfid) return std::unexpected(gfid.error());
    found.gfid = *gfid;
    if (found.gfid.is_null()) return Void{};
    if (S_ISDIR(found.st.st_mode)) TRY_VOID(heal_directory_handle(lookup, dirfd, found));
    if (lookup.settings.options.update_link_count_parent && !S_ISDIR(found.st.st_mode)) {
      constexpr char one[] = {0, 0, 0, 1};
      const std::string key = pgfid_key(lookup.parent());
      TRY(const bool has_count, node.has_xattr(key.c_str()));
      // If this fails, the next lookup tries again.
      if (!has_count && check_xattr_name_room(node, key) == Errno::ok)
        node.set_xattr(key.c_str(), {one, sizeof one}, XATTR_CREATE);
    }
  }
  if (lookup.op.xdata.contains("glusterfs.clean.writexattr")) {
    // Looking first keeps a lookup from blocking on a frozen file system.
    TRY(const bool is_protected, node.has_xattr(names::protect_writes));
    const Errno removed = is_protected ? node.remove_xattr(names::protect_writes) : Errno::ok;
    if (is_storage_error(removed)) return fail(removed);
  }
  TRY_VOID(as_result(lookup.brick.checksums().check_length(found.gfid, node, found.st)));
  TRY(found.xattrs, answer({lookup.brick, lookup.settings, lookup.op.xdata}, node, found.st,
                           found.gfid, found.mdata));
  return Void{};
}

}  // namespace

/// cost  a missing name: 2 syscalls, 3 for distribute; a known object: 2, or with request keys 5
///       and 1 for each answer; an unknown object: 8 and 1 for each answer
Result<Lookup::Reply> Posix::serve(Call& call, Lookup& op) {
  const Nanos began = lane().now();
  Result<Lookup::Reply> reply =
      op.loc.is_named() ? lookup_named(call, op) : lookup_nameless(call, op);
  if (reply && op.xdata.contains(lookup_keys::disk_wait) &&
      lookup_gauge_.record(lane().now() - began))
    reply->xdata.set_int(lookup_keys::disk_wait, 1);
  // Heal and rebalance, also those of GlusterFS, would make a copy without the other xattrs.
  if (reply && call.is_internal() && op.xdata.contains(keys::list_xattr) &&
      reply->xdata.contains(lookup_keys::xattrs_incomplete))
    return raise(Errno::toobig, "the object has more xattrs than can be listed; remove some");
  return reply;
}

Result<Lookup::Reply> Posix::lookup_named(Call& call, Lookup& op) {
  TRY_VOID(check_entry(op.loc));
  Target parent(*this, op.loc.parent);
  const NamedLookup lookup{*brick_, *settings_, log_, op, lane().wall_time()};
  Lookup::Reply reply;
  Found found;
  auto work = [&]() -> Result<Void> {
    const bool wants_parent = !op.xdata.contains(listing_keys::gfids_only);
    TRY_VOID(parent.resolve_parent(wants_parent));
    if (wants_parent) reply.postparent = parent.iatt();
    const Errno outcome = Node::of_name(parent.fd(), op.loc.name).stat(found.st);
    if (outcome == Errno::noent) return std::unexpected(miss(parent.node(), op.xdata, name()));
    if (outcome != Errno::ok) return fail(outcome, name());
    return Void{};
  };
  const std::uint64_t before = ino_generation_;
  TRY_VOID(offload_brief(work));
  Object* known = lacks_handle(found.st) ? nullptr : find_by_ino(found.st, before);
  if (known) {
    found.gfid = known->gfid();
    found.mdata = known->times.value();
    found.is_mdata_known = known->times.is_known();
  }
  const std::uint32_t writes_before = known ? known->versioned_writes.load() : 0;
  const bool is_complete =
      !found.gfid.is_null() && (found.is_mdata_known || !settings_->options.ctime);
  const bool checks_length = S_ISREG(found.st.st_mode) && brick_->checksums().epochs().is_enabled();
  if (!is_complete || checks_length || has_request_keys(op.xdata)) {
    auto ask = [&] { return identify(lookup, parent.fd(), found); };
    Result<Void> identified = offload_brief(ask);
    if (identified && known && find_by_ino(found.st, before) != known) {
      // The inode number belongs to another object by now.
      found = {.st = found.st};
      identified = offload_brief(ask);
    }
    if (identified && !found.gfid.is_null() && lacks_handle(found.st)) {
      // An unlink or a rename removes the handle before the name.
      const InodePtr inode = inodes().find(found.gfid);
      if (!inode || !object_of(*inode).is_dying)
        identified = offload_brief([&] { return heal_file_handle(lookup, parent.fd(), found); });
      if (!identified && identified.error() == Errno::exist && call.pid == pids::self_heal &&
          op.xdata.contains(keys::gfidless_lookup))
        identified = offload_brief([&] { return give_up_gfid(lookup, parent.fd(), found); });
      else if (lacks_handle(found.st))
        ++found.st.st_nlink;
    }
    if (!identified) {
      Error error = std::move(identified).error();
      error.origin = name();
      if (!error.detail.empty() && error != Errno::noent && !is_storage_error(error.code))
        log_.error("lookup of {}: {}", describe(op.loc), error.detail);
      return std::unexpected(std::move(error));
    }
  } else if (op.xdata.contains(keys::mdata) && found.mdata) {
    found.xattrs.set_bytes(keys::mdata, found.mdata->encode());
  }
  reply.stat = cache_found(found);
  reply.xdata = std::move(found.xattrs);
  drop_torn_content(found.gfid, writes_before, reply.xdata);
  if (InodePtr inode = found.gfid.is_null() ? InodePtr{} : inodes().find(found.gfid))
    add_fd_counts(op.xdata, inode.get(), reply.xdata);
  return reply;
}

Result<Lookup::Reply> Posix::lookup_nameless(Call& call, Lookup& op) {
  if (!op.loc.inode) return raise(Errno::inval, "the request names no object");
  Target target(*this, op.loc.inode);
  const bool finds_unlinked =
      (op.xdata.get_int(keys::unlinked_lookup).value_or(0) != 0 || deleted_files::reaches(call)) &&
      keeps_unlinked(*op.loc.inode);
  const bool is_unknown = target.object().backend_ino == 0;
  const std::uint32_t writes_before = target.object().versioned_writes;
  const Settings& settings = *settings_;
  Lookup::Reply reply;
  auto look = [&]() -> Result<Void> {
    TRY_VOID(target.resolve());
    if (is_unknown && !target.is_dir()) {
      TRY(const Gfid gfid, read_gfid(target.node()));
      if (gfid != target.gfid())
        return fail(Errno::stale, name(),
                    "the handle " + brick_->handle_path(target.gfid()) +
                        " is that of an object with gfid " + gfid.text() +
                        "; move the handle out of the brick");
    }
    reply.stat = target.iatt();
    Node node = target.node().borrow();
    TRY(reply.xdata, answer({*brick_, settings, op.xdata}, node, target.before(), target.gfid(),
                            target.object().times.value()));
    return Void{};
  };
  auto look_among_unlinked = [&]() -> Result<Void> {
    struct stat st;
    Node unlinked_file = brick_->unlinked(target.gfid());
    if (const Errno outcome = unlinked_file.stat(st); outcome != Errno::ok)
      return fail(outcome, name());
    reply.stat = attributes_of(st, target.gfid());
    reply.stat.nlink = 0;
    if (settings.options.ctime) {
      MdataCache& times = target.object().times;
      if (const Errno loaded = times.load(unlinked_file); loaded != Errno::ok)
        return fail(loaded, name());
      times.show_in(unlinked_file, reply.stat);
    }
    // The xattrs show which replicas are stale, and the file may still be read.
    TRY(reply.xdata, answer({*brick_, settings, op.xdata}, unlinked_file, st, target.gfid(),
                            target.object().times.value()));
    return Void{};
  };
  Result<Void> found = offload_brief([&]() -> Result<Void> {
    Result<Void> outcome = look();
    if (outcome) return outcome;
    const Errno code = outcome.error().code;
    const bool is_dangling = code == Errno::noent || code == Errno::stale;
    struct stat st;
    if (is_dangling && brick_->handle(target.gfid()).stat(st) == Errno::ok &&
        is_directory_handle(st))
      brick_->remove_handle(target.gfid());  // the next lookup by name recreates it
    if (code == Errno::noent && finds_unlinked) return look_among_unlinked();
    return outcome;
  });
  if (!found) {
    forget_ino(target.object());
    Error error = std::move(found).error();
    error.origin = name();
    if (!error.detail.empty() && error != Errno::noent && !is_storage_error(error.code))
      log_.error("lookup of {}: {}", describe(op.loc), error.detail);
    return std::unexpected(std::move(error));
  }
  drop_torn_content(op.loc.gfid(), writes_before, reply.xdata);
  add_fd_counts(op.xdata, op.loc.inode.get(), reply.xdata);
  return reply;
}

/// Drops the file content from the reply if a versioned write ran during the lookup: the content
/// and the xattrs could belong to different versions.
void Posix::drop_torn_content(const Gfid& gfid, std::uint32_t writes_before, Dict& xattrs) const {
  if (!xattrs.contains(keys::content)) return;
  const InodePtr inode = inodes().find(gfid);
  const Object* object = inode ? inode->slots().get<Object>(index()) : nullptr;
  const std::uint32_t writes = object ? object->versioned_writes.load() : 0;
  if (writes != writes_before || writes % 2 != 0) xattrs.erase(keys::content);
}

}  // namespace ashlar::posix
