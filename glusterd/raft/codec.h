// Messages and records as text.
#pragma once

#include <string>
#include <string_view>

#include "core/result.h"
#include "glusterd/raft/types.h"

namespace ashlar::raft {

std::string encode(const Message& message);
/// errors  inval: not a message, and why not
Result<Message> decode_message(std::string_view text);

std::string encode(const Member& member);
Result<Member> decode_member(std::string_view text);

/// One line of a journal, with its newline. The first line holds all of `saved` but its entries.
std::string encode_head(const PersistentState& saved);
std::string encode(const Record& record);

/// Reads a journal. `intact_bytes`: up to where it is whole; what a crash cut off in the middle of a
/// line was never synced.
/// errors  inval: a line before the last one is damaged; the text has its number
Result<PersistentState> decode_journal(std::string_view text, std::size_t& intact_bytes);

}  // namespace ashlar::raft
