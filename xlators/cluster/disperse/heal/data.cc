// Rebuilds the fragments of a file, one window at a time.
#include <fcntl.h>

#include "core/check.h"
#include "core/runtime/reached.h"
#include "protocol/cluster/lost_writes.h"
#include "xlators/cluster/common/heal/holes.h"
#include "xlators/cluster/disperse/coding/payloads.h"
#include "xlators/cluster/disperse/heal/healer.h"
#include "xlators/cluster/disperse/heal/sparse_write.h"

namespace ashlar::disperse {

/// The state of a data heal. Sinks get the healing bit, and from then on also receive clients'
/// writes.
struct Healer::DataPlan {
  ChildSet sinks;
  Sessions sessions{};                  ///< A sink that reconnects may have lost what it was sent.
  std::uint64_t version = 0;            ///< The sources' data version when the heal began.
  std::vector<std::uint64_t> versions;  ///< The sinks' data versions when the heal began.
  std::vector<std::uint64_t> lengths;   ///< The sinks' fragment lengths; beyond them is a hole.
  std::string losses;                   ///< The failed write-backs from before the heal began.
  bool is_sparse = false;               ///< A source has holes.

  /// The sinks that can have outdated data from this offset of their fragments on.
  ChildSet with_old_data(std::uint64_t offset) const {
    return sinks.where([&](std::size_t sink) { return offset < lengths[sink]; });
  }
};

/// The number of file bytes that are rebuilt under one lock.
std::uint64_t Healer::window() const {
  constexpr std::uint64_t unit = 128 << 10;
  return std::max(group_.align_down(unit * group_.options().heal_window), group_.stripe_bytes());
}

/// Takes the lock once for each window, so that clients get their turn. Their writes also go to the
/// sinks and raise the version there, so a sink that missed one ends with a different version.
Result<Healed> Healer::heal_data(Call& caller, const InodePtr& inode) {
  return with_healer_lock(caller, inode, [&]() -> Result<Healed> {
    const FdPtr fd = Fd::anonymous(inode, O_RDWR);
    DataPlan plan;
    cluster::HoleSkipper holes(group_, fd, group_.in_fragment(window()));
    bool is_planned = false;
    for (std::uint64_t offset = 0;;) {
      if (is_stopping()) return group_.raise(Errno::canceled);
      Call call = own_call(caller);  // a source may reconnect between two windows
      HeldLock held(group_, inode, {}, call);
      TRY_VOID(held.begin(false));
      Result<Void> done = Void{};
      if (!std::exchange(is_planned, true)) {
        done = plan_data(call, held, fd, plan);
        if (done && !plan.sinks.empty()) {
          held.end();  // the healing bits take effect with the next lock
          continue;
        }
      }
      const std::uint64_t end = plan.sinks.empty() ? 0 : group_.align_up(held.size());
      if (done && offset >= end) {
        const Result<Healed> outcome = finish_data(call, held, fd, plan);
        held.end();
        return outcome;
      }
      if (done && plan.is_sparse && group_.is_enough(held.members())) {
        const std::uint64_t at = group_.in_fragment(offset);
        const ChildSet in_use = held.members() | plan.with_old_data(at);
        offset = holes.skip(call, in_use, at, group_.in_fragment(end)) * group_.needed();
      }
      const std::uint64_t stop = std::min(end, offset + window());
      if (done) done = rebuild_range(call, held, fd, plan, offset, stop);
      held.end();
      TRY_VOID(done);
      between_steps(*inode, stop - offset);
      offset = stop;
    }
  });
}

/// A fragment that is shorter than it should be is damaged, whatever its version says.
Result<Void> Healer::plan_data(Call& call, HeldLock& held, const FdPtr& fd, DataPlan& plan) {
  const std::uint64_t due = group_.in_fragment(group_.align_up(held.size()));
  const Answers<Fstat> stats = group_.wind_all(held.locked(), call, Fstat{.fd = fd});
  // After an interrupted truncation, the tail may hold synced data that a rollback still needs.
  for (const std::size_t child : succeeded(stats) & held.members())
    if ((*stats[child])->stat.size > due) TRY_VOID(held.prepare_truncate(due));
  plan.versions.resize(group_.size());
  plan.lengths.resize(group_.size());
  ChildSet sources, too_long;
  for (const std::size_t child : succeeded(stats)) {
    plan.lengths[child] = (*stats[child])->stat.size;
    if (const auto loss = lost_writes::loss_in((*stats[child])->xdata); loss != 0)
      plan.losses += lost_writes::list_item(loss);
    if (with_data(held).contains(child) && plan.lengths[child] >= due) sources.add(child);
    if (plan.lengths[child] > due) too_long.add(child);
  }
  for (const std::size_t child : sources)
    plan.is_sparse |= cluster::allocated_bytes((*stats[child])->stat) < due;
  if (!group_.is_enough(sources))
    return group_.raise(
        Errno::io,
        fmt::format("<gfid:{}>: only {} complete fragments are available, and {} are needed",
                    held.inode()->gfid().text(), sources.size(), group_.needed()));
  plan.sinks = (succeeded(stats) & held.answered()) - sources;
  plan.sessions = group_.sessions();
  plan.version = held.version().data;
  const Answers<Xattrop> marked =
      group_.ask_all<Xattrop>(plan.sinks, [&](std::size_t sink) -> Result<DictReply> {
        const EcXattrs& had = held.xattrs_of(sink);
        const std::uint64_t step = had.is_healing() ? 0 : healing_bit;
        plan.versions[sink] = had.version.data + step;
        Xattrop op{.loc = Loc::of(held.inode()), .flags = XattropFlags::add64};
        op.dict.set_bytes(keys::version, encode(Counters{.data = step}));
        return group_.wind(sink, call, op);
      });
  plan.sinks = succeeded(marked);
  for (const std::size_t sink : plan.sinks)
    if (held.xattrs_of(sink).version.data == plan.version && plan.lengths[sink] < due)
      reached("disperse heal: a fragment that is too short is rebuilt");
  // The old content of a damaged fragment is dropped, because a bad sector cannot be overwritten in
  // part. The healing bit must be on disk before that.
  const ChildSet damaged = plan.sinks & (held.damaged() | held.unreadable());
  plan.sinks -= failed(group_.wind_all(damaged, call, Fsync{.fd = fd}));
  plan.sinks -= failed(group_.wind_all(damaged & plan.sinks, call, Ftruncate{.fd = fd}));
  for (const std::size_t sink : damaged) plan.lengths[sink] = 0;
  const ChildSet cut = too_long | plan.sinks;
  const Ftruncate op{.fd = fd, .offset = due};
  plan.sinks -= failed(group_.wind_all(cut, call, op));
  for (const std::size_t sink : plan.sinks) plan.lengths[sink] = std::min(plan.lengths[sink], due);
  return Void{};
}

/// cost  2 round trips. Suspends. errors  again: no sink is left
Result<Void> Healer::rebuild_range(Call& call, HeldLock& held, const FdPtr& fd, DataPlan& plan,
                                   std::uint64_t begin, std::uint64_t end) {
  plan.sinks &= group_.same_session(held.healing(), plan.sessions);
  if (plan.sinks.empty())
    return group_.raise(Errno::again,
                        "all bricks that were being healed have disconnected or failed");
  check(begin == group_.align_down(begin) && end == group_.align_down(end),
        "heal rebuilds whole stripes");
  TRY(const StripeIo::ReadResult got, io_.read(call, held, fd, begin, end));
  const std::uint64_t offset = group_.in_fragment(begin);
  const std::vector<FragmentRun> runs = fragment_runs(group_, got.data);
  const bool is_hole = std::ranges::all_of(runs, &FragmentRun::is_zeros);
  const ChildSet targets = is_hole ? plan.with_old_data(offset) : plan.sinks;
  const std::vector<IoBuf> fragments =
      encode_payload(group_.codec(), Payload(got.data), targets, call.priority);
  const Answers<Write> answers =
      group_.ask_all<Write>(targets, [&](std::size_t sink) -> Result<Write::Reply> {
        const SparseWrite write{.fd = fd,
                                .sink = sink,
                                .offset = offset,
                                .old_length = plan.lengths[sink],
                                .part = fragments[sink]};
        TRY_VOID(write.send(group_, call, runs));
        return Write::Reply{};
      });
  group_.log_disk_errors("heal", held.inode()->gfid(), answers);
  plan.sinks -= targets - succeeded(answers);
  return Void{};
}

/// A sink that missed a concurrent write stays behind.
Result<Healed> Healer::finish_data(Call& call, HeldLock& held, const FdPtr& fd, DataPlan& plan) {
  if (!plan.sinks.empty()) TRY_VOID(held.sync_cached_writes());
  plan.sinks = group_.same_session(plan.sinks, plan.sessions);
  const ChildSet all = plan.sinks;
  const std::uint64_t written = held.version().data - plan.version;
  for (const std::size_t sink : all)
    if (!held.healing().contains(sink) ||
        held.xattrs_of(sink).version.data - plan.versions[sink] != written)
      plan.sinks.remove(sink);
  if (!plan.sinks.empty()) {
    const Ftruncate cut{.fd = fd, .offset = group_.in_fragment(group_.align_up(held.size()))};
    plan.sinks &= succeeded(group_.wind_all(plan.sinks, call, cut));
    Fsync sync{.fd = fd};
    sync.xdata.set_bytes(lost_writes::repaired_key, plan.losses);
    const Answers<Fsync> synced = group_.wind_all(plan.sinks, call, sync);
    group_.log_disk_errors("heal", held.inode()->gfid(), synced);
    plan.sinks &= succeeded(synced);
  }
  return finish(call, held, ask_attributes(call, held),
                {.right = with_data(held) | plan.sinks, .filled = plan.sinks});
}

}  // namespace ashlar::disperse
