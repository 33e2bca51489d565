// The encoding of the change journal's records and messages, on disk and on the wire.
#pragma once

#include <string>
#include <string_view>

#include "core/result.h"
#include "protocol/journal.h"

namespace ashlar::journal {

void append_record(std::string& out, const NameChange& change);
void append_record(std::string& out, const Gfid& gfid, const ObjectChange& change);
/// Decodes any number of records, and merges those of one object. errors  badmsg
Result<Records> decode_records(std::string_view bytes);

/// `Message` is ReadRequest, ReadReply, ScanRequest or ScanReply.
template <class Message>
std::string encode(const Message& message);
/// errors  badmsg
template <class Message>
Result<Message> decode(std::string_view bytes);

}  // namespace ashlar::journal
