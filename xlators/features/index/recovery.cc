// Takes checkpoints, tracks the unverified state, and serves the self-heal daemon's requests about
// it.
#include "recovery.h"

#include <fcntl.h>
#include <unistd.h>

#include <mutex>

#include "core/runtime/reached.h"
#include "core/storage/mount_identity.h"
#include "protocol/recovery/clock_jump.h"
#include "protocol/recovery/dead_brick.h"
#include "protocol/recovery/requests.h"

namespace ashlar {
namespace {

/// Added to the age of a checkpoint. It covers small steps of a clock, and changes that the kernel
/// had not written back when a brick started for the first time.
constexpr std::int64_t scan_margin_s = 60;
/// The margin must cover one jump, and the differences of two bricks from the daemon's clock.
constexpr std::int64_t clock_error_max_s = clock_jump::error_max_s;
static_assert(3 * clock_error_max_s <= scan_margin_s);
/// The other bricks of the set make a checkpoint within this time.
constexpr Nanos clock_suspicion_min = std::chrono::minutes(10);

Result<Void> check_daemon(const Call& call) {
  if (call.uid == 0 && call.pid == pids::self_heal) return Void{};
  return fail(Errno::perm, {}, "only the self-heal daemon may verify a brick");
}

/// Has all objects of the brick compared. No write counts as lost for this reason alone.
void distrust_checkpoints(RecoveryRecord& last, const std::string& mount) {
  if (!last.has_lost_cache(mount)) doubt_unsynced_epochs(last.epochs);
  last.epochs.first_known = last.epochs.first_unsynced;
  last.checkpoint_s = 0;
  last.is_stopped = false;
  last.mount = "lost";
}

}  // namespace

Result<Void> Recovery::start(Settings settings, Nursery& nursery) {
  settings_ = std::move(settings);
  if (const Errno opened = offload([&] { return file_.open(settings_.directory); });
      opened != Errno::ok)
    return fail(opened, {}, "cannot open the index directory " + settings_.directory);
  std::optional<RecoveryRecord> last = offload([&] { return file_.read(); });
  record_.mount = settings_.mount.empty()
                      ? offload([&] { return mount_identity(settings_.directory); })
                      : settings_.mount;
  if (last && has_hidden_errors(*last)) distrust_checkpoints(*last, record_.mount);
  if (last && !last->has_lost_cache(record_.mount) && may_have_missed_error(*last)) {
    reached("recovery: a brick starts after a write-back error that nothing has recorded");
    doubt_unsynced_epochs(last->epochs);
    last->is_stopped = false;
    last->mount = "lost";
  }
  const bool is_complete = !last || (last->is_stopped && !last->is_unverified);
  record_.checkpoint_s = is_complete ? lane_.wall_time().sec : last->checkpoint_s;
  has_synced_ = last && is_complete;
  const bool has_crashed = last && last->has_lost_cache(record_.mount);
  continue_epochs(last, has_crashed);
  continue_survivals(last, has_crashed);
  if (has_crashed)
    log_.warning(
        "the brick did not stop cleanly and its file system has been mounted again, or a sync of "
        "it may have failed: changes that were not synced may be lost; on a replicated or "
        "dispersed volume, self-heal now compares them with the other bricks");
  if (last) {
    trusted_checkpoint_s_ = last->checkpoint_s;
    record_.is_unverified = last->is_unverified;
    record_.compared = last->compared;
    record_.seconds_left = last->seconds_left;
    record_.token = last->token;
    record_.is_clock_suspect = last->is_clock_suspect;
    if (last->checkpoint_s - clock_error_max_s > lane_.wall_time().sec)
      suspect_clock("is behind the brick's last checkpoint");
  }
  known_clock_offset_s_ = clock_jump::offset_s(lane_);
  clock_suspected_at_ = lane_.now();
  if (has_crashed) become_unverified();
  store();
  is_started_ = true;
  nursery.spawn([this] {
    while (this_fiber::sleep_for(settings_.checkpoint_interval) != Wake::canceled)
      if (!record_.is_stopped) (void)checkpoint();  // logs its error
  });
  return Void{};
}

/// Whether an earlier process may have lost writes although its syncs have succeeded. Suspends.
bool Recovery::has_hidden_errors(const RecoveryRecord& last) const {
  return settings_.has_peers && settings_.mount.empty() && last.epochs.generation != 0 &&
         !offload([&] { return reports_write_back_errors(settings_.directory); });
}

/// A killed process may have received the error of a file and not recorded it, but a sync of the
/// file system still reports that error. Suspends.
bool Recovery::may_have_missed_error(const RecoveryRecord& last) {
  const std::string& flag = settings_.sync_flag;
  has_unstored_error_ = !flag.empty() && offload([&] { return ::access(flag.c_str(), F_OK) == 0; });
  return has_unstored_error_ || (!last.is_stopped && sync_file_system() != Errno::ok);
}

/// Suspends.
Errno Recovery::sync_file_system() {
  set_sync_flag(true);
  const Errno synced = offload([&] { return file_.sync_file_system(); }, Priority::low);
  has_unstored_error_ = has_unstored_error_ || synced != Errno::ok;
  if (!has_unstored_error_) set_sync_flag(false);
  return synced;
}

/// Suspends.
void Recovery::set_sync_flag(bool is_set) {
  const std::string& flag = settings_.sync_flag;
  if (flag.empty()) return;
  const Errno changed = offload([&] {
    if (!is_set) return ::unlink(flag.c_str()) == 0 || errno == ENOENT ? Errno::ok : last_errno();
    const Descriptor file(::open(flag.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
    return file ? Errno::ok : last_errno();
  });
  if (changed != Errno::ok)
    log_.warning("cannot {} {}: {}; check that directory", is_set ? "create" : "remove", flag,
                 describe(changed));
}

void Recovery::continue_epochs(const std::optional<RecoveryRecord>& last, bool has_crashed) {
  WriteEpochs& epochs = record_.epochs;
  if (last && last->epochs.generation != 0) {
    epochs = last->epochs;
    epochs.skip_used();
    if (has_crashed && last->is_unverified) reached("recovery: an unverified brick loses power");
    if (has_crashed) epochs.lose_unsynced();
    if (last->is_stopped) epochs.first_unsynced = epochs.current;
    return;
  }
  epochs.generation = 1 + lane_.random() % WriteEpochs::generation_max;
  if (!last || (!has_crashed && !last->is_unverified)) return;
  // The record is that of an earlier release, or it is unreadable and has the checkpoint 0.
  epochs.first_known = epochs.current;
  epochs.timed_loss = {.since_s = static_cast<std::uint64_t>(last->checkpoint_s),
                       .token = has_crashed ? 0 : static_cast<std::uint64_t>(last->token)};
}

/// Returns true when the writes of the earlier epochs have ended. Suspends.
bool Recovery::announce_epochs() {
  Ipc op{.op = recovery_keys::set_epochs_ipc};
  op.xdata.set_text(recovery_keys::epochs, record_.epochs.encode());
  if (is_stored_) op.xdata.set_int(recovery_keys::is_stored, 1);
  const Shield shield;
  const Result<Ipc::Reply> told = settings_.ask_storage(op);
  if (told || told.error() == Errno::nosys) return true;
  log_.error("cannot announce the write epoch to the brick's storage: {}", describe(told.error()));
  return false;
}

void Recovery::stop() {
  std::lock_guard turn(mutex_);
  (void)sync();  // logs its error, and the record then says "unverified"
  record_.is_stopped = true;
  store();
}

void Recovery::become_unverified() {
  record_.is_unverified = true;
  record_.seconds_left = record_.compared = 0;
  record_.token = static_cast<std::int64_t>(lane_.random() >> 1 | 1);
  freeze_survivals();
}

/// The record's own checkpoint is no bound, because a backup may have copied files before it.
Errno Recovery::become_reverted() {
  become_unverified();
  record_.checkpoint_s = peer_counts::reverted_checkpoint_s;
  // A fragment that lacks a sync no longer proves that the sync has failed.
  record_.epochs.first_known = std::max<std::uint64_t>(record_.epochs.first_known, 1);
  const std::lock_guard turn(mutex_);
  return store();
}

Result<Void> Recovery::checkpoint(const Dict& command) {
  std::lock_guard turn(mutex_);
  const Nanos began = lane_.now();
  Result<Void> synced = sync();
  if (const auto compared = command.get_int(recovery_keys::compared);
      compared && *compared >= 0 && *compared < HandleWalk::positions && record_.is_unverified &&
      command.get_int(recovery_keys::checkpoint) == record_.token) {
    record_.compared = static_cast<std::uint32_t>(*compared);
    record_.seconds_left = static_cast<std::uint64_t>(
        std::max<std::int64_t>(command.get_int(recovery_keys::seconds_left).value_or(0), 0));
  }
  return complete_checkpoint(began, std::move(synced));
}

/// Such checkpoints can be frequent, so they begin no new period of the index of recent changes.
Result<Void> Recovery::checkpoint_on_request() {
  const Shield shield;
  const std::uint64_t begun = requested_checkpoints_;
  const std::lock_guard turn(mutex_);
  if (record_.is_stopped) return fail(Errno::notconn, {}, "the brick is stopping");
  if (requested_checkpoints_ != begun) return requested_outcome_;
  ++requested_checkpoints_;
  const Nanos began = lane_.now();
  requested_outcome_ = complete_checkpoint(began, sync(false));
  return requested_outcome_;
}

/// The caller holds the mutex. Suspends.
Result<Void> Recovery::complete_checkpoint(Nanos began, Result<Void> synced) {
  store();  // if that fails, the outdated record is discarded, or the brick has a known loss
  if (listener_) listener_(began, synced.has_value());
  return synced;
}

/// The caller holds the mutex.
Result<Void> Recovery::sync(bool begins_period) {
  check_clock();
  const std::int64_t began_s = lane_.wall_time().sec, token = record_.token;
  const std::optional<Survivals> survivals = wanted_survivals_;
  Ipc begin{.op = recovery_keys::begin_period_ipc};
  if (const auto begun = begins_period ? settings_.ask_storage(begin) : Ipc::Reply{};
      !begun && begun.error() != Errno::nosys)
    log_.warning("cannot announce the checkpoint to the brick's storage: {}",
                 describe(begun.error()));
  ++record_.epochs.current;
  const bool has_new_epoch = announce_epochs();
  const Errno synced = sync_file_system();
  if (settings_.on_checkpoint) settings_.on_checkpoint(synced == Errno::ok);
  if (synced == Errno::ok) {
    has_synced_ = true;
    if (has_new_epoch) record_.epochs.first_unsynced = record_.epochs.current;
    if (!record_.is_unverified) record_.checkpoint_s = began_s;
    if (record_.token == token) record_.survivals = survivals;  // unless it was found reverted
    return Void{};
  }
  log_.error(
      "cannot sync the file system of {}: {}; recent changes may be lost on this brick, so check "
      "its disk; on a replicated or dispersed volume, self-heal compares them with the other "
      "bricks",
      settings_.directory, describe(synced));
  become_unverified();
  has_failed_sync_ = true;
  ++record_.epochs.current;  // the failure may also concern a write during the sync
  if (sync_written_fragments())
    record_.epochs.first_unsynced = record_.epochs.current;
  else
    record_.epochs.lose_unsynced();
  announce_epochs();
  return fail(synced, {}, "cannot sync the brick's file system");
}

/// A failed sync of the file system does not tell which files it has concerned, and must not cost
/// the others their writes. Returns whether each fragment is on the disk or marked. Suspends.
bool Recovery::sync_written_fragments() {
  // The kernel does not repeat the error for a process that takes over from this one.
  RecoveryRecord meanwhile = record_;
  meanwhile.epochs.lose_unsynced();
  const Errno stored = offload([&] { return file_.write(meanwhile); }, Priority::low);
  if (stored != Errno::ok)
    log_.warning("cannot write {}/recovery: {}", settings_.directory, describe(stored));
  if (!announce_epochs()) return false;
  Ipc op{.op = recovery_keys::sync_fragments_ipc};
  const Shield shield;
  const Result<Ipc::Reply> synced = settings_.ask_storage(op);
  if (!synced && synced.error() != Errno::nosys)
    log_.warning("cannot sync the recently written fragments, so their writes count as lost: {}",
                 describe(synced.error()));
  return synced.has_value();
}

Errno Recovery::store() {
  RecoveryRecord record = record_;
  const std::int64_t checkpoint_s = record.checkpoint_s;
  if (trusted_checkpoint_s_)
    record.checkpoint_s = std::min(record.checkpoint_s, *trusted_checkpoint_s_);
  const Errno stored = offload([&] { return file_.write(record); }, Priority::low);
  stored_checkpoint_s_ = stored == Errno::ok ? checkpoint_s : 0;
  if (stored == Errno::ok && std::exchange(has_unstored_error_, false)) set_sync_flag(false);
  if (std::exchange(is_stored_, stored == Errno::ok) && !is_stored_)
    log_.warning(
        "cannot write {}/recovery: {}; the brick refuses writes to dispersed files until it "
        "succeeds, so free some space or check the disk",
        settings_.directory, describe(stored));
  announce_epochs();
  if (is_stored_)
    is_discarded_ = false;
  else
    discard_outdated_record();
  return stored;
}

void Recovery::store_if_due() {
  if (is_stored_) return;
  const std::lock_guard turn(mutex_);
  if (!is_stored_) store();
}

/// A record that still says "stopped" would hide the next power loss, and any other would make
/// synced fragments suspect. Once no fragment has unsynced writes, it is safer to have no record,
/// unless the record is the only trace of a loss. Suspends.
void Recovery::discard_outdated_record() {
  if (is_discarded_ || record_.epochs.has_known_loss() || !sync()) return;
  reached("recovery: a record that cannot be written is emptied");
  is_discarded_ = true;
  if (const Errno emptied = offload([&] { return file_.invalidate(); }); emptied != Errno::ok)
    log_.error(
        "cannot empty {}/recovery: {}; if the host loses power before the file system is "
        "writable again, run \"gluster volume heal VOLNAME full\"",
        settings_.directory, describe(emptied));
}

// --- The clock -----------------------------------------------------------------------------------

/// Must precede each use of a time to delimit changes. The next checkpoint stores the result.
void Recovery::check_clock() {
  const std::int64_t jump_s = clock_jump::offset_s(lane_) - known_clock_offset_s_;
  if (std::abs(jump_s) <= clock_error_max_s) return;
  known_clock_offset_s_ += jump_s;
  suspect_clock(fmt::format("has jumped by {} s", jump_s));
}

void Recovery::notice_clock_jump(Nursery& nursery) {
  if (!is_started_ || nursery.is_closing()) return;
  check_clock();
  nursery.spawn([this] {
    const std::lock_guard turn(mutex_);
    if (!record_.is_stopped) store();
  });
}

void Recovery::suspect_clock(std::string_view reason) {
  clock_suspected_at_ = lane_.now();
  if (std::exchange(record_.is_clock_suspect, true)) return;
  log_.warning(
      "the clock {}; until the clocks of the nodes have agreed for ten minutes, recovery from a "
      "power loss compares all files",
      reason);
}

/// A reboot can correct a wrong clock without a trace, so the difference is stored beforehand.
void Recovery::compare_clocks(const Dict& request) {
  const std::int64_t now_s = lane_.wall_time().sec;
  const std::int64_t daemon_s = request.get_int(recovery_keys::daemon_time).value_or(now_s);
  const bool was_suspect = record_.is_clock_suspect;
  check_clock();
  trusted_checkpoint_s_.reset();
  if (daemon_s < now_s - clock_error_max_s || daemon_s > now_s + clock_error_max_s)
    suspect_clock("differs from that of a self-heal daemon");
  else if (!record_.is_unverified && lane_.now() - clock_suspected_at_ > clock_suspicion_min)
    record_.is_clock_suspect = false;
  if (record_.is_clock_suspect == was_suspect) return;
  const std::lock_guard turn(mutex_);
  store();
}

// --- Requests -----------------------------------------------------------------------------------

bool Recovery::is_query(std::string_view name) {
  return name == recovery_keys::unverified_since.text ||
         name == recovery_keys::changed_objects.text;
}

Result<DictReply> Recovery::answer(const Call& call, const Getxattr& op) {
  if (is_started_) check_clock();
  if (op.name_ == recovery_keys::changed_objects.text) {
    TRY_VOID(check_daemon(call));
    return list_changes(op.xdata);
  }
  if (!record_.is_unverified) return fail(Errno::nodata);
  DictReply reply;
  reply.dict.set_int(recovery_keys::unverified_since,
                     record_.is_clock_suspect ? 0 : record_.checkpoint_s);
  reply.dict.set_int(recovery_keys::age,
                     std::max<std::int64_t>(lane_.wall_time().sec - record_.checkpoint_s, 0));
  reply.dict.set_int(recovery_keys::token, record_.token);
  reply.dict.set_int(recovery_keys::compared, record_.compared);
  return reply;
}

Result<DictReply> Recovery::list_changes(const Dict& request) {
  const std::int64_t since_s = request.get_int(recovery_keys::since).value_or(-1);
  const std::int64_t age_s = request.get_int(recovery_keys::age).value_or(-1);
  const std::int64_t cursor = request.get_int(recovery_keys::cursor).value_or(0);
  if (since_s < 0 || age_s < 0 || cursor < 0 || cursor > std::numeric_limits<std::uint16_t>::max())
    return fail(Errno::inval, {}, "the request for changed objects has no valid time or cursor");
  // The time is right if the hosts' clocks agree. The age is right if they differ, unless the clock
  // of the other host was set back at its reboot. The earlier of the two covers both cases.
  const std::int64_t by_age_s = std::max<std::int64_t>(lane_.wall_time().sec - age_s, 0);
  const std::int64_t from_s = record_.is_clock_suspect ? 0 : std::min(since_s, by_age_s);
  const ChangeScan scan{.handles = settings_.directory + "/..",
                        .since_s = from_s - scan_margin_s,
                        .cursor = static_cast<std::uint32_t>(cursor),
                        .drops_cache = record_.is_unverified};
  TRY(const ChangedObjects found, find_changes(scan));
  if (scan.drops_cache && !found.cursor)
    offload([&] { drop_cached_pages_of_deleted(scan.handles); }, Priority::low);
  std::string gfids;
  for (const Gfid& gfid : found.gfids) gfids.append(gfid.bytes.begin(), gfid.bytes.end());
  DictReply reply;
  reply.dict.set_bytes(recovery_keys::changed_objects, std::move(gfids));
  if (found.cursor) reply.dict.set_int(recovery_keys::cursor, *found.cursor);
  return reply;
}

/// Both ways use the same cursor, so a comparison can change from one to the other.
Result<ChangedObjects> Recovery::find_changes(const ChangeScan& scan) {
  Ipc op{.op = recovery_keys::list_recent_ipc};
  op.xdata.set_int(recovery_keys::since, scan.since_s);
  op.xdata.set_int(recovery_keys::cursor, scan.cursor);
  const Result<Ipc::Reply> listed = settings_.ask_storage(op);
  if (!listed) {
    if (listed.error() == Errno::canceled) return std::unexpected(listed.error());
    if (listed.error() != Errno::nodata && listed.error() != Errno::nosys)
      log_.warning("cannot use the index of recent changes: {}", describe(listed.error()));
    if (scan.cursor == 0)
      log_.info("the brick has no complete index of recent changes, so it examines all files");
    return offload([&] { return find_changed_objects(scan); }, Priority::low);
  }
  ChangedObjects found;
  found.gfids = recovery_keys::unpack_gfids(
      listed->xdata.get_bytes(recovery_keys::changed_objects).value_or(""));
  if (const auto cursor = listed->xdata.get_int(recovery_keys::cursor))
    found.cursor = static_cast<std::uint32_t>(*cursor);
  if (scan.drops_cache)
    offload([&] { drop_cached_pages(scan.handles, found.gfids); }, Priority::low);
  return found;
}

bool Recovery::is_command(const Dict& xattrs) {
  return xattrs.contains(recovery_keys::checkpoint) || xattrs.contains(recovery_keys::verified);
}

Result<Void> Recovery::run_command(const Call& call, const Dict& xattrs) {
  TRY_VOID(check_daemon(call));
  if (xattrs.contains(recovery_keys::checkpoint)) return checkpoint(xattrs);
  std::lock_guard turn(mutex_);
  if (!record_.is_unverified) return Void{};
  if (xattrs.get_int(recovery_keys::verified) != record_.token)
    return fail(Errno::again, {}, "the brick may have lost more since the comparison began");
  record_.is_unverified = has_failed_sync_ = false;
  restart_survivals();
  record_.epochs.forget_losses();  // the daemon has marked the suspect fragments as failed
  record_.seconds_left = record_.compared = 0;
  Result<Void> synced = sync();
  store();
  if (synced)
    log_.info("the brick is verified: self-heal has identified the changes that it may have lost");
  return synced;
}

}  // namespace ashlar
