#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "rpc/transport/sim.h"
#include "tests/lib/places.h"
#include "tests/unit/sim/sim_graph.h"
#include "tests/unit/xlators/temporary_brick.h"

namespace ashlar {

/// A brick process (protocol/server, locks, posix on a real directory) and its clients
/// (protocol/client), all on one simulated lane and network. The modules are those of the build
/// tree.
class SimBrick {
 public:
  static constexpr const char* name = "/brick";
  static constexpr const char* host = "server";

  explicit SimBrick(SimLane& lane, std::string own_host = host)
      : lane_(lane), host_(std::move(own_host)), loader_(places::built_xlators()) {}

  bool can_run() const { return directory_.exists(); }
  const std::string& path() const { return directory_.path(); }

  void start() {
    const OptionMap storage = {{"directory", path()},
                               {"health-check-interval", "0"},
                               {"hostname", "simulated"},
                               {"glusterd-uuid", host_}};
    const OptionMap server = {{"transport-type", "sim"},
                              {"transport.sim.name", host_},
                              {std::string("auth.addr.") + name + ".allow", "*"}};
    graph_ = start_graph(lane_, loader_,
                         {{"storage", "storage/posix", storage, {}},
                          {name, "features/locks", {}, {"storage"}},
                          {"server", "protocol/server", server, {name}}});
  }
  bool is_running() const { return graph_ != nullptr; }
  void stop() {
    if (graph_) graph_->stop();
    graph_.reset();
  }
  std::unique_ptr<Graph> start_client(OptionMap options = {}) {
    return start_graph(lane_, loader_, {leaf("leaf", std::move(options))});
  }
  /// A client's end of the brick, for graphs of several bricks.
  XlatorSpec leaf(std::string leaf_name, OptionMap options = {}) const {
    options["transport-type"] = "sim";
    options["remote-host"] = host_;
    options["remote-subvolume"] = name;
    return {std::move(leaf_name), "protocol/client", std::move(options), {}};
  }

  /// What clients have open on the brick.
  std::size_t open_fds() {
    std::size_t count = 0;
    graph_->inodes().for_each([&](Inode& inode) { count += inode.open_fds(); });
    return count;
  }
  std::size_t locks() { return locks_of(*graph_->find(name)); }

 private:
  SimLane& lane_;
  const std::string host_;
  XlatorLoader loader_;
  TemporaryBrick directory_;
  std::unique_ptr<Graph> graph_;
};

/// What one application does through a client graph.
class SimClient {
 public:
  SimClient(Graph& graph, std::uint64_t owner) : graph_(graph), owner_(owner) {}

  template <class F>
  Result<typename F::Reply> send(F op) {
    Call call{.pid = static_cast<std::int32_t>(owner_), .lk_owner = LkOwner::from_number(owner_)};
    return graph_.top().fop(call, op);
  }
  Lane& lane() const { return graph_.lane(); }
  InodePtr root() { return graph_.inodes().root(); }
  InodePtr inode(const Iatt& iatt) { return graph_.inodes().intern(iatt); }
  /// A number below `bound`.
  std::uint64_t draw(std::uint64_t bound) { return lane().random() % bound; }

  Result<Lookup::Reply> lookup(const std::string& file) {
    return send(Lookup{.loc = Loc::of(root(), file)});
  }
  Result<Create::Reply> create(const std::string& file, std::int32_t flags, const Gfid& gfid) {
    Create op{.loc = Loc::of(root(), file), .flags = flags, .mode = 0644};
    op.xdata.set_gfid(keys::gfid_req, gfid);
    return send(op);
  }
  Result<Write::Reply> write(const FdPtr& fd, std::uint64_t offset, std::string_view bytes) {
    return send(Write{.fd = fd, .offset = offset, .data = Payload(IoBuf::copy_of(bytes))});
  }
  Result<std::string> read(const FdPtr& fd, std::uint64_t offset, std::uint32_t size) {
    TRY(const Read::Reply reply, send(Read{.fd = fd, .offset = offset, .size = size}));
    return reply.data.to_string();
  }
  /// Of the whole file.
  Result<Lk::Reply> lock(const FdPtr& fd, std::uint32_t type, LockCmd cmd = LockCmd::setlkw) {
    return send(Lk{.fd = fd, .cmd = cmd, .flock = {.type = type}});
  }

 private:
  Graph& graph_;
  const std::uint64_t owner_;
};

}  // namespace ashlar
