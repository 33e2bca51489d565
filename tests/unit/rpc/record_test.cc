// Records out of a stream that may be anything.
#include "rpc/codec/record.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstring>
#include <string>

#include "core/runtime/sim_lane.h"
#include "rpc/codec/record_checksum.h"
#include "rpc/codec/xdr.h"

namespace ashlar {
namespace {

/// A stream whose bytes are known, handed out in pieces of at most `piece_bytes`; then its end.
class TextTransport final : public Transport {
 public:
  TextTransport(std::string bytes, std::size_t piece_bytes)
      : bytes_(std::move(bytes)), piece_bytes_(piece_bytes) {}

  Result<std::size_t> receive(std::span<const iovec> into) override {
    std::size_t taken = 0;
    std::size_t room = 0;
    for (const iovec& piece : into) {
      const std::size_t count =
          std::min({piece.iov_len, piece_bytes_ - taken, bytes_.size() - at_});
      std::memcpy(piece.iov_base, bytes_.data() + at_, count);
      at_ += count;
      taken += count;
      room += piece.iov_len;
    }
    most_room = std::max(most_room, room);
    return taken;
  }
  Result<std::size_t> try_send(std::span<const iovec>) override { return std::size_t{0}; }
  Wake wait_sendable() override { return Wake::canceled; }
  void shut_down() override {}

  /// The most memory that was offered to one receive.
  std::size_t most_room = 0;

 private:
  const std::string bytes_;
  const std::size_t piece_bytes_;
  std::size_t at_ = 0;
};

/// The payload begins after as many bytes as the record's first word says; `wanted` bytes must be
/// seen to know it.
class FirstWord final : public RecordSplitter {
 public:
  explicit FirstWord(std::size_t wanted = 4) : wanted_(wanted) {}
  Split split(std::span<const std::byte> head) override {
    if (head.size() < wanted_) return Split::after_seeing(wanted_);
    return Split::at(XdrReader(head).u32());
  }

