// The file is written under a temporary name, and a conditional rename puts it into place.
#include "xlators/protocol/s3/store/settings_file.h"

#include <fcntl.h>
#include <fmt/core.h>

#include "protocol/brick/salvage_requests.h"
#include "protocol/names/replace_condition.h"
#include "protocol/s3/locked_objects.h"
#include "xlators/protocol/s3/errors.h"

namespace ashlar::s3 {
namespace {

constexpr int settings_attempts_max = 20;
/// How long a gateway relies on the absence of a bucket's own directory.
constexpr Nanos absence_lease = std::chrono::milliseconds(100);

struct StoredSettings {
  std::shared_ptr<const BucketSettings> settings;
  Gfid file;  ///< Null if there is none.
};

StoredSettings initial_settings(const Bucket& bucket) {
  return {std::make_shared<const BucketSettings>(BucketSettings::initial(bucket.node().stat.gfid))};
}

std::unexpected<Error> name_is_taken(const Bucket& bucket) {
  return refuse(codes::invalid_bucket_state,
                fmt::format("The gateway needs /{}/{} for the bucket's settings, as a directory "
                            "that only root can write to. Through a mount, rename the entry if it "
                            "is a user's, or restore the owner root and the mode 700.",
                            bucket.name(), own_directory_name));
}

std::unexpected<Error> settings_damaged(const Bucket& bucket) {
  return refuse(codes::internal_error,
                fmt::format("The settings in /{}/{}/{} are damaged, or are from a later release. "
                            "Restore the file, or remove it and configure the bucket again.",
                            bucket.name(), own_directory_name, settings_file_name));
}

/// The xattr has the bucket's gfid only while the file must exist, and otherwise "1". It thus means
/// nothing in a copy of the bucket.
bool must_have_file(const Bucket& bucket) {
  return bucket.node().xattrs.get_bytes(xattrs::configured) == bucket.node().stat.gfid.text();
}

Result<Void> mark_bucket(const Files& files, const Bucket& bucket, bool has_file) {
  const Node& node = bucket.node();
  TRY_VOID(
      files.replace_xattr(node.inode, xattrs::configured, has_file ? node.stat.gfid.text() : "1"));
  return files.sync(node.inode);
}

/// Anybody who may write to the bucket's directory can rename the gateway's own directory. That
/// must not switch versioning and the policy off.
Result<StoredSettings> settings_without_file(const Bucket& bucket) {
  if (!must_have_file(bucket)) return initial_settings(bucket);
  TRY(const Bucket present, bucket.find_again());  // DeleteBucket may have begun since the lookup
  if (!must_have_file(present)) return initial_settings(bucket);
  return refuse(codes::invalid_bucket_state,
                fmt::format("The bucket's settings in /{}/{}/{} are missing. Restore them through "
                            "a mount. To go on without them, remove the xattr {} from /{}.",
                            bucket.name(), own_directory_name, settings_file_name,
                            xattrs::configured.text, bucket.name()));
}

Result<std::shared_ptr<const BucketSettings>> read_settings_file(const Bucket& bucket,
                                                                 const Node& file) {
  constexpr std::size_t file_bytes_max = 16 << 20, read_bytes = 1 << 20;
  if (!file.stat.is_regular() || file.stat.size > file_bytes_max) return settings_damaged(bucket);
  const Files own = bucket.files().housekeeping();
  TRY(const FdPtr fd, own.open(file.inode, O_RDONLY));
  std::string text;
  for (std::uint64_t offset = 0; offset < file.stat.size; offset += read_bytes) {
    TRY(const Payload data, own.read(fd, offset, std::min(read_bytes, file.stat.size - offset)));
    text += data.to_string();
  }
  std::optional<BucketSettings> settings = BucketSettings::decode(text, bucket.node().stat.gfid);
  if (!settings) return settings_damaged(bucket);
  return std::make_shared<const BucketSettings>(*std::move(settings));
}

/// errors  noent, stale: the file has been replaced since its lookup
Result<StoredSettings> read_stored_once(const Bucket& bucket) {
  const Files own = bucket.files().housekeeping();
  TRY(const std::optional<Node> directory, own.find(bucket.node().inode, own_directory_name));
  if (!directory) return settings_without_file(bucket);
  // After a recursive chown, a bucket must not silently lose its settings.
  if (!is_own_directory(*directory)) return name_is_taken(bucket);
  TRY(const std::optional<Node> file, own.find(directory->inode, settings_file_name));
  if (!file) return settings_without_file(bucket);
  DirectoryState& cached = own.state_of(bucket.node().inode);
  if (cached.settings_file != file->stat.gfid) {
    TRY(cached.settings, read_settings_file(bucket, *file));
    cached.settings_file = file->stat.gfid;
  }
  return StoredSettings{cached.settings, cached.settings_file};
}

Result<StoredSettings> read_stored(const Bucket& bucket) {
  for (int attempt = 1;; ++attempt) {
    Result<StoredSettings> stored = read_stored_once(bucket);
    if (!is_gone(stored) || attempt == settings_attempts_max) return stored;
  }
}

/// The absence of the xattr proves nothing, because anybody who may write to the bucket can remove
/// it, and `rsync -X` does.
Result<bool> may_have_settings(const Bucket& bucket) {
  const Node& node = bucket.node();
  if (node.xattrs.contains(xattrs::configured) || locked_objects::is_marked(node.stat.gfid))
    return true;
  const Files own = bucket.files().housekeeping();
  const Nanos asked_at = own.lane().now();
  if (asked_at < own.state_of(node.inode).is_unconfigured_until) return false;
  const Result<std::optional<Node>> directory = own.find(node.inode, own_directory_name);
  // Every subvolume has a directory that exists, so the reachable ones would have returned it.
  if (!directory && directory.error() == Errno::notconn) return false;
  if (!directory) return std::unexpected(directory.error());
  if (*directory && is_own_directory(**directory)) return true;
  own.state_of(node.inode).is_unconfigured_until = asked_at + absence_lease;
  return false;
}

/// A full quota must not keep the owner from storing settings.
/// errors  replace_condition::refusal: `replaced` is not the present file
Result<Void> write_settings_file(const Bucket& bucket, const BucketSettings& settings,
                                 const Gfid& replaced) {
  const Files own = bucket.files().housekeeping().privileged();
  TRY(const Node directory, ensure_settings_directory(bucket));
  TRY_VOID(own.sync_path_once(directory.inode));
  const std::string name = temporary_name(settings_file_name, Temporary::put, own.lane().random());
  const auto write = [&]() -> Result<Void> {
    TRY(const FdPtr fd, own.create(directory.inode, name, 0600));
    const std::string text = settings.encode(bucket.node().stat.gfid);
    constexpr std::size_t write_bytes = 1 << 20;
    for (std::size_t offset = 0; offset < text.size(); offset += write_bytes)
      TRY_VOID(own.write(
          fd, offset, Payload(IoBuf::copy_of(std::string_view(text).substr(offset, write_bytes)))));
    TRY_VOID(own.sync(fd));
    Rename op{.from = Loc::of(directory.inode, name, fd->inode()),
              .to = Loc::of(directory.inode, settings_file_name)};
    op.xdata.set_int(s3_keys::durable_name, 1);
    op.xdata.set_gfid(replace_condition::key, replaced);
    salvage::exempt(op.xdata);
    return own.perform(std::move(op));
  };
  Result<Void> outcome = write();
  const Shield shield;
  if (!outcome) (void)own.remove_own(directory.inode, name);  // otherwise DeleteBucket removes it
  return outcome && replaced.is_null() ? mark_bucket(own, bucket, true) : outcome;
}

}  // namespace

bool is_own_directory(const Node& node) {
  return node.stat.is_dir() && node.stat.uid == 0 && (node.stat.mode & (S_IWGRP | S_IWOTH)) == 0;
}

Result<Node> ensure_settings_directory(const Bucket& bucket) {
  const Files own = bucket.files().housekeeping();
  const InodePtr& parent = bucket.node().inode;
  TRY(std::optional<Node> node, own.find(parent, own_directory_name));
  if (!node) {
    const Result<Node> made = own.privileged().make_directory(parent, own_directory_name, 0700);
    if (!made && made.error() != Errno::exist) return std::unexpected(made.error());
    TRY(node, own.find(parent, own_directory_name));
  }
  if (!node) return fail(Errno::noent, "s3");
  if (!is_own_directory(*node)) return name_is_taken(bucket);
  return *std::move(node);
}

Result<Bucket> load_settings(const Bucket& bucket) {
  TRY(const bool is_configured, may_have_settings(bucket));
  if (!is_configured) return bucket;
  TRY(StoredSettings stored, read_stored(bucket));
  return bucket.with_settings(std::move(stored.settings));
}

Result<Bucket> reload_settings(const Bucket& bucket) {
  TRY(const Bucket found, bucket.find_again());
  return load_settings(found);
}

Result<Void> change_settings(const Bucket& bucket,
                             const std::function<Result<Void>(BucketSettings&)>& change) {
  TRY_VOID(bucket.check_owner());
  for (int attempt = 0; attempt < settings_attempts_max; ++attempt) {
    TRY(const StoredSettings stored, read_stored(bucket));
    BucketSettings settings = *stored.settings;
    TRY_VOID(change(settings));
    // This step is the caller's own, so a read-only volume refuses it.
    TRY_VOID(mark_bucket(bucket.files().unchecked(), bucket, !stored.file.is_null()));
    Result<Void> written = write_settings_file(bucket, settings, stored.file);
    if (is_gone(written)) TRY_VOID(bucket.check_exists());
    if (written) this_fiber::sleep_for(absence_lease);
    if (written || !replace_condition::is_refusal(written.error())) return written;
  }
  return refuse(codes::slow_down, "Other clients keep changing the bucket's settings. Try again.");
}

Result<Void> without_settings(const Bucket& bucket,
                              const std::function<Result<Void>()>& remove_bucket) {
  const Bucket own = bucket.housekeeping();
  TRY(const StoredSettings stored, read_stored(bucket));
  const auto remove_all = [&]() -> Result<Void> {
    if (!stored.file.is_null()) TRY_VOID(mark_bucket(own.files().privileged(), bucket, false));
    TRY(const std::optional<Node> directory,
        own.files().find(bucket.node().inode, own_directory_name));
    if (directory) TRY_VOID(own.files().remove_own(directory->inode, settings_file_name));
    TRY_VOID(own.remove_own_directory(bucket.node().inode, own_directory_name));
    return remove_bucket();
  };
  Result<Void> outcome = remove_all();
  if (outcome || stored.file.is_null()) return outcome;
  const Shield shield;
  // After a refusal, the file has either never been removed, or has newer settings.
  const Result<Void> restored = write_settings_file(bucket, *stored.settings, Gfid::null());
  if (restored || is_gone(restored) || replace_condition::is_refusal(restored.error()))
    return outcome;
  own.files().log().error("the bucket {} was not deleted, but may have lost its settings: {}",
                          bucket.name(), describe(restored.error()));
  return refuse(codes::internal_error,
                "The bucket was not deleted, but may have lost its settings. Delete it again, or "
                "configure it again.");
}

}  // namespace ashlar::s3
