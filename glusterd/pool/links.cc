// Opens, authenticates and reconnects the links between pool members.
#include "glusterd/pool/links.h"

#include <fmt/format.h>

#include <algorithm>

#include "glusterd/pool/longest_pause.h"
#include "glusterd/raft/codec.h"
#include "rpc/transport/source_address.h"

namespace ashlar::glusterd {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Nanos first_retry = milliseconds(200);
constexpr Nanos longest_retry = seconds(3);
constexpr Nanos greeting_wait = seconds(5);
// A full queue is dropped, because Raft has retransmitted its contents by then.
constexpr std::size_t mailbox_max = 256;

// These options detect a dead host within five seconds.
TransportOptions peer_options(TransportOptions::LocalPort from) {
  TransportOptions options;
  options.keepalive_idle_s = 2;
  options.keepalive_interval_s = 1;
  options.keepalive_count = 3;
  options.user_timeout_s = 5;
  options.local_port = from;
  options.connect_timeout = seconds(4);
  return options;
}

}  // namespace

void Links::Mailbox::put(const std::string& message) {
  if (messages.size() >= mailbox_max) messages.clear();
  messages.push_back(message);
  changed.notify_all();
}

void Links::Mailbox::close() {
  is_closed = true;
  changed.notify_all();
}

void Links::follow(const raft::Members& members, const Gfid& self) {
  self_ = self;
  std::erase_if(links_, [&](const auto& entry) {
    const raft::Member* member = members.find(entry.first);
    const bool is_over = self.is_null() || member == nullptr || member->role == raft::Role::removed;
    if (is_over) {
      entry.second->is_over = true;
      entry.second->mailbox.close();
    }
    return is_over;
  });
  if (self.is_null()) return;
  for (const raft::Member& member : members.list) {
    if (member.role == raft::Role::removed || member.id == self) continue;
    std::shared_ptr<Link>& link = links_[member.id];
    const bool is_new = link == nullptr;
    if (is_new) link = std::make_shared<Link>();
    link->member = member;
    if (is_new) nursery_.spawn([this, link] { maintain(*link); });
  }
}

bool Links::is_connected(const Gfid& member) const {
  const auto found = links_.find(member);
  return found != links_.end() && found->second->is_connected;
}

std::optional<Nanos> Links::silent_since(const Gfid& member) const {
  const auto found = links_.find(member);
  if (found == links_.end() || found->second->is_connected || found->second->is_refused)
    return std::nullopt;
  return found->second->lost_at;
}

void Links::send(const raft::Message& message) {
  const auto link = links_.find(message.to);
  if (link != links_.end() && link->second->is_connected)
    return link->second->mailbox.put(raft::encode(message));
  if (const auto [oldest, end] = incoming_.equal_range(message.to); oldest != end)
    std::prev(end)->second->put(raft::encode(message));
}

void Links::maintain(Link& link) {
  Nanos retry = first_retry;
  link.lost_at = lane_.now();
  while (!link.is_over && !nursery_.is_closing()) {
    const Result<Void> served = connect_and_serve(link);
    const bool was_connected = std::exchange(link.is_connected, false);
    if (link.is_over || nursery_.is_closing()) return;
    if (was_connected) link.lost_at = lane_.now();
    const bool is_refused =
        !served && (served.error() == Errno::connrefused || served.error() == Errno::acces);
    if (std::exchange(link.is_refused, is_refused) != is_refused || was_connected)
      hooks_.connection_changed();
    const std::string name = name_of(contact_of(link.member));
    if (was_connected) {
      log_.warning("lost the connection to {}", name);
      retry = first_retry;
    } else if (!served) {
      log_.debug("no connection to {}: {}", name, describe(served.error()));
    }
    link.mailbox.changed.wait_until([&] { return link.is_over; }, lane_.now() + retry);
    // Bricks that wait for server quorum must continue as soon as an outage ends.
    if (is_refused || lane_.now() > link.lost_at + longest_pause)
      retry = std::min(2 * retry, longest_retry);
  }
}

