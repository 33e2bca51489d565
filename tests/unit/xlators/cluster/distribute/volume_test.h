#pragma once

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/xattr.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/lib/places.h"
#include "tests/unit/body_ref.h"
#include "tests/unit/sim/sim_brick.h"
#include "xlators/cluster/distribute/layout/layout.h"
#include "xlators/cluster/distribute/layout/name_rules.h"

namespace ashlar::distribute {

/// What one application does with paths, through a client graph.
class PathClient : public SimClient {
 public:
  using SimClient::SimClient;

  Result<Iatt> stat(const std::string& path) {
    if (path.empty()) {
      TRY(const Lookup::Reply found, send(Lookup{.loc = Loc::of(root())}));
      return found.stat;
    }
    TRY(const Loc loc, loc_of(path));
    TRY(const Lookup::Reply found, send(Lookup{.loc = loc}));
    return found.stat;
  }
  Result<Loc> loc_of(const std::string& path) {
    const std::size_t slash = path.rfind('/');
    if (slash == std::string::npos) return Loc::of(root(), path);
    TRY(const Iatt parent, stat(path.substr(0, slash)));
    if (!parent.is_dir()) return fail(Errno::notdir);
    return Loc::of(inode(parent), path.substr(slash + 1));
  }
  Result<Create::Reply> create(const std::string& path, std::int32_t flags = O_RDWR | O_EXCL) {
    TRY(Create op, with_gfid<Create>(path));
    op.flags = flags | O_CREAT;
    op.mode = 0644;
    return send(op);
  }
  Result<Mkdir::Reply> mkdir(const std::string& path, std::uint32_t mode = 0755) {
    TRY(Mkdir op, with_gfid<Mkdir>(path));
    op.mode = mode;
    return send(op);
  }
  Result<Mknod::Reply> mknod(const std::string& path) {
    TRY(Mknod op, with_gfid<Mknod>(path));
    op.mode = S_IFREG | 0600;
    return send(op);
  }
  Result<Symlink::Reply> symlink(const std::string& path, const std::string& target) {
    TRY(Symlink op, with_gfid<Symlink>(path));
    op.linkname = target;
    return send(op);
  }
  Result<Unlink::Reply> unlink(const std::string& path) {
    TRY(const Loc loc, loc_of(path));
    return send(Unlink{.loc = loc});
  }
  Result<Rmdir::Reply> rmdir(const std::string& path) {
    TRY(const Loc loc, loc_of(path));
    return send(Rmdir{.loc = loc});
  }
  Result<Rename::Reply> rename(const std::string& from, const std::string& to) {
    TRY(const Loc old_name, loc_of(from));
    TRY(const Loc new_name, loc_of(to));
    return send(Rename{.from = old_name, .to = new_name});
  }
  Result<Link::Reply> link(const std::string& from, const std::string& to) {
    TRY(const Iatt file, stat(from));
    TRY(const Loc new_name, loc_of(to));
    return send(Link{.from = Loc::of(inode(file)), .to = new_name});
  }
  Result<std::string> content(const std::string& path) {
    TRY(const Iatt file, stat(path));
    TRY(const Open::Reply opened, send(Open{.loc = Loc::of(inode(file)), .flags = O_RDONLY}));
    return read(opened.fd, 0, 1 << 20);
  }
  Result<Void> make_file(const std::string& path, std::string_view bytes) {
    TRY(const Create::Reply made, create(path));
    TRY_VOID(write(made.fd, 0, bytes));
    return Void{};
  }
  /// Names without the dots, as often as they are listed.
  Result<std::vector<std::string>> list(const std::string& path, std::uint32_t size = 4096) {
    TRY(const Iatt directory, stat(path));
    TRY(const Opendir::Reply opened, send(Opendir{.loc = Loc::of(inode(directory))}));
    std::vector<std::string> names;
    std::uint64_t offset = 0;
    for (;;) {
      TRY(const Readdirp::Reply batch,
          send(Readdirp{.fd = opened.fd, .offset = offset, .size = size}));
      for (const DirEntry& entry : batch.entries) {
        if (entry.name != "." && entry.name != "..") names.push_back(entry.name);
        offset = entry.d_off;
      }
      if (batch.at_end || batch.entries.empty()) break;
    }
    std::ranges::sort(names);
    return names;
  }
  Result<Void> set_xattr(const std::string& path, const std::string& name,
                         const std::string& value) {
    TRY(const Iatt object, stat(path));
    Setxattr op{.loc = Loc::of(inode(object))};
    op.dict.set_bytes(DictKey(name), value);
    TRY_VOID(send(op));
    return Void{};
  }
  Result<std::string> get_xattr(const std::string& path, const std::string& name) {
    TRY(const Iatt object, stat(path));
    TRY(const Getxattr::Reply reply, send(Getxattr{.loc = Loc::of(inode(object)), .name_ = name}));
    const auto value = reply.dict.get_text(name);
    if (!value) return fail(Errno::nodata);
    return std::string(*value);
  }

 private:
  template <class F>
  Result<F> with_gfid(const std::string& path) {
    TRY(const Loc loc, loc_of(path));
    F op{.loc = loc};
    op.xdata.set_gfid(keys::gfid_req, lane().new_gfid());
    return op;
  }
};

/// A volume of several real bricks and as many clients as a test wants, in one process on one
/// simulated lane and network.
class VolumeTest : public testing::TestWithParam<int> {
 public:
  static constexpr const char* dht = "vol-dht";

