// Applies committed entries, detects duplicates, and encodes snapshots. The JSON keys in this file,
// including the member names in the macros, are stored in journals and must not change.
#include "glusterd/pool/state_machine.h"

#include <algorithm>
#include <cerrno>

#include "glusterd/pool/contact.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/state_text.h"

namespace ashlar::glusterd {
namespace {

using Json = nlohmann::json;

constexpr std::size_t outcomes_max = 1000;

Json json_of(const StateMachine::Done& done) {
  const Outcome<Change>& outcome = done.outcome;
  if (outcome) return {{"id", done.id}, {"entry", done.entry}, {"message", outcome->message}};
  const CommandError& error = outcome.error();
  return {{"id", done.id},
          {"entry", done.entry},
          {"refusal", error.text},
          {"errno", error.op_errno},
          {"ret", -error.op_ret}};
}

StateMachine::Done done_of(const Json& json) {
  StateMachine::Done done{.id = Gfid::parse(text_in(json, "id")).value_or(Gfid()),
                          .outcome = Change{},
                          .entry = number_in(json, "entry")};
  if (json.contains("refusal")) {
    done.outcome =
        std::unexpected(CommandError{.text = text_in(json, "refusal"),
                                     .op_errno = static_cast<int>(number_in(json, "errno")),
                                     .op_ret = -static_cast<int>(number_in(json, "ret"))});
  } else {
    done.outcome->message = text_in(json, "message");
  }
  return done;
}

struct Proposal {
  Gfid id;
  std::string command;
  std::uint64_t since = UINT64_MAX;  // earlier releases do not send it
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Proposal, id, command, since)

struct SavedStateMachine {
  std::string cluster;
  std::vector<Json> done;
  std::uint64_t forgotten = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(SavedStateMachine, cluster, done, forgotten)

}  // namespace

std::unexpected<CommandError> uncertain() {
  return refuse(
      "the pool lost its majority during this command: it may have happened, or may yet. When "
      "'gluster peer status' shows the nodes connected, check the result and repeat the command if "
      "necessary",
      ETIMEDOUT);
}

bool is_uncertain(const CommandError& error) { return error.op_errno == ETIMEDOUT; }

std::string proposal_of(const Gfid& id, const Command& command, std::uint64_t since) {
  return text_of_value(Proposal{.id = id, .command = encode(command), .since = since});
}

const StateMachine::Done* StateMachine::find(const Gfid& id) const {
  const auto found = std::ranges::find(done, id, &Done::id);
  return found == done.end() ? nullptr : &*found;
}

Result<Void> StateMachine::apply(const raft::Entry& entry, const Gfid& self) {
  if (entry.kind == raft::Entry::Kind::members) state.peers = peers_of(entry.members, self);
  if (entry.kind != raft::Entry::Kind::command) return Void{};
  TRY(const Proposal proposal, value_of_text<Proposal>(entry.command, "entry"));
  if (find(proposal.id) != nullptr) return Void{};
  TRY(const Command command, decode_command(proposal.command));
  const bool is_new = forgotten <= proposal.since;
  done.push_back({.id = proposal.id,
                  .outcome = is_new ? state.apply(command) : uncertain(),
                  .entry = entry.index});
  if (done.size() > outcomes_max) {
    forgotten = done.front().entry;
    done.pop_front();
  }
  return Void{};
}

Result<Void> StateMachine::apply(const raft::Snapshot& snapshot, const Gfid& self) {
  TRY(const SavedStateMachine saved, value_of_text<SavedStateMachine>(snapshot.state, "snapshot"));
  TRY_VOID(decode(saved.cluster, state));
  state.peers = peers_of(snapshot.members, self);
  done.clear();
  forgotten = saved.forgotten;
  for (const Json& one : saved.done)
    if (one.is_object()) done.push_back(done_of(one));
  return Void{};
}

std::string StateMachine::snapshot() const {
  SavedStateMachine saved{.cluster = encode(state), .done = {}, .forgotten = forgotten};
  for (const Done& one : done) saved.done.push_back(json_of(one));
  return text_of_value(saved);
}

}  // namespace ashlar::glusterd
