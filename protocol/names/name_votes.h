// The messages with which the bricks of a set agree on the outcome of a change of names. See
// xlators/features/name-records/README.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/dict.h"
#include "core/xlator.h"
#include "protocol/encoding/fields.h"
#include "protocol/keys.h"

namespace ashlar::name_votes {

using ChangeId = std::uint64_t;
/// The bits of an ID above this one count how often other clients have aborted the change.
inline constexpr unsigned repeats_shift = 59;

/// A client's connection to a brick.
struct Session {
  std::uint64_t log = 0;  ///< Changes whenever the brick may have lost records.
  std::uint64_t number = 0;
};

/// One attempt of a client, its *owner*, to change names.
struct Change {
  ChangeId id = 0;
  std::uint64_t sequence = 0;     ///< Counts the owner's changes.
  std::vector<Session> sessions;  ///< One for each brick; zero if the change is not sent to it.
};

enum class Outcome : std::uint8_t {
  undecided,
  abandoned,  ///< The records do not suffice. Each brick keeps its names, and self-heal decides.
  aborted,
  committed,
};

struct Vote {
  std::uint64_t ballot = 0;
  Outcome outcome = Outcome::undecided;
};
/// The lowest ballot, which needs no promises.
inline constexpr std::uint64_t owner_ballot = 1;

struct Name {
  Gfid directory;
  std::string name;
  friend bool operator==(const Name&, const Name&) = default;
};

/// What a change does on one brick.
struct Effect {
  Name name;
  std::optional<Name> source;      ///< The name that a rename removes.
  Gfid before, after;              ///< The objects of `name`; null if there is none.
  std::uint32_t created_type = 0;  ///< The file type of `after`, if the change creates it.
};

/// What a brick knows of a change.
struct Answer {
  std::uint64_t log = 0;
  std::uint64_t promised = 0;  ///< The brick rejects lower ballots, and the change itself.
  Vote vote;
  Outcome outcome = Outcome::undecided;
  std::optional<Effect> done;  ///< Set if the brick has carried out the change.
  bool is_needed = false;      ///< The owner is still at work, or the outcome is not applied yet.
};

/// Asks for a promise if the vote's outcome is undecided, and otherwise for the vote. The ballot 0
/// only reads the answer.
struct Proposal {
  Change change;
  Vote vote;
};

struct Decision {
  ChangeId id = 0;
  Outcome outcome = Outcome::undecided;
};

struct Notice {
  std::vector<Decision> decided;
  std::vector<ChangeId> obsolete;  ///< No brick needs these records any more.
  std::uint64_t ended_below = 0;   ///< The sender has ended its changes with a lower sequence.
};

/// The state of a change that is pending on a brick.
struct Progress {
  ChangeId id = 0;
  bool is_done = false;     ///< The brick has carried it out.
  bool is_blocked = false;  ///< It has waited for seconds for a lock, a lease or a delegation.
  std::vector<ChangeId> waiters;  ///< The changes that the brick holds back until its outcome.
};

/// Each request and each reply has its message under `message_key`.
inline constexpr std::uint32_t hello_ipc = 0x414e5601,  ///< Returns a Session.
    propose_ipc = 0x414e5602,                           ///< Takes a Proposal, returns an Answer.
    notify_ipc = 0x414e5603,                            ///< Takes a Notice.
    list_ipc = 0x414e5604;  ///< Returns changes whose owners have left them or are silent.
/// Returns the IDs of the first few clients that use the brick without a session.
inline constexpr std::uint32_t older_clients_ipc = 0x414e5605;
/// Returns the Progress of each pending change.
inline constexpr std::uint32_t progress_ipc = 0x414e5606;

using encoding::Is;
void fields(auto& io, Is<Session> auto& it) { io(it.log, it.number); }
void fields(auto& io, Is<Change> auto& it) { io(it.id, it.sequence, it.sessions); }
void fields(auto& io, Is<Vote> auto& it) { io(it.ballot, it.outcome); }
void fields(auto& io, Is<Name> auto& it) { io(it.directory, it.name); }
void fields(auto& io, Is<Effect> auto& it) {
  io(it.name, it.source, it.before, it.after, it.created_type);
}
void fields(auto& io, Is<Answer> auto& it) {
  io(it.log, it.promised, it.vote, it.outcome, it.done, it.is_needed);
}
void fields(auto& io, Is<Proposal> auto& it) { io(it.change, it.vote); }
void fields(auto& io, Is<Decision> auto& it) { io(it.id, it.outcome); }
void fields(auto& io, Is<Progress> auto& it) { io(it.id, it.is_done, it.is_blocked, it.waiters); }
void fields(auto& io, Is<Notice> auto& it) { io(it.decided, it.obsolete, it.ended_below); }

template <class Message>
std::string encode(const Message& message) {
  std::string bytes;
  encoding::Encoder{bytes}(message);
  return bytes;
}

/// Returns nothing if the bytes are malformed.
template <class Message>
std::optional<Message> decode(std::string_view bytes) {
  Message message{};
  encoding::Decoder decoder(bytes);
  decoder(message);
  if (!decoder.is_valid()) return std::nullopt;
  return message;
}

/// Returns nothing if the key is absent or its value is malformed.
template <class Message>
std::optional<Message> find(const Dict& xdata, KeyName key = message_key) {
  const std::optional<std::string_view> bytes = xdata.get_bytes(key);
  return bytes ? decode<Message>(*bytes) : std::nullopt;
}

// The name records that keep one of two replicas from serving alone. See
// docs/internals/two-replicas.md.

/// Returns OpenRecords. The brick also asks the self-heal daemon to end the records that their
/// owners have left.
inline constexpr std::uint32_t open_records_ipc = 0x414e5610;

struct OpenRecords {
  /// The brick has taken part in a ballot, whose outcome the other brick may not know.
  bool has_promise = false;
  std::vector<ChangeId> pending;
};

void fields(auto& io, Is<OpenRecords> auto& it) { io(it.has_promise, it.pending); }

/// A brick of an earlier release counts as having no records. cost  1 request. Suspends.
inline Result<OpenRecords> ask_for_open_records(Xlator& brick) {
  Call call;
  Ipc op{.op = open_records_ipc};
  const Result<Ipc::Reply> reply = brick.fop(call, op);
  if (reply) return find<OpenRecords>(reply->xdata).value_or(OpenRecords{});
  if (reply.error() == Errno::nosys || reply.error() == Errno::opnotsupp) return OpenRecords{};
  return std::unexpected(reply.error());
}

/// Removes the changes from `awaited` that are no longer pending.
inline void keep_pending(std::vector<ChangeId>& awaited, const OpenRecords& now) {
  std::erase_if(awaited, [&](ChangeId id) { return std::ranges::count(now.pending, id) == 0; });
}

}  // namespace ashlar::name_votes
