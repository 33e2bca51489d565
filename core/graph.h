// Graph: the translators of one volfile, with their inode table.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "core/loader.h"
#include "core/xlator.h"

namespace ashlar {

/// One xlator of a graph to be built: a volfile's block.
struct XlatorSpec {
  std::string name;
  std::string type;
  OptionMap options;
  std::vector<std::string> children;
  friend bool operator==(const XlatorSpec&, const XlatorSpec&) = default;
};
/// Children stand before their parents; the last is the top.
using GraphSpec = std::vector<XlatorSpec>;

/// A tree of translators and their inodes. It is used only on the lane that built it.
class Graph {
 public:
  /// Makes every xlator. Nothing runs yet. `id` counts the graphs of this process, from 0.
  /// errors  inval or noent, naming the xlator and what is wrong with it
  static Result<std::unique_ptr<Graph>> build(const GraphSpec& spec, XlatorLoader& loader,
                                              Lane& lane, std::uint32_t id, std::size_t lru_max);
  /// stop() comes first unless start() was never called.
  ~Graph();
  Graph(const Graph&) = delete;
  Graph& operator=(const Graph&) = delete;

  /// Initializes the translators, children first. After an error all are stopped again. Suspends.
  Result<Void> start();
  /// Xlator::catch_up of each, parents first. Suspends.
  void catch_up();
  /// Ends all work, parents first, and drops every slot; the caller has let go of all fds.
  /// Suspends.
  void stop();
  /// Applies new option values. Returns false and does nothing if the tree differs, in which case
  /// the caller needs a new graph. If a translator rejects a value, the translators before it keep
  /// their new options.
  Result<bool> reconfigure(const GraphSpec& spec);

  Xlator& top() const { return *xlators_.back(); }
  /// Null when there is none of that name.
  Xlator* find(std::string_view name) const;
  const std::vector<std::unique_ptr<Xlator>>& xlators() const { return xlators_; }
  InodeTable& inodes() { return inodes_; }
  Lane& lane() const { return lane_; }
  std::uint32_t id() const { return id_; }
  const GraphSpec& spec() const { return spec_; }

  /// Receives the events that no translator consumes; set before start().
  void on_event(std::function<void(const Event&)> listener) { listener_ = std::move(listener); }
  void notify_top(Xlator& from, const Event& event);
  /// Tells every xlator that the client is gone.
  void client_gone(Client& client);
  /// Adds one section for each translator that dumps state.
  void dump(StateDump& out) const;

 private:
  Graph(Lane& lane, std::uint32_t id, std::size_t lru_max);

  Lane& lane_;
  const std::uint32_t id_;
  GraphSpec spec_;
  InodeTable inodes_;
  std::vector<std::unique_ptr<Xlator>> xlators_;
  std::function<void(const Event&)> listener_;
  std::size_t started_ = 0;
};

}  // namespace ashlar
