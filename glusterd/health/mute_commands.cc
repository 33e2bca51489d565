// Handlers of health mute and health unmute.
#include <fmt/format.h>

#include <cstdint>
#include <span>
#include <string>

#include "core/manual.h"
#include "core/text/units.h"
#include "glusterd/health/health.h"
#include "glusterd/report/problem_kinds.h"
#include "protocol/cli_protocol.h"

namespace ashlar::glusterd {
namespace {

Outcome<SetMute> named_mute(const Services& services, const Fields& fields) {
  SetMute command{.now_s = services.lane.wall_time().sec};
  TRY(command.mute.code, fields.text("code"));
  TRY(command.mute.volume, fields.text("volname"));
  if (find_problem_kind(command.mute.code) == nullptr)
    return refuse(
        fmt::format("no problem has the code '{}'; 'gluster health' shows the codes in brackets, "
                    "and " ASHLAR_DOC_DIR "docs/reference/problems.md lists them all",
                    command.mute.code));
  return command;
}

Outcome<Json> mute_problems(Services& services, const Fields& fields) {
  constexpr std::int64_t days_max = 366;
  TRY(SetMute command, named_mute(services, fields));
  if (!command.mute.volume.empty() && find_problem_kind(command.mute.code)->scope == of_pool)
    return refuse(fmt::format("the problem {} does not belong to a volume; mute it without one",
                              command.mute.code));
  TRY(const std::string duration, fields.text("duration"));
  // A number without a unit is refused, because nobody means seconds by "mute 2".
  const std::int64_t duration_s = units::parse_whole_seconds(duration, 0).value_or(0);
  if (duration_s <= 0 || duration_s > days_max * units::day_s)
    return refuse(fmt::format(
        "'{}' is not a valid period; give one of at most {} days, such as 30min, 8h or 2w",
        duration, days_max));
  command.mute.until_s = command.now_s + duration_s;
  TRY_VOID(services.cluster.commit(command));
  return Json{{"until", command.mute.until_s}};
}

Outcome<Json> unmute_problems(Services& services, const Fields& fields) {
  TRY(const SetMute command, named_mute(services, fields));
  TRY_VOID(services.cluster.commit(command));
  return Json::object();
}

}  // namespace

std::span<const Operation> mute_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::health_mute, mute_problems, Access::change, true},
      {cli_protocol::op::health_unmute, unmute_problems, Access::change, true},
  };
  return operations;
}

}  // namespace ashlar::glusterd
