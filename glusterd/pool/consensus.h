// Consensus: runs the Raft core on this node. It proposes commands to the pool and applies
// committed ones to the Cluster. See docs/internals/consensus.md.
//
// In a pool the journal is authoritative, and glusterd's other files mirror it. A standalone node
// has no journal; its files are authoritative.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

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
    /// Sends a message, which may be lost. Must not suspend.
    std::function<void(raft::Message)> send;
    /// Forwards a proposal to the leader's accept_proposal(). Suspends.
    /// errors  notconn, again, busy: it was not accepted · any other: it may have been accepted
    std::function<Result<Void>(const Gfid& leader, const std::string& proposal)> forward;
    /// The membership or the leader may have changed. Must not suspend.
    std::function<void()> changed;
  };
  /// The referenced objects must outlive it. `path` is the journal's file name.
  Consensus(Lane& lane, Cluster& cluster, FileOps& ops, const std::string& path, Hooks hooks);

  /// Loads the journal, if one exists, and applies its committed entries. Suspends.
  /// errors  as Journal::load
  Result<Void> load();
  /// Creates a pool whose only member is this node, with the current configuration. Suspends.
  Result<Void> bootstrap(const std::string& about);
  /// Creates a journal for the member `self`, which the pool is about to add. Suspends.
  Result<Void> join(const Gfid& self, raft::Members members);
  /// Deletes the journal and continues standalone with the configuration `rest`. The files of the
  /// volumes that `rest` lacks are set aside; see Store::set_aside. Suspends.
  /// errors  those of the disk; the node then still has all its volumes
  Result<Void> leave(ClusterState rest);
  /// Undoes bootstrap() or join() after a probe has failed. The node keeps the volumes and the
  /// GlusterFS peers that it had before. Suspends. errors  as leave
  Result<Void> roll_back();

  bool is_member() const { return raft_ != nullptr; }
  /// False after join() until the pool's configuration has arrived.
  bool has_configuration() const { return has_configuration_; }
  /// The latest membership that this node knows, which may be uncommitted.
  const raft::Members& members() const { return members_; }
  bool are_members_committed() const { return raft_ != nullptr && raft_->are_members_committed(); }
  /// This node's member id, which differs from its UUID.
  const Gfid& self() const { return self_; }
  /// Null if no leader is known, as when no majority is reachable.
  Gfid leader() const;
  /// The term and index of the last entry. The node with the higher pair has the more recent log.
  std::pair<std::uint64_t, std::uint64_t> last_entry() const;

  /// Commits the command and waits until this node has applied it. It is applied at most once,
  /// whichever nodes fail. Suspends.
  /// errors  the command was rejected · no majority is reachable · uncertain(): the outcome is
  ///         unknown
  Outcome<Change> commit(const Command& command);
  /// Sets a member's role and contact. Suspends. errors  as commit
  Outcome<Void> change(const raft::Member& member);
  /// As Raft::force_reconfigure. Suspends.
  Result<Void> force_reconfigure(const std::set<Gfid>& lost);

  void receive(raft::Message message);
  /// Passes a local or forwarded proposal to the core. Suspends.
  /// errors  as Raft::propose, Raft::change
  Result<Void> accept_proposal(const std::string& proposal);

  /// Runs until close(). Suspends.
  void run();
  /// Suspends.
  void close();

 private:
  /// Connects the core to the lane, the journal and the links.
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
  Mutex busy_;      // guards the core, which suspends while it writes
  std::unique_ptr<raft::Raft> raft_;
  Gfid self_;
  raft::Members members_;
  Gfid leader_;
  Nanos leader_seen_{};
  bool has_configuration_ = false;
  /// What roll_back() returns to. Neither survives a restart of glusterd.
  std::optional<ClusterState> state_before_join_;
  std::optional<std::vector<Peer>> peers_before_bootstrap_;
  bool is_stuck_ = false;                // an entry cannot be decoded by this release
  std::deque<StateMachine::Done> done_;  // with forgotten_, the StateMachine's data between batches
  std::uint64_t forgotten_ = 0;
  std::uint64_t last_applied_ = 0;  // a log index
  /// Outcomes of the commands that commit() waits for.
  std::map<Gfid, std::optional<Outcome<Change>>> awaited_;
  std::deque<raft::Message> inbox_;
  Nanos reopen_at_ = never;
  bool is_closing_ = false;
  Condition woken_;       // there is work for run()
  Condition progressed_;  // an entry was applied, or the core's state changed
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