Result<Void> Links::connect_and_serve(Link& link) {
  const raft::Member member = link.member;
  const Contact contact = contact_of(member);
  TRY(const std::unique_ptr<TlsTransport> transport, dial(contact));
  Frames frames(*transport);
  const cli_protocol::Request greeting{
      .op = std::string(pool_op::link),
      .args = {{"from", self_.text()},
               {"to", member.id.text()},
               {"proof", keyed_digest(contact.pool, transport->channel_secret())}},
      .command = ""};
  cli_protocol::Reply reply;
  {
    const Deadline deadline(*transport, greeting_wait);
    TRY_VOID(frames.send(cli_protocol::encode(greeting)));
    TRY(const std::string text, frames.receive());
    TRY(reply, cli_protocol::decode_reply(text));
  }
  if (reply.op_ret != 0) {
    hooks_.refused(member, reply);
    return fail(Errno::acces, "pool", reply.op_errstr);
  }
  log_.info("connected to {}", name_of(contact));
  link.mailbox.messages.clear();
  link.is_connected = true;
  hooks_.connection_changed();
  exchange_messages(*transport, frames, link.mailbox);
  link.mailbox.is_closed = false;
  return Void{};
}

void Links::serve(const Gfid& member, Transport& transport, Frames& frames) {
  Mailbox mailbox;
  const auto place = incoming_.emplace(member, &mailbox);
  exchange_messages(transport, frames, mailbox);
  incoming_.erase(place);
}

void Links::exchange_messages(Transport& transport, Frames& frames, Mailbox& mailbox) {
  Nursery listening;
  listening.spawn([&] {
    for (;;) {
      const Result<std::string> text = frames.receive();
      if (!text) break;
      Result<raft::Message> message = raft::decode_message(*text);
      if (!message) {
        log_.error("{}", describe(message.error()));
        break;
      }
      hooks_.receive(*std::move(message));
    }
    mailbox.close();
  });
  for (;;) {
    const Wake wake =
        mailbox.changed.wait_until([&] { return mailbox.is_closed || !mailbox.messages.empty(); });
    if (wake == Wake::canceled || mailbox.is_closed) break;
    const std::string text = std::move(mailbox.messages.front());
    mailbox.messages.pop_front();
    if (!frames.send(text)) break;
  }
  transport.shut_down();
  listening.close();
}

Result<std::unique_ptr<TlsTransport>> Links::dial(const Contact& contact,
                                                  TransportOptions::LocalPort from) const {
  Error reason(Errno::hostunreach, "pool", "no host name is known for node " + contact.uuid.text());
  for (const std::string& host : contact.hostnames) {
    auto below = connect_socket_from(lane_, source_host_, Endpoint::tcp(host, contact.port),
                                     peer_options(from));
    if (!below) {
      reason = below.error();
      continue;
    }
    auto transport = TlsTransport::start(TlsTransport::Side::client, *std::move(below), tls_);
    if (!transport) {
      reason = transport.error();
      continue;
    }
    if (contact.key.empty() || (*transport)->peer_key() == contact.key) return transport;
    reason = Error(Errno::acces, "pool",
                   fmt::format("{} presents another key than the node that was probed under that "
                               "name; if it was reinstalled, see 'gluster peer replace'",
                               host));
    log_.error("{}", reason.detail);
  }
  return std::unexpected(std::move(reason));
}

Result<cli_protocol::Reply> Links::ask(const Contact& contact, const cli_protocol::Request& request,
                                       Nanos wait) const {
  const auto transport = dial(contact);
  if (!transport) return fail(Errno::notconn, "pool", describe(transport.error()));
  const Deadline deadline(**transport, wait);
  Frames frames(**transport);
  const Result<Void> asked = frames.send(cli_protocol::encode(request));
  const Result<std::string> text = asked ? frames.receive() : std::unexpected(asked.error());
  if (text) return cli_protocol::decode_reply(*text);
  if (deadline.has_passed()) {
    return fail(Errno::timedout, "pool", fmt::format("{} did not reply in time", name_of(contact)));
  }
  return fail(Errno::connreset, "pool",
              fmt::format("{} did not reply: {}", name_of(contact), describe(text.error())));
}

void Links::close() {
  for (auto& [id, link] : links_) {
    link->is_over = true;
    link->mailbox.close();
  }
  nursery_.close();
}

}  // namespace ashlar::glusterd
