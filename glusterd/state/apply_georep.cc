// State transitions of volume geo-replication.
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <string>
#include <string_view>

#include "glusterd/state/apply.h"
#include "glusterd/state/georep.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

constexpr const char* journal_option = "changelog.changelog";
constexpr const char* read_only_option = "features.read-only";

Outcome<Void> accept_primary(VolumeRecord& record, const ChangeGeorep& command) {
  if (is_enabled(record.volume, "features.worm"))
    return refuse(
        fmt::format("a secondary is read-only, which excludes WORM; run 'gluster volume reset {} "
                    "features.worm'",
                    command.volume));
  GeorepAcceptance& acceptance = record.georep.acceptance;
  if (command.force || !record.georep.is_secondary())
    acceptance = {.id = command.token, .is_forced = command.force};
  acceptance.names = command.value;
  set_option(record, read_only_option, "on");
  return Void{};
}

/// Returns whether GlusterFS had a session with that secondary volume.
bool drop_classic_session(VolumeRecord& record, const ChangeGeorep& command) {
  bool was_there = false;
  for (const auto& [key, session] : classic_georep_sessions(record.volume)) {
    const GeorepTarget &theirs = session.secondary, &ours = command.secondary;
    const bool is_same = (theirs.host == ours.host && theirs.volume == ours.volume) ||
                         (!ours.id.is_null() && theirs.id == ours.id);
    if (is_same) drop_option(record, key);
    was_there = was_there || is_same;
  }
  if (was_there && classic_georep_sessions(record.volume).empty())
    for (const char* key : {"geo-replication.indexing", "geo-replication.ignore-pid-check"})
      drop_option(record, key);
  return was_there;
}

Outcome<Void> create_session(VolumeRecord& record, const ChangeGeorep& command) {
  const GeorepSession fresh{.secondary = command.secondary};
  if (command.secondary.id == record.volume.id)
    return refuse("a volume cannot be its own secondary");
  std::vector<GeorepSession>& sessions = record.georep.sessions;
  const auto same = std::ranges::find_if(sessions, [&](const GeorepSession& one) {
    return one.url() == fresh.url() ||
           (!one.secondary.id.is_null() && one.secondary.id == command.secondary.id);
  });
  const bool was_classic = drop_classic_session(record, command);
  if ((same != sessions.end() || was_classic) && !command.force)
    return refuse(
        fmt::format("Session between {} and {} is already created. 'create force' replaces it",
                    command.volume, same == sessions.end() ? fresh.url() : same->url()));
  if (same == sessions.end())
    sessions.push_back(fresh);
  else
    same->secondary = command.secondary;
  set_option(record, journal_option, "on");
  return Void{};
}

Outcome<Void> switch_session(GeorepSession& session, const ChangeGeorep& command) {
  struct Transition {
    std::string_view verb, from, to, objection;
  };
  constexpr Transition transitions[] = {{"start", "Created Stopped", "Started",
                                         "is already started; 'resume' continues a paused one"},
                                        {"stop", "Started Paused", "Stopped", "is not running"},
                                        {"pause", "Started", "Paused", "is not running"},
                                        {"resume", "Paused", "Started", "is not paused"}};
  const auto* const transition = std::ranges::find(transitions, command.verb, &Transition::verb);
  if (transition == std::end(transitions))
    return refuse(fmt::format("geo-replication has no command {}", command.verb));
  if (!transition->from.contains(session.state) && !command.force)
    return refuse(fmt::format("Geo-replication session between {} and {} {}.", command.volume,
                              session.url(), transition->objection));
  session.state = transition->to;
  return Void{};
}

