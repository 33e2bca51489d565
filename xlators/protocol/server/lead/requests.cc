// Connects Lead with the options and the requests of protocol/server.
#include <algorithm>
#include <chrono>

#include "protocol/cluster/lead.h"
#include "xlators/protocol/server/server.h"

namespace ashlar::server {

Result<Void> Server::check_partner(const Options& options) {
  const std::size_t colon = options.partner.find(":/");
  if (options.partner.empty() || (colon != 0 && colon != std::string::npos &&
                                  !options.partner_name.empty() && !options.pair_id.empty()))
    return Void{};
  return fail(Errno::inval, "server",
              "option ashlar.partner must be HOST:PATH, and needs the options ashlar.partner-name "
              "and ashlar.pair-id");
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
  // A shorter timeout would take a busy server for a paused one.
  constexpr std::int64_t timeout_s_min = 4;
  if (!lead_) return;
  if (options_.partner.empty()) return lead_->configure(std::nullopt);
  const std::size_t colon = options_.partner.find(":/");
  const std::int64_t timeout_s = options_.partner_timeout.count;
  lead_->configure(Lead::Partner{
      .brick = {.host = options_.partner.substr(0, colon),
                .path = options_.partner.substr(colon + 1),
                .name = options_.partner_name},
      .pair = options_.pair_id,
      .timeout = std::chrono::seconds(timeout_s == 0 ? lag::default_ping_timeout_s
                                                     : std::max(timeout_s, timeout_s_min)),
      .link = link_settings()});
}

Result<Ipc::Reply> Server::serve_lead(Connection* client, const Ipc& op) {
  if (!lead_) return raise(Errno::opnotsupp, "only a brick has a lead");
  if (op.op == lead::hold_ipc && client != nullptr) {
    // A larger age would overflow, and precedes any contact of a running brick.
    constexpr std::int64_t age_ms_max = std::int64_t{1} << 40;
    const std::optional<std::int64_t> age_ms = op.xdata.get_int(lead::partner_led_ms);
    if (age_ms && *age_ms >= 0 && *age_ms < age_ms_max)
      lead_->report_lead_of_partner(std::chrono::milliseconds(*age_ms));
    return Ipc::Reply{.xdata = lead_->hold(*client, op.xdata.contains(lead::is_needed))};
  }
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
