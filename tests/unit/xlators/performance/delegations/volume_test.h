// A volume with the graphs that glusterd generates, on a simulated network with a fixed delay.
#pragma once

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <algorithm>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/implicit_xlators.h"
#include "rpc/transport/sim.h"
#include "tests/lib/places.h"
#include "tests/unit/body_ref.h"
#include "tests/unit/sim/sim_graph.h"
#include "tests/unit/xlators/temporary_brick.h"
#include "volfiles/generate.h"

namespace ashlar::delegation_test {

using namespace std::chrono_literals;

inline constexpr Nanos round_trip = 100ms;

/// Stands in for a brick's io-stats, and counts its fops other than RENEW.
class Counter final : public EveryFopXlator<Counter> {
 public:
  using EveryFopXlator<Counter>::EveryFopXlator;
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if (!std::same_as<F, Ipc>) ++fops;
    return next(call, op);
  }
  std::size_t fops = 0;
};

/// A program on one client. It sends the fops that the kernel would, and expects them to succeed
/// unless it uses attempt().
class App {
 public:
  explicit App(Graph& graph) : graph_(graph) {}

  template <class F>
  Result<typename F::Reply> attempt(F op) {
    Call call{.uid = uid, .gid = uid, .pid = 1, .lk_owner = LkOwner::from_number(1)};
    if constexpr (NewEntry<F>) op.xdata.set_gfid(keys::gfid_req, graph_.lane().new_gfid());
    return graph_.top().fop(call, op);
  }
  template <class F>
  typename F::Reply send(F op) {
    Result<typename F::Reply> reply = attempt(std::move(op));
    if (!reply) ADD_FAILURE() << F::name << ": " << describe(reply.error());
    return reply ? *std::move(reply) : typename F::Reply{};
  }

  Graph& graph() const { return graph_; }
  InodePtr root() const { return graph_.inodes().root(); }
  InodePtr inode(const Iatt& stat) const {
    return stat.is_valid() ? graph_.inodes().intern(stat) : root();
  }
  /// The parent and the last name of a path.
  Loc name(const std::string& path) {
    const std::size_t slash = path.rfind('/');
    if (slash == std::string::npos) return Loc::of(root(), path);
    return Loc::of(inode(stat(path.substr(0, slash))), path.substr(slash + 1));
  }
  Loc at(const std::string& path) { return Loc::of(inode(stat(path))); }
  Iatt stat(const std::string& path) { return send(Lookup{.loc = name(path)}).stat; }
  Errno error_of(const std::string& path) {
    const auto found = attempt(Lookup{.loc = name(path)});
    return found ? Errno::ok : found.error().code;
  }

  InodePtr mkdir(const Loc& loc) {
    EXPECT_FALSE(attempt(Lookup{.loc = loc}));
    return inode(send(Mkdir{.loc = loc, .mode = 0755}).stat);
  }
  void write(const FdPtr& fd, const std::string& text) {
    send(Write{.fd = fd, .data = Payload(IoBuf::copy_of(text))});
  }
  /// As tar does.
  void create(const Loc& loc, const std::string& text) {
    EXPECT_FALSE(attempt(Lookup{.loc = loc}));
    const FdPtr fd =
        send(Create{.loc = loc, .flags = O_WRONLY | O_CREAT | O_EXCL, .mode = 0600}).fd;
    if (!fd) return;
    write(fd, text);
    send(Setattr{.loc = Loc::of(fd->inode()),
                 .stbuf = {.mtime = {.sec = 1000}},
                 .valid = setattr_valid::mtime});
    chmod(fd->inode(), 0644);
    send(Flush{.fd = fd});
  }
  void overwrite(const std::string& path, const std::string& text) {
    const FdPtr fd = send(Open{.loc = at(path), .flags = O_WRONLY}).fd;
    write(fd, text);
    send(Flush{.fd = fd});
  }
  void chmod(const InodePtr& object, std::uint32_t mode) {
    send(Setattr{.loc = Loc::of(object), .stbuf = {.mode = mode}, .valid = setattr_valid::mode});
  }
  std::string read(const FdPtr& fd) {
    return send(Read{.fd = fd, .size = 1 << 20}).data.to_string();
  }
  std::string read(const Loc& loc) {
    const InodePtr file = inode(send(Lookup{.loc = loc}).stat);
    const FdPtr fd = send(Open{.loc = Loc::of(file), .flags = O_RDONLY}).fd;
    const std::string text = read(fd);
    EXPECT_EQ(send(Fstat{.fd = fd}).stat.size, text.size());
    return text;
  }
  std::string read(const std::string& path) { return read(name(path)); }
  std::vector<DirEntry> list(const InodePtr& directory) {
    const FdPtr fd = send(Opendir{.loc = Loc::of(directory)}).fd;
    std::vector<DirEntry> entries;
    for (std::uint64_t offset = 0;;) {
      Readdirp::Reply page = send(Readdirp{.fd = fd, .offset = offset, .size = 4096});
      for (DirEntry& entry : page.entries) {
        offset = entry.d_off;
        if (entry.name == "." || entry.name == "..") continue;
        if (!entry.stat.is_valid())
          entry.stat = send(Lookup{.loc = Loc::of(directory, entry.name)}).stat;
        entries.push_back(std::move(entry));
      }
      if (page.at_end || page.entries.empty()) return entries;
    }
  }
  std::vector<std::string> names(const std::string& path) {
    std::vector<std::string> all;
    for (const DirEntry& entry : list(at(path).inode)) all.push_back(entry.name);
    std::ranges::sort(all);
    return all;
  }

