// Home: the directory /.georep of a secondary, with the session's state and the parked objects.
#pragma once

#include <optional>
#include <string>
#include <string_view>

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

  /// Identifies the one receiver that may serve a worker; null if none has yet.
  Result<Gfid> receiver_token();
  /// Returns a new token, which makes that of any other receiver invalid.
  Result<Gfid> replace_receiver_token();

  /// Ends the acceptance for all receivers.
  Result<Void> promote(const std::string& acceptance);
  Result<bool> is_promoted(const std::string& acceptance);

 private:
  Result<Iatt> provide(const Name& name, const Iatt& like);
  Result<Gfid> replace(const std::string& name, std::string_view text);

  Site& site_;
};

}  // namespace ashlar::georep
