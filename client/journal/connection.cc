// Starts and stops the graph, and explains the failures of bricks.
#include "client/journal/connection.h"

#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <optional>

#include "client/places.h"
#include "client/volfile_follower.h"
#include "core/log/log_settings.h"
#include "core/runtime/real_lane.h"
#include "core/text/units.h"
#include "volfiles/volfile.h"

namespace ashlar::journal {
namespace {

constexpr std::size_t cached_inodes = 65536;
constexpr Nanos connect_timeout = std::chrono::seconds(30);

/// Suspends.
Result<std::string> fetch_volfile(Lane& lane, const Arguments& arguments, Gfid& volume_id) {
  VolfileSource source(lane, arguments);
  source.try_each_server_once();
  Result<std::string> text = source.first();
  source.stop();
  volume_id = source.pinned_id();
  return text;
}

/// Whether two graphs store files on the same bricks in the same way.
bool have_same_bricks(const GraphSpec& one, const GraphSpec& other) {
  const auto shape_of = [](GraphSpec spec) {
    std::erase_if(spec, [](const XlatorSpec& xlator) {
      return !xlator.type.starts_with("cluster/") && xlator.type != "protocol/client";
    });
    for (XlatorSpec& xlator : spec)
      std::erase_if(xlator.options, [](const auto& option) {
        return !option.first.starts_with("remote-") && option.first != "decommissioned-bricks";
      });
    return spec;
  };
  return shape_of(one) == shape_of(other);
}

Result<Void> run_graph(Lane& lane, const std::string& volume, const Tool& tool,
                       const GraphWork& work) {
  Arguments arguments{.volfile_servers = {tool.server},
                      .volfile_id = volume,
                      .volume_name = volume + "-dht",
                      .process_name = tool.name};
  Gfid volume_id;
  TRY(const std::string text, fetch_volfile(lane, arguments, volume_id));
  if (tool.loads_shard) {
    TRY(const Volfile volfile, parse_volfile(text, volume));
    for (const VolumeBlock& block : volfile.volumes)
      if (block.type == "features/shard") arguments.volume_name = block.name;
  }
  XlatorLoader loader(places::xlator_dir);
  VolfileFollower follower(lane, arguments, loader, cached_inodes);
  TRY_VOID(follower.start(text, volume_id));
  const ConfirmGraph confirm = [&]() -> Result<Void> {
    Gfid id_now;
    TRY(const std::string now, fetch_volfile(lane, arguments, id_now));
    const Result<GraphSpec> spec = graph_spec(now, volume, arguments, id_now);
    if (id_now == volume_id && spec && have_same_bricks(*spec, follower.graph()->spec()))
      return Void{};
    return fail(Errno::again, {}, "the bricks of the volume have changed; repeat the command");
  };
  const Result<VolfileFollower::Bricks> bricks = follower.wait_for_bricks(connect_timeout);
  Result<Void> outcome = fail(Errno::ok, {}, fmt::format("Volume {} is not online", volume));
  if (bricks && *bricks == VolfileFollower::Bricks::up)
    outcome = work(follower.graph()->top(), confirm);
  if (!outcome) outcome.error().origin = {};  // it may be the name of a translator
  follower.stop();
  return outcome;
}

}  // namespace

Result<Void> with_graph(const std::string& volume, const Tool& tool, const GraphWork& work) {
  if (::geteuid() != 0)
    return fail(Errno::perm, {}, "only root on a node of the pool may " + tool.purpose);
  const std::string log = fmt::format("{}/{}.log", places::log_dir, tool.name);
  if (!log_sink::open_when_possible(log)) return fail(last_errno(), {}, "cannot write " + log);
  log_sink::set_level(tool.log_level);
  Result<Void> outcome = Void{};
  RealLane lane;
  lane.spawn([&] {
    outcome = run_graph(lane, volume, tool, work);
    lane.stop();
  });
  lane.run();
  return outcome;
}

Result<Void> with_volume(const std::string& volume, bool is_debug,
                         const std::function<Result<Void>(Xlator&)>& work) {
  const Tool tool{.name = "glusterfind",
                  .purpose = "read the change journal",
                  .log_level = is_debug ? LogLevel::debug : LogLevel::warning};
  return with_graph(volume, tool, [&](Xlator& top, const ConfirmGraph&) { return work(top); });
}

void read_all(Reader& reader, const std::function<bool(const Batch&)>& use) {
  const bool shows_progress = ::isatty(STDERR_FILENO) == 1;
  for (bool has_more = true; has_more;) {
    const Batch batch = reader.read();
    has_more = use(batch) && !batch.at_end;
    if (!shows_progress) continue;
    const std::optional<double> done = has_more ? reader.scan_progress() : std::nullopt;
    fmt::print(stderr, "\r\033[K{}", done ? fmt::format("Scanning: {:.0f}%", *done * 100) : "");
  }
}

Result<Void> check_bricks(const Reader& reader, const std::string& volume) {
  for (const Reader::Failure& failure : reader.failures()) {
    if (!failure.is_needed) continue;
    if (failure.error == Errno::nodata)
      return fail(Errno::nodata, {},
                  fmt::format("the change journal of brick {} is off; run 'gluster volume set {} "
                              "changelog.changelog on'",
                              failure.brick, volume));
    return fail(failure.error.code, {},
                fmt::format("cannot read the change journal of brick {}", failure.brick));
  }
  return Void{};
}

std::string gap_text(const Batch::Gap& gap) {
  const std::string since =
      gap.since_s > 1 ? "from " + units::local_time_text(gap.since_s) + ' ' : "";
  return fmt::format("brick {} has no records {}until {}", gap.brick, since,
                     units::local_time_text(gap.until_s));
}

std::string error_text(const Error& error) {
  const bool is_complete = error == Errno::ok || error == Errno::nodata;
  return is_complete && !error.detail.empty() ? error.detail : describe(error);
}

}  // namespace ashlar::journal
