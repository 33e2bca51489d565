// Releases the lock of a directory with the RMDIR that removes it.
#pragma once

#include <concepts>

#include "xlators/cluster/disperse/transaction/held_lock.h"

namespace ashlar::disperse {

class RmdirUnlock {
 public:
  /// Calls `send`, which sends `request`. If that is an RMDIR, it also releases the lock `removed`
  /// on each brick that removes the directory, unless the lock has another user or needs a post-op.
  template <class F, class Send>
  static Answers<F> send_with(HeldLock* removed, F& request, Send send) {
    if constexpr (std::same_as<F, Rmdir>) {
      if (removed != nullptr && add_unlock(*removed, request)) {
        Answers<Rmdir> answers = send();
        for (const std::size_t child : succeeded(answers))
          if ((*answers[child])->xdata.erase(compound_keys::then_unlock_inode))
            removed->locked_.remove(child);
        return answers;
      }
    }
    return send();
  }

 private:
  static bool add_unlock(HeldLock& held, Rmdir& request) {
    if (held.users != 1 || held.leaves_records_ || !held.dirty_added_.is_zero()) return false;
    // A rollback can bring the directory back, and then nothing may rely on this lock.
    held.close();
    const compound_keys::FirstLock own{.owner = held.lock_.call.lk_owner,
                                       .domain = held.lock_.domain};
    request.xdata.set_bytes(compound_keys::then_unlock_inode, own.encode());
    return true;
  }
};

}  // namespace ashlar::disperse
