// HostAccess: decides which hosts without a credential may learn about a volume from glusterd. The
// bricks decide separately who may use its files. See docs/internals/credentials.md.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "glusterd/events/event_log.h"
#include "glusterd/store/cluster.h"
#include "glusterd/this_node.h"
#include "rpc/transport/transport.h"
#include "volfiles/volfile.h"

namespace ashlar::glusterd {

class HostAccess {
 public:
  /// The arguments must outlive this object.
  HostAccess(Lane& lane, const Cluster& cluster, const ThisNode& node, EventLog& events)
      : lane_(lane), cluster_(cluster), node_(node), events_(events) {}

  /// Admits the nodes and the hosts that the volume's lists admit to any of its directories. The
  /// port does not count, because GlusterFS's clients ask glusterd from an unprivileged one.
  /// errors  acces: the detail has the remedy · noent: there is no such volume. Suspends.
  Result<Void> admit(const PeerAddress& peer, const std::string& volume);
  /// The same for a client that wants to use the volume. It logs and remembers a refusal.
  Result<Void> admit_client(const PeerAddress& peer, const std::string& volume);

  /// Whether the address is that of this node or of a peer. Suspends.
  bool is_node(const std::string& address);
  /// Whether the address list matches the host, without regard to the keyword. Suspends.
  bool is_listed(const std::string& list, const std::string& address);
  /// The addresses that auth.allow has not matched within the last hour.
  std::set<std::string> refused_by(const std::string& volume) const;

  /// Tells each server of the volfile its volume and the nodes, and adds those to each address list
  /// that has the keyword.
  void equip(Volfile& volfile, const std::string& volume) const;

 private:
  struct Resolved {
    std::vector<std::string> addresses;
    Nanos until{0};
  };
  std::set<std::string> node_names() const;
  bool has_address(const std::string& name, const std::string& address);

  Lane& lane_;
  const Cluster& cluster_;
  const ThisNode& node_;
  EventLog& events_;
  Mutex resolving_;
  std::map<std::string, Resolved> resolved_;                      // by name
  std::map<std::pair<std::string, std::string>, Nanos> refused_;  // by volume and address
};

}  // namespace ashlar::glusterd
