// The Raft core. It makes the nodes agree on one sequence of commands as long as a majority of the
// voters can communicate. It uses no file, socket or clock directly. See
// docs/internals/consensus.md.
//
// Invariants, each with a test in tests/unit/glusterd/raft_test.cc:
//  1. A follower acknowledges only the entries that the request proved to match, never its own
//     last index.
//  2. State is on disk before a message that depends on it is sent; only flush() sends. The commit
//     index is exempt, because a node can learn it again from the others.
//  3. Entries of older terms are committed only through an entry of the leader's own term.
//  4. Membership changes one at a time, by at most one vote. A new node starts as a learner.
//  5. A rejection carries the sender's real term.
//  6. A node's identity is that of its journal. Messages to an earlier identity get no reply.
//  7. After a failed write the core sends nothing and changes nothing.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "core/fiber.h"
#include "core/result.h"
#include "glusterd/raft/types.h"

namespace ashlar::raft {

/// The clock, network and storage that the core uses. These functions must not call into the core.
class Environment {
 public:
  virtual ~Environment() = default;
  virtual Nanos now() = 0;
  virtual std::uint64_t random() = 0;
  /// The message may be lost, duplicated, delayed or reordered.
  virtual void send(Message message) = 0;
  virtual Result<PersistentState> load() = 0;
  /// Adds a record to the journal. It survives a process crash after write(), and a power loss
  /// after sync().
  virtual Result<Void> append(const Record& record) = 0;
  virtual Result<Void> write() = 0;
  virtual Result<Void> sync() = 0;
  /// Replaces the journal atomically and durably. On error the old journal remains.
  virtual Result<Void> replace(const PersistentState& saved) = 0;
};

/// A follower starts an election after a random time of one to two times `election_timeout`.
struct Timing {
  Nanos heartbeat = std::chrono::milliseconds(200);
  Nanos election_timeout = std::chrono::milliseconds(1200);
  Nanos snapshot_retry = std::chrono::seconds(5);
};

/// Further nodes stay learners: more voters would only make every change slower.
inline constexpr std::size_t voters_max = 9;

/// Only one fiber may use it at a time, because the Environment may suspend.
class Raft {
 public:
  /// piece_bytes  how much of a snapshot one message carries
  Raft(Environment& environment, Timing timing, std::size_t piece_bytes = std::size_t{1} << 20)
      : environment_(environment), timing_(timing), piece_bytes_(piece_bytes) {}

  /// Loads the journal. errors  as Environment::load
  Result<Void> start();

  /// Handles timeouts. Call it promptly once the time due() is reached.
  void tick();
  Nanos due() const { return due_; }
  void receive(const Message& message);

  /// Appends a command to the log. It is committed if next_committed() returns it, which may never
  /// happen.
  /// errors  notconn: this node is not the leader
  Result<Void> propose(std::string command);
  /// Adds a member, or sets its role and `about`.
  /// errors  notconn: this node is not the leader · again: another change is in progress, retry ·
  ///         busy: no majority of the resulting voters would be reachable
  Result<Void> change(const Member& member);
  /// Recovers from the permanent loss of a majority. Removes the members in `lost`, makes this node
  /// the only voter and the rest learners. Entries that only the lost members had are lost.
  /// errors  nodata: this node never had the configuration · errno of the journal
  Result<Void> force_reconfigure(const std::set<Gfid>& lost);

  /// The next committed item to apply: a snapshot first, then the entries one by one.
  using Step = std::variant<Snapshot, Entry>;
  std::optional<Step> next_committed();
  bool has_next() const { return delivered_ < applicable_; }
  /// Compacts the journal. `state` is the result of applying every step returned so far.
  void compact(std::string state);
  /// Entries that the journal holds.
  std::size_t length() const { return saved_.entries.size(); }

  const Gfid& self() const { return saved_.self; }
  /// Null if no leader is known.
  const Gfid& leader() const { return leader_; }
  bool is_leader() const { return state_ == State::leader; }
  const Members& members() const { return members_; }
  /// Whether the membership that members() returns is committed.
  bool are_members_committed() const { return members_index_ <= applicable_; }
  std::uint64_t term() const { return saved_.ballot.term; }
  std::uint64_t last_index() const;
  std::uint64_t last_term() const { return term_at(last_index()); }
  std::uint64_t committed() const { return saved_.committed; }
  /// The disk error that stopped the core, if any. The journal on disk is still valid.
  const std::optional<Error>& failure() const { return failure_; }

 private:
  /// pre_vote: tests whether an election would succeed without raising the term, so that a node
  /// that was partitioned does not depose a working leader
  enum class State : std::uint8_t { follower, pre_vote, candidate, leader };
  struct Progress {
    std::uint64_t next = 1;
    std::uint64_t matched = 0;
    Nanos heard{};
    Nanos snapshot_sent{};
    bool has_replied = false;
    std::uint64_t snapshot_offset = 0;
  };

  void on_vote_request(const Message& message);
  void on_vote_reply(const Message& message);
  void on_append(const Message& message);
  void on_appended(const Message& message);
  void on_snapshot(const Message& message);
  void on_piece_reply(const Message& message);
  void install(Snapshot snapshot);

  void become_follower(std::uint64_t term, const Gfid& leader);
  void campaign(bool is_pre_vote);
  void become_leader();
  void leader_tick();
  void count_votes();
  void promote();
  bool has_live_leader();
  bool is_alive(const Gfid& node) const;
  bool is_majority(const std::set<Gfid>& nodes) const;
  void set_election_timer();

  std::uint64_t term_at(std::uint64_t index) const;
  Members members_at(std::uint64_t index) const;
  void refresh_members();
  bool may_change() const;
  bool may_campaign() const;
  void add(Entry entry);
  void truncate(std::uint64_t index);
  void vote(std::uint64_t term, const Gfid& node);
  void commit(std::uint64_t index);
  bool advance_commit_index();

  void broadcast();
  void replicate_to(const Gfid& node);
  void send_snapshot(const Gfid& node);
  void queue(Message message, const Gfid& to);
  void write(const Result<Void>& written);
  void flush();

  Environment& environment_;
  const Timing timing_;
  const std::size_t piece_bytes_;
  PersistentState saved_;       // as it will be on the disk after the next sync
  bool is_dirty_ = false;       // records need a sync
  bool has_unwritten_ = false;  // records need a write, but no sync
  std::optional<Error> failure_;
  std::vector<Message> outbox_;
  /// The pieces of a snapshot that have arrived. Two leaders may encode the same state differently,
  /// so the pieces belong to one term.
  struct Pieces {
    std::uint64_t term = 0;
    std::uint64_t index = 0;
    std::string state = {};
  } pieces_;

  State state_ = State::follower;
  Gfid leader_;
  Nanos leader_heard_{};
  Nanos due_{};
  std::set<Gfid> votes_;
  std::map<Gfid, Progress> progress_;
  Members members_;                  // from the latest membership entry, committed or not
  std::uint64_t members_index_ = 0;  // the index of that entry
  std::uint64_t delivered_ = 0;      // the last index that next_committed() returned
  std::uint64_t applicable_ = 0;     // the last index that is committed and on this node's disk
};

}  // namespace ashlar::raft
