// Identifies callers, adds credentials and rules to volfiles, and renews the node's credential.
#include "glusterd/services/pool_access.h"

#include <algorithm>
#include <mutex>
#include <set>

#include "core/text/units.h"
#include "rpc/tls/authority.h"
#include "rpc/tls/tls.h"
#include "volfiles/option_value.h"
#include "volfiles/volfile_names.h"

namespace ashlar::glusterd {
namespace {

constexpr std::int64_t node_certificate_life_s = 365 * units::day_s;

bool refuses_changes(const VolumeBlock& block) {
  const std::string* value = block.option("read-only");
  return block.type == "features/read-only" && value != nullptr && parse_boolean(*value) == true;
}

/// The bricks refuse changes anyway, but a client's caches would first acknowledge them.
void add_read_only_layer(Volfile& volfile) {
  VolumeBlock& top = volfile.volumes.back();
  VolumeBlock layer{.name = top.name + "-grant", .type = "features/read-only"};
  layer.set("read-only", "on");
  layer.subvolumes = std::exchange(top.subvolumes, {layer.name});
  volfile.volumes.insert(volfile.volumes.end() - 1, std::move(layer));
}

}  // namespace

std::set<std::string> foreign_leaves(const Volfile& volfile) {
  std::set<std::string> names;
  for (const VolumeBlock& block : volfile.volumes) {
    if (block.option("thin-arbiter") != nullptr) names.insert(block.subvolumes.back());
    if (block.type == "features/georep")
      names.insert(block.subvolumes.begin() + 1, block.subvolumes.end());
  }
  return names;
}

Result<PoolAccess::Caller> PoolAccess::admit(const Transport& transport) const {
  const PeerAddress& peer = transport.peer();
  const std::string key = credential_key_of(transport);
  if (key.empty()) {
    if (peer.is_privileged) return own_process();
    // A certificate without a credential has passed the rules of the file secure-access.
    if (settings().is_secured() && !peer.certified_name)
      return fail(admission::missing, "glusterd", "the pool is secured, and it has no credential");
    return Caller{};
  }
  std::string volume;
  for (const auto& [name, grants] : settings().grants)
    if (std::ranges::count(grants, key, &Grant::key) > 0) volume = name;
  TRY(const admission::Right right, rules_of(volume).right_of(key, lane_.wall_time().sec));
  if (right == admission::Right::node)
    return Caller{.is_root_here = peer.is_privileged, .is_node = true};
  return Caller{.volume = volume, .is_read_only = right == admission::Right::read};
}

std::string PoolAccess::volume_of(const std::string& volfile_id) const {
  const Result<VolfileId> id = parse_volfile_id(volfile_id);
  if (!id) return "";
  const Snapshot* snapshot = snapshot_of_volfile(cluster_.state(), *id);
  return snapshot != nullptr ? snapshot->origin.name : id->volume;
}

admission::Rules PoolAccess::rules_of(const std::string& volume) const {
  using admission::Right;
  admission::Rules rules{.mode = settings().mode};
  rules.keys[pool_.identity()->own_key()] = {Right::node};
  for (const Pool::Node& node : pool_.others())
    if (!node.contact.key.empty()) rules.keys[node.contact.key] = {Right::node};
  for (const Grant& grant : settings().grants_of(volume))
    rules.keys[grant.key] = {grant.is_read_only ? Right::read : Right::write, grant.expires_s,
                             grant.squashes_root};
  return rules;
}

void PoolAccess::equip(Volfile& volfile, const std::string& volume, const Caller& caller) const {
  if (!settings().has_authority()) return;
  const std::set<std::string> foreign = foreign_leaves(volfile);
  for (VolumeBlock& block : volfile.volumes) {
    if (block.type == "protocol/server") {
      block.set(admission::credential_option, credential_path());
      block.set(admission::rules_option, rules_of(volume).encode());
      if (std::ranges::any_of(volfile.volumes, refuses_changes))
        block.set(admission::read_only_option, "on");
    } else if (block.type == "protocol/client" && !foreign.contains(block.name)) {
      // A client of GlusterFS has its credential in its usual TLS files.
      if (caller.volume) block.set("transport.socket.ssl-enabled", "on");
      if (caller.is_node && settings().mode != admission::Mode::open)
        block.set(admission::credential_option, credential_path());
    }
  }
  if (caller.is_read_only) add_read_only_layer(volfile);
}

bool PoolAccess::take_change() {
  if (!settings().has_authority()) return false;
  const std::string state = std::to_string(settings().revision) + ' ' + rules_of("").encode();
  return std::exchange(announced_, state) != state;
}

std::shared_ptr<TlsCredentials> PoolAccess::credential() {
  if (certified_by_ != settings().authority_certificate) renew();
  return credential_;
}

/// Also removes the credential of a pool that this node has left. Suspends.
void PoolAccess::renew() {
  const std::lock_guard lock(renewing_);
  const TlsIdentity authority{settings().authority_certificate, settings().authority_key};
  if (authority.key.empty() && !credential_) return;
  const std::string path = credential_path(), name = cluster_.state().node.text();
  const std::shared_ptr<const TlsContext> node = pool_.identity();
  const std::int64_t now_s = lane_.wall_time().sec;
  const Result<Void> written = offload([&]() -> Result<Void> {
    if (authority.key.empty()) return disk_.remove_file(path);
    if (is_current_credential(read_file(path).value_or(""), authority, node->own_key(),
                              now_s + node_certificate_life_s / 2))
      return Void{};
    TRY(const std::string key, read_file(node->files().key));
    TRY(const IssuedCredential issued,
        issue_node_credential(authority, name, key, now_s + node_certificate_life_s));
    return replace_file(disk_, path, issued.text);
  });
  const std::string failure = written ? "" : describe(written.error());
  if (std::exchange(failure_, failure) != failure && !written)
    Log("management").error("cannot update {}: {}; glusterd keeps trying", path, failure);
  if (std::exchange(certified_by_, authority.certificate) != authority.certificate)
    credential_ = authority.key.empty() ? nullptr : TlsCredentials::of_file(path);
}

void PoolAccess::supervise() {
  while (!is_closing_) {
    renew();
    await_wake(credential_ ? lane_.now() + std::chrono::minutes(1) : never);
  }
}

}  // namespace ashlar::glusterd
