#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/arguments.h"
#include "core/graph.h"
#include "core/runtime/random_stream.h"
#include "protocol/classes/policy.h"
#include "tests/sim/shape.h"
#include "volfiles/volume.h"

namespace ashlar::sim {

/// What glusterd knows of a volume. The graphs come from glusterd's volfile generator, and are
/// adapted only to the simulated network and disks. The volume's options are drawn.
class Volume {
 public:
  static constexpr const char* thin_arbiter_host = "arbiter99";
  /// The least that the translators accept.
  static constexpr std::size_t shard_bytes = 4096, chunk_bytes = 16 << 10;
  enum class User { client, healer, mover, first_share, other_share, checker, class_run };

  /// site  a prefix of the host names, for a network with several volumes
  Volume(const Shape& shape, RandomStream random, std::string site = {});

  const Shape& shape() const { return shape_; }
  const Gfid& id() const { return definition_.id; }
  /// Rises with each change of the bricks.
  std::uint64_t version() const { return definition_.version; }
  /// Groups of bricks, by number, in the volume's order.
  const std::vector<std::size_t>& groups() const { return groups_; }
  std::vector<std::size_t> bricks() const;
  bool has_brick(std::size_t brick) const;
  /// Bytes of a block of the model's files.
  std::size_t block_bytes() const { return block_bytes_; }
  /// Whether applications write several blocks of a file at once, which disperse sends as a group.
  bool writes_in_parallel() const { return writes_in_parallel_; }
  Nanos heal_timeout() const { return heal_timeout_; }

  /// As add-brick does; processes know of it when they get a new volfile.
  void add(std::size_t group);
  /// As remove-brick start, stop and commit do.
  void let_leave(std::size_t group);
  void let_stay();
  void remove_leaving();
  std::optional<std::size_t> leaving() const { return leaving_; }

  /// The graph has a test/disk named "disk". `boot_id` changes when the host has lost power.
  GraphSpec brick_graph(std::size_t brick, const std::string& directory,
                        const std::string& boot_id) const;
  /// The command line of a process. Each mover has a commit hash of its own, as it has a time;
  /// shares have that of the first one.
  Arguments arguments_for(User user);
  /// The process's connections are named "HOST@process".
  GraphSpec graph_for(User user, const Arguments& arguments, const std::string& process) const;

  static std::string host(std::size_t brick) { return "host" + std::to_string(brick); }
  /// Name of the xlator through which a process's requests to the brick go.
  static std::string child(std::size_t brick) { return "vol-client-" + std::to_string(brick); }

  /// For the next process that moves files.
  classes::Policy policy;

 private:
  void set_features();
  void draw_options();
  void define_bricks();
  Geometry geometry_of(std::size_t group) const;
  const char* either(const char* one, const char* other) { return random_.one_in(2) ? one : other; }
  const char* mostly_on() { return random_.one_in(4) ? "off" : "on"; }

  RandomStream random_;
  const Shape shape_;
  const std::string site_;
  ashlar::Volume definition_;
  std::vector<XlatorOverride> overrides_;  ///< For what has no volume option.
  std::size_t block_bytes_ = 512;
  bool writes_in_parallel_ = false;
  Nanos heal_timeout_ = std::chrono::minutes(10);
  std::vector<std::size_t> groups_;
  std::optional<std::size_t> leaving_;
  std::uint32_t commit_hash_ = 1000;
};

/// Puts `added` between the translator `below` and its parents.
void insert_above(GraphSpec& spec, const std::string& below, XlatorSpec added);

}  // namespace ashlar::sim
