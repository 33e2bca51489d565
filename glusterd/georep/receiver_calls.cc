// Starts a graph, sends it one IPC, and stops it.
#include "glusterd/georep/receiver_calls.h"

#include <fmt/format.h>

#include <memory>
#include <optional>
#include <utility>
#include <variant>

#include "core/graph.h"
#include "glusterd/commands/checks/graph_check.h"
#include "protocol/georep.h"
#include "volfiles/option_support.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

/// errors  acces: the peer has refused the connection · those of the fop
Result<Dict> call_graph(const Settings& settings, const Volfile& volfile, Ipc request) {
  constexpr std::size_t cached_inodes = 1024;
  Lane& lane = Lane::current();
  XlatorLoader loader(settings.xlator_path);
  std::optional<Event> first;
  Condition reported;
  TRY(const std::unique_ptr<Graph> graph,
      Graph::build(graph_spec(volfile), loader, lane, 0, cached_inodes));
  graph->on_event([&](const Event& event) {
    if (!first) first = event;
    reported.notify_all();
  });
  TRY_VOID(graph->start());
  reported.wait_until([&] { return first.has_value(); }, lane.now() + std::chrono::seconds(30));
  Call call{.pid = pids::gsyncd};
  const bool is_refused = first && std::holds_alternative<AuthFailed>(*first);
  Result<Ipc::Reply> reply = is_refused
                                 ? fail(Errno::acces, {}, std::get<AuthFailed>(*first).reason)
                                 : graph->top().fop(call, request);
  if (!reply) reply.error().origin = {};  // the name ends with the graph
  graph->stop();
  TRY(Ipc::Reply answer, std::move(reply));
  return std::move(answer.xdata);
}

/// Sends the request to a receiver that runs in this process.
Outcome<Dict> call_own_receiver(const Services& services, const VolumeRecord& secondary,
                                std::uint32_t request) {
  Volfile volfile = georep_receiver_volfile(with_effective_options(secondary.volume),
                                            secondary.georep.acceptance);
  volfile.volumes.pop_back();  // protocol/server
  services.access.equip(volfile, secondary.volume.name, PoolAccess::own_process());
  return or_refuse(call_graph(services.settings, volfile, {.op = request}));
}

}  // namespace

std::optional<std::string> explain_missing_receiver(const GeorepTarget& target,
                                                    std::string_view error) {
  if (!error.contains("knows no port of " + georep_receiver_name(target.volume)))
    return std::nullopt;
  return fmt::format(
      "{0} does not accept geo-replication for volume {1}: the volume is not a secondary, is not "
      "started, or has no brick on {0}",
      target.host, target.volume);
}

std::string find_secondary_credential(const GeorepTarget& target) {
  return offload_brief(
      [&] { return admission::find_credential(target.host + '.' + target.volume); });
}

void set_secondary_credential(Volfile& volfile, const GeorepTarget& target,
                              const std::string& path) {
  for (VolumeBlock& block : volfile.volumes)
    if (const std::string* remote = block.option("remote-subvolume");
        !path.empty() && remote != nullptr && *remote == georep_receiver_name(target.volume))
      block.set(admission::credential_option, path);
}

Outcome<ProbedSecondary> probe_secondary(const Settings& settings, const Volume& primary,
                                         const GeorepTarget& target) {
  Ipc request{.op = georep::ipc::probe};
  request.xdata.set_gfid(georep::keys::primary, primary.id);
  if (is_enabled(primary, "features.shard")) request.xdata.set_int(georep::keys::sharded, 1);
  Volfile link = georep_link_volfile(primary, target);
  set_secondary_credential(link, target, find_secondary_credential(target));
  const Result<Dict> reply = call_graph(settings, link, std::move(request));
  if (!reply && reply.error().detail == admission::explain(admission::missing, "").detail)
    return refuse(fmt::format(
        "the pool of {0} is secured, and the credential {2}/{0}.{1}.pem is missing; create it "
        "there with 'gluster volume authorize {1} NAME', and copy it to every node here",
        target.host, target.volume, admission::default_directory));
  if (!reply && reply.error().detail.contains("SETVOLUME") && reply.error() == Errno::acces)
    return refuse(
        fmt::format("{} does not accept the certificate of this node; give its common name, or "
                    "that of its credential, to 'gluster volume "
                    "geo-replication {} accept' there",
                    target.host, target.volume));
  if (!reply && reply.error() == Errno::acces)
    return refuse(fmt::format("no TLS connection to {}: {}", target.host, reply.error().detail));
  if (!reply) {
    const std::string error = describe(reply.error());
    if (const std::optional<std::string> why = explain_missing_receiver(target, error))
      return refuse(fmt::format(
          "{}. To make it a secondary, run 'gluster volume geo-replication {} accept NAMES' there, "
          "with the common names of this pool's certificates",
          *why, target.volume));
    return refuse(fmt::format("cannot use the secondary on {}: {}", target.host, error));
  }
  if (const auto refusal = reply->get_text(georep::keys::refusal))
    return refuse(std::string(*refusal));
  const std::optional<Gfid> id = Gfid::parse(reply->get_text(georep::keys::secondary).value_or(""));
  if (!id) return refuse("Unable to get remote volume uuid.");
  return ProbedSecondary{*id, std::string(reply->get_text(georep::keys::hosts).value_or(""))};
}

Outcome<Void> close_secondary(const Services& services, const VolumeRecord& secondary) {
  TRY_VOID(call_own_receiver(services, secondary, georep::ipc::promote));
  return Void{};
}

Outcome<std::string> salvage_secondary(const Services& services, const VolumeRecord& secondary) {
  namespace keys = georep::keys;
  TRY(const Dict reply, call_own_receiver(services, secondary, georep::ipc::salvage));
  const std::string_view directory = reply.get_text(keys::lost_and_found).value_or("");
  const std::string list = fmt::format("{}/{}", directory, reply.get_text(keys::list).value_or(""));
  std::string lines;
  const auto add = [&](KeyName key, std::string_view text, std::string_view place) {
    if (const std::int64_t count = reply.get_int(key).value_or(0); count > 0)
      lines += fmt::format("\n{} {}: {}", text, place, count);
  };
  add(keys::salvaged, "Objects that were being renamed or removed are in", directory);
  add(keys::incomplete, "New files and shards that may be incomplete are in", directory);
  add(keys::changing, "Files that may be partly updated are listed in", list);
  add(keys::skipped, "Objects that were not replicated completely are listed in", list);
  return lines;
}

}  // namespace ashlar::glusterd
