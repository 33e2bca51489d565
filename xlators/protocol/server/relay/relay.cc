// Assembles relayed payloads, and answers the logins and fetches of other bricks.
#include "xlators/protocol/server/relay/relay.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "protocol/keys.h"

namespace ashlar::server {
namespace {

/// An arbiter stores no data, but its journal and its locks need the length of a write.
Payload zeros_of_size(std::size_t size) {
  const IoBuf block = IoBuf::allocate(std::min<std::size_t>(size, 64 << 10));
  std::ranges::fill(block.bytes(), std::byte{0});
  Payload zeros;
  while (zeros.size() < size)
    zeros.append(block.slice(0, std::min(block.size(), size - zeros.size())));
  return zeros;
}

}  // namespace

Relay::Relay(Lane& lane, std::string name, BrickCheck is_brick, IdCheck check_id,
             LeadHandler answer_partner)
    : Program(relay_program, "Ashlar Relay"),
      lane_(lane),
      name_(std::move(name)),
      log_(name_),
      is_brick_(std::move(is_brick)),
      check_id_(std::move(check_id)),
      answer_partner_(std::move(answer_partner)),
      parts_(lane) {}

void Relay::configure(Settings settings) {
  std::erase_if(links_, [&](const auto& entry) {
    const auto peer = settings.peers.find(entry.first);
    if (peer != settings.peers.end() && peer->second == settings_.peers.at(entry.first) &&
        connects_alike(settings.links, settings_.links))
      return false;
    closing_.spawn([link = entry.second] { link->stop(); });
    return true;
  });
  settings_ = std::move(settings);
}

void Relay::stop() {
  for (const auto& [position, link] : std::exchange(links_, {})) link->stop();
  closing_.join();
  parts_.stop();
}

// --- Relayed writes -----------------------------------------------------------------------------

/// What a client sends to a brick on its own host does not use its link.
bool Relay::is_offered_to(Connection& connection) const {
  const Transport& transport = connection.transport();
  return (settings_.is_arbiter || !settings_.peers.empty()) && !transport.has_local_link() &&
         !transport.is_same_host();
}

Result<Void> Relay::complete(Write& op) {
  const std::optional<relay::Request> request = relay::take_from(op.xdata);
  if (!request || request->plan.size > RecordReader::record_bytes_max)
    return fail(Errno::inval, "server", "the keys of a relayed write are missing or out of range");
  Result<Payload> whole = gather(*request, op);
  if (!whole) {
    ++failed_;
    log_.debug("<gfid:{}>: a relayed write is incomplete: {}", op.fd->gfid().text(),
               describe(whole.error()));
    return fail(relay::failed, "server");
  }
  ++completed_;
  op.data = *std::move(whole);
  return Void{};
}

/// Suspends.
Result<Payload> Relay::gather(const relay::Request& request, const Write& op) {
  const relay::Plan& plan = request.plan;
  if (settings_.is_arbiter) return zeros_of_size(plan.size);
  if (!plan.is_holder(request.position) || op.data.size() != plan.size_of(request.position))
    return fail(Errno::inval, "server", "the request does not contain this brick's part");
  const auto id_of = [&](std::size_t position) {
    return PartId{op.fd->gfid(), plan.token, static_cast<std::uint32_t>(position)};
  };
  if (plan.part_count() > 1) parts_.add(id_of(request.position), op.data, plan.part_count() - 1);
  std::vector<std::size_t> positions;
  for (std::size_t position = 0; position < relay::positions_max; ++position)
    if (plan.is_holder(position)) positions.push_back(position);
  const auto parts = parallel(positions, [&](std::size_t position) -> Result<Payload> {
    if (position == request.position) return op.data;
    return fetch(id_of(position), plan.size_of(position));
  });
  Payload whole;
  for (const Result<Payload>& part : parts) {
    if (!part) return part;
    whole.append(*part);
  }
  return whole;
}

/// Suspends.
Result<Payload> Relay::fetch(const PartId& id, std::size_t size) {
  const auto peer = settings_.peers.find(id.position);
  if (peer == settings_.peers.end())
    return fail(Errno::noent, "server", "the volfile names no brick at that position");
  LinkPtr& known = links_[id.position];
  if (!known) known = std::make_shared<PeerLink>(lane_, name_, peer->second, settings_.links);
  const LinkPtr link = known;
  TRY(Payload part, link->fetch(id));
  if (part.size() != size) return fail(Errno::badmsg, "server", "a part has the wrong size");
  return part;
}

// --- Calls of other bricks ----------------------------------------------------------------------

void Relay::serve(IncomingCall& call) {
  if (call.procedure() == relay_login) return serve_login(call);
  if (call.procedure() == relay_fetch) return serve_fetch(call);
  if (call.procedure() >= relay_blame && call.procedure() <= relay_forwarded_blame)
    return serve_partner(call);
  call.refuse(onc::AcceptStatus::procedure_unavailable);
}

void Relay::serve_login(IncomingCall& call) {
  XdrReader in(call.arguments());
  const auto request = xdr::read<msg::SetvolumeRequest>(in);
  if (!request) return call.refuse(onc::AcceptStatus::garbage_arguments);
  const Dict& dict = request->dict.dict;
  Connection& connection = call.connection();
  Applicant applicant = applicant_on(connection);
  applicant.username = dict.get_text("username").value_or("");
  applicant.password = dict.get_text("password").value_or("");
  if (!is_brick_(applicant)) {
    log_.warning("{} may not fetch relayed data: it is not admitted as a brick of this volume",
                 connection.peer().text);
    return call.reply_message(msg::CommonReply{.op_ret = -1, .op_errno = EACCES});
  }
  if (const Result<Void> meant = check_id_(dict); !meant) {
    msg::CommonReply refusal{.op_ret = -1,
                             .op_errno = static_cast<std::int32_t>(meant.error().code)};
    refusal.xdata.dict.set_text(DictKey("ERROR"), meant.error().detail);
    return call.reply_message(refusal);
  }
  connection_ended(connection);  // a second login replaces the first
  admitted_.push_back({ConnectionPtr(&connection), std::move(applicant)});
  if (dict.get_int(handshake_keys::record_checksums) == 1 && connection.benefits_from_checksums())
    connection.start_checksums();
  connection.trust();
  call.reply_message(msg::CommonReply{});
}

void Relay::serve_fetch(IncomingCall& call) {
  XdrReader in(call.arguments());
  const PartId id{.file = in.gfid(), .token = in.gfid(), .position = in.u32()};
  if (!in.ok()) return call.refuse(onc::AcceptStatus::garbage_arguments);
  Result<Payload> part = fail(Errno::acces);
  if (is_admitted(call.connection())) {
    // The fetches for one slow client must not hold up those for others.
    call.do_not_count(CallState::delayed);
    part = parts_.take(id);
  }
  XdrWriter out = call.begin_reply();
  out.u32(static_cast<std::uint32_t>(part ? Errno::ok : part.error().code));
  call.reply(std::move(out), part ? *std::move(part) : Payload());
}

void Relay::serve_partner(IncomingCall& call) {
  XdrReader in(call.arguments());
  const auto request = xdr::read<msg::SetvolumeRequest>(in);
  if (!request) return call.refuse(onc::AcceptStatus::garbage_arguments);
  Result<std::string> answer = fail(Errno::acces);
  if (is_admitted(call.connection()))
    answer = answer_partner_(call.connection(), call.procedure(),
                             request->dict.dict.get_bytes(lead::message).value_or(""));
  msg::CommonReply reply;
  if (answer)
    reply.xdata.dict.set_bytes(lead::message, *std::move(answer));
  else
    reply = {.op_ret = -1, .op_errno = static_cast<std::int32_t>(answer.error().code)};
  call.reply_message(reply);
}

bool Relay::is_admitted(const Connection& connection) const {
  return std::ranges::any_of(
      admitted_, [&](const Admitted& one) { return one.connection.get() == &connection; });
}

void Relay::connection_ended(Connection& connection) {
  std::erase_if(admitted_,
                [&](const Admitted& one) { return one.connection.get() == &connection; });
}

void Relay::check_bricks_again() {
  for (const Admitted& one : std::vector(admitted_))
    if (!is_brick_(one.applicant))
      one.connection->close(Error(Errno::acces, "server", "the auth options changed"));
}

void Relay::dump(StateDump& out) const {
  out.value("relayed-writes", completed_);
  out.value("relayed-writes-failed", failed_);
  out.value("relay-buffer-bytes", parts_.bytes());
}

}  // namespace ashlar::server
