// Finds shards without a file, invalid sizes, and data beyond the end of a file.
#include "xlators/features/shard/check.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <map>

#include "protocol/qos/pacer.h"
#include "xlators/features/shard/allocation.h"
#include "xlators/features/shard/shard.h"

namespace ashlar::shard {
namespace {

/// The inverse of shard_name.
std::optional<std::pair<Gfid, std::uint64_t>> parse_shard_name(std::string_view name) {
  const std::optional<Gfid> file = Gfid::parse(name.substr(0, Gfid::text_length));
  if (!file || file->is_null() || name.size() <= Gfid::text_length) return std::nullopt;
  std::uint64_t index = 0;
  std::from_chars(name.data() + Gfid::text_length + 1, name.data() + name.size(), index);
  if (index == 0 || shard_name(*file, index) != name) return std::nullopt;
  return std::pair(*file, index);
}

}  // namespace

Result<Ipc::Reply> Shard::handle(Call& call, Ipc& op) {
  if (!fsck::is_for_shard(op.op)) return next(call, op);
  return ShardCheck(*this, store_, removals_, sizes_.domain(), call).serve(op);
}

Result<Ipc::Reply> ShardCheck::serve(const Ipc& op) {
  if (op.op == fsck::list_shards_ipc)
    return fsck::answer<fsck::ShardsRequest>(op, [&](const auto& one) { return list(one); });
  return fsck::answer<fsck::Examination>(op, [&](const fsck::Examination& one) {
    return one.suspect.kind == fsck::Kind::orphan_shard ? examine_orphan(one) : examine_size(one);
  });
}

Loc ShardCheck::shard_loc(const Gfid& file, std::uint64_t index) const {
  return Loc::of(store_.directory(), shard_name(file, index));
}

/// Returns nothing if the object does not exist.
Result<std::optional<Lookup::Reply>> ShardCheck::find(const Loc& loc) {
  Lookup look{.loc = loc};
  request_sizes(look.xdata);
  look.xdata.set_uint(keys::open_fd_count, 0);
  look.xdata.set_int(lookup_keys::for_certain, 1);
  return unless_gone(fsck::send(volume_, call_, std::move(look)));
}

// --- Listing ------------------------------------------------------------------------------------

Result<fsck::ShardsReply> ShardCheck::list(const fsck::ShardsRequest& request) {
  constexpr std::size_t files_at_once = 16, names_per_pause = 4096;
  fsck::ShardsReply reply;
  std::map<Gfid, std::vector<std::uint64_t>> files;
  const auto is_in_range = [&](const Gfid& file) {
    return file >= request.first && (!reply.next || file < *reply.next);
  };
  qos::Pacer pacer = qos::Pacer::below(owner_);
  std::uint64_t listed = 0, kept = 0;
  TRY_VOID(store_.for_each_name(call_, store_.directory(), [&](std::string_view name) {
    if (++listed % names_per_pause == 0) pacer.pause();
    const auto shard = parse_shard_name(name);
    if (!shard || !is_in_range(shard->first)) return;
    files[shard->first].push_back(shard->second);
    if (++kept <= request.names_max || files.size() == 1) return;
    const auto highest = files.extract(std::prev(files.end()));
    kept -= highest.mapped().size();
    reply.next = highest.key();
  }));
  for (const Gfid& file : request.files)
    if (is_in_range(file)) files.try_emplace(file);
  while (!files.empty()) {
    pacer.pause();
    std::vector<decltype(files)::node_type> batch;
    while (!files.empty() && batch.size() < files_at_once)
      batch.push_back(files.extract(files.begin()));
    const auto screened = parallel(
        batch, [&](const auto& file) { return screen(file.key(), std::move(file.mapped())); });
    for (std::size_t i = 0; i < batch.size(); ++i) {
      if (screened[i])
        std::ranges::copy(*screened[i], std::back_inserter(reply.step.suspects));
      else
        reply.step.problems.push_back(
            fmt::format("{}: {}", fsck::gfid_path(batch[i].key()), describe(screened[i].error())));
    }
    reply.step.objects += batch.size();
  }
  return reply;
}

Result<std::vector<fsck::Suspect>> ShardCheck::screen(const Gfid& file,
                                                      std::vector<std::uint64_t> shards) {
  std::ranges::sort(shards);
  shards.erase(std::unique(shards.begin(), shards.end()), shards.end());
  std::vector<fsck::Suspect> suspects;
  TRY(const auto base, find(Loc::of(owner_.inodes().intern(file))));
  if (!base) {
    for (const std::uint64_t index : shards)
      suspects.push_back({.kind = fsck::Kind::orphan_shard,
                          .gfid = file,
                          .parent = directory_gfid,
                          .path = fmt::format("/{}/{}", directory_name, shard_name(file, index)),
                          .shards = {index}});
    return suspects;
  }
  TRY(const std::optional<Survey> wrong, survey(file, shards));
  if (wrong)
    suspects.push_back({.kind = fsck::Kind::shard_size,
                        .gfid = file,
                        .path = fsck::gfid_path(file),
                        .shards = std::move(shards)});
  return suspects;
}

// --- Orphans ------------------------------------------------------------------------------------

Result<bool> ShardCheck::has_marker_for(const Gfid& file, std::uint64_t index) {
  TRY(const auto marker, find(Loc::of(owner_.inodes().intern(markers_gfid, S_IFDIR), file.text())));
  if (!marker) return false;
  const auto block_size = parse_block_size(marker->xdata.get_bytes(block_size_key).value_or(""));
  const auto sizes = Sizes::parse(marker->xdata.get_bytes(sizes_key).value_or(""));
  return block_size && sizes && index <= last_block(sizes->size, *block_size);
}

/// A removal writes the marker, and then removes the file, the shards and the marker. Looking at
/// the file, the marker and the shard in this order therefore never mistakes one in progress.
Result<fsck::Verdict> ShardCheck::examine_orphan(const fsck::Examination& request) {
  const fsck::Suspect& suspect = request.suspect;
  if (suspect.shards.size() != 1) return fail(Errno::inval, owner_.name());
  const std::uint64_t index = suspect.shards.front();
  TRY(const bool is_marked, has_marker_for(suspect.gfid, index));
  if (is_marked) return fsck::Verdict();  // this spares the sync in base_of
  TRY(const std::optional<Iatt> base, removals_.base_of(suspect.gfid));
  if (base) return fsck::Verdict();
  TRY(const bool is_marked_now, has_marker_for(suspect.gfid, index));
  if (is_marked_now) return fsck::Verdict();
  Loc from = shard_loc(suspect.gfid, index);
  TRY(const auto shard, find(from));
  if (!shard || !shard->stat.is_regular()) return fsck::Verdict();
  fsck::Finding finding{.kind = fsck::Kind::orphan_shard,
                        .path = suspect.path,
                        .bytes = shard->stat.size,
                        .condition = "its file does not exist",
                        .objects = {shard->stat.gfid}};
  if (request.mode == fsck::Mode::report) return finding;
  if (shard->stat.size == 0) {
    TRY_VOID(store_.remove(call_, suspect.gfid, index, index, 1));
    return finding.repaired("removed");
  }
  from.inode = owner_.inodes().intern(shard->stat);
  TRY(const fsck::LostFound lost_found, fsck::LostFound::open(volume_, call_));
  TRY(const Loc to, lost_found.free_name(from.name));
  TRY_VOID(fsck::label(call_, volume_, from.inode, finding));
  TRY_VOID(fsck::send(volume_, call_, Rename{.from = from, .to = to}));
  return finding.repaired("moved to " + fsck::LostFound::path_of(to));
}

// --- Sizes --------------------------------------------------------------------------------------

bool ShardCheck::Survey::is_same(const Survey& other) const {
  const auto state = [](const Block& block) { return std::pair(block.stat.gfid, block.stat.size); };
  return sizes == other.sizes && std::ranges::equal(blocks, other.blocks, {}, state, state);
}

fsck::FileRange ShardCheck::excess_of(const Block& block) const {
  return {volume_, owner_.inodes().intern(block.stat), block.valid_bytes, block.stat.size};
}

/// Returns nothing if the file is gone or its size is right. Zeros beyond the end do not count.
Result<std::optional<ShardCheck::Survey>> ShardCheck::survey(
    const Gfid& file, const std::vector<std::uint64_t>& shards) {
  TRY(const auto base, find(Loc::of(owner_.inodes().intern(file))));
  if (!base || (shards.empty() && !base->xdata.contains(block_size_key))) return std::nullopt;
  Survey seen{.base = base->stat,
              .block_size = parse_block_size(base->xdata.get_bytes(block_size_key).value_or("")),
              .sizes = Sizes::parse(base->xdata.get_bytes(sizes_key).value_or("")),
              .is_open = base->xdata.get_int(keys::open_fd_count).value_or(0) > 0};
  if (!seen.block_size) return seen;
  const std::uint64_t size = seen.is_valid() ? seen.sizes.value_or(Sizes{}).size : 0;
  const std::uint64_t first = size / *seen.block_size;
  std::vector<std::uint64_t> indexes = {0};
  indexes.insert(indexes.end(), shards.begin(), shards.end());
  for (const std::uint64_t index : indexes) {
    if (index < first) continue;
    TRY(const auto found, index == 0 ? base : find(shard_loc(file, index)));
    if (!found || !found->stat.is_regular()) continue;
    const Block block{index, found->stat, index == first ? size % *seen.block_size : 0};
    const Result<bool> counts = seen.is_valid() ? fsck::has_data(call_, excess_of(block)) : true;
    if (!counts && !is_gone(counts.error())) return std::unexpected(counts.error());
    if (counts.value_or(false)) seen.blocks.push_back(block);
  }
  if (seen.is_valid() && seen.blocks.empty()) return std::nullopt;
  return seen;
}

/// A writer puts its data into the shards before it takes the size lock. So the file must look the
/// same before and after a pause in which that lock was free.
Result<fsck::Verdict> ShardCheck::examine_size(const fsck::Examination& request) {
  const fsck::Suspect& suspect = request.suspect;
  TRY(const std::optional<Survey> seen, survey(suspect.gfid, suspect.shards));
  if (!seen) return fsck::Verdict();
  if (this_fiber::sleep_for(std::chrono::seconds(1)) == Wake::canceled)
    return fail(Errno::canceled, owner_.name());
  Call locker = call_;
  locker.lk_owner = LkOwner::from_number(owner_.lane().random());
  const auto send_lock = [&](EntrylkCmd cmd) {
    return fsck::send(volume_, locker, volume_lock(owner_, size_domain_, suspect.gfid.text(), cmd));
  };
  TRY_VOID(send_lock(EntrylkCmd::lock));
  Result<fsck::Verdict> verdict = examine_size_locked(request, *seen);
  {
    const Shield shield;
    (void)send_lock(EntrylkCmd::unlock);  // a lock that cannot be released went with its connection
  }
  if (!verdict || !*verdict) return verdict;
  fsck::Finding finding = **verdict;
  if (finding.is_repaired && !seen->is_valid() && seen->has_valid_size()) {
    // Only the allocation was corrected, and there may also be data beyond the size.
    TRY(const fsck::Verdict rest, examine_size(request));
    return rest.value_or(finding);
  }
  if (request.mode == fsck::Mode::report || !seen->is_valid()) return finding;
  // The copy can take long, so it is made without the lock, which writers need.
  TRY(fsck::Verdict saved, save_excess(*seen, finding));
  // Clients of GlusterFS would expose what a truncation has left, so `repair` removes that too.
  const bool is_truncated = seen->sizes && seen->sizes->truncations > 0;
  const bool is_purge = request.mode != fsck::Mode::repair;
  if (!saved || !(is_purge || is_truncated)) return saved;
  TRY_VOID(send_lock(EntrylkCmd::lock));
  const Result<Void> removed = remove_excess(*seen);
  const Shield shield;
  (void)send_lock(EntrylkCmd::unlock);  // as above
  if (!is_purge && !removed && removed.error() == Errno::busy) return saved;
  TRY_VOID(removed);
  return saved->repaired(saved->action + ", removed from the file");
}

Result<fsck::Verdict> ShardCheck::examine_size_locked(const fsck::Examination& request,
                                                      const Survey& seen) {
  TRY(const std::optional<Survey> file, survey(request.suspect.gfid, request.suspect.shards));
  if (!file || !file->is_same(seen)) return fsck::Verdict();
  fsck::Finding finding{
      .kind = fsck::Kind::shard_size, .path = request.suspect.path, .objects = {file->base.gfid}};
  for (const Block& block : file->blocks) {
    finding.bytes += block.stat.size - block.valid_bytes;
    // The other shards of a file with an invalid size may be very many.
    if (block.index > 0 && file->is_valid()) finding.objects.push_back(block.stat.gfid);
  }
  if (!file->block_size) {
    finding.remedy = fsck::Remedy::manual;
    finding.condition = fmt::format("restore the xattr {} on its bricks", block_size_key.text);
    return finding;
  }
  if (file->is_valid()) {
    finding.remedy = fsck::Remedy::purge;
    finding.condition = "there is data beyond the end of the file";
    return finding;
  }
  finding.condition = !file->sizes             ? "its size xattr is missing or malformed"
                      : file->has_valid_size() ? "its allocation is negative"
                                               : "its size is negative";
  if (request.mode == fsck::Mode::report) return finding;
  TRY(const Sizes sizes, recompute(*file));
  return finding.repaired(
      fmt::format("the file has {} bytes in {} blocks", sizes.size, sizes.blocks));
}

Result<Void> ShardCheck::add_to_sizes(const Survey& file, const Sizes& difference) {
  Xattrop add{.loc = Loc::of(owner_.inodes().intern(file.base)), .flags = XattropFlags::add64};
  add.dict.set_bytes(sizes_key, difference.encode());
  add.xdata.set_int(counter_keys::was_read, 1);
  TRY_VOID(fsck::send(volume_, call_, std::move(add)));
  return Void{};
}

/// Replaces the invalid numbers in the size xattr. The caller holds the size lock.
Result<Sizes> ShardCheck::recompute(const Survey& file) {
  const std::uint64_t block_size = file.block_size.value_or(1);
  Sizes sizes;
  for (const Block& block : file.blocks) {
    if (block.index > (INT64_MAX - block.stat.size) / block_size)
      return fail(Errno::fbig, owner_.name(),
                  fmt::format("its shard {} lies beyond any valid size", block.index));
    if (block.stat.size > 0)
      sizes.size = std::max(sizes.size, block.index * block_size + block.stat.size);
    sizes.blocks += static_cast<std::uint64_t>(blocks_in_use(block.stat));
  }
  if (file.sizes) {
    if (file.has_valid_size()) sizes.size = file.sizes->size;
    // Writers add to the allocation without the lock, so only an addition keeps their changes.
    TRY_VOID(add_to_sizes(file, {.size = sizes.size - file.sizes->size,
                                 .blocks = sizes.blocks - file.sizes->blocks}));
    return sizes;
  }
  Setxattr set{.loc = Loc::of(owner_.inodes().intern(file.base))};
  set.dict.set_bytes(sizes_key, sizes.encode());
  TRY_VOID(fsck::send(volume_, call_, std::move(set)));
  return sizes;
}

Result<fsck::Verdict> ShardCheck::save_excess(const Survey& file, fsck::Finding finding) {
  TRY(const fsck::LostFound lost_found, fsck::LostFound::open(volume_, call_));
  for (const Block& block : file.blocks) {
    TRY(const std::string path,
        lost_found.save(excess_of(block), shard_name(file.base.gfid, block.index), finding));
    if (finding.action.empty()) finding.action = "copied to " + path;
  }
  if (file.blocks.size() > 1) finding.action += fmt::format(" and {} more", file.blocks.size() - 1);
  return finding;
}

/// A write that has not raised the size yet would be lost, so this refuses a file that is in use.
/// The caller holds the size lock.
Result<Void> ShardCheck::remove_excess(const Survey& seen) {
  std::vector<std::uint64_t> shards;
  for (const Block& block : seen.blocks)
    if (block.index > 0) shards.push_back(block.index);
  TRY(const std::optional<Survey> file, survey(seen.base.gfid, shards));
  if (!file || !file->is_same(seen) || file->is_open)
    return fail(Errno::busy, {}, "a client is using the file; repeat the check when it is closed");
  // A power loss must not undo the truncation once its data is gone.
  const InodePtr base = owner_.inodes().intern(file->base);
  TRY_VOID(fsck::send(volume_, call_, Fsync{.fd = Fd::anonymous(base, O_RDWR)}));
  for (const Block& block : file->blocks) {
    Ftruncate cut{.fd = Fd::anonymous(owner_.inodes().intern(block.stat), O_RDWR),
                  .offset = block.valid_bytes};
    cut.xdata.set_int(trash::stale_key, 1);
    if (block.index > 0 && block.valid_bytes == 0)
      TRY_VOID(store_.remove(call_, file->base.gfid, block.index, block.index, 1));
    else
      TRY_VOID(fsck::send(volume_, call_, std::move(cut)));
  }
  // The count of truncations makes clients forget the shards that they have cached.
  const Sizes sizes = file->sizes.value_or(Sizes{});
  const auto blocks = std::min(sizes.blocks, static_cast<std::uint64_t>(blocks_max(sizes.size)));
  return add_to_sizes(*file, {.blocks = blocks - sizes.blocks, .truncations = 1});
}

}  // namespace ashlar::shard
