#pragma once

#include "core/check.h"
#include "tests/unit/body_ref.h"
#include "tests/unit/xlators/mount/fuse/kernel_side.h"
#include "tests/unit/xlators/xlator_test.h"
#include "xlators/mount/fuse/fuse_bridge.h"

namespace ashlar {

/// A FuseBridge between a scripted graph and a scripted kernel.
class FuseTest : public testing::Test {
 public:
  static constexpr std::uint64_t root = 1;

  struct OneGraph {
    std::unique_ptr<Graph> graph;
    FakeChild* child = nullptr;
  };

  /// Runs `body` on a fiber while the bridge serves; the handshake is done.
  void with(const MountOptions& options, BodyRef<> body) {
    lane.spawn([&] {
      first = make_graph(0);
      child = first.child;
      script_lookups(*child);
      bridge = std::make_unique<FuseBridge>(lane, options);
      kernel = std::make_unique<KernelSide>(lane);
      const Result<Void> used = bridge->use(*first.graph);
      EXPECT_TRUE(used) << describe(used.error());
      const std::uint64_t init = send_init();
      const Result<Void> attached = bridge->attach(kernel->daemon_end());
      EXPECT_TRUE(attached) << describe(attached.error());
      handshake = kernel->receive(init).as<fuse_init_out>();
      child->seen.clear();
      body();
      bridge->close();
      bridge.reset();
      kernel.reset();
      if (first.graph) first.graph->stop();
      first = {};
      lane.stop();
    });
    lane.run();
  }

  OneGraph make_graph(std::uint32_t id) {
    static const XlatorModule fake = {xlator_abi_hash(), "test/fake",
                                      &XlatorFactory<FakeChild>::make,
                                      &XlatorFactory<FakeChild>::options};
    XlatorLoader loader("");
    loader.add(fake);
    auto built = Graph::build({{"child", "test/fake", {}, {}}}, loader, lane, id, 1024);
    check(built.has_value() && (*built)->start().has_value(), "the scripted graph starts");
    OneGraph made;
    made.graph = std::move(*built);
    made.child = static_cast<FakeChild*>(made.graph->find("child"));
    return made;
  }

  /// Attributes of the object that the tests call `number`.
  static Iatt iatt(std::uint8_t number, std::uint32_t mode = S_IFREG | 0644) {
    Iatt out;
    out.gfid = Gfid::reserved(number);
    out.ino = number;
    out.mode = mode;
    out.nlink = 1;
    out.size = 5;
    return out;
  }
  /// Names "f2" … are files with that number, "d2" … directories; nothing else is there.
  static void script_lookups(FakeChild& child) {
    child.on<Lookup>([](Call&, Lookup& op) -> Result<Lookup::Reply> {
      if (op.loc.name.empty()) {
        const bool is_dir = op.loc.inode->is_dir() || op.loc.inode->is_root();
        Iatt stat = iatt(0, is_dir ? S_IFDIR | 0755 : S_IFREG | 0644);
        stat.gfid = op.loc.inode->gfid();
        return Lookup::Reply{.stat = stat};
      }
      if (op.loc.name.size() < 2 || (op.loc.name[0] != 'f' && op.loc.name[0] != 'd'))
        return fail(Errno::noent);
      const auto number = static_cast<std::uint8_t>(std::stoi(op.loc.name.substr(1)));
      return Lookup::Reply{
          .stat = iatt(number, op.loc.name[0] == 'd' ? S_IFDIR | 0755 : S_IFREG | 0644)};
    });
  }
  /// Opens succeed.
  static void script_opens(FakeChild& child) {
    child.on<Open>([](Call& call, Open& op) -> Result<Open::Reply> {
      return Open::Reply{.fd = FdPtr(new Fd(op.loc.inode, op.flags, call.pid))};
    });
  }

  std::uint64_t lookup(const std::string& name) {
    const auto answer = kernel->ask(FUSE_LOOKUP, root, KernelSide::name(name));
    EXPECT_EQ(answer.error, 0);
    return answer.as<fuse_entry_out>().nodeid;
  }
  std::uint64_t open(std::uint64_t node, int flags) {
    fuse_open_in in{};
    in.flags = static_cast<std::uint32_t>(flags);
    const auto answer = kernel->ask(FUSE_OPEN, node, KernelSide::bytes_of(in));
    EXPECT_EQ(answer.error, 0);
    return answer.as<fuse_open_out>().fh;
  }

  RealLane lane;
  OneGraph first;
  FakeChild* child = nullptr;
  std::unique_ptr<FuseBridge> bridge;
  std::unique_ptr<KernelSide> kernel;
  fuse_init_out handshake{};
  std::uint32_t kernel_minor = 36;  ///< The version of the protocol.

 private:
  std::uint64_t send_init() {
    fuse_init_in in{};
    in.major = FUSE_KERNEL_VERSION;
    in.minor = kernel_minor;
    in.max_readahead = 131072;
    in.flags = 0xffffffff & ~FUSE_INIT_EXT;
    return kernel->send(FUSE_INIT, 0, KernelSide::bytes_of(in));
  }
};

}  // namespace ashlar
