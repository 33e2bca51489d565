// Preparation of new bricks, shared by volume create, add-brick, replace-brick and reset-brick.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "glusterd/commands/services.h"
#include "glusterd/pool/state_machine.h"

namespace ashlar::glusterd {

/// Reads a count such as replica_count from a request, and checks its range.
Outcome<std::uint32_t> count_of(const Fields& fields, const char* name);

/// Parses "HOST:/path".
Outcome<Brick> parse_brick(const std::string& text);

/// Sets the node of each brick. Returns the host names in `bricks` that belong to this node or to a
/// connected peer. Suspends.
std::vector<std::string> locate_bricks(Services& services, std::vector<Brick>& bricks);

/// As Cluster::preview, for a command whose `bricks` have been located. The refusal of an unknown
/// host also says where its name leads. Suspends in that case.
Outcome<ClusterState> preview_located(Services& services, const Command& command,
                                      const std::vector<Brick>& bricks);

/// Returns the members of a reply: a `warning` if the volume's thin arbiter is on the node of one
/// of `bricks`, which are located. Suspends.
nlohmann::json warning_of_thin_arbiter(Services& services, const Volume& volume,
                                       const std::vector<Brick>& bricks);

/// Appends the text, which may be empty, to the `warning` of a reply.
nlohmann::json with_warning(nlohmann::json done, const std::string& text);

/// Whether the brick's directory has a volume id. False if its node is not connected. Suspends.
bool is_claimed(Services& services, const Brick& brick);

/// The member names are those of the remote brick operation.
struct Claim {
  /// Also accept directories of another volume, mount points and the root file system.
  bool force = false;
  bool renews = false;    ///< The bricks join a volume, so a drained one is emptied.
  bool replaces = false;  ///< They take the place of others, whose leases may still be running.
};

/// Validates the directories on their nodes, creates missing ones, fills in their properties, and
/// sets the volume's id on them, in the volume's form. Suspends.
Outcome<Void> claim_directories(Services& services, const Volume& volume,
                                std::vector<Brick>& bricks, Claim claim);

/// The directories on this node that a rollback must not release: the bricks of `volume`, and the
/// bricks and spares that it has now. Another node may have committed a command meanwhile.
std::vector<Brick> directories_in_use(const Services& services, const Volume& volume);

/// Whether the administrator has ended the command with `accept-loss`.
enum class LossConsent : std::uint8_t { withheld, given };
LossConsent consent_in(const nlohmann::json& request);

/// Replaces the source brick by the empty directory `command.target` and starts healing it. The
/// caller has previewed the command. Suspends.
/// to_commit  returns the command that commits the replacement, once `command.target` is filled in
Outcome<Void> put_in_place(Services& services, ReplaceBrick& command,
                           const std::function<Command()>& to_commit, LossConsent consent);

/// Runs `change`, which claims directories for new bricks and commits a command, under the
/// CreationJournal. If it fails, the directories are released on all nodes. If its outcome is
/// unknown, OrphanRollback decides later. Suspends.
/// volume  the volume before the change; it has no bricks if it is being created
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
        volume.id);  // the peers do the same by themselves
    return done;
  }
  const std::vector<Brick> own = directories_in_use(services, volume);
  offload([&] {
    if (done)
      services.journal.keep(volume.id, here);
    else
      services.journal.undo(volume.id, here, own);
  });
  if (const auto finished = services.bricks.run_on_peers(
          done ? brick_action::keep : brick_action::undo, volume, bricks);
      !finished)
    Log("management")
        .warning(
            "cannot confirm or roll back the new bricks of volume {} on a peer: {}; the peer does "
            "so by itself later",
            volume.name, finished.error().text);
  return done;
}

}  // namespace ashlar::glusterd
