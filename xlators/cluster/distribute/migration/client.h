// What a client does about files that migrate while it uses them.
#pragma once

#include <map>

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/namespace/lock_set.h"

namespace ashlar::distribute {

class Durability;
class MigrationSteps;
class NameLookup;
class OpenFiles;
class UnsyncedWrites;

/// Bytes of a file.
struct Extent {
  std::uint64_t offset = 0, size = 0;
  std::uint32_t own_bytes = 0;  ///< How many of them the request itself has written.
};

/// The result of propagating a change to a migrating file.
enum class Propagation : std::uint8_t {
  done,     ///< The file has the change, wherever it ends up.
  moved,    ///< The file has migrated, possibly without the change.
  dropped,  ///< The change may have gone to a target that was then discarded.
};

/// A file whose migration by Ashlar can neither begin nor end.
struct PinnedFile {
  std::optional<LockSet> lock;  ///< The copy lock. A deleted file needs none.
  Nanos locked_at = never;
  bool is_source = false;  ///< Of a migration by Ashlar.
};

/// Performs all fops on files, since any file can start to migrate at any time.
///
/// Each fop goes to the subvolume that has the data. The mode in the reply shows the Phase. If it
/// is `migrating`, the client brings the change to the target before it answers the application. If
/// it is `linkto`, or the file is gone, the client finds the new subvolume and repeats the fop
/// there. A fop that took effect on the source before the migration ended was therefore either
/// copied or done on both ends (docs/internals/migration.md).
///
/// client_fops.h has the retry loop, and client_mirror.h the propagation to the target. Appends and
/// xattrops cannot be repeated, and take the path of client_once.h.
class MigrationClient : Component {
 public:
  MigrationClient(Context& context, Durability& durability, NameLookup& lookup,
                  MigrationSteps& steps, UnsyncedWrites& unsynced, OpenFiles& open_files)
      : Component(context),
        durability_(durability),
        lookup_(lookup),
        steps_(steps),
        unsynced_(unsynced),
        open_files_(open_files) {}

  /// Performs any fop on a file's inode or fd. Suspends
  /// cost  1 round trip if the file's location is cached; 3 more if the file has migrated; 5 to 7
  ///       to change a migrating file
  template <class F>
  Result<typename F::Reply> on_file(Call& call, F& op);
  /// Reads or changes data in a graph with one subvolume. The volume may have gained another one.
  /// errors  stale: the file has migrated there. Suspends; cost 1 round trip for an ordinary file
  template <class F>
  Result<typename F::Reply> on_single(Call& call, F& op);
  /// Opens the file where its data is. cost  1 round trip
  Result<Open::Reply> fop(Call& call, Open& op);
  /// Copies within one subvolume.
  /// errors  xdev: the files are on different subvolumes or migrate; the caller copies itself
  /// cost  1 round trip
  Result<CopyFileRange::Reply> fop(Call& call, CopyFileRange& op);
  /// Flushes the fds that were opened after the file migrated, because each may hold locks. cost  1
  /// round trip
  Result<Void> flush_other_fds(Call& call, const FdPtr& fd);
  /// Records which subvolume created the fd.
  void record_first_fd(const FdPtr& fd, Child child);
  /// Records data that reached `child` with the file's creation and is not synced yet.
  void record_write(Inode& file, Child child);
  /// Repeats a link on the target if GlusterFS is migrating the file, so that the name survives.
  Result<Void> link_at_target(Call& call, const Link& op, Child source);
  /// Whether the subvolume has only a linkto file of the file, or nothing. Suspends; cost 1 round
  /// trip
  Result<bool> has_left(Call& call, const InodePtr& inode, Child child);
  /// Whether a refusal may have come from a linkto file, which grants no access, or from a target,
  /// which gets its ACLs last. The caller then repeats the request.
  /// Suspends; cost 1 round trip, more at the end of a migration
  Result<bool> is_suspect_refusal(Call& call, const InodePtr& inode, Child child);

