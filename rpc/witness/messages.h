// The RPC program with which a brick of a replica 2 set asks a glusterd for its vote. See
// docs/internals/two-replicas.md.
#pragma once

#include <cstdint>
#include <string>

#include "rpc/codec/messages.h"

namespace ashlar::msg {

inline constexpr ProgramId witness_program{1634953331, 1};

/// Each procedure takes a WitnessRequest and returns a WitnessReply. A witness that has no record
/// of the set may have lost one, so only a brick that knows the term's state can create it.
enum WitnessProc : std::uint32_t {  // NOLINT(performance-enum-size): the type of a procedure
  witness_query = 1,
  witness_vote = 2,   ///< Asks for the vote of the term.
  witness_open = 3,   ///< Says that both bricks are current in the term.
  witness_claim = 4,  ///< Says that the caller leads in the term.
};

struct WitnessRequest {
  std::string node;                ///< The UUID of the glusterd that is meant.
  std::string username, password;  ///< The volume's.
  std::uint64_t series = 0, term = 0;
  std::string brick;
};

enum class Ballot : std::uint32_t {  // NOLINT(performance-enum-size): as on the wire
  unknown = 0,                       ///< The witness has no record of the set.
  open = 1,                          ///< No brick has the vote of the term.
  won = 2,
  lost = 3,
  superseded = 4,  ///< A later term has begun.
};

struct WitnessReply {
  std::int32_t op_errno = 0;
  std::uint32_t ballot = 0;
};

// clang-format off
void layout(auto& x, Is<WitnessRequest> auto& m) { x(m.node, m.username, m.password, m.series, m.term, m.brick); }
void layout(auto& x, Is<WitnessReply> auto& m) { x(m.op_errno, m.ballot); }
// clang-format on

}  // namespace ashlar::msg
