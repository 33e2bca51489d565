#pragma once

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/xattr.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "protocol/cluster/clones.h"
#include "tests/unit/body_ref.h"
#include "tests/unit/sim/sim_brick.h"

namespace ashlar::shard {

/// Stands below the translator under test, and fails one request.
class Faults final : public EveryFopXlator<Faults> {
 public:
  using EveryFopXlator<Faults>::EveryFopXlator;
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    // The bricks share extents, but the two files of a copy are on different ones.
    if constexpr (std::same_as<F, Ipc>)
      if (clones::is_query(op)) return clones::answer(clones::Support::shares);
    if (std::same_as<F, CopyFileRange>) return raise(Errno::xdev);
    if (countdown > 0 && --countdown == 0) return raise(Errno::io, "as the test wants it");
    if (before) before(F::name);
    Result<typename F::Reply> reply = next(call, op);
    if (after) after(F::name);
    if constexpr (std::same_as<F, Write>)
      if (reply) reply->xdata.merge(write_xdata);
    return reply;
  }
  Dict write_xdata;                              ///< Is added to the reply to each write.
  std::function<void(std::string_view)> before;  ///< Gets the name of each fop. May suspend.
  std::function<void(std::string_view)> after;   ///< The same, before each reply.
  int countdown = 0;                             ///< The request that fails; 0: none.

  static const XlatorModule& module() {
    static const XlatorModule faults = {xlator_abi_hash(), "test/faults",
                                        &XlatorFactory<Faults>::make,
                                        &XlatorFactory<Faults>::options};
    return faults;
  }
};

/// A distributed volume of two real bricks, with small blocks, and as many clients as a test wants.
class ShardTest : public testing::Test {
 public:
  static constexpr std::uint64_t block = 65536;

  void with_volume(BodyRef<> body, std::uint64_t seed = 1) {
    log_sink::set_level(LogLevel::error);
    lane = std::make_unique<SimLane>(seed);
    SimNetwork network(*lane);
    for (const char* host : {"one", "two"})
      bricks.push_back(std::make_unique<SimBrick>(*lane, host));
    const bool can_run = bricks.front()->can_run();
    if (can_run) {
      lane->spawn([&] {
        for (auto& brick : bricks) brick->start();
        body();
        for (auto& graph : graphs)
          if (graph) graph->stop();
        graphs.clear();
        this_fiber::sleep_for(std::chrono::seconds(1));
        for (auto& brick : bricks) EXPECT_EQ(brick->locks(), 0u) << "locks are left";
        for (auto& brick : bricks) brick->stop();
      });
      lane->run();
    }
    bricks.clear();
    lane.reset();
    if (!can_run) GTEST_SKIP() << "needs root and a file system with trusted.* and user.* xattrs";
  }

  SimClient client(bool is_sharded = true) {
    GraphSpec spec;
    for (std::size_t i = 0; i < bricks.size(); ++i) {
      const std::string name = "leaf" + std::to_string(i);
      spec.push_back(bricks[i]->leaf(name, {{"ashlar.reconnect-wait", "0"}}));
      spec.back().options["remote-host"] += link_suffix;
      if (!above_leaves) continue;
      spec.back().name += "-itself";
      spec.push_back({name, above_leaves->type, {}, {spec.back().name}});
    }
    spec.push_back({"dht", cluster_type, {}, {"leaf0", "leaf1"}});
    spec.push_back({"faults", "test/faults", {}, {"dht"}});
    if (is_sharded)
      spec.push_back(
          {"shard", "features/shard", {{"shard-block-size", std::to_string(block)}}, {"faults"}});
    spec.push_back({"utime", "features/utime", {}, {is_sharded ? "shard" : "faults"}});
    XlatorLoader loader(places::built_xlators());
    loader.add(Faults::module());
    if (above_leaves) loader.add(*above_leaves);
    auto built = Graph::build(spec, loader, *lane, 0, 4096);
    EXPECT_TRUE(built) << describe(built.error());
    Graph& graph = *graphs.emplace_back(std::move(*built));
    auto up = std::make_shared<bool>(false);
    graph.on_event([up](const Event& event) { *up |= std::holds_alternative<ChildUp>(event); });
    EXPECT_TRUE(graph.start());
    for (int i = 0; i < 300 && !*up; ++i) this_fiber::sleep_for(std::chrono::milliseconds(100));
    EXPECT_TRUE(*up) << "the volume does not come up";
    SimClient made(graph, graphs.size());
    EXPECT_TRUE(made.send(Lookup{.loc = Loc::of(made.root())}));
    return made;
  }
  /// The client is gone.
  void stop(std::size_t number) {
    graphs[number]->stop();
    graphs[number].reset();
  }

