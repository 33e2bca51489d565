#include "raft_pool.h"

#include <fmt/format.h>

#include <algorithm>

namespace ashlar::raft {
namespace {

std::uint64_t mix(std::uint64_t sum, std::string_view text) {
  for (const char one : text) sum = (sum ^ static_cast<unsigned char>(one)) * 0x100000001b3ull;
  return sum * 31 + 7;
}

}  // namespace

// --- A node ---------------------------------------------------------------------------------------

void SimNode::start() {
  is_dead_ = false;
  steps_left_ = -1;
  applied_ = sum_ = 0;
  commands_.clear();
  raft_ = std::make_unique<Raft>(*this, Timing{}, piece_bytes);
  if (const Result<Void> started = raft_->start(); !started)
    pool_.complaints.push_back("a journal does not open: " + describe(started.error()));
  settle();
}

void SimNode::crash() {
  raft_.reset();
  disk += pending_.substr(0, pool_.draw(pending_.size() + 1));
  pending_.clear();
}

bool SimNode::step() {
  if (steps_left_ > 0) --steps_left_;
  is_dead_ = is_dead_ || steps_left_ == 0;
  return !is_dead_;
}

Nanos SimNode::now() { return pool_.now_; }
std::uint64_t SimNode::random() { return pool_.random_(); }

void SimNode::send(Message message) {
  ++pool_.sent[message.kind];
  if (is_dead_ || pool_.chance(pool_.faults.loss)) return;
  const std::uint64_t spread = static_cast<std::uint64_t>(pool_.faults.delay_max.count());
  const int copies = pool_.chance(pool_.faults.twice) ? 2 : 1;
  for (int i = 0; i < copies; ++i)
    pool_.mail_.emplace(pool_.now_ + Nanos(1000 + pool_.draw(spread)), message);
}

Result<PersistentState> SimNode::load() {
  std::size_t whole_bytes = 0;
  Result<PersistentState> saved = decode_journal(disk, whole_bytes);
  disk.resize(whole_bytes);
  return saved;
}

Result<Void> SimNode::append(const Record& record) {
  if (!step()) return fail(Errno::io);
  pending_ += encode(record);
  return Void{};
}

// What a power loss may take back is as good as not written.
Result<Void> SimNode::write() {
  if (!step()) return fail(Errno::io);
  return Void{};
}

Result<Void> SimNode::sync() {
  if (!step()) return fail(Errno::io);
  disk += std::exchange(pending_, {});
  return Void{};
}

Result<Void> SimNode::replace(const PersistentState& saved) {
  if (!step()) return fail(Errno::io);
  pending_.clear();
  disk = encode_head(saved);
  for (const Entry& entry : saved.entries) disk += encode(Record(entry));
  disk += encode(Record(Committed{saved.committed}));
  return Void{};
}

std::string SimNode::state() const {
  std::string text = fmt::format("{} {}", applied_, sum_);
  for (const std::string& command : commands_) text += " " + command;
  return text;
}

void SimNode::take(const Entry& entry) {
  if (entry.index != applied_ + 1) pool_.complaints.push_back("a step was left out");
  applied_ = entry.index;
  sum_ =
      mix(sum_, fmt::format("{} {} {}", entry.term, static_cast<int>(entry.kind), entry.command));
  if (entry.kind == Entry::Kind::command) commands_.insert(entry.command);
  pool_.step(applied_, sum_);
}

void SimNode::take(const Snapshot& snapshot) {
  std::vector<std::string> words;
  for (std::size_t begin = 0; begin < snapshot.state.size();) {
    const std::size_t end = std::min(snapshot.state.find(' ', begin), snapshot.state.size());
    words.push_back(snapshot.state.substr(begin, end - begin));
    begin = end + 1;
  }
  applied_ = std::stoull(words.at(0));
  sum_ = std::stoull(words.at(1));
  commands_ = {words.begin() + 2, words.end()};
  if (applied_ != snapshot.index) pool_.complaints.push_back("a snapshot is of another time");
  pool_.step(applied_, sum_);
}

void SimNode::settle() {
  if (raft_ == nullptr) return;
  if (is_dead_ || raft_->failure()) return crash();
  while (std::optional<Raft::Step> next = raft_->next_committed())
    std::visit([this](const auto& one) { take(one); }, *next);
  if (raft_->length() > 20 && pool_.chance(0.1)) raft_->compact(state());
  pool_.watch(*this);
}

// --- The pool -------------------------------------------------------------------------------------

SimPool::SimPool(std::uint64_t seed, std::size_t count) : random_(seed) {
  PersistentState saved{.ballot = {.term = 1},
                        .snapshot = {.index = 1, .term = 1, .members = {}, .state = "1 0"},
                        .committed = 1};
  for (std::size_t i = 0; i < count; ++i)
    saved.snapshot.members.list.push_back({.id = new_id(), .role = Role::voter});
  for (const Member& member : saved.snapshot.members.list) {
    nodes.push_back(std::make_unique<SimNode>(*this, member.id));
    saved.self = member.id;
    nodes.back()->disk = encode_head(saved);
    nodes.back()->start();
  }
}

void SimPool::step(std::uint64_t index, std::uint64_t sum) {
  const auto [known, is_new] = sums_.emplace(index, sum);
  if (!is_new && known->second != sum)
    complaints.push_back(fmt::format("nodes differ at step {}", index));
}

void SimPool::watch(SimNode& node) {
  if (!node.raft().is_leader()) return;
  const auto [known, is_new] = leaders_.emplace(node.raft().term(), node.id());
  if (!is_new && known->second != node.id())
    complaints.push_back(fmt::format("two leaders in term {}", node.raft().term()));
}

void SimPool::deliver(const Message& message) {
  if (cuts_.contains({std::min(message.from, message.to), std::max(message.from, message.to)}))
    return;
  for (const auto& node : nodes) {
    if (node->id() != message.to || !node->is_up()) continue;
    const Result<Message> read = decode_message(encode(message));
    if (!read) return complaints.push_back("a message does not decode");
    node->raft().receive(*read);
    node->settle();
  }
}

void SimPool::run_for(Nanos duration) {
  run_until([] { return false; }, duration);
}

bool SimPool::run_until(const std::function<bool()>& holds, Nanos duration) {
  const Nanos end = now_ + duration;
  while (complaints.empty()) {
    if (holds()) return true;
    Nanos next = mail_.empty() ? end : mail_.begin()->first;
    for (const auto& node : nodes)
      if (node->is_up()) next = std::min(next, node->raft().due());
    if (next >= end) break;
    now_ = std::max(now_, next);
    if (!mail_.empty() && mail_.begin()->first <= now_) {
      const Message message = std::move(mail_.begin()->second);
      mail_.erase(mail_.begin());
      deliver(message);
      continue;
    }
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      if (!nodes[i]->is_up()) continue;
      nodes[i]->raft().tick();
      nodes[i]->settle();
    }
  }
  now_ = end;
  return holds();
}

