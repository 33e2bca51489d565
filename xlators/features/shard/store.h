#pragma once

#include <fcntl.h>

#include <functional>
#include <list>
#include <map>
#include <optional>

#include "core/xlator.h"
#include "xlators/features/shard/format.h"

namespace ashlar::shard {

inline bool is_absent(Errno code) { return code == Errno::noent || code == Errno::stale; }

/// The request as made by the volume itself: shards belong to root, whoever owns the file.
Call as_root(const Call& call);

/// The shards of all files: the ordinary files below /.shard. Remembers which is which.
class Store {
 public:
  explicit Store(Xlator& owner) : owner_(owner) {}

  /// How many shards are remembered; the least recently used go first.
  void set_limit(std::size_t shards_max);
  std::size_t size() const { return recent_.size(); }
  void clear();

  /// Another client may have removed shards of the file.
  void forget_all(const Gfid& file);

  InodePtr directory() const { return owner_.inodes().intern(directory_gfid, S_IFDIR); }

  /// Null: there is no such shard. Suspends; cost 0 for a remembered one, else 1 round trip
  Result<InodePtr> find(const Call& caller, const Gfid& file, std::uint64_t index);
  /// The shard, made unless somebody else has just done so. Suspends; cost 1 round trip; the first
  /// shard of a volume 2 more
  Result<InodePtr> make(const Call& caller, const Gfid& file, std::uint64_t index,
                        std::uint32_t mode);
  /// Removes shards `first` to `last`, as far as they exist, so that no power loss brings them back.
  /// Returns their blocks of 512 bytes. Suspends; cost 2 round trips for each, `at_once` at a time
  Result<std::uint64_t> remove(const Call& caller, const Gfid& file, std::uint64_t first,
                               std::uint64_t last, std::uint64_t at_once);
  /// The indexes from `first` to `last` for which the file may have a shard.
  /// Suspends; cost 0, or for a very long file a listing of all shards
  Result<std::vector<std::uint64_t>> candidates(const Call& caller, const Gfid& file,
                                                std::uint64_t first, std::uint64_t last);
  /// Visits the names in a directory of the volume's own; one that is absent has none. Suspends
  Result<Void> for_each_name(const Call& caller, const InodePtr& directory,
                             const std::function<void(std::string_view)>& visit);
  /// Makes all changes of names durable that any subvolume has carried out. Suspends; cost 1 round trip
  Result<Void> sync_names(const Call& caller);

  /// Asked before a shard is made, for its mode.
  using Admit = std::function<Result<std::uint32_t>()>;
  /// Sends a request about an open file to a shard. Nothing: there is no such shard, and no
  /// `admit` to make one with. `used` gets the shard that answered. Suspends; cost 1 round trip and that of find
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
      if (!is_absent(reply.error().code)) return std::unexpected(std::move(reply).error());
      forget(file, index);  // another client has cut the file, and it may have grown again
    }
    return fail(Errno::stale, owner_.name(),
                "other clients remove shards as fast as they are made");
  }

  /// A directory of the volume's own, made unless it is there, and synced. Suspends; cost 2 round trips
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

  void remember(const Key& key, InodePtr shard);
  void forget(const Gfid& file, std::uint64_t index);
  void trim();

  Xlator& owner_;
  std::list<Entry> recent_;  ///< The most recently used last.
  std::map<Key, std::list<Entry>::iterator> by_key_;
  std::size_t limit_ = 0;
  std::uint64_t forgotten_ = 0;  ///< Calls of forget_all.
  bool is_directory_seen_ = false;
};

}  // namespace ashlar::shard
