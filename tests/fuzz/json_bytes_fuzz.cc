// Any bytes survive JSON and the escape for XML, and any text is parsed or discarded.
#include <cstddef>
#include <cstdint>
#include <string>

#include "core/check.h"
#include "core/text/name_text.h"
#include "protocol/json/bytes.h"

using namespace ashlar;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  const nlohmann::json document = {{bytes, bytes}};
  check(json_bytes::parse(json_bytes::print(document)) == document, "printed bytes are read back");
  check(json_bytes::parse(json_bytes::encode(document)) == document, "sent bytes are read back");
  check(name_text::from_unicode(name_text::to_unicode(bytes)) == bytes, "the escape is reversible");
  if (const nlohmann::json parsed = json_bytes::parse(bytes); parsed.is_string())
    check(json_bytes::parse(json_bytes::encode(parsed)) == parsed, "a parsed text can be sent");
  return 0;
}
