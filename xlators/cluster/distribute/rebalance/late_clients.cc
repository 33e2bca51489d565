// Delays the migrations of a task until the clients know every possible target.
#include "core/graph.h"
#include "protocol/cluster/generation.h"
#include "xlators/cluster/distribute/rebalance/rebalance.h"

namespace ashlar::distribute {
namespace {

/// The brick is down, runs an earlier release, or is a thin arbiter, which has no credentials.
bool cannot_tell(const Error& error) {
  return error == Errno::notconn || error == Errno::opnotsupp || error == Errno::perm;
}

}  // namespace

/// Returns the client's address, or an empty string. Only managed volumes have credentials, and
/// only they can grow while clients use them. Suspends; cost 1 round trip
Result<std::string> Rebalance::find_late_client() {
  std::vector<Xlator*> bricks;
  std::string names;
  for (const XlatorSpec& one : xlator().graph().spec()) {
    if (one.type != "protocol/client" || !one.options.contains("username")) continue;
    bricks.push_back(xlator().graph().find(one.name));
    names.append(one.name).append(" ");
  }
  const auto answers = parallel(bricks, [&](Xlator* brick) {
    Call call = call_;
    Ipc query{.op = late_clients::query_ipc};
    query.xdata.set_text(late_clients::graph_bricks, names);
    return brick->fop(call, query);
  });
  for (const Result<Ipc::Reply>& answer : answers) {
    if (!answer && cannot_tell(answer.error())) continue;
    if (!answer) return std::unexpected(answer.error());
    if (const auto late = answer->xdata.get_text(late_clients::address)) return std::string(*late);
  }
  return std::string();
}

/// A client delivers its buffered writes through its old graph, which cannot follow a file to a new
/// brick. Suspends
Result<Void> Rebalance::await_late_clients() {
  if (command_ == Command::fix_layout || command_ == Command::class_dry_run) return Void{};
  for (std::string logged; !is_ending();) {
    TRY(const std::string late, find_late_client());
    if (late.empty()) break;
    if (std::exchange(logged, late) != late)
      log_.info("the task waits until the client at {} uses the new bricks or disconnects", late);
    if (this_fiber::sleep_for(std::chrono::milliseconds(250)) == Wake::canceled) stop();
  }
  return Void{};
}

}  // namespace ashlar::distribute
