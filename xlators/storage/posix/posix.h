// storage/posix: the bottom of every brick. It stores a volume's objects in a local directory, in
// GlusterFS's on-disk format (docs/internals/on-disk-format.md).
//
// Each fop makes its system calls in one function that offload_brief runs: on the lane's thread
// while they are quick, and without holding up the lane when the disk is slow. So every fop has two
// kinds of code. Before and after that function it runs on the lane and may use inodes, caches and
// slots. Inside it may touch only the backend, the request, and members that say "any thread".
#pragma once

#include <fcntl.h>

#include <atomic>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <span>
#include <unordered_map>

#include "core/pace.h"
#include "core/xlator.h"
#include "protocol/brick/deleted_files.h"
#include "protocol/brick/disk_waits.h"
#include "protocol/local_file.h"
#include "xlators/storage/posix/backend/backend.h"
#include "xlators/storage/posix/backend/free_space.h"
#include "xlators/storage/posix/checksums/scrubber.h"
#include "xlators/storage/posix/data/data_file.h"
#include "xlators/storage/posix/data/journal_commits.h"
#include "xlators/storage/posix/data/stream_meter.h"
#include "xlators/storage/posix/data/writeback_errors.h"
#include "xlators/storage/posix/entry/busy_names.h"
#include "xlators/storage/posix/entry/pending_frees.h"
#include "xlators/storage/posix/entry/removal_log.h"
#include "xlators/storage/posix/entry/sorted_directories.h"
#include "xlators/storage/posix/fragments/changed_files.h"
#include "xlators/storage/posix/metadata/mdata.h"
#include "xlators/storage/posix/options.h"
#include "xlators/storage/posix/recent/recent_index.h"
#include "xlators/storage/posix/snapshots/gate.h"

namespace ashlar::fsck {
struct Examination;
struct Finding;
}  // namespace ashlar::fsck

namespace ashlar::posix {

class Capture;
class Posix;
struct Probe;

/// The brick does not pass these flags to the kernel. It syncs after each change instead, so that
/// the sync covers the xattrs that the change sets.
inline constexpr std::int32_t sync_open_flags = O_SYNC | O_DSYNC;

/// The state that this translator keeps with an inode.
class Object final : public Slot {
 public:
  Object(Posix& posix, const Gfid& gfid) : posix_(posix), gfid_(gfid) {}
  ~Object() override;

  const Gfid& gfid() const { return gfid_; }

  // Any thread.
  MdataCache times;
  /// Held during a read-modify-write. Never held together with that of another object.
  std::mutex update;
  /// Odd while a versioned write is in progress. A concurrent reader uses it to avoid returning the
  /// data of one version with the xattrs of another.
  std::atomic<std::uint32_t> versioned_writes = 0;
  ChangeCounter xattr_changes;
  std::atomic<bool> is_held = false;  ///< See protocol/brick/held_files.h.

  // On the lane.
  SharedFd fd;                              ///< See FdCache.
  std::list<Object*>::iterator fd_place{};  ///< Valid while fd is set.
  ino_t backend_ino = 0;                    ///< On the brick's device; 0 while unknown.
  std::uint64_t ino_cached_at = 0;          ///< Posix::ino_generation_ at that time.
  FileTime synced_ctime;                    ///< At the start of the last full sync.
  bool is_dying = false;                    ///< Loses its last name; see set_dying.
  bool is_queued = false;                   ///< In Posix::unflushed_.
  bool is_unlinked = false;                 ///< It is in .glusterfs/unlink.
  bool is_kept = false;                     ///< It outlasts its descriptors; see keep_deleted.
  bool is_written_anonymously = false;      ///< Through `fd`.
  /// How often the gfid has been created while this object was cached.
  std::uint64_t creations = 0;
  /// The value of `creations` at the last change that reached the newest inode. Older descriptors
  /// stay on their inode until then, because the holder of the file's lock may still use it.
  std::uint64_t creations_in_use = 0;
  bool is_synced_by_migrator = false;
  StreamMeter stream;
  RecentIndex::State recent;
  /// On a directory: held while one of its names is removed or renamed, so that the name still
  /// leads to the object that was examined. On a file: held while one of its names is removed, so
  /// that the last name is recognized. Directories are locked first.
  Mutex names;

