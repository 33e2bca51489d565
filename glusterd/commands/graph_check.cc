// Builds a volume's brick, self-heal and client graphs as a dry run.
#include "glusterd/commands/graph_check.h"

#include "core/graph.h"
#include "volfiles/generate.h"

namespace ashlar::glusterd {
namespace {

GraphSpec graph_spec(const Volfile& volfile) {
  GraphSpec spec;
  for (const VolumeBlock& block : volfile.volumes) {
    XlatorSpec one{.name = block.name, .type = block.type, .children = block.subvolumes};
    for (const VolfileOption& option : block.options) one.options[option.key] = option.value;
    spec.push_back(std::move(one));
  }
  return spec;
}

}  // namespace

Result<Void> GraphCheck::build(const Volfile& volfile) {
  constexpr std::size_t no_inodes = 1;
  TRY_VOID(Graph::build(graph_spec(volfile), loader_, lane_, 0, no_inodes));
  return Void{};
}

Outcome<Void> GraphCheck::check(const Volume& volume) {
  if (settings_.allows_every_type) return Void{};
  const VolumeTransport transport =
      volume.transport == VolumeTransport::rdma ? VolumeTransport::rdma : VolumeTransport::tcp;
  const auto build_both = [&]() -> Result<Void> {
    // All bricks of a volume have the same graph, except arbiters, which come last in their replica
    // set.
    TRY_VOID(build(brick_volfile(volume, volume.bricks.front(), 1, "/")));
    if (volume.arbiter > 0) TRY_VOID(build(brick_volfile(volume, volume.bricks.back(), 1, "/")));
    if (volume.type != VolumeType::distribute) TRY_VOID(build(self_heal_volfile(volume)));
    return build(client_volfile(volume, true, transport));
  };
  if (const Result<Void> built = build_both(); !built)
    return refuse(built.error().detail, cli_protocol::op_errno::not_supported);
  return Void{};
}

Outcome<Void> GraphCheck::check_change(const Volume& before, const Volume& after) {
  Outcome<Void> fits = check(after);
  if (fits || !check(before)) return Void{};
  return fits;
}

}  // namespace ashlar::glusterd
