// A pool of simulated nodes: virtual time, journals that lose what was not synced, and a network
// that loses, doubles, delays and cuts.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "glusterd/raft/codec.h"
#include "glusterd/raft/raft.h"

namespace ashlar::raft {

class SimPool;

/// One machine. What is checked: every node carries out the same steps in the same order.
class SimNode final : public Environment {
 public:
  SimNode(SimPool& pool, Gfid id) : pool_(pool), id_(id) {}

  void start();
  /// The process dies; of what was not synced, a part may be on the disk.
  void crash();
  /// It dies after so many more steps of its disk, whatever it is doing then.
  void crash_after(int steps) { steps_left_ = steps; }
  bool is_up() const { return raft_ != nullptr && !is_dead_; }
  Raft& raft() { return *raft_; }
  const Gfid& id() const { return id_; }
  std::uint64_t applied() const { return applied_; }
  bool has_applied(const std::string& command) const { return commands_.contains(command); }
  /// Carries out what is final, shortens the journal now and then, ends a node whose disk failed.
  void settle();

  Nanos now() override;
  std::uint64_t random() override;
  void send(Message message) override;
  Result<PersistentState> load() override;
  Result<Void> append(const Record& record) override;
  Result<Void> write() override;
  Result<Void> sync() override;
  Result<Void> replace(const PersistentState& saved) override;

  static constexpr std::size_t piece_bytes = 200;
  std::string disk;

 private:
  bool step();
  void take(const Entry& entry);
  void take(const Snapshot& snapshot);
  std::string state() const;

  SimPool& pool_;
  const Gfid id_;
  std::string pending_;
  std::unique_ptr<Raft> raft_;
  bool is_dead_ = false;
  int steps_left_ = -1;
  std::uint64_t applied_ = 0;
  std::uint64_t sum_ = 0;  // of all steps
  std::set<std::string> commands_;
};

struct Faults {
  double loss = 0, twice = 0;
  Nanos delay_max = std::chrono::milliseconds(5);
};

class SimPool {
 public:
  /// `count` voters; the first one has founded the pool.
  SimPool(std::uint64_t seed, std::size_t count);

  void run_for(Nanos duration);
  /// False: it did not come to pass within `duration`.
  bool run_until(const std::function<bool()>& holds, Nanos duration);

  SimNode* leader();
  /// Asks whoever leads. False when nobody does.
  bool propose(const std::string& command);
  /// A new machine that the leader takes in; nullptr when that is not possible now.
  SimNode* join();
  void cut(const Gfid& a, const Gfid& b) { cuts_.insert({std::min(a, b), std::max(a, b)}); }
  void heal() { cuts_.clear(); }

  std::uint64_t draw(std::uint64_t below) { return random_() % below; }
  bool chance(double p) { return std::uniform_real_distribution<>(0, 1)(random_) < p; }

  /// A line for each node: how it stands.
  std::string describe() const;

  Faults faults;
  std::map<Message::Kind, int> sent;
  std::vector<std::unique_ptr<SimNode>> nodes;
  /// What went wrong: two leaders of a term, steps that differ.
  std::vector<std::string> complaints;

 private:
  friend class SimNode;
  void deliver(const Message& message);
  void step(std::uint64_t index, std::uint64_t sum);
  void watch(SimNode& node);
  Gfid new_id() { return Gfid::from_random(random_(), random_()); }

  std::mt19937_64 random_;
  Nanos now_ = std::chrono::seconds(1);
  std::multimap<Nanos, Message> mail_;
  std::set<std::pair<Gfid, Gfid>> cuts_;
  std::map<std::uint64_t, Gfid> leaders_;        // by term
  std::map<std::uint64_t, std::uint64_t> sums_;  // by index
};

}  // namespace ashlar::raft