Outcome<Void> change_session(VolumeRecord& record, const ChangeGeorep& command) {
  Georep& georep = record.georep;
  const std::string url = GeorepSession{.secondary = command.secondary}.url();
  const auto session = std::ranges::find(georep.sessions, url, &GeorepSession::url);
  if (session == georep.sessions.end()) {
    if (!drop_classic_session(record, command))
      return refuse(fmt::format("Geo-replication session between {} and {} does not exist.",
                                command.volume, url));
    if (command.verb == "delete") return Void{};
    return refuse(
        "GlusterFS has created this session. Run 'accept NAMES force' on the secondary and 'create "
        "force' here to take it over");
  }
  if (command.force && (command.verb == "start" || command.verb == "delete"))
    georep.generations[command.secondary.volume] = command.token;
  if (command.verb == "start") set_option(record, journal_option, "on");
  if (command.verb == "delete") {
    if (session->state == "Started" || session->state == "Paused")
      return refuse(
          fmt::format("Geo-replication session between {} and {} is still active. Stop it first.",
                      command.volume, url));
    georep.sessions.erase(session);
  } else if (command.verb != "config") {
    return switch_session(*session, command);
  } else if (command.key == "checkpoint") {
    session->checkpoint_s = 0;
    std::from_chars(command.value.data(), command.value.data() + command.value.size(),
                    session->checkpoint_s);
  } else if (command.value.empty()) {
    session->config.erase(command.key);
  } else {
    session->config[command.key] = command.value;
  }
  return Void{};
}

}  // namespace

// The value is "NODE-UUID:ssh://[USER@]HOST::VOLUME:VOLUME-UUID"; old releases omit the last part.
std::map<std::string, GeorepSession> classic_georep_sessions(const Volume& volume) {
  std::map<std::string, GeorepSession> sessions;
  for (const auto& [key, value] : volume.options) {
    const std::size_t scheme = value.find("ssh://"), separator = value.rfind("::");
    if (key.contains('.') || !(key.starts_with("secondary") || key.starts_with("slave")) ||
        scheme == std::string::npos || separator == std::string::npos || separator < scheme + 6)
      continue;
    const std::string host = value.substr(scheme + 6, separator - scheme - 6);
    const std::string rest = value.substr(separator + 2);
    sessions[key] = {
        .secondary = {.host = host.substr(host.find('@') + 1),
                      .volume = rest.substr(0, rest.find(':')),
                      .id = Gfid::parse(rest.substr(rest.find(':') + 1)).value_or(Gfid())},
        .state = "Stopped"};
  }
  return sessions;
}

Outcome<Void> check_georep_options(const VolumeRecord& before, const VolumeRecord& after) {
  const auto is_switched_off = [&](const char* key) {
    return is_enabled(before.volume, key) && !is_enabled(after.volume, key);
  };
  if (!after.georep.sessions.empty() && is_switched_off(journal_option))
    return refuse(fmt::format("geo-replication needs {}; delete the sessions of volume {} first",
                              journal_option, after.volume.name));
  if (after.georep.is_secondary() && is_switched_off(read_only_option))
    return refuse(
        fmt::format("volume {0} is a geo-replication secondary; 'gluster volume "
                    "geo-replication {0} promote' makes it writable",
                    after.volume.name));
  return Void{};
}

Outcome<Change> apply_command(ClusterState& state, const ChangeGeorep& command) {
  TRY(VolumeRecord* const current, get_mutable(state, command.volume));
  VolumeRecord next = *current;
  if (command.verb == "accept") {
    TRY_VOID(accept_primary(next, command));
  } else if (command.verb == georep_loss_verb) {
    next.georep.last_loss = command.token;
  } else if (command.verb == "promote") {
    if (!next.georep.is_secondary())
      return refuse(fmt::format("volume {} is not a geo-replication secondary", command.volume));
    next.georep.acceptance = {};
    drop_option(next, read_only_option);
  } else {
    TRY_VOID(command.verb == "create" ? create_session(next, command)
                                      : change_session(next, command));
  }
  finish_change(next);
  *current = std::move(next);
  return Change{.volumes = {command.volume}};
}

}  // namespace ashlar::glusterd
