// Numbers are encoded with seven bits in each byte, lowest first. Text follows its length. Each
// `fields` function lists the members of a type once, for both directions.
#include "protocol/journal/codec.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

namespace ashlar::journal {
namespace {

enum class RecordKind : std::uint8_t { name = 1, object = 2 };

template <class T, class Wanted>
concept Is = std::same_as<std::remove_const_t<T>, Wanted>;
template <class T>
concept Number = std::is_integral_v<T> || std::is_enum_v<T>;

void fields(auto& io, Is<FileTime> auto& time) { io(time.sec, time.nsec); }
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

class Encoder {
 public:
  explicit Encoder(std::string& out) : out_(out) {}
  void operator()(const auto&... values) { (put(values), ...); }

 private:
  template <class T>
  void put(const T& value) {
    if constexpr (Number<T>) {
      auto rest = static_cast<std::uint64_t>(value);
      for (; rest >= 0x80; rest >>= 7) out_.push_back(static_cast<char>(rest | 0x80));
      out_.push_back(static_cast<char>(rest));
    } else {
      fields(*this, value);
    }
  }
  void put(const Gfid& gfid) {
    out_.append(reinterpret_cast<const char*>(gfid.bytes.data()), gfid.bytes.size());
  }
  void put(const std::string& text) {
    put(text.size());
    out_ += text;
  }
  void put(const std::vector<Gfid>& gfids) {
    put(gfids.size());
    for (const Gfid& gfid : gfids) put(gfid);
  }
  void put(const Ranges& ranges) {
    put(ranges.ends().size());
    for (const auto& [begin, end] : ranges.ends()) (*this)(begin, end - begin);
  }
  void put(const std::optional<ReadReply::Gap>& gap) {
    put(gap.has_value());
    if (gap) put(*gap);
  }

  std::string& out_;
};

/// After an error, all further values are zero or empty.
class Decoder {
 public:
  explicit Decoder(std::string_view bytes) : rest_(bytes) {}
  void operator()(auto&... values) { (get(values), ...); }
  bool has_more() const { return !rest_.empty(); }
  bool is_valid() const { return is_valid_; }
  void reject() {
    is_valid_ = false;
    rest_ = {};
  }

 private:
  std::string_view take(std::uint64_t count) {
    if (count > rest_.size()) reject();
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  std::uint64_t number() {
    std::uint64_t value = 0;
    for (unsigned shift = 0; shift < 64 && has_more(); shift += 7) {
      const auto byte = static_cast<std::uint8_t>(take(1).front());
      value |= std::uint64_t{byte & 0x7fu} << shift;
      if (byte < 0x80) return value;
    }
    reject();
    return 0;
  }
  template <class T>
  void get(T& value) {
    if constexpr (Number<T>)
      value = static_cast<T>(number());
    else
      fields(*this, value);
  }
  void get(Gfid& gfid) { std::ranges::copy(take(gfid.bytes.size()), gfid.bytes.begin()); }
  void get(std::string& text) { text = take(number()); }
  void get(std::vector<Gfid>& gfids) {
    for (std::uint64_t count = number(); count > 0 && is_valid_; --count) get(gfids.emplace_back());
  }
  void get(Ranges& ranges) {
    for (std::uint64_t count = number(); count > 0 && is_valid_; --count) {
      const std::uint64_t begin = number();
      ranges.add(begin, begin + number());
    }
  }
  void get(std::optional<ReadReply::Gap>& gap) {
    if (number() != 0) get(gap.emplace(ReadReply::Gap{}));
  }

  std::string_view rest_;
  bool is_valid_ = true;
};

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
