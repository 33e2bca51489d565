// Runs client/snapshot-diff, because only a client of the snapshots can compare them.
#include "cli/commands/snapshot_diff.h"

#include <fmt/format.h>

#include <cerrno>
#include <string>
#include <vector>

#include "cli/commands/programs.h"
#include "cli/shell/session.h"
#include "protocol/json/bytes.h"

namespace ashlar::cli {
namespace {

Output diff_failure(const Session& session, const std::string& why) {
  if (!session.options().json)
    return {.err = "snapshot diff: failed: " + why + "\n", .exit_code = 1};
  const nlohmann::json document = {{"opRet", -1}, {"opErrno", EINVAL}, {"opErrstr", why}};
  return {.out = json_bytes::print(document, 2) + "\n", .exit_code = 1};
}

/// The name of the volume of an active snapshot, or why there is none.
std::expected<std::string, std::string> origin_of(Session& session, const std::string& name) {
  const Result<Reply> reply =
      session.call(request(cli_protocol::op::snapshot_list, {{"name", name}, {"volname", ""}}));
  if (!reply) return std::unexpected(describe(reply.error()));
  const auto snapshots = reply->data.find("snapshots");
  if (reply->op_ret != 0 || snapshots == reply->data.end() || snapshots->size() != 1)
    return std::unexpected(fmt::format("Snapshot ({}) does not exist", name));
  if (!snapshots->front().value("is_active", false))
    return std::unexpected(
        fmt::format("Snapshot ({0}) is not active; run 'gluster snapshot activate {0}'", name));
  return snapshots->front().value("volume", "");
}

}  // namespace

Output diff_snapshots(Session& session, Args args) {
  const Options& options = session.options();
  if (args.size() != 2 || args[0].empty() || args[1].empty())
    return diff_failure(session, "name two snapshots, the older one first");
  if (options.xml && !options.json) return diff_failure(session, "use --json instead of --xml");
  const bool is_remote = !options.remote_host.empty();
  std::vector<std::string> words = {options.json ? "json" : "text", is_remote ? "tcp" : "unix",
                                    is_remote ? options.remote_host : options.socket_path};
  std::string volume;
  for (const std::string& name : args) {
    const auto source = origin_of(session, name);
    if (!source) return diff_failure(session, source.error());
    if (!volume.empty() && volume != *source)
      return diff_failure(session, "the snapshots are of different volumes");
    volume = *source;
    words.push_back(fmt::format("/snaps/{}/{}", name, volume));
  }
  const Result<int> status = run_libexec_program("snapshot-diff", std::move(words));
  // A signal needs no message, because it usually means that the reader of a pipe has left.
  if (!status && status.error() != Errno::intr) return diff_failure(session, status.error().detail);
  return {.exit_code = status.value_or(1)};
}

}  // namespace ashlar::cli
