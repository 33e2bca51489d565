// gf_attach: stops a brick through its control socket, as scripts for GlusterFS do.
#include <signal.h>

#include <chrono>
#include <cstdio>
#include <string>
#include <string_view>

#include "client/places.h"
#include "core/runtime/real_lane.h"
#include "rpc/client.h"
#include "rpc/codec/messages.h"

namespace ashlar {
namespace {

/// Returns when the brick has accepted the request. Suspends.
Result<Void> stop_brick(Lane& lane, const std::string& socket, const std::string& brick) {
  const auto ask = [&](Connection& connection) -> Result<Void> {
    msg::BrickOpRequest request{.name = brick};
    TRY(const auto reply,
        connection.ask<msg::BrickOpReply>(msg::programs::brick_op, msg::terminate, request,
                                          lane.now() + std::chrono::seconds(30)));
    if (reply.op_ret != 0) return fail(static_cast<Errno>(reply.op_errno), {}, reply.op_errstr);
    return Void{};
  };
  return with_connection(lane, Endpoint::unix_socket(socket), {}, {}, "gf_attach", ask);
}

int run(int argc, char** argv) {
  if (argc == 2 && std::string_view(argv[1]) == "--version")
    return std::puts(places::version_text) < 0 ? 1 : 0;
  if (argc != 4 || std::string_view(argv[1]) != "-d") {
    std::fputs(
        "Usage: gf_attach -d SOCKET BRICK\n"
        "Stops a brick. Each brick has a process of its own, so none can be attached to another;\n"
        "start a brick with 'gluster volume start VOLUME force'.\n",
        stderr);
    return 1;
  }
  ::signal(SIGPIPE, SIG_IGN);
  Result<Void> stopped = Void{};
  RealLane lane;
  lane.spawn([&] {
    stopped = stop_brick(lane, argv[2], argv[3]);
    lane.stop();
  });
  lane.run();
  if (stopped) return std::puts("OK") < 0 ? 1 : 0;
  std::fprintf(stderr, "gf_attach: cannot stop %s: %s\n", argv[3],
               describe(stopped.error()).c_str());
  return 1;
}

}  // namespace
}  // namespace ashlar

int main(int argc, char** argv) { return ashlar::run(argc, argv); }
