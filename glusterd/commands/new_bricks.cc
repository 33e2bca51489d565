// Locates new bricks and claims their directories, locally and on peers.
#include "glusterd/commands/new_bricks.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <set>

#include "glusterd/commands/checks/brick_rules.h"
#include "glusterd/services/brick_directory.h"
#include "glusterd/services/recovery/former_brick.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/state_text.h"

namespace ashlar::glusterd {
Outcome<std::uint32_t> count_of(const Fields& fields, const char* name) {
  TRY(const std::int64_t count, fields.number(name));
  constexpr std::int64_t count_max = 1 << 16;
  if (count < 0 || count > count_max)
    return refuse(fmt::format("{} {} is out of range", name, count));
  return static_cast<std::uint32_t>(count);
}

LossConsent consent_in(const nlohmann::json& request) {
  return flag_in(request, "accepts_loss") ? LossConsent::given : LossConsent::withheld;
}

Outcome<Brick> parse_brick(const std::string& text) {
  const std::size_t colon = text.rfind(":/");
  if (colon == std::string::npos || colon == 0) {
    return refuse(fmt::format("Wrong brick type: {}, use <HOSTNAME>:<export-dir-abs-path>", text));
  }
  TRY_VOID(check_brick_characters(text));
  return Brick{.host = text.substr(0, colon), .path = text.substr(colon + 1)};
}

std::vector<std::string> locate_bricks(Services& services, std::vector<Brick>& bricks) {
  const Gfid node = services.cluster.state().node;
  std::vector<std::string> names;
  std::set<std::string> examined;
  for (const Brick& brick : bricks)
    if (examined.insert(brick.host).second && services.own_names.includes(brick.host))
      names.push_back(brick.host);
  offload([&] {
    for (Brick& brick : bricks) {
      if (std::ranges::find(names, brick.host) == names.end()) continue;
      brick.node = node;
      brick.real_path = real_path_of(brick.path);
    }
  });
  for (Brick& brick : bricks) {
    if (!brick.node.is_null()) continue;
    const std::optional<Pool::Node> peer = services.pool.find_host(brick.host);
    if (!peer || !peer->is_connected) continue;
    brick.node = peer->contact.uuid;
    names.push_back(brick.host);
  }
  return names;
}

Outcome<ClusterState> preview_located(Services& services, const Command& command,
                                      const std::vector<Brick>& bricks) {
  Outcome<ClusterState> next = services.cluster.preview(command);
  if (next) return next;
  const auto unknown = std::ranges::find_if(bricks, [&](const Brick& brick) {
    return next.error().text ==
           fmt::format("Host {} is not in 'Peer in Cluster' state", brick.host);
  });
  if (unknown == bricks.end()) return next;
  const std::vector<std::string> addresses = offload([&] { return addresses_of(unknown->host); });
  // Scripts match the first line, which is GlusterFS's.
  next.error().text +=
      addresses.empty()
          ? fmt::format("\n{} has no address on this node; add it to DNS or /etc/hosts",
                        unknown->host)
          : fmt::format(
                "\n{} resolves to {}, which is neither this node nor a peer. If it is another "
                "server, probe it first. If it is this server behind address translation, use a "
                "name that /etc/hosts maps to a local address here",
                unknown->host, fmt::join(addresses, ", "));
  return next;
}

nlohmann::json warning_of_thin_arbiter(Services& services, const Volume& volume,
                                       const std::vector<Brick>& bricks) {
  if (volume.thin_arbiters.empty()) return nlohmann::json::object();
  std::vector<Brick> arbiter = {{.host = volume.thin_arbiters.front().host, .path = "/"}};
  locate_bricks(services, arbiter);
  const auto beside = std::ranges::find(bricks, arbiter.front().node, &Brick::node);
  if (beside == bricks.end()) return nlohmann::json::object();
  return {
      {"warning", fmt::format("the thin arbiter is on the same server as brick {}, so the set of "
                              "that brick is unavailable while the server is down. Run the thin "
                              "arbiter on a third machine",
                              brick_name(*beside))}};
}

nlohmann::json with_warning(nlohmann::json done, const std::string& text) {
  if (text.empty()) return done;
  done["warning"] = done.contains("warning") ? text_in(done, "warning") + ". " + text : text;
  return done;
}

std::vector<Brick> directories_in_use(const Services& services, const Volume& volume) {
  std::vector<Brick> bricks = services.cluster.state().local_directories(volume.id);
  for (Brick& brick : services.bricks.local_bricks(volume)) bricks.push_back(std::move(brick));
  return bricks;
}

bool is_claimed(Services& services, const Brick& brick) {
  if (services.bricks.is_local(brick)) return offload([&] { return has_volume_id(brick.path); });
  const auto answers = services.bricks.run_on_peers(brick_action::has_volume_id, Volume{}, {brick});
  return answers && !answers->empty() && flag_in(answers->front(), "is_marked");
}

namespace {

/// Makes the peers prepare and claim their directories, and copies the properties that they report.
Outcome<Void> claim_remote_directories(Services& services, const Volume& volume,
                                       std::vector<Brick>& bricks, Claim claim) {
  TRY(const std::vector<nlohmann::json> answers,
      services.bricks.run_on_peers(
          brick_action::claim, Volume{.name = "", .id = volume.id, .xattr_form = volume.xattr_form},
          bricks,
          {{"force", claim.force}, {"renews", claim.renews}, {"replaces", claim.replaces}}));
  std::size_t taken = 0;
  for (const nlohmann::json& answer : answers) {
    for (const nlohmann::json& text : list_in(answer, "bricks")) {
      TRY(const Brick known,
          or_refuse(decode_brick(text.is_string() ? text.get<std::string>() : "")));
      for (Brick& brick : bricks) {
        if (brick.path != known.path || brick.host != known.host) continue;
        brick = known;
        ++taken;
      }
    }
  }
  const auto is_remote = [&](const Brick& brick) { return !services.bricks.is_local(brick); };
  if (taken >= static_cast<std::size_t>(std::ranges::count_if(bricks, is_remote))) return Void{};
  return refuse(
      "a node that hosts new bricks disconnected during the command; see 'gluster peer status'",
      cli_protocol::op_errno::node_down);
}

}  // namespace

Outcome<Void> claim_directories(Services& services, const Volume& volume,
                                std::vector<Brick>& bricks, Claim claim) {
  const std::string& directory = services.settings.working_directory;
  const auto is_local = [&](const Brick& brick) { return services.bricks.is_local(brick); };
  for (Brick& brick : bricks | std::views::filter(is_local))
    TRY_VOID(
        offload([&] { return prepare_brick(brick, volume.xattr_form, directory, claim.force); }));
  for (const Brick& brick : bricks | std::views::filter(is_local))
    if (claim.renews)
      TRY_VOID(
          or_refuse(offload([&] { return renew_drained_brick(brick.path, volume.xattr_form); })));
  for (const Brick& brick : bricks | std::views::filter(is_local))
    TRY_VOID(offload(
        [&] { return claim_brick_directory(brick, volume.id, volume.xattr_form, claim.force); }));
  for (const Brick& brick : bricks | std::views::filter(is_local))
    if (claim.replaces) TRY_VOID(or_refuse(offload([&] { return doubt_leases(brick.path); })));
  return claim_remote_directories(services, volume, bricks, claim);
}

}  // namespace ashlar::glusterd
