// Handlers of pool secure, and of volume authorize, revoke and grants.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "glusterd/credentials/credentials.h"
#include "glusterd/credentials/nfs_clients.h"
#include "glusterd/credentials/refused_hosts.h"
#include "glusterd/credentials/survey.h"
#include "protocol/cli_protocol.h"
#include "rpc/tls/authority.h"

namespace ashlar::glusterd {
namespace {

const AccessSettings& access_of(const Services& services) {
  return services.cluster.state().settings.access;
}

/// Suspends.
Outcome<Void> ensure_authority(Services& services) {
  if (access_of(services).has_authority()) return Void{};
  const std::string name = "Ashlar pool " + services.lane.new_gfid().text();
  TRY(const TlsIdentity made, or_refuse(offload([&] { return make_authority(name); })));
  TRY_VOID(services.cluster.commit(CreateAuthority{made.certificate, made.key}));
  return Void{};
}

Outcome<Void> check_nobody_loses_access(const AccessSurvey& survey) {
  if (const auto missing = unconfirmed_in(survey); !missing.empty())
    return refuse(
        fmt::format("cannot check the clients of {}. Start what is down, "
                    "or use 'gluster pool secure force'",
                    fmt::join(missing, ", ")));
  if (survey.strangers.empty()) return Void{};
  return refuse(fmt::format(
      "these clients have no credential, and would lose access:\n  {}\nGive each one from 'gluster "
      "volume authorize' and restart it. On a node, root can mount from localhost instead. "
      "'gluster pool secure force' disconnects these clients, which lose their locks",
      fmt::join(survey.strangers, "\n  ")));
}

/// A survey misses a task whose processes have yet to connect to the bricks. Suspends.
std::set<std::string> volumes_with_rebalance_task(Services& services) {
  std::set<std::string> names;
  for (const auto& [name, record] : services.cluster.state().volumes) names.insert(name);
  for (const std::string& name : names) services.rebalances.refresh(name);
  std::erase_if(names, [&](const auto& name) { return !services.rebalances.is_running(name); });
  return names;
}

/// Completes a change between an open and a secured pool. Suspends.
Outcome<Json> reply_on_mode(Services& services) {
  TRY_VOID(update_nfs_exports(services));
  return confirmed_reply(services);
}

/// Each step waits for the last one, so that the pool's own processes never lose a brick.
Outcome<Json> secure_pool(Services& services, const Fields& fields) {
  using enum admission::Mode;
  TRY(const bool is_forced, fields.boolean("force"));
  const admission::Mode before = access_of(services).mode;
  if (before == secured) return reply_on_mode(services);
  TRY_VOID(services.cluster.preview(SetAccessMode{before, closing}));
  TRY_VOID(ensure_authority(services));
  AccessSurvey survey = await_access(services, &AccessSurvey::late);
  survey.rebalanced.merge(volumes_with_rebalance_task(services));
  if (!survey.rebalanced.empty())
    return refuse(fmt::format("files of volume {} are being migrated; wait until that has ended, "
                              "or stop it",
                              *survey.rebalanced.begin()),
                  cli_protocol::op_errno::rebalance_running);
  if (!is_forced) TRY_VOID(check_nobody_loses_access(survey));
  TRY_VOID(services.cluster.commit(SetAccessMode{before, closing}));
  await_access(services, &AccessSurvey::late);
  survey = await_access(services, &AccessSurvey::own_processes);
  survey.strangers.merge(survey.own_processes);
  const Outcome<Void> may_close = is_forced ? Void{} : check_nobody_loses_access(survey);
  TRY_VOID(services.cluster.commit(SetAccessMode{closing, may_close ? secured : open}));
  if (!may_close) return std::unexpected(may_close.error());
  return reply_on_mode(services);
}

Outcome<Json> open_pool(Services& services, const Fields&) {
  if (!access_of(services).has_authority()) return Json::object();
  TRY_VOID(services.cluster.commit(SetAccessMode{access_of(services).mode, admission::Mode::open}));
  return reply_on_mode(services);
}

Outcome<Json> show_pool_access(Services& services, const Fields&) {
  const AccessSurvey survey = survey_access(services);
  return Json{{"is_secured", access_of(services).is_secured()},
              {"clients", survey.strangers},
              {"unconfirmed", unconfirmed_in(survey)}};
}

Json grant_json(const Grant& grant, std::int64_t now_s) {
  return {{"name", grant.name},
          {"key", grant.id()},
          {"is_read_only", grant.is_read_only},
          {"squashes_root", grant.squashes_root},
          {"created_s", grant.created_s},
          {"expires_s", grant.expires_s},
          {"has_expired", grant.expires_s != 0 && grant.expires_s <= now_s}};
}

/// Grants do not restrict listed hosts unless the pool is secured,
/// which an administrator must not overlook.
Json reply_on_grants(Services& services, const std::string& volume) {
  Json reply = confirmed_reply(services, volume);
  reply["is_secured"] = access_of(services).is_secured();
  return reply;
}

Outcome<Json> authorize_client(Services& services, const Fields& fields) {
  AddGrant command;
  Grant& grant = command.grant;
  TRY(command.volume, fields.text("volname"));
  TRY(grant.name, fields.text("name"));
  TRY(grant.is_read_only, fields.boolean("is_read_only"));
  TRY(grant.expires_s, fields.number("expires_s"));
  if (fields.all().contains("squashes_root")) {
    TRY(grant.squashes_root, fields.boolean("squashes_root"));
  }
  grant.created_s = services.lane.wall_time().sec;
  TRY_VOID(services.cluster.preview(command));
  TRY_VOID(ensure_authority(services));
  const TlsIdentity authority{access_of(services).authority_certificate,
                              access_of(services).authority_key};
  TRY(const IssuedCredential issued,
      or_refuse(offload([&] { return issue_client_credential(authority, grant.name); })));
  grant.key = issued.key;
  TRY_VOID(services.cluster.commit(command));
  Json reply = reply_on_grants(services, command.volume);
  reply["grant"] = grant_json(grant, grant.created_s);
  reply["credential"] = fmt::format("# The credential {} for volume {}, with the key {}.\n{}",
                                    grant.name, command.volume, grant.id(), issued.text);
  return reply;
}

Outcome<Json> revoke_grant(Services& services, const Fields& fields) {
  RemoveGrant command;
  TRY(command.volume, fields.text("volname"));
  TRY(command.name, fields.text("name"));
  TRY(command.id, fields.text("key"));
  TRY_VOID(services.cluster.commit(command));
  return reply_on_grants(services, command.volume);
}

Outcome<Json> list_grants(Services& services, const Fields& fields) {
  TRY(const std::string volume, fields.text("volname"));
  TRY_VOID(services.cluster.state().get(volume));
  Json rows = Json::array();
  for (const Grant& grant : access_of(services).grants_of(volume))
    rows.push_back(grant_json(grant, services.lane.wall_time().sec));
  return Json{{"grants", std::move(rows)}};
}

}  // namespace

OperationGroups Credentials::operations() const {
  static constexpr Operation list[] = {
      {cli_protocol::op::pool_secure, secure_pool, Access::change, true},
      {cli_protocol::op::pool_secure_off, open_pool, Access::change, true},
      {cli_protocol::op::pool_secure_status, show_pool_access, Access::inspect, false},
      {cli_protocol::op::node_admission, survey_own_node, Access::inspect, false},
      {cli_protocol::op::node_refused_hosts, report_refused_hosts, Access::inspect, false},
      {cli_protocol::op::volume_authorize, authorize_client, Access::change, true},
      {cli_protocol::op::volume_revoke, revoke_grant, Access::change, true},
      {cli_protocol::op::volume_grants, list_grants, Access::inspect, false},
  };
  return {list};
}

}  // namespace ashlar::glusterd
