// Heals the data of a file, block by block.
#include <fcntl.h>

#include "core/check.h"
#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/heal.h"
#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/common/heal/holes.h"
#include "xlators/cluster/replicate/failed_sync.h"
#include "xlators/cluster/replicate/heal/estimate.h"
#include "xlators/cluster/replicate/heal/healer.h"
#include "xlators/cluster/replicate/heal/latest_times.h"

namespace ashlar::replicate {
namespace {

constexpr std::uint64_t unit = 128 << 10;
constexpr std::size_t blocks_at_once = 4;
constexpr std::uint64_t locked_bytes_max = 4 << 20;

std::string encode_number(std::uint64_t number) {
  return std::string(reinterpret_cast<const char*>(&number), sizeof number);
}

bool is_zero(const Payload& data) {
  for (const IoBuf& buffer : data.buffers())
    if (buffer.text().find_first_not_of('\0') != std::string_view::npos) return false;
  return true;
}

/// The sync also ends the damage that failed write-backs had done to the sinks when the heal began.
Fsync sync_of_sinks(const FdPtr& fd, const ReplicaStates& seen, bool is_source_intact) {
  Fsync op{.fd = fd};
  std::string losses;
  for (const std::size_t child : with_loss(seen))
    losses += lost_writes::list_item(seen[child]->loss);
  if (is_source_intact)
    op.xdata.set_bytes(lost_writes::repaired_key, std::move(losses));
  else
    op.xdata.set_int(lost_writes::accepted_key, 1);
  return op;
}

}  // namespace

struct Healer::DataPlan : Plan {
  ReplicaStates seen;
  Witnesses before;
  /// Unblamed replicas of the full size when the heal began. They supply what the source cannot
  /// read.
  ChildSet spares;
  /// Sinks that have every acknowledged change, and differ from the source only by changes in
  /// doubt. They are never blamed or truncated for the heal, and so stay valid at every step.
  ChildSet peers;
  std::optional<Error> unreadable;  ///< Set if no replica could read some part.
  /// The result of a sync after `seen` was read. A failure can have changed the source's size.
  Source first_sync = Source::intact;
  std::uint64_t size = 0;
  bool is_full = false;      ///< Copy everything, without comparing checksums.
  bool is_sparse = false;    ///< The source has holes, which the sinks are to keep.
  bool fills_holes = false;  ///< The source has no holes, but a sink does.
  /// The whole file stays locked from the choice of the source to the end of the heal.
  bool stays_locked = false;
  /// No replica is known to differ from the source yet, so the file keeps its ctime.
  bool is_unchanged = false;
  std::string key;  ///< The key for chunk checksums; empty if a brick does not support them.

