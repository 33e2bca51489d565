// Start, stop and reconfiguration of the brick, and its background tasks: writing times, checking
// the reserve, emptying the landfill, and expiring salvage and deleted files.
#include <fcntl.h>
#include <unistd.h>

#include "core/graph.h"
#include "core/process.h"
#include "core/reports/report.h"
#include "protocol/brick/held_files.h"
#include "protocol/brick/own_damage.h"
#include "protocol/recovery/clock_jump.h"
#include "xlators/storage/posix/backend/back_refs.h"
#include "xlators/storage/posix/checksums/power_loss.h"
#include "xlators/storage/posix/posix.h"
#include "xlators/storage/posix/salvage/salvage.h"
#include "xlators/storage/posix/snapshots/capture.h"

namespace ashlar::posix {
namespace {

using std::chrono::seconds;

constexpr seconds reserve_interval{5};

/// The fields of the event BITROT_BAD_FILE. "path" is missing if no name is recorded. Blocks.
std::map<std::string, std::string> bad_file_fields(const Brick& brick, const Gfid& gfid) {
  std::map<std::string, std::string> fields = {{"brick", brick.path()}, {"gfid", gfid.text()}};
  struct stat st;
  if (::lstat(brick.handle_path(gfid).c_str(), &st) != 0) return fields;
  if (const auto paths = gfid_to_path(brick, brick.handle(gfid), st, gfid, {"\0", 1}))
    fields["path"] = paths->substr(0, paths->find('\0'));
  return fields;
}

}  // namespace

Result<Void> Posix::apply(Options options) {
  TRY(Settings settings, Settings::from(std::move(options), name()));
  all_settings_.push_back(std::make_unique<const Settings>(std::move(settings)));
  settings_ = all_settings_.back().get();
  return Void{};
}

/// Opens the brick in the thread pool, because the checks read and write the disk.
Result<Void> Posix::init() {
  if (!children().empty())
    return raise(Errno::inval, "storage/posix is the bottom of a brick: it has no subvolumes");
  TRY_VOID(apply(first_));
  const Options& options = settings_->options;
  const std::string boot = boot_id(lane());
  std::optional<std::uint32_t> generation;
  if (options.has_checksums) generation = static_cast<std::uint32_t>(lane().random());
  std::optional<XattrForm> form;
  for (const XattrForm one : {XattrForm::trusted, XattrForm::user})
    if (options.xattr_form == name_of(one)) form = one;
  Result<std::unique_ptr<Brick>> brick = offload([&] {
    return Brick::open(
        {.name = name(),
         .directory = options.directory,
         .volume_id = options.volume_id,
         .boot_id = boot,
         .mandate_attribute = options.mandate_attribute,
         .uid = options.brick_uid,
         .gid = options.brick_gid,
         .checksum_generation = generation,
         .now_s = [own = &lane()] { return own->wall_time().sec; },
         .has_gfid2path = options.gfid2path,
         .has_pgfid = options.update_link_count_parent,
         .may_hold_files =
             std::ranges::count(graph().spec(), held_files::holder_type, &XlatorSpec::type) > 0,
         .xattr_form = form},
        log_);
  });
  if (!brick) return raise(brick.error().code, std::move(brick.error().detail));
  brick_ = *std::move(brick);
  brick_->salvage().set_period(options.salvage_time.count);
  if (const Result<Void> loaded = load_losses(); !loaded)
    return raise(loaded.error().code, fmt::format("cannot read {}/.glusterfs/lost-writes: {}",
                                                  brick_->path(), describe(loaded.error())));
  if (const Result<Void> loaded = load_deleted(); !loaded)
    return raise(loaded.error().code, fmt::format("cannot read {}/.glusterfs/unlink: {}",
                                                  brick_->path(), describe(loaded.error())));
  TRY_VOID(recent_.emplace(*brick_, log_).load());
  start_doubting_recent_files(brick_->checksums(), *recent_, nursery_);
  offload_brief([this] { prepare_disk_probe(); });
  fds_.fit_to_limit();
  clock_offset_s_ = clock_jump::offset_s(lane());
  scrubber_.emplace(lane(), brick_->checksums(), qos::Pacer::above(*this),
                    [this](const Gfid& gfid) { sync_suspect_file(gfid); });
  scrubber_->start(options);
  start_background();
  return Void{};
}

void Posix::start_background() {
  // The lane may run the report after this translator, and the brick with it, has been destroyed.
  brick_->on_disk_failure = [own = &lane(), self = std::make_shared<Posix*>(this)](const Gfid& gfid,
                                                                                   bool is_sync) {
    const auto kind = is_sync ? own_damage::Kind::failed_sync : own_damage::Kind::failed_read;
    own->post([weak = std::weak_ptr(self), gfid, kind] {
      if (const auto posix = weak.lock(); posix && !(*posix)->nursery_.is_closing())
        (*posix)->notify_parents(own_damage::event(gfid, kind));
    });
  };
  brick_->checksums().on_corrupt = [own = &lane(), brick = brick_.get()](const Gfid& gfid) {
    own->post([own, fields = bad_file_fields(*brick, gfid)] {
      post_event(*own, "BITROT_BAD_FILE", fields);
    });
  };
  nursery_.spawn([this] { notify_parents(ChildUp{}); });
  nursery_.spawn([this] { flush_loop(); });
  nursery_.spawn([this] { reserve_loop(); });
  nursery_.spawn([this] { health_loop(); });
  nursery_.spawn([this] { janitor_loop(); });
  if (brick_->file_system().commit == FileSystem::Commit::btrfs_transaction)
    nursery_.spawn([this] { brick_->btrfs_commits().watch(brick_->private_dir()); });
}

void Posix::fini() {
  if (!brick_) return;
  if (capture_) capture_->abort();
  if (scrubber_) scrubber_->stop();
  flush_times();
  unflushed_.clear();
  deleted_.clear();
  if (is_failed_) return;
  remove_zero_counters();
  if (const Errno synced = offload([this] { return brick_->sync_for_stop(); }); synced != Errno::ok)
    log_.warning("cannot sync {} at shutdown: {}", brick_->path(), describe(synced));
}

Result<Void> Posix::reconfigure(const OptionMap& map) {
  TRY(Options options, load_options<Options>(map, name()));
  const Options& now = settings_->options;
  if (options.directory != now.directory || options.volume_id != now.volume_id)
    return raise(Errno::inval, "directory and volume-id of a running brick cannot change");
  const bool owner_changes =
      options.brick_uid != now.brick_uid || options.brick_gid != now.brick_gid;
  TRY_VOID(apply(std::move(options)));
  if (scrubber_) scrubber_->configure(settings_->options);
  if (brick_) brick_->salvage().set_period(settings_->options.salvage_time.count);
  if (owner_changes) {
    const auto id = [](std::int64_t value) {
      return value < 0 ? ~0u : static_cast<std::uint32_t>(value);
    };
    const Errno owned =
        Node::of_fd(brick_->root())
            .chown(id(settings_->options.brick_uid), id(settings_->options.brick_gid));
    if (owned != Errno::ok)
      return raise(owned,
                   "cannot change the owner of " + brick_->path() + " to brick-uid and brick-gid");
    notify_parents(CacheInvalidation{.gfid = Gfid::root()});
  }
  settings_changed_.notify_all();
  return Void{};
}

void Posix::dump(StateDump& out) const {
  out.section("xlator." + type() + "." + name());
  if (!brick_) return;
  out.value("base_path", brick_->path());
  out.value("base_path_length", brick_->path().size());
  out.value("cached_descriptors", fds_.size());
  out.value("known_objects", by_ino_.size());
  out.value("times_to_write", unflushed_.size());
  out.value("reserve_reached", is_full_.load() ? 1 : 0);
  out.value("health_check_failed", is_failed_ ? 1 : 0);
}

// --- Times --------------------------------------------------------------------------------------

void Posix::flush_loop() {
  while (!this_fiber::stopping()) {
    this_fiber::sleep_for(seconds(MdataCache::flush_interval_s));
    flush_times();
  }
}

void Posix::flush_times() {
  constexpr std::size_t batch_max = 128;
  struct Due {
    InodePtr inode;  ///< Only the lane may use it.
    bool is_dir, is_unlinked;
    Object* object;
    SharedFd fd;
    Errno outcome = Errno::ok;
  };
  std::vector<InodePtr> queued = std::move(unflushed_);
  unflushed_.clear();
  for (std::size_t first = 0; first < queued.size(); first += batch_max) {
    std::vector<Due> batch;
    for (std::size_t i = first; i < std::min(first + batch_max, queued.size()); ++i) {
      Object& object = object_of(*queued[i]);
      object.is_queued = false;
      batch.push_back({.inode = queued[i],
                       .is_dir = queued[i]->is_dir(),
                       .is_unlinked = object.is_unlinked,
                       .object = &object,
                       .fd = queued[i]->is_root() ? brick_->shared_root() : object.fd});
    }
    offload(
        [&] {
          for (Due& due : batch) {
            if (due.is_dir && !due.fd) {
              Result<SharedFd> opened = brick_->open_directory(due.object->gfid());
              // Otherwise the directory is gone, or a lookup will find it again.
              if (!opened && is_storage_error(opened.error().code))
                due.outcome = opened.error().code;
              if (!opened) continue;
              due.fd = *std::move(opened);
            }
            const Gfid& gfid = due.object->gfid();
            due.outcome = due.object->times.flush(due.fd            ? Node::of_fd(due.fd->get())
                                                  : due.is_unlinked ? brick_->file(gfid)
                                                                    : brick_->handle(gfid));
          }
        },
        Priority::low);
    for (Due& due : batch) {
      if (due.outcome == Errno::ok || due.outcome == Errno::noent) continue;
      log_.warning("cannot write the times of {}: {}; trying again", due.object->gfid().text(),
                   describe(due.outcome));
      queue_if_dirty(*due.inode, *due.object);
    }
  }
}

// --- Reserve and landfill ----------------------------------------------------------------------

/// Rejects a request only on a new measurement, because space may have been freed since the last
/// round of reserve_loop(). Suspends if the brick was full then.
Result<Void> Posix::check_space(const Call& call, const Dict& xdata) const {
  if (!is_full_.load(std::memory_order_relaxed) || call.is_internal()) return Void{};
  if (xdata.contains(keys::internal_fop)) return Void{};
  const Settings& settings = *settings_;
  if (!offload_brief([&] { return is_reserve_reached(brick_->root(), settings, log_); }))
    return Void{};
  return raise(Errno::nospc,
               "only the brick's reserve is left; free space, or lower storage.reserve");
}

void Posix::reserve_loop() {
  while (!this_fiber::stopping()) {
    const Settings& settings = *settings_;
    const bool is_full =
        offload_brief([&] { return is_reserve_reached(brick_->root(), settings, log_); });
    const bool was_full = is_full_.exchange(is_full);
    if (is_full && !was_full)
      log_.warning(
          "only the reserve of {} is left: clients get ENOSPC until space is freed or "
          "storage.reserve lowered",
          brick_->path());
    if (was_full && !is_full)
      log_.info("there is space again beyond the reserve of {}", brick_->path());
    settings_changed_.wait(lane().now() + reserve_interval);
  }
}

void Posix::janitor_loop() {
  std::vector<Gfid> removed;
  // An object whose only name is in the landfill loses its handle too. A file with other names
  // loses only its back reference to this one.
  auto forget = [&](int dirfd, const char* entry, const struct stat& st) {
    Result<Gfid> gfid = read_gfid(Node::of_name(dirfd, entry));
    if (!gfid) return true;
    const bool is_last_link = !S_ISDIR(st.st_mode) && st.st_nlink <= 2;
    bool is_dangling = false;
    if (S_ISDIR(st.st_mode)) {
      const Result<SharedFd> opened = brick_->open_directory(*gfid);
      is_dangling = !opened && !is_storage_error(opened.error().code);
    }
    // A file with one link has no handle, and heal may have given its gfid to a new file.
    if ((is_last_link && st.st_nlink > 1) || is_dangling)
      brick_->remove_handle(*gfid);  // a stale handle is harmless
    if (is_last_link) {
      removed.push_back(*gfid);
      if (const auto kept = brick_->salvage().keep(Node::of_name(dirfd, entry), *gfid); !kept) {
        log_.error("cannot move <gfid:{}> to salvage: {}", gfid->text(), describe(kept.error()));
        return false;
      }
    }
    if (!is_last_link && !S_ISDIR(st.st_mode)) remove_back_ref_below(*brick_, dirfd, entry, st);
    ++brick_->repairs();
    return true;
  };
  while (!this_fiber::stopping()) {
    if (!settings_->options.disable_landfill_purge) {
      const Errno purged = offload(
          [&] { return remove_tree(brick_->landfill(), ".", false, forget); }, Priority::least);
      if (purged != Errno::ok)
        log_.warning("cannot empty {}/.glusterfs/landfill: {}; trying again", brick_->path(),
                     describe(purged));
    }
    // A cached descriptor would keep a file in salvage reachable.
    for (const Gfid& gfid : std::exchange(removed, {}))
      if (const InodePtr inode = inodes().find(gfid)) fds_.drop(object_of(*inode));
    expire_deleted();
    const auto trim = [this, settings = settings_] {
      brick_->salvage().expire();
      brick_->salvage().make_room(0, *settings);
    };
    if (brick_->salvage().files() > 0) offload(trim, Priority::least);
    settings_changed_.wait(lane().now() + seconds(settings_->options.janitor_sleep.count));
  }
}

}  // namespace ashlar::posix
