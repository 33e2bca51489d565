// The program "Gluster Handshake" as glusterd serves it: volfiles, and news of their change.
#pragma once

#include <set>

#include "glusterd/settings.h"
#include "glusterd/store/cluster.h"
#include "rpc/connection.h"

namespace ashlar::glusterd {

/// A volfile, or the errno that GETSPEC answers.
using Spec = std::expected<std::string, std::int32_t>;

/// The text for a GETSPEC key. Suspends.
/// is_trusted   the asker is root on this node, and may have the volume's credentials
/// op_versions  of the asker, lowest and highest
/// errors       ENOENT · ENOTSUP: the asker is too old · EACCES: the volfile is for trusted askers
/// source       `spec/wire.md` §4.2
Spec find_volfile(const Cluster& cluster, const std::string& key, bool is_trusted,
                  std::pair<std::int64_t, std::int64_t> op_versions);

class HandshakeProgram final : public Program {
 public:
  HandshakeProgram(const Settings& settings, const Cluster& cluster)
      : Program(msg::programs::handshake, "GlusterFS Handshake"),
        settings_(settings),
        cluster_(cluster) {}

  void serve(IncomingCall& call) override;
  void connection_ended(Connection& connection) override { watching_.erase(&connection); }

  /// Tells all who fetched a volfile to look again (`spec/wire.md` §4.3). Does not suspend.
  void announce_change();
  /// Asks the clients of the host with that process id to write a statedump. Does not suspend.
  void ask_for_statedump(const std::string& address, std::uint32_t pid);

 private:
  void getspec(IncomingCall& call);
  void volume_info(IncomingCall& call);
  void snapshot_info(IncomingCall& call);

  const Settings& settings_;
  const Cluster& cluster_;
  std::set<Connection*> watching_;
};

}  // namespace ashlar::glusterd
