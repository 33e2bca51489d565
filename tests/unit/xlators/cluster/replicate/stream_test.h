#pragma once

#include <algorithm>
#include <fstream>
#include <iterator>
#include <string>

#include "tests/unit/body_ref.h"
#include "tests/unit/xlators/cluster/common/group_test.h"

namespace ashlar {

/// An application that writes a large file to a replica set through write-behind.
class StreamTest : public GroupTest {
 public:
  static constexpr std::size_t mib = 1 << 20;

  static SimGroup::Plan with_write_behind(SimGroup::Plan plan = {}) {
    plan.options.insert({"quorum-type", "auto"});
    plan.above = {"performance/write-behind"};
    return plan;
  }
  /// Runs `body` with a client that has the new file "f" open. False where bricks cannot be made.
  bool with_file(std::uint64_t seed, const SimGroup::Plan& plan,
                 BodyRef<SimGroup&, GroupClient&, const FdPtr&> body) {
    return simulate(seed, plan, [&](SimGroup& group) {
      group.network.faults.splits = false;
      group.network.faults.window_bytes = 16 * mib;
      const auto graph = group.start_client();
      settle();
      {
        GroupClient client(*graph, 1);
        const auto made = client.create("f");
        EXPECT_TRUE(made);
        if (made) body(group, client, made->fd);
      }
      graph->stop();
    });
  }

  /// Has no zero byte, and no two pages are equal within 251 of them.
  static std::string content(std::size_t size) {
    std::string bytes;
    while (bytes.size() < size)
      bytes.append(4096, static_cast<char>(1 + bytes.size() / 4096 % 251));
    bytes.resize(size);
    return bytes;
  }
  /// Writes `bytes` from `offset` on, as the kernel does, and closes the file.
  static Result<Void> write_stream(GroupClient& client, const FdPtr& fd, std::string_view bytes,
                                   std::size_t offset = 0) {
    constexpr std::size_t request_bytes = 128 << 10;
    for (; offset < bytes.size(); offset += request_bytes)
      TRY_VOID(client.write(fd, offset, bytes.substr(offset, request_bytes)));
    TRY_VOID(client.send(Flush{.fd = fd}));
    return Void{};
  }
  static std::string on_brick(SimGroup& group, std::size_t brick) {
    const std::string path = group.path(brick) + "/f";
    std::string bytes(std::filesystem::file_size(path), '\0');
    std::ifstream(path, std::ios::binary).read(bytes.data(), std::ssize(bytes));
    return bytes;
  }
  /// Whether the brick's copy has a dirty count or blames another brick.
  static bool needs_heal(SimGroup& group, std::size_t brick) {
    const auto is_set = [&](const std::string& name) {
      std::string counters(12, '\0');
      const std::string path = group.path(brick) + "/f";
      return ::getxattr(path.c_str(), ("trusted.afr." + name).c_str(), counters.data(), 12) > 0 &&
             counters != std::string(12, '\0');
    };
    bool found = is_set("dirty");
    for (std::size_t other = 0; other < group.size(); ++other)
      found = found || is_set(SimGroup::child(other));
    return found;
  }
  static void expect_everywhere(SimGroup& group, const std::string& bytes) {
    settle();
    for (std::size_t brick = 0; brick < group.size(); ++brick) {
      EXPECT_TRUE(on_brick(group, brick) == (group.has_data(brick) ? bytes : "")) << brick;
      EXPECT_FALSE(needs_heal(group, brick)) << brick;
    }
  }
};

}  // namespace ashlar
