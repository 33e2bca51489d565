// The steps from a temporary file to a durable object (docs/internals/s3.md).
#include "xlators/protocol/s3/store/new_object.h"

#include "core/text/name_text.h"
#include "protocol/names/replace_condition.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/store/replaced_rights.h"
#include "xlators/protocol/s3/store/settings_file.h"
#include "xlators/protocol/s3/store/visibility.h"
#include "xlators/protocol/s3/text/encoding.h"
#include "xlators/protocol/s3/versions/locked_key.h"

namespace ashlar::s3 {
namespace {

/// A file that stays behind is hidden, and a later listing removes it.
void remove_temporary_name(const Files& files, const TemporaryFile& file) {
  const Shield shield;
  const Result<Void> removed = files.remove_own(file.directory, file.name);
  if (!removed)
    files.log().warning("cannot remove the temporary file {}: {}",
                        name_text::for_terminal(describe(Loc::of(file.directory, file.name))),
                        describe(removed.error()));
}

/// node  what has the key's name
Result<Void> check_holder(const Files& files, const std::optional<Node>& node, const Key& key,
                          const WriteCondition& condition) {
  if (node && node->stat.is_dir() && !key.is_directory()) return key_is_directory();
  std::optional<ObjectMetadata> current;
  if (node && condition.is_set()) {
    TRY(current, visible_metadata(files, *node));
  }
  return condition.check(current ? &*current : nullptr);
}

/// Returns the gfid of the file for which the condition holds; the null gfid if the name is free.
Result<Gfid> check_name(const Files& files, const InodePtr& directory, const Key& key,
                        const WriteCondition& condition) {
  TRY(const std::optional<Node> node,
      files.find(directory, key.name(), {xattrs::metadata, keys::acl_access}));
  TRY_VOID(check_holder(files, node, key, condition));
  return node ? node->stat.gfid : Gfid::null();
}

/// The xattrs of an object that is stored at `now`. Its metadata must have the file's mtime.
Dict xattrs_of(const Bucket& bucket, NewObject& object, FileTime now) {
  object.metadata.is_versioned = bucket.settings().versioning == Versioning::enabled;
  Dict values;
  values.set_bytes(xattrs::metadata, object.metadata.encode());
  if (!object.tags.empty()) values.set_bytes(xattrs::tags, object.tags.to_record());
  ObjectLock lock = object.lock;
  if (const auto& fallback = bucket.settings().default_retention; fallback && !lock.retention)
    lock.retention = fallback->starting_at(now);
  if (const auto xattr = lock.to_xattr()) values.set_bytes(xattrs::lock, *xattr);
  return values;
}

/// Returns the mtime that the file has got.
Result<FileTime> set_mtime(const Files& files, const FdPtr& fd, FileTime mtime) {
  TRY(const Fsetattr::Reply changed,
      files.send(Fsetattr{.fd = fd, .stbuf = {.mtime = mtime}, .valid = setattr_valid::mtime}));
  return changed.poststat.is_valid() ? changed.poststat.mtime : mtime;
}

/// Returns whether the synced file still has the mtime for which the metadata is valid.
Result<bool> sync_and_compare(const Files& files, const FdPtr& fd, const NewObject& object) {
  TRY(const Fsync::Reply synced, files.send(Fsync{.fd = fd}));
  return synced.poststat.is_valid() && synced.poststat.mtime == object.metadata.mtime;
}

/// Returns what sync_and_compare() does.
Result<bool> stamp_and_sync(const Bucket& bucket, const FdPtr& fd, NewObject& object) {
  const Files& files = bucket.files();
  const FileTime now = files.lane().wall_time();
  TRY(object.metadata.mtime, set_mtime(files, fd, now));
  TRY_VOID(files.set_xattrs(fd, xattrs_of(bucket, object, now)));
  return sync_and_compare(files, fd, object);
}

/// The data of a small object travels with its mtime, so no flush comes first. A write that was
/// retried can then change the mtime, but only before the first sync.
/// has_xattrs  the file has the object's xattrs already
Result<Void> store_attributes(const Bucket& bucket, const FdPtr& fd, NewObject& object,
                              bool has_xattrs = false) {
  if (has_xattrs) TRY_VOID(set_mtime(bucket.files(), fd, object.metadata.mtime));
  TRY(const bool is_valid, has_xattrs ? sync_and_compare(bucket.files(), fd, object)
                                      : stamp_and_sync(bucket, fd, object));
  if (!is_valid) TRY_VOID(stamp_and_sync(bucket, fd, object));
  return Void{};
}

/// expected  as in replace_condition::key; nothing to replace any file
Result<Void> rename_into_place(const Files& files, const Key& key, const TemporaryFile& file,
                               const std::optional<Gfid>& expected) {
  Rename op{.from = Loc::of(file.directory, file.name, file.fd->inode()),
            .to = Loc::of(file.directory, key.name())};
  op.xdata.set_int(s3_keys::durable_name, 1);
  if (expected) op.xdata.set_gfid(replace_condition::key, *expected);
  const Result<Rename::Reply> reply = files.send(std::move(op));
  if (reply) return Void{};
  if (reply.error() == Errno::isdir || reply.error() == Errno::notempty) return key_is_directory();
  if (expected && reply.error() == Errno::opnotsupp)
    return unsupported("conditional writes until the volume's bricks are upgraded and restarted");
  return std::unexpected(reply.error());
}

/// Renames the file without the key's lock. If the bucket has no versions after `examined` was
/// looked up, that file is no version that must be kept.
/// errors  replace_condition::refusal: the upload needs the key's lock
Result<Void> replace_unversioned(const Bucket& bucket, const Key& key, const TemporaryFile& file,
                                 const Gfid& examined) {
  TRY(const Bucket present, reload_settings(bucket));
  if (present.settings().has_versions()) return replace_condition::refusal("s3");
  return rename_into_place(bucket.files(), key, file, examined);
}

/// errors  as replace_unversioned
Result<Void> take_name_unlocked(const Bucket& bucket, const Key& key, const TemporaryFile& file,
                                const WriteCondition& condition, const Gfid& examined) {
  if (bucket.settings().has_versions()) return replace_condition::refusal("s3");
  if (condition.needs_free_name()) return replace_unversioned(bucket, key, file, Gfid::null());
  if (!condition.is_set()) {
    Result<Void> renamed = replace_unversioned(bucket, key, file, examined);
    // Bricks without the conditional rename cannot store the settings that enable versioning.
    if (renamed || code_of(renamed.error()) != codes::not_implemented) return renamed;
    return rename_into_place(bucket.files(), key, file, std::nullopt);
  }
  // The conditional deletions of earlier releases rely on this lock.
  return bucket.files().with_lock(
      file.directory, key.name(), [&](const Files& locked) -> Result<Void> {
        TRY(const Gfid current, check_name(locked, file.directory, key, condition));
        return replace_unversioned(bucket.seen_by(locked), key, file, current);
      });
}

/// stamped  has the settings with which the file's attributes were stored, and is kept so
Result<Void> take_name_locked(LockedKey& locked, const TemporaryFile& file, NewObject& object,
                              Bucket& stamped) {
  const Bucket& bucket = locked.bucket();
  if (locked.directory() != file.directory)
    return fail(Errno::stale, "s3", "the directory of an upload has been moved");
  if (locked.holder() && object.condition.needs_free_name() && !locked.holder()->stat.is_dir())
    return condition_failed();
  TRY_VOID(check_holder(bucket.files(), locked.holder(), locked.key(), object.condition));
  TRY_VOID(locked.begin_change());
  // A version's mtime is its time in listings, so it should be later than that of all others.
  const bool is_overtaken =
      bucket.settings().has_versions() &&
      to_nanoseconds(object.metadata.mtime) <= locked.history().highest_order_ns();
  if (is_overtaken || !bucket.settings().stamps_like(stamped.settings())) {
    TRY_VOID(store_attributes(bucket, file.fd, object));
    stamped = bucket;
  }
  return locked.add_version([&](const Gfid& expected) {
    return rename_into_place(bucket.files(), locked.key(), file, expected);
  });
}

/// examined  the file that had the key's name a moment ago, or the null gfid
Result<Void> take_name(const Bucket& bucket, const Key& key, const TemporaryFile& file,
                       NewObject& object, const Gfid& examined) {
  Result<Void> renamed = take_name_unlocked(bucket, key, file, object.condition, examined);
  if (renamed || !replace_condition::is_refusal(renamed.error())) return renamed;
  Bucket stamped = bucket;
  TRY_VOID(LockedKey::with(bucket, key, [&](LockedKey& locked) {
    return take_name_locked(locked, file, object, stamped);
  }));
  if (object.metadata.is_versioned)
    object.version_id = digest_id(file.fd->gfid(), object.metadata.size, object.metadata.mtime);
  return Void{};
}

/// As find_replaced, but reuses the lookup from the file's creation if that was a moment ago.
Result<std::optional<Node>> recently_replaced(const Files& files, const Key& key,
                                              const TemporaryFile& file) {
  constexpr Nanos lookup_age_max = std::chrono::milliseconds(100);
  if (file.looked_at && files.lane().now() - *file.looked_at <= lookup_age_max)
    return file.replaced;
  return find_replaced(files, file.directory, key.name());
}

/// Returns the mode that the object must have in the end, or nothing if it replaces no file.
Result<std::optional<std::uint32_t>> keep_rights(const Files& files, const TemporaryFile& file,
                                                 const std::optional<Node>& replaced) {
  if (!replaced) return std::nullopt;
  TRY(const std::optional<Node> fresh, files.find(file.directory, file.name, {keys::acl_access}));
  if (!fresh || fresh->inode != file.fd->inode()) return fail(Errno::noent, "s3");
  TRY(const std::uint32_t mode, inherit_rights(files, *fresh, *replaced));
  return mode;
}

Result<Void> write_directory_object(const Bucket& bucket, const Key& key, NewObject& object) {
  object.metadata.mtime = bucket.files().lane().wall_time();
  Result<Void> outcome = bucket.in_directory(key.parents(), [&](const InodePtr& parent) {
    return bucket.files().with_lock(parent, key.name(), [&](const Files& locked) -> Result<Void> {
      TRY(const Node directory, bucket.ensure_directory(parent, key.name()));
      TRY_VOID(check_name(locked, parent, key, object.condition));
      TRY_VOID(locked.replace_xattr(directory.inode, xattrs::metadata, object.metadata.encode()));
      TRY_VOID(locked.replace_xattr(directory.inode, xattrs::tags, object.tags.to_record()));
      return locked.sync(directory.inode);
    });
  });
  if (!outcome) bucket.prune(full_path(key));
  return outcome;
}

/// As write_object. xattrs  those of the object, or none if they are not known yet
Result<Void> write_with_xattrs(const Bucket& bucket, const Key& key, NewObject& object,
                               const Dict& xattrs,
                               const std::function<Result<Void>(const FdPtr&)>& fill) {
  const std::uint64_t number = bucket.files().lane().random();
  TRY(TemporaryFile file,
      TemporaryFile::create(bucket, key, temporary_name(key.name(), Temporary::put, number),
                            xattrs));
  Result<Void> outcome = fill(file.fd);
  if (outcome) outcome = publish(bucket, key, file, object);
  if (outcome) {
    // This lets a set release its locks on the file with one request. The object is durable
    // already, so a failure changes nothing for the client.
    (void)bucket.files().send(Flush{.fd = file.fd});
    return outcome;
  }
  file.discard(bucket, key);
  if (is_gone(outcome.error())) TRY_VOID(bucket.check_exists());
  return outcome;
}

/// Passes the data to `write`, and sets the size and the digests in `object`.
Result<Void> read_source(const ObjectSource& source, const BlockWriter& write, NewObject& object) {
  TRY(ContentDigests digests, source(write));
  object.metadata.size = digests.bytes;
  object.metadata.etag = to_hex(digests.md5);
  object.metadata.checksum = std::move(digests.checksum);
  return Void{};
}

}  // namespace

Result<TemporaryFile> TemporaryFile::create(const Bucket& bucket, const Key& key, std::string name,
                                            const Dict& xattrs) {
  TemporaryFile file{.name = std::move(name), .has_xattrs = !xattrs.empty()};
  const Result<Void> created =
      bucket.in_directory(key.parents(), [&](const InodePtr& directory) -> Result<Void> {
        file.directory = directory;
        file.looked_at = bucket.files().lane().now();
        TRY(file.replaced, find_replaced(bucket.files(), directory, key.name()));
        TRY(file.fd,
            bucket.files().create(directory, file.name, temporary_mode(file.replaced), xattrs));
        return Void{};
      });
  if (created) return file;
  // After a server's error, the file may exist nevertheless.
  if (file.directory && created.error() != Errno::exist && code_of(created.error()).status >= 500)
    remove_temporary_name(bucket.files(), file);
  bucket.prune(key.parents());
  return std::unexpected(created.error());
}

void TemporaryFile::discard(const Bucket& bucket, const Key& key) {
  fd = {};
  remove_temporary_name(bucket.files(), *this);
  bucket.prune(key.parents());
}

Result<Void> check_destination(const Bucket& bucket, const Key& key,
                               const WriteCondition& condition) {
  TRY(const std::optional<Node> directory, bucket.find_directory(key.parents()));
  if (!directory) return condition.check(nullptr);
  TRY_VOID(check_name(bucket.files(), directory->inode, key, condition));
  return Void{};
}

Result<Void> publish(const Bucket& bucket, const Key& key, const TemporaryFile& file,
                     NewObject& object) {
  const Files& files = bucket.files();
  TRY(const std::optional<Node> replaced, recently_replaced(files, key, file));
  TRY(const std::optional<std::uint32_t> mode, keep_rights(files, file, replaced));
  TRY_VOID(store_attributes(bucket, file.fd, object, file.has_xattrs));
  TRY_VOID(take_name(bucket, key, file, object, replaced ? replaced->stat.gfid : Gfid::null()));
  if (!mode || (*mode & (S_IRUSR | S_IWUSR)) == (S_IRUSR | S_IWUSR)) return Void{};
  // This comes last, because a volume with WORM would retain a read-only temporary file.
  TRY_VOID(
      files.send(Fsetattr{.fd = file.fd, .stbuf = {.mode = *mode}, .valid = setattr_valid::mode}));
  return files.sync(file.fd);
}

Result<Void> write_object(const Bucket& bucket, const Key& key, NewObject& object,
                          const std::function<Result<Void>(const FdPtr&)>& fill) {
  return write_with_xattrs(bucket, key, object, {}, fill);
}

std::unexpected<Error> directory_has_data() {
  return refuse(codes::invalid_argument,
                "A key that ends with a slash is a directory, and cannot have data.");
}

Result<Void> store_object(const Bucket& bucket, const Key& key, NewObject& object,
                          const ObjectSource& source) {
  const auto fill = [&](const BlockWriter& write) { return read_source(source, write, object); };
  if (!key.is_directory())
    return write_object(bucket, key, object,
                        [&](const FdPtr& fd) { return fill(file_writer(bucket.files(), fd)); });
  TRY_VOID(
      fill([](std::uint64_t, const Payload&) -> Result<Void> { return directory_has_data(); }));
  return write_directory_object(bucket, key, object);
}

// Only a complete file gets a retention or a legal hold.
Result<Void> store_small_object(const Bucket& bucket, const Key& key, NewObject& object,
                                const ObjectSource& source) {
  if (key.is_directory()) return store_object(bucket, key, object, source);
  Payload data;
  const auto collect = [&](std::uint64_t offset, const Payload& block) -> Result<Void> {
    if (offset + block.size() > small_object_bytes_max) return upload_too_large();
    data.append(block);
    return Void{};
  };
  TRY_VOID(read_source(source, collect, object));
  const Files& files = bucket.files();
  object.metadata.mtime = files.lane().wall_time();
  Dict values = xattrs_of(bucket, object, object.metadata.mtime);
  if (values.contains(xattrs::lock) || !Files::always_fit(values)) values = {};
  return write_with_xattrs(bucket, key, object, values, [&](const FdPtr& fd) -> Result<Void> {
    return data.empty() ? Void{} : files.write(fd, 0, data);
  });
}

}  // namespace ashlar::s3
