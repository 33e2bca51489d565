// Reads and validates the configuration file.
#include "csi/config.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <initializer_list>

#include "core/log.h"
#include "core/storage/files.h"
#include "csi/json_fields.h"
#include "csi/names.h"
#include "protocol/json/bytes.h"
#include "protocol/provisioner/login.h"

namespace ashlar::csi {
namespace {

std::unexpected<Status> invalid_config(std::string problem) {
  return refuse(Code::failed_precondition, std::move(problem));
}

Outcome<Void> check_members(const std::string& name, const Json& object,
                            std::initializer_list<std::string_view> known) {
  if (!is_plain_name(name))
    return invalid_config(
        fmt::format("the name '{}' may have only letters, digits, hyphens and underscores", name));
  if (!object.is_object()) return invalid_config(fmt::format("{} must be an object", name));
  for (const auto& member : object.items())
    if (std::ranges::count(known, member.key()) == 0)
      return invalid_config(fmt::format("{} has the unknown member '{}'", name, member.key()));
  return Void{};
}

bool is_host(const std::string& text) {
  return !text.empty() && !text.starts_with('-') && std::ranges::all_of(text, [](char one) {
    return std::isalnum(static_cast<unsigned char>(one)) != 0 ||
           std::string_view(".-_:").contains(one);
  });
}

/// A token from a file may end in a newline, and may still have the label that `gluster` prints.
std::string last_word(std::string text) {
  text.erase(text.find_last_not_of(" \t\r\n") + 1);
  return text.substr(text.find_last_of(" \t\r\n") + 1);
}

Outcome<Void> add_pool(Config& config, const std::string& pool, const Json& settings) {
  TRY_VOID(check_members(pool, settings, {"servers", "volumes"}));
  const std::vector<std::string> servers = texts_in(settings, "servers");
  if (servers.empty() || !std::ranges::all_of(servers, is_host))
    return invalid_config(
        fmt::format("pool {} needs 'servers', a list of host names or addresses", pool));
  config.servers[pool] = servers;
  const Json& volumes = field_in(settings, "volumes");
  if (!volumes.is_null() && !volumes.is_object())
    return invalid_config(fmt::format("'volumes' of pool {} must be an object", pool));
  for (const auto& member : volumes.items()) {
    TRY_VOID(check_members(member.key(), member.value(), {"directory", "token"}));
    ProvisionedVolume one{.pool = pool,
                          .volume = member.key(),
                          .servers = servers,
                          .directory = text_in(member.value(), "directory"),
                          .token = last_word(text_in(member.value(), "token"))};
    if (one.directory.size() > 1 && one.directory.ends_with('/')) one.directory.pop_back();
    if (!provisioner::is_normal_path(one.directory) || one.token.empty())
      return invalid_config(fmt::format(
          "volume {} needs a 'token' and a 'directory', which is an absolute path", one.volume));
    config.volumes.push_back(std::move(one));
  }
  return Void{};
}

}  // namespace

Outcome<std::vector<std::string>> Config::servers_of(const std::string& pool) const {
  if (const auto found = servers.find(pool); found != servers.end()) return found->second;
  return refuse(Code::not_found, fmt::format("the driver's configuration has no pool {}", pool));
}

Outcome<ProvisionedVolume> Config::choose(const std::string& pool,
                                          const std::string& volume) const {
  std::vector<ProvisionedVolume> matching = volumes;
  std::erase_if(matching, [&](const ProvisionedVolume& one) {
    return (!pool.empty() && one.pool != pool) || (!volume.empty() && one.volume != volume);
  });
  if (matching.size() == 1) return matching.front();
  if (!matching.empty())
    return refuse(Code::invalid_argument,
                  "the driver's configuration has several volumes; give the parameters 'pool' and "
                  "'volume' in the StorageClass");
  return refuse(
      Code::invalid_argument,
      fmt::format("the driver's configuration has no volume{}{} with a token",
                  volume.empty() ? "" : " " + volume, pool.empty() ? "" : " of pool " + pool));
}

Outcome<Config> ConfigFile::read() const {
  const Result<std::string> text = read_file(path_);
  if (!text)
    return invalid_config(fmt::format("cannot read {}: {}", path_, describe(text.error())));
  const Json pools = json_bytes::parse(*text);
  if (!pools.is_object()) return invalid_config(path_ + " does not contain a JSON object");
  Config config;
  for (const auto& member : pools.items())
    if (const Outcome<Void> added = add_pool(config, member.key(), member.value()); !added)
      return invalid_config(fmt::format("{}: {}", path_, added.error().message));
  return config;
}

Config ConfigFile::current() {
  const std::lock_guard lock(mutex_);
  Outcome<Config> config = read();
  const std::string problem = config ? "" : config.error().message;
  if (config) last_ = *std::move(config);
  if (std::exchange(last_problem_, problem) != problem && !problem.empty())
    Log("csi").error("{}; the previous configuration stays in use", problem);
  return last_;
}

}  // namespace ashlar::csi
