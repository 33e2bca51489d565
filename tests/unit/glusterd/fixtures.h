#pragma once

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "glusterd/state/state.h"
#include "tests/lib/places.h"

namespace ashlar::glusterd {

inline const std::string samples = places::source("tests/data/glusterfs-10.3/glusterd");

inline std::string text_of(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  EXPECT_TRUE(in) << path;
  return {std::istreambuf_iterator<char>(in), {}};
}

/// A directory that goes with the test.
class TempDir {
 public:
  TempDir() {
    std::string pattern = (std::filesystem::temp_directory_path() / "glusterd-XXXXXX").string();
    path_ = ::mkdtemp(pattern.data());
  }
  ~TempDir() { std::filesystem::remove_all(path_); }
  TempDir(const TempDir&) = delete;
  TempDir& operator=(const TempDir&) = delete;
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

inline const Gfid this_node = *Gfid::parse("11111111-2222-4333-8444-555555555555");

inline Brick brick(std::string path, std::string host = "solo") {
  return Brick{.host = std::move(host), .path = path, .node = this_node, .real_path = path};
}

inline CreateVolume create(const std::string& name, std::vector<Brick> bricks) {
  CreateVolume command{.node_names = {"solo", "10.0.0.1"}};
  command.volume.name = name;
  command.volume.id = *Gfid::parse("2de14159-dea8-439a-9fdf-904a47746c9a");
  command.volume.username = "54af0ac6-5515-4614-a282-428b82a68865";
  command.volume.password = "c8c71fea-2278-48a2-8e18-44244cf0a65d";
  command.volume.bricks = std::move(bricks);
  return command;
}

inline CreateVolume create_replicated(const std::string& name, std::uint32_t replica,
                                      std::vector<Brick> bricks) {
  CreateVolume command = create(name, std::move(bricks));
  command.volume.type = VolumeType::replicate;
  command.volume.replica = replica;
  return command;
}

inline ClusterState empty_state() { return ClusterState{.node = this_node}; }

/// The state takes the command.
inline void must(ClusterState& state, const Command& command) {
  const Outcome<Change> done = state.apply(command);
  ASSERT_TRUE(done) << done.error().text;
}
/// Why the state, which stays as it is, does not take the command; empty: it would.
inline std::string refusal(ClusterState state, const Command& command) {
  const Outcome<Change> done = state.apply(command);
  return done ? "" : done.error().text;
}

/// Volumes dist (three bricks) and rep3, neither started.
inline ClusterState two_volumes() {
  ClusterState state = empty_state();
  must(state, create("dist", {brick("/bricks/dist/b1"), brick("/bricks/dist/b2"),
                              brick("/bricks/dist/b3")}));
  CreateVolume rep3 = create_replicated(
      "rep3", 3, {brick("/bricks/rep3/b1"), brick("/bricks/rep3/b2"), brick("/bricks/rep3/b3")});
  rep3.force = true;
  must(state, rep3);
  return state;
}

}  // namespace ashlar::glusterd
