// PoolAccess: decides what a caller may learn from glusterd, passes the grants to the bricks, and
// keeps this node's credential current. See docs/internals/credentials.md.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>

#include "glusterd/pool/pool.h"
#include "glusterd/services/component.h"
#include "volfiles/volfile.h"

namespace ashlar::glusterd {

/// The leaves that lead out of the pool: to a thin arbiter, or to a secondary volume.
std::set<std::string> foreign_leaves(const Volfile& volfile);

class PoolAccess final : public Component {
 public:
  struct Caller {
    bool is_root_here = false;  ///< It may have the volfiles that contain passwords.
    bool is_node = false;       ///< It can read the credential of a node.
    /// Set if it has shown a client's credential. It may then ask only about this volume.
    std::optional<std::string> volume = {};
    bool is_read_only = false;
  };
  static Caller own_process() { return {.is_root_here = true, .is_node = true}; }

  /// The arguments must outlive this object.
  PoolAccess(Lane& lane, const Cluster& cluster, const Pool& pool, FileOps& disk)
      : lane_(lane), cluster_(cluster), pool_(pool), disk_(disk) {}

  /// Decides whether glusterd serves the peer at all. Ask again for each request.
  /// errors  the refusals of protocol/credentials/admission.h
  Result<Caller> admit(const Transport& transport) const;
  /// The volume whose grants apply to a volfile id, which may be that of a snapshot.
  std::string volume_of(const std::string& volfile_id) const;
  admission::Rules rules_of(const std::string& volume) const;
  /// Adds the options with which the caller's graph connects, and admits its own clients. It
  /// changes nothing in a pool without an authority.
  void equip(Volfile& volfile, const std::string& volume, const Caller& caller) const;
  /// Whether the rules of any volume may have changed since the last call.
  bool take_change();

  /// Returns this node's credential, which it first writes if the authority is new. It is null in
  /// a pool without an authority. May suspend.
  std::shared_ptr<TlsCredentials> credential();
  /// Why this node's credential could not be written; empty if it is current.
  const std::string& failure() const { return failure_; }
  /// Renews the credential.
  void supervise() override;

 private:
  const AccessSettings& settings() const { return cluster_.state().settings.access; }
  std::string credential_path() const { return cluster_.directory() + "/pool/credential.pem"; }
  void renew();

  Lane& lane_;
  const Cluster& cluster_;
  const Pool& pool_;
  FileOps& disk_;
  Mutex renewing_;
  std::string certified_by_;  // the certificate of the authority
  std::shared_ptr<TlsCredentials> credential_;
  std::string failure_;
  std::string announced_;
};

}  // namespace ashlar::glusterd