  static FdPtr create(SimClient& client, const std::string& name, int flags = O_RDWR | O_EXCL) {
    const auto made = client.create(name, flags | O_CREAT, client.lane().new_gfid());
    EXPECT_TRUE(made) << describe(made.error());
    return made ? made->fd : FdPtr();
  }
  static FdPtr open(SimClient& client, const std::string& name, int flags = O_RDWR) {
    const auto found = client.lookup(name);
    EXPECT_TRUE(found) << describe(found.error());
    if (!found) return {};
    const auto opened =
        client.send(Open{.loc = Loc::of(client.inode(found->stat)), .flags = flags});
    EXPECT_TRUE(opened) << describe(opened.error());
    return opened ? opened->fd : FdPtr();
  }
  static void write(SimClient& client, const FdPtr& fd, std::uint64_t offset,
                    std::string_view text) {
    const auto written = client.write(fd, offset, text);
    ASSERT_TRUE(written) << describe(written.error());
    EXPECT_EQ(written->written, text.size());
  }
  static std::string read(SimClient& client, const FdPtr& fd, std::uint64_t offset = 0,
                          std::uint32_t size = 1 << 20) {
    const auto bytes = client.read(fd, offset, size);
    EXPECT_TRUE(bytes) << describe(bytes.error());
    return bytes.value_or("failed");
  }
  static std::uint64_t size_of(SimClient& client, const std::string& name) {
    const auto found = client.lookup(name);
    EXPECT_TRUE(found) << describe(found.error());
    return found ? found->stat.size : UINT64_MAX;
  }
  /// Different wherever one looks.
  static std::string pattern(std::size_t size, unsigned seed = 1) {
    std::string text(size, '\0');
    for (std::size_t i = 0; i < size; ++i)
      text[i] = static_cast<char>(1 + (i * 7 + i / 251 + seed * 31) % 255);
    return text;
  }

  /// Path of a file on the brick that has its data; empty when none has.
  std::string on_brick(const std::string& path) const {
    for (const auto& brick : bricks) {
      struct stat st;
      const std::string full = brick->path() + "/" + path;
      if (::lstat(full.c_str(), &st) == 0 && (st.st_mode & 07777) != S_ISVTX) return full;
    }
    return {};
  }
  std::string shard_of(const FdPtr& fd, std::uint64_t index) const {
    return on_brick(".shard/" + fd->gfid().text() + "." + std::to_string(index));
  }
  static std::string bytes_of(const std::string& path) {
    std::ifstream in(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
  }
  static std::string xattr_of(const std::string& path, const char* name) {
    char value[256];
    const ssize_t size = ::lgetxattr(path.c_str(), name, value, sizeof value);
    return size < 0 ? std::string() : std::string(value, static_cast<std::size_t>(size));
  }
  /// Shards and marks on all bricks.
  std::size_t shards() const {
    std::size_t count = 0;
    for (const auto& brick : bricks) {
      const std::filesystem::path top = brick->path() + "/.shard";
      if (!std::filesystem::exists(top)) continue;
      for (const auto& entry : std::filesystem::recursive_directory_iterator(top))
        count += entry.is_regular_file();
    }
    return count;
  }

  std::unique_ptr<SimLane> lane;
  std::vector<std::unique_ptr<SimBrick>> bricks;
  std::vector<std::unique_ptr<Graph>> graphs;
  std::string cluster_type = "cluster/distribute";  ///< What joins the bricks in the next clients.
  std::string link_suffix;  ///< "@who": the network tells the next clients apart from others.
  const XlatorModule* above_leaves = nullptr;  ///< The next clients have one above each leaf.
};

}  // namespace ashlar::shard
