// Writes removal markers, and deletes the shards of marked files in the background.
#include "xlators/features/shard/removals.h"

#include <algorithm>

#include "protocol/brick/salvage_requests.h"
#include "protocol/caller_flags.h"
#include "protocol/names/replace_condition.h"

namespace ashlar::shard {
namespace {

/// The interval between scans for markers. It doubles, up to pause_max while markers remain.
constexpr Nanos pause_min = std::chrono::seconds(2), pause_max = std::chrono::seconds(60);
/// The limit when there are no markers. Scans continue because another client may die, and a brick
/// that was down may return with a marker.
constexpr Nanos idle_pause_max = std::chrono::minutes(4);
/// If a marked file still has a name after this time, the client that wrote the marker has died.
/// This exceeds the time that a brick needs to remove a locked file and to detect a dead client.
constexpr Nanos marker_age_max = std::chrono::seconds(150);

Dict marker_xattrs(std::uint64_t block_size, std::uint64_t size) {
  Dict xattrs;
  xattrs.set_bytes(block_size_key, encode_block_size(block_size));
  xattrs.set_bytes(sizes_key, Sizes{.size = size}.encode());
  return xattrs;
}

/// Retries once after a lost connection. It unlocks first, because other bricks may have granted
/// the first request, and the lock would then be held twice.
Result<Void> send_lock(Xlator& owner, Call& call, Entrylk& op) {
  Result<XdataReply> reply = owner.next(call, op);
  if (!reply && reply.error() == Errno::notconn) {
    Entrylk undo = op;
    undo.cmd = EntrylkCmd::unlock;
    (void)owner.next(call, undo);  // bricks without the lock refuse this
    reply = owner.next(call, op);
  }
  TRY_VOID(reply);
  return Void{};
}

}  // namespace

// --- Removing a name ----------------------------------------------------------------------------

/// Returns nothing unless the name belongs to a sharded file.
/// holder  if set, receives the gfid of any object that has the name
Result<std::optional<Removals::Seen>> Removals::look(const Call& caller, const Loc& loc,
                                                     Gfid* holder) {
  Lookup op{.loc = loc};
  op.xdata.set_uint(block_size_key, 0);
  op.xdata.set_uint(sizes_key, 32);
  op.xdata.set_uint(reach_key, 8);
  op.xdata.set_uint(keys::open_fd_count, 0);
  op.xdata.set_uint(lookup_keys::fewest_links, 0);
  TRY(const auto found, store_.files(caller).find(std::move(op)));
  if (!found) return std::nullopt;
  if (holder != nullptr) *holder = found->stat.gfid;
  const auto block_size = parse_block_size(found->xdata.get_bytes(block_size_key).value_or(""));
  const auto sizes = Sizes::parse(found->xdata.get_bytes(sizes_key).value_or(""));
  if (!found->stat.is_regular() || !block_size || !sizes) return std::nullopt;
  const auto reach = parse_block_size(found->xdata.get_bytes(reach_key).value_or(""));
  return Seen{.stat = found->stat,
              .block_size = *block_size,
              .sizes = *sizes,
              .reach = reach.value_or(0),
              .links = static_cast<std::uint32_t>(
                  found->xdata.get_int(lookup_keys::fewest_links).value_or(found->stat.nlink)),
              .is_open = found->xdata.get_int(keys::open_fd_count).value_or(0) > 0};
}

Result<Removals::Name> Removals::begin(const Call& caller, const Loc& loc, const Dict& xdata,
                                       const HoldSize& hold_size) {
  constexpr int attempts_max = 8;
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    Name name;
    TRY(const std::optional<Seen> seen, look(caller, Loc::of(loc.parent, loc.name), &name.holder));
    if (!seen) return name;
    if (const auto expected = replace_condition::expected_in(xdata);
        expected && *expected != seen->stat.gfid)
      return replace_condition::refusal(owner_.name());
    name.inode = owner_.inodes().intern(seen->stat);
    name.is_last = seen->links <= 1;
    name.marker_size = name.block_size = seen->block_size;
    name.covered = seen->covered();
    // The file has only block 0, and cannot grow once it is unlinked.
    if (seen->covered() <= seen->block_size && !(name.is_last && seen->is_open)) return name;
    const Result<bool> marked = lock_and_add_marker(caller, loc, hold_size, name);
    if (marked && *marked) return name;
    name.size.reset();
    end(caller, name);
    if (!marked && !is_gone(marked.error())) return std::unexpected(marked.error());
  }
  return fail(Errno::busy, owner_.name(),
              fmt::format("cannot remove {}: other clients replaced it during each of {} attempts",
                          describe(loc), attempts_max));
}