 private:
  Posix& posix_;
  const Gfid gfid_;
};

/// Descriptors of directories (O_RDONLY) and of files used without an open (O_RDWR), the least
/// recently used closed first. On the lane.
class FdCache {
 public:
  static constexpr std::size_t capacity_max = 1024;
  explicit FdCache(Posix& posix) : posix_(posix) {}
  /// Limits the cache to a quarter of the descriptors that the process may open.
  void fit_to_limit();
  SharedFd get(Object& object);
  /// Does nothing for an object that loses its last name, which the descriptor would keep
  /// reachable.
  void put(Object& object, SharedFd fd);
  void drop(Object& object);
  void drop_all();
  std::size_t size() const { return used_.size(); }

 private:
  Posix& posix_;
  std::size_t capacity_ = capacity_max;
  std::list<Object*> used_;  ///< Most recently used first.
};

/// The state that this translator keeps with an fd: the open file or directory.
class OpenFile final : public Slot {
 public:
  OpenFile(Posix& posix, InodePtr inode, Descriptor descriptor, std::int32_t flags,
           const Call& opener);
  ~OpenFile() override;
  int fd() const { return descriptor_.get(); }
  std::int32_t flags() const { return flags_; }
  /// Later requests use this descriptor. The present one stays open for those in progress.
  void replace(Descriptor descriptor);
  std::uint64_t creations = 0;      ///< Object::creations when the descriptor was opened.
  std::uint64_t failures_seen = 0;  ///< See WritebackErrors::report_to.
  /// Any thread: orders the steps of one readdir.
  std::mutex reading;
  std::uint64_t position = 0;  ///< Of the descriptor; with `reading` held.

 private:
  Posix& posix_;
  const InodePtr inode_;
  Descriptor descriptor_, replaced_;
  const std::int32_t flags_;
  const std::int32_t pid_;
  const ClientPtr client_;
};

/// The object that a fop acts on by inode or fd. It is constructed and destroyed on the lane; its
/// methods are for the offloaded work. The destructor caches the descriptors that it opened, and
/// queues changed times for writing.
class Target {
 public:
  Target(Posix& posix, InodePtr inode);
  /// Also finds a deleted file, if the call has deleted_files::reaching_flag.
  Target(Posix& posix, InodePtr inode, const Call& call);
  Target(Posix& posix, const FdPtr& fd);
  ~Target();
  Target(const Target&) = delete;
  Target& operator=(const Target&) = delete;

  /// Finds the object and reads its attributes into before().
  /// errors  noent: gone · stale: see Brick::open_directory · badf: the fd was not opened here
  /// cost  1 syscall; a directory whose descriptor is not cached 3
  Result<Void> resolve();
  /// As resolve, without the attributes where they are not needed to find it.
  Result<Void> resolve_quickly();
  /// As resolve or resolve_quickly, for a directory in which names are to be used.
  /// errors  stale: gone · notdir
  Result<Void> resolve_parent(bool with_stat = true);
  /// As resolve, and node() is an open descriptor; of an anonymous fd, opened for read and write.
  Result<Void> resolve_open();

  const Node& node() const { return node_; }
  int fd() const { return node_.fd(); }
  const struct stat& before() const { return before_; }
  Object& object() const { return object_; }
  Gfid gfid() const { return object_.gfid(); }
  Inode& inode() const { return *inode_; }
  bool is_dir() const { return S_ISDIR(before_.st_mode); }
  /// Null unless the target is an fd that was opened on this brick.
  OpenFile* file() const { return file_; }
  /// O_… flags that it was opened with.
  std::int32_t open_flags() const { return file_ ? file_->flags() : 0; }

  /// The data of a resolved file.
  DataFile data() const;

