// features/index: start and stop, the index updates that xattrops cause, and the entry counts.
#include "index.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <limits>
#include <ranges>

#include "core/storage/brick_xattrs.h"
#include "protocol/bitrot.h"
#include "protocol/cluster/lag.h"
#include "protocol/fops/gone.h"
#include "protocol/heal.h"
#include "protocol/recovery/requests.h"

namespace ashlar {
namespace {

constexpr KeyName dirty_count{"glusterfs.xattrop_dirty_count"};
constexpr std::string_view own_prefix = "glusterfs.xattrop_";

/// The start of the range that replicate locks for a metadata change.
constexpr std::int64_t metadata_start = std::numeric_limits<std::int64_t>::max() - 1;

static_assert(index_keys::lists.size() == index_kinds);
constexpr IndexKind kind_of(std::size_t place) { return static_cast<IndexKind>(place); }

bool is_zero(const DictValue& counters) {
  return on_disk(counters).find_first_not_of('\0') == std::string::npos;
}

/// True if the operand increases one of its big-endian counters.
bool raises(const DictValue& counters, bool is_64) {
  const std::string bytes = on_disk(counters);
  const std::size_t step = is_64 ? 8 : 4;
  for (std::size_t at = 0; at + step <= bytes.size(); at += step) {
    const std::string_view one = std::string_view(bytes).substr(at, step);
    if ((one.front() & 0x80) == 0 && one.find_first_not_of('\0') != one.npos) return true;
  }
  return false;
}

/// True if the operand decreases one of its big-endian counters of 32 bits.
bool lowers(const DictValue& counters) {
  const std::string bytes = on_disk(counters);
  for (std::size_t at = 0; at + 4 <= bytes.size(); at += 4)
    if ((bytes[at] & 0x80) != 0) return true;
  return false;
}

std::string both(const std::string& first, const std::string& second) {
  return first + ',' + second;
}

}  // namespace

Index::Index(Setup setup, const Options& options) : Xlator(std::move(setup)), store_(options.base) {
  apply(options);
  for (std::size_t i = 0; i < index_kinds; ++i) {
    tokens_[i] = lane().new_gfid();
    gfids_[i] = lane().new_gfid();
    tops_[i].kind = kind_of(i);
  }
}

void Index::apply(const Options& options) {
  options_ = options;
  pending_ = Watchlist(both(options.watched64, options.watched_pending));
  dirty_ = Watchlist(options.watched_dirty);
  replica_counters_.clear();
  for (const auto name : std::views::split(options.replicas, ','))
    replica_counters_.push_back("trusted.afr." + std::string(name.begin(), name.end()));
}

Result<Void> Index::init() {
  if (options_.base.empty())
    return raise(Errno::inval,
                 "option index-base is not set; name the directory of the index, "
                 "BRICK/.glusterfs/indices");
  // Only a brick process creates this directory, and GlusterFS's does so too.
  const std::string sign_of_use =
      fmt::format("{}/{}", options_.base, directory_of(IndexKind::entry_changes));
  const bool has_served = offload([&] { return ::access(sign_of_use.c_str(), F_OK) == 0; });
  TRY_VOID(make_directories());
  TRY_VOID(link_deferred_entries());
  TRY_VOID(recount(pending_index));
  if (!dirty_.empty()) TRY_VOID(recount(dirty_index));
  if (dirty_.includes(keys::afr_dirty.text)) flag_held_locks();
  flag_unstored_marks();
  if (options_.checkpoint_interval.count <= 0) return Void{};
  // storage/posix needs the checkpoints to know which block checksums an unclean stop invalidates.
  const auto report = [this, has_failed = false](bool is_synced) mutable {
    has_withdrawn_blame_ |= std::exchange(has_finalizing_failed_, false);
    Call call;
    Ipc op = bitrot::request(is_synced ? bitrot::Request::checkpoint
                                       : bitrot::Request::failed_checkpoint);
    if (const auto done = next(call, op); !done && done.error() != Errno::nosys)
      log_.warning("the checkpoint is incomplete: {}", describe(done.error()));
    // The set tolerates one failure fewer until a self-heal daemon has verified this brick. After
    // the first failure, the daemon retries by itself at growing intervals.
    if (std::exchange(has_failed, !is_synced) || is_synced) return;
    CacheInvalidation event;
    event.xdata.set_int(lag::heal_due, 1);
    notify_parents(event);
  };
  peer_counts_.load(options_.base, has_served, options_.replicas);
  return recovery_.start(
      {.directory = options_.base,
       .checkpoint_interval = std::chrono::seconds(options_.checkpoint_interval.count),
       .mount = options_.mount_id,
       .has_peers = replica_counters_.size() > 1 || !options_.watched64.empty(),
       .sync_flag = options_.sync_flag,
       .ask_storage =
           [this](Ipc& op) {
             Call call;
             return next(call, op);
           },
       .on_checkpoint = report},
      nursery_);
}

void Index::fini() {
  if (recovery_.is_started() && options_.records_clean_stop) recovery_.stop();
}

/// Creates the deferred index entries that the previous process left.
Result<Void> Index::link_deferred_entries() {
  const std::string path = options_.base + "/held-marks";
  if (const Result<Void> opened = offload([&] { return deferred_.open(path); }); !opened) {
    // A full brick must still start. No index entry is deferred then.
    log_.warning("{}: {}; creating files is slower until the brick restarts", opened.error().detail,
                 describe(opened.error().code));
    return Void{};
  }
  for (const Gfid& gfid : deferred_.left())
    TRY_VOID(link(IndexPlace::of(kind_of(kind_for_new_files()), gfid)));
  deferred_.clear();
  return Void{};
}

/// Makes the objects dirty whose metadata was locked when the previous process ended. A full brick
/// must still start, so it postpones what fails. Suspends.
void Index::flag_held_locks() {
  const std::string path = options_.base + "/held-locks";
  const Result<std::vector<Gfid>> left = offload([&] { return held_locks_.open(path); });
  if (!left) {
    log_.warning(
        "{}: {}; until the brick restarts, self-heal may miss a change of attributes during which "
        "all replicas stop",
        left.error().detail, describe(left.error().code));
    return;
  }
  std::vector<std::pair<Xattrop, Error>> failed;
  for (const Gfid& gfid : *left) {
    Call call{.pid = pids::translator};
    Xattrop mark{.loc = Loc::of(inodes().intern(gfid))};
    mark.dict.set_bytes(keys::afr_dirty, std::string(one_metadata_change));
    Xattrop op = mark;
    if (const auto flagged = fop(call, op); !flagged) failed.emplace_back(mark, flagged.error());
  }
  held_locks_.start();
  for (const auto& [mark, cause] : failed) postpone_mark(mark, cause);
}

void Index::release_deferred(IndexedInode& state) {
  if (state.deferred_slot) deferred_.remove(*state.deferred_slot);
  state.deferred_slot.reset();
}

Result<Void> Index::reconfigure(const OptionMap& map) {
  TRY(const Options fresh, load_options<Options>(map, name()));
  if (fresh.base != options_.base)
    return raise(Errno::inval,
                 "option index-base cannot change while the brick runs; restart the brick");
  if (fresh.checkpoint_interval.count != options_.checkpoint_interval.count)
    return raise(
        Errno::inval,
        "option checkpoint-interval cannot change while the brick runs; restart the brick");
  apply(fresh);
  return make_directories();
}

/// Not offloaded: it runs in reconfigure too, which may not suspend. cost  1 or 2 syscalls a kind
Result<Void> Index::make_directories() {
  for (const IndexKind kind : {IndexKind::pending, IndexKind::dirty, IndexKind::entry_changes}) {
    if (kind == IndexKind::dirty && dirty_.empty()) continue;
    if (const Errno made = store_.make(kind); made != Errno::ok)
      return raise(made,
                   fmt::format("cannot create the index directory {}/{}: {}; create its parent, "
                               "or mount the brick's file system",
                               store_.base(), directory_of(kind), describe(made)));
  }
  return Void{};
}

// --- The heal stamp -----------------------------------------------------------------------------

/// The gfid differs for each process, so a stamp never recurs.
std::string Index::current_heal_stamp() const {
  return fmt::format("{}-{:016x}", gfids_.front().text(), created_by_heal_);
}

/// The stamp changes before heal gets the reply, and so before the parent leaves the indices.
/// cost  0, or 1 syscall for heal
template <class F>
Result<typename F::Reply> Index::pass_creation(Call& call, F& op) {
  Result<typename F::Reply> reply = next(call, op);
  if (!reply || call.pid != pids::self_heal) return reply;
  ++created_by_heal_;
  const Errno stored = offload_brief([this, stamp = current_heal_stamp()] {
    const std::string name(heal_stamp::key.text);
    const int set = BrickXattrs::of_served_brick().set(store_.base() + '/', name.c_str(),
                                                       stamp.data(), stamp.size());
    return set == 0 ? Errno::ok : last_errno();
  });
  if (stored != Errno::ok)
    log_.warning(
        "cannot set an xattr of {}: {}; check \"gluster volume heal VOLNAME info\" before you stop "
        "or replace another brick",
        store_.base(), describe(stored));
  return reply;
}

Result<Mkdir::Reply> Index::fop(Call& call, Mkdir& op) { return pass_creation(call, op); }
Result<Mknod::Reply> Index::fop(Call& call, Mknod& op) { return pass_creation(call, op); }
Result<Symlink::Reply> Index::fop(Call& call, Symlink& op) { return pass_creation(call, op); }

// --- xattrop ------------------------------------------------------------------------------------

Result<Xattrop::Reply> Index::fop(Call& call, Xattrop& op) {
  return pass_xattrop(call, op, op.loc.inode);
}

/// A new file has no index entries, which spares later attempts to remove one. If it is created
/// with a dirty xattr, its entry is deferred while the creating client holds the lock;
/// features/locks triggers the entry when that client disconnects.
/// cost  none
Result<Create::Reply> Index::fop(Call& call, Create& op) {
  const std::optional<Gfid> wanted = op.xdata.get_gfid(keys::gfid_req);
  const std::size_t place = kind_for_new_files();
  const bool is_dirty = wanted && std::ranges::any_of(op.xdata, [&](const Dict::Entry& entry) {
                          return watchlist(place).includes(entry.first.text());
                        });
  const std::optional<std::uint32_t> deferred_slot =
      is_dirty ? deferred_.add(*wanted) : std::nullopt;
  if (is_dirty && !deferred_slot) TRY_VOID(link(IndexPlace::of(kind_of(place), *wanted)));
  Result<Create::Reply> reply = next(call, op);
  const bool is_new = reply && reply->fd && wanted == reply->stat.gfid;
  if (!is_new && deferred_slot && (reply || index_failed_create(call, *wanted)))
    deferred_.remove(*deferred_slot);
  const bool counts_changes =
      changes_ > 0 || is_dirty;  // otherwise the state would only waste memory
  if (!is_new || !counts_changes) return reply;
  IndexedInode& state = state_of(*reply->fd->inode());
  state.presence.fill(IndexedInode::Presence::absent);
  state.deferred_slot = deferred_slot;
  if (is_dirty && !deferred_slot) state.presence[place] = IndexedInode::Presence::present;
  return reply;
}

/// A failed creation may still have left the file with its dirty xattr, so this creates the index
/// entry if the file exists. Returns false if a needed entry could not be created.
/// cost  1 lookup in the child
bool Index::index_failed_create(const Call& caller, const Gfid& gfid) {
  const InodePtr inode = inodes().intern(gfid, S_IFREG);
  Call call = caller;
  Lookup look{.loc = Loc::of(inode)};
  const Result<Lookup::Reply> found = next(call, look);
  if (!found && (found.error() == Errno::noent || found.error() == Errno::stale)) return true;
  IndexedInode& state = state_of(*inode);
  std::lock_guard lock(state.mutex);
  return add(gfid, kind_for_new_files(), state).has_value();
}

/// Creates the deferred entry of a new file whose data lock is released without a post-op, as after
/// a write that is in doubt. The file stays dirty, and no disconnect would trigger the entry.
/// cost  0, or 1 syscall if the entry is deferred
void Index::index_before_unlock(const InodePtr& file, const Flock& range) {
  if (!file || range.type != Flock::unlock || range.start != 0) return;
  const InodePtr keep = file;
  auto* state = keep->slots().get<IndexedInode>(index());
  if (state == nullptr || !state->deferred_slot) return;
  std::lock_guard lock(state->mutex);
  if (!state->deferred_slot) return;
  if (const Result<Void> added = add(keep->gfid(), kind_for_new_files(), *state); !added)
    log_.warning(
        "cannot add <gfid:{}> to the heal index: {}; self-heal may miss it until the brick "
        "restarts",
        keep->gfid().text(), describe(added.error()));
}

/// Heal's locks are not recorded, because the changelog shows its unfinished work.
/// cost  1 syscall for a client's metadata lock, and 1 for its unlock
template <class F>
Result<XdataReply> Index::pass_lock(Call& call, F& op, const InodePtr& inode) {
  index_before_unlock(inode, op.flock);
  if (!inode || op.flock.start != metadata_start || op.cmd == LockCmd::getlk ||
      call.pid == pids::self_heal || call.pid == pids::heal_info ||
      op.volume.find("-replicate-") == std::string::npos)
    return next(call, op);
  const Gfid gfid = inode->gfid();
  const bool is_unlock = op.flock.type == Flock::unlock;
  if (is_unlock) held_locks_.remove(gfid, call.lk_owner);
  Result<XdataReply> reply = next(call, op);
  if (reply && !is_unlock) record_metadata_lock(gfid, call.lk_owner);
  return reply;
}

void Index::record_metadata_lock(const Gfid& gfid, const LkOwner& owner) {
  if (!held_locks_.add(gfid, owner))
    log_.warning(
        "cannot record the lock of <gfid:{}> in held-locks; self-heal may miss its change if all "
        "replicas stop now",
        gfid.text());
}

Result<Inodelk::Reply> Index::fop(Call& call, Inodelk& op) {
  return pass_lock(call, op, op.loc.inode);
}

Result<Finodelk::Reply> Index::fop(Call& call, Finodelk& op) {
  return pass_lock(call, op, op.fd ? op.fd->inode() : InodePtr());
}

Result<Fxattrop::Reply> Index::fop(Call& call, Fxattrop& op) {
  return pass_xattrop(call, op, op.fd ? op.fd->inode() : InodePtr());
}

/// A failed write-back damages the copy. The caller may die before it has blamed the brick, or may
/// be healing only the attributes.
/// cost  0, or 1 syscall after a failure
Result<Fsync::Reply> Index::fop(Call& call, Fsync& op) {
  const InodePtr file = op.fd ? op.fd->inode() : InodePtr();
  Result<Fsync::Reply> reply = next(call, op);
  if (reply || !file || pending_.empty()) return reply;
  if (const Errno code = reply.error().code;
      code != Errno::io && code != Errno::nospc && code != Errno::dquot)
    return reply;
  IndexedInode& state = state_of(*file);
  const std::lock_guard lock(state.mutex);
  if (const Result<Void> added = add(file->gfid(), pending_index, state); !added)
    log_.warning(
        "cannot add <gfid:{}> to the heal index after its sync has failed: {}; self-heal may miss "
        "it until a client reads it",
        file->gfid().text(), describe(added.error()));
  return reply;
}

/// storage/posix commits the whole journal with each directory.
Result<Fsyncdir::Reply> Index::fop(Call& call, Fsyncdir& op) {
  const bool is_asked = op.xdata.contains(whole_commit::key);
  Result<Fsyncdir::Reply> reply = next(call, op);
  if (reply && is_asked && !recovery_.unverified_since())
    reply->xdata.set_int(whole_commit::key, 1);
  return reply;
}

Index::Plan Index::plan_of(XattropFlags flags, const Dict& operands, const Dict& xdata) const {
  Plan plan;
  const bool is_64 = flags == XattropFlags::add64;
  if (flags != XattropFlags::add32 && !is_64) return plan;
  for (const auto& [key, operand] : operands) {
    for (const std::size_t kind : {pending_index, dirty_index}) {
      if (!watchlist(kind).includes(key.text())) continue;
      plan.is_watched[kind] = true;
      plan.is_raised[kind] |= raises(operand, is_64);
      plan.withdraws_blame |= kind == pending_index && !is_64 && lowers(operand);
    }
  }
  if (is_64 && !plan.is_watched[pending_index]) return {};
  if (xdata.empty()) return plan;
  plan.name_added = std::string(xdata.get_text(index_keys::entry_create).value_or(""));
  plan.name_removed = std::string(xdata.get_text(index_keys::entry_delete).value_or(""));
  plan.purges = xdata.get_int(index_keys::purge).value_or(0) != 0;
  return plan;
}

/// Whether an xattrop reports an interrupted change of data or attributes. Unlike a pre-op, it has
/// only the dirty xattr. It adds zero if a pre-op has raised the counter already.
bool Index::reports_interruption(const Dict& operands) {
  const std::optional<std::string_view> added = operands.get_bytes(keys::afr_dirty);
  return added && operands.size() == 1 &&
         (*added == one_metadata_change || added->find_first_not_of('\0') == added->npos);
}

template <class F>
Result<DictReply> Index::pass_xattrop(Call& call, F& op, const InodePtr& inode) {
  const auto send = [&] { return track(call, op, inode); };
  if (!op.xdata.erase(late_mark::key) || !inode) return with_recovery_state(op, send);
  if (op.dict.empty() && dirty_.includes(keys::afr_dirty.text)) {
    op.dict.set_bytes(keys::afr_dirty, std::string(one_metadata_change));
  } else if (op.dict.empty()) {
    if (!options_.watched64.contains(disperse_keys::dirty.text)) return DictReply{};
    op.flags = XattropFlags::add64;
    op.dict.set_bytes(disperse_keys::dirty, std::string(15, '\0') + '\1');
  }
  const Xattrop mark{.loc = Loc::of(inode), .flags = op.flags, .dict = op.dict, .xdata = op.xdata};
  Result<DictReply> reply = with_recovery_state(op, send);
  if (!reply) postpone_mark(mark, reply.error());
  return reply;
}

/// cost  1 syscall for each entry that is added or removed; 1 fsync when a blame begins
template <class F>
Result<DictReply> Index::track(Call& call, F& op, const InodePtr& inode) {
  const Plan plan = plan_of(op.flags, op.dict, op.xdata);
  if (plan.is_empty()) return next(call, op);
  if (!inode) return raise(Errno::inval, "the request names no object");
  if (plan.is_raised[pending_index] || plan.is_raised[dirty_index]) peer_counts_.record_change();
  const InodePtr keep = inode;
  IndexedInode& state = state_of(*keep);
  std::lock_guard lock(state.mutex);
  // A file can be created again with its gfid, and then has the entries of the first attempt.
  if (call.pid == pids::self_heal)
    std::ranges::replace(state.presence, IndexedInode::Presence::absent,
                         IndexedInode::Presence::unknown);
  TRY_VOID(prepare(plan, keep->gfid(), state));
  const bool may_sync = !op.xdata.erase(recovery_keys::skip_sync) && recovery_.is_started() &&
                        op.flags == XattropFlags::add32 && plan.is_raised[pending_index];
  const Dict operands = may_sync ? op.dict : Dict();
  // No unlock follows when features/locks flags the object of a client that has disconnected.
  const bool is_abandoned =
      call.pid == pids::translator && op.dict.get_bytes(keys::afr_dirty) == one_metadata_change;
  const bool is_interrupted = reports_interruption(op.dict);
  Result<DictReply> reply = next(call, op);
  if (!reply) return reply;
  if (is_abandoned) held_locks_.remove_all(keep->gfid());
  apply_results(plan, keep->gfid(), state, reply->dict);
  if (is_interrupted && state.presence[dirty_index] == IndexedInode::Presence::present)
    interrupted_.insert(keep->gfid());
  // If a power loss erased the blame, the replica that is behind would pass for a good one.
  if (begins_blame(operands, reply->dict)) TRY_VOID(sync_object(keep));
  has_withdrawn_blame_ |= plan.withdraws_blame;
  if (plan.withdraws_blame && counts_[pending_index] == 0) finalize_withdrawals();
  return reply;
}

/// A sync that has failed is repeated only after the next checkpoint, to spare the disk.
void Index::finalize_withdrawals() {
  if (!recovery_.is_started()) return;
  const Shield shield;
  const std::lock_guard turn(finalizing_);
  if (!std::exchange(has_withdrawn_blame_, false)) return;
  if (const Result<Void> synced = sync_object(inodes().root()); !synced) {
    has_finalizing_failed_ = true;
    log_.warning("cannot sync the results of self-heal: {}; check the brick's disk",
                 describe(synced.error()));
  }
  peer_counts_.outdate();
}

bool Index::begins_blame(const Dict& operands, const Dict& results) const {
  constexpr std::size_t word_bytes = 4;
  for (const auto& [key, operand] : operands) {
    if (!pending_.includes(key.text())) continue;
    const std::string added = on_disk(operand);
    const std::string_view sum = results.get_bytes(key.text()).value_or(std::string_view());
    for (std::size_t at = 0; at + word_bytes <= std::min(added.size(), sum.size());
         at += word_bytes) {
      const std::string_view word = sum.substr(at, word_bytes);
      const bool was_zero = added.compare(at, word_bytes, word) == 0;
      if (was_zero && word.find_first_not_of('\0') != word.npos) return true;
    }
  }
  return false;
}

/// Symbolic links, devices and pipes cannot be opened. storage/posix commits all earlier changes of
/// metadata when it syncs a directory, so the root stands in for them. Suspends.
Result<Void> Index::sync_object(const InodePtr& inode) {
  Call call{.pid = pids::self_heal};
  if (inode->type() == S_IFREG) {
    Fsync sync{.fd = Fd::anonymous(inode, O_RDONLY)};
    TRY_VOID(next(call, sync));
    return Void{};
  }
  const InodePtr directory = inode->is_dir() ? inode : inodes().root();
  Fsyncdir sync{.fd = Fd::anonymous(directory, O_RDONLY | O_DIRECTORY)};
  TRY_VOID(next(call, sync));
  return Void{};
}

Result<Void> Index::prepare(const Plan& plan, const Gfid& gfid, IndexedInode& state) {
  for (const std::size_t kind : {pending_index, dirty_index})
    if (plan.is_raised[kind]) TRY_VOID(add(gfid, kind, state));
  if (plan.name_added.empty()) return Void{};
  TRY_VOID(check_name(plan.name_added));
  TRY_VOID(link(IndexPlace::of_change(gfid, plan.name_added)));
  return Void{};
}

void Index::apply_results(const Plan& plan, const Gfid& gfid, IndexedInode& state,
                          const Dict& results) {
  auto log_failure = [&](const Result<Void>& outcome) {
    if (!outcome)
      log_.warning(
          "cannot update the heal index for <gfid:{}>: {}; self-heal may check the "
          "object needlessly, or miss it until its next change",
          gfid.text(), describe(outcome.error()));
  };
  if (!plan.name_removed.empty()) log_failure(remove_name(gfid, plan.name_removed));
  // An entry change that is in doubt is healed by name, like one that a replica has missed.
  bool may_purge = plan.purges && plan.is_watched[pending_index];
  for (const std::size_t kind : {pending_index, dirty_index}) {
    if (!plan.is_watched[kind]) continue;
    std::size_t known = 0, clean = 0;
    for (const auto& [key, counters] : results) {
      if (!watchlist(kind).includes(key.text())) continue;
      ++known;
      clean += is_zero(counters);
    }
    if (known == 0) {
      may_purge = may_purge && kind != pending_index;
    } else if (clean < known || (kind == pending_index && has_other_blame(gfid, results))) {
      log_failure(add(gfid, kind, state));
      may_purge = false;
    } else if (kind != pending_index || !is_still_damaged(gfid)) {
      log_failure(remove(gfid, kind, state));
    }
  }
  if (may_purge) log_failure(purge(gfid));
}

/// Whether a replica may be blamed whose counter is not among the results of an xattrop. A client
/// whose graph lacks a new replica must not remove the entry by which heal finds that blame.
/// cost  0, or 1 getxattr in the child for each counter that the client has left out. Suspends.
bool Index::has_other_blame(const Gfid& gfid, const Dict& results) {
  std::vector<std::string> omitted;
  for (const std::string& counter : replica_counters_)
    if (!results.contains(counter)) omitted.push_back(counter);
  return std::ranges::any_of(omitted, [&](const std::string& counter) {
    Call call{.pid = pids::self_heal};
    Getxattr op{.loc = Loc::of(inodes().intern(gfid)), .name_ = counter};
    const Result<Getxattr::Reply> found = next(call, op);
    if (!found) return found.error() != Errno::nodata && !is_gone(found.error());
    return std::ranges::any_of(found->dict, [](const auto& one) { return !is_zero(one.second); });
  });
}

Result<Void> Index::purge(const Gfid& gfid) {
  const Gfid aside = lane().new_gfid();
  const Errno purged = offload_brief([&] { return store_.purge(gfid, aside); });
  if (purged != Errno::ok)
    return raise(purged, "cannot remove the directory's list in entry-changes");
  return Void{};
}

Result<Void> Index::remove_name(const Gfid& gfid, const std::string& entry) {
  TRY_VOID(check_name(entry));
  const IndexPlace place = IndexPlace::of_change(gfid, entry);
  const Errno removed = offload_brief([&] { return store_.remove(place); });
  if (removed != Errno::ok && removed != Errno::noent)
    return raise(removed, "cannot remove " + entry + " from entry-changes");
  return Void{};
}

Result<Void> Index::add(const Gfid& gfid, std::size_t kind, IndexedInode& state) {
  using enum IndexedInode::Presence;
  if (state.presence[kind] == present) return Void{};
  TRY(const bool is_new, link(IndexPlace::of(kind_of(kind), gfid)));
  if (kind == kind_for_new_files()) release_deferred(state);
  state.presence[kind] = present;
  counts_[kind] += is_new;
  ++changes_;
  return Void{};
}

Result<Void> Index::remove(const Gfid& gfid, std::size_t kind, IndexedInode& state) {
  using enum IndexedInode::Presence;
  if (kind == kind_for_new_files()) release_deferred(state);
  if (kind == dirty_index) interrupted_.erase(gfid);
  if (state.presence[kind] == absent) return Void{};
  const IndexPlace place = IndexPlace::of(kind_of(kind), gfid);
  const Errno removed = offload_brief([&] { return store_.remove(place); });
  if (removed != Errno::ok && removed != Errno::noent)
    return raise(removed, "cannot remove an index entry");
  state.presence[kind] = absent;
  if (removed == Errno::ok && counts_[kind] > 0) --counts_[kind];
  ++changes_;
  return Void{};
}

Result<bool> Index::link(const IndexPlace& place) {
  Gfid& token = tokens_[static_cast<std::size_t>(place.kind)];
  for (int tries = 0;; ++tries) {
    const Gfid current = token;
    Result<bool> added = offload_brief([&] { return store_.add(place, current); });
    if (added) return added;
    if (added.error().code != Errno::mlink || tries > 0)
      return raise(added.error().code, std::move(added.error().detail));
    if (token == current) token = lane().new_gfid();
  }
}

// --- Counts -------------------------------------------------------------------------------------

Result<Fstat::Reply> Index::fop(Call& call, Fstat& op) { return next_with_link_count(call, op); }

Result<Getxattr::Reply> Index::fop(Call& call, Getxattr& op) {
  if (Recovery::is_query(op.name_)) return recovery_.answer(call, op);
  Getxattr::Reply reply;
  if (op.name_ == heal_stamp::key.text) {
    reply.dict.set_text(heal_stamp::key, current_heal_stamp());
    return reply;
  }
  if (!op.name_.starts_with(own_prefix)) return next(call, op);
  for (std::size_t i = 0; i < index_kinds; ++i)
    if (op.name_ == index_keys::lists[i].text)
      reply.dict.set_bytes(index_keys::lists[i],
                           std::string(gfids_[i].bytes.begin(), gfids_[i].bytes.end()));
  if (!reply.dict.empty() && (call.pid == pids::self_heal || call.pid == pids::heal_info)) {
    has_healer_ = true;
    list_damage();
  }
  const bool is_pending = op.name_ == keys::xattrop_index_count.text;
  if (is_pending || op.name_ == dirty_count.text) {
    TRY(const std::uint64_t count, current_count(is_pending ? pending_index : dirty_index));
    // An unverified brick counts as one entry, so that monitoring does not report it clean.
    const bool is_unverified = is_pending && recovery_.unverified_since();
    reply.dict.set_uint(is_pending ? keys::xattrop_index_count : dirty_count,
                        count + (is_unverified ? 1 : 0));
  }
  if (reply.dict.empty()) return next(call, op);
  return reply;
}

Result<Write::Reply> Index::fop(Call& call, Write& op) {
  recovery_.store_if_due();
  return next(call, op);
}

Result<Rename::Reply> Index::fop(Call& call, Rename& op) {
  peer_counts_.record_change();
  return next(call, op);
}

Result<Put::Reply> Index::fop(Call& call, Put& op) {
  recovery_.store_if_due();
  return next(call, op);
}

Result<Setxattr::Reply> Index::fop(Call& call, Setxattr& op) {
  if (!recovery_.is_started() || !Recovery::is_command(op.dict)) return next(call, op);
  TRY_VOID(recovery_.run_command(call, op.dict));
  return Setxattr::Reply{};
}

/// May suspend. errors  as PeerCounts::answer()
Result<Ipc::Reply> Index::exchange_counts(const Ipc& op) {
  // A handshake must not wait for the disk.
  if (!PeerCounts::is_handshake(op)) finalize_withdrawals();
  TRY(PeerCounts::Answer answer, peer_counts_.answer(op));
  // Any client may send a query, so its content must have no effect.
  recovery_.exchange_survivals(op.op == peer_counts::query_ipc ? Dict() : op.xdata,
                               answer.is_new_absence, answer.reply.xdata, nursery_);
  return std::move(answer.reply);
}

/// Answers lag::check_ipc with the first entries of the heal index.
Result<Ipc::Reply> Index::fop(Call& call, Ipc& op) {
  constexpr std::uint64_t entry_bytes = 256;  // at least the size of an entry in a listing
  if (op.op == recovery_keys::trim_recent_ipc && recovery_.is_started())
    recovery_.compare_clocks(op.xdata);
  if (PeerCounts::is_request(op)) return exchange_counts(op);
  if (op.op != lag::check_ipc) return next(call, op);
  Ipc::Reply reply;
  if (const auto since = recovery_.unverified_since())
    reply.xdata.set_int(recovery_keys::unverified_since, *since);
  if (counts_[pending_index] == 0) return reply;
  const std::uint64_t bytes_max =
      entry_bytes *
      std::clamp(op.xdata.get_int(lag::pending).value_or(0), lag::pending_min, lag::pending_max);
  const Gfid token = tokens_[pending_index];
  const auto read = [&]() -> Result<IndexListing> {
    TRY(const auto directory, store_.open(IndexKind::pending, {}));
    return store_.list(IndexKind::pending, {}, *directory, 0, bytes_max, token);
  };
  TRY(const IndexListing listing, offload(read, Priority::high));
  std::string gfids;
  for (const DirEntry& entry : listing.entries)
    if (entry.name.size() == Gfid::text_length) gfids += entry.name;
  reply.xdata.set_bytes(lag::pending, std::move(gfids));
  if (listing.at_end) reply.xdata.set_int(lag::is_whole_index, 1);
  return reply;
}

Result<std::uint64_t> Index::current_count(std::size_t kind) {
  constexpr std::uint64_t short_entries_max = 2000;
  constexpr Nanos recount_interval = std::chrono::minutes(10);
  if (counts_[kind] <= short_entries_max) return recount(kind);
  if (lane().now() >= recount_after_[kind] && !nursery_.is_closing()) {
    recount_after_[kind] = never;
    nursery_.spawn([this, kind, recount_interval] {
      if (const Result<std::uint64_t> count = recount(kind); !count)
        log_.warning("cannot count the heal index: {}", describe(count.error()));
      recount_after_[kind] = lane().now() + recount_interval;
    });
  }
  return counts_[kind];
}

Result<std::uint64_t> Index::recount(std::size_t kind) {
  const std::uint64_t before = changes_;
  const auto read = [&] { return store_.count(kind_of(kind)); };
  Result<std::uint64_t> count = counts_[kind] == 0 ? offload_brief(read) : offload(read);
  if (!count && count.error().code == Errno::noent) count = 0;
  if (!count) return raise(count.error().code, std::move(count.error().detail));
  if (changes_ == before) counts_[kind] = *count;
  return count;
}

void Index::dump(StateDump& out) const {
  out.section("xlator.features.index." + name());
  out.value("index-base", store_.base());
  out.value("xattrop-pending-count", counts_[pending_index]);
  out.value("xattrop-dirty-count", counts_[dirty_index]);
  out.value("unverified", recovery_.unverified_since() ? 1 : 0);
}

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::Index, "features/index")
