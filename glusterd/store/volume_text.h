// The text formats of the files below vols/VOLUME. See docs/internals/glusterd.md.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "core/result.h"
#include "glusterd/state/state.h"

namespace ashlar::glusterd {

/// The text of `info`.
std::string print_volume_info(const VolumeRecord& record);

/// The text of a brick's file in `bricks/`. `port` is its current or last port, 0 if it never ran.
std::string print_brick(const VolumeRecord& record, const Brick& brick, std::uint16_t port);

/// The same for the thin-arbiter of replica set `index`.
std::string print_thin_arbiter(const VolumeRecord& record, std::size_t index);

/// The contents of `info`. The record has no bricks yet; they are in the files named here.
struct ParsedInfo {
  VolumeRecord record;
  std::vector<std::string> brick_files;
  std::vector<std::string> thin_arbiter_files;
  struct BrickClass {
    std::string name;
    std::optional<Geometry> geometry = {};
  };
  std::vector<BrickClass> brick_classes;  // one for each of `brick_files`
};

/// errors  inval: names `file`, the line and what is wrong with it
Result<ParsedInfo> parse_volume_info(std::string_view name, std::string_view text,
                                     std::string_view file);

struct ParsedBrick {
  Brick brick;
  std::string leaf_prefix;  // the part of `brick-id` before "-client-N"
  std::uint16_t port = 0;
  KeyValues extras;
};

/// errors  inval, as above
Result<ParsedBrick> parse_brick(std::string_view text, std::string_view file);

/// `node_state.info` of a volume without a rebalance.
std::string initial_node_state();

}  // namespace ashlar::glusterd
