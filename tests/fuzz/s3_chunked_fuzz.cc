// The aws-chunked framing: the outcome does not depend on the pieces in which a body arrives, and
// no signed body is accepted without the secret.
#include "core/check.h"
#include "tests/unit/xlators/protocol/s3/text_source.h"
#include "xlators/protocol/s3/http/aws_chunked.h"

using namespace ashlar;
using namespace ashlar::s3;

namespace {

std::optional<std::string> decode(std::string_view body, std::size_t piece_bytes,
                                  SignatureChain* signatures) {
  TextSource wire(body, piece_bytes);
  AwsChunkedReader reader(wire, signatures);
  const Result<std::string> data = read_all(reader, piece_bytes);
  if (!data) return {};
  return *data + reader.trailers().to_record();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view body(reinterpret_cast<const char*>(data), size);
  check(decode(body, 3, nullptr) == decode(body, 5000, nullptr), "pieces make no difference");
  SignatureChain signatures({"KEY", "20130524", "region", "s3"}, "secret", "20130524T000000Z");
  check(!decode(body, 5000, &signatures), "a signature needs the secret");
  return 0;
}