  /// before() as clients see it.
  Iatt iatt() const { return iatt(before_); }
  Iatt iatt(const struct stat& st) const;
  /// Reads the current attributes. cost  1 syscall
  Result<Iatt> iatt_now() const;
  /// Advances the times in `flags` to the time of the call, and returns the current attributes.
  Result<Iatt> iatt_after(const Call& call, std::uint32_t flags) const;
  Result<Iatt> iatt_after(const Call& call) const { return iatt_after(call, call.time_flags); }
  /// As iatt_after, but the times are written later; see MdataCache.
  Result<Iatt> iatt_after_io(const Call& call, std::uint32_t flags) const;
  /// iatt_after for a parent directory, whose flags stand three bits higher.
  Result<Iatt> parent_after(const Call& call) const {
    return iatt_after(call, call.time_flags >> 3);
  }

 private:
  Result<Void> find(bool with_stat);
  Result<Void> locate(bool with_stat);
  Result<Void> open_as_directory();

  Posix& posix_;
  const Settings& settings_;
  const InodePtr inode_;
  Object& object_;
  OpenFile* file_ = nullptr;
  int file_fd_ = -1;  ///< Of `file_` when the fop began.
  SharedFd cached_;
  bool is_fresh_ = false;  ///< cached_ was opened here.
  bool finds_unlinked_ = false;
  bool is_badf_ = false;
  bool may_be_nameless_ = false;  ///< An open file without any link is still the brick's copy.
  std::uint32_t type_;
  Node node_;
  struct stat before_{};
};

/// Holds the inode of an object that is about to be created. On the lane.
struct NewObject {
  NewObject(Posix& posix, const Gfid& gfid);
  ~NewObject();
  /// Call this once the object exists. Keeps the inode, and caches its type and inode number.
  void made(const struct stat& st);

  Posix& posix;
  const Gfid gfid;
  InodePtr inode;
  Object& object;
  bool is_made = false;
};

/// Guards the removal of an object's last name. Constructed and destroyed on the lane.
class LastNameRemoval {
 public:
  /// `object` is null if the fop does not remove a last name.
  LastNameRemoval(Posix& posix, Object* object);
  /// Treats the object as alive again unless confirm() was called.
  ~LastNameRemoval();
  LastNameRemoval(const LastNameRemoval&) = delete;
  LastNameRemoval& operator=(const LastNameRemoval&) = delete;
  /// Records that the name is gone, even if a later step fails. Any thread.
  /// is_kept  the file stays in .glusterfs/unlink
  void confirm(bool is_kept = false);

 private:
  Posix& posix_;
  Object* const object_;
  bool is_confirmed_ = false;
};

/// An object that was found by name and is not in the lane's caches yet.
struct Found {
  struct stat st{};
  Gfid gfid;
  std::optional<Mdata> mdata;
  bool is_mdata_known = false;   ///< mdata was read, or is known to be absent.
  bool may_lack_handle = false;  ///< The next lookup by name must check the handle.
  Dict xattrs;                   ///< Answers to the request's keys.
};

class Posix final : public EveryFopXlator<Posix> {
 public:
  using Options = posix::Options;
  Posix(Setup setup, Options options)
      : EveryFopXlator<Posix>(std::move(setup)), first_(std::move(options)) {}

  Result<Void> init() override;
  void fini() override;
  Result<Void> reconfigure(const OptionMap& options) override;
  void dump(StateDump& out) const override;
  void client_gone(Client& client) override;

  // dispatch.cc
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op);

 private:
  /// Fops that write to the disk at one time. On a frozen file system each blocks a thread, and
  /// reads need the remaining threads.
  static constexpr std::size_t changes_max = 48;

  template <class F>
  Result<typename F::Reply> serve_and_sync(Call& call, F& op);
  /// Runs a fop that may change the brick, in step with the capture of a snapshot.
  template <class F>
  Result<typename F::Reply> serve_change(Call& call, F& op);
  template <class F>
  Result<typename F::Reply> serve_recorded(Call& call, F& op);
  template <class F>
  Result<Void> record_recent(Call& call, F& op, bool is_before);
  template <class F>
  Result<typename F::Reply> serve_beside_capture(Call& call, F& op);
  template <class F>
  Result<typename F::Reply> serve_during_capture(Capture& capture, Call& call, F& op);
  /// Adds the state of a damaged copy to a reply, or replaces the reply by an error.
  template <class F>
  void report_damage(const F& op, Result<typename F::Reply>& reply);
  /// A change gets its ctime from the clock, and recovery finds it by that time.
  void watch_clock();
  void log_storage_error(std::string_view fop_name, const std::string& object,
                         const Error& error) const;

