// The rules of `volume qos`: any text is refused, or gives rules that survive encoding.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>

#include "protocol/qos/rules.h"

using namespace ashlar;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto rules = qos::decode_rules({reinterpret_cast<const char*>(data), size});
  if (!rules) return 0;
  const std::string text = qos::encode(*rules);
  const auto again = qos::decode_rules(text);
  if (!again || qos::encode(*again) != text) std::abort();
  return 0;
}
