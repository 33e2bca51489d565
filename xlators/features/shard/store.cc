// Looks up, creates and removes the files in /.shard, and caches their inodes.
#include "xlators/features/shard/store.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "core/runtime/invariant.h"
#include "protocol/brick/salvage_requests.h"
#include "protocol/caller_flags.h"
#include "xlators/features/shard/allocation.h"

namespace ashlar::shard {

Call as_root(const Call& call) { return caller_flags::for_housekeeping(call); }

Entrylk volume_lock(Xlator& owner, std::string domain, std::string name, EntrylkCmd cmd) {
  Entrylk op{.loc = Loc::of(owner.inodes().root()),
             .volume = std::move(domain),
             .basename = std::move(name),
             .cmd = cmd,
             .type = EntrylkType::write};
  op.xdata.set_int(volume_root_key, 1);
  return op;
}

Lookup lookup_of(Loc loc, const Gfid& offer) {
  Lookup op{.loc = std::move(loc)};
  if (op.loc.is_named()) op.xdata.set_gfid(keys::gfid_req, offer);
  return op;
}

std::string Store::removed_concurrently(const Gfid& file, std::uint64_t index, int attempts) {
  return fmt::format("{}/{}: other clients removed the shard during each of {} attempts",
                     directory_name, shard_name(file, index), attempts);
}

void Store::set_limit(std::size_t shards_max) {
  limit_ = shards_max;
  trim();
}

void Store::clear() {
  by_key_.clear();
  recent_.clear();
}

void Store::remember(const Key& key, InodePtr shard) {
  forget(key.file, key.index);
  by_key_[key] = recent_.insert(recent_.end(), {key, std::move(shard)});
  trim();
}

void Store::forget(const Gfid& file, std::uint64_t index) {
  const auto found = by_key_.find({file, index});
  if (found == by_key_.end()) return;
  recent_.erase(found->second);
  by_key_.erase(found);
}

void Store::forget_all(const Gfid& file) {
  ++forgotten_;
  const auto first = by_key_.lower_bound({file, 0});
  auto last = first;
  for (; last != by_key_.end() && last->first.file == file; ++last) recent_.erase(last->second);
  by_key_.erase(first, last);
}

void Store::trim() {
  invariant(by_key_.size() == recent_.size(), "each cached shard is listed once");
  while (recent_.size() > limit_) {
    by_key_.erase(recent_.front().key);
    recent_.pop_front();
  }
}

/// The lookup by name heals the directory on bricks that were added since its creation. But only
/// the gfid proves that there is none: an earlier release may have created it in a mounted
/// subdirectory, and its bricks do not show the root to such a mount.
/// Suspends; cost 0 once it was found, else 1 to 3 round trips
Result<bool> Store::has_directory(const Call& caller) {
  if (is_directory_seen_) return true;
  for (const Loc& loc : {Loc::of(owner_.inodes().root(), directory_name), Loc::of(directory())}) {
    TRY(const auto seen, files(caller).find(lookup_of(loc, directory_gfid)));
    if (!seen || seen->stat.gfid != directory_gfid) continue;
    is_directory_seen_ = true;
    return true;
  }
  return false;
}

/// A second directory with the same gfid would hide the shards of the first. Mounts of different
/// subdirectories lock different names for a mkdir, so they need a lock in common.
Result<Void> Store::make_shard_directory(const Call& caller) {
  Call locker{.lk_owner = LkOwner::from_number(owner_.lane().random())};
  const auto send_lock = [&](EntrylkCmd cmd) {
    Entrylk op = volume_lock(owner_, owner_.name(), std::string(directory_name), cmd);
    return owner_.next(locker, op);
  };
  const auto make_if_absent = [&]() -> Result<Void> {
    is_directory_seen_ = false;  // a power loss may have undone its creation
    TRY(const bool exists, has_directory(caller));
    if (exists) return Void{};
    return make_directory(caller, owner_.inodes().root(), directory_name, directory_gfid);
  };
  TRY_VOID(send_lock(EntrylkCmd::lock));
  Result<Void> made = make_if_absent();
  Shield shield;
  (void)send_lock(EntrylkCmd::unlock);  // a lock that cannot be released went with its connection
  return made;
}

Result<InodePtr> Store::find(const Call& caller, const Gfid& file, std::uint64_t index) {
  if (const auto known = by_key_.find({file, index}); known != by_key_.end()) {
    recent_.splice(recent_.end(), recent_, known->second);
    return known->second->shard;
  }
  TRY(const bool may_exist, has_directory(caller));
  if (!may_exist) return InodePtr();
  Lookup look = lookup_of(Loc::of(directory(), shard_name(file, index)), owner_.lane().new_gfid());
  const std::uint64_t forgotten_before = forgotten_;
  TRY(const auto found, files(caller).find(std::move(look)));
  if (!found) return InodePtr();
  if (!found->stat.is_regular())
    return fail(Errno::io, owner_.name(),
                fmt::format("{}/{} is not a regular file; move it out of its brick", directory_name,
                            shard_name(file, index)));
  InodePtr shard = owner_.inodes().intern(found->stat);
  if (forgotten_ == forgotten_before) remember({file, index}, shard);
  return shard;
}

Result<InodePtr> Store::make(const Call& caller, const Gfid& file, std::uint64_t index,
                             std::uint32_t mode, const Dict& xdata) {
  invariant(index > 0, "block 0 is the file itself, and never a shard");
  constexpr int attempts_max = 4;
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    Mknod op{.loc = Loc::of(directory(), shard_name(file, index)), .mode = S_IFREG | (mode & 0777)};
    op.xdata = xdata;
    op.xdata.set_gfid(keys::gfid_req, owner_.lane().new_gfid());
    op.xdata.set_int(keys::internal_fop, 1);
    op.xdata.set_gfid(class_keys::beside, file);
    Result<Mknod::Reply> made = files(caller).send(std::move(op));
    if (made) {
      InodePtr shard = owner_.inodes().intern(made->stat);
      remember({file, index}, shard);
      return shard;
    }
    if (is_gone(made.error())) {
      TRY_VOID(make_shard_directory(caller));
    } else if (made.error() == Errno::exist) {
      TRY(InodePtr shard, find(caller, file, index));
      if (shard) return shard;
    } else {
      return std::unexpected(std::move(made).error());
    }
  }
  return fail(Errno::stale, owner_.name(), removed_concurrently(file, index, attempts_max));
}

