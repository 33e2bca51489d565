// Chooses the new subvolume of a file that has outgrown its own, and migrates the file there.
#include "xlators/cluster/distribute/migration/overflow.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>

#include "protocol/keys.h"
#include "xlators/cluster/common/whole_read.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/layout/placement.h"

namespace ashlar::distribute {

/// Returns true if the file has left `full`, and the fop is to be repeated. The other fops of this
/// client that fail meanwhile wait here, and find the file migrated. Suspends
bool Overflow::make_room(const InodePtr& file, Child full, const Growth& growth) {
  const Shield shield;  // an interrupted migration would be left to the next rebalance
  const std::lock_guard lock(state_of(*file).overflowing);
  Result<bool> has_left = migrate(file, full, growth);
  // Other clients can cancel the migration by their changes.
  for (int attempt = 1;
       attempt < retry_limits::overflow && !has_left && has_left.error() == Errno::again; ++attempt)
    has_left = migrate(file, full, growth);
  if (!has_left)
    log_.warning("<gfid:{}>: {} is full, and the file cannot go on elsewhere: {}",
                 file->gfid().text(), child_name(full), describe(has_left.error()));
  return has_left.value_or(false);
}

/// Returns false if no subvolume has room, or the file has no name under which it could migrate.
/// errors  busy: the migrator has skipped the file · the migrator's. Suspends
Result<bool> Overflow::migrate(const InodePtr& file, Child full, const Growth& growth) {
  Call call = as_root({.pid = pids::rebalance});
  Lookup look{.loc = Loc::of(file)};
  const Result<Lookup::Reply> now = parts_.lookup.discover(call, look);
  if (!now) return is_absent(now.error().code) ? Result<bool>(false) : std::unexpected(now.error());
  if (state_of(*file).cached != full) return true;

  // A fallocate that has failed may have allocated a part of its range.
  const std::uint64_t used = now->stat.blocks * 512;
  const std::uint64_t end = (growth.is_append ? now->stat.size : growth.offset) + growth.bytes;
  const std::uint64_t needed = std::min(used + growth.bytes, std::max({used, now->stat.size, end}));
  // The file must have more room to grow than it has now, or it could go back and forth.
  parts_.placement.read_space(call, inodes().root());
  const std::uint64_t wanted = needed + parts_.placement.space()[full].available_bytes + 1;
  if (std::ranges::none_of(parts_.placement.space(),
                           [&](const Space& space) { return space.available_bytes >= wanted; }))
    return false;

  Migrator::Policy policy{.even_to_fuller = true, .with_hard_links = true, .moves_clones = true};
  const Result<std::optional<Loc>> name =
      Migrator(parts_, call, {}).name_in_mount(full, file->gfid(), policy);
  if (!name && !is_absent(name.error().code)) return std::unexpected(name.error());
  if (name && *name) {
    TRY(const LayoutPtr layout, parts_.directories.complete_layout(call, (*name)->parent));
    policy.target = parts_.placement.place_with_room(*layout, full, wanted);
    if (!policy.target) return false;
    TRY(const Migrator::Outcome outcome, Migrator(parts_, call, policy).migrate(**name));
    if (outcome.verdict == Verdict::skipped)
      return raise(outcome.reason == SkipReason::changing ? Errno::again : Errno::busy,
                   outcome.why);
    if (outcome.verdict == Verdict::moved)
      log_.info("{}: migrated to {}, because {} is full", describe(**name),
                child_name(*policy.target), child_name(full));
  }
  // Another client may have migrated the file instead.
  TRY(const Child child, parts_.lookup.relocate(call, file));
  return child != full;
}

/// An append that has failed on a set of bricks may have reached some of them and have migrated
/// with the file, and must not be there twice. Returns the reply for the part that the file has, or
/// nothing if it has none.
/// errors  nospc: that is uncertain. Suspends; cost 0 to 2 round trips
Result<std::optional<Write::Reply>> Overflow::find_append(const Write& op, Child full,
                                                          const Error& failure) {
  if (xlator().children()[full]->children().empty()) return std::nullopt;
  const InodePtr file = op.fd->inode();
  Call call = as_root({.pid = pids::rebalance});
  Stat ask{.loc = Loc::of(file)};
  TRY(const Stat::Reply now, migration_.on_file(call, ask));
  const std::uint64_t end = now.stat.size;
  if (const std::optional<std::int64_t> before =
          failure.xdata.get_int(partial_write::size_before)) {
    const auto begin = static_cast<std::uint64_t>(*before);
    if (end == begin) return std::nullopt;
    if (end > begin && end - begin <= op.data.size()) {
      const auto bytes = static_cast<std::uint32_t>(end - begin);
      const Read whole{.fd = Fd::anonymous(file, O_RDONLY), .offset = begin, .size = bytes};
      TRY(const Read::Reply tail, cluster::read_whole(whole, name(), [&](Read& part) {
            return migration_.on_file(call, part);
          }));
      Write::Reply done{.written = bytes, .prestat = now.stat, .poststat = now.stat};
      done.prestat.size = begin;
      if (tail.data.to_string() == op.data.to_string().substr(0, bytes)) return done;
    }
  } else if (end == op.offset || end == state_of(*file).size_after_append) {
    return std::nullopt;
  }
  return raise(Errno::nospc, fmt::format("<gfid:{}> has migrated off the full {}, and may have a "
                                         "part of this append",
                                         file->gfid().text(), child_name(full)));
}

}  // namespace ashlar::distribute