  /// Fops that translators above must serve, such as locks.
  template <class F>
  Result<typename F::Reply> serve(Call& call, F& op) {
    // NOLINTNEXTLINE(bugprone-parent-virtual-call): the parent would call this again.
    return Xlator::fop(call, op);
  }
  // lookup.cc
  Result<Lookup::Reply> serve(Call& call, Lookup& op);
  // create.cc
  Result<Create::Reply> serve(Call& call, Create& op);
  Result<Mknod::Reply> serve(Call& call, Mknod& op);
  Result<Mkdir::Reply> serve(Call& call, Mkdir& op);
  Result<Symlink::Reply> serve(Call& call, Symlink& op);
  Result<Link::Reply> serve(Call& call, Link& op);
  Result<Icreate::Reply> serve(Call& call, Icreate& op);
  Result<Namelink::Reply> serve(Call& call, Namelink& op);
  // put.cc
  Result<Put::Reply> serve(Call& call, Put& op);
  Result<Put::Reply> put_atomically(Call& call, Put& op);
  // remove.cc
  Result<Unlink::Reply> serve(Call& call, Unlink& op);
  Result<Rmdir::Reply> serve(Call& call, Rmdir& op);
  // stray.cc
  Result<Ipc::Reply> set_stray_aside(const Call& call, const Ipc& op);
  // rename.cc
  Result<Rename::Reply> serve(Call& call, Rename& op);
  // attributes.cc
  Result<Stat::Reply> serve(Call& call, Stat& op);
  Result<Fstat::Reply> serve(Call& call, Fstat& op);
  Result<Setattr::Reply> serve(Call& call, Setattr& op);
  Result<Fsetattr::Reply> serve(Call& call, Fsetattr& op);
  Result<Access::Reply> serve(Call& call, Access& op);
  Result<Readlink::Reply> serve(Call& call, Readlink& op);
  Result<Statfs::Reply> serve(Call& call, Statfs& op);
  // open.cc
  Result<Open::Reply> serve(Call& call, Open& op);
  Result<Opendir::Reply> serve(Call& call, Opendir& op);
  Result<Flush::Reply> serve(Call& call, Flush& op);
  // reopen.cc
  /// Records that a request changes the file, `through` a descriptor unless that is null.
  void record_change_of(Inode& inode, const OpenFile* through);
  /// Reopens the fd if it refers to an earlier inode of its gfid. May suspend.
  Result<Void> follow_new_inode(const FdPtr& fd);
  // data.cc
  Result<Read::Reply> serve(Call& call, Read& op);
  Result<Write::Reply> serve(Call& call, Write& op);
  Result<Rchecksum::Reply> serve(Call& call, Rchecksum& op);
  // copy_range.cc
  Result<CopyFileRange::Reply> serve(Call& call, CopyFileRange& op);
  Ipc::Reply report_clone_support(const Call& call, const Ipc& op);
  // loss_records.cc
  void save_losses(const Gfid& gfid);
  Result<Void> load_losses();

