#pragma once

#include <fcntl.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "rpc/transport/sim.h"
#include "tests/lib/places.h"
#include "tests/unit/sim/sim_graph.h"
#include "tests/unit/xlators/temporary_brick.h"

namespace ashlar {

/// Between the group's translator and a child: counts fops, and lets a test come between.
class Gate final : public EveryFopXlator<Gate> {
 public:
  using EveryFopXlator<Gate>::EveryFopXlator;

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    Result<typename F::Reply> reply = answer(call, op);
    if (on_reply) on_reply(reply ? reply->xdata : reply.error().xdata);
    return reply;
  }
  template <class F>
  Result<typename F::Reply> answer(Call& call, F& op) {
    ++count;
    seen.emplace_back(F::name);
    if (on_xdata) on_xdata(op.xdata);
    if (before) {
      if (const Errno code = before(F::name); code != Errno::ok) return raise(code);
    }
    if constexpr (AnyOf<F, Read, Rchecksum, Write>)
      if (const Errno code = on_bytes ? on_bytes(F::name, op.offset, size_of(op)) : Errno::ok;
          code != Errno::ok)
        return raise(code);
    if constexpr (std::same_as<F, Write>)
      if (write_bytes_max < op.data.size()) op.data = op.data.slice(0, write_bytes_max);
    Result<typename F::Reply> reply = next(call, op);
    if constexpr (std::same_as<F, Read>)
      if (reply && on_read) on_read(op, *reply);
    if constexpr (std::same_as<F, Getxattr>)
      if (reply && on_getxattr) on_getxattr(op, reply->dict);
    if (after) {
      if (const Errno code = after(F::name); code != Errno::ok) return raise(code);
    }
    return reply;
  }

  std::size_t count = 0;
  std::vector<std::string> seen;
  /// May suspend. ok: the fop goes on; else it fails with this.
  std::function<Errno(std::string_view)> before, after;
  /// As `before`, for reads, checksums and writes: the fop, its offset and its size.
  std::function<Errno(std::string_view, std::uint64_t, std::uint64_t)> on_bytes;
  /// The brick writes no more than this of each write, as a disk does that becomes full.
  std::size_t write_bytes_max = SIZE_MAX;
  /// May change the xdata of a request.
  std::function<void(Dict&)> on_xdata;
  /// May change the xdata of a reply or an error.
  std::function<void(Dict&)> on_reply;
  /// May change the result of a getxattr.
  std::function<void(const Getxattr&, Dict&)> on_getxattr;
  /// May change the reply of a read.
  std::function<void(const Read&, Read::Reply&)> on_read;

 private:
  static std::uint64_t size_of(const Read& op) { return op.size; }
  static std::uint64_t size_of(const Rchecksum& op) { return op.len; }
  static std::uint64_t size_of(const Write& op) { return op.data.size(); }
};

/// The bricks of one replica or disperse group (protocol/server, index, locks, posix on real directories), on
/// one simulated lane and network. The modules are those of the build tree.
class SimGroup {
 public:
  struct Plan {
    std::size_t bricks = 3;
    bool has_arbiter = false;
    std::size_t redundancy = 0;  ///< Not 0: of a disperse group.
    OptionMap options = {};      ///< Of the group's translator.
    bool has_times = false;      ///< Clients stamp their changes.
    std::size_t subvolumes = 1;  ///< More than one: the bricks form groups below distribute.
    std::vector<std::string> above = {};  ///< Types of translators above utime, lowest first.
    /// Returns further options of a brick's protocol/server.
    std::function<OptionMap(std::size_t)> server_options = {};
    bool has_thin_arbiter = false;  ///< The last of three bricks is a thin arbiter.
    bool has_delegations = false;   ///< Bricks have features/delegations above their index.
  };

  static constexpr const char* volume_id = "11111111-2222-4333-8444-555555555555";
  static constexpr const char* node_uuid = "12345678-1234-1234-1234-123456789012";

  SimGroup(SimLane& lane, Plan plan)
      : network(lane), lane_(lane), plan_(std::move(plan)), loader_(places::built_xlators()) {
    static const XlatorModule gate = {xlator_abi_hash(), "test/gate", &XlatorFactory<Gate>::make,
                                      &XlatorFactory<Gate>::options};
    loader_.add(gate);
    for (std::size_t i = 0; i < plan_.bricks; ++i) bricks_.push_back(std::make_unique<Brick>());
  }

  bool can_run() const { return bricks_.front()->directory.exists(); }
  std::size_t size() const { return bricks_.size(); }
  bool is_dispersed() const { return plan_.redundancy > 0; }
  bool has_data(std::size_t brick) const { return !plan_.has_arbiter || brick != 2; }
  const std::string& path(std::size_t brick) const { return bricks_[brick]->directory.path(); }
  static std::string host(std::size_t brick) { return "host" + std::to_string(brick); }
  static std::string child(std::size_t brick) { return "vol-client-" + std::to_string(brick); }
  bool is_up(std::size_t brick) const { return bricks_[brick]->graph != nullptr; }

