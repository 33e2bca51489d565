// Collects the counters of this node's bricks, and turns them into metrics.
#include "glusterd/profile/profile.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

ProfileFacts profile_of(const Json& answer) {
  const Json stats = object_in(answer, "cumulative");
  ProfileFacts profile{.read_bytes = number_in(stats, "total_read"),
                       .written_bytes = number_in(stats, "total_write"),
                       .fops = {}};
  for (const Json& fop : list_in(stats, "fops")) {
    const std::uint64_t calls = number_in(fop, "hits");
    const auto average = fop.find("avg_ns");
    const double average_ns =
        average != fop.end() && average->is_number() ? average->get<double>() : 0;
    profile.fops.push_back({.name = text_in(fop, "name"),
                            .calls = calls,
                            .seconds = average_ns * static_cast<double>(calls) / 1e9});
  }
  return profile;
}

}  // namespace

// Bricks count fops only while profiling is on, because counting costs time.
void Profiles::collect(Services& services, NodeFacts& facts) {
  bricks_.collect(facts, [&](const BrickFacts& brick) -> std::optional<ProfileFacts> {
    if (!has_option(services, brick, "diagnostics.latency-measurement") ||
        !has_option(services, brick, "diagnostics.count-fop-hits"))
      return std::nullopt;
    const Result<Json> answer = ask_brick(services, brick, msg::xlator_info,
                                          {{"action", "profile"}, {"info", "cumulative"}});
    return answer ? std::optional(profile_of(*answer)) : std::nullopt;
  });
}

void Profiles::add_metrics(Services&, const NodeFacts& facts, MetricsText& out) const {
  const auto add_fops = [&](std::string_view name, std::string_view help, auto number) {
    out.family(name, help);
    for (const BrickFacts& brick : facts.bricks)
      if (const ProfileFacts* profile = bricks_.find(brick))
        for (const FopFacts& fop : profile->fops)
          out.sample({{"volume", brick.volume}, {"brick", brick.name}, {"fop", fop.name}},
                     static_cast<double>(fop.*number));
  };
  add_fops("ashlar_brick_fops_total", "Calls that the brick has served.", &FopFacts::calls);
  add_fops("ashlar_brick_fop_seconds_total", "Time that they took.", &FopFacts::seconds);
  bricks_.add_metric(out, facts, "ashlar_brick_read_bytes_total", "Bytes read from the brick.",
                     &ProfileFacts::read_bytes);
  bricks_.add_metric(out, facts, "ashlar_brick_written_bytes_total", "Bytes written to the brick.",
                     &ProfileFacts::written_bytes);
}

}  // namespace ashlar::glusterd