/// Locks the file, checks its link count again and writes the marker if needed. The lock orders two
/// clients that each remove one of the last two names. Returns false if the name now belongs to
/// another file.
Result<bool> Removals::lock_and_add_marker(const Call& caller, const Loc& loc,
                                           const HoldSize& hold_size, Name& name) {
  name.owner = LkOwner::from_number(owner_.lane().random());
  // Both locks are on the same subvolume. While that is down, no client can extend the file. At
  // worst, two of its names are removed concurrently and its shards leak.
  const Result<Void> locked_file = lock_file(name, EntrylkCmd::lock);
  name.is_locked = locked_file.has_value();
  if (Result<SizeKeeper::Hold> held = hold_size(name.inode); locked_file && held)
    name.size = *std::move(held);
  else
    log_.debug("removing <gfid:{}> without a lock: {}", name.inode->gfid().text(),
               describe(locked_file ? held.error() : locked_file.error()));
  TRY(const std::optional<Seen> seen, look(caller, Loc::of(loc.parent, loc.name)));
  if (!seen || seen->stat.gfid != name.inode->gfid()) return false;
  name.is_last = seen->links <= 1;
  name.covered = seen->covered();
  if (!name.is_last || seen->covered() <= seen->block_size) return true;
  Result<Void> locked = lock_marker(name.inode->gfid(), name.owner, EntrylkCmd::lock);
  if (!locked && is_gone(locked.error())) {
    TRY_VOID(make_directories(caller));
    locked = lock_marker(name.inode->gfid(), name.owner, EntrylkCmd::lock);
  }
  TRY_VOID(locked);
  name.is_marker_locked = true;
  name.marker_size = seen->covered();
  TRY_VOID(add_marker(caller, name.inode->gfid(), seen->block_size, seen->covered()));
  return true;
}

void Removals::end(const Call&, const Name& name) {
  if (!name.is_locked && !name.is_marker_locked) return;
  Shield shield;
  const auto check = [&](const Result<Void>& unlocked) {
    if (!unlocked && !is_gone(unlocked.error()))
      log_.debug("<gfid:{}>: cannot unlock: {}", name.inode->gfid().text(),
                 describe(unlocked.error()));
  };
  if (name.is_marker_locked) check(lock_marker(name.inode->gfid(), name.owner, EntrylkCmd::unlock));
  if (name.is_locked) check(lock_file(name, EntrylkCmd::unlock));
  wake();
}

void Removals::acknowledge(const Name& name) {
  if (name.is_marker_locked) acknowledged_.insert(name.inode->gfid());
}

/// Locks the gfid as a name in the root, as SizeKeeper::lock does, because the file may migrate.
Result<Void> Removals::lock_file(const Name& name, EntrylkCmd cmd) {
  Call call{.lk_owner = name.owner};
  Entrylk op = volume_lock(owner_, owner_.name(), name.inode->gfid().text(), cmd);
  return send_lock(owner_, call, op);
}

Result<Void> Removals::lock_marker(const Gfid& file, const LkOwner& owner, EntrylkCmd cmd) {
  Call call{.lk_owner = owner};
  Entrylk op{.loc = Loc::of(markers()),
             .volume = owner_.name(),
             .basename = file.text(),
             .cmd = cmd,
             .type = EntrylkType::write};
  return send_lock(owner_, call, op);
}

Result<Void> Removals::make_directories(const Call& caller) {
  TRY_VOID(store_.make_shard_directory(caller));
  return store_.make_directory(caller, store_.directory(), markers_name, markers_gfid);
}

Result<Void> Removals::add_marker(const Call& caller, const Gfid& file, std::uint64_t block_size,
                                  std::uint64_t size) {
  Result<Void> written = write_marker(caller, file, block_size, size);
  wake();  // even after a failure, some brick may have the marker
  return written;
}

