// Starts and stops the graph, and explains the failures of bricks.
#include "client/journal/connection.h"

#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <optional>

#include "client/places.h"
#include "client/volfile_follower.h"
#include "core/real_lane.h"
#include "core/units.h"

namespace ashlar::journal {
namespace {

constexpr std::size_t cached_inodes = 65536;
constexpr Nanos connect_timeout = std::chrono::seconds(30);

Result<Void> run_graph(Lane& lane, const std::string& volume,
                       const std::function<Result<Void>(Xlator&)>& work) {
  const Arguments arguments{.volfile_servers = {"localhost"},
                            .volfile_id = volume,
                            .volume_name = volume + "-dht",
                            .process_name = "glusterfind"};
  VolfileSource source(lane, arguments);
  source.try_each_server_once();
  const Result<std::string> text = source.first();
  source.stop();
  if (!text) return std::unexpected(text.error());
  XlatorLoader loader(places::xlator_dir);
  VolfileFollower follower(lane, arguments, loader, cached_inodes);
  TRY_VOID(follower.start(*text, source.pinned_id()));
  const Result<VolfileFollower::Bricks> bricks = follower.wait_for_bricks(connect_timeout);
  Result<Void> outcome = fail(Errno::ok, {}, fmt::format("Volume {} is not online", volume));
  if (bricks && *bricks == VolfileFollower::Bricks::up) outcome = work(follower.graph()->top());
  if (!outcome) outcome.error().origin = {};  // it may be the name of a translator
  follower.stop();
  return outcome;
}

}  // namespace

Result<Void> with_volume(const std::string& volume, bool is_debug,
                         const std::function<Result<Void>(Xlator&)>& work) {
  if (::geteuid() != 0)
    return fail(Errno::perm, {}, "only root on a node of the pool may read the change journal");
  const std::string log = fmt::format("{}/glusterfind.log", places::log_dir);
  if (!log_sink::open(log)) return fail(last_errno(), {}, "cannot write " + log);
  log_sink::set_level(is_debug ? LogLevel::debug : LogLevel::warning);
  Result<Void> outcome = Void{};
  RealLane lane;
  lane.spawn([&] {
    outcome = run_graph(lane, volume, work);
    lane.stop();
  });
  lane.run();
  return outcome;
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