  using Visit = std::function<void(const Loc&, const Iatt&)>;
  /// Depth first. Returns the number of entries.
  std::size_t walk(const InodePtr& directory, const Visit& before, const Visit& after = {}) {
    std::vector<DirEntry> entries = list(directory);
    if (sorts) std::ranges::sort(entries, {}, &DirEntry::name);
    std::size_t count = entries.size();
    for (const DirEntry& entry : entries) {
      const Loc loc = Loc::of(directory, entry.name, inode(entry.stat));
      if (before) before(loc, entry.stat);
      if (entry.stat.is_dir()) count += walk(loc.inode, before, after);
      if (after) after(loc, entry.stat);
    }
    return count;
  }
  /// Each directory gets 7 files, and 3 subdirectories down to `depth`.
  std::size_t untar(const InodePtr& directory, int depth) {
    std::size_t count = 7;
    for (int i = 0; i < 7; ++i) create(Loc::of(directory, "f" + std::to_string(i)), "content");
    for (int i = 0; depth > 0 && i < 3; ++i)
      count += 1 + untar(mkdir(Loc::of(directory, "d" + std::to_string(i))), depth - 1);
    return count;
  }

  std::uint32_t uid = 0;
  bool sorts = false;

 private:
  Graph& graph_;
};

class VolumeTest : public testing::Test {
 public:
  void SetUp() override {
    static const XlatorModule counter = {xlator_abi_hash(), "test/counter",
                                         &XlatorFactory<Counter>::make,
                                         &XlatorFactory<Counter>::options};
    loader_.add(counter);
    log_sink::set_level(LogLevel::none);
    ::umask(0);
    network.faults.delay_min = network.faults.delay_max = round_trip / 2;
    network.faults.window_bytes = 64 << 20;
    if (!TemporaryBrick().exists())
      GTEST_SKIP() << "needs root and a file system with trusted.* and user.* xattrs";
  }

  /// layout  "replica3", "4+2", a number of bricks, or a number of replica sets followed by "x3"
  void run(const std::string& layout, BodyRef<> body) {
    const bool is_replicated = layout.ends_with("x3") || layout == "replica3";
    const std::size_t count = layout == "4+2"        ? 6
                              : layout == "replica3" ? 3
                                                     : std::stoul(layout) * (is_replicated ? 3 : 1);
    if (layout == "4+2") {
      volume.type = VolumeType::disperse;
      volume.disperse = 6;
      volume.redundancy = 2;
    } else if (is_replicated) {
      volume.type = VolumeType::replicate;
      volume.replica = 3;
    }
    set_creation_options(volume);
    for (std::uint32_t i = 0; i < count; ++i) {
      TemporaryBrick& directory = directories_.emplace_back();
      ASSERT_TRUE(directory.set_volume_id(volume.id));
      ASSERT_EQ(::chmod(directory.path().c_str(), 0755), 0);
      volume.bricks.push_back({.host = "b" + std::to_string(i), .path = directory.path(), .id = i});
    }
    lane.spawn([&] {
      bricks_.resize(count);
      for (std::size_t i = 0; i < count; ++i) start_brick(i);
      body();
      for (const auto& client : clients_) client->stop();
      for (std::size_t i = 0; i < count; ++i) stop_brick(i);
    });
    lane.run();
  }

