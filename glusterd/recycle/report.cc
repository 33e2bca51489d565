// Asks the recycle daemons for their counters, and turns these into metrics.
#include <chrono>
#include <memory>

#include "glusterd/recycle/recycle.h"
#include "glusterd/services/volume_daemons.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {

std::vector<RecycleFacts> collect_recycle_facts(const VolumeDaemons& daemons) {
  return parallel(daemons.keys(), [&](const std::string& volume) -> RecycleFacts {
    const std::shared_ptr<ServiceProcess> process = daemons.find(volume);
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

void add_recycle_metrics(MetricsText& out, const std::vector<RecycleFacts>& bins) {
  if (bins.empty()) return;
  out.family("ashlar_recycle_up", "gauge", "Whether the recycle daemon runs without errors.");
  for (const RecycleFacts& bin : bins)
    out.sample({{"volume", bin.volume}}, bin.is_up && bin.error.empty());
  out.family("ashlar_recycle_expired_total", "counter", "Entries removed from the recycle bin.");
  for (const RecycleFacts& bin : bins) {
    if (!bin.is_up) continue;
    out.sample({{"volume", bin.volume}, {"reason", "age"}},
               static_cast<double>(bin.removed_by_age));
    out.sample({{"volume", bin.volume}, {"reason", "space"}},
               static_cast<double>(bin.removed_for_space));
  }
}

}  // namespace ashlar::glusterd
