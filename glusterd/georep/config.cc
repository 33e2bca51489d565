// Validates the settings of a session.
#include "glusterd/georep/config.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <sstream>
#include <string_view>

#include "core/log.h"
#include "core/text/units.h"
#include "volfiles/option_value.h"

namespace ashlar::glusterd {
namespace {

constexpr std::string_view ignored_georep_settings =
    " access_mount allow_network change_detector change_interval changelog_archive_format "
    "changelog_batch_size changelog_log_level cli_log_level connection_timeout "
    "gfid_conflict_resolution gluster_cli_options gluster_command gluster_command_dir "
    "gluster_log_level gluster_params isolated_secondarys log_rsync_performance max_rsync_retries "
    "meta_volume_mnt remote_gsyncd replica_failover_interval rsync_command rsync_opt_existing "
    "rsync_opt_ignore_missing_args rsync_options rsync_ssh_options secondary_access_mount "
    "secondary_gluster_command_dir secondary_gluster_log_level secondary_gluster_params "
    "secondary_log_level secondary_timeout special_sync_mode ssh_command ssh_options "
    "ssh_options_tar ssh_port sync_jobs sync_method tar_command use_meta_volume use_rsync_xattrs ";

/// glusterd keeps this among the settings, which nodes of every version store. Users do not see it.
constexpr const char* secondary_hosts_key = "secondary_hosts";

/// The other site sends the text, so this omits what cannot be a host.
std::vector<std::string> georep_hosts_in(const std::string& text) {
  std::vector<std::string> hosts;
  std::istringstream in(text);
  for (std::string host; std::getline(in, host, ',');)
    if (consists_of_word_characters(host, ".-_:")) hosts.push_back(host);
  return hosts;
}

/// Another value would make the secondary differ from the primary.
constexpr std::array<std::pair<std::string_view, bool>, 3> fixed_georep_settings = {
    {{"ignore_deletes", false}, {"sync_acls", true}, {"sync_xattrs", true}}};

Outcome<std::string> checkpoint_value(const std::string& typed, std::int64_t now_s) {
  if (typed == "0") return typed;  // how `config` shows that there is no checkpoint
  const Result<units::Period> time = units::parse_time(typed, now_s);
  if (time && time->first_s > 0) return std::to_string(time->first_s);
  return refuse(fmt::format("Invalid Checkpoint label. Use format \"Y-m-d H:M:S\", or now; give {}",
                            time ? "a time after 1970" : time.error().detail));
}

}  // namespace

bool is_ignored_georep_config(const std::string& name) {
  return !name.contains(' ') && ignored_georep_settings.contains(fmt::format(" {} ", name));
}

std::map<std::string, std::string> georep_config(const GeorepSession& session) {
  std::map<std::string, std::string> all = session.config;
  all.erase(secondary_hosts_key);
  all.try_emplace("log_level", "INFO");
  all["checkpoint"] = std::to_string(session.checkpoint_s);
  for (const auto& [name, value] : fixed_georep_settings)
    all[std::string(name)] = value ? "true" : "false";
  return all;
}

Outcome<std::string> georep_config_name(std::string typed) {
  std::ranges::replace(typed, '-', '_');
  if (is_ignored_georep_config(typed) || georep_config({}).contains(typed)) return typed;
  return refuse(
      fmt::format("Invalid option {}; 'config' without arguments lists the options", typed));
}

Outcome<std::string> georep_config_value(const std::string& name, std::string typed,
                                         std::int64_t now_s) {
  if (name == "checkpoint") return checkpoint_value(typed, now_s);
  if (name == "log_level") {
    std::ranges::transform(typed, typed.begin(), [](unsigned char c) { return std::toupper(c); });
    for (const char* level : {"CRITICAL", "ERROR", "WARNING", "INFO", "DEBUG"})
      if (typed == level) return typed;
    return refuse("Invalid log level; use CRITICAL, ERROR, WARNING, INFO or DEBUG");
  }
  for (const auto& [fixed, value] : fixed_georep_settings)
    if (name == fixed && parse_boolean(typed) != value)
      return refuse(fmt::format(
          "{} is always {}: the secondary is an exact copy. Take snapshots of it to keep old files",
          name, value));
  return typed;
}

bool consists_of_word_characters(std::string_view text, std::string_view others) {
  return !text.empty() && std::ranges::all_of(text, [&](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || others.contains(c);
  });
}

std::vector<std::string> secondary_hosts(const GeorepSession& session) {
  const auto stored = session.config.find(secondary_hosts_key);
  return georep_hosts_in(stored == session.config.end() ? "" : stored->second);
}

void store_secondary_hosts(Cluster& cluster, const std::string& volume, const std::string& url,
                           const std::string& reported) {
  const VolumeRecord* const record = cluster.state().find(volume);
  if (record == nullptr) return;
  const auto session = std::ranges::find(record->georep.sessions, url, &GeorepSession::url);
  const std::vector<std::string> hosts = georep_hosts_in(reported);
  if (session == record->georep.sessions.end() || hosts == secondary_hosts(*session)) return;
  const ChangeGeorep command{.volume = volume,
                             .verb = "config",
                             .secondary = session->secondary,
                             .key = secondary_hosts_key,
                             .value = fmt::format("{}", fmt::join(hosts, ","))};
  if (const Outcome<Change> stored = cluster.commit(command); !stored)
    Log("management").warning("cannot store the hosts of {}: {}", url, stored.error().text);
}

}  // namespace ashlar::glusterd
