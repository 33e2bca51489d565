// Sends glusterd's quota requests to simulated bricks, and compares their answers.
#include "tests/sim/quota_audit.h"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "core/storage/brick_xattrs.h"
#include "protocol/quota.h"
#include "protocol/quota_keys.h"

namespace ashlar::sim {
namespace {

/// The reply is empty if the brick is down.
Dict ask_accounting(Cluster& cluster, std::size_t brick, const char* request, Dict fields = {}) {
  fields.set_text(quota_keys::request, request);
  fields.set_text(quota_keys::version, "1");
  Dict answer;
  cluster.with_running_brick(brick, [&](Graph& graph) {
    Call call;
    Ipc op{.op = quota_keys::control_ipc, .xdata = std::move(fields)};
    if (Result<Ipc::Reply> reply = graph.find("vol-accounting")->fop(call, op))
      answer = std::move(reply->xdata);
  });
  return answer;
}

quota::UsageTable accounts_on_brick(const Cluster& cluster, std::size_t brick) {
  using quota::Account;
  quota::UsageTable accounts = {{Account::directory(Gfid::root()), {}},
                                {Account::user(cluster.shape().user()), {}},
                                {Account::group(cluster.shape().user()), {}}};
  for (std::filesystem::recursive_directory_iterator at(cluster.path(brick)), end; at != end;
       ++at) {
    Gfid gfid;
    if (at->path().filename() == ".glusterfs")
      at.disable_recursion_pending();
    else if (!at->is_symlink() && at->is_directory() &&
             BrickXattrs::of_served_brick().get(at->path().native(), "trusted.gfid",
                                                gfid.bytes.data(), 16) == 16)
      accounts[Account::directory(gfid)] = {};
  }
  return accounts;
}

/// The usage of all accounts, as text, once no count is running.
std::string exact_usage(Cluster& cluster, std::size_t brick) {
  constexpr int attempts_max = 120;
  Dict fields;
  fields.set_text(quota_keys::accounts, encode(accounts_on_brick(cluster, brick)));
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    const Dict report = ask_accounting(cluster, brick, "report", fields);
    if (report.get_text(quota_keys::state) == "exact")
      return std::string(report.get_text(quota_keys::usage).value_or(""));
    this_fiber::sleep_for(std::chrono::seconds(1));
  }
  cluster.trace().wrong("brick {} does not finish counting its usage", brick);
  return {};
}

}  // namespace

void recount_at_random(Cluster& cluster) {
  RandomStream& random = cluster.streams().recounts;
  for (std::uint64_t left = 2 + random.below(6); left > 0; --left) {
    const std::chrono::milliseconds pause(random.below(2) == 0 ? random.below(300)
                                                               : random.below(20'000));
    if (this_fiber::sleep_for(pause) == Wake::canceled) return;
    const std::vector<std::size_t> bricks = cluster.volume().bricks();
    const Shield shield;
    ask_accounting(cluster, bricks[random.below(bricks.size())], "recount");
  }
}

void check_ledgers(Cluster& cluster) {
  for (const std::size_t brick : cluster.volume().bricks()) {
    const std::string ledger = exact_usage(cluster, brick);
    ask_accounting(cluster, brick, "recount");
    if (const std::string counted = exact_usage(cluster, brick); counted != ledger)
      cluster.trace().wrong("the ledger of brick {} has\n{}but a count finds\n{}", brick, ledger,
                            counted);
  }
}

}  // namespace ashlar::sim
