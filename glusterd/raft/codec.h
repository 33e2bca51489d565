// JSON encoding of Raft messages and journal records. See docs/internals/consensus.md.
#pragma once

#include <string>
#include <string_view>

#include "core/result.h"
#include "glusterd/raft/types.h"

namespace ashlar::raft {

std::string encode(const Message& message);
/// errors  inval: not a valid message
Result<Message> decode_message(std::string_view text);

std::string encode(const Member& member);
Result<Member> decode_member(std::string_view text);

/// Each returns one journal line with its newline. The head line holds `saved` without its entries.
std::string encode_head(const PersistentState& saved);
std::string encode(const Record& record);

/// Parses a journal. `intact_bytes` receives the length of the intact prefix. A damaged last line
/// is dropped, because a line that a crash truncated was never synced.
/// errors  inval: the first line or a line before the last is damaged; the message has its number
Result<PersistentState> decode_journal(std::string_view text, std::size_t& intact_bytes);

}  // namespace ashlar::raft
