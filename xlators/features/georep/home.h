// Home: the directory /.georep of a secondary, with the session's state and the parked objects.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "xlators/features/georep/site.h"

namespace ashlar::georep {

/// All members suspend.
class Home {
 public:
  struct State {
    std::string acceptance;  ///< Identifies the `accept` command under which it was stored.
    Gfid primary;
    std::string progress;  ///< The worker's.
  };

  explicit Home(Site& site) : site_(site) {}

  /// Creates the directories that are missing.
  Result<Void> create();
  /// Returns nothing if there is no state, or if it is malformed.
  Result<std::optional<State>> load();
  /// Replaces the state atomically. After a power loss, an earlier state may be back.
  Result<Void> store(const State& state);

  /// Ends the acceptance for all receivers, and moves the parked objects to /georep-lost+found.
  /// Returns their number.
  Result<std::uint64_t> promote(const std::string& acceptance);
  Result<bool> is_promoted(const std::string& acceptance);

 private:
  Result<Iatt> provide(const Name& name, const Iatt& like);

  Site& site_;
};

}  // namespace ashlar::georep
