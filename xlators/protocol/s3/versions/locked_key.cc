// Takes the lock of a key, examines its versions, and takes the steps that change them.
#include "xlators/protocol/s3/versions/locked_key.h"

#include <fmt/core.h>
#include <unistd.h>

#include "core/check.h"
#include "protocol/brick/salvage_requests.h"
#include "protocol/names/replace_condition.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/store/clocks.h"
#include "xlators/protocol/s3/store/settings_file.h"
#include "xlators/protocol/s3/text/encoding.h"
#include "xlators/protocol/s3/versions/history_directory.h"

namespace ashlar::s3 {
namespace {

constexpr KeyName version_xattrs[] = {xattrs::metadata, xattrs::tags, xattrs::lock,
                                      keys::acl_access};

/// Turns the error for an object that another client has removed into a reason to start again.
Result<Void> refusal_if_gone(Result<Void> outcome) {
  return is_gone(outcome) ? replace_condition::refusal("s3") : std::move(outcome);
}

}  // namespace

Result<Void> unlink_examined(const Files& files, const Loc& name, Dict xdata) {
  xdata.set_int(unlink_keys::durable_unlink, 1);
  xdata.set_gfid(replace_condition::key, name.gfid());
  // The recycle bin turns the unlink into a rename, which drops the first condition.
  xdata.set_gfid(delegation::expected_key, name.gfid());
  return refusal_if_gone(files.perform(Unlink{.loc = name, .xdata = std::move(xdata)}));
}

// --- The lock -----------------------------------------------------------------------------------

Result<Void> LockedKey::with(const Bucket& bucket, const Key& key, const Work& work) {
  constexpr int attempts_max = 50;
  check(!key.is_directory(), "only the key of a file has versions");
  const auto run = [&](const Files& locked_files) -> Result<Void> {
    for (int attempt = 0; attempt < attempts_max; ++attempt) {
      TRY(Bucket present, reload_settings(bucket.seen_by(locked_files)));
      LockedKey locked(std::move(present), key);
      TRY_VOID(locked.examine());
      Result<Void> outcome = work(locked);
      TRY_VOID(locked.finish());
      if (outcome || !replace_condition::is_refusal(outcome.error())) return outcome;
    }
    return refuse(codes::slow_down, "Other clients keep replacing the object. Try again.");
  };
  // With the lock on every subvolume, no step can arrive after the next holder has begun.
  Dict xdata;
  xdata.set_int(cluster::all_subvolumes_key, 1);
  Result<Void> outcome = bucket.files().with_lock(
      bucket.node().inode, to_hex(digest_of(Algorithm::md5, key.text())), run, xdata);
  if (is_gone(outcome)) TRY_VOID(bucket.check_exists());
  return outcome;
}

LockedKey::LockedKey(Bucket bucket, const Key& key)
    : bucket_(std::move(bucket)), own_(bucket_.housekeeping()), key_(key) {}

LockedKey::~LockedKey() {
  if (permit_ != nullptr) permit_->release();
}

Result<Void> LockedKey::find_holder() {
  const Files& files = bucket_.files();
  deepest_directory_ = bucket_.node().inode;
  has_directory_ = false;
  holder_.reset();
  for (const std::string& name : key_.parents()) {
    TRY(const std::optional<Node> node, files.find(deepest_directory_, name));
    if (!node || !node->stat.is_dir()) return Void{};
    deepest_directory_ = node->inode;
  }
  has_directory_ = true;
  TRY(holder_, files.find(deepest_directory_, key_.name(), version_xattrs));
  return Void{};
}

std::optional<Version> LockedKey::current_version() const {
  if (!holder_ || !holder_->stat.is_regular()) return {};
  return version_of(*holder_);
}

Result<Void> LockedKey::examine() {
  constexpr std::size_t short_history_max = 500;
  const Files& own = own_.files();
  TRY_VOID(find_holder());
  if (bucket_.settings().has_versions()) {
    TRY(const std::optional<Node> directory, own_.find_directory(history_path(key_)));
    if (directory) history_directory_ = directory->inode;
  }
  std::deque<Version> entries;
  const auto add = [&](Version entry) -> Result<Void> {
    if (entries.size() == short_history_max) {
      Semaphore& permits = own.state_of(own.inodes().root()).long_histories;
      if (permits.acquire() != Wake::signaled) return fail(Errno::canceled, "s3");
      permit_ = &permits;
    }
    entries.push_back(std::move(entry));
    return Void{};
  };
  if (history_directory_) TRY_VOID(read_history(own, history_directory_, add));
  history_ = History(current_version(), std::move(entries), now_ns());
  return Void{};
}

Result<Object> LockedKey::look_up(const Version& version) const {
  std::optional<Node> node;
  if (version.is_current()) {
    TRY(node, bucket_.files().find(deepest_directory_, key_.name(), version_xattrs));
  } else {
    TRY(node, own_.files().find(history_directory_, version.name, version_xattrs));
  }
  if (!node || !node->stat.is_regular() || version_of(*node).digest != version.digest)
    return replace_condition::refusal("s3");
  Object object{.node = *node, .metadata = *metadata_of(*node), .is_current = version.is_current()};
  if (bucket_.settings().has_versions()) object.version_id = history_.id_of(version);
  return object;
}

// A listing finds a key that moves between the bucket and its history only if the history stays for
// as long as the key has any version.
Result<Void> LockedKey::finish() {
  if (!has_begun_change_ || !history_directory_) return Void{};
  TRY_VOID(sync());
  if (history_.versions().empty()) own_.prune(history_path(key_));
  return Void{};
}

// --- Changes ------------------------------------------------------------------------------------

// The steps in the history are not the caller's own, so the bricks would not refuse them.
Result<Void> LockedKey::begin_change() {
  if (has_begun_change_) return Void{};
  TRY_VOID(refusal_if_gone(
      bucket_.files().perform(Access{.loc = Loc::of(deepest_directory_), .mask = W_OK | X_OK})));
  has_begun_change_ = true;
  for (const std::string& name : history_.surplus()) TRY_VOID(unlink_entry(name));
  history_.forget_surplus();
  return Void{};
}

Result<Void> LockedKey::add_version(const std::function<Result<Void>(const Gfid&)>& rename) {
  TRY_VOID(check_room());
  TRY(std::optional<Version> kept, keep_current(own_.files()));
  TRY_VOID(sync());
  TRY_VOID(rename(holder_ ? holder_->stat.gfid : Gfid::null()));
  if (!history_directory_) return Void{};
  if (kept) history_.add_entry(*std::move(kept));
  TRY_VOID(find_holder());
  history_.set_current(current_version());
  return is_suspended() ? unlink_older_nulls() : Void{};
}

Result<std::string> LockedKey::add_marker() {
  TRY_VOID(check_room());
  // A full quota must not prevent the deletion of an object.
  const bool has_current = history_.current() != nullptr;
  const Files caller = bucket_.files().unchecked();
  const Files creator = has_current ? own_.files().privileged() : own_.files();
  std::int64_t order_ns = std::max(now_ns(), history_.highest_order_ns() + 1);
  TRY_VOID(ensure_history(creator));
  TRY(std::optional<Version> kept, keep_current(creator));
  if (kept) {
    TRY_VOID(unlink_current());
    order_ns = kept->since_ns;  // the marker that is implied now keeps its ID
    history_.add_entry(*std::move(kept));
  }
  Version marker = Version::marker(order_ns, is_suspended());
  unsynced_ = Unsynced::any_steps;
  TRY(marker.stat,
      (has_current ? caller.privileged() : caller).create_empty(history_directory_, marker.name));
  history_.add_entry(std::move(marker));
  if (is_suspended()) TRY_VOID(unlink_older_nulls());
  return std::string(history_.id_of(history_.versions().front()));
}

Result<Void> LockedKey::remove(const Version& version, bool bypasses_governance) {
  if (bucket_.settings().has_object_lock && !version.is_marker) {
    TRY(const Object object, look_up(version));
    TRY(const std::optional<std::int64_t> ended_s,
        bucket_.lock_of(object).check_removal(now(), bypasses_governance));
    if (ended_s) TRY_VOID(rely_on_time(*ended_s));
  }
  const std::deque<Version>& versions = history_.versions();
  const std::string name = version.name;
  const bool is_latest = &version == &versions.front();
  if (is_latest && versions.size() > 1 && !versions[1].is_marker)
    TRY_VOID(restore(versions[1]));
  else if (version.is_current())
    TRY_VOID(unlink_current());
  if (name.empty()) return Void{};
  TRY_VOID(unlink_entry(name, !is_latest));
  history_.remove_entry(name);
  return Void{};
}

Result<Void> LockedKey::set_retention(const Object& object,
                                      const std::optional<Retention>& retention,
                                      bool bypasses_governance) {
  ObjectLock lock = bucket_.lock_of(object);
  TRY(const std::optional<std::int64_t> ended_s,
      lock.check_retention(retention, now(), bypasses_governance));
  if (ended_s) TRY_VOID(rely_on_time(*ended_s));
  lock.retention = retention;
  return store_lock(object, lock);
}

Result<Void> LockedKey::set_legal_hold(const Object& object, bool is_on) {
  ObjectLock lock = bucket_.lock_of(object);
  lock.is_held = is_on;
  return store_lock(object, lock);
}

Result<Void> LockedKey::rely_on_time(std::int64_t time_s) {
  if (not_before_s_ >= time_s) return Void{};
  TRY_VOID(confirm_time(bucket_.files(), time_s));
  not_before_s_ = time_s;
  return Void{};
}

// --- Steps --------------------------------------------------------------------------------------

Dict LockedKey::step_xdata() const {
  Dict xdata;
  if (not_before_s_) xdata.set_int(locked_objects::not_before, *not_before_s_);
  return xdata;
}

Result<Void> LockedKey::check_room() const {
  if (history_.versions().size() < versions_max) return Void{};
  return refuse(codes::invalid_request,
                "A key may have at most 100,000 versions. Delete old ones by their IDs.");
}

Result<Void> LockedKey::ensure_history(const Files& creator) {
  if (history_directory_) return Void{};
  TRY_VOID(ensure_old_directory(own_));
  const Bucket maker = own_.seen_by(creator);
  const std::vector<std::string> path = history_path(key_);
  Result<Void> made = maker.in_directory(path, [&](const InodePtr& directory) {
    history_directory_ = directory;
    return Void{};
  });
  if (!made) own_.prune(path);
  return made;
}

/// Returns the new entry, which is surplus until the file loses the key's name.
Result<std::optional<Version>> LockedKey::keep_current(const Files& creator) {
  check(has_begun_change_, "surplus entries are removed before the current file gets another");
  if (history_.current() == nullptr || !bucket_.settings().has_versions()) return std::nullopt;
  TRY_VOID(ensure_history(creator));
  Version entry = history_.current()->retired(now_ns());
  unsynced_ = Unsynced::any_steps;
  TRY_VOID(refusal_if_gone(own_.files().perform(
      Link{.from = Loc::of(holder_->inode), .to = Loc::of(history_directory_, entry.name)})));
  return entry;
}

Result<Void> LockedKey::unlink_current() {
  Dict xdata = step_xdata();
  if (bucket_.settings().has_versions()) xdata.set_int(recycle::bypass_key, 1);
  TRY_VOID(sync());
  TRY_VOID(unlink_examined(
      bucket_.files(), Loc::of(deepest_directory_, key_.name(), holder_->inode), std::move(xdata)));
  holder_.reset();
  history_.set_current(std::nullopt);
  return Void{};
}

/// Makes an old version the current one, in place of the current file if there is one.
Result<Void> LockedKey::restore(const Version& version) {
  if (holder_ && !holder_->stat.is_regular()) return key_is_directory();
  const Files& own = own_.files();
  const std::string name = version.name;
  Rename op{.from = Loc::of(history_directory_, name, own.inodes().intern(version.stat)),
            .xdata = step_xdata()};
  op.xdata.set_gfid(replace_condition::key, holder_ ? holder_->stat.gfid : Gfid::null());
  salvage::exempt(op.xdata);
  const auto rename = [&](const InodePtr& directory) -> Result<Void> {
    op.to = Loc::of(directory, key_.name());
    TRY_VOID(sync());
    unsynced_ = Unsynced::any_steps;
    Result<Void> renamed = own.perform(op);
    // The limit of a subdirectory must not prevent a deletion.
    if (!renamed && renamed.error() == Errno::dquot) renamed = own.privileged().perform(op);
    if (!renamed && renamed.error() == Errno::isdir) return replace_condition::refusal("s3");
    return renamed;
  };
  const Bucket maker = bucket_.seen_by(bucket_.files().privileged());
  TRY_VOID(refusal_if_gone(maker.in_directory(key_.parents(), rename)));
  history_.remove_entry(name);
  TRY_VOID(find_holder());
  history_.set_current(current_version());
  return Void{};
}

/// A power loss may undo any subset of the removals of covered entries, so they share a sync.
Result<Void> LockedKey::unlink_entry(const std::string& name, bool is_covered) {
  if (!is_covered || unsynced_ == Unsynced::any_steps) TRY_VOID(sync());
  unsynced_ = is_covered ? Unsynced::covered_removals : Unsynced::any_steps;
  return own_.files().remove_own(history_directory_, name, step_xdata());
}

/// Removes the null versions and markers that the latest one has replaced.
Result<Void> LockedKey::unlink_older_nulls() {
  check(!bucket_.settings().has_object_lock, "versioning is never suspended with object lock");
  std::vector<std::string> names;
  const std::deque<Version>& versions = history_.versions();
  for (std::size_t i = 1; i < versions.size(); ++i)
    if (versions[i].may_be_null) names.push_back(versions[i].name);
  for (const std::string& name : names) {
    TRY_VOID(unlink_entry(name));
    history_.remove_entry(name);
  }
  return Void{};
}

Result<Void> LockedKey::store_lock(const Object& object, const ObjectLock& lock) {
  const Files& own = own_.files();
  const InodePtr& file = object.node.inode;
  // An interrupted request may have given the file its name, and a power loss must not undo that.
  TRY_VOID(sync());
  if (const std::optional<std::string> xattr = lock.to_xattr()) {
    Setxattr op{.loc = Loc::of(file), .xdata = step_xdata()};
    op.dict.set_bytes(xattrs::lock, *xattr);
    TRY_VOID(own.perform(std::move(op)));
  } else if (object.node.xattrs.contains(xattrs::lock)) {
    TRY_VOID(own.perform(Removexattr{
        .loc = Loc::of(file), .name_ = std::string(xattrs::lock.text), .xdata = step_xdata()}));
  }
  return own.sync(file);
}

/// The sync of a directory commits the journal of each brick, and so covers all earlier steps.
Result<Void> LockedKey::sync() {
  if (!history_directory_ || unsynced_ == Unsynced::nothing) return Void{};
  TRY_VOID(own_.files().sync(history_directory_));
  unsynced_ = Unsynced::nothing;
  return Void{};
}

}  // namespace ashlar::s3
