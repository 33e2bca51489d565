// Bricks to be: what commands that make volumes or let them grow share.
#pragma once

#include <string>
#include <vector>

#include "glusterd/commands/operation.h"
#include "glusterd/pool/state_machine.h"

namespace ashlar::glusterd {

/// A number of copies in a request, 0 where none was given.
Outcome<std::uint32_t> count_of(const Fields& fields, const char* name);

/// Takes "HOST:/path" apart.
Outcome<Brick> parse_brick(const std::string& text);

/// Fills in on which node bricks are; gives the names in `bricks` that mean this node, or another
/// of the pool that can be reached. Suspends.
std::vector<std::string> locate_bricks(Services& services, std::vector<Brick>& bricks);

/// Checks the directories, makes those that are missing, fills in what is known of them, and marks
/// them as the volume's. Suspends.
/// force  use also what has been another volume's, and unsuitable places
Outcome<Void> claim_directories(Services& services, const Gfid& volume_id,
                                std::vector<Brick>& bricks, bool force);

/// Runs `change`, which takes directories for new bricks of the volume and changes the
/// configuration. When it fails, directories are given back, on all nodes. Suspends.
/// volume  as it is before, without bricks when it is to be made
template <class Change>
Outcome<Void> journaled(Services& services, const Volume& volume, const std::vector<Brick>& bricks,
                        Change change) {
  std::vector<Brick> here;
  for (const Brick& brick : bricks)
    if (services.bricks.is_local(brick)) here.push_back(brick);
  TRY_VOID(or_refuse(offload([&] { return services.journal.begin(volume.id, here); })));
  Outcome<Void> done = change();
  if (!done && is_uncertain(done.error())) {
    services.orphan_rollback.schedule_directory_check(
        volume.id);  // as the other nodes do by themselves
    return done;
  }
  const std::vector<Brick> own = services.bricks.local_bricks(volume);
  offload([&] {
    if (done)
      services.journal.keep(volume.id);
    else
      services.journal.undo(volume.id, own);
  });
  if (const auto finished = services.bricks.run_on_peers(done ? "keep" : "undo", volume, bricks);
      !finished)
    Log("management").warning("new bricks of {}: {}", volume.name, finished.error().text);
  return done;
}

}  // namespace ashlar::glusterd
