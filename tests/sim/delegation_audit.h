// Checks on a brick that no fop passes features/delegations against a delegation in force, and on a
// client that its cache answers only while enough bricks have promised to recall the delegation.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/xlator.h"
#include "protocol/delegation.h"
#include "tests/sim/trace.h"

namespace ashlar::sim {

/// The taps add this key to a RENEW, with the name of the client and the number of its graph.
inline constexpr KeyName holder_name_key{"sim.holder"};

/// What one brick has promised, reconstructed from its replies alone. It outlives the brick's
/// restarts, as the clients' trust does.
class DelegationLedger {
 public:
  struct Access {
    std::string_view fop;
    bool is_change = false;
    std::vector<Gfid> objects;
  };

  DelegationLedger(Lane& lane, Trace& trace, const bool& is_calm)
      : lane_(lane), trace_(trace), is_calm_(is_calm) {}

  /// A restarted brick delays only changes.
  void restarted();
  /// The record of the leases is lost with the disk.
  void lost_disk() { holders_.clear(); }
  void renewing(const Call& call, const Dict& request);
  void renewed(const Call& call, Nanos arrived, const Dict& reply);
  /// request  the xdata that has the keys of the ACQUIRE
  void granted(const Call& call, const Gfid& directory, const Dict& request);
  void listed(const Gfid& directory, bool is_first, const std::vector<DirEntry>& entries);
  void passed(const Call& call, const Access& access);
  void answered(std::string_view fop, Nanos arrived);
  /// Whether the brick has promised to recall the holder's delegation of the directory.
  bool protects(const std::string& holder, const Gfid& directory) const;

 private:
  struct Grant {
    Gfid directory;
    std::set<Gfid> objects;
    bool is_write = false;
    Nanos usable_until{0}, recalled_at = never;
  };
  struct Holder {
    std::string connection, name;
    Nanos lease_end{0};
    std::map<delegation::Id, Grant> grants;
    std::set<delegation::Id> returned;
    /// The end of the lease when a RENEW first reported each recall. That reply can overtake the
    /// listing which reports the grant.
    std::map<delegation::Id, Nanos> recalled;
    bool sends_older_log = false;

    bool acts_for(const Holder& other) const;
  };

  Holder& holder_of(const Call& call);

  Lane& lane_;
  Trace& trace_;
  const bool& is_calm_;
  std::map<std::string, Holder> holders_;
  std::map<Gfid, std::set<Gfid>> entries_;
};

/// Stands once directly above features/delegations, and once directly below it.
class DelegationAudit final : public EveryFopXlator<DelegationAudit> {
 public:
  using EveryFopXlator<DelegationAudit>::EveryFopXlator;

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if (!ledger || !call.client) return next(call, op);
    return is_above ? above(call, op) : below(call, op);
  }

  DelegationLedger* ledger = nullptr;
  bool is_above = false;

 private:
  template <class F>
  static Gfid target_gfid(const F& op) {
    return target_inode(op) ? target_inode(op)->gfid() : Gfid::null();
  }

  template <class F>
  Result<typename F::Reply> above(Call& call, F& op) {
    const Nanos arrived = lane().now();
    if constexpr (std::same_as<F, Ipc>) ledger->renewing(call, op.xdata);
    const Dict request = op.xdata;
    Result<typename F::Reply> reply = next(call, op);
    if constexpr (AnyOf<F, Mkdir, Readdir, Readdirp>) {
      if (reply && reply->xdata.contains(delegation::attached::granted_id_key))
        ledger->granted(call, request.get_gfid(keys::gfid_req).value_or(target_gfid(op)), request);
    }
    if (ashlar::is_change(op) || std::same_as<F, Lookup>) ledger->answered(F::name, arrived);
    if (!reply || !reply->xdata.contains(delegation::granted_key)) return reply;
    if constexpr (std::same_as<F, Ipc>) ledger->renewed(call, arrived, reply->xdata);
    if constexpr (std::same_as<F, Lease>)
      ledger->granted(call, request.get_gfid(delegation::new_gfid_key).value_or(op.loc.gfid()),
                      request);
    return reply;
  }

  /// The translator's own requests have no call id.
  template <class F>
  Result<typename F::Reply> below(Call& call, F& op) {
    bool is_exempt = call.id == 0 || AnyOf<F, Flush, Statfs, Ipc>;
    if constexpr (requires { op.flock; }) is_exempt |= op.flock.type == Flock::unlock;
    if constexpr (requires { op.basename; }) is_exempt |= op.cmd == EntrylkCmd::unlock;
    // A set that decides about a lagging brick gives the replies to no application and no cache.
    if constexpr (std::same_as<F, Lookup>) is_exempt |= op.xdata.contains(lag::reads_counters);
    DelegationLedger::Access access{.fop = F::name, .is_change = ashlar::is_change(op)};
    if (const Inode* inode = target_inode(op)) access.objects.push_back(inode->gfid());
    if constexpr (LocFop<F>) access.objects.push_back(op.loc.pargfid());
    if constexpr (AnyOf<F, Rename, Link>) access.objects.push_back(op.to.pargfid());
    if (!is_exempt) ledger->passed(call, access);
    const bool lists_gfids =
        std::same_as<F, Readdirp> || op.xdata.contains(listing_keys::gfids_only);
    Result<typename F::Reply> reply = next(call, op);
    if constexpr (AnyOf<F, Readdir, Readdirp>)
      if (reply && lists_gfids && call.id == 0 && !op.fd->is_anonymous())
        ledger->listed(op.fd->gfid(), op.offset == 0, reply->entries);
    return reply;
  }
};

/// Stands directly above a client's performance/delegations. Every request to a brick takes time,
/// so a lookup that takes none was answered by the cache.
class CacheAudit final : public Xlator {
 public:
  using Xlator::fop;
  using Xlator::Xlator;

  /// cache  has the client's taps as its children after the first
  static inline std::function<void(const Xlator& cache, const Gfid& directory)> on_cached_name;

  Result<Lookup::Reply> fop(Call& call, Lookup& op) override {
    const Nanos began = lane().now();
    const Gfid directory = op.loc.is_named() ? op.loc.pargfid() : Gfid::null();
    Result<Lookup::Reply> reply = next(call, op);
    if (reply && !directory.is_null() && lane().now() == began)
      on_cached_name(*children().front(), directory);
    return reply;
  }
};

}  // namespace ashlar::sim
