// The monitoring port: whatever the request, the answer is one whole reply of HTTP, and a short one.
#include <cstdlib>
#include <string>
#include <string_view>

#include "core/sim_lane.h"
#include "glusterd/monitor/http_server.h"

using namespace ashlar;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static SimLane lane(1);
  static const glusterd::HttpServer server(lane, [](const glusterd::HttpRequest& request) {
    for (const std::string_view field : {request.path, request.host, request.authorization})
      if (field.contains("\r\n")) std::abort();
    return glusterd::HttpReply{.status = request.path == "/metrics" ? 200 : 404, .body = "x\n"};
  });
  const std::string reply = server.reply_to({reinterpret_cast<const char*>(data), size});
  const std::size_t head = reply.find("\r\n\r\n");
  if (!reply.starts_with("HTTP/1.1 ") || head == std::string::npos || reply.size() > 1000)
    std::abort();
  return 0;
}
