// OwnNames: the host names under which the pool and the volumes know this node. Behind address
// translation they lead to none of its interfaces, and the node may be unable to reach them.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "glusterd/pool/pool.h"
#include "glusterd/services/component.h"

namespace ashlar::glusterd {

/// supervise() keeps the file of rpc/transport/own_names.h up to date.
class OwnNames final : public Component {
 public:
  /// The arguments must outlive this object.
  OwnNames(Lane& lane, const Settings& settings, const Cluster& cluster, const Pool& pool,
           const ThisNode& node)
      : lane_(lane), settings_(settings), cluster_(cluster), pool_(pool), node_(node) {}

  /// Whether the host is this node: it leads to one of the interfaces, or it is no peer and has the
  /// name or the address under which this node is known. Suspends.
  bool includes(const std::string& host) const;
  /// Updates the file if the names have changed. Suspends.
  void publish_changes();
  void supervise() override;

 private:
  std::set<std::string> names() const;

  Lane& lane_;
  const Settings& settings_;
  const Cluster& cluster_;
  const Pool& pool_;
  const ThisNode& node_;
  Mutex publishing_;
  std::optional<std::set<std::string>> examined_;  // the names that the file reflects
  std::optional<std::string> written_;
  std::string failure_;
  Nanos next_examination_ = never;
};

}  // namespace ashlar::glusterd
