// Makes conflicting changes of different clients take effect in the order of their arrival.
#pragma once

#include <list>

#include "core/sync.h"
#include "protocol/fops/effects.h"

namespace ashlar::locks {

/// The changes that are in progress on a brick.
///
/// A disk that has stalled resumes its requests in any order. Without this list, the last write of
/// a client that has died meanwhile could overwrite data that its successor has written and synced.
/// The brick cannot wait until it knows of the death, because a host can fail silently.
class ChangeOrder {
  struct Change {
    const Client* client;
    Effects effects;
    bool is_awaited = false;
  };

 public:
  /// Keeps a change in the list for as long as this object lives.
  class Place {
   public:
    Place(ChangeOrder& order, const Client& client, const Effects& effects);
    ~Place();
    Place(const Place&) = delete;
    Place& operator=(const Place&) = delete;

    /// Suspends until no earlier change of another client conflicts with this one.
    /// cost  a pass over the changes in progress
    Wake wait_for_earlier_changes();

   private:
    ChangeOrder& order_;
    std::list<Change>::iterator own_;
  };

  /// Suspends while a change that removes the name is in progress.
  /// cost  a pass over the changes in progress
  Wake wait_for_removal(const Loc& name);

 private:
  std::list<Change> changes_;  ///< Oldest first.
  Condition ended_;
};

}  // namespace ashlar::locks
