// Starts and stops the client graph of a snapshot.
#include "client/snapview-server/snapshot_client.h"

#include <chrono>
#include <mutex>
#include <string>

#include "client/volfile_source.h"

namespace ashlar::snapview {

Result<Void> SnapshotClient::start() {
  VolfileSource source(lane_, arguments_);
  source.try_each_server_once();
  const Result<std::string> text = source.first();
  source.stop();
  if (!text) return fail(Errno::notconn, {}, text.error().detail);
  TRY(const GraphSpec spec, graph_spec(*text, arguments_.volfile_id, arguments_));
  TRY(std::unique_ptr<Graph> graph, Graph::build(spec, loader_, lane_, 0, 4096));
  graph->on_event([this](const Event& event) {
    has_reported_ |= !std::holds_alternative<ChildConnecting>(event);
    changed_.notify_all();
  });
  TRY_VOID(graph->start());
  graph_ = std::move(graph);
  changed_.wait_until([this] { return has_reported_; }, lane_.now() + std::chrono::seconds(20));
  return Void{};
}

Result<SnapshotClient::Use> SnapshotClient::use() {
  Use use(*this);
  const std::lock_guard lock(starting_);
  if (is_closed_) return fail(Errno::stale);
  if (!graph_) TRY_VOID(start());
  return use;
}

void SnapshotClient::close() {
  const Shield shield;
  is_closed_ = true;
  changed_.wait_until([this] { return users_ == 0; });
  files.clear();
  if (graph_) graph_->stop();
  graph_.reset();
}

}  // namespace ashlar::snapview
