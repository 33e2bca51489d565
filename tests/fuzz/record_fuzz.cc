// Records out of a stream, which must come out the same however the bytes arrive. The first byte
// gives the size of the pieces.
#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <string>
#include <vector>

#include "rpc/codec/record.h"
#include "rpc/codec/xdr.h"

using namespace ashlar;

namespace {

class Stream final : public Transport {
 public:
  Stream(std::span<const std::byte> bytes, std::size_t piece_bytes)
      : bytes_(bytes), piece_bytes_(piece_bytes) {}
  Result<std::size_t> receive(std::span<const iovec> into) override {
    std::size_t taken = 0;
    for (const iovec& space : into) {
      const std::size_t count = std::min({space.iov_len, piece_bytes_ - taken, bytes_.size()});
      if (count > 0) std::memcpy(space.iov_base, bytes_.data(), count);
      bytes_ = bytes_.subspan(count);
      taken += count;
    }
    return taken;
  }
  Result<std::size_t> try_send(std::span<const iovec>) override { return std::size_t{0}; }
  Wake wait_sendable() override { return Wake::canceled; }
  void shut_down() override {}

 private:
  std::span<const std::byte> bytes_;
  const std::size_t piece_bytes_;
};

/// The payload begins where the first word says.
class FirstWord final : public RecordSplitter {
 public:
  Split split(std::span<const std::byte> head) override {
    if (head.size() < 4) return Split::after_seeing(4);
    return Split::at(XdrReader(head).u32());
  }
};

struct Outcome {
  std::vector<std::string> parts;
  Errno error = Errno::ok;
  bool operator==(const Outcome&) const = default;
};

Outcome read_all(std::span<const std::byte> bytes, std::size_t piece_bytes) {
  constexpr std::size_t limit = 1 << 20;
  Stream stream(bytes, piece_bytes);
  RecordReader reader(stream);
  reader.set_limit(limit);
  FirstWord splitter;
  Outcome outcome;
  for (;;) {
    const auto record = reader.next(splitter);
    if (!record) {
      outcome.error = record.error().code;
      return outcome;
    }
    if (record->body.size() + record->payload.size() > limit) std::abort();
    outcome.parts.emplace_back(record->body.text());
    outcome.parts.push_back(record->payload.to_string());
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const auto bytes = std::as_bytes(std::span(data + 1, size - 1));
  if (read_all(bytes, 1u + data[0]) != read_all(bytes, 1 << 30)) std::abort();
  return 0;
}
