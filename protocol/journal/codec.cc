// The members of the change journal's records and messages, in the order of their encoding.
#include "protocol/journal/codec.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <utility>

#include "protocol/encoding/fields.h"

namespace ashlar::journal {

using encoding::Decoder;
using encoding::Encoder;
using encoding::Is;

static void fields(Encoder& out, const Ranges& ranges) {
  out(ranges.ends().size());
  for (const auto& [begin, end] : ranges.ends()) out(begin, end - begin);
}
static void fields(Decoder& in, Ranges& ranges) {
  for (std::uint64_t count = in.number(); count > 0 && in.is_valid(); --count) {
    const std::uint64_t begin = in.number();
    ranges.add(begin, begin + in.number());
  }
}
void fields(auto& io, Is<Name> auto& name) { io(name.parent, name.name); }
void fields(auto& io, Is<ObjectChange> auto& change) { io(change.is_migration, change.data); }
void fields(auto& io, Is<NameChange> auto& change) {
  io(change.fop, change.name);
  if (change.fop == NameChange::Fop::rename || change.fop == NameChange::Fop::rename_link)
    io(change.old_name);
  if (change.fop != NameChange::Fop::unlink) io(change.gfid, change.is_directory);
  io(change.error, change.is_internal, change.uid, change.pid, change.client, change.host,
     change.client_time, change.brick_time);
}
void fields(auto& io, Is<Cursor> auto& cursor) {
  io(cursor.time_s, cursor.journal, cursor.segment, cursor.segment_id, cursor.offset,
     cursor.reported_segment);
}
void fields(auto& io, Is<ReadRequest> auto& request) { io(request.cursor, request.until_s); }
void fields(auto& io, Is<ReadReply::Gap> auto& gap) { io(gap.since_s, gap.until_s, gap.rewound); }
void fields(auto& io, Is<ReadReply> auto& reply) {
  io(reply.records, reply.cursor, reply.at_end, reply.gap);
}
void fields(auto& io, Is<ScanRequest> auto& request) {
  io(request.since_s, request.first_step, request.end_step);
}
void fields(auto& io, Is<ScanReply> auto& reply) { io(reply.gfids, reply.end_step); }

namespace {

enum class RecordKind : std::uint8_t { name = 1, object = 2 };

bool is_entry(const Name& name) {
  return !name.parent.is_null() && !name.name.empty() && name.name != "." && name.name != ".." &&
         name.name.find('/') == std::string::npos;
}

}  // namespace

void Ranges::add(std::uint64_t begin, std::uint64_t end) {
  if (begin >= end) return;
  auto next = ends_.upper_bound(begin);
  const auto range = next != ends_.begin() && std::prev(next)->second >= begin
                         ? std::prev(next)
                         : ends_.emplace_hint(next, begin, end);
  for (; next != ends_.end() && next->first <= end; next = ends_.erase(next))
    end = std::max(end, next->second);
  range->second = std::max(range->second, end);
}

void Ranges::add(const Ranges& other) {
  for (const auto& [begin, end] : other.ends_) add(begin, end);
}

void append_record(std::string& out, const NameChange& change) {
  Encoder{out}(RecordKind::name, change);
}

void append_record(std::string& out, const Gfid& gfid, const ObjectChange& change) {
  Encoder{out}(RecordKind::object, gfid, change);
}

Result<Records> decode_records(std::string_view bytes) {
  Records records;
  Decoder in(bytes);
  while (in.has_more()) {
    RecordKind kind = RecordKind::name;
    in(kind);
    if (kind == RecordKind::name) {
      NameChange change;
      in(change);
      if (change.fop > NameChange::Fop::rename) in.reject();
      // A fop on anything else than an entry has failed without an effect.
      if (is_entry(change.name) &&
          (change.fop != NameChange::Fop::rename || is_entry(change.old_name)))
        records.names.push_back(std::move(change));
    } else {
      Gfid gfid;
      ObjectChange change;
      in(gfid, change);
      if (kind != RecordKind::object || gfid.is_null()) in.reject();
      records.objects[gfid].merge(change);
    }
  }
  if (!in.is_valid()) return fail(Errno::badmsg, {}, "a record of the change journal is malformed");
  return records;
}

template <class Message>
std::string encode(const Message& message) {
  std::string bytes;
  Encoder{bytes}(message);
  return bytes;
}

template <class Message>
Result<Message> decode(std::string_view bytes) {
  Message message;
  Decoder in(bytes);
  in(message);
  if (!in.is_valid())
    return fail(Errno::badmsg, {}, "a message about the change journal is malformed");
  return message;
}

template std::string encode(const ReadRequest&);
template std::string encode(const ReadReply&);
template std::string encode(const ScanRequest&);
template std::string encode(const ScanReply&);
template Result<ReadRequest> decode(std::string_view);
template Result<ReadReply> decode(std::string_view);
template Result<ScanRequest> decode(std::string_view);
template Result<ScanReply> decode(std::string_view);

}  // namespace ashlar::journal