Result<Void> Removals::write_marker(const Call& caller, const Gfid& file, std::uint64_t block_size,
                                    std::uint64_t size) {
  const FileClient files = store_.files(caller);
  const Loc loc = Loc::of(markers(), file.text());
  for (bool is_again = false;; is_again = true) {
    Mknod op{.loc = loc, .mode = S_IFREG, .umask = 0644, .xdata = marker_xattrs(block_size, size)};
    op.xdata.set_gfid(keys::gfid_req, owner_.lane().new_gfid());
    op.xdata.set_int(keys::internal_fop, 1);
    const Result<Mknod::Reply> made = files.send(std::move(op));
    if (made) {
      // Without a durable marker, a power loss would orphan the shards.
      Fsync sync{.fd = Fd::anonymous(owner_.inodes().intern(made->stat), O_RDWR)};
      TRY_VOID(unless_gone(files.send(std::move(sync))));
      return Void{};
    }
    if (made.error() == Errno::exist) break;
    if (is_again || !is_gone(made.error())) return std::unexpected(made.error());
    TRY_VOID(make_directories(caller));
  }
  Lookup look = lookup_of(loc, owner_.lane().new_gfid());
  look.xdata.set_uint(sizes_key, 32);
  TRY(const Lookup::Reply found, files.send(std::move(look)));
  const auto marked = Sizes::parse(found.xdata.get_bytes(sizes_key).value_or(""));
  if (marked && marked->size >= size) return Void{};
  Xattrop change{.loc = Loc::of(owner_.inodes().intern(found.stat)),
                 .flags = XattropFlags::get_and_set,
                 .dict = marker_xattrs(block_size, size)};
  return files.perform(std::move(change));
}

// --- Removing shards ----------------------------------------------------------------------------

void Removals::wake() {
  is_wanted_ = true;
  wanted_.notify_all();
}

void Removals::start() {
  wake();
  if (nursery_.size() == 0 && !nursery_.is_closing()) nursery_.spawn([this] { work(); });
}

void Removals::work() {
  for (Nanos pause = pause_min; !this_fiber::stopping(); pause *= 2) {
    if (is_wanted_) pause = pause_min;
    is_wanted_ = false;
    check_watched();
    std::set<Gfid> unlisted = acknowledged_;
    const Result<std::vector<Gfid>> files = list();
    if (files) {
      for (const Gfid& file : *files) unlisted.erase(file);
      for (const Gfid& file : unlisted) acknowledged_.erase(file);
    }
    std::size_t left = watched_.size() + (files ? files->size() : 1);
    if (!files)
      log_.debug("cannot list {}/{}: {}", directory_name, markers_name, describe(files.error()));
    for (std::size_t i = 0; files && i < files->size() && !this_fiber::stopping(); ++i) {
      const Result<bool> removed = remove_shards_of((*files)[i]);
      if (removed && *removed) --left;
      if (!removed)
        log_.info("cannot delete the shards of the removed file <gfid:{}>, will retry: {}",
                  (*files)[i].text(), describe(removed.error()));
    }
    pause = std::min(pause, left == 0 ? idle_pause_max : pause_max);
    if (!is_wanted_ && wanted_.wait(owner_.lane().now() + pause) == Wake::canceled) return;
  }
}

void Removals::watch(const Gfid& file, std::uint64_t block_size, std::uint64_t size) {
  if (size <= block_size) return;
  const auto [known, is_new] = watched_.try_emplace(file);
  known->second = {.block_size = block_size,
                   .size = std::max(size, known->second.size),
                   .since = owner_.lane().now()};
  if (is_new) wake();
}

void Removals::check_watched() {
  for (const auto& [file, watched] : std::map(watched_)) {
    if (this_fiber::stopping()) return;
    const Result<bool> is_done = check_watched(file, watched);
    if (!is_done)
      log_.info("cannot check whether <gfid:{}> has left shards behind, will retry: {}",
                file.text(), describe(is_done.error()));
    // Another request may have renewed the entry meanwhile.
    if (is_done && *is_done && watched_.at(file).since == watched.since) watched_.erase(file);
  }
}

