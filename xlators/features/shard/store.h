// Access to the shard files of a volume.
#pragma once

#include <fcntl.h>

#include <functional>
#include <list>
#include <map>
#include <optional>

#include "core/xlator.h"
#include "protocol/fops/file_client.h"
#include "xlators/features/shard/format.h"

namespace ashlar::shard {

/// Returns the call with the volume's own credentials. Shards belong to root, whoever owns the
/// file.
Call as_root(const Call& call);

/// Returns the request for a lock that all clients of the volume share, whichever directory they
/// have mounted.
Entrylk volume_lock(Xlator& owner, std::string domain, std::string name, EntrylkCmd cmd);

/// A lookup in /.shard. A crash of the brick can leave a new object without a gfid. It then gets
/// `offer`, because no application's lookup would ever give it one.
Lookup lookup_of(Loc loc, const Gfid& offer);

/// The ordinary files in /.shard, with an LRU cache from file and block index to shard inode.
class Store {
 public:
  explicit Store(Xlator& owner) : owner_(owner) {}

  /// Sets the number of cached shards. The least recently used are dropped first.
  void set_limit(std::size_t shards_max);
  std::size_t size() const { return recent_.size(); }
  void clear();

  /// Drops the cached shards of a file, because another client may have removed them.
  void forget_all(const Gfid& file);

  InodePtr directory() const { return owner_.inodes().intern(directory_gfid, S_IFDIR); }

  /// Returns a client that acts for the caller with the volume's own credentials.
  FileClient files(const Call& caller) const { return FileClient::below(owner_, as_root(caller)); }

  /// Returns null if the shard does not exist. Suspends; cost 0 if cached, else 1 round trip
  Result<InodePtr> find(const Call& caller, const Gfid& file, std::uint64_t index);
  /// Creates the shard, or finds it if another client has just created it.
  /// Suspends; cost 1 round trip; 2 more for the first shard of a volume
  Result<InodePtr> make(const Call& caller, const Gfid& file, std::uint64_t index,
                        std::uint32_t mode, const Dict& xdata = {});
  /// Durably removes the existing shards from `first` to `last`, and returns the space freed in
  /// units of 512 bytes. Suspends; cost 2 round trips for each, `at_once` in parallel
  Result<std::uint64_t> remove(const Call& caller, const Gfid& file, std::uint64_t first,
                               std::uint64_t last, std::uint64_t at_once);
  /// Removes the shards up to `last` of a file that is gone.
  /// Suspends; cost as remove(), and a lookup
  /// errors  notconn: heal may still bring a shard back from a brick that is down
  Result<Void> remove_all(const Call& caller, const Gfid& file, std::uint64_t last,
                          std::uint64_t at_once);
  /// The indexes from `first` to `last` for which the file may have a block, in ascending order.
  /// Every loop over existing blocks uses this, because a user can choose any size for a file.
  /// Suspends; cost 0, or for a very long file a listing of all shards
  Result<std::vector<std::uint64_t>> candidates(const Call& caller, const Gfid& file,
                                                std::uint64_t first, std::uint64_t last);
  /// Visits the names in an internal directory. A missing directory counts as empty. Suspends
  Result<Void> for_each_name(const Call& caller, const InodePtr& directory,
                             const std::function<void(std::string_view)>& visit);
  /// Makes the completed namespace changes of all subvolumes durable. Suspends; cost 1 round trip
  Result<Void> sync_names(const Call& caller);

  /// Called before a shard is created. Returns the shard's mode.
  using Admit = std::function<Result<std::uint32_t>()>;
  /// Sends an fd fop to a shard. A missing shard is created if `admit` is set; otherwise the result
  /// is empty. `used` receives the shard that answered. Suspends; cost 1 round trip and that of
  /// find
  template <FdFop F>
  Result<std::optional<typename F::Reply>> send(const Call& caller, const Gfid& file,
                                                std::uint64_t index, const F& op,
                                                const Admit& admit = {}, InodePtr* used = nullptr) {
    constexpr int attempts_max = 8;
    for (int attempt = 0; attempt < attempts_max; ++attempt) {
      TRY(InodePtr shard, find(caller, file, index));
      if (!shard && !admit) return std::nullopt;
      if (!shard) {
        TRY(const std::uint32_t mode, admit());
        TRY(shard, make(caller, file, index, mode));
      }
      Call own = as_root(caller);
      F copy = op;
      copy.fd = Fd::anonymous(shard, O_RDWR);
      Result<typename F::Reply> reply = owner_.next(own, copy);
      if (reply && used) *used = std::move(shard);
      if (reply) return std::optional(*std::move(reply));
      if (!is_gone(reply.error())) return std::unexpected(std::move(reply).error());
      forget(file, index);  // another client truncated the file; it may have grown again
    }
    return fail(Errno::stale, owner_.name(), removed_concurrently(file, index, attempts_max));
  }

  /// Creates /.shard unless the volume has it. Suspends; cost up to 7 round trips
  Result<Void> make_shard_directory(const Call& caller);
  /// Creates an internal directory unless it exists, and syncs it. Suspends; cost 2 round trips
  Result<Void> make_directory(const Call& caller, const InodePtr& parent, std::string_view name,
                              const Gfid& gfid);

 private:
  struct Key {
    Gfid file;
    std::uint64_t index = 0;
    friend auto operator<=>(const Key&, const Key&) = default;
  };
  struct Entry {
    Key key;
    InodePtr shard;
  };

  /// The error text for a shard that kept disappearing.
  static std::string removed_concurrently(const Gfid& file, std::uint64_t index, int attempts);
  Result<bool> has_directory(const Call& caller);
  void remember(const Key& key, InodePtr shard);
  void forget(const Gfid& file, std::uint64_t index);
  void trim();

  Xlator& owner_;
  std::list<Entry> recent_;  ///< The most recently used last.
  std::map<Key, std::list<Entry>::iterator> by_key_;
  std::size_t limit_ = 0;
  std::uint64_t forgotten_ = 0;  ///< Counts calls of forget_all.
  bool is_directory_seen_ = false;
};

}  // namespace ashlar::shard