Result<std::uint64_t> Store::remove(const Call& caller, const Gfid& file, std::uint64_t first,
                                    std::uint64_t last, std::uint64_t at_once) {
  std::uint64_t blocks = 0;
  // That lookup also lets the bricks join a directory that an earlier release has split.
  if (first <= last) TRY_VOID(has_directory(caller));
  TRY(const std::vector<std::uint64_t> indexes, candidates(caller, file, first, last));
  for (std::span rest(indexes); !rest.empty();) {
    if (this_fiber::stopping()) return fail(Errno::canceled, owner_.name());
    const std::span batch = rest.first(std::min<std::size_t>(at_once, rest.size()));
    rest = rest.subspan(batch.size());
    const auto removed = parallel(batch, [&](std::uint64_t index) -> Result<std::uint64_t> {
      forget(file, index);
      Unlink op{.loc = Loc::of(directory(), shard_name(file, index))};
      salvage::exempt(op.xdata);
      op.xdata.set_uint(keys::get_file_block_count, 1);
      op.xdata.set_int(keys::iatt_in_xattr, 1);
      op.xdata.set_int(keys::internal_fop, 1);
      op.xdata.set_int(lookup_keys::for_certain, 1);
      op.xdata.set_int(unlink_keys::durable_unlink, 1);
      TRY(const auto reply, unless_gone(files(caller).send(std::move(op))));
      if (!reply) return 0;
      if (const Iatt* shard = reply->xdata.get_iatt(keys::iatt_in_xattr))
        return static_cast<std::uint64_t>(blocks_in_use(*shard));
      return static_cast<std::uint64_t>(
          std::max<std::int64_t>(0, reply->xdata.get_int(keys::get_file_block_count).value_or(0)));
    });
    for (const auto& answer : removed) {
      if (!answer) return std::unexpected(answer.error());
      blocks += *answer;
    }
  }
  return blocks;
}

