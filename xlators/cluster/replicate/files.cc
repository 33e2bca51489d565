// Opens, flushes and lists files and directories. They are opened on all children and listed from
// one.
#include <fcntl.h>

#include <algorithm>

#include "core/runtime/reached.h"
#include "xlators/cluster/common/ipc_answers.h"
#include "xlators/cluster/replicate/replicate.h"

namespace ashlar::replicate {

// --- Opening ------------------------------------------------------------------------------------

/// answers  those of all children, if the request has been sent already
template <class F>
Result<typename F::Reply> Replicate::open(Call& call, F& op, std::int32_t flags,
                                          Answers<F> answers) {
  const InodePtr inode = op.loc.inode;
  if (!inode) return raise(Errno::inval, "the request has no inode, fd or parent directory");
  TRY(const Readable readable, replicas_.readable(call, inode));
  if (answers.empty()) answers = group_.wind_all(group_.up(), call, op);
  const ChildSet opened = succeeded(answers);
  if (opened.empty() || !group_.quorum().is_met(opened)) {
    // A stale child may lack the object. One good child is then enough for reading.
    const ChildSet good = readable.data | readable.metadata;
    if ((opened & good).empty()) return std::unexpected(shortfall(group_, answers));
    // If a child has lost it since the assessment, the object is being removed or replaced. Reads
    // on a minority would fail later; with this error the caller looks up the name again.
    const ChildSet holders = good | (group_.arbiters() - readable.stale_arbiters);
    const ChildSet lacking = without_object(answers) & holders;
    if (!lacking.empty()) return std::unexpected(answers[lacking.front()]->error());
  }
  typename F::Reply reply = std::move(**answers[opened.front()]);
  reply.fd =
      group_.make_fd(inode, flags, call.pid, take_fds(answers, opened, opened.front(), reply));
  return reply;
}

/// Reports a split brain, because write-behind would hide the failure of the writes. If that takes
/// a round trip and no heal is known to be pending, sends the request beside it, and returns the
/// answers if all children have opened the file. Suspends.
Result<Answers<Open>> Replicate::assess_for_open(Call& call, const Open& request) {
  const InodePtr& file = request.loc.inode;
  Answers<Open> answers;
  if (!file) return answers;
  Nursery beside;
  if (!call.is_internal() && !replicas_.is_known(replicas_.state(*file)) &&
      group_.up() == group_.all() && pending_heal_.empty())
    beside.spawn([&] { answers = group_.wind_all(group_.all(), call, request); });
  const Result<ChildSet> good = replicas_.good_for(ChangeType::data, call, file);
  beside.join();
  TRY_VOID(good);
  if (succeeded(answers) != group_.all()) return Answers<Open>();
  reached("replicate: a file is opened beside its assessment");
  return answers;
}

/// May also take the lock for the first write.
/// cost  1 round trip; O_TRUNC is a separate change. Suspends.
Result<Open::Reply> Replicate::fop(Call& call, Open& op) {
  Open request = op;
  request.flags &= ~O_TRUNC;
  TRY(Answers<Open> answers, assess_for_open(call, request));
  const bool takes_lock = op.loc.inode && locks_.prepare_open(op, call);
  Nursery ahead;
  if (takes_lock) ahead.spawn([&] { locks_.lock_for_open(op.loc.inode, call); });
  Result<Open::Reply> opened = open(call, request, op.flags, std::move(answers));
  ahead.join();
  if (takes_lock) locks_.finish_open(*op.loc.inode, opened ? opened->fd : FdPtr());
  TRY(Open::Reply reply, std::move(opened));
  if (op.flags & O_TRUNC) {
    Ftruncate truncate{.fd = reply.fd};
    TRY_VOID(change(call, truncate));
  }
  return reply;
}

/// If the file already exists, O_TRUNC is a separate change of its data.
/// cost  see Transaction. Suspends.
Result<Create::Reply> Replicate::fop(Call& call, Create& op) {
  Create request = op;
  request.flags &= ~O_TRUNC;
  TRY(Create::Reply reply, change(call, request));
  if ((op.flags & O_TRUNC) && !is_new_object(op, reply.stat)) {
    Ftruncate truncate{.fd = reply.fd};
    TRY(const Ftruncate::Reply truncated, change(call, truncate));
    reply.stat = truncated.poststat;
  }
  return reply;
}

/// Heals the directory before a rebalance lists it. Afterwards all clients regard a name that the
/// rebalance did not see as absent, and may create it on another subvolume. So no name that only
/// one brick has may stay in doubt. While a tree is being removed, this also locks the directory.
/// cost  1 round trip; for a rebalance 1 more, and that of heal. Suspends.
Result<Opendir::Reply> Replicate::fop(Call& call, Opendir& op) {
  if (call.pid == pids::rebalance && op.loc.inode)
    if (const auto healed = healer_.heal(call, op.loc.inode); !healed)
      log_.info("{} could not be healed before the rebalance lists it: {}", describe(op.loc),
                describe(healed.error()));
  Nursery ahead;
  if (op.loc.inode && !call.is_internal() && locks_.expects_removal())
    ahead.spawn([&] { locks_.lock_ahead(op.loc.inode, call); });
  Result<Opendir::Reply> reply = open(call, op, O_DIRECTORY);
  ahead.join();
  return reply;
}

// --- Open on all children -----------------------------------------------------------------------

/// Closes the data lock, which is then released in the background. The flush goes to all children,
/// because a graph switch also moves the caller's locks to those on which the file is not open yet.
/// cost  1 round trip, to children that have locks. Suspends.
Result<Flush::Reply> Replicate::fop(Call& call, Flush& op) {
  if (!op.fd) return raise(Errno::badf);
  const FdPtr keep = op.fd;
  locks_.file_flushed(*op.fd->inode());
  const auto turn = posix_locks_.begin_flush(call, op);
  Answers<Flush> answers = group_.wind_all(group_.up(), call, op);
  const ChildSet done = succeeded(answers);
  if (!replicas_.has_quorum(call, keep->inode(), done, failed(answers)))
    return std::unexpected(shortfall(group_, answers));
  return std::move(**answers[done.front()]);
}

/// Reports the child with the least free space.
/// cost  1 round trip. Suspends.
Result<Statfs::Reply> Replicate::fop(Call& call, Statfs& op) {
  Answers<Statfs> answers = group_.wind_all(group_.up() - group_.arbiters(), call, op);
  const ChildSet known = succeeded(answers);
  if (known.empty()) return std::unexpected(most_relevant_error(answers));
  std::size_t least = known.front();
  for (const std::size_t child : known)
    if ((*answers[child])->statfs.bavail < (*answers[least])->statfs.bavail) least = child;
  return std::move(**answers[least]);
}

/// cost  1 round trip. Suspends.
Result<Ipc::Reply> Replicate::fop(Call& call, Ipc& op) {
  return answer_ipc(group_, call, op, most_relevant_error<Answers<Ipc>>);
}

// --- Listing ------------------------------------------------------------------------------------

bool Replicate::may_list() const { return group_.may_get_quorum(group_.up()); }

Result<ChildSet> Replicate::good_listings(const Call& call, const InodePtr& directory) {
  return replicas_.good_for(ChangeType::entry, call, directory);
}

std::size_t Replicate::choose_listing(ChildSet good, const Inode& directory) const {
  return replicas_.choose(hedges_.prefer_fast(good, 1), directory.gfid(), true);
}

/// A brick with checksums restores the sizes of its files itself.
std::optional<listing_keys::Digest> Replicate::digest_for(bool must_agree) const {
  if (group_.options().has_checksums) return listing_keys::Digest::names;
  return must_agree ? std::optional(listing_keys::Digest::names_and_sizes) : std::nullopt;
}

void Replicate::invalidate_listings(Inode& directory) { replicas_.forget(directory); }

/// Removes hidden entries, and attributes that may be stale on this child.
void Replicate::check_listing(const Inode& directory, const Call& call, std::size_t child,
                              std::vector<DirEntry>& entries, bool are_settled) {
  std::erase_if(entries,
                [&](const DirEntry& entry) { return is_hidden(directory, entry.name, call); });
  const bool none_blamed = are_settled || clean_ == group_.all();
  const InodeState* parent = replicas_.find_state(*inodes().intern(directory.gfid()));
  const auto is_good_here = [&](const InodeState* state) {
    // The name may lead to another file on the other children.
    if (parent && !parent->readable.with_names_in_doubt.empty()) return false;
    if (!state || !replicas_.is_known(*state))
      return none_blamed && !group_.options().consistent_metadata;
    // Another client may have blamed the replica since it was assessed.
    const bool is_current =
        none_blamed || state->known_until != never || lane().now() - state->checked_at < clean_for;
    return is_current && !state->readable.has_dirty_attributes &&
           (state->readable.data & state->readable.metadata).contains(child);
  };
  for (DirEntry& entry : entries) {
    if (!entry.stat.is_valid()) continue;
    const InodePtr inode = inodes().find(entry.stat.gfid);
    const bool is_good = is_good_here(inode ? replicas_.find_state(*inode) : nullptr);
    if (!is_good || entry.dict.contains(lost_writes::loss_key)) entry.stat = {};
  }
}

Result<Readdir::Reply> Replicate::fop(Call& call, Readdir& op) { return list(call, op); }
Result<Readdirp::Reply> Replicate::fop(Call& call, Readdirp& op) { return list(call, op); }

}  // namespace ashlar::replicate
