// The requests of S3 clients, up to their bodies: no input crashes the gateway, none is accepted
// without the secret, and no accepted key leaves its bucket. The first byte sets the size of the
// pieces in which the rest arrives.
#include "core/check.h"
#include "tests/unit/xlators/protocol/s3/text_source.h"
#include "xlators/protocol/s3/http/request_body.h"
#include "xlators/protocol/s3/model/conditions.h"
#include "xlators/protocol/s3/model/names.h"

using namespace ashlar;
using namespace ashlar::s3;

namespace {

Result<Void> read_request(RequestReader& reader) {
  static const std::vector<AccessKey> keys = {{.name = "a", .id = "KEY", .secret = "secret"}};
  TRY(const RequestHead head, reader.read_head());
  TRY(Request request, Request::from(head, "s3.test"));
  if (const Result<Key> key = Key::parse(request.key))
    check(!("/" + key->text() + "/").contains("/../"), "a key stays in its bucket");
  if (const auto range = parse_range(request.headers.get("range"), 100); range && *range)
    check((*range)->offset + (*range)->bytes <= 100, "a range lies within the object");
  (void)CopySource::parse(request.headers.get("x-amz-copy-source"));
  (void)evaluate_read_conditions(request.headers, "", {});
  TRY(Authentication authentication, authenticate(request, keys, 1369353600));
  check(authentication.key == nullptr, "a signature needs the secret");
  TRY(const auto body, RequestBody::open(reader, head, request.headers, authentication));
  TRY(const std::string data, read_all(*body));
  check(data.size() == body->length().value_or(data.size()), "a body has its announced length");
  check(reader.is_between_requests(), "a body ends where the next request begins");
  return Void{};
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  TextSource wire({reinterpret_cast<const char*>(data) + 1, size - 1}, data[0] + 1);
  RequestReader reader(wire);
  while (reader.await_request().value_or(false) && read_request(reader)) {
  }
  return 0;
}
