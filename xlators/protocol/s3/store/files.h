// The volume as one caller sees it: the fops that the gateway sends, in a convenient form.
#pragma once

#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "core/sync.h"
#include "protocol/fops/file_client.h"
#include "protocol/names/gfid_sequence.h"

namespace ashlar::s3 {

/// The outcome of a lookup.
struct Node {
  InodePtr inode;
  Iatt stat;
  Dict xattrs;  ///< Has the xattrs that were asked for, if they exist.
};

struct BucketSettings;

/// What a gateway remembers about a directory while its inode is cached.
struct DirectoryState final : Slot {
  bool is_path_durable = false;
  /// Of a bucket: the content of the file `settings_file`, which is never changed in place.
  std::shared_ptr<const BucketSettings> settings;
  Gfid settings_file;
  /// Of a bucket: until then, no settings that have been acknowledged can exist.
  Nanos is_unconfigured_until{};
  /// Of the volume's root: limits the long histories that are in memory at a time.
  Semaphore long_histories{2};
};

/// Every function that returns a Result suspends. None follows a symbolic link.
class Files : public FileClient {
 public:
  Files(Xlator& gateway, const Log& log, GfidSequence& gfids, Call call)
      : FileClient(below(gateway, std::move(call))),
        gateway_(&gateway),
        log_(&log),
        gfids_(&gfids) {}

  Xlator& gateway() const { return *gateway_; }
  Lane& lane() const { return gateway_->lane(); }
  InodeTable& inodes() const { return gateway_->inodes(); }
  const Log& log() const { return *log_; }
  /// Returns the view of root, for the gateway's own files.
  Files housekeeping() const;
  /// Returns the caller's view without permission checks. New objects still belong to the caller.
  Files unchecked() const;
  /// Returns the view of an internal caller with the same uid. No permission, quota or squashing
  /// applies to it, but neither do features.read-only and WORM, so it may only continue a change
  /// that the bricks have permitted to an ordinary caller.
  Files privileged() const;
  /// Returns the same view with the lowest priority on the bricks.
  Files in_background() const;
  DirectoryState& state_of(const InodePtr& directory) const {
    return directory->slots().get_or_make<DirectoryState>(gateway_->index());
  }

  /// Returns nothing if the name, or the directory itself, does not exist. Retries after ESTALE.
  Result<std::optional<Node>> find(const InodePtr& directory, std::string_view name,
                                   std::span<const KeyName> xattrs) const;
  Result<std::optional<Node>> find(const InodePtr& directory, std::string_view name,
                                   std::initializer_list<KeyName> xattrs = {}) const {
    return find(directory, name, std::span(xattrs.begin(), xattrs.size()));
  }
  /// errors  acces
  Result<Void> check_readable(const InodePtr& inode) const;
  /// Returns false also if the file is gone. mask  as for access(2)
  Result<bool> permits(const InodePtr& inode, std::uint32_t mask) const;

  /// The directory's default ACL, if it has one, replaces the umask of 022.
  Result<Node> make_directory(const InodePtr& parent, std::string_view name, std::uint32_t mode,
                              Dict xattrs = {}) const;
  /// Creates a file that does not exist yet. xattrs  must always_fit()
  Result<FdPtr> create(const InodePtr& directory, std::string_view name, std::uint32_t mode,
                       Dict xattrs = {}) const;
  /// Whether every file system has room for these xattrs of a file.
  static bool always_fit(const Dict& xattrs);
  /// Creates an empty file that does not exist yet, without opening it.
  Result<Iatt> create_empty(const InodePtr& directory, std::string_view name) const;
  /// Removes a file of the gateway's own, bypassing the recycle bin. It need not exist.
  Result<Void> remove_own(const InodePtr& directory, std::string_view name, Dict xdata = {}) const;

  Result<FdPtr> open(const InodePtr& file, std::int32_t flags) const;
  /// Returns fewer bytes only at the end of the file.
  /// flags  O_DIRECT bypasses the caches of the client graph
  Result<Payload> read(const FdPtr& fd, std::uint64_t offset, std::size_t bytes,
                       std::uint32_t flags = 0) const;
  /// Waits until all writes have reached the bricks and are durable there.
  Result<Void> sync(const FdPtr& fd) const;
  /// Makes the attributes and xattrs of a file or directory, and a directory's names, durable.
  Result<Void> sync(const InodePtr& inode) const;
  /// Makes the path to a directory durable on all subvolumes, unless this gateway has done so
  /// already. A file's own sync covers only its subvolume, but lookups begin on others.
  /// errors  notconn: a subvolume is unreachable, and may have lost the directory
  Result<Void> sync_path_once(const InodePtr& directory) const;

  /// errors  MetadataTooLarge: the file system has no room for so many bytes of xattrs
  Result<Void> set_xattrs(const InodePtr& inode, const Dict& xattrs) const;
  Result<Void> set_xattrs(const FdPtr& fd, const Dict& xattrs) const;
  /// Sets the xattr, or removes it if the value is empty.
  Result<Void> replace_xattr(const InodePtr& inode, KeyName name, std::string value) const;

  struct ReadOptions {
    /// Return only names and types, possibly twice; see s3_keys::plain_names.
    bool is_plain = false;
    std::vector<KeyName> xattrs = {};
    std::uint32_t batch_bytes = listing_bytes;
  };
  /// Calls `visit` for each entry except "." and "..", until it returns false.
  Result<Void> read_directory(const InodePtr& directory, const ReadOptions& options,
                              const std::function<Result<bool>(DirEntry&)>& visit) const;

  /// Runs `work` under an entry lock that excludes all gateways, but no other client. Fops that are
  /// sent through its argument fail if the lock has been lost with a connection.
  /// xdata    of the ENTRYLK
  /// command  with lock_nb, it fails with EAGAIN instead of waiting
  Result<Void> with_lock(const InodePtr& directory, std::string_view name,
                         const std::function<Result<Void>(const Files& locked)>& work,
                         const Dict& xdata = {}, EntrylkCmd command = EntrylkCmd::lock) const;

 private:
  /// Keeps a gfid that the caller has chosen. In a bucket with object lock, the gfid is marked.
  Dict with_new_gfid(const InodePtr& parent, Dict xdata = {}) const;

  Xlator* gateway_;
  const Log* log_;
  GfidSequence* gfids_;
};

/// Calls `work` with each number below `count`, 64 at a time. Stops after an error. Suspends.
Result<Void> for_each_in_parallel(std::size_t count,
                                  const std::function<Result<Void>(std::size_t)>& work);

}  // namespace ashlar::s3
