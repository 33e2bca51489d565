// The records and messages of the change journal: any bytes end in a value or in an error.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "protocol/journal/codec.h"
#include "protocol/journal/reader.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace ashlar::journal;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  static_cast<void>(decode_records(bytes));
  static_cast<void>(decode<ReadRequest>(bytes));
  static_cast<void>(decode<ReadReply>(bytes));
  static_cast<void>(decode<ScanRequest>(bytes));
  static_cast<void>(decode<ScanReply>(bytes));
  static_cast<void>(Position::decode(bytes));
  return 0;
}
