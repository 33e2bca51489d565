// Asks the recycle daemons for their state, checks it and turns it into metrics.
#include <fmt/format.h>

#include <chrono>
#include <memory>

#include "glusterd/recycle/recycle.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {

void RecycleBins::collect(Services&, NodeFacts&) {
  bins_ = parallel(daemons_.keys(), [&](const std::string& volume) -> RecycleFacts {
    const std::shared_ptr<ServiceProcess> process = daemons_.find(volume);
    const Result<nlohmann::json> status =
        process
            ? process->ask(msg::brick_operation, {{"action", "recycle"}}, std::chrono::seconds(1))
            : fail(Errno::notconn);
    if (!status) return {.volume = volume};
    const auto day_ago = static_cast<std::uint64_t>(Lane::current().wall_time().sec) - 86400;
    return {.volume = volume,
            .is_up = true,
            .error = text_in(*status, "error"),
            .removed_by_age = number_in(*status, "removed_by_age"),
            .removed_for_space = number_in(*status, "removed_for_space"),
            .was_short_of_space = number_in(*status, "last_shortage_s") > day_ago};
  });
}

void RecycleBins::add_metrics(Services&, const NodeFacts&, MetricsText& out) const {
  if (bins_.empty()) return;
  out.family("ashlar_recycle_up", "gauge", "Whether the recycle daemon runs without errors.");
  for (const RecycleFacts& bin : bins_)
    out.sample({{"volume", bin.volume}}, bin.is_up && bin.error.empty());
  out.family("ashlar_recycle_expired_total", "counter", "Entries removed from the recycle bin.");
  for (const RecycleFacts& bin : bins_) {
    if (!bin.is_up) continue;
    out.sample({{"volume", bin.volume}, {"reason", "age"}},
               static_cast<double>(bin.removed_by_age));
    out.sample({{"volume", bin.volume}, {"reason", "space"}},
               static_cast<double>(bin.removed_for_space));
  }
}

void RecycleBins::check(Services&, const NodeFacts&, Findings& all) {
  for (const RecycleFacts& bin : bins_) {
    Findings findings = all.about(bin.volume);
    if (!bin.is_up || !bin.error.empty())
      findings.problem(coded("recycle-down"),
                       fmt::format("the recycle bin of volume {} does not expire: {}", bin.volume,
                                   bin.is_up ? bin.error : "its daemon is not running"),
                       fmt::format("See {}-recycled.log in the log directory", bin.volume));
    if (bin.was_short_of_space)
      findings.warning(
          coded("recycle-early"),
          fmt::format("volume {} was short of space within the last day, so deleted files "
                      "expire early",
                      bin.volume),
          "Free space or add bricks, or lower features.recycle-min-free");
  }
  if (!bins_.empty()) all.otherwise_good("recycle", "deleted files stay for their full time");
}

}  // namespace ashlar::glusterd
