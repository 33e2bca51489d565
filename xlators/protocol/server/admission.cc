// Decides who may use the brick in a pool with credentials. See docs/internals/credentials.md.
#include "rpc/tls/tls.h"
#include "xlators/protocol/server/server.h"

namespace ashlar::server {

Applicant applicant_on(Connection& connection) {
  const Transport& transport = connection.transport();
  return {.host = connection.peer().host,
          .port = connection.peer().port,
          .subdir = "/",
          .username = {},
          .password = {},
          .certified_name = connection.peer().certified_name,
          .key = credential_key_of(transport),
          .is_on_own_host = transport.has_local_link() || transport.is_same_host()};
}

Result<Server::Admitted> Server::admit(const Applicant& applicant, bool has_password) const {
  if (!applicant.key.empty()) {
    TRY(const admission::Right right, rules_.right_of(applicant.key, lane().wall_time().sec));
    const bool has_grant = right != admission::Right::node;
    const bool may_write = right == admission::Right::write && !options_.are_grants_read_only;
    return Admitted{"credential", has_grant, has_grant && !may_write,
                    rules_.keys.at(applicant.key).squashes_root};
  }
  if (applicant.certified_name) return Admitted{"certificate"};
  // The password alone proves nothing, because it has crossed the network before.
  if (has_password && applicant.is_on_own_host) return Admitted{"own-host"};
  if (rules_.mode == admission::Mode::secured)
    return raise(admission::missing, "the pool is secured, and the client has no credential");
  return Admitted{"address"};
}

Result<Void> Server::admit(Connection& connection, Session& session) const {
  TRY(const Admitted admitted, admit(applicant_on(connection), session.is_trusted));
  session.proof = admitted.proof;
  session.has_grant = admitted.has_grant;
  session.link->lacks_password = session.can_be_trusted && !session.is_trusted;
  // Only self-heal completes the copies of a snapshot.
  session.link->is_read_only =
      admitted.is_read_only || (options_.is_snapshot && !session.is_trusted);
  session.link->squashes_root = admitted.squashes_root;
  return Void{};
}

bool Server::is_node(const Applicant& applicant) const {
  const Result<admission::Right> right = rules_.right_of(applicant.key, lane().wall_time().sec);
  return right && *right == admission::Right::node;
}

void Server::enforce_rules() {
  if (!rpc_ || options_.admission_rules.empty()) return;
  rpc_->for_each([&](Connection& connection) {
    auto* session = connection.state<Session>();
    if (!session || !connection.is_open()) return;
    const Result<Void> admitted = admit(connection, *session);
    if (admitted) return;
    log_.warning("disconnecting client {} from {}: {}", session->client->uid(),
                 connection.peer().text, admitted.error().detail);
    post_client_event("CLIENT_AUTH_REJECT", connection, *session);
    connection.close(admitted.error());
  });
}

/// Grants expire by the wall clock, which can jump, so this polls.
void Server::watch_expiry() {
  const auto can_expire = [this] {
    return std::ranges::any_of(rules_.keys,
                               [](const auto& key) { return key.second.expires_s != 0; });
  };
  if (!can_expire() || std::exchange(watches_expiry_, true)) return;
  nursery_.spawn([this, can_expire] {
    while (can_expire() && this_fiber::sleep_for(std::chrono::seconds(1)) != Wake::canceled)
      enforce_rules();
    watches_expiry_ = false;
  });
}

std::vector<admission::Enforcer::Visitor> Server::visitors() const {
  std::vector<Visitor> all;
  if (!rpc_) return all;
  rpc_->for_each([&](Connection& connection) {
    if (const auto* session = connection.state<Session>(); session && connection.is_open())
      all.push_back(
          {session->client->uid(), session->process_name, session->proof, session->is_trusted});
  });
  return all;
}

}  // namespace ashlar::server
