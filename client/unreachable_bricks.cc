// Sends a lookup to each brick, and collects the errors of those that are not connected.
#include "client/unreachable_bricks.h"

#include <chrono>
#include <string>
#include <vector>

#include "core/sync.h"

namespace ashlar {

Error with_unreachable_bricks(Error error, Graph& graph) {
  std::vector<Xlator*> bricks;
  for (const XlatorSpec& one : graph.spec())
    if (one.type == "protocol/client") bricks.push_back(graph.find(one.name));
  const Nanos deadline = graph.lane().now() + std::chrono::seconds(1);
  const std::vector<std::string> reasons = parallel(bricks, [&](Xlator* brick) {
    Call call{.deadline = deadline};
    Lookup lookup{.loc = Loc::of(graph.inodes().root())};
    const Result<Lookup::Reply> found = brick->fop(call, lookup);
    return found || found.error() != Errno::notconn ? std::string() : found.error().detail;
  });
  std::string lines;
  for (const std::string& reason : reasons)
    if (!reason.empty()) lines += "\n  " + reason;
  if (lines.empty()) return error;
  if (error.detail.empty()) error.detail = "too few bricks of the volume can be reached";
  error.detail += lines;
  error.detail +=
      "\nCheck with 'gluster volume status' that these bricks run, and that no firewall blocks "
      "their ports";
  return error;
}

}  // namespace ashlar
