#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <string>

#include "core/runtime/real_lane.h"
#include "rpc/client.h"
#include "rpc/server.h"
#include "rpc/shm/link.h"
#include "tests/unit/body_ref.h"

namespace ashlar {

inline constexpr msg::ProgramId repeat_id{79, 1};

/// Gives arguments back.
class Repeat final : public Program {
 public:
  Repeat() : Program(repeat_id, "repeat") {}
  void serve(IncomingCall& call) override {
    XdrWriter out = call.begin_reply();
    out.raw(call.arguments());
    call.reply(std::move(out));
  }
};

/// What comes back for `size` letters, each other than its neighbours.
inline bool answers(Connection& connection, std::size_t size) {
  std::string text(size, ' ');
  for (std::size_t i = 0; i < size; ++i) text[i] = static_cast<char>('a' + (i * 7 + size) % 26);
  XdrWriter out = connection.begin_call(repeat_id, 1, Call{});
  out.raw(std::as_bytes(std::span(text)));
  const auto reply = connection.call(std::move(out), {}, {});
  return reply && std::ranges::equal(reply->results, std::as_bytes(std::span(text)));
}

/// Runs `body` as a client of a server on this host that serves `program`, and near links.
inline void with_local_server(Program& program, BodyRef<Connection&, RpcServer&> body) {
  RealLane lane;
  LocalLinkProgram near_links;
  lane.spawn([&] {
    RpcServer server(lane, "server", {}, {});
    server.add(program);
    server.add(near_links);
    Result<Endpoint> at = server.listen(Endpoint::tcp("127.0.0.1", 0));
    ASSERT_TRUE(at) << describe(at.error());
    EXPECT_TRUE(
        with_connection(lane, *at, {}, {}, "client", [&](Connection& connection) -> Result<Void> {
          connection.trust();
          server.for_each([](Connection& other) { other.trust(); });
          body(connection, server);
          return Void{};
        }));
    server.stop();
    lane.stop();
  });
  lane.run();
}

}  // namespace ashlar