 private:
  const std::size_t wanted_;
};

class NoPayload final : public RecordSplitter {
 public:
  Split split(std::span<const std::byte>) override { return Split::no_payload(); }
};

std::string word(std::uint32_t value) {
  XdrWriter out;
  out.u32(value);
  return std::string(reinterpret_cast<const char*>(out.view().data()), out.size());
}
std::string fragment(const std::string& bytes, bool is_last = true) {
  return word(static_cast<std::uint32_t>(bytes.size()) | (is_last ? 0x80000000u : 0)) + bytes;
}

struct Outcome {
  std::vector<std::string> bodies, payloads;
  Error error;
  std::size_t most_room = 0;
};

/// All records of a stream, and what ended it.
Outcome read_stream(const std::string& bytes, RecordSplitter& splitter, std::size_t limit,
                    std::size_t piece_bytes = 1 << 30, bool accepts_checksums = false) {
  Outcome outcome;
  SimLane lane(1);
  lane.spawn([&] {
    TextTransport transport(bytes, piece_bytes);
    RecordReader reader(transport);
    reader.set_limit(limit);
    if (accepts_checksums) reader.accept_checksums();
    for (;;) {
      Result<RecordReader::Record> record = reader.next(splitter);
      if (!record) {
        outcome.error = record.error();
        break;
      }
      outcome.bodies.emplace_back(record->body.text());
      outcome.payloads.push_back(record->payload.to_string());
    }
    outcome.most_room = transport.most_room;
  });
  lane.run();
  return outcome;
}
Outcome read_plain(const std::string& bytes, std::size_t limit = 1 << 20) {
  NoPayload none;
  return read_stream(bytes, none, limit);
}

TEST(Records, AreTakenApartHoweverTheBytesArrive) {
  const std::string head = word(8) + "head";
  const std::string payload(50'000, 'p');
  const std::string bytes =
      fragment(head + payload) + fragment(word(8) + "more") + fragment(head + "x");
  for (const std::size_t piece : {1u, 3u, 4u, 7u, 4096u, 16384u, 1u << 30}) {
    FirstWord splitter;
    const Outcome outcome = read_stream(bytes, splitter, 1 << 20, piece);
    EXPECT_EQ(outcome.bodies, (std::vector<std::string>{head, word(8) + "more", head})) << piece;
    EXPECT_EQ(outcome.payloads, (std::vector<std::string>{payload, "", "x"})) << piece;
    EXPECT_EQ(outcome.error, Errno::notconn) << piece;
  }
}

TEST(Records, MayComeInFragments) {
  FirstWord splitter;
  const std::string bytes = fragment(word(8), false) + fragment("bo", false) + fragment("dyload");
  const Outcome outcome = read_stream(bytes, splitter, 1 << 20);
  EXPECT_EQ(outcome.bodies, std::vector<std::string>{word(8) + "body"});
  EXPECT_EQ(outcome.payloads, std::vector<std::string>{"load"});
}

TEST(Records, ThatEndInTheMiddleAreABrokenConnection) {
  const std::string whole = fragment("0123456789");
  for (std::size_t kept = 1; kept < whole.size(); ++kept)
    EXPECT_EQ(read_plain(whole.substr(0, kept)).error, Errno::connreset) << kept;
  const std::string fragments = fragment("0123", false) + fragment("4567");
  for (std::size_t kept = 1; kept < fragments.size(); ++kept)
    EXPECT_EQ(read_plain(fragments.substr(0, kept)).error, Errno::connreset) << kept;
  const Outcome within_payload = [] {
    FirstWord splitter;
    return read_stream(word(0x80000000u | 100'000) + word(4) + std::string(1000, 'p'), splitter,
                       1 << 20);
  }();
  EXPECT_EQ(within_payload.error, Errno::connreset);
  EXPECT_TRUE(within_payload.bodies.empty());
}

TEST(Records, OverTheLimitAreRefusedByTheirMark) {
  for (const std::uint32_t mark : {0x80000000u | 1001u, 0xffffffffu, 1001u, 0x7fffffffu}) {
    const Outcome outcome = read_plain(word(mark) + std::string(2000, 'x'), 1000);
    EXPECT_EQ(outcome.error, Errno::badmsg) << mark;
    EXPECT_NE(outcome.error.detail.find("1000"), std::string::npos) << outcome.error.detail;
  }
  EXPECT_EQ(read_plain(fragment(std::string(1000, 'x')), 1000).bodies.size(), 1u);
}

TEST(Records, OverTheLimitAreRefusedInFragmentsToo) {
  std::string bytes;
  for (int i = 0; i < 11; ++i) bytes += fragment(std::string(100, 'x'), false);
  const Outcome outcome = read_plain(bytes, 1000);
  EXPECT_EQ(outcome.error, Errno::badmsg);
  EXPECT_NE(outcome.error.detail.find("more than 1000"), std::string::npos) << outcome.error.detail;
}

TEST(Records, OfEndlessEmptyFragmentsAreRefused) {
  const Outcome outcome = read_plain(word(0) + word(0) + word(0));
  EXPECT_EQ(outcome.error, Errno::badmsg);
  EXPECT_NE(outcome.error.detail.find("empty fragment"), std::string::npos);
}

TEST(Records, MayBeEmptyAndMayBeTooShortForTheirHead) {
  FirstWord splitter;
  const Outcome outcome = read_stream(fragment("") + fragment("ab"), splitter, 1 << 20);
  EXPECT_EQ(outcome.bodies, (std::vector<std::string>{"", "ab"}));
}

TEST(Records, WhosePayloadBeginsBehindTheirEndHaveNone) {
  FirstWord splitter;
  const Outcome outcome = read_stream(fragment(word(0xffffffff) + "body"), splitter, 1 << 20);
  EXPECT_EQ(outcome.bodies, std::vector<std::string>{word(0xffffffff) + "body"});
  EXPECT_EQ(outcome.payloads, std::vector<std::string>{""});
}

TEST(Records, WithAnOversizeHeadAreRefused) {
  FirstWord splitter(9000);
  const Outcome outcome = read_stream(fragment(std::string(20'000, 'x')), splitter, 1 << 20, 1000);
  EXPECT_EQ(outcome.error, Errno::badmsg);
  EXPECT_NE(outcome.error.detail.find("payload cannot be found"), std::string::npos);
  const std::string claim = word(0x80000000u | (65u << 20)) + std::string(1000, 'x');
  const Outcome body = read_plain(claim, RecordReader::record_bytes_max);
  EXPECT_EQ(body.error, Errno::badmsg);
  EXPECT_NE(body.error.detail.find("without its payload"), std::string::npos) << body.error.detail;
}

TEST(Records, ThatOnlyClaimToBeLongGetNoMemoryForIt) {
  FirstWord splitter;
  const std::string claim = word(0x80000000u | RecordReader::record_bytes_max) + word(4) + "few";
  const Outcome outcome = read_stream(claim, splitter, RecordReader::record_bytes_max);
  EXPECT_EQ(outcome.error, Errno::connreset);
  EXPECT_LE(outcome.most_room, RecordReader::payload_piece_bytes + RecordReader::buffer_bytes);
}

TEST(Records, HavePageAlignedPayloads) {
  SimLane lane(1);
  lane.spawn([&] {
    const std::size_t bytes = RecordReader::payload_piece_bytes + 10'000;
    TextTransport transport(fragment(word(8) + "head" + std::string(bytes, 'p')), 1 << 30);
    RecordReader reader(transport);
    FirstWord splitter;
    const auto record = reader.next(splitter);
    ASSERT_TRUE(record);
    ASSERT_EQ(record->payload.buffers().size(), 2u);
    for (const IoBuf& buffer : record->payload.buffers())
      EXPECT_EQ(reinterpret_cast<std::uintptr_t>(buffer.data()) % 4096, 0u);
    EXPECT_EQ(record->payload.to_string(), std::string(bytes, 'p'));
  });
  lane.run();
}

TEST(RecordChecksums, DetectEveryFlippedBitAfterTheFirstRecord) {
  const std::string body = word(8) + "body", payload = "payload";
  const IoBuf head = IoBuf::copy_of(fragment(body + payload)).slice(0, 4 + body.size());
  const std::string checked =
      std::string(record_checksum::add_to(head, Payload(IoBuf::copy_of(payload))).text()) + payload;
  FirstWord splitter;
  const Outcome whole = read_stream(fragment(body) + checked + checked, splitter, 1000, 3, true);
  EXPECT_EQ(whole.payloads, (std::vector<std::string>{"", payload, payload}));
  EXPECT_EQ(read_stream(checked, splitter, 1000).error.code, Errno::badmsg) << "not negotiated";
  for (std::size_t bit = 0; bit < checked.size() * 8; ++bit) {
    std::string stream = checked + checked;
    char& byte = stream[checked.size() + bit / 8];
    byte = static_cast<char>(byte ^ (1 << bit % 8));
    const Outcome outcome = read_stream(stream, splitter, 1000, 1000, true);
    EXPECT_EQ(outcome.bodies.size(), 1u) << bit;
    EXPECT_EQ(outcome.error.code, Errno::badmsg) << bit;
  }
}

}  // namespace
}  // namespace ashlar
