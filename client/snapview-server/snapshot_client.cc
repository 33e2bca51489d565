// Starts and stops the client graph of a snapshot.
#include "client/snapview-server/snapshot_client.h"

#include <mutex>
#include <string>

namespace ashlar::snapview {

Result<Void> SnapshotClient::start() {
  VolfileSource source(lane_, arguments_);
  source.try_each_server_once();
  const Result<std::string> text = source.first();
  source.stop();
  if (!text) return fail(Errno::notconn, {}, text.error().detail);
  TRY_VOID(follower_.start(*text));
  TRY_VOID(follower_.wait_for_bricks());
  return Void{};
}

Result<SnapshotClient::Use> SnapshotClient::use() {
  Use use(*this);
  const std::lock_guard lock(starting_);
  if (is_closed_) return fail(Errno::stale);
  if (!follower_.graph()) TRY_VOID(start());
  return use;
}

void SnapshotClient::close() {
  const Shield shield;
  is_closed_ = true;
  changed_.wait_until([this] { return users_ == 0; });
  files.clear();
  follower_.stop();
}

}  // namespace ashlar::snapview
