// Building blocks of the volfile generators. A leaf is a protocol/client block.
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

/// Builds one volfile bottom to top, then copies the volume's options into its blocks.
///
/// GlusterFS writes the newest option of a block first. Blocks collect their options oldest first,
/// and take_finished() reverses them.
class GraphBuilder {
 public:
  using Subvolumes = std::vector<std::string>;

  GraphBuilder(const Volume& volume, GraphSide side) : volume_(volume), side_(side) {}

  const Volume& volume() const { return volume_; }

  /// Adds a block with the children `subvolumes`, if any, and makes it the top.
  /// The reference is valid until the next block is added.
  VolumeBlock& add(std::string name, std::string_view type, Subvolumes subvolumes = {});

  /// Adds `VOLUME-SHORT` of type `type` above the top, `SHORT` being the last part of the type.
  VolumeBlock& stack(std::string_view type);

  /// Stacks the xlators that the options debug.trace, debug.error-gen, debug.delay-gen and
  /// user.xlator.NAME place above the xlator called `short_name`.
  void insert_injected(std::string_view short_name);

  /// Name of the block added last.
  const std::string& top() const { return graph_.volumes.back().name; }

  /// Writes the volume's options, and the defaults that volfiles carry, into every block whose type
  /// an option belongs to. `wants` selects the types.
  void apply_options(const std::function<bool(std::string_view type)>& wants);
  void apply_options() {
    apply_options([](std::string_view) { return true; });
  }

  /// The blocks, for overriding options after apply_options.
  std::vector<VolumeBlock>& blocks() { return graph_.volumes; }

  /// The value of the option with the full name `key`, or its default.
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

/// `VOLUME-client-N`.
std::string leaf_name(const Volume& volume, const Brick& brick);
/// The value of ashlar.brick-id. Its node tells a brick from the one that it has replaced.
std::string id_of(const Volume& volume, const Brick& brick);
/// `VOLUME-ta-N`, where N follows the number of the last brick of `set`. GlusterFS numbers the
/// sets' thin arbiters that way, but stores only the first.
std::string thin_arbiter_name(const Volume& volume, std::span<const Brick> set);

/// How the leaves of a graph are written.
struct LeafStyle {
  VolumeTransport transport = VolumeTransport::tcp;
  bool has_credentials = true;
};

/// Adds a protocol/client block for `remote_subvolume`; no host means the mount's volfile server.
VolumeBlock& add_leaf(GraphBuilder& graph, std::string name, std::string_view host,
                      std::string_view remote_subvolume, const LeafStyle& style);

/// Adds all leaves, then a replicate or disperse block for each set. Returns the names of these
/// blocks, or of the leaves in a plain distributed volume.
/// in_group  called with each set's block, so that the caller can add options
std::vector<std::string> add_sets(GraphBuilder& graph, const LeafStyle& style,
                                  const std::function<void(VolumeBlock&)>& in_group);
/// As add_sets, with stripe blocks on top in a striped volume. Returns distribute's subvolumes.
std::vector<std::string> add_groups(GraphBuilder& graph, const LeafStyle& style,
                                    const std::function<void(VolumeBlock&)>& in_group);

/// Adds distribute, or the variant the operator chose, called `name`.
void add_distribute(GraphBuilder& graph, std::string name, std::vector<std::string> subvolumes);

/// Adds the debug/io-stats block that keeps a graph's statistics, with log level and thread count.
/// In daemons' graphs, to which the volume's options are not applied, it gets no other options.
VolumeBlock& add_io_stats(GraphBuilder& graph, std::string name,
                          std::vector<std::string> subvolumes, GraphSide side);

/// Adds the protocol/server block above the top. `export_name` is the volume clients ask for.
VolumeBlock& add_server(GraphBuilder& graph, const std::string& export_name,
                        std::string_view transport_type);

/// Gives the graph's server, or its leaves for bricks, the generation of `volume`
/// (docs/internals/generations.md).
void set_generation(GraphBuilder& graph, const Volume& volume);

/// Sets send-gids on every leaf. Only graphs that serve users carry this option.
void set_send_gids(GraphBuilder& graph);

/// "tcp", "rdma", "tcp,rdma".
std::string_view transport_text(VolumeTransport transport);

/// The transport of graphs that use only one: rdma for volumes that have nothing else.
VolumeTransport default_transport(const Volume& volume);

/// The names of a replica set's members in its pending xattrs, trusted.afr.NAME.
std::string pending_names(const Volume& volume, std::span<const Brick> set);

}  // namespace ashlar
