// What nodes of a pool say to each other and keep: any text ends in a value or a refusal, and a node that agrees with
// others lives through any message of theirs.
#include <cstdlib>
#include <string>
#include <string_view>

#include "core/log.h"
#include "glusterd/pool/state_machine.h"
#include "glusterd/raft/codec.h"
#include "glusterd/raft/raft.h"
#include "glusterd/state/state_text.h"

using namespace ashlar;

namespace {

const Gfid self = Gfid::reserved(1), other = Gfid::reserved(2);

/// A disk that keeps nothing, and nobody to talk to.
class Nowhere final : public raft::Environment {
 public:
  Nanos now() override { return now_ += std::chrono::milliseconds(700); }
  std::uint64_t random() override { return 7; }
  void send(raft::Message message) override {
    if (!raft::decode_message(raft::encode(message))) std::abort();
  }
  Result<raft::PersistentState> load() override {
    raft::PersistentState saved{.self = self, .ballot = {.term = 1}, .committed = 1};
    saved.snapshot = {.index = 1, .term = 1, .state = glusterd::StateMachine{}.snapshot()};
    saved.snapshot.members.list = {{.id = self, .role = raft::Role::voter},
                                   {.id = other, .role = raft::Role::voter}};
    return saved;
  }
  Result<Void> append(const raft::Record&) override { return Void{}; }
  Result<Void> write() override { return Void{}; }
  Result<Void> sync() override { return Void{}; }
  Result<Void> replace(const raft::PersistentState&) override { return Void{}; }

 private:
  Nanos now_{};
};

/// Every line is a message; those that are meant for others are readdressed, so that more of them count.
void converse(std::string_view lines) {
  Nowhere world;
  raft::Raft node(world, {});
  if (!node.start()) std::abort();
  glusterd::StateMachine machine;
  while (!lines.empty()) {
    const std::size_t end = std::min(lines.find('\n'), lines.size());
    Result<raft::Message> message = raft::decode_message(lines.substr(0, end));
    lines.remove_prefix(std::min(end + 1, lines.size()));
    if (!message) continue;
    message->to = self;
    if (message->from.is_null()) message->from = other;
    node.receive(*message);
    node.tick();
    while (const auto step = node.next_committed())
      if (!std::visit([&](const auto& one) { return machine.apply(one, self); }, *step)) return;
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  log_sink::set_level(LogLevel::none);
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  converse(text);
  std::size_t whole_bytes = 0;
  if (raft::decode_journal(text, whole_bytes) && whole_bytes > size) std::abort();
  if (const auto member = raft::decode_member(text);
      member && !raft::decode_member(raft::encode(*member)))
    std::abort();
  glusterd::ClusterState state;
  if (const auto command = glusterd::decode_command(text)) {
    if (!glusterd::decode_command(glusterd::encode(*command))) std::abort();
    (void)state.apply(*command);  // carried out or refused, both are fine
  }
  if (glusterd::decode(text, state) && !glusterd::decode(glusterd::encode(state), state))
    std::abort();
  return 0;
}
