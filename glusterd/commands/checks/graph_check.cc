// Builds a volume's brick, self-heal and client graphs, and starts them as a dry run.
#include "glusterd/commands/checks/graph_check.h"

#include <memory>
#include <string_view>

#include "core/graph.h"
#include "volfiles/generate.h"
#include "volfiles/option_support.h"

namespace ashlar::glusterd {
namespace {

/// Takes the place of a translator whose init() would open a brick or a connection, or change the
/// settings of this process.
class Placeholder final : public Xlator {
 public:
  explicit Placeholder(Setup setup) : Xlator(std::move(setup)) {}
};

constexpr XlatorModule placeholder_module{.abi_hash = xlator_abi_hash(),
                                          .type = "check/placeholder",
                                          .make = &XlatorFactory<Placeholder>::make,
                                          .options = &XlatorFactory<Placeholder>::options};

/// These compare their options with each other and with their children only in init().
bool is_started_in_dry_run(std::string_view type) {
  return type.starts_with("cluster/") || type == "debug/trace" || type == "debug/error-gen" ||
         type == "debug/delay-gen";
}

}  // namespace

GraphSpec graph_spec(const Volfile& volfile) {
  GraphSpec spec;
  for (const VolumeBlock& block : volfile.volumes) {
    XlatorSpec one{.name = block.name, .type = block.type, .children = block.subvolumes};
    for (const VolfileOption& option : block.options) one.options[option.key] = option.value;
    spec.push_back(std::move(one));
  }
  return spec;
}

GraphCheck::GraphCheck(Lane& lane, const Settings& settings)
    : lane_(lane), settings_(settings), loader_(settings.xlator_path) {
  loader_.add(placeholder_module);
}

Result<Void> GraphCheck::build(const Volfile& volfile, bool starts) {
  constexpr std::size_t no_inodes = 1;
  GraphSpec spec = graph_spec(volfile);
  TRY_VOID(Graph::build(spec, loader_, lane_, 0, no_inodes));
  if (!starts) return Void{};
  for (XlatorSpec& one : spec)
    if (!is_started_in_dry_run(one.type)) one.type = placeholder_module.type;
  TRY(const std::unique_ptr<Graph> graph, Graph::build(spec, loader_, lane_, 0, no_inodes));
  TRY_VOID(graph->start());
  graph->stop();
  return Void{};
}

Outcome<Void> GraphCheck::check(const Volume& stored) {
  if (settings_.allows_every_type) return Void{};
  const Volume volume = with_effective_options(stored);
  const VolumeTransport transport =
      volume.transport == VolumeTransport::rdma ? VolumeTransport::rdma : VolumeTransport::tcp;
  const auto build_both = [&]() -> Result<Void> {
    TRY_VOID(check_may_serve(volume));
    // All bricks of a geometry have the same graph, except arbiters, which come last in their set.
    for (const Volume& part : uniform_parts(volume)) {
      TRY_VOID(build(brick_volfile(part, part.bricks.front(), 1, "/")));
      if (part.arbiter > 0) TRY_VOID(build(brick_volfile(part, part.bricks.back(), 1, "/")));
    }
    if (has_redundant_sets(volume)) TRY_VOID(build(self_heal_volfile(volume), false));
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
