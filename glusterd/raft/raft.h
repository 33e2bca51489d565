// Nodes that agree on one order of commands, whichever of them fail, as long as a majority of the
// voters can talk. The core of it: no file, no socket, no clock.
//
// Rules that must hold, each with a test of its own in tests/unit/glusterd/raft_test.cc:
//  1. A follower acknowledges what the request has just shown to be equal, never its own last entry.
//  2. What a message says is on the disk before the message leaves: flush() sends, nothing else. Only how far
//     the order is final need not be, as others will tell.
//  3. Entries of older terms are final only through an entry of the leader's own term.
//  4. One change of members at a time, by one vote at most. A new node learns first.
//  5. Refusals carry the real term.
//  6. A node is its journal: messages to an identity that is gone are not answered.
//  7. After a failed write nothing more is said or done.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "core/fiber.h"
#include "core/result.h"
#include "glusterd/raft/types.h"

namespace ashlar::raft {

/// All that the core asks for. It is called from within the core and must not call back.
class Environment {
 public:
  virtual ~Environment() = default;
  virtual Nanos now() = 0;
  virtual std::uint64_t random() = 0;
  /// The message may be lost, come twice, late, and out of order.
  virtual void send(Message message) = 0;
  virtual Result<PersistentState> load() = 0;
  /// Adds to the journal; after write() it outlives this process, after sync() a power loss, too.
  virtual Result<Void> append(const Record& record) = 0;
  virtual Result<Void> write() = 0;
  virtual Result<Void> sync() = 0;
  /// Puts another journal in the place of the present one, for good, or leaves that as it is.
  virtual Result<Void> replace(const PersistentState& saved) = 0;
};

/// A leader is missed after a time between `election_timeout` and twice that.
struct Timing {
  Nanos heartbeat = std::chrono::milliseconds(200);
  Nanos election_timeout = std::chrono::milliseconds(1200);
  Nanos snapshot_retry = std::chrono::seconds(5);
};

/// More nodes than this would only make every change slower.
inline constexpr std::size_t voters_max = 9;

/// Not for use by two fibers at once: World may suspend.
class Raft {
 public:
  Raft(Environment& environment, Timing timing) : environment_(environment), timing_(timing) {}

  /// Takes up the journal. errors  as Environment::load
  Result<Void> start();

  /// To be called when due(), not much later.
  void tick();
  Nanos due() const { return due_; }
  void receive(const Message& message);

  /// Adds a command to the order. It is carried out when next_committed() gives it, which need not
  /// come to pass.
  /// errors  notconn: another node leads, or none
  Result<Void> propose(std::string command);
  /// Sets one member's role and `about`.
  /// errors  notconn: as propose · again: another change is under way, ask again · busy: most of
  ///         those who would decide then are away
  Result<Void> change(const Member& member);
  /// An operator's decision when a majority is gone for good: those of `lost` are members no more,
  /// this node alone decides, and the others follow it. What only they know is lost.
  /// errors  nodata: this node never had the configuration · io: the journal
  Result<Void> force_reconfigure(const std::set<Gfid>& lost);

  /// What comes next in the order: at first what a snapshot holds, then entry by entry.
  using Step = std::variant<Snapshot, Entry>;
  std::optional<Step> next_committed();
  bool has_next() const { return delivered_ < applicable_; }
  /// `state` is what all steps given so far came to; the journal is shortened.
  void compact(std::string state);
  /// Entries that the journal holds.
  std::size_t length() const { return saved_.entries.size(); }

  const Gfid& self() const { return saved_.self; }
  /// Null when none is known.
  const Gfid& leader() const { return leader_; }
  bool is_leader() const { return state_ == State::leader; }
  const Members& members() const { return members_; }
  /// Nobody can take back any more what members() says.
  bool are_members_committed() const { return members_index_ <= applicable_; }
  std::uint64_t term() const { return saved_.ballot.term; }
  std::uint64_t last_index() const;
  std::uint64_t last_term() const { return term_at(last_index()); }
  std::uint64_t committed() const { return saved_.committed; }
  /// Why nothing goes any more: the disk. The journal on it is as good as before.
  const std::optional<Error>& failure() const { return failure_; }

 private:
  /// trial: asks how an election would end, so that a node that was away disturbs nobody
  enum class State : std::uint8_t { follower, pre_vote, candidate, leader };
  struct Progress {
    std::uint64_t next = 1;
    std::uint64_t matched = 0;
    Nanos heard{};
    Nanos snapshot_sent{};
  };

  void on_vote_request(const Message& message);
  void on_vote_reply(const Message& message);
  void on_append(const Message& message);
  void on_appended(const Message& message);
  void on_snapshot(const Message& message);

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
  void queue(Message message, const Gfid& to);
  void write(const Result<Void>& written);
  void flush();

  Environment& environment_;
  const Timing timing_;
  PersistentState saved_;       // as it will be on the disk after the next sync
  bool is_dirty_ = false;       // there is something to sync
  bool has_unwritten_ = false;  // there is something to write, at least
  std::optional<Error> failure_;
  std::vector<Message> outbox_;

  State state_ = State::follower;
  Gfid leader_;
  Nanos leader_heard_{};
  Nanos due_{};
  std::set<Gfid> votes_;
  std::map<Gfid, Progress> progress_;
  Members members_;                  // by the last entry that tells, final or not
  std::uint64_t members_index_ = 0;  // of that entry
  std::uint64_t delivered_ = 0;      // what next_committed() has given
  std::uint64_t applicable_ = 0;     // committed, and the entry is on the disk
};

}  // namespace ashlar::raft