  void start(std::size_t brick) {
    Brick& one = *bricks_[brick];
    if (one.graph) return;
    const std::string& path = one.directory.path();
    GraphSpec spec = {{"storage",
                       "storage/posix",
                       {{"directory", path},
                        {"health-check-interval", "0"},
                        {"hostname", "simulated"},
                        {"glusterd-uuid", node_uuid}},
                       {}}};
    if (plan_.has_arbiter && brick == 2)
      spec.push_back({"arbiter", "features/arbiter", {}, {"storage"}});
    if (plan_.has_thin_arbiter && brick == 2)
      spec.push_back({"thin-arbiter", "features/thin-arbiter", {}, {"storage"}});
    spec.push_back({"locks", "features/locks", {}, {spec.back().name}});
    spec.push_back({plan_.has_delegations ? "index" : "/brick",
                    "features/index",
                    {{"index-base", path + "/.glusterfs/indices"},
                     {"mount-id", "boot-" + std::to_string(one.boots)},
                     {"record-clean-stop", "off"},
                     {"xattrop-dirty-watchlist", "trusted.afr.dirty"},
                     {"xattrop-pending-watchlist", "trusted.afr.vol-"}},
                    {"locks"}});
    if (plan_.has_delegations)
      spec.push_back({"/brick",
                      "features/delegations",
                      {{"grant", "none"}, {"lease-file", path + "/.glusterfs/leases"}},
                      {"index"}});
    spec.push_back({"server",
                    "protocol/server",
                    {{"transport-type", "sim"},
                     {"transport.sim.name", host(brick)},
                     {"auth.addr./brick.allow", "*"}},
                    {"/brick"}});
    if (plan_.server_options) spec.back().options.merge(plan_.server_options(brick));
    // The tests remove recent changes from the bricks, which no checkpoint may have covered.
    spec.back().options.try_emplace("ashlar.checkpoints", "requested");
    one.graph = ashlar::start_graph(lane_, loader_, spec);
    one.directory.forget_times();
  }
  void start_all() {
    for (std::size_t brick = 0; brick < size(); ++brick) start(brick);
  }
  /// Its clients lose it at once. Suspends.
  void stop(std::size_t brick) {
    network.cut(host(brick));
    std::unique_ptr<Graph> graph = std::move(bricks_[brick]->graph);
    if (graph) graph->stop();
  }
  /// As stop(), but the brick starts unverified. The test removes what the brick is to lose.
  void cut_power(std::size_t brick) {
    stop(brick);
    ++bricks_[brick]->boots;
  }
  void stop_all() {
    for (std::size_t brick = 0; brick < size(); ++brick) stop(brick);
  }

  /// protocol/client, a Gate and the group's translator; utime where clients stamp. The names of
  /// its links are those of the hosts, followed by `suffix`, such as "@holder".
  std::unique_ptr<Graph> start_client(OptionMap more = {}, const std::string& suffix = "") {
    GraphSpec spec;
    XlatorSpec top{"vol-replicate-0", "cluster/replicate", plan_.options, {}};
    if (plan_.redundancy > 0) {
      top.name = "vol-disperse-0";
      top.type = "cluster/disperse";
      top.options["redundancy"] = std::to_string(plan_.redundancy);
    } else {
      top.options.insert(
          {{"volume-id", volume_id}, {"use-anonymous-inode", "yes"}});  // as glusterd does
    }
    if (plan_.has_arbiter) top.options["arbiter-count"] = "1";
    for (const auto& [option, value] : more) top.options[option] = value;
    std::string names;
    XlatorSpec distribute{"vol-dht", "cluster/distribute", {{"min-free-disk", "0"}}, {}};
    for (std::size_t brick = 0; brick < size(); ++brick) {
      const OptionMap options = {{"transport-type", "sim"},
                                 {"remote-host", host(brick) + suffix},
                                 {"remote-subvolume", "/brick"}};
      const std::string leaf = "leaf-" + std::to_string(brick);
      spec.push_back({leaf, "protocol/client", options, {}});
      spec.push_back({child(brick), "test/gate", {}, {leaf}});
      top.children.push_back(child(brick));
      if (top.children.size() < size() / plan_.subvolumes) continue;
      if (plan_.has_thin_arbiter) link_thin_arbiter(top, spec);
      spec.push_back(top);
      distribute.children.push_back(top.name);
      top.children.clear();
      ++top.name.back();
    }
    if (plan_.subvolumes > 1) spec.push_back(distribute);
    if (!more.contains("iam-self-heal-daemon")) {
      if (plan_.has_times) spec.push_back({"utime", "features/utime", {}, {spec.back().name}});
      for (const std::string& type : plan_.above)
        spec.push_back({type, type, {}, {spec.back().name}});
    }
    return ashlar::start_graph(lane_, loader_, spec);
  }
  static Gate& gate(Graph& client, std::size_t brick) {
    return static_cast<Gate&>(*client.find(child(brick)));
  }

  Xlator& server(std::size_t brick) { return *bricks_[brick]->graph->find("server"); }
  std::size_t locks(std::size_t brick) { return locks_of(*bricks_[brick]->graph->find("locks")); }

  SimNetwork network;

