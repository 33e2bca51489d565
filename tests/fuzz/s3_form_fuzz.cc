// Uploads from forms: the outcome does not depend on the pieces in which a body arrives, and the
// file never contains the delimiter. The input also serves as a policy.
#include "core/check.h"
#include "tests/unit/xlators/protocol/s3/text_source.h"
#include "xlators/protocol/s3/auth/form_policy.h"
#include "xlators/protocol/s3/http/form_reader.h"
#include "xlators/protocol/s3/text/encoding.h"

using namespace ashlar;
using namespace ashlar::s3;

namespace {

std::optional<std::string> decode(std::string_view body, std::size_t piece_bytes) {
  TextSource wire(body, piece_bytes);
  FormReader reader(wire, "B");
  const Result<Form> form = reader.read_fields();
  if (!form) return {};
  const Result<std::string> file = read_all(reader, piece_bytes);
  if (!file) return {};
  check(!file->contains("\r\n--B"), "the file ends at the first delimiter");
  return form->fields.to_record() + form->filename + *file;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  check(decode(text, 7) == decode(text, 5000), "pieces make no difference");
  (void)form_boundary(text);
  if (const Result<FormPolicy> policy = FormPolicy::parse(to_base64(text)))
    (void)policy->permits(fields({{"bucket", "b"}, {"content-type", "a,b"}}), 0);
  return 0;
}
