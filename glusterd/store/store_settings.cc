// Reads and writes pool/settings.json, and exchanges the webhooks with GlusterFS's
// events/webhooks.json.
#include <sys/stat.h>

#include <string>
#include <utility>

#include "glusterd/state/json_text.h"
#include "glusterd/state/state_text.h"
#include "glusterd/store/store.h"

namespace ashlar::glusterd {

Result<Void> Store::load_settings(ClusterState& state) {
  const std::string file = path("pool/settings.json");
  const Result<std::string> text = read_file(file);
  if (!text && text.error() == Errno::noent)
    return ops_.is_journaled() ? Result<Void>() : import_webhooks(state);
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

// Each URL maps to its token and secret, or in old releases of GlusterFS to its token alone.
Result<Void> Store::import_webhooks(ClusterState& state) const {
  const std::string file = path("events/webhooks.json");
  const Result<std::string> text = read_file(file);
  if (!text && text.error() == Errno::noent) return Void{};
  if (!text) return std::unexpected(text.error());
  const nlohmann::json webhooks = cli_protocol::parse_json(*text);
  if (!webhooks.is_object()) {
    log_.warning("{} is damaged; add the webhooks again with gluster-eventsapi", file);
    return Void{};
  }
  for (const auto& entry : webhooks.items()) {
    const nlohmann::json& value = entry.value();
    const Webhook webhook{
        .url = entry.key(),
        .token = value.is_string() ? value.get<std::string>() : text_in(value, "token"),
        .secret = text_in(value, "secret")};
    const Outcome<Void> valid = check_credentials(webhook);
    const Outcome<Change> added =
        valid ? state.apply(ChangeWebhook{.action = "add", .webhook = webhook})
              : Outcome<Change>(std::unexpect, valid.error());
    if (!added) log_.warning("a webhook of {} is left out: {}", file, added.error().text);
  }
  return Void{};
}

// GlusterFS leaves the file readable for all users.
Result<Void> Store::protect_imported_webhooks() const {
  const std::string file = path("events/webhooks.json");
  struct stat status{};
  if (::stat(file.c_str(), &status) != 0 || (status.st_mode & 0077) == 0) return Void{};
  if (::chmod(file.c_str(), 0600) != 0) return fail_errno("chmod", file);
  return Void{};
}

Result<Void> Store::export_webhooks(const ClusterState& state) {
  if (state.settings.webhooks.empty() && !is_directory(path("events"))) return Void{};
  nlohmann::json webhooks = nlohmann::json::object();
  for (const Webhook& webhook : state.settings.webhooks)
    webhooks[webhook.url] = {{"token", webhook.token}, {"secret", webhook.secret}};
  TRY_VOID(disk_.make_directory(path("events"), 0755));
  return replace_file(disk_, path("events/webhooks.json"), cli_protocol::to_text(webhooks));
}

Result<Void> Store::save_settings(const ClusterState& state) {
  TRY_VOID(disk_.make_directory(path("pool"), 0700));
  return replace_file(disk_, path("pool/settings.json"), encode(state.settings));
}

}  // namespace ashlar::glusterd