  // sync.cc
  Result<Fsync::Reply> serve(Call& call, Fsync& op);
  Result<Fsyncdir::Reply> serve(Call& call, Fsyncdir& op);
  /// Syncs the file, but reports no error of an earlier sync. Suspends.
  Result<Fsync::Reply> sync_file(const Call& call, const FdPtr& fd, bool is_data_only);
  /// Runs `work`, which may call Sync::run(), in the thread pool and records the outcome. Suspends.
  void run_sync(WritebackErrors::Sync& sync, Priority priority, const std::function<void()>& work);
  void end_sync(WritebackErrors::Sync& sync);
  /// Must follow a read, which returns old data if a write-back has failed unnoticed. May suspend.
  void check_write_back(const Gfid& gfid);
  /// Returns null for an anonymous fd.
  std::uint64_t* failures_seen_by(Fd& fd) const;
  void mark_damaged_fragment(const WritebackErrors::Sync& sync);
  Result<Void> apply_repair(const Fsync& op);
  Result<Fsync::Reply> add_earlier_errors(const Call& call, const Fsync& op,
                                          Result<Fsync::Reply> reply);
  void pace_stream(const Call& call, const Write& op, const Write::Reply& reply);
  void sync_for_migrator(const Call& call, const FdPtr& fd);
  Result<Ipc::Reply> serve_lost_writes(const Call& call, const Ipc& op);
  // space.cc
  Result<Truncate::Reply> serve(Call& call, Truncate& op);
  Result<Ftruncate::Reply> serve(Call& call, Ftruncate& op);
  Result<Fallocate::Reply> serve(Call& call, Fallocate& op);
  Result<Discard::Reply> serve(Call& call, Discard& op);
  Result<Zerofill::Reply> serve(Call& call, Zerofill& op);
  Result<Seek::Reply> serve(Call& call, Seek& op);
  // readdir.cc
  Result<Readdir::Reply> serve(Call& call, Readdir& op);
  Result<Readdirp::Reply> serve(Call& call, Readdirp& op);
  void examine_entries(Call& call, const Readdirp& op, int dirfd, Readdirp::Reply& reply);
  void repair_handle(Call& call, const Loc& name);
  // getxattr.cc
  Result<Getxattr::Reply> serve(Call& call, Getxattr& op);
  Result<Fgetxattr::Reply> serve(Call& call, Fgetxattr& op);
  // setxattr.cc
  Result<Setxattr::Reply> serve(Call& call, Setxattr& op);
  Result<Fsetxattr::Reply> serve(Call& call, Fsetxattr& op);
  Result<Removexattr::Reply> serve(Call& call, Removexattr& op);
  Result<Fremovexattr::Reply> serve(Call& call, Fremovexattr& op);
  // xattrop.cc
  Result<Xattrop::Reply> serve(Call& call, Xattrop& op);
  Result<Fxattrop::Reply> serve(Call& call, Fxattrop& op);
  Result<Void> serve_sync_request(const Call& call, Target& target, const Dict& xdata);
  // posix.cc
  Result<Ipc::Reply> serve(Call& call, Ipc& op);
  // check.cc
  Result<Ipc::Reply> serve_check(const Ipc& op);
  Result<Ipc::Reply> serve_probe(const Ipc& op, std::int64_t now_s);
  Result<std::optional<fsck::Finding>> examine_while_paused(const fsck::Examination& request);
  // salvage/requests.cc
  Result<Ipc::Reply> serve_salvage(const Ipc& op);
  // recent/listing.cc
  /// Returns nothing if the request is not about the index of recent changes.
  std::optional<Result<Ipc::Reply>> serve_recent(const Ipc& op);
  Result<Ipc::Reply> set_write_epochs(const Dict& xdata);  // fragments/requests.cc
  Result<Ipc::Reply> sync_written_fragments();
  Result<Ipc::Reply> list_recent(const Dict& request);
  Result<std::vector<Gfid>> find_recent(std::int64_t since_s);
  Result<std::vector<Gfid>> expand_recent(std::span<const Gfid> gfids, std::int64_t since_s,
                                          bool pauses_changes, std::vector<Gfid>& changed);
  // snapshots/capture.cc
  Result<Ipc::Reply> serve_capture(const Ipc& op);
  Result<Void> begin_capture(const std::string& directory, const Dict& request);
  // checksums/requests.cc
  /// Returns nothing if the request is not about checksums.
  std::optional<Result<Ipc::Reply>> serve_bitrot(const Call& call, const Ipc& op);
  Result<Fgetxattr::Reply> describe_checked_file(const Target& target, const LocalFile& file);

  friend class FdCache;
  friend class LastNameRemoval;
  friend class Object;
  friend class OpenFile;
  friend class Target;
  friend struct NewObject;