/// With a single subvolume, the unlinks make no lookups, and so do not confirm that a missing shard
/// stays missing. That depends on the replicas of the directory, so one lookup serves for all.
Result<Void> Store::remove_all(const Call& caller, const Gfid& file, std::uint64_t last,
                               std::uint64_t at_once) {
  if (last == 0) return Void{};
  TRY_VOID(remove(caller, file, 1, last, at_once));
  Lookup look{.loc = Loc::of(directory(), shard_name(file, last))};
  look.xdata.set_int(lookup_keys::for_certain, 1);
  TRY(const auto found, files(caller).find(std::move(look)));
  if (found) return fail(Errno::again, owner_.name(), "a shard has come back after its removal");
  return Void{};
}

Result<Void> Store::make_directory(const Call& caller, const InodePtr& parent,
                                   std::string_view name, const Gfid& gfid) {
  Mkdir op{.loc = Loc::of(parent, name), .mode = 0755};
  op.xdata.set_gfid(keys::gfid_req, gfid);
  op.xdata.set_int(keys::internal_fop, 1);
  // This client's cache does not know that the root gets an entry.
  Call untracked = caller;
  untracked.time_flags &= ~delegation::tracked_flag;
  const Result<Mkdir::Reply> made = files(untracked).send(std::move(op));
  if (!made && made.error() != Errno::exist) return std::unexpected(made.error());
  if (!made) TRY_VOID(files(caller).find(lookup_of(Loc::of(parent, name), gfid)));
  // A subvolume that is down has not created the directory, so it has nothing to sync.
  const Result<Void> synced = sync_names(caller);
  return synced || synced.error() == Errno::notconn ? Void{} : synced;
}

/// An fsync of any directory commits all of a brick's metadata, and every subvolume has the root.
Result<Void> Store::sync_names(const Call& caller) {
  return files(caller).perform(Fsyncdir{.fd = Fd::anonymous(owner_.inodes().root(), O_RDONLY)});
}

Result<std::vector<std::uint64_t>> Store::candidates(const Call& caller, const Gfid& file,
                                                     std::uint64_t first, std::uint64_t last) {
  constexpr std::uint64_t lookups_max = 16384;  // a sparse file can have billions of blocks
  std::vector<std::uint64_t> indexes;
  if (last < first + lookups_max) {
    for (; first <= last; ++first) indexes.push_back(first);
    return indexes;
  }
  if (first == 0) indexes.push_back(0);
  TRY(const bool may_exist, has_directory(caller));
  if (!may_exist) return indexes;
  const std::string prefix = file.text() + ".";
  TRY_VOID(for_each_name(caller, directory(), [&](std::string_view name) {
    if (!name.starts_with(prefix)) return;
    std::uint64_t index = 0;
    std::from_chars(name.data() + prefix.size(), name.data() + name.size(), index);
    if (index >= first && index <= last) indexes.push_back(index);
  }));
  std::ranges::sort(indexes);
  indexes.erase(std::ranges::unique(indexes).begin(), indexes.end());
  return indexes;
}

Result<Void> Store::for_each_name(const Call& caller, const InodePtr& directory,
                                  const std::function<void(std::string_view)>& visit) {
  TRY(const auto opened, unless_gone(files(caller).send(Opendir{.loc = Loc::of(directory)})));
  if (!opened) return Void{};
  return files(caller).read_entries(Readdir{.fd = opened->fd, .size = 65536},
                                    [&](const DirEntry& entry) { visit(entry.name); });
}

}  // namespace ashlar::shard
