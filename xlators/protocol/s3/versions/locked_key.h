// The changes of one key's versions, under the key's lock (docs/internals/s3-versions.md).
// tests/models/s3_versions.py checks the order of the steps, of which any can be the last.
#pragma once

#include "xlators/protocol/s3/model/history.h"
#include "xlators/protocol/s3/store/bucket.h"

namespace ashlar::s3 {

/// A key whose lock is held. All functions that return a Result suspend. If one of them fails with
/// the error of a fop, history() may be outdated, so the caller must end its work with that error.
class LockedKey {
 public:
  using Work = std::function<Result<Void>(LockedKey&)>;

  /// Takes the lock, reads the bucket's settings and the key's versions, runs `work`, and makes its
  /// changes durable. If `work` fails with replace_condition::refusal, because a mount or a request
  /// without the lock has changed the key's file, it reads everything again and repeats `work`.
  /// key     does not end with a slash
  /// errors  SlowDown: there were too many refusals
  static Result<Void> with(const Bucket& bucket, const Key& key, const Work& work);

  LockedKey(const LockedKey&) = delete;
  LockedKey& operator=(const LockedKey&) = delete;
  ~LockedKey();

  /// The caller's view, with the present settings. Its fops fail if the lock has been lost.
  const Bucket& bucket() const { return bucket_; }
  const Key& key() const { return key_; }
  const History& history() const { return history_; }
  /// What has the key's name, whatever its type.
  const std::optional<Node>& holder() const { return holder_; }
  /// The directory of the key's name. Null if it does not exist.
  InodePtr directory() const { return has_directory_ ? deepest_directory_ : InodePtr(); }
  /// Looks up a version that is no marker, with all xattrs of an object.
  Result<Object> look_up(const Version& version) const;

  /// Checks that the caller may change the key, and removes the surplus entries. It must precede
  /// the changes below.
  Result<Void> begin_change();
  /// Keeps the current version if the bucket has versions, and calls `rename`, which must durably
  /// give the key's name to a new file if the name still leads to `expected`.
  /// errors  InvalidRequest: the key has too many versions
  Result<Void> add_version(const std::function<Result<Void>(const Gfid& expected)>& rename);
  /// Keeps the current version, removes its name, and adds a delete marker. Returns the marker's
  /// ID. errors  as add_version
  Result<std::string> add_marker();
  /// Removes a version or a marker for good. If it is the latest, the next version becomes current.
  /// version  an element of history()
  /// errors   ObjectParentIsFile, ExistingObjectIsDirectory: the next version cannot get the name
  ///          AccessDenied: the version is retained or held
  Result<Void> remove(const Version& version, bool bypasses_governance = false);
  /// Durably replaces the retention or the legal hold of a version that look_up() has returned.
  /// errors  AccessDenied: the present retention forbids it
  Result<Void> set_retention(const Object& object, const std::optional<Retention>& retention,
                             bool bypasses_governance);
  Result<Void> set_legal_hold(const Object& object, bool is_on);
  /// Declares that the following changes are right only if this time has passed.
  /// errors  as confirm_time
  Result<Void> rely_on_time(std::int64_t time_s);

 private:
  LockedKey(Bucket bucket, const Key& key);
  FileTime now() const { return own_.files().lane().wall_time(); }
  std::int64_t now_ns() const { return to_nanoseconds(now()); }
  bool is_suspended() const { return bucket_.settings().versioning == Versioning::suspended; }

  Result<Void> examine();
  Result<Void> find_holder();
  std::optional<Version> current_version() const;
  Result<Void> finish();

  Result<Void> check_room() const;
  /// creator  the view with which missing directories are created
  Result<Void> ensure_history(const Files& creator);
  Result<std::optional<Version>> keep_current(const Files& creator);
  Result<Void> unlink_current();
  Result<Void> restore(const Version& version);
  /// is_covered  a newer version or marker stays, so the removal cannot change what is current
  Result<Void> unlink_entry(const std::string& name, bool is_covered = false);
  Result<Void> unlink_older_nulls();
  Result<Void> store_lock(const Object& object, const ObjectLock& lock);
  Result<Void> sync();
  /// Returns the xdata with which every step begins.
  Dict step_xdata() const;

  const Bucket bucket_, own_;
  const Key& key_;
  InodePtr deepest_directory_;
  bool has_directory_ = false;
  std::optional<Node> holder_;
  InodePtr history_directory_;  ///< Null if there is none.
  History history_;
  Semaphore* permit_ = nullptr;  ///< Is held while a long history is in memory.
  std::optional<std::int64_t> not_before_s_;
  bool has_begun_change_ = false;
  enum class Unsynced : std::uint8_t { nothing, covered_removals, any_steps };
  /// The lock's last holder may have died before its sync.
  Unsynced unsynced_ = Unsynced::any_steps;
};

/// Durably unlinks the name, if it still leads to `name.inode`.
/// xdata   of the UNLINK
/// errors  replace_condition::refusal: the name is gone, or leads to another file
Result<Void> unlink_examined(const Files& files, const Loc& name, Dict xdata = {});

}  // namespace ashlar::s3
