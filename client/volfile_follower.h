// VolfileFollower: runs the graph of a volfile, and keeps it up to date when the volfile changes.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/volfile_source.h"
#include "core/graph.h"

namespace ashlar {

/// If a new volfile changes only options, the running graph is reconfigured. Otherwise a new graph
/// starts before the old one stops, except in a brick, which keeps its graph until it restarts.
class VolfileFollower {
 public:
  /// Each hook is optional.
  struct Hooks {
    /// Moves the open files to `next`, whose bricks are connected, and returns when the old graph
    /// is unused. After an error the old graph stays in use. It may suspend. Without this hook, a
    /// new graph replaces the old one without waiting for its bricks.
    std::function<Result<Void>(Graph& next)> move_files;
    /// Receives the events of the running graph, and of both graphs during a switch.
    std::function<void(const Event&)> event;
    /// Runs when the graph has new options.
    std::function<void()> reconfigured;
    /// Makes new requests wait until this time, or until `move_files` has switched graphs. A later
    /// call replaces the time.
    std::function<void(Nanos until)> hold_requests;
    /// Runs when a brick reports that the volfile is outdated. It must not suspend.
    std::function<void()> outdated;
  };
  enum class Bricks : std::uint8_t { unknown, up, down };

  /// lru_max  the number of unreferenced inodes that stay cached
  VolfileFollower(Lane& lane, const Arguments& arguments, XlatorLoader& loader, std::size_t lru_max,
                  Hooks hooks = {})
      : lane_(lane),
        arguments_(arguments),
        loader_(loader),
        lru_max_(lru_max),
        hooks_(std::move(hooks)) {}

  /// Builds and starts the first graph. See graph_spec() for `volume_id`. Suspends.
  /// errors  inval: a bad volfile · those of Graph::build and Graph::start
  Result<Void> start(std::string volfile, const Gfid& volume_id = {});
  /// Waits until the newest graph reports the state of its bricks, but at most `wait`. Suspends.
  /// errors  acces: the bricks refuse this client
  Result<Bricks> wait_for_bricks(Nanos wait = std::chrono::seconds(20));
  /// As wait_for_bricks(), for the first graph of a mount or a libgfapi program. If the bricks show
  /// that the volfile is outdated, it starts the graph of a newer one. While the root of a started
  /// volume cannot be reached, it waits for up to `start_wait`. Suspends.
  /// errors  as wait_for_bricks(), start() and VolfileSource::await_current()
  Result<Bricks> connect(VolfileSource& source, Nanos start_wait = std::chrono::seconds(15));
  /// Looks up the root, for at most 10 seconds. Suspends.
  /// errors  io: the lookup has failed
  Result<Void> look_up_root(Graph& graph);
  /// Applies every later volfile of `source`, which must be stopped before stop() is called.
  void follow(VolfileSource& source);
  /// Applies a volfile, as follow() does with each one of its source. Suspends.
  void on_new_volfile(const std::string& volfile);
  /// Applies the current volfile again, after the overrides in the arguments have changed. If a
  /// new volfile is being applied, this is deferred until that has ended. Suspends.
  void reapply();
  /// Stops the graph, if there is one. Suspends.
  void stop();

  /// Null until start() has succeeded. During `move_files` it is still the old graph.
  Graph* graph() const { return graph_.get(); }
  const std::string& volfile() const { return volfile_; }

 private:
  Result<GraphSpec> spec_of(const std::string& volfile) const;
  Result<Void> start_next(const GraphSpec& spec);
  Result<Void> apply(const std::string& volfile);
  Result<Void> switch_to(const GraphSpec& spec);
  Result<Void> move_to(Graph& next);
  void on_newer_generation(const Dict& report);
  bool is_outdated() const;
  void hold_requests(Nanos duration);
  void set_leaf_option(std::string_view key, bool is_on);

  Lane& lane_;
  const Arguments& arguments_;
  XlatorLoader& loader_;
  const std::size_t lru_max_;
  const Hooks hooks_;
  const Log log_{"glusterfs"};
  VolfileSource* source_ = nullptr;  ///< Null until connect() or follow().
  generation::Generation reported_;  ///< The latest that a brick has reported.
  std::string reporting_host_;
  Gfid volume_id_;
  std::string volfile_, newest_volfile_;
  /// `next_` is kept after a failure, because the error refers to the name of a translator.
  std::unique_ptr<Graph> graph_, next_;
  /// A daemon's replaced graphs. They are stopped, but a request from glusterd may refer to them.
  std::vector<std::unique_ptr<Graph>> retired_;
  std::uint32_t graphs_made_ = 0;
  Mutex changing_;
  bool is_reapply_due_ = false;
  Result<Bricks> bricks_ = Bricks::unknown;  ///< Of the newest graph.
  Condition bricks_changed_;
};

}  // namespace ashlar
