// The parser of the monitoring port and the console: a request has no line break where a reply or a
// log could repeat it, and an incomplete one occupies bounded memory.
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include "glusterd/monitor/http_message.h"

using namespace ashlar;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const glusterd::ParsedHttp parsed =
      glusterd::parse_http_request({reinterpret_cast<const char*>(data), size});
  if (parsed.refusal) {
    const std::string reply = glusterd::print_http_reply(*parsed.refusal, {});
    if (!reply.starts_with("HTTP/1.1 4") || reply.size() > 1000) std::abort();
  } else if (parsed.request) {
    if (parsed.request_bytes == 0 || parsed.request_bytes > size) std::abort();
    if (parsed.request->path.contains("\r\n")) std::abort();
    for (const auto& [name, value] : parsed.request->headers)
      if (name.contains("\r\n") || value.contains("\r\n")) std::abort();
  } else if (size > 32 << 10) {
    std::abort();
  }
  return 0;
}