  /// Runs `body` with this many bricks up; takes everything down after it.
  void with(std::size_t bricks_wanted, BodyRef<> body, std::uint64_t seed = 1) {
    log_sink::set_level(LogLevel::error);
    lane = std::make_unique<SimLane>(seed);
    SimNetwork simulated(*lane);
    network = &simulated;
    for (std::size_t i = 0; i < bricks_wanted; ++i)
      bricks.push_back(std::make_unique<SimBrick>(*lane, "host" + std::to_string(i)));
    const bool can_run = bricks.front()->can_run();
    if (can_run) {
      lane->spawn([&] {
        for (auto& brick : bricks) brick->start();
        body();
        for (auto& graph : graphs)
          if (graph) graph->stop();
        graphs.clear();
        this_fiber::sleep_for(std::chrono::seconds(1));
        for (auto& brick : bricks) {
          if (brick->is_running()) {
            EXPECT_EQ(brick->locks(), 0u) << "locks are left";
          }
        }
        for (auto& brick : bricks) brick->stop();
      });
      lane->run();
    }
    bricks.clear();
    network = nullptr;
    lane.reset();
    if (!can_run) GTEST_SKIP() << "needs root and a file system with trusted.* and user.* xattrs";
  }

  /// A client graph on the bricks `which`, all by default, once all of them have answered.
  PathClient client(std::vector<std::size_t> which = {}) {
    if (which.empty())
      for (std::size_t i = 0; i < bricks.size(); ++i) which.push_back(i);
    GraphSpec spec;
    std::vector<std::string> names;
    for (const std::size_t i : which) {
      names.push_back("vol-client-" + std::to_string(i));
      spec.push_back(bricks[i]->leaf(names.back(), leaf_options));
      spec.back().options["remote-host"] += link_suffix;
      if (!above_leaves) continue;
      spec.back().name += "-leaf";
      spec.push_back({names.back(), above_leaves->type, {}, {spec.back().name}});
    }
    if (replicas > 1) {
      std::vector<std::string> groups;
      for (std::size_t first = 0; first < names.size(); first += replicas) {
        const auto begin = names.begin() + static_cast<std::ptrdiff_t>(first);
        groups.push_back("vol-replicate-" + std::to_string(first / replicas));
        spec.push_back({groups.back(),
                        group_type,
                        group_options,
                        {begin, begin + static_cast<std::ptrdiff_t>(replicas)}});
      }
      names = groups;
    }
    spec.push_back({dht, "cluster/distribute", dht_options, names});
    XlatorLoader loader(places::built_xlators());
    if (above_leaves) loader.add(*above_leaves);
    auto built = Graph::build(spec, loader, *lane, 0, 4096);
    EXPECT_TRUE(built) << describe(built.error());
    Graph& graph = *graphs.emplace_back(std::move(*built));
    auto up = std::make_shared<bool>(false);
    graph.on_event([up](const Event& event) { *up |= std::holds_alternative<ChildUp>(event); });
    const auto started = graph.start();
    EXPECT_TRUE(started) << describe(started.error());
    for (int i = 0; i < 300 && !*up; ++i) this_fiber::sleep_for(std::chrono::milliseconds(100));
    EXPECT_TRUE(*up) << "the volume does not come up";
    PathClient made(graph, ++owners);
    EXPECT_TRUE(made.stat(""));
    return made;
  }
  Graph& graph_of_last_client() { return *graphs.back(); }

  std::string on_brick(std::size_t brick, const std::string& path) const {
    return bricks[brick]->path() + "/" + path;
  }
  bool is_on(std::size_t brick, const std::string& path) const {
    struct stat st;
    return ::lstat(on_brick(brick, path).c_str(), &st) == 0;
  }
  bool is_linkto_on(std::size_t brick, const std::string& path) const {
    struct stat st;
    return ::lstat(on_brick(brick, path).c_str(), &st) == 0 && (st.st_mode & 07777) == S_ISVTX &&
           !xattr_on(brick, path, "trusted.glusterfs.dht.linkto").empty();
  }
  bool is_data_on(std::size_t brick, const std::string& path) const {
    return is_on(brick, path) && !is_linkto_on(brick, path);
  }
  std::string xattr_on(std::size_t brick, const std::string& path, const char* name) const {
    char value[4096];
    const ssize_t size = ::lgetxattr(on_brick(brick, path).c_str(), name, value, sizeof value);
    return size < 0 ? std::string() : std::string(value, static_cast<std::size_t>(size));
  }
  std::optional<Range> range_on(std::size_t brick, const std::string& path) const {
    return Range::parse(xattr_on(brick, path, "trusted.glusterfs.dht"));
  }
  /// The brick that the directory's layout sends the name to.
  std::size_t hashed(const std::string& directory, const std::string& name) const {
    for (std::size_t brick = 0; brick < bricks.size(); ++brick)
      if (const auto range = range_on(brick, directory);
          range && range->contains(NameRules().hash(name)))
        return brick;
    ADD_FAILURE() << "no brick takes " << directory << "/" << name;
    return 0;
  }
  /// A name beginning with `stem` that hashes to the brick in that directory.
  std::string name_on(std::size_t brick, const std::string& directory, const std::string& stem) {
    for (int i = 0;; ++i)
      if (std::string name = stem + std::to_string(i); hashed(directory, name) == brick)
        return name;
  }

  std::unique_ptr<SimLane> lane;
  SimNetwork* network = nullptr;
  std::vector<std::unique_ptr<SimBrick>> bricks;
  std::vector<std::unique_ptr<Graph>> graphs;
  std::size_t replicas = 1;  ///< So many bricks in a row are one subvolume.
  std::string group_type = "cluster/replicate";
  OptionMap group_options, dht_options;
  OptionMap leaf_options = {{"ashlar.reconnect-wait", "0"}};
  std::string link_suffix;  ///< "@who": the network tells the next clients apart from others.
  const XlatorModule* above_leaves = nullptr;  ///< The next clients have one above each leaf.
  std::uint64_t owners = 0;
};

}  // namespace ashlar::distribute
