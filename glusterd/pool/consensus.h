// This node's part in the pool's one configuration: takes commands to the order that all nodes
// agree on, and carries out what comes in that order.
//
// The journal is the truth: glusterd's other files follow it. A node that is alone has no journal,
// and its files are the truth.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "core/log.h"
#include "core/sync.h"
#include "glusterd/pool/state_machine.h"
#include "glusterd/raft/journal.h"
#include "glusterd/raft/raft.h"
#include "glusterd/store/cluster.h"

namespace ashlar::glusterd {

class Consensus {
 public:
  struct Hooks {
    /// Hands a message on; it may be lost. Does not suspend.
    std::function<void(raft::Message)> send;
    /// Has that member take a proposal, see accept_proposal(). Suspends.
    /// errors  notconn, again, busy: it was not taken · others: it may have been
    std::function<Result<Void>(const Gfid& leader, const std::string& proposal)> forward;
    /// Members, or who leads, may have changed. Does not suspend.
    std::function<void()> changed;
  };
  /// All of them outlive it. `path`: of the journal.
  Consensus(Lane& lane, Cluster& cluster, FileOps& ops, const std::string& path, Hooks hooks);

  /// Takes up the journal, if there is one, and the configuration as this node knew it last.
  /// Suspends. errors  as Journal::load
  Result<Void> load();
  /// Makes a pool of this node alone, with the present configuration. Suspends.
  Result<Void> bootstrap(const std::string& about);
  /// Becomes the member `self`, which the others are about to take in. Suspends.
  Result<Void> join(const Gfid& self, raft::Members members);
  /// Is alone again, with the configuration `rest`. Suspends.
  Result<Void> leave(ClusterState rest);

  bool is_member() const { return raft_ != nullptr; }
  /// False from join() on until the pool's configuration is here.
  bool has_configuration() const { return has_configuration_; }
  /// By what this node heard last.
  const raft::Members& members() const { return members_; }
  bool are_members_committed() const { return raft_ != nullptr && raft_->are_members_committed(); }
  /// This node as a member.
  const Gfid& self() const { return self_; }
  /// Null when no majority is in reach.
  Gfid leader() const;
  /// Term and index of the last entry: of two nodes, the higher pair knows more.
  std::pair<std::uint64_t, std::uint64_t> last_entry() const;

  /// Carries the command out on all nodes, once, whoever dies meanwhile. Suspends.
  /// errors  the command's refusal · no majority is in reach, and what that means
  Outcome<Change> commit(const Command& command);
  /// Sets a member's role and contact. Suspends. errors  as commit
  Outcome<Void> change(const raft::Member& member);
  /// As Raft::force_reconfigure. Suspends.
  Result<Void> force_reconfigure(const std::set<Gfid>& lost);

  void receive(raft::Message message);
  /// A proposal that another node has forwarded. Suspends. errors  as Raft::propose, Raft::change
  Result<Void> accept_proposal(const std::string& proposal);

  /// Works until close(). Suspends.
  void run();
  /// Suspends.
  void close();

 private:
  /// What the core sees of the machine.
  class Environment final : public raft::Environment {
   public:
    Environment(Lane& lane, FileOps& ops, const std::string& path, const Hooks& hooks)
        : journal(ops, path), lane_(lane), hooks_(hooks) {}
    Nanos now() override { return lane_.now(); }
    std::uint64_t random() override { return lane_.random(); }
    void send(raft::Message message) override { hooks_.send(std::move(message)); }
    Result<raft::PersistentState> load() override;
    Result<Void> append(const raft::Record& record) override;
    Result<Void> write() override;
    Result<Void> sync() override;
    Result<Void> replace(const raft::PersistentState& saved) override;
    raft::Journal journal;

   private:
    Lane& lane_;
    const Hooks& hooks_;
  };

  Result<Void> open();
  Result<Void> begin(const raft::PersistentState& saved);
  Outcome<Void> submit(const std::string& proposal, const std::function<bool()>& is_done);
  void step();
  void refresh_from_core();
  void reopen();
  void apply_loop();
  void apply_committed();
  void collect_answers(const StateMachine& machine, bool is_snapshot,
                       std::map<Gfid, Outcome<Change>>& answers) const;
  void compact_if_long(const StateMachine& machine);

  Lane& lane_;
  Cluster& cluster_;
  const Hooks hooks_;
  const Log log_{"management"};
  Environment environment_;

  Mutex applying_;  // taken before busy_
  Mutex busy_;      // the core, which suspends while it writes
  std::unique_ptr<raft::Raft> raft_;
  Gfid self_;
  raft::Members members_;
  Gfid leader_;
  Nanos leader_seen_{};
  bool has_configuration_ = false;
  bool is_stuck_ = false;                // an entry is of a newer release
  std::deque<StateMachine::Done> done_;  // the machine's between its steps, and so is forgotten_
  std::uint64_t forgotten_ = 0;
  std::uint64_t last_applied_ = 0;  // the last entry
  /// Outcomes of the commands that commit() waits for.
  std::map<Gfid, std::optional<Outcome<Change>>> awaited_;
  std::deque<raft::Message> inbox_;
  Nanos reopen_at_ = never;
  bool is_closing_ = false;
  Condition woken_;       // there is work for run()
  Condition progressed_;  // something was carried out, or the core has moved
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
