#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "volfiles/volfile.h"
#include "volfiles/volume.h"
#include "volfiles/volume_options.h"

namespace ashlar {

enum class GraphSide { brick, client };

/// Builds one volfile bottom to top, then spreads the volume's options over its blocks.
///
/// glusterd writes the newest option of a block first: blocks collect options oldest first here,
/// and take_finished() turns them round.
class GraphBuilder {
 public:
  using Subvolumes = std::vector<std::string>;

  GraphBuilder(const Volume& volume, GraphSide side) : volume_(volume), side_(side) {}

  const Volume& volume() const { return volume_; }

  /// Adds a block above nothing, or above `subvolumes`, and makes it the top.
  /// The reference is good until the next block is added.
  VolumeBlock& add(std::string name, std::string_view type, Subvolumes subvolumes = {});

  /// Adds `VOLUME-SHORT` of type `type` above the top, `SHORT` being the last part of the type.
  VolumeBlock& stack(std::string_view type);

  /// Stacks the debug and user xlators the operator wants above the xlator called `short_name`.
  /// source  `spec/volfiles.md` §5, last paragraph
  void insert_injected(std::string_view short_name);

  /// Name of the block added last.
  const std::string& top() const { return graph_.volumes.back().name; }

  /// Writes the volume's options, and the defaults that volfiles carry, into every block whose type
  /// an option belongs to. `wants` picks the types. source  `spec/volfiles.md` §16
  void apply_options(const std::function<bool(std::string_view type)>& wants);
  void apply_options() {
    apply_options([](std::string_view) { return true; });
  }

  /// The blocks, for what has to be overruled after apply_options.
  std::vector<VolumeBlock>& blocks() { return graph_.volumes; }

  /// The value of `key`, a full one, or its default.
  std::string value(std::string_view key) const { return effective_value(volume_, key); }
  bool is_on(std::string_view key) const { return is_enabled(volume_, key); }
  /// Copies `key` into `block` as `name`, if the operator set it.
  void copy_if_set(VolumeBlock& block, std::string_view key, std::string_view name) const;

  Volfile take_finished();

 private:
  void apply_option(const VolumeOption& option, std::string_view value,
                    const std::function<bool(std::string_view type)>& wants);

  const Volume& volume_;
  GraphSide side_;
  Volfile graph_;
};

/// `VOLUME-client-N`, or for a thin-arbiter `VOLUME-ta-N`.
std::string leaf_name(const Volume& volume, const Brick& brick);
std::string thin_arbiter_name(const Volume& volume, const Brick& thin_arbiter);

/// How the leaves of a graph are written.
struct LeafStyle {
  VolumeTransport transport = VolumeTransport::tcp;
  bool has_credentials = true;
  bool has_ssl = true;
};

/// Adds a protocol/client block for `remote_subvolume`; no host means the mount's volfile server.
VolumeBlock& add_leaf(GraphBuilder& graph, std::string name, std::string_view host,
                      std::string_view remote_subvolume, const LeafStyle& style);

/// Adds all leaves, then all replicate or disperse groups; gives the names of these.
/// in_group  called with each group's block, for what a process adds to it
std::vector<std::string> add_sets(GraphBuilder& graph, const LeafStyle& style,
                                  const std::function<void(VolumeBlock&)>& in_group);
/// The same, with stripes over them where the volume has such; gives the names distribute stands on.
std::vector<std::string> add_groups(GraphBuilder& graph, const LeafStyle& style,
                                    const std::function<void(VolumeBlock&)>& in_group);

/// Adds distribute, or the variant the operator chose, called `name`.
void add_distribute(GraphBuilder& graph, std::string name, std::vector<std::string> subvolumes);

/// Adds the debug/io-stats block a graph's statistics are kept in. For daemons' graphs, whose
/// options are not spread, this is all it carries.
VolumeBlock& add_io_stats(GraphBuilder& graph, std::string name,
                          std::vector<std::string> subvolumes, GraphSide side);

/// Adds the protocol/server block above the top. `export_name` is the volume clients ask for.
VolumeBlock& add_server(GraphBuilder& graph, const std::string& export_name,
                        std::string_view transport_type);

/// Sets send-gids on every leaf, which only graphs that serve users carry.
void set_send_gids(GraphBuilder& graph);

/// "tcp", "rdma", "tcp,rdma".
std::string_view transport_text(VolumeTransport transport);

/// The transport of graphs that use only one: rdma for volumes that have nothing else.
VolumeTransport default_transport(const Volume& volume);

}  // namespace ashlar
