#include "xlators/protocol/server/checkpoint_notices.h"

#include <algorithm>

#include "core/graph/graph_walk.h"
#include "core/runtime/reached.h"
#include "protocol/keys.h"
#include "rpc/codec/messages.h"

namespace ashlar::server {

void CheckpointNotices::start() {
  for (Xlator* xlator : translators_of(server_.graph())) {
    auto* const source = dynamic_cast<checkpoints::Source*>(xlator);
    if (source == nullptr) continue;
    // A graph that exports several bricks would need a source for each session.
    if (server_.children().size() == 1 &&
        source->listen_to_checkpoints(std::bind_front(&CheckpointNotices::announce, this)))
      source_ = source;
    return;
  }
}

void CheckpointNotices::stop() {
  if (source_ != nullptr) source_->listen_to_checkpoints({});
}

void CheckpointNotices::add_time(Session& session, Dict& reply) const {
  if (source_ == nullptr || session.kind != PeerKind::current) return;
  session.awaits_checkpoint_after = server_.lane().now();
  reply.set_int(checkpoints::time, session.awaits_checkpoint_after->count());
}

Result<Ipc::Reply> CheckpointNotices::answer(Session& session, const Ipc& op) {
  if (source_ == nullptr || (op.op == checkpoints::take_ipc && !takes_requested_))
    return fail(Errno::nosys, "server", "the brick takes no checkpoints for clients");
  Ipc::Reply reply;
  if (op.op == checkpoints::time_ipc)
    add_time(session, reply.xdata);
  else
    TRY_VOID(source_->take_checkpoint());
  return reply;
}

void CheckpointNotices::announce(Nanos began, bool is_synced) {
  last_began_ = began;
  if (!rpc_) return;
  msg::SetvolumeRequest notice;
  notice.dict.dict.set_int(checkpoints::time, began.count());
  if (!is_synced) notice.dict.dict.set_int(checkpoints::has_failed, 1);
  rpc_->for_each([&](Connection& connection) {
    auto* const session = connection.state<Session>();
    if (session == nullptr || session->is_lost || !session->awaits_checkpoint_after) return;
    if (is_synced && *session->awaits_checkpoint_after < began)
      session->awaits_checkpoint_after.reset();
    connection.post_message(msg::programs::callback, checkpoints::notice_procedure, notice);
  });
}

void CheckpointNotices::record_change() {
  changed_at_ = server_.lane().now();
  if (source_ == nullptr || !takes_idle_ || awaits_idleness_ || nursery_.is_closing()) return;
  awaits_idleness_ = true;
  nursery_.spawn([this] {
    await_idleness();
    awaits_idleness_ = false;
  });
}

/// These checkpoints take at most a tenth of the disk's time. Suspends.
void CheckpointNotices::await_idleness() {
  constexpr Nanos idle_after = std::chrono::seconds(1);
  constexpr int rest_factor = 9;
  const Lane& lane = server_.lane();
  while (takes_idle_ && changed_at_ >= last_began_ && rpc_) {
    const Nanos now = lane.now(), due = std::max(changed_at_ + idle_after, rests_until_);
    if (now < due) {
      if (this_fiber::sleep_for(due - now) == Wake::canceled) return;
      continue;
    }
    reached("server: an idle brick takes a checkpoint");
    (void)source_->take_checkpoint();  // it logs a failure, and announce() tells the clients
    last_began_ = std::max(last_began_, now);
    rests_until_ = lane.now() + rest_factor * (lane.now() - now);
  }
}

}  // namespace ashlar::server
