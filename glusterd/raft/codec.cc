// Encodes Raft messages and journal lines. The strings and member names in the macros below are
// stored in journals and sent to peers, so they must not change.
#include "glusterd/raft/codec.h"

#include <fmt/format.h>

#include "glusterd/state/json_text.h"
#include "protocol/json/bytes.h"
#include "protocol/previous_release.h"

namespace ashlar::raft {

using Json = nlohmann::json;
using glusterd::text_of_value;
using glusterd::value_of_json;
using glusterd::value_of_text;

// An unknown string decodes as the first enumerator, which is harmless in each case.
NLOHMANN_JSON_SERIALIZE_ENUM(Role, {{Role::learner, "learner"},
                                    {Role::voter, "voter"},
                                    {Role::removed, "gone"}})
NLOHMANN_JSON_SERIALIZE_ENUM(Entry::Kind, {{Entry::Kind::no_op, "nothing"},
                                           {Entry::Kind::command, "command"},
                                           {Entry::Kind::members, "members"}})
NLOHMANN_JSON_SERIALIZE_ENUM(Message::Kind, {{Message::Kind::pre_vote_request, "trial-request"},
                                             {Message::Kind::pre_vote_reply, "trial-reply"},
                                             {Message::Kind::vote_request, "vote-request"},
                                             {Message::Kind::vote_reply, "vote-reply"},
                                             {Message::Kind::append, "append"},
                                             {Message::Kind::appended, "appended"},
                                             {Message::Kind::piece, "piece"},
                                             {Message::Kind::piece_reply, "piece-reply"}})
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Member, id, role, about)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Members, generation, list)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Entry, index, term, kind, command, members)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Snapshot, index, term, members, state)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Ballot, term, vote)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Message, kind, from, to, term, index, index_term,
                                                committed, is_ok, entries, snapshot, offset)

namespace {

// FNV-1a. Detects a line that was truncated or damaged on disk.
std::uint64_t checksum(std::string_view text) {
  std::uint64_t sum = 0xcbf29ce484222325ull;
  for (const char one : text) sum = (sum ^ static_cast<unsigned char>(one)) * 0x100000001b3ull;
  return sum;
}

constexpr std::size_t checksum_digits = 16;

std::string line_of(const Json& json) {
  const std::string text = json_bytes::encode(json);
  return fmt::format("{:016x} {}\n", checksum(text), text);
}

/// errors  badmsg: the line is damaged
Result<Json> parse_line(std::string_view line) {
  if (line.size() > checksum_digits) {
    const std::string_view text = line.substr(checksum_digits + 1);
    if (line.substr(0, checksum_digits) == fmt::format("{:016x}", checksum(text))) {
      Json json = cli_protocol::parse_json(text);
      if (json.is_object()) return json;
    }
  }
  return fail(Errno::badmsg, "pool");
}

Result<Void> take_entry(PersistentState& saved, const Json& json) {
  TRY(Entry entry, value_of_json<Entry>(json, "entry"));
  const std::uint64_t first = saved.snapshot.index + 1;
  if (entry.index < first || entry.index > first + saved.entries.size())
    return fail(Errno::inval, "pool", fmt::format("entry {} is out of order", entry.index));
  saved.entries.resize(entry.index - first);
  saved.entries.push_back(std::move(entry));
  return Void{};
}

Result<Void> take_record(PersistentState& saved, const Json& json) {
  if (json.contains("snapshot")) {
    TRY(saved.self, value_of_json<Gfid>(json.value("self", Json()), "self"));
    TRY(saved.snapshot, value_of_json<Snapshot>(json["snapshot"], "snapshot"));
  }
  if (json.contains("ballot")) {
    TRY(saved.ballot, value_of_json<Ballot>(json["ballot"], "ballot"));
  }
  if (json.contains("entry")) TRY_VOID(take_entry(saved, json["entry"]));
  if (json.contains("committed")) {
    TRY(saved.committed, value_of_json<std::uint64_t>(json["committed"], "committed"));
  }
  return Void{};
}

}  // namespace

// Most messages are heartbeats. A reader uses defaults for the fields that are left out.
std::string encode(const Message& message) {
  Json json = message;
  if (message.entries.empty()) json.erase("entries");
  if (message.snapshot.index == 0) json.erase("snapshot");
  if (message.offset == 0) json.erase("offset");
  if (message.kind == Message::Kind::appended) json[previous_release::takes_pieces] = true;
  return json_bytes::encode(json);
}

Result<Message> decode_message(std::string_view text) {
  return value_of_text<Message>(text, "message of a peer");
}

std::string encode(const Member& member) { return text_of_value(member); }

Result<Member> decode_member(std::string_view text) {
  return value_of_text<Member>(text, "member");
}

std::string encode_head(const PersistentState& saved) {
  return line_of({{"self", saved.self},
                  {"ballot", saved.ballot},
                  {"snapshot", saved.snapshot},
                  {"committed", std::min(saved.committed, saved.snapshot.index)}});
}

std::string encode(const Record& record) {
  if (const auto* entry = std::get_if<Entry>(&record)) return line_of({{"entry", *entry}});
  if (const auto* ballot = std::get_if<Ballot>(&record)) return line_of({{"ballot", *ballot}});
  return line_of({{"committed", std::get<Committed>(record).index}});
}

Result<PersistentState> decode_journal(std::string_view text, std::size_t& intact_bytes) {
  PersistentState saved;
  intact_bytes = 0;
  for (std::size_t number = 1; intact_bytes < text.size(); ++number) {
    const std::size_t end = text.find('\n', intact_bytes);
    Result<Json> json = fail(Errno::badmsg, "pool");
    if (end != std::string_view::npos)
      json = parse_line(text.substr(intact_bytes, end - intact_bytes));
    if (!json) {
      const bool is_last = end == std::string_view::npos || end + 1 == text.size();
      if (is_last && number > 1) break;
      return fail(Errno::inval, "pool", fmt::format("line {} is damaged", number));
    }
    if (Result<Void> taken = take_record(saved, *json); !taken) {
      return fail(Errno::inval, "pool", fmt::format("line {}: {}", number, taken.error().detail));
    }
    intact_bytes = end + 1;
  }
  if (saved.self.is_null()) return fail(Errno::inval, "pool", "the head line is missing");
  const std::uint64_t last = saved.snapshot.index + saved.entries.size();
  if (saved.committed > last) return fail(Errno::inval, "pool", "committed entries are missing");
  return saved;
}

}  // namespace ashlar::raft
