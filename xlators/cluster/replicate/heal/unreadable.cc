// Repairing blocks that a good replica cannot read. They are rewritten in place from the other good
// replicas. No replica is blamed for that, so replicas with different bad blocks complete each
// other.
#include <fcntl.h>

#include <algorithm>

#include "core/runtime/reached.h"
#include "protocol/block_checksums.h"
#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/common/heal/holes.h"
#include "xlators/cluster/replicate/heal/healer.h"

namespace ashlar::replicate {
namespace {

constexpr std::uint32_t sector_bytes = 4096;
constexpr std::uint64_t scanned_bytes = 1 << 20;

}  // namespace

struct Healer::Repair {
  ChildSet present;
  ChildSet unwritable;        ///< Good replicas that could not be repaired in place.
  std::optional<Error> lost;  ///< No good replica could read some part.
  bool is_located = false;    ///< The caller names exactly the bad blocks.
};

/// If the file has the fault mark, checks the data of every good replica. The caller holds the
/// healers' lock.
/// cost  1 round trip without the mark; else 1 more for each MiB, and as repair_block. Suspends.
/// errors  io: some part cannot be read on any good replica, and the mark stays · a child's
Result<Healed> Healer::repair_unreadable(Call& call, const FdPtr& fd, ChildSet present) {
  const InodePtr& inode = fd->inode();
  const Inspection found = look(call, Loc::of(inode), {}, present);
  if (!has_fault(found.witnesses, ChangeType::data)) return Healed::clean;
  const ChildSet good = assess(found.seen, group_.arbiters()).data;
  if (!found.is_complete() || good.empty()) return Healed::incomplete;
  Repair repair{.present = present, .unwritable = {}, .lost = {}};
  const std::uint64_t size = found.seen[good.front()]->stat.size;
  cluster::HoleSkipper holes(group_, fd, scanned_bytes);
  for (std::uint64_t offset = 0; offset < size; offset += scanned_bytes) {
    if (is_stopping()) return group_.raise(Errno::canceled);
    offset = holes.skip(call, good, offset, size);
    const Part block{.offset = offset,
                     .size = static_cast<std::uint32_t>(std::min(scanned_bytes, size - offset))};
    if (const ChildSet bad = suspects(call, fd, good, block); !bad.empty())
      TRY_VOID(repair_block(call, fd, repair, bad, block));
  }
  if (repair.lost) return std::unexpected(*repair.lost);
  // The ordinary heal takes these over. Under the lock, no writer blames the remaining replicas
  // meanwhile.
  if (!repair.unwritable.empty()) {
    BrickLock lock = BrickLock::make(group_, inode, Extent::whole(ChangeType::data), call);
    if (!lock_all(lock, present, false)) return Healed::incomplete;
    const ChildSet recorded = blame_unless_last(group_, replicas_, inode, repair.unwritable);
    unlock_all(lock, present);
    if (recorded.empty()) return Healed::incomplete;
  }
  // The bad replica may be on a child that is down.
  if (present != group_.all()) return Healed::incomplete;
  TRY_VOID(clear_fault(group_, call, inode, ChangeType::data, found.witnesses));
  return repair.unwritable.empty() ? Healed::healed : Healed::incomplete;
}

Result<Void> Healer::repair_range(const Call& caller, const InodePtr& inode, std::size_t child,
                                  std::uint64_t offset, std::uint32_t bytes) {
  Repair repair{.present = present({}), .unwritable = {}, .lost = {}, .is_located = true};
  Call call = own_call(caller);
  BrickLock turn = BrickLock::of_healers(group_, inode, Extent::whole(ChangeType::data), call);
  if (repair.present.empty() || !lock_all(turn, repair.present, true))
    return group_.raise(Errno::again, "too few bricks are up, or the file is being healed");
  Result<Void> outcome = repair_block(call, Fd::anonymous(inode, O_RDWR), repair,
                                      ChildSet::of(child), {.offset = offset, .size = bytes});
  unlock_all(turn, repair.present);
  if (outcome && repair.lost) return std::unexpected(*repair.lost);
  if (outcome && !repair.unwritable.empty())
    return group_.raise(Errno::io, "the brick cannot write the blocks; check its disk");
  return outcome;
}

/// The replicas that may be unable to read the block. A brick of GlusterFS sums up what it could
/// read and reports no error, so all are suspect where the checksums differ.
/// cost  1 round trip. Suspends.
ChildSet Healer::suspects(Call& call, const FdPtr& fd, ChildSet replicas, Part block) {
  const auto answers = group_.wind_all(
      replicas, call, Rchecksum{.fd = fd, .offset = block.offset, .len = block.size});
  const ChildSet summed = succeeded(answers);
  const ChildSet alike =
      most_alike(summed, [&](std::size_t child) { return (*answers[child])->strong_checksum; });
  return alike == summed ? replicas - summed : replicas;
}

/// Locks the whole file, because it restores the file's times.
/// cost  about 25 round trips for one bad sector. Suspends.
/// errors  a child's, other than damage
Result<Void> Healer::repair_block(Call& call, const FdPtr& fd, Repair& repair, ChildSet suspects,
                                  Part block) {
  const InodePtr& inode = fd->inode();
  BrickLock lock = BrickLock::make(group_, inode, Extent::whole(ChangeType::data), call);
  if (!lock_all(lock, repair.present, false)) return group_.raise(Errno::notconn);
  Inspection found;
  ChildSet good;
  const auto repair_replica = [&](std::size_t child) -> Result<Void> {
    std::vector<Part> parts;
    if (repair.is_located)
      parts.push_back(block);
    else
      TRY_VOID(find_unreadable(call, fd, child, block, parts));
    const ChildSet copy = ChildSet::of(child);
    ChildSet written;
    for (const Part part : parts) {
      const Result<Payload> data = read_from_any(call, fd, good, part);
      if (!data) {
        const std::uint64_t size = std::max(found.seen[child]->stat.size, part.offset);
        const auto within =
            static_cast<std::uint32_t>(std::min<std::uint64_t>(part.size, size - part.offset));
        written = copy;
        if (!restore_from_stale(call, fd, child, repair.present - group_.arbiters() - copy,
                                {part.offset, within}))
          repair.lost = data.error();
      }
      if (!data || data->empty()) continue;
      const auto put =
          group_.wind(child, call, Write{.fd = fd, .offset = part.offset, .data = *data});
      if (!put || put->written != data->size()) repair.unwritable.add(child);
      written = copy;
    }
    const ChildSet whole =
        restore_after_writes(group_, call, inode, **found.answers[child], written);
    repair.unwritable |= written - succeeded(group_.wind_all(whole, call, Fsync{.fd = fd}));
    return Void{};
  };
  Result<Void> outcome = Void{};
  const auto repair_all = [&] {
    found = look(call, Loc::of(inode), request_lost_by_writes(), repair.present);
    good = assess(found.seen, group_.arbiters()).data;
    if (!found.is_complete()) outcome = std::unexpected(most_relevant_error(found.answers));
    for (const std::size_t child : good& suspects)
      if (outcome) outcome = repair_replica(child);
  };
  if (!with_times_locked(call, inode, repair.present, repair_all))
    outcome = group_.raise(Errno::notconn);
  unlock_all(lock, repair.present);
  return outcome;
}

/// A replica that has missed changes still has most blocks in their current state. The child takes
/// a block of the `others` only if it matches the checksum that the child has for it. Returns
/// whether all blocks are restored. cost  2 round trips for each block and replica. Suspends.
bool Healer::restore_from_stale(Call& call, const FdPtr& fd, std::size_t child, ChildSet others,
                                Part part) {
  // A brick that does not know this request would ignore the condition too.
  if (const auto known =
          group_.wind(child, call, bitrot::request(bitrot::Request::check_computed, fd->gfid()));
      !known && known.error() != Errno::again)
    return false;
  bool is_complete = true;
  for (std::uint32_t at = 0; at < part.size; at += sector_bytes) {
    const Read read{
        .fd = fd, .offset = part.offset + at, .size = std::min(sector_bytes, part.size - at)};
    const auto restores = [&](std::size_t other) {
      const Result<Read::Reply> got = group_.read(other, call, read);
      if (!got) return false;
      std::string block = got->data.to_string();
      block.resize(read.size);
      const std::uint32_t sum = block_checksums::of(std::as_bytes(std::span(block)));
      const auto put =
          group_.wind(child, call,
                      Write{.fd = fd,
                            .offset = read.offset,
                            .data = Payload(IoBuf::copy_of(block)),
                            .xdata = bitrot::confirmation(fd->gfid(), 0, {&sum, 1}).xdata});
      return put && put->written == block.size();
    };
    bool is_restored = false;
    for (const std::size_t other : others) is_restored = is_restored || restores(other);
    if (is_restored)
      reached("replicate heal: a stale replica supplies a block that has the right checksum");
    is_complete = is_complete && is_restored;
  }
  return is_complete;
}

/// Splits a part of more than one sector at a sector boundary.
std::pair<Healer::Part, Healer::Part> Healer::halves_of(Part part) {
  const std::uint32_t first = std::max(part.size / sector_bytes / 2, 1u) * sector_bytes;
  return {{.offset = part.offset, .size = first},
          {.offset = part.offset + first, .size = part.size - first}};
}

/// Appends the runs of sectors in `part` that the child cannot read, by bisection.
/// Suspends. errors  the child's, other than damage
Result<Void> Healer::find_unreadable(Call& call, const FdPtr& fd, std::size_t child, Part part,
                                     std::vector<Part>& found) {
  const Result<Payload> data = read_from_any(call, fd, ChildSet::of(child), part);
  if (data) return Void{};
  if (!is_damage(data.error().code)) return std::unexpected(data.error());
  if (part.size > sector_bytes) {
    const auto [first, second] = halves_of(part);
    TRY_VOID(find_unreadable(call, fd, child, first, found));
    return find_unreadable(call, fd, child, second, found);
  }
  if (!found.empty() && found.back().offset + found.back().size == part.offset)
    found.back().size += part.size;
  else
    found.push_back(part);
  return Void{};
}

/// Reads all of `part`, or up to the end of the file, piecing it together from `replicas` if
/// necessary. The caller holds a lock on it. `outvoted` receives the replicas whose unconfirmed
/// blocks differ from the result. Suspends.
/// errors  io: some sector cannot be read on any replica · a child's
Result<Payload> Healer::read_from_any(Call& call, const FdPtr& fd, ChildSet replicas, Part part,
                                      ChildSet* outvoted) {
  for (const std::size_t child : replicas) {
    const Read op{.fd = fd, .offset = part.offset, .size = part.size};
    Result<Read::Reply> read = group_.read(child, call, op);
    if (!read && !is_damage(read.error().code)) return std::unexpected(read.error());
    if (!read) continue;
    TRY(const ChildSet differing, confirm_read(group_, replicas_, call, child, op, *read));
    if (outvoted != nullptr) *outvoted |= differing;
    return std::move(read->data);
  }
  if (replicas.size() < 2 || part.size <= sector_bytes)
    return group_.raise(Errno::io,
                        fmt::format("no good copy can read the {} bytes at offset {}: overwrite "
                                    "them, or restore the file from a backup",
                                    part.size, part.offset));
  const auto [first, second] = halves_of(part);
  TRY(Payload data, read_from_any(call, fd, replicas, first));
  if (data.size() < first.size) return data;
  TRY(const Payload rest, read_from_any(call, fd, replicas, second));
  data.append(rest);
  return data;
}

}  // namespace ashlar::replicate
