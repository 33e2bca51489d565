#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/graph.h"
#include "core/random_stream.h"
#include "protocol/classes/policy.h"
#include "tests/sim/shape.h"

namespace ashlar::sim {

/// What glusterd knows of a volume, and the graphs that it makes for who uses it. Options are drawn.
class Volume {
 public:
  enum class User { client, healer, mover, first_share, other_share, checker, class_run };

  Volume(const Shape& shape, RandomStream random);

  const Shape& shape() const { return shape_; }
  /// Groups of bricks, by number, in the volume's order.
  const std::vector<std::size_t>& groups() const { return groups_; }
  std::vector<std::size_t> bricks() const;
  /// In half of the histories; these go without optimistic-change-log, unless the shape asks for it.
  bool may_kill_clients() const { return may_kill_clients_; }
  /// Bytes of a block of the model's files.
  std::size_t block_bytes() const { return block_bytes_; }
  /// Whether applications write several blocks of a file at once, which disperse sends as a group.
  bool writes_in_parallel() const { return writes_in_parallel_; }

  /// As add-brick does; clients know of it when they get a new graph.
  void add(std::size_t group) { groups_.push_back(group); }
  /// As remove-brick start, stop and commit do.
  void let_leave(std::size_t group) { leaving_ = group; }
  void let_stay() { leaving_.reset(); }
  void remove_leaving();
  std::optional<std::size_t> leaving() const { return leaving_; }

  /// `boot_id` changes when the brick's host has lost power.
  GraphSpec brick_graph(std::size_t brick, const std::string& directory,
                        const std::string& boot_id) const;
  /// Each mover has a commit hash of its own, as it has a time; shares have that of the first one.
  GraphSpec graph_for(User user, const std::string& process);

  static std::string host(std::size_t brick) { return "host" + std::to_string(brick); }
  /// Name of the xlator through which everybody's requests to the brick go.
  static std::string child(std::size_t brick) { return "vol-client-" + std::to_string(brick); }

  /// For the next process that moves files.
  classes::Policy policy;

 private:
  void draw_replicate_options();
  void draw_disperse_options();
  std::string relay_peers(std::size_t brick) const;
  XlatorSpec group_spec(std::size_t place, User user) const;
  OptionMap distribute_options(User user, const std::vector<std::string>& subvolumes);
  std::size_t place_of(std::size_t group) const;
  bool draw_half() { return random_.one_in(2); }
  const char* either(const char* one, const char* other) { return draw_half() ? one : other; }

  RandomStream random_;
  const Shape shape_;
  const bool may_kill_clients_;
  std::size_t block_bytes_ = 512;
  bool writes_in_parallel_ = false;
  OptionMap group_options_, cold_options_, leaf_options_;
  std::vector<std::size_t> groups_;
  std::optional<std::size_t> leaving_;
  std::uint32_t commit_hash_ = 1000;
};

}  // namespace ashlar::sim