  std::uint64_t size_of(std::size_t child) const { return seen[child]->stat.size; }
  bool all_empty() const {
    return std::ranges::none_of(seen, [](const auto& one) { return one && one->stat.size > 0; });
  }
};

Result<Healed> Healer::heal_data(const Call& caller, const InodePtr& inode,
                                 const HealRequest& request) {
  const InodePtr keep = inode;
  const ChildSet present = this->present(request);
  if (present.empty()) return Healed::incomplete;
  locks_.close(*inode, ChangeType::data);
  Call call = own_call(caller, *inode);
  BrickLock turn = BrickLock::of_healers(group_, inode, Extent::whole(ChangeType::data), call);
  // Another healer would not carry out an administrator's choice, so that waits for its turn.
  if (!lock_all(turn, present, request.op == HealOp::none)) return Healed::incomplete;
  const Open open{.loc = Loc::of(inode), .flags = O_RDWR | O_LARGEFILE};
  Answers<Open> opened = group_.wind_all(present, call, open);
  Result<Healed> outcome = Healed::incomplete;
  if (succeeded(opened) == present) {
    std::array<FdPtr, children_max> fds;
    for (const std::size_t child : present) fds[child] = (*opened[child])->fd;
    opened.clear();
    const FdPtr fd = group_.make_fd(inode, O_RDWR, call.pid, std::move(fds));
    // Replicas that can complete each other do so before one of them becomes the only source.
    Result<Healed> repaired = repair_unreadable(call, fd, present);
    outcome = heal_data_of(call, fd, present, request);
    // The heal may have found bad blocks on its source, which the new replicas can supply now.
    if (outcome == Healed::healed) repaired = repair_unreadable(call, fd, present);
    if (outcome && outcome != Healed::split_brain)
      outcome = repaired ? worse(*outcome, *repaired) : repaired;
  }
  unlock_all(turn, present);
  replicas_.forget(*inode);
  return outcome;
}

/// The caller holds the healers' lock.
Result<Healed> Healer::heal_data_of(Call& call, const FdPtr& fd, ChildSet present,
                                    const HealRequest& request) {
  const InodePtr& inode = fd->inode();
  BrickLock lock = BrickLock::make(group_, inode, Extent::whole(ChangeType::data), call);
  if (!lock_all(lock, present, false)) return Healed::incomplete;
  Healed outcome = Healed::incomplete;
  std::optional<DataPlan> plan = plan_data(call, inode, present, request, outcome);
  // The next step can blame the absent replicas, which is right only if the source is intact.
  if (plan && !absent_and_unblamed(plan->seen).empty() &&
      verify_source(call, inode, plan->source, plan->sources, plan->seen) == Source::unusable) {
    plan.reset();
    outcome = Healed::incomplete;
  }
  Result<Void> cut = Void{};
  if (plan)
    cut = blame_absent(call, inode, ChangeType::data, plan->before, plan->sinks - plan->peers);
  if (plan && cut) cut = truncate_sinks(call, fd, *plan);
  if (plan && cut) cut = extend_peers(call, fd, *plan);
  const bool stays_locked = plan && cut && plan->stays_locked;
  if (!stays_locked) unlock_all(lock, present);
  if (!cut) return std::unexpected(cut.error());
  if (!plan) return outcome;
  const Result<Healed> healed = fill_sinks(call, fd, *plan, lock);
  if (stays_locked) unlock_all(lock, present);
  return healed;
}

/// Copies the data and withdraws the blame. `lock` covers the whole file, and the caller holds it
/// only if DataPlan::stays_locked is set.
Result<Healed> Healer::fill_sinks(Call& call, const FdPtr& fd, DataPlan& plan, BrickLock& lock) {
  const InodePtr& inode = fd->inode();
  const Result<Void> copied = copy_data(call, fd, plan);
  if (!copied) {
    // The changelog stays, so a later heal starts over.
    group_.log().info("<gfid:{}>: the data heal stopped and will be retried: {}",
                      inode->gfid().text(), describe(copied.error()));
    return Healed::incomplete;
  }
  if (plan.unreadable) return std::unexpected(*plan.unreadable);
  const bool has_copied = !(plan.sinks - group_.arbiters()).empty();
  Source source =
      has_copied || with_loss(plan.seen).contains(plan.source)
          ? verify_source(call, inode, plan.source, plan.sources | plan.peers, plan.seen)
          : Source::intact;
  if (source == Source::intact) source = plan.first_sync;
  if (source == Source::unusable) return Healed::incomplete;
  if (source == Source::damaged_but_last) plan.healed = keep_dirty(call, inode, plan.healed);
  // The data is synced before the lock is taken, as that may take long.
  if (group_.options().ensure_durability || !with_loss(plan.seen).empty()) {
    const Fsync sync = sync_of_sinks(fd, plan.seen, source == Source::intact);
    plan.healed &= succeeded(group_.wind_all(plan.healed, call, sync));
  }
  if (!plan.stays_locked && !lock_all(lock, plan.present, false)) return Healed::incomplete;
  // Clients can do without the source if it has peers, and its attributes are then stale. They may
  // also have read from the peers during the heal, so the ctime advances again.
  if (!plan.peers.empty() &&
      !(still_good(call, fd, plan).contains(plan.source) &&
        (plan.is_unchanged || renew_ctime(group_, call, inode, plan.source, plan.present)))) {
    if (!plan.stays_locked) unlock_all(lock, plan.present);
    return Healed::incomplete;
  }
  const auto finish = [&] {
    plan.healed = finish_data(group_, call, inode, plan.source, plan.healed);
  };
  if (!with_times_locked(call, inode, plan.present, finish)) {
    if (!plan.stays_locked) unlock_all(lock, plan.present);
    return Healed::incomplete;
  }
  plan.healed = make_durable(call, inode, S_IFREG, plan.healed);
  const ChildSet unhealed = plan.sinks - plan.healed;
  check(plan.sinks.contains(plan.healed), "only a sink counts as healed");
  // The next heal must not choose a peer that cannot be written.
  if (const ChildSet failed_peers = unhealed & plan.peers; !failed_peers.empty())
    blame_unless_last(group_, replicas_, inode, failed_peers);
  const auto undone = undo(call, inode, {ChangeType::data}, plan.before, unhealed);
  if (!plan.stays_locked) unlock_all(lock, plan.present);
  if (!undone) return std::unexpected(undone.error());
  return unhealed.empty() ? Healed::healed : Healed::incomplete;
}

/// The caller has locked the whole file. If there is nothing to copy, returns nothing and sets
/// `outcome`.
std::optional<Healer::DataPlan> Healer::plan_data(Call& call, const InodePtr& inode,
                                                  ChildSet present, const HealRequest& request,
                                                  Healed& outcome) {
  const Inspection found = look_and_blame_damaged(call, inode, present);
  const auto direction = this->direction(found, ChangeType::data);
  if (!direction) return std::nullopt;
  DataPlan plan;
  plan.present = present;
  plan.seen = found.seen;
  plan.before = found.witnesses;
  plan.sources = direction->sources;
  if (plan.sources.empty()) {
    // A replica that heal has not finished is empty whatever the file has had.
    const ChildSet unfinished = self_accused(plan.before, ChangeType::data);
    const bool is_empty_file = plan.all_empty() && (unfinished - group_.arbiters()).empty();
    const auto winner = is_empty_file
                            ? std::optional<std::size_t>(0)
                            : pick_winner(group_.options().favorite_child, request, plan.seen,
                                          group_.all() - group_.arbiters(), unfinished);
    outcome = Healed::split_brain;
    if (!winner) {
      reached("replicate heal: data is in split brain");
      post_split_brain(*inode, "data");
      return std::nullopt;
    }
    if (!commit_source(call, inode, *winner, plan)) return std::nullopt;
  } else {
    const ChildSet counting = plan.sources - group_.arbiters();
    bool sizes_differ = false;
    for (const std::size_t child : counting)
      sizes_differ = sizes_differ || plan.size_of(child) != plan.size_of(counting.front());
    // Damaged replicas may differ in any way, and none of them is better than another.
    const bool are_all_damaged = !counting.empty() && with_loss(plan.seen).contains(counting);
    if (are_all_damaged && !absent_and_unblamed(plan.seen).empty()) return std::nullopt;
    if (sizes_differ || direction->has_witness(plan.sources) ||
        (are_all_damaged && present == group_.all())) {
      ChildSet best;
      const auto rank = [&](std::size_t child) {
        return std::tuple(plan.size_of(child), direction->witness[child],
                          plan.seen[child]->stat.ctime.sec);
      };
      for (const std::size_t child : counting.empty() ? plan.sources : counting)
        if (best.empty() || rank(child) >= rank(best.front())) best = ChildSet::of(child);
      // Otherwise the next heal could take a partly written sink for the source.
      if (best != plan.sources && !are_all_damaged)
        plan.first_sync = verify_source(call, inode, best.front(), plan.sources, plan.seen);
      if (plan.first_sync == Source::unusable ||
          (best != plan.sources && !commit_source(call, inode, best.front(), plan))) {
        outcome = Healed::incomplete;
        return std::nullopt;
      }
    }
  }
  plan.sinks = plan.healed = present - plan.sources;
  choose_data_source(plan);
  for (const std::size_t child : direction->sources - group_.arbiters() - with_loss(plan.seen))
    if (plan.size_of(child) == plan.size &&
        !accused(found.witnesses, ChangeType::data).contains(child))
      plan.spares.add(child);
  const bool is_needed =
      is_due(plan.before, ChangeType::data, present) || !(plan.sinks - group_.arbiters()).empty();
  if (!is_needed) {
    outcome = Healed::clean;
    return std::nullopt;
  }
  if (group_.arbiters().contains(plan.source) && !plan.all_empty()) {
    outcome = Healed::incomplete;
    return std::nullopt;
  }
  return plan;
}

/// Records `winner` as the only source on the bricks, before anything is copied.
/// cost  2 to 4 round trips; 6 more if it lacks the latest times. Suspends.
bool Healer::commit_source(Call& call, const InodePtr& inode, std::size_t winner, DataPlan& plan) {
  // If the choice turned good replicas into sinks, the file would depend on the source's disk
  // alone. They become peers instead, unless they lack more than heal can copy under the lock.
  const std::uint64_t size = plan.size_of(winner);
  plan.stays_locked = !plan.sources.empty() && size <= locked_bytes_max;
  const ChildSet good =
      plan.sources - accused(plan.before, ChangeType::data) - with_loss(plan.seen);
  if (good.contains(winner))
    for (const std::size_t child : good - ChildSet::of(winner))
      if (group_.arbiters().contains(child) || plan.size_of(child) + locked_bytes_max >= size)
        plan.peers.add(child);
  plan.sources = ChildSet::of(winner);
  // A killed brick keeps the data of its last writes, but can lose their times.
  const ChildSet data_peers = plan.peers - group_.arbiters();
  bool has_times = with_latest_times(plan.seen, winner, data_peers) == winner;
  const auto restore_times = [&] {
    const Inspection now = look(call, Loc::of(inode), {}, plan.present);
    if (!now.is_complete()) return;
    const std::size_t latest = with_latest_times(
        now.seen, winner, data_peers - accused(now.witnesses, ChangeType::metadata));
    has_times = latest == winner || !copy_times(group_, call, inode, latest, plan.sources).empty();
  };
  if (!has_times && !(with_times_locked(call, inode, plan.present, restore_times) && has_times))
    return false;
  // Clients may have cached the content of a replica that loses. A later ctime of the winner can be
  // that of an interrupted heal, which has already replaced such content.
  plan.is_unchanged = (plan.peers | plan.sources) == group_.all();
  for (const std::size_t peer : data_peers)
    if (plan.seen[peer]->stat.ctime < plan.seen[winner]->stat.ctime) plan.is_unchanged = false;
  if (!plan.is_unchanged && !renew_ctime(group_, call, inode, winner, plan.present)) return false;
  if (!make_source(call, inode, ChangeType::data, winner, plan.before, plan.peers)) return false;
  // The end of the heal subtracts the changelog as it is now.
  const Inspection found = look(call, Loc::of(inode), {}, plan.present);
  plan.before = found.witnesses;
  return found.is_complete();
}

void Healer::choose_data_source(DataPlan& plan) const {
  ChildSet candidates = plan.sources - group_.arbiters();
  if (candidates.empty()) candidates = plan.sources;
  plan.source = choose_source(group_, candidates);
  const Iatt& stat = plan.seen[plan.source]->stat;
  plan.size = stat.size;
  for (const std::size_t child : assess(plan.seen, group_.arbiters()).data)
    invariant(plan.size_of(child) <= plan.size, "heal does not cut off what readers can see");
  plan.is_sparse = stat.blocks * 512 < stat.size;
  for (const std::size_t sink : plan.sinks) {
    const Iatt& there = plan.seen[sink]->stat;
    const bool has_holes = there.size < stat.size || there.blocks * 512 < there.size;
    plan.fills_holes = plan.fills_holes || (has_holes && !plan.is_sparse);
  }
  while (plan.key.size() < checksum_keys::key_bytes)
    plan.key += encode_number(group_.lane().random());
  bool all_empty = plan.size == 0;
  for (const std::size_t sink : plan.sinks) all_empty = all_empty && plan.size_of(sink) == 0;
  plan.is_full = group_.options().data_heal_algorithm == "full" ||
                 (group_.options().data_heal_algorithm.empty() && all_empty);
}

/// A file system reads a page before it changes a part of it. If the page in which the sink ends,
/// or is to end, cannot be read, it is therefore cut off first.
/// cost  1 to 3 round trips. Suspends.
Result<Ftruncate::Reply> Healer::truncate_sink(Call& call, const FdPtr& fd, DataPlan& plan,
                                               std::size_t sink) {
  constexpr std::uint64_t page_bytes_max = 64 << 10;
  const std::uint64_t end = std::min(plan.size_of(sink), plan.size);
  if (const std::uint64_t tail = end % page_bytes_max; tail > 0) {
    const auto read = read_from_any(call, fd, ChildSet::of(sink), {.offset = end - 1, .size = 1});
    if (!read && is_damage(read.error().code)) {
      plan.spares.remove(sink);
      TRY_VOID(group_.wind(sink, call, Ftruncate{.fd = fd, .offset = end - tail}));
    }
  }
  return group_.wind(sink, call, Ftruncate{.fd = fd, .offset = plan.size});
}

/// cost  as truncate_sink. Suspends.
Result<Void> Healer::truncate_sinks(Call& call, const FdPtr& fd, DataPlan& plan) {
  check(plan.sources.contains(plan.source) && (plan.sources & plan.sinks).empty(),
        "data heal copies from a source, and overwrites no source");
  check(!group_.arbiters().contains(plan.source) || plan.all_empty(),
        "the arbiter is never a source of data");
  const auto answers = group_.ask_all<Ftruncate>(plan.sinks - plan.peers, [&](std::size_t sink) {
    return truncate_sink(call, fd, plan, sink);
  });
  plan.healed &= succeeded(answers) | plan.peers;
  if (plan.sinks.empty() || !plan.healed.empty()) return Void{};
  return std::unexpected(most_relevant_error(answers));
}

/// Appends what the shorter peers lack. The parts are written in order, so that an interruption
/// leaves no zeros in place of data. The first begins at a multiple of 128 KiB, so that a small
/// file changes in one step. The caller has locked the whole file.
/// cost  2 round trips for each 128 KiB. Suspends.
/// errors  the source's
Result<Void> Healer::extend_peers(Call& call, const FdPtr& fd, DataPlan& plan) {
  std::uint64_t offset = plan.size;
  for (const std::size_t peer : plan.peers - group_.arbiters())
    if (plan.size_of(peer) < plan.size) offset = std::min(offset, plan.size_of(peer) / unit * unit);
  for (; offset < plan.size; offset += unit) {
    const auto size = static_cast<std::uint32_t>(std::min(unit, plan.size - offset));
    TRY_VOID(copy_part(call, fd, plan, {.offset = offset, .size = size}));
    if (plan.unreadable) return std::unexpected(*plan.unreadable);
  }
  return Void{};
}

/// Copies several blocks concurrently, each under its own range lock, so that clients can continue.
/// Holes are skipped only if the other good replicas have them too, because a hole of the source
/// can be damage that only they reveal.
/// cost  3 round trips for each equal block, 3 more for one that differs. Suspends.
/// errors  the source's · again: the source is now blamed
Result<Void> Healer::copy_data(Call& call, const FdPtr& fd, DataPlan& plan) {
  const std::uint64_t block = plan.is_sparse ? unit : unit * group_.options().data_heal_window;
  Semaphore slots(blocks_at_once);
  Nursery blocks;
  cluster::HoleSkipper holes(group_, fd, block);
  Result<Void> outcome = Void{};
  for (std::uint64_t offset = 0; offset < plan.size; offset += block) {
    if (slots.acquire() == Wake::canceled) outcome = group_.raise(Errno::canceled);
    if (!outcome || (plan.healed - group_.arbiters()).empty()) break;
    if (!plan.stays_locked) between_steps(*fd->inode(), offset == 0 ? 0 : block);
    const ChildSet in_use = (plan.sources | plan.spares | plan.healed) - group_.arbiters();
    if (plan.is_sparse) offset = holes.skip(call, in_use, offset, plan.size);
    blocks.spawn([&, offset] {
      const auto size = static_cast<std::uint32_t>(std::min(block, plan.size - offset));
      const Result<Void> copied = copy_block(call, fd, plan, {.offset = offset, .size = size});
      if (!copied) outcome = copied;
      slots.release();
    });
  }
  blocks.join();
  return outcome;
}

/// errors  as copy_data
Result<Void> Healer::copy_block(Call& call, const FdPtr& fd, DataPlan& plan, Part block) {
  BrickLock lock =
      BrickLock::make(group_, fd->inode(), Extent::bytes(block.offset, block.size), call);
  if (is_stopping() || (!plan.stays_locked && !lock_all(lock, plan.present, false)))
    return group_.raise(Errno::canceled);
  const std::vector<Part> parts =
      plan.is_full ? std::vector{block} : parts_that_differ(call, fd, plan, block);
  Result<Void> copied = Void{};
  if (!parts.empty() && !still_good(call, fd, plan).contains(plan.source))
    copied = group_.raise(Errno::again, "a client has blamed the heal source meanwhile");
  for (std::size_t i = 0; i < parts.size() && copied; ++i)
    copied = copy_part(call, fd, plan, parts[i]);
  if (!plan.stays_locked) unlock_all(lock, plan.present);
  return copied;
}

/// A client that does not reach the source may have written to the others since: it has blamed the
/// source then, and what it wrote must not be overwritten. Returns the children whose blame has not
/// changed since the heal began. cost  1 round trip. Suspends.
ChildSet Healer::still_good(Call& call, const FdPtr& fd, const DataPlan& plan) {
  const Inspection now = look(call, Loc::of(fd->inode()), {}, plan.present);
  if (!now.is_complete()) return {};
  ChildSet right = plan.present;
  for (const std::size_t child : plan.present)
    for (const std::size_t other : plan.present)
      if (now.witnesses[child]->pending[other][ChangeType::data] !=
          plan.before[child]->pending[other][ChangeType::data])
        right.remove(other);
  for (const std::size_t child : with_loss(now.seen))
    if (now.seen[child]->loss != plan.seen[child]->loss) right.remove(child);
  return right;
}

/// Reads from the source; what that cannot read comes from the spares, and the file is marked for
/// repair. A peer's bytes can differ from the source's, so the source gets them too. It also does
/// if other replicas have outvoted it. Suspends.
/// errors  again: the source has rejected them · as read_from_any
Result<Payload> Healer::read_good(Call& call, const FdPtr& fd, const DataPlan& plan, Part part) {
  const ChildSet source = ChildSet::of(plan.source);
  ChildSet outvoted;
  Result<Payload> data = read_from_any(call, fd, source, part, &outvoted);
  if (data ? !outvoted.contains(plan.source) : !is_damage(data.error().code)) return data;
  if (!data) {
    mark_fault(group_, fd->inode(), ChangeType::data,
               look(call, Loc::of(fd->inode()), {}, plan.present).witnesses);
    const ChildSet spares = (plan.spares - source) & still_good(call, fd, plan);
    if (!spares.empty()) data = read_from_any(call, fd, spares | source, part);
    if (!data || data->empty() || (spares & plan.peers).empty()) return data;
  }
  const auto stored =
      group_.wind(plan.source, call, Write{.fd = fd, .offset = part.offset, .data = *data});
  if (stored && stored->written == data->size()) return data;
  blame_unless_last(group_, replicas_, fd->inode(), source);
  return group_.raise(Errno::again, "the source can neither read nor rewrite a part of the file");
}

/// The parts of a block that must be copied. GlusterFS's bricks checksum only the whole block.
/// cost  1 round trip. Suspends.
std::vector<Healer::Part> Healer::parts_that_differ(Call& call, const FdPtr& fd, DataPlan& plan,
                                                    Part block) {
  Rchecksum op{.fd = fd, .offset = block.offset, .len = block.size};
  op.xdata.set_int(keys::check_zero_filled, 1);
  // The heal of another block may meanwhile find that a brick has no chunk checksums.
  const bool asks_for_chunks = !plan.key.empty();
  if (asks_for_chunks) op.xdata.set_bytes(checksum_keys::pieces, plan.key);
  const ChildSet asked = (plan.healed - group_.arbiters()) | ChildSet::of(plan.source);
  const auto answers = group_.wind_all(asked, call, op);
  if (succeeded(answers) != asked) return {block};
  const Rchecksum::Reply& right = **answers[plan.source];
  if (asks_for_chunks) {
    std::vector<std::string_view> sums;
    for (const std::size_t child : asked)
      if (const auto theirs = (*answers[child])->xdata.get_bytes(checksum_keys::pieces))
        sums.push_back(*theirs);
    if (sums.size() == asked.size())
      return chunks_that_differ(
          right.xdata.get_bytes(checksum_keys::pieces).value_or(std::string_view()), sums, plan,
          block);
    plan.key.clear();
    return parts_that_differ(call, fd, plan, block);
  }
  if (plan.fills_holes && right.xdata.get_int(keys::is_zero_filled).value_or(0) != 0)
    return {block};
  for (const std::size_t child : asked)
    if ((*answers[child])->strong_checksum != right.strong_checksum ||
        (*answers[child])->weak_checksum != right.weak_checksum)
      return {block};
  return {};
}

/// Compares chunk checksums. Merges parts that lie close together, because another message costs
/// more than the bytes between them.
std::vector<Healer::Part> Healer::chunks_that_differ(std::string_view right,
                                                     std::span<const std::string_view> sums,
                                                     const DataPlan& plan, Part block) {
  constexpr std::uint64_t gap_max = 64 << 10;
  const std::string_view of_zeros("\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0", checksum_keys::sum_bytes);
  for (const std::string_view theirs : sums)
    if (theirs.size() != right.size()) return {block};
  std::vector<Part> parts;
  const std::uint64_t block_end = block.offset + block.size;
  for (std::size_t at = 0; at < right.size(); at += checksum_keys::sum_bytes) {
    const std::string_view sum = right.substr(at, checksum_keys::sum_bytes);
    // Zeros are written where the source has them on disk, so that both need the same space.
    const bool differs =
        (plan.fills_holes && sum == of_zeros) || std::ranges::any_of(sums, [&](auto theirs) {
          return theirs.substr(at, checksum_keys::sum_bytes) != sum;
        });
    if (!differs) continue;
    const std::uint64_t begin =
        block.offset + at / checksum_keys::sum_bytes * checksum_keys::piece_bytes;
    const std::uint64_t end = std::min(begin + checksum_keys::piece_bytes, block_end);
    if (parts.empty() || begin > parts.back().offset + parts.back().size + gap_max)
      parts.push_back({.offset = begin, .size = 0});
    parts.back().size = static_cast<std::uint32_t>(end - parts.back().offset);
  }
  return parts;
}

/// The caller has locked the block.
/// errors  as copy_data
Result<Void> Healer::copy_part(Call& call, const FdPtr& fd, DataPlan& plan, Part part) {
  const auto [offset, size] = part;
  const Result<Payload> read = read_good(call, fd, plan, part);
  if (!read && !is_damage(read.error().code)) return std::unexpected(read.error());
  // The sinks stay blamed, but get the rest of the file: the source's disk may fail further.
  if (!read) plan.unreadable = read.error();
  if (!read || read->empty()) return Void{};
  if (plan.is_unchanged)
    TRY_VOID(renew_ctime(group_, call, fd->inode(), plan.source, plan.present));
  plan.is_unchanged = false;
  const Payload& data = *read;
  const bool is_hole = plan.is_sparse && is_zero(data);
  const std::uint64_t end = offset + data.size();
  const auto answers = group_.ask_all<Write>(
      plan.healed - group_.arbiters(), [&](std::size_t sink) -> Result<Write::Reply> {
        const Write write{.fd = fd, .offset = offset, .data = data};
        Write::Reply skipped{.written = static_cast<std::uint32_t>(data.size())};
        // A hole stays one where the sink had nothing before.
        if (is_hole && offset >= plan.size_of(sink) && end < plan.size) return skipped;
        if (is_hole && plan.is_full && offset < plan.size_of(sink)) {
          const auto there =
              group_.wind(sink, call, Read{.fd = fd, .offset = offset, .size = size});
          if (there && there->data.size() == data.size() && is_zero(there->data)) return skipped;
        }
        return group_.wind(sink, call, write);
      });
  for (const std::size_t sink : plan.healed - group_.arbiters())
    if (!*answers[sink] || (*answers[sink])->written != data.size()) plan.healed.remove(sink);
  return Void{};
}

}  // namespace ashlar::replicate
