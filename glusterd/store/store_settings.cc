// Reads and writes pool/settings.json. An export for GlusterFS leaves that directory out.
#include <string>
#include <utility>

#include "glusterd/state/state_text.h"
#include "glusterd/store/store.h"

namespace ashlar::glusterd {

Result<Void> Store::load_settings(ClusterState& state) {
  const std::string file = path("pool/settings.json");
  const Result<std::string> text = read_file(file);
  if (!text && text.error() == Errno::noent) return Void{};
  Result<PoolSettings> settings =
      text ? decode_settings(*text, file) : Result<PoolSettings>(std::unexpect, text.error());
  if (settings) {
    state.settings = *std::move(settings);
    return Void{};
  }
  if (!ops_.is_journaled()) return std::unexpected(settings.error());
  log_.warning("{}; the settings are taken from the pool's journal", describe(settings.error()));
  return Void{};
}

Result<Void> Store::save_settings(const ClusterState& state) {
  TRY_VOID(disk_.make_directory(path("pool"), 0700));
  return replace_file(disk_, path("pool/settings.json"), encode(state.settings));
}

}  // namespace ashlar::glusterd
