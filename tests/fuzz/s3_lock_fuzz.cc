// The xattr and the documents of object lock: whatever is accepted can be stored and read again.
#include "core/check.h"
#include "xlators/protocol/s3/model/object_lock.h"

using namespace ashlar;
using namespace ashlar::s3;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  ObjectLock lock = ObjectLock::from_xattr(text);
  if (const auto retention = Retention::from_xml(text, {})) lock.retention = *retention;
  if (const Result<bool> is_on = legal_hold_from_xml(text)) lock.is_held = *is_on;
  check(ObjectLock::from_xattr(lock.to_xattr()) == lock, "a lock survives encoding");
  if (const auto fallback = DefaultRetention::from_xml(text))
    check(DefaultRetention::from_xml(DefaultRetention::to_xml(*fallback)).value() == *fallback,
          "a default retention survives encoding");
  return 0;
}
