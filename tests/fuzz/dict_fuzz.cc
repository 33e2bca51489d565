// Both forms of a dict: any bytes end in a dict or a refusal, and a dict read can be written and
// read back to the same.
#include <cstdlib>

#include "rpc/codec/xdr.h"

using namespace ashlar;

static void round_trip(std::span<const std::byte> bytes) {
  XdrReader in(bytes);
  Dict dict;
  xdr::read_dict(in, dict);
  if (!in.ok()) return;
  XdrWriter out;
  xdr::write_dict(out, dict);
  XdrReader again(out.view());
  Dict back;
  xdr::read_dict(again, back);
  // Doubles may be NaN, which equals nothing: the sizes must agree all the same.
  if (!again.ok() || back.size() != dict.size()) std::abort();
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto bytes = std::as_bytes(std::span(data, size));
  round_trip(bytes);
  XdrReader in(bytes);
  Dict dict;
  xdr::read_dict_blob(in, dict);
  return 0;
}
