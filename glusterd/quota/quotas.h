// Quotas: exchanges limits and usage with the bricks of volumes that have quota enabled
// (docs/internals/quota.md).
#pragma once

#include <functional>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <set>
#include <string>
#include <vector>

#include "glusterd/commands/services.h"
#include "glusterd/quota/soft_limit_alerts.h"
#include "glusterd/quota/survey.h"

namespace ashlar::glusterd {

/// An exchange depends on no earlier one, so any node may run one at any time. All methods that
/// take a volume suspend. They fail if it does not exist, is stopped or has quota disabled, or if
/// none of its bricks answers.
class Quotas final : public Feature, public Component {
 public:
  /// `services` must outlive this object.
  explicit Quotas(Services& services)
      : lane_(services.lane),
        cluster_(services.cluster),
        pool_(services.pool),
        bricks_(services.bricks),
        events_(services.events) {}

  std::vector<Component*> components() override { return {this}; }
  OperationGroups operations() const override;
  void collect(Services& services, NodeFacts& facts) override;
  void check(Services& services, const NodeFacts& facts, Findings& all) override;
  void add_metrics(Services& services, const NodeFacts& facts, MetricsText& out) const override;
  const char* section_name() const override { return "quotas"; }
  Outcome<nlohmann::json> volume_section(Services& services, const VolumeRecord& record) override;

  /// Runs the periodic exchanges of the volumes whose first reachable brick is on this node.
  /// Suspends until close().
  void supervise() override;
  void close() override;

  /// Returns the volume with its limits, which are first imported if GlusterFS has set them.
  Outcome<VolumeRecord> record_of(const std::string& volume);
  /// Asks the bricks for the usage of the accounts that have limits, and of `more_accounts`. It is
  /// also an exchange, so the bricks enforce the figures that a command shows.
  Outcome<Survey> survey(const std::string& volume, const quota::UsageTable& more_accounts = {});
  /// Sends every brick the limits and the usage on the other bricks.
  Outcome<Void> exchange(const std::string& volume);
  /// As exchange(), after one command has changed the limits of `account` in the volume `before`.
  /// Its cost does not depend on the other limits, unless a brick has missed a change.
  Outcome<Void> exchange_account(const Volume& before, const quota::Account& account);
  /// Moves the limits of directories that have been restored from the recycle bin, without waiting
  /// for the next exchange.
  Outcome<Void> follow_restores(const std::string& volume);
  /// Starts a count on every brick, and returns a warning for each that does not answer.
  /// errors  also if no brick of some set answers
  Outcome<std::vector<std::string>> recount(const Volume& volume);
  /// Maps each path to the gfid of its directory, and each gfid to its path. Leaves out those that
  /// do not exist. Something other than a directory has the null gfid.
  Outcome<std::map<std::string, std::string>> resolve(const Volume& volume,
                                                      const std::vector<std::string>& names);

 private:
  using Answers = std::vector<Result<nlohmann::json>>;
  /// A command waits longer for bricks, and for a count in progress.
  enum class Caller : std::uint8_t { timer, command };

  bool is_supervised(const Volume& volume) const;
  void run_due_exchange(const std::string& volume);
  void post_alerts(const Survey& survey);
  Outcome<Survey> take_survey(const std::string& volume, quota::UsageTable accounts, Caller caller);
  Outcome<Survey> ask_for_usage(Survey survey, quota::UsageTable accounts, Caller caller);
  std::vector<std::optional<BrickUsage>> ask_for_changes(const Survey& survey);
  std::vector<QuotaLimit> moves_to_successors(const Survey& survey, Caller caller);
  bool move_to_successors(Survey& survey, Caller caller);
  void distribute(const Survey& survey, Caller caller);
  Outcome<std::vector<QuotaLimit>> read_classic_limits(const Volume& volume);
  /// `question(i)` is the request for brick i, or null if there is none.
  Answers ask(const Volume& volume, Caller caller,
              const std::function<nlohmann::json(std::size_t)>& question);

  Lane& lane_;
  Cluster& cluster_;
  Pool& pool_;
  Bricks& bricks_;
  EventLog& events_;
  const Log log_{"management"};
  std::map<std::string, Survey> latest_;           ///< Of the volumes that this node supervises.
  std::map<std::string, SoftLimitAlerts> alerts_;  ///< By volume.
  std::map<std::string, Nanos> due_;  ///< The next exchange; `never` while one is running.
  /// Bricks with an overdue request. They are not asked again, so that they delay nothing else.
  std::set<std::string> late_;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
