// Doctor checks of geo-replication: sessions that fail or lag, and receivers that do not run.
#include <fmt/format.h>

#include <string>
#include <vector>

#include "glusterd/doctor/checks.h"
#include "glusterd/georep/status.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {

void check_georep(Services& services, Findings& all) {
  constexpr const char* topic = "geo-replication";
  constexpr std::uint64_t lag_max_s = 900;
  const std::vector<nlohmann::json> rows = georep_status(services);
  for (const nlohmann::json& row : rows) {
    Findings findings = all.about(text_in(row, "volume"));
    const std::string state = text_in(row, "state");
    const std::string words = text_in(row, "volume") + ' ' + text_in(row, "secondary");
    const std::string session = "the session " + words;
    const std::string see =
        fmt::format("See 'gluster volume geo-replication {} status detail'", words);
    if (state == "Faulty")
      findings.problem(coded("georep-faulty"),
                       fmt::format("{} is faulty: {}", session, text_in(row, "fault")),
                       "Remove the cause; the session then continues by itself");
    else if (state != "Active" && state != "Initializing...")
      findings.warning(coded("georep-stopped"),
                       fmt::format("{} does not run; its status is {}", session, state),
                       "Start, resume or delete it");
    else if (number_in(row, "failures") > 0)
      findings.problem(
          coded("georep-failures"),
          fmt::format("{} cannot replicate {} items", session, number_in(row, "failures")), see);
    else if (number_in(row, "lag") > lag_max_s)
      findings.warning(coded("georep-behind"),
                       fmt::format("{} is {} s behind", session, number_in(row, "lag")), see);
  }
  for (const auto& [name, record] : services.cluster.state().volumes)
    if (const std::string problem = services.georep.receiver_problem(name); !problem.empty())
      all.about(name).problem(
          coded("georep-receiver-down"),
          fmt::format("the receiver of volume {} does not run: {}", name, problem),
          fmt::format("See {}/georep-{}.receiver.log", services.settings.log_directory, name));
  if (!rows.empty()) all.otherwise_good(topic, "all sessions are running");
}

}  // namespace ashlar::glusterd