 private:
  template <class F>
  Result<typename F::Reply> follow_file(Call& call, F& op);
  template <class F>
  Result<bool> has_left(Call& call, const F& op, Child child);
  template <class F>
  Result<bool> is_suspect_refusal(Call& call, const F& op, Child child);
  template <class F>
  Result<typename F::Reply> send_to(Child child, Call& call, F& op);
  template <class F>
  std::optional<PrePostReply> chmod_unless_migrating(Call& call, const F& op, Child child);
  void record_support(Child child, const Dict& reply_xdata);
  Result<FdPtr> fd_on(Child child, Call& call, const FdPtr& fd);
  Result<bool> is_elsewhere(Call& call, const InodePtr& inode, Child child,
                            bool was_missing = false);
  template <class F>
  Result<bool> reached_old_location(Call& call, const F& op, typename F::Reply& reply, Child child);
  template <class F>
  Result<bool> must_repeat(Call& call, const F& op, const F& sent,
                           const Result<typename F::Reply>& reply, Child child);
  template <class F>
  Result<typename F::Reply> acknowledge(Call& call, const F& op, typename F::Reply reply,
                                        Child child, Nanos sent_at);
  template <class F>
  Result<typename F::Reply> apply_once(Call& call, const F& op);
  template <class F>
  Result<std::optional<typename F::Reply>> apply_locked(Call& call, const F& op, Child child,
                                                        PinnedFile& file);
  bool refuses_if_migrating(Call& call, Child child);
  Result<std::optional<PinnedFile>> pin(Call& call, const InodePtr& inode, Child child);
  Result<Void> drop_lone_bit(Call& call, const InodePtr& inode, Child child, PrePostReply& changed);
  template <class F>
  Result<Void> undo_chmod(Call& call, F op, Child child);
  Result<Propagation> cancel_if_target_unknown(Call& call, const InodePtr& inode, Child source);
  Result<Void> confirm_on_single(Call& call, const FdPtr& fd, Phase shown, bool is_change);
  Result<Void> check_not_retired(Call& call, const FdPtr& fd, Child child, bool was_file = false);
  bool drop_old_fd(Call& call, const FdPtr& fd, Child child);
  Result<Void> cancel_migration(Call& call, const InodePtr& inode, Child source,
                                const MigrationState& seen, const Error& why);
  template <class F>
  Result<Propagation> propagate(Call& call, const F& op, const Extent& written,
                                const InodePtr& inode, Child child, std::optional<LockSet>& lock);
  template <class F>
  Result<Propagation> verify_after_migration(Call& call, const F& op, const Extent& written,
                                             Child child);
  template <class F>
  Result<Void> mirror(Call& call, const F& op, const Extent& written, const InodePtr& inode,
                      Child source, Child target);
  Result<std::string> read_back(Call& call, const InodePtr& inode, Child child,
                                const Extent& extent);
  template <class F>
  Result<bool> keep_migration_mode(Call& call, F& op, const InodePtr& inode, Child child,
                                   std::optional<LockSet>& lock);
  template <class F>
  Result<Void> repeat_at_target(Call& call, const F& op, const Extent& written, Child target);
  Result<Lk::Reply> lock_range(Call& call, Lk& op);
  Result<Lk::Reply> lock_where_file_is(Call& call, Lk& op);
  void release_on_old_location(Call& call, const Lk& op, const FdPtr& fd, Child child);
  /// Whether the error means that the fd has lost a POSIX lock. It must then keep failing.
  bool is_lock_lost(const FdPtr& fd, const Error& error) const;

  Durability& durability_;
  NameLookup& lookup_;
  MigrationSteps& steps_;
  UnsyncedWrites& unsynced_;
  OpenFiles& open_files_;
  /// The subvolumes whose bricks know setattr_keys::no_sticky, with their Context::connections.
  std::map<Child, std::uint64_t> knows_no_sticky_;
  /// Whether the bricks of each subvolume honor linkto_writes::not_if_migrating.
  struct Support {
    bool is_given = false;
    Nanos valid_until = Nanos::min();
  };
  std::map<Child, Support> refusing_;
};

}  // namespace ashlar::distribute
