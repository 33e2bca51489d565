// Announces the generation of the volume's bricks to clients (docs/internals/generations.md).
#include "xlators/protocol/server/server.h"

namespace ashlar::server {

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
    if (session && !session->is_lost && session->accepts_generation)
      connection.post_message(msg::programs::callback, generation::notice_procedure, notice);
  });
}

/// The second notice precedes all later replies on its connection. A client that was suspended
/// therefore reads it before it can act on such a reply.
void Server::follow_generation(const std::string& before) {
  using generation::Generation;
  if (Generation::parse(before).digest == Generation::parse(options_.generation).digest) return;
  seal_.clear();  // the removal may have been stopped
  announce_generation();
  nursery_.spawn([this, announced = options_.generation] {
    if (this_fiber::sleep_for(generation::grace) == Wake::canceled) return;
    overdue_generation_ = announced;
    announce_generation();
  });
}

}  // namespace ashlar::server