 private:
  static void link_thin_arbiter(XlatorSpec& set, GraphSpec& spec) {
    set.options["thin-arbiter"] = host(2) + ":/brick";
    set.options["afr-pending-xattr"] = child(0) + "," + child(1) + ",vol-ta-2";
    spec.push_back({set.name + "-thin-arbiter", "cluster/thin-arbiter-link", {}, {child(2)}});
    set.children.pop_back();
  }

  struct Brick {
    TemporaryBrick directory;
    std::unique_ptr<Graph> graph;
    std::size_t boots = 0;
  };

  SimLane& lane_;
  const Plan plan_;
  XlatorLoader loader_;
  std::vector<std::unique_ptr<Brick>> bricks_;
};

/// What one application does through a client graph.
class GroupClient {
 public:
  GroupClient(Graph& graph, std::uint64_t owner) : graph_(&graph), owner_(owner) {}

  template <class F>
  Result<typename F::Reply> send(F op) {
    Call call{.pid = static_cast<std::int32_t>(owner_), .lk_owner = LkOwner::from_number(owner_)};
    return graph_->top().fop(call, op);
  }
  Graph& graph() const { return *graph_; }
  InodePtr root() const { return graph_->inodes().root(); }
  InodePtr inode(const Iatt& iatt) const { return graph_->inodes().intern(iatt); }

  Result<Lookup::Reply> lookup(const InodePtr& parent, const std::string& name) {
    return send(Lookup{.loc = Loc::of(parent, name)});
  }
  Result<Lookup::Reply> lookup(const std::string& name) { return lookup(root(), name); }
  Result<Create::Reply> create(const InodePtr& parent, const std::string& name,
                               std::int32_t flags = 02 /* O_RDWR */) {
    Create op{.loc = Loc::of(parent, name), .flags = flags | 0100, .mode = 0644};
    op.xdata.set_gfid(keys::gfid_req, graph_->lane().new_gfid());
    return send(op);
  }
  Result<Create::Reply> create(const std::string& name) { return create(root(), name); }
  Result<Mkdir::Reply> mkdir(const InodePtr& parent, const std::string& name) {
    Mkdir op{.loc = Loc::of(parent, name), .mode = 0755};
    op.xdata.set_gfid(keys::gfid_req, graph_->lane().new_gfid());
    return send(op);
  }
  Result<Write::Reply> write(const FdPtr& fd, std::uint64_t offset, std::string_view bytes) {
    return send(Write{.fd = fd, .offset = offset, .data = Payload(IoBuf::copy_of(bytes))});
  }
  Result<std::string> read(const FdPtr& fd, std::uint64_t offset = 0, std::uint32_t size = 4096) {
    TRY(const Read::Reply reply, send(Read{.fd = fd, .offset = offset, .size = size}));
    return reply.data.to_string();
  }
  /// The whole content, by name.
  Result<std::string> content(const InodePtr& parent, const std::string& name) {
    TRY(const Lookup::Reply found, lookup(parent, name));
    TRY(const Open::Reply opened, send(Open{.loc = Loc::of(inode(found.stat)), .flags = 0}));
    return read(opened.fd, 0, 1 << 20);
  }
  Result<std::string> content(const std::string& name) { return content(root(), name); }
  Result<std::vector<std::string>> list(const InodePtr& directory) {
    TRY(const Opendir::Reply opened, send(Opendir{.loc = Loc::of(directory)}));
    std::vector<std::string> names;
    std::uint64_t offset = 0;
    for (;;) {
      TRY(const Readdir::Reply reply,
          send(Readdir{.fd = opened.fd, .offset = offset, .size = 4096}));
      for (const DirEntry& entry : reply.entries) {
        offset = entry.d_off;
        if (entry.name != "." && entry.name != "..") names.push_back(entry.name);
      }
      if (reply.at_end || reply.entries.empty()) break;
    }
    std::ranges::sort(names);
    return names;
  }

 private:
  Graph* graph_;
  std::uint64_t owner_;
};

inline void make_file(GroupClient& client, const InodePtr& parent, const std::string& name,
                      const std::string& content) {
  const auto made = client.create(parent, name);
  ASSERT_TRUE(made) << describe(made.error());
  if (content.empty()) return;
  ASSERT_TRUE(client.write(made->fd, 0, content));
}
inline void make_file(GroupClient& client, const std::string& name, const std::string& content) {
  make_file(client, client.root(), name, content);
}

/// Null when it cannot be made.
inline InodePtr make_directory(GroupClient& client, const InodePtr& parent,
                               const std::string& name) {
  EXPECT_TRUE(client.mkdir(parent, name)) << name;
  const auto found = client.lookup(parent, name);
  return found ? client.inode(found->stat) : InodePtr();
}

/// Null when the file is not there, or does not open.
inline FdPtr open_file(GroupClient& client, const std::string& name) {
  const auto found = client.lookup(name);
  if (!found) return {};
  const auto opened = client.send(Open{.loc = Loc::of(client.inode(found->stat)), .flags = O_RDWR});
  return opened ? opened->fd : FdPtr();
}

}  // namespace ashlar
