// Announces the generation of the volume's bricks to clients (docs/internals/generations.md).
#include <algorithm>
#include <ranges>
#include <set>

#include "protocol/cluster/generation.h"
#include "xlators/protocol/server/server.h"

namespace ashlar::server {
namespace {

/// For a client that has no ping timeout.
constexpr std::int64_t default_silence_s = 42;

std::set<std::string_view> names_in(std::string_view list) {
  std::set<std::string_view> names;
  for (const auto name : std::views::split(list, ' ')) names.emplace(name);
  return names;
}

}  // namespace

/// A client that has been silent for its ping timeout no longer counts. Neither do the daemons.
Ipc::Reply Server::find_late_client(const Ipc& query) {
  Ipc::Reply reply;
  if (!rpc_) return reply;
  using generation::Generation;
  const Generation current = Generation::parse(options_.generation);
  const auto wanted = names_in(query.xdata.get_text(late_clients::graph_bricks).value_or(""));
  rpc_->for_each([&](Connection& connection) {
    const auto* session = connection.state<Session>();
    if (!session || session->is_lost || session->repeats_its_work) return;
    if (!Generation::parse(session->generation).is_superseded_by(current)) return;
    const auto known = names_in(session->graph_bricks);
    if (known.empty() || std::ranges::includes(known, wanted)) return;
    const std::chrono::seconds timeout(session->ping_timeout_s > 0 ? session->ping_timeout_s
                                                                   : default_silence_s);
    connection.ping();
    if (connection.silence() < timeout)
      reply.xdata.set_text(late_clients::address, connection.peer().text);
  });
  return reply;
}

/// Delays the handshake of a client that knows a new replica before this brick does. Otherwise heal
/// could fill that replica while AddedReplicas does not yet blame it for later changes. Suspends.
/// errors  again: the brick's volfile has not arrived
Result<Void> Server::await_new_replicas(const Dict& request) {
  using generation::Generation;
  const Generation theirs = Generation::parse(request.get_text(generation::key).value_or(""));
  const std::int64_t count = request.get_int(late_clients::replica_count).value_or(0);
  const auto knows_them = [&] {
    return options_.replicas.empty() || std::ranges::count(options_.replicas, ',') + 1 >= count ||
           !Generation::parse(options_.generation).is_superseded_by(theirs);
  };
  if (knows_them() || generation_changed_.wait_until(
                          knows_them, lane().now() + generation::grace) == Wake::signaled)
    return Void{};
  return raise(Errno::again,
               "the brick has not learned of its new replicas yet; check glusterd on its node");
}

void Server::describe_generation(Dict& notice) const {
  if (!options_.generation.empty()) notice.set_text(generation::key, options_.generation);
  if (!overdue_generation_.empty()) notice.set_text(generation::overdue, overdue_generation_);
}

void Server::announce_generation() {
  if (!rpc_) return;
  msg::SetvolumeRequest notice;
  describe_generation(notice.dict.dict);
  rpc_->for_each([&](Connection& connection) {
    const auto* session = connection.state<Session>();
    if (session && !session->is_lost && is_ashlar(session->kind))
      connection.post_message(msg::programs::callback, generation::notice_procedure, notice);
  });
}

/// The second notice precedes all later replies on its connection. A client that was suspended
/// therefore reads it before it can act on such a reply.
void Server::follow_generation(const std::string& before) {
  using generation::Generation;
  if (Generation::parse(before).digest == Generation::parse(options_.generation).digest) return;
  generation_changed_.notify_all();
  seal_.clear();  // the removal may have been stopped
  announce_generation();
  nursery_.spawn([this, announced = options_.generation] {
    if (this_fiber::sleep_for(generation::grace) == Wake::canceled) return;
    overdue_generation_ = announced;
    announce_generation();
  });
}

}  // namespace ashlar::server