  // On the lane.
  Object& object_of(Inode& inode);
  /// Returns null if no object with that backend inode number is cached. Also returns null if it
  /// was cached after `since`, a value of ino_generation_, because `st` may then describe the
  /// number's previous owner.
  Object* find_by_ino(const struct stat& st, std::uint64_t since) const;
  void cache_ino(Object& object, const struct stat& st);
  /// The next lookup by name then identifies the object anew, and repairs its handle.
  void forget_ino(Object& object);
  /// Call this before the object's last name is removed. From then on the backend may reuse the
  /// inode number, so the number no longer identifies the object.
  void set_dying(Object& object);
  /// Call this when the object keeps its name, or has one again.
  void clear_dying(Object& object) { object.is_dying = false; }
  Result<Ipc::Reply> serve_held_files(const Ipc& op);
  Result<Void> purge_unlinked();
  void free_held(const InodePtr& inode);
  /// A file that is not open, held or kept is gone, even while it is still in .glusterfs/unlink.
  bool keeps_unlinked(Inode& inode) {
    return inode.open_fds() > 0 || object_of(inode).is_held || object_of(inode).is_kept;
  }
  /// Closes all cached descriptors and forgets all inode numbers.
  void forget_all();
  /// Queues the object if its times are not on disk.
  void queue_if_dirty(Inode& inode, Object& object);
  /// Closes the descriptor off the lane, because close(2) can block on a frozen file system.
  void close_later(SharedFd fd);
  /// Closes a descriptor that has left the cache.
  void close_cached(Object& object, SharedFd fd);
  /// Syncs the descriptor in the background, records a failure for its writers, and closes it.
  void sync_and_close(const Gfid& gfid, SharedFd fd);
  /// Syncs a file with suspect blocks, to learn whether a write-back has failed. Suspends.
  void sync_suspect_file(const Gfid& gfid);
  /// Returns the inode of `loc`, which is looked up by name if `loc` has none. Suspends.
  Result<InodePtr> inode_of(Call& call, const Loc& loc);
  /// Validates the parent and the name of a directory entry.
  /// errors  inval: no parent, or an empty name, ".", ".." or a NUL · nametoolong ·
  ///         perm: a slash, or .glusterfs in the root
  Result<Void> check_entry(const Loc& loc) const;
  /// errors  nospc: only the reserve is left, and the caller is not an internal one
  Result<Void> check_space(const Call& call, const Dict& xdata) const;
  /// Returns the gfid for a new object. errors  inval: the request has none
  Result<Gfid> requested_gfid(const Call& call, const Dict& xdata);
  /// Caches what a fop found by name, and returns the attributes as clients see them. Objects
  /// without a gfid are not cached.
  Iatt cache_found(const Found& found);
  FdPtr open_fd(const InodePtr& inode, std::int32_t flags, const Call& call, Descriptor descriptor);

  // entry/deleted_files.cc
  /// A file in .glusterfs/unlink that is or was open.
  struct DeletedFile {
    InodePtr inode;
    Nanos kept_until{0}, awaited_until{0};
    bool is_overdue = false;
  };
  /// Records that the object is in the unlink directory. Removes it if its last fd is closed
  /// already.
  void track_unlinked(Inode& inode, Object& object);
  void forget_unlinked(Object& object);
  /// As clear_dying, for an object that was in the unlink directory.
  void clear_unlinked(Object& object);
  /// Keeps the file for deleted_files::keep_time, whether it is open or not.
  void keep_deleted(Inode& inode, Nanos awaited_for);
  void stop_keeping(const InodePtr& inode);
  /// Handles the end of an fd.
  void closed(Inode& inode, const Call& opener, Descriptor descriptor);
  /// Closes the descriptor off the lane, and frees an unlinked file that nothing else needs.
  void released(Inode& inode, Object& object, Descriptor descriptor);
  deleted_files::State state_of(const DeletedFile& file) const;
  // These suspend.
  Result<Void> load_deleted();
  void expire_deleted();
  Result<Ipc::Reply> serve_deleted(const Call& call, const Ipc& op);
  Ipc::Reply list_deleted(Gfid last);
  Result<Void> create_deleted(const Call& call, const Gfid& gfid, Dict xattrs);

  // init.cc
  Result<Void> apply(Options options);
  void start_background();
  void flush_loop();
  void flush_times();
  void queue_zero_counter(const Inode& inode, const Dict& operands, const Dict& results);
  void remove_zero_counters();
  void reserve_loop();
  void janitor_loop();

