// Brings the destination of a copy to its source, and marks both so that a rebalance leaves them.
#include "xlators/cluster/distribute/clones.h"

#include <array>

#include "protocol/cluster/clones.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/layout/placement.h"
#include "xlators/cluster/distribute/migration/client.h"
#include "xlators/cluster/distribute/namespace/lookup.h"

namespace ashlar::distribute {

/// Decides whether the file with the name `destination` may be placed on `child`, which has its
/// source and can share extents. Suspends.
/// peer  a subvolume of the class to which the destination belongs
/// cost  0 while the layout and the free space are cached
bool Clones::may_join_source(Call& call, const Loc& destination, Child child, Child peer) {
  if (!parts_.placement.is_same_class(child, peer)) return false;
  const Result<LayoutPtr> layout = parts_.directories.layout_of(call, destination.parent);
  if (!layout || (**layout)[child].presence != Presence::present) return false;
  parts_.placement.refresh_space(call, destination.parent);
  return is_up_[child] && !is_decommissioned_[child] && !parts_.placement.is_full(child);
}

Result<CopyFileRange::Reply> Clones::copy(Call& call, const CopyFileRange& op) {
  TRY_VOID(clones::check_request(op, name()));
  CopyFileRange request = op;
  std::optional<std::uint64_t> source_size = op.xdata.get_int(clones::file_size_key);
  request.xdata.erase(clones::file_size_key);
  TRY(const Child child, is_single() ? 0 : parts_.lookup.cached_of(call, op.from->inode()));
  TRY(const Child other, is_single() ? 0 : parts_.lookup.cached_of(call, op.to->inode()));
  TRY_VOID(clones::admit(subvolume(child), call, request));
  if (other != child) {
    const Result<bool> has_moved = bring_destination(call, request, child, source_size);
    if (!has_moved)
      log_.info("<gfid:{}>: cannot migrate to its source on {}, so the data is copied: {}",
                op.to->gfid().text(), child_name(child), describe(has_moved.error()));
    if (!has_moved.value_or(false)) return raise(Errno::xdev);
  }
  Result<CopyFileRange::Reply> reply =
      is_single() ? at(child, call, request) : migration_.fop(call, request);
  if (!reply) {
    // A file may have migrated, or need to. The caller's reads and writes follow it.
    const bool may_be_gone = is_absent(reply.error().code) || reply.error() == Errno::badfd;
    const bool may_overflow = reply.error() == Errno::nospc && !is_single();
    return may_be_gone || may_overflow ? raise(Errno::xdev) : std::move(reply);
  }
  migration_.record_write(*op.to->inode(), child);
  const std::uint64_t size_min = options_.clone_size_min.bytes;
  const bool is_new_clone = other != child || reply->prestat.size == 0 || reply->copied >= size_min;
  if (is_new_clone && clones::expects_sharing(request) &&
      source_size.value_or(reply->stat.size) >= size_min)
    mark(op, child);
  return reply;
}

Result<Iatt> Clones::attributes(Call& call, const InodePtr& file, Child child) {
  Fstat ask{.fd = Fd::anonymous(file, O_RDONLY)};
  TRY(const Fstat::Reply reply, at(child, call, ask));
  return reply.stat;
}

/// A file that has only been extended with a hole has no data. Suspends.
/// cost  1 round trip
Result<bool> Clones::has_data(Call& call, const InodePtr& file, Child child) {
  Seek seek{.fd = Fd::anonymous(file, O_RDONLY), .what = SeekWhat::data};
  const Result<Seek::Reply> found = at(child, call, seek);
  if (!found && found.error() != Errno::nxio) return std::unexpected(found.error());
  return found.has_value();
}

/// Migrates the destination to `child` if that is cheap and saves enough space. Returns whether it
/// has migrated. Suspends.
Result<bool> Clones::bring_destination(Call& call, const CopyFileRange& op, Child child,
                                       std::optional<std::uint64_t> source_size) {
  if (!clones::expects_sharing(op)) return false;
  Call own = as_root(call);
  if (!source_size) {
    TRY(const Iatt source, attributes(own, op.from->inode(), child));
    if (phase_of(source) != Phase::normal) return false;
    source_size = source.size;
  }
  if (*source_size < options_.clone_size_min.bytes) return false;
  const InodePtr file = op.to->inode();
  TRY(const Child from, parts_.lookup.cached_of(own, file));
  TRY(const bool is_filled, has_data(own, file, from));
  if (is_filled) return false;
  return migrate(file, from, child);
}

Result<bool> Clones::migrate(const InodePtr& file, Child from, Child to) {
  const Shield shield;  // an interrupted migration would be left to the next rebalance
  Call call = as_root({.pid = pids::rebalance});
  Migrator::Policy policy{.even_to_fuller = true, .moves_clones = true, .target = to};
  TRY(const std::optional<Loc> name,
      Migrator(parts_, call, {}).name_in_mount(from, file->gfid(), policy));
  if (!name || !may_join_source(call, *name, to, from)) return false;
  TRY(const Migrator::Outcome outcome, Migrator(parts_, call, policy).migrate(*name));
  return outcome.verdict == Verdict::moved;
}

/// The source is marked too: if it migrated alone, it would become one more full copy. A missing
/// mark costs only space, so the copy succeeds without it. Suspends.
/// cost  1 round trip
void Clones::mark(const CopyFileRange& op, Child child) {
  parallel(std::array{op.from, op.to}, [&](const FdPtr& fd) {
    Call call = as_root({.pid = pids::rebalance});
    Setxattr set{.loc = Loc::of(fd->inode())};
    set.dict.set_bytes(DictKey(xattrs_.clone), "1");
    if (const auto done = at(child, call, set); !done && !is_absent(done.error().code))
      log_.warning("<gfid:{}>: cannot set {}: {}; a rebalance may turn it into a full copy",
                   fd->gfid().text(), xattrs_.clone, describe(done.error()));
    return Void{};
  });
}

std::optional<Child> Clones::take_place(Call& call, Mknod& op) {
  const std::optional<Gfid> source = op.xdata.get_gfid(clones::beside_key);
  op.xdata.erase(clones::beside_key);
  if (!source || is_single() || !op.loc.parent) return std::nullopt;
  // After an error the file gets its usual place, and the copy goes through the client.
  const Result<Child> child = parts_.lookup.cached_of(call, inodes().intern(*source, S_IFREG));
  const std::optional<Gfid> first_block = op.xdata.get_gfid(class_keys::beside);
  const Result<Child> peer =
      first_block ? parts_.lookup.cached_of(call, inodes().intern(*first_block, S_IFREG)) : child;
  if (!child || !peer || !may_join_source(call, op.loc, *child, *peer) ||
      clones::ask(subvolume(*child), call, *source) != clones::Support::shares)
    return std::nullopt;
  return *child;
}

Ipc::Reply Clones::best_support(const Call& call) {
  const auto answers = parallel(all_, [&](Child child) -> Result<Ipc::Reply> {
    return is_up_[child] ? clones::query(subvolume(child), call)
                         : clones::answer(clones::Support::none);
  });
  clones::Support best = clones::Support::none;
  std::uint64_t block = clones::block_bytes;
  for (const auto& answer : answers) {
    best = std::max(best, clones::support_in(answer));
    if (answer) block = std::max(block, clones::block_bytes_in(answer->xdata));
  }
  return clones::answer(best, block);
}

}  // namespace ashlar::distribute