SimNode* SimPool::leader() {
  SimNode* found = nullptr;
  for (const auto& node : nodes) {
    if (!node->is_up() || !node->raft().is_leader()) continue;
    if (found == nullptr || found->raft().term() < node->raft().term()) found = node.get();
  }
  return found;
}

bool SimPool::propose(const std::string& command) {
  SimNode* const node = leader();
  if (node == nullptr) return false;
  const bool is_taken = node->raft().propose(command).has_value();
  node->settle();
  return is_taken;
}

std::string SimPool::describe() const {
  std::string text;
  for (const auto& node : nodes) {
    text += "\n" + node->id().text().substr(0, 4);
    if (!node->is_up()) {
      text += " down";
      continue;
    }
    const Raft& raft = node->raft();
    text += fmt::format("{} term {} last {} (term {}) final {} applied {} knows",
                        raft.is_leader() ? " leads" : "", raft.term(), raft.last_index(),
                        raft.last_term(), raft.committed(), node->applied());
    for (const Member& member : raft.members().list)
      text += fmt::format(" {}:{}", member.id.text().substr(0, 4),
                          "lvg"[static_cast<int>(member.role)]);
  }
  return text;
}

SimNode* SimPool::join() {
  SimNode* const node = leader();
  if (node == nullptr) return nullptr;
  const Member member{.id = new_id()};
  PersistentState saved{.self = member.id};
  saved.snapshot.members = node->raft().members();
  saved.snapshot.members.list.push_back(member);
  const bool is_taken = node->raft().change(member).has_value();
  node->settle();
  if (!is_taken) return nullptr;
  nodes.push_back(std::make_unique<SimNode>(*this, member.id));
  nodes.back()->disk = encode_head(saved);
  nodes.back()->start();
  return nodes.back().get();
}

}  // namespace ashlar::raft