  // health.cc
  void prepare_disk_probe();
  void health_loop();
  Result<Void> check_health();
  void fail_brick(const Error& error);
  Result<Ipc::Reply> await_disk_progress();

  Result<Lookup::Reply> lookup_named(Call& call, Lookup& op);
  Result<Lookup::Reply> lookup_nameless(Call& call, Lookup& op);
  void drop_torn_content(const Gfid& gfid, std::uint32_t writes_before, Dict& xattrs) const;
  Result<Readdirp::Reply> list_ancestry(Call& call, Readdirp& op);
  Result<Create::Reply> create_existing(Call& call, Create& op);
  void add_fd_counts(const Dict& request, const Inode* inode, Dict& reply) const;

  template <class F>
  Result<StatReply> stat_target(Call& call, F& op, Target& target);
  template <class F>
  Result<PrePostReply> set_attributes(Call& call, F& op, Target& target);
  template <class F>
  Result<DictReply> get_xattrs(Call& call, F& op, Target& target);
  Result<Fgetxattr::Reply> describe_local_file(Target& target);
  template <class F>
  Result<XdataReply> set_xattrs(Call& call, F& op, Target& target);
  template <class F>
  Result<XdataReply> remove_xattrs(Call& call, F& op, Target& target);
  template <class F>
  Result<DictReply> apply_xattrop(Call& call, F& op, Target& target);

  const Options first_;
  const FileTime started_ = lane().wall_time();
  std::vector<std::unique_ptr<const Settings>> all_settings_;  ///< Kept: work in flight reads them.
  const Settings* settings_ = nullptr;
  std::unique_ptr<Brick> brick_;
  std::optional<Scrubber> scrubber_;
  std::optional<RecentIndex> recent_;
  bool has_begun_period_ = false;  ///< The running checkpoint has begun one.
  struct RecentList {
    std::int64_t since_s = 0;
    std::vector<Gfid> gfids;
  };
  std::optional<RecentList> recent_list_;  ///< Until its last page has been fetched.
  /// The objects that got another name while that list was being made.
  std::optional<std::set<Gfid>> moved_while_listing_;
  Mutex listing_recent_;
  Gate changes_;
  BusyNames busy_names_;
  ChangedFiles changed_files_;
  /// The running changes that stamp a fragment, since the write epochs were last set.
  std::unique_ptr<Gate> stamped_changes_ = std::make_unique<Gate>();
  RemovalLog removal_log_{lane().now()};
  SortedDirectories sorted_directories_{lane(), nursery_};
  std::shared_ptr<Capture> capture_;  ///< The latest one.
  WritebackErrors writeback_errors_;
  JournalCommits commits_;
  Mutex saving_losses_;
  FdCache fds_{*this};
  std::vector<SharedFd> closing_;  ///< A fiber empties it while is_closer_running_.
  bool is_closer_running_ = false;
  PendingFrees pending_frees_;
  std::map<Gfid, DeletedFile> deleted_;
  Semaphore change_permits_{changes_max};
  std::uint64_t bytes_in_flight_ = 0;  ///< The space that the running changes may allocate.
  RoomMeter room_;
  std::unordered_map<ino_t, Object*> by_ino_;
  std::uint64_t ino_generation_ = 0;  ///< Counts the insertions into by_ino_.
  disk_waits::Gauge lookup_gauge_;
  std::vector<InodePtr> unflushed_;
  std::vector<Gfid> zero_counters_;  ///< See metadata/zero_counters.cc.
  Pace uncached_read_pace_;
  Pace direct_write_pace_;
  std::atomic<bool> is_full_ = false;   ///< Only the reserve is left.
  std::optional<bool> shares_extents_;  ///< Empty until a test of the file system has told.
  std::shared_ptr<Probe> disk_probe_;   ///< The latest of await_disk_progress().
  Descriptor probe_file_;               ///< Used only by that probe, in the thread pool.
  std::vector<std::string> block_devices_;
  bool is_failed_ = false;
  std::int64_t clock_offset_s_ = 0;  ///< As of the start, or of the last jump.
  Condition settings_changed_;
};

}  // namespace ashlar::posix
