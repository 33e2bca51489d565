// A synced file on simulated bricks, and the ways in which a power loss can damage it.
#pragma once

#include <sys/xattr.h>

#include <filesystem>
#include <fstream>
#include <map>

#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"

namespace ashlar::durability {

using namespace std::chrono_literals;

inline const SimGroup::Plan small_group{.bricks = 3, .redundancy = 1, .has_times = true};
inline const SimGroup::Plan large_group{.bricks = 6, .redundancy = 2, .has_times = true};

inline std::string noise(std::size_t size) {
  std::string bytes(size, '\0');
  for (char& byte : bytes) byte = static_cast<char>(Lane::current().random());
  return bytes;
}

/// A fragment as it lies on a brick.
struct Image {
  std::string data;
  std::map<std::string, std::string> xattrs;

  static Image of(const std::string& path) {
    Image image;
    if (std::ifstream in(path, std::ios::binary); !std::filesystem::is_directory(path))
      image.data.assign(std::istreambuf_iterator<char>(in), {});
    for (const char* name : {"trusted.ec.version", "trusted.ec.size", "trusted.ec.synced"}) {
      std::string value(128, '\0');
      const ssize_t size = ::lgetxattr(path.c_str(), name, value.data(), value.size());
      image.xattrs[name] = value.substr(0, size < 0 ? 0 : static_cast<std::size_t>(size));
    }
    return image;
  }
  void restore_xattrs(const std::string& path) const {
    for (const auto& [name, value] : xattrs)
      if (value.empty())
        ::lremovexattr(path.c_str(), name.c_str());
      else
        EXPECT_EQ(::lsetxattr(path.c_str(), name.c_str(), value.data(), value.size(), 0), 0);
  }
};

inline void put_data(const std::string& path, const std::string& data) {
  std::ofstream(path, std::ios::binary | std::ios::trunc) << data;
}

/// What a brick loses of the changes after `synced`.
enum class Loss : std::uint8_t { nothing, data, data_as_zeros, xattrs, everything, count };

inline void lose(const std::string& path, const Image& synced, Loss loss) {
  std::string data = synced.data;
  if (loss == Loss::data_as_zeros) data.resize(std::max(data.size(), Image::of(path).data.size()));
  if (loss != Loss::nothing && loss != Loss::xattrs) put_data(path, data);
  if (loss == Loss::xattrs || loss == Loss::everything) synced.restore_xattrs(path);
}

/// A group with one client, and a file that is synced.
struct Scene {
  explicit Scene(SimGroup& bricks, OptionMap options = {})
      : group(bricks), graph(group.start_client(std::move(options))), client(*graph, 1) {
    this_fiber::sleep_for(1s);
    make_file(client, "f", content);
    fd = open_file(client, "f");
    EXPECT_TRUE(sync());
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      synced.push_back(Image::of(path(brick)));
  }
  Scene(const Scene&) = delete;
  Scene& operator=(const Scene&) = delete;
  ~Scene() { stop_client(); }

  std::string path(std::size_t brick, const std::string& name = "f") const {
    return group.path(brick) + "/" + name;
  }
  Result<Fsync::Reply> sync() { return client.send(Fsync{.fd = fd, .datasync = 1}); }
  /// Returns the content after the write.
  std::string write(std::size_t offset, std::size_t size) {
    const std::string bytes = noise(size);
    EXPECT_TRUE(client.write(fd, offset, bytes));
    std::string after = content;
    after.resize(std::max(after.size(), offset + size));
    return after.replace(offset, size, bytes);
  }
  void fail(std::string_view fop, std::size_t brick, Errno code) {
    SimGroup::gate(*graph, brick).before = [=](std::string_view name) {
      return name == fop ? code : Errno::ok;
    };
  }
  /// All at once: the client must not sync the last bricks when it loses the first.
  void cut_power_of_all() {
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      group.network.cut(SimGroup::host(brick));
    for (std::size_t brick = 0; brick < group.size(); ++brick) group.cut_power(brick);
  }
  /// These bricks have lost the end of an append.
  void tear_append(std::initializer_list<std::size_t> bricks, const std::string& name = "f") const {
    for (const std::size_t brick : bricks) {
      std::string data = Image::of(path(brick, name)).data;
      data.back() ^= 1;
      put_data(path(brick, name), data);
    }
  }
  void stop_client() {
    fd = {};
    if (!std::exchange(is_stopped, true)) graph->stop();
  }

  SimGroup& group;
  std::unique_ptr<Graph> graph;
  GroupClient client;
  std::string content = noise(9000);
  FdPtr fd;
  std::vector<Image> synced;
  bool is_stopped = false;
};

/// By a new client that heals nothing.
inline Result<std::string> read_anew(SimGroup& group, const std::string& name = "f") {
  auto graph = group.start_client({{"background-heals", "0"}});
  GroupClient client(*graph, 2);
  this_fiber::sleep_for(1s);
  Result<std::string> content = client.content(name);
  graph->stop();
  return content;
}

inline void verify_and_heal(SimGroup& group) {
  auto daemon = GroupTest::start_daemon(group);
  this_fiber::sleep_for(12s);
  daemon->stop();
  for (std::size_t brick = 0; brick < group.size(); ++brick)
    EXPECT_EQ(index_of(group.path(brick)), std::vector<std::string>()) << brick;
}

/// Every brick serves this content with the others.
inline void expect_on_all_bricks(SimGroup& group, const std::string& content) {
  const std::size_t redundancy = group.size() / 3;
  for (std::size_t first = 0; first < group.size(); first += redundancy) {
    for (std::size_t brick = first; brick < first + redundancy; ++brick) group.stop(brick);
    EXPECT_TRUE(read_anew(group) == content) << "without brick " << first;
    group.start_all();
  }
}

}  // namespace ashlar::durability
