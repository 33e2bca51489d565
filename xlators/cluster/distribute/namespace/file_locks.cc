// Locks names together with the files that have them (docs/internals/distribution.md).
//
// A client that waits for a file lock must hold no namespace lock, because the migrator takes them
// in this order. But while it waits for the names, a faster client can replace the file, and can do
// so every time. The names are therefore locked first, in the order in which the clients have asked
// for them, and the file locks are requested without waiting. Only if one stays busy does the
// client release the names and wait for it.
#include <algorithm>
#include <ranges>

#include "core/runtime/reached.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"
#include "xlators/cluster/distribute/namespace/remove.h"
#include "xlators/cluster/distribute/retry_limits.h"

namespace ashlar::distribute {
namespace {

/// The file locks that one attempt has requested.
class FileLockRequests {
 public:
  explicit FileLockRequests(Context& context) : context_(context) {}

  /// Adds the missing locks of the places' files to `locks`, in the order that prevents deadlock.
  /// Returns false if one is busy, which only Wait::no allows. Suspends
  bool request(LockSet& locks, const std::vector<Place>& places, LockSet::Wait wait) {
    std::vector<const Place*> files;
    for (const Place& place : places)
      if (place.exists()) files.push_back(&place);
    std::ranges::sort(files, {}, [&](const Place* file) {
      return std::pair(context_.xlator.children()[*file->cached]->name(), file->stat.gfid);
    });
    for (const Place* file : files) {
      if (outcome_for(*file) != nullptr) continue;
      Result<Void> locked =
          locks.lock_inode(*file->cached, context_.xlator.inodes().intern(file->stat),
                           dht_keys::migrate_domain, Flock::write, wait);
      if (!locked && locked.error() == Errno::again && wait == LockSet::Wait::no) return false;
      requests_.push_back({*file->cached, file->stat.gfid, std::move(locked)});
    }
    return true;
  }

  /// As request() without waiting, but outlasts a client that is just releasing a lock. Suspends
  bool request_briefly(LockSet& locks, const std::vector<Place>& places) {
    for (int attempt = 1; !request(locks, places, LockSet::Wait::no); ++attempt)
      if (attempt == retry_limits::busy_file ||
          this_fiber::sleep_for(retry_limits::busy_file_pause) == Wake::canceled)
        return false;
    return true;
  }

  /// Returns null if the lock of the place's file has not been requested.
  const Result<Void>* outcome_for(const Place& place) const {
    const auto found = std::ranges::find_if(requests_, [&](const Request& one) {
      return one.child == place.cached && one.file == place.stat.gfid;
    });
    return found == requests_.end() ? nullptr : &found->outcome;
  }

 private:
  struct Request {
    Child child;
    Gfid file;
    Result<Void> outcome;
  };

  Context& context_;
  std::vector<Request> requests_;
};

}  // namespace

Result<LockedNames> RemoveFops::lock_with_files(Call& call, const std::vector<Loc>& names,
                                                std::vector<Place> seen) {
  for (bool was_busy = false; !this_fiber::stopping(); was_busy = true) {
    FileLockRequests requests(context_);
    LockSet files(context_, call);
    if (was_busy) {
      reached("distribute: a client releases its names to wait for a file lock");
      requests.request(files, seen, LockSet::Wait::yes);
    }
    Call with_files = files.guard(call);
    TRY(NamespaceLock lock, name_locks_.lock_names(with_files, names));
    while (requests.request_briefly(lock.locks, seen)) {
      lock.call = lock.locks.guard(with_files);
      for (std::size_t i = 0; i < names.size(); ++i) {
        TRY(seen[i], linkto_.repair_locked(lock.call, names[i], lock.hashed[i], {}));
      }
      if (seen.front().exists() && std::ranges::none_of(seen, &Place::is_dir)) {
        if (std::ranges::any_of(seen, [&](const Place& place) {
              return place.exists() && requests.outcome_for(place) == nullptr;
            })) {
          reached("distribute: a name has got another file while its client waited for it");
          continue;
        }
        TRY_VOID(Result<Void>(*requests.outcome_for(seen.front())));
      }
      return LockedNames{std::move(files), std::move(lock), std::move(seen)};
    }
  }
  return raise(Errno::canceled);
}

}  // namespace ashlar::distribute
