// Keeps a graph whose volfile is outdated from using the bricks (docs/internals/generations.md).
#include "xlators/protocol/client/client.h"

namespace ashlar::client {

/// One brick's word holds for all bricks of the graph, because a brick that has been replaced or
/// has lost its glusterd never learns of the change.
void ProtocolClient::learn_generation(const Dict& notice, bool is_handshake) {
  using generation::Generation;
  const Generation newer = Generation::parse(notice.get_text(generation::key).value_or(""));
  const Generation overdue = Generation::parse(notice.get_text(generation::overdue).value_or(""));
  if (!own_generation().is_superseded_by(newer)) return;
  CacheInvalidation report;
  report.xdata.set_text(generation::key, newer.text());
  report.xdata.set_text(generation::host, options_.remote_host);
  graph().notify_top(*this, report);
  for (ProtocolClient* leaf : all_bricks()) {
    const bool is_news = leaf->newest_generation_.advance_to(newer);
    if (is_handshake) leaf->missed_generation_.advance_to(newer);
    if (is_news && !leaf->is_outdated_) leaf->volfile_due_ = lane().now() + generation::grace;
    if (!own_generation().is_superseded_by(overdue)) continue;
    leaf->overdue_generation_.advance_to(overdue);
    // Requests that have waited for this connection began before the graph switch did.
    leaf->enforce_generation(!is_handshake);
  }
}

/// A client that was paused learns of a change only when it is overdue. A disconnect would cost its
/// locks and its deleted files, so it first gets the usual time to fetch the volfile.
bool ProtocolClient::awaits_volfile() const {
  return is_outdated_ && !options_.keeps_sets && !options_.is_switching && session_ &&
         lane().now() < volfile_due_;
}

Result<Void> ProtocolClient::await_volfile() {
  if (!is_outdated_) return Void{};
  const ConnectionPtr session = session_;
  generation_changed_.wait_until([this] { return !awaits_volfile(); }, volfile_due_);
  Result<Void> allowed = check_may_connect();
  if (const ConnectionPtr connection = rpc_->connection(); connection && !allowed)
    connection->close(allowed.error());
  // The new volfile may have replaced this brick, whose replies then no longer count.
  if (allowed && session && !session->is_open()) return outdated();
  return allowed;
}

void ProtocolClient::enforce_generation(bool allows_switch) {
  const bool was_outdated = is_outdated_;
  if (!own_generation().is_superseded_by(overdue_generation_))
    is_outdated_ = false;
  else if (!allows_switch || !options_.is_switching)
    is_outdated_ = true;
  if (!rpc_) return;
  generation_changed_.notify_all();
  if (awaits_volfile() && !nursery_.is_closing()) {
    // went_down() logs the error.
    if (!was_outdated) nursery_.spawn([this] { static_cast<void>(await_volfile()); });
  } else if (const Result<Void> allowed = check_may_connect(); !allowed) {
    if (const ConnectionPtr connection = rpc_->connection()) connection->close(allowed.error());
  } else if (was_outdated) {
    rpc_->retry_now();
  }
}

/// An outdated graph may deliver its last writes and pass its locks on, provided that they reach
/// every brick of their set.
Result<Void> ProtocolClient::check_may_connect() const {
  if (is_outdated_ && !options_.keeps_sets) return outdated();
  return Void{};
}

std::unexpected<Error> ProtocolClient::outdated() const {
  return raise(Errno::notconn,
               "the volume's bricks have changed, and this client does not have the new volfile; "
               "it must be able to reach glusterd on a node of the pool");
}

}  // namespace ashlar::client
