// Connects Lead with the options and the requests of protocol/server.
#include <algorithm>
#include <string>
#include <vector>

#include "core/text/text_parts.h"
#include "protocol/cluster/lead.h"
#include "xlators/protocol/server/server.h"

namespace ashlar::server {
namespace {

/// errors  inval
Result<std::vector<WitnessNode>> parse_witnesses(std::string_view text) {
  constexpr std::size_t entry_bytes_max = 400;  // the mark has room for that much
  std::vector<WitnessNode> witnesses;
  for (const std::string_view entry : split_at(text, ',')) {
    const std::size_t equals = entry.find('=');
    if (equals == 0 || equals >= entry.size() - 1 || entry.size() > entry_bytes_max ||
        entry.contains(' '))
      return fail(
          Errno::inval, "server",
          fmt::format("option ashlar.witnesses has the entry \"{}\": write UUID=HOST", entry));
    witnesses.push_back({.node = std::string(entry.substr(0, equals)),
                         .host = std::string(entry.substr(equals + 1))});
  }
  return witnesses;
}

}  // namespace

Result<Void> Server::check_partner(const Options& options) {
  TRY_VOID(parse_witnesses(options.witnesses));
  const std::size_t colon = options.partner.find(":/");
  if (options.partner.empty() ||
      (colon != 0 && colon != std::string::npos && !options.partner_name.empty() &&
       !options.pair_id.empty() && !options.brick_id.empty()))
    return Void{};
  return fail(Errno::inval, "server",
              "option ashlar.partner must be HOST:PATH, and needs the options ashlar.partner-name, "
              "ashlar.pair-id and ashlar.brick-id");
}

/// Any brick can get a partner without a restart, and one that has lost its partner must remove its
/// mark. Suspends.
void Server::start_lead() {
  const auto storage = std::ranges::find(graph().spec(), "storage/posix", &XlatorSpec::type);
  if (storage == graph().spec().end() || !storage->options.contains("directory")) return;
  lead_ = std::make_unique<Lead>(*children().front(), storage->options.at("directory"), log_);
  configure_lead();
}

void Server::configure_lead() {
  if (!lead_) return;
  if (options_.partner.empty()) return lead_->configure(std::nullopt);
  const std::size_t colon = options_.partner.find(":/");
  lead_->configure(
      Lead::Partner{.brick = {.host = options_.partner.substr(0, colon),
                              .path = options_.partner.substr(colon + 1),
                              .name = options_.partner_name},
                    .pair = options_.pair_id,
                    .own_name = options_.brick_id.substr(0, options_.brick_id.find('@')),
                    .witnesses = *parse_witnesses(options_.witnesses),
                    .link = link_settings()});
}

Result<Ipc::Reply> Server::serve_lead(Connection* client, const Ipc& op) {
  if (!lead_) return raise(Errno::opnotsupp, "only a brick has a lead");
  if (op.op == lead::hold_ipc && client != nullptr)
    return Ipc::Reply{.xdata = lead_->hold(*client, op.xdata.contains(lead::is_needed))};
  if (op.op == lead::release_ipc && client != nullptr) lead_->release(*client);
  if (op.op == lead::force_ipc) TRY_VOID(lead_->force());
  return Ipc::Reply{.xdata = lead_->state()};
}

Result<std::string> Server::answer_partner(Connection& connection, std::uint32_t procedure,
                                           std::string_view message) {
  if (!lead_) return raise(Errno::inval);
  return lead_->answer(connection, procedure, message);
}

}  // namespace ashlar::server