/// Returns false if the file has to be checked again. A file that is gone gets no marker, because a
/// client that has just removed the shards of an earlier marker would remove that one too.
Result<bool> Removals::check_watched(const Gfid& file, const Watched& watched) {
  const Call call = caller_flags::for_housekeeping();
  TRY(const std::optional<Iatt> base, base_of(file));
  if (base && base->nlink > 0) return owner_.lane().now() - watched.since >= marker_age_max;
  if (base)
    TRY_VOID(write_marker(call, file, watched.block_size, watched.size));
  else
    TRY_VOID(store_.remove_all(call, file, last_block(watched.size, watched.block_size), at_once_));
  return true;
}

/// Returns the files that have a marker.
/// cost  1 round trip if the marker directory does not exist, else 3
Result<std::vector<Gfid>> Removals::list() {
  std::vector<Gfid> files;
  Call call = caller_flags::for_housekeeping();
  // A lookup by name heals the directory on bricks that lack it.
  Lookup look = lookup_of(Loc::of(store_.directory(), markers_name), markers_gfid);
  TRY(const auto found, unless_gone(owner_.next(call, look)));
  if (!found) return files;
  TRY_VOID(store_.for_each_name(call, markers(), [&](std::string_view name) {
    if (const auto gfid = Gfid::parse(name)) files.push_back(*gfid);
  }));
  return files;
}

/// Returns false if the removal has to be retried later. Suspends
Result<bool> Removals::remove_shards_of(const Gfid& file) {
  const LkOwner owner = LkOwner::from_number(owner_.lane().random());
  const Result<Void> locked = lock_marker(file, owner, EntrylkCmd::lock_nb);
  if (!locked && locked.error() == Errno::again) return false;  // another client has it
  TRY_VOID(locked);
  Result<bool> removed = remove_locked(file);
  Shield shield;
  if (const auto unlocked = lock_marker(file, owner, EntrylkCmd::unlock); !unlocked)
    log_.debug("cannot unlock the removal marker of <gfid:{}>: {}", file.text(),
               describe(unlocked.error()));
  return removed;
}

Result<bool> Removals::remove_locked(const Gfid& file) {
  Call call = caller_flags::for_housekeeping();
  const Loc loc = Loc::of(markers(), file.text());
  TRY(const std::optional<Seen> marker, look(call, loc));
  if (!marker) return true;
  TRY(const std::optional<Iatt> base, base_of(file));
  if (base) {
    const Nanos now = owner_.lane().now();
    const Nanos since = kept_since_.try_emplace(file, now).first->second;
    if (base->nlink == 0 || now - since < marker_age_max) return false;
  } else {
    const std::uint64_t last = last_block(marker->sizes.size, marker->block_size);
    TRY_VOID(store_.remove_all(call, file, last, at_once_));
    ++removed_files_;
  }
  Unlink op{.loc = loc};
  salvage::exempt(op.xdata);
  op.xdata.set_int(keys::internal_fop, 1);
  TRY_VOID(unless_gone(owner_.next(call, op)));
  kept_since_.erase(file);
  return true;
}

/// Returns the attributes of block 0, even if the file is unlinked but open, or nothing if it is
/// gone. A wrong "gone" would delete the shards of a file in use, so the lookup is made twice. In
/// between, the removal is synced, because a power loss could undo it. Heal can undo a removal that
/// was interrupted, so every replica must confirm one that this client has not seen succeed.
/// cost  3 round trips
Result<std::optional<Iatt>> Removals::base_of(const Gfid& file) {
  for (int attempt = 0; attempt < 2; ++attempt) {
    Call call = caller_flags::for_housekeeping();
    if (attempt > 0) TRY_VOID(store_.sync_names(call));
    Lookup op{.loc = Loc::of(owner_.inodes().intern(file))};
    op.xdata.set_int(keys::unlinked_lookup, 1);
    if (!acknowledged_.contains(file)) op.xdata.set_int(cluster::settle_name_key, 1);
    const Result<Lookup::Reply> found = owner_.next(call, op);
    if (found) return found->stat;
    if (!is_gone(found.error())) return std::unexpected(found.error());
  }
  return std::nullopt;
}

}  // namespace ashlar::shard