  void start_brick(std::size_t brick) {
    bricks_[brick] = start_graph(lane, loader_, brick_spec(brick));
  }
  void stop_brick(std::size_t brick) {
    network.cut(volume.bricks[brick].host);
    if (bricks_[brick]) bricks_[brick]->stop();
    bricks_[brick].reset();
  }
  void set_brick_option(const std::string& key, const std::string& value) {
    volume.options[key] = value;
    for (std::size_t i = 0; i < bricks_.size(); ++i)
      EXPECT_TRUE(bricks_[i]->reconfigure(brick_spec(i)).value_or(false));
  }
  /// The client's connections are named BRICK@NAME.
  App mount(const std::string& name, const std::string& mode = "read") {
    volume.options["performance.delegations"] = mode;
    App app(*clients_.emplace_back(start_graph(lane, loader_, client_spec(name))));
    this_fiber::sleep_for(2s);
    app.send(Lookup{.loc = Loc::of(app.root())});
    return app;
  }
  GraphSpec client_spec(const std::string& name) const {
    GraphSpec spec = spec_of(client_volfile(volume, true));
    for (XlatorSpec& one : spec)
      if (one.type == "protocol/client") one.options["remote-host"] += "@" + name;
    if (adapt_client) adapt_client(spec);
    return spec;
  }
  void unmount(const App& app) {
    app.graph().stop();
    std::erase_if(clients_, [&](const auto& graph) { return graph.get() == &app.graph(); });
  }
  /// Neither side notices.
  void cut_off(const std::string& name) {
    for (const Brick& brick : volume.bricks) {
      network.refuse(brick.host + "@" + name, true);
      network.black_hole(brick.host + "@" + name, true);
    }
  }

  Nanos time_of(BodyRef<> work) {
    const Nanos began = lane.now();
    work();
    return lane.now() - began;
  }
  /// work  returns the number of entries
  double round_trips_per_entry(const std::function<std::size_t()>& work) {
    std::size_t entries = 0;
    const Nanos time = time_of([&] { entries = work(); });
    RecordProperty("round trips " + std::to_string(lane.now().count()),
                   std::to_string(time / round_trip));
    return static_cast<double>(time.count()) / static_cast<double>(round_trip.count() * entries);
  }
  /// Waits for earlier background work first.
  std::size_t fops_of(BodyRef<> work) {
    const auto total = [&] {
      this_fiber::sleep_for(3s);
      std::size_t sum = 0;
      for (std::size_t i = 0; i < bricks_.size(); ++i)
        sum += static_cast<Counter*>(bricks_[i]->find(volume.bricks[i].path))->fops;
      return sum;
    };
    const std::size_t before = total();
    work();
    return total() - before;
  }
  /// A number in the statedump of a client's cache.
  static std::uint64_t counter(const App& app, const std::string& name) {
    return dumped(app, "v-delegations", name);
  }
  static std::uint64_t dumped(const App& app, const std::string& xlator, const std::string& name) {
    StateDump dump;
    app.graph().find(xlator)->dump(dump);
    return std::stoull(dump.text().substr(dump.text().find("\n" + name + "=") + name.size() + 2));
  }

  XlatorLoader& loader() { return loader_; }
  /// Null while the brick is stopped.
  Graph* brick_graph(std::size_t brick) { return bricks_[brick].get(); }

  std::function<void(GraphSpec&)> adapt_client, adapt_brick;
  SimLane lane{1};
  SimNetwork network{lane};
  Volume volume{.name = "v",
                .id = Gfid::reserved(7),
                .options = {{"storage.health-check-interval", "0"}, {"storage.reserve", "0"}},
                .username = "user",
                .password = "password",
                .status = VolumeStatus::started};

 private:
  GraphSpec brick_spec(std::size_t brick) const {
    GraphSpec spec = spec_of(brick_volfile(volume, volume.bricks[brick], 1));
    spec.back().options["transport.sim.name"] = volume.bricks[brick].host;
    if (adapt_brick) adapt_brick(spec);
    return spec;
  }
  static GraphSpec spec_of(const Volfile& volfile) {
    GraphSpec spec;
    for (const VolumeBlock& block : volfile.volumes) {
      XlatorSpec one{.name = block.name, .type = block.type, .children = block.subvolumes};
      for (const VolfileOption& option : block.options) one.options[option.key] = option.value;
      if (block.type.starts_with("protocol/")) one.options["transport-type"] = "sim";
      if (block.type == "debug/io-stats") one.type = "test/counter";
      spec.push_back(std::move(one));
    }
    add_implicit_xlators(spec, Arguments{});
    return spec;
  }

  XlatorLoader loader_{places::built_xlators()};
  std::list<TemporaryBrick> directories_;
  std::vector<std::unique_ptr<Graph>> bricks_, clients_;
};

}  // namespace ashlar::delegation_test
