// The RPC program "Gluster Handshake" as glusterd serves it: GETSPEC, which returns volfiles, and
// the callbacks that announce volfile changes. See docs/internals/glusterd.md.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "glusterd/services/network/host_access.h"
#include "glusterd/services/pool_access.h"
#include "glusterd/settings.h"
#include "glusterd/store/cluster.h"
#include "rpc/connection.h"
#include "volfiles/volfile_names.h"

namespace ashlar::glusterd {

/// A volfile, or the errno that GETSPEC returns.
using Spec = std::expected<std::string, std::int32_t>;

class HandshakeProgram final : public Program {
 public:
  HandshakeProgram(const Settings& settings, const Cluster& cluster, PoolAccess& access,
                   const HostAccess& hosts)
      : Program(msg::programs::handshake, "GlusterFS Handshake"),
        settings_(settings),
        cluster_(cluster),
        access_(access),
        hosts_(hosts) {}

  void serve(IncomingCall& call) override;
  void connection_ended(Connection& connection) override { watching_.erase(&connection); }

  /// Returns the volfile for a GETSPEC key. Suspends.
  /// is_trusted   the caller is root on this node and may receive the volume's credentials
  /// op_versions  the lowest and highest op-version that the caller supports
  /// errors       ENOENT · ENOTSUP: the caller does not support the volume's client op-version ·
  ///              EACCES: the volfile is for trusted callers only
  Spec find_volfile(const std::string& key, bool is_trusted,
                    std::pair<std::int64_t, std::int64_t> op_versions) const;
  /// Returns a volume's volfile, or nothing if the stored one is to be served.
  using Generator = std::function<std::optional<Spec>(const ClusterState&,
                                                      const std::string& volume, bool is_trusted)>;
  /// Makes find_volfile() generate the volfiles of this kind.
  void generate(VolfileKind kind, Generator generator) { generators_[kind] = std::move(generator); }

  /// Sends FETCHSPEC to the connections whose volfiles the change affects. Does not suspend.
  void announce_change(const Change& change);
  /// Asks the client with that pid on that host to write a statedump. Does not suspend.
  void ask_for_statedump(const std::string& address, std::uint32_t pid);
  /// Describes the clients that have mounted a snapshot without a credential.
  std::set<std::string> plain_snapshot_clients() const;
  struct LeavingNode {
    std::string key;
    bool is_this_node = false;  ///< Its root gets the node's rights with the volfile.
    std::vector<std::string> addresses;
    std::vector<std::string> kept_volumes;  ///< They will admit its clients afterwards too.
  };
  /// Describes the volumes and snapshots that clients use with the rights of that node.
  std::set<std::string> clients_of(const LeavingNode& node) const;

 private:
  /// What a requested volfile depends on, besides the pool's options and peers.
  struct Subject {
    std::string volume = {};  // empty if it is unknown, so that every change may affect the volfile
    Gfid snapshot = {};
    bool is_generated = false;  // it may also depend on the settings and on all snapshots
  };
  Subject subject_of(const std::string& key) const;
  bool is_affected(const Subject& subject, const Change& change) const;
  Spec volfile_for(Connection& connection, const std::string& key,
                   std::pair<std::int64_t, std::int64_t> op_versions);
  void getspec(IncomingCall& call);
  void volume_info(IncomingCall& call);
  void snapshot_info(IncomingCall& call);

  const Settings& settings_;
  const Cluster& cluster_;
  PoolAccess& access_;
  const HostAccess& hosts_;
  std::map<VolfileKind, Generator> generators_;
  std::map<Connection*, std::map<std::string, Subject>> watching_;  // by the key of the request
};

}  // namespace ashlar::glusterd
